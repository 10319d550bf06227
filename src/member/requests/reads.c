/*-------------------------------------------------------------------------
 *
 * reads.c
 *	  Linearizable reads, in the raft worker.
 *
 * A read round costs the same for one reader as for a hundred.  With many
 * active readers the next round therefore starts only when about half of them
 * have arrived, or after BATCH_MS: while one half waits for the quorum, the
 * other half runs.  Readers wake the worker only when it can start a round.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/reads.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/requests/requests_int.h"
#include "member/shmem/stats.h"
#include "member/shmem/wakeup.h"

typedef struct Read
{
	uint64		number;
	ReadTicket	ticket;
} Read;

typedef struct Reads
{
	Read	   *waiting;		/* in the order of their arrival */
	int			count;
	int			size;

	/* the round of the latest read */
	uint64		round;
	int			joined;			/* number of its reads */
	int			target;			/* for how many it waits, */
	ClockTime	start_by;		/* and how long */
	Timer		timer;
} Reads;

void
reads_create(void)
{
	Reads	   *reads = palloc0(sizeof(Reads));

	reads->size = 64;
	reads->waiting = palloc(reads->size * sizeof(Read));
	worker->reads = reads;
}

/* The number of reads whose round has not begun */
static int
collected(const Reads *reads)
{
	return reads->round == rounds_next().round ? reads->joined : 0;
}

void
reads_add(uint64 number)
{
	Reads	   *reads = worker->reads;

	if (collected(reads) == 0)
	{
		reads->round = rounds_next().round;
		reads->joined = 0;
		reads->start_by = clock_plus_ms(clock_now(), BATCH_MS);
	}
	if (reads->count == reads->size)
	{
		reads->size *= 2;
		reads->waiting = repalloc(reads->waiting, reads->size * sizeof(Read));
	}
	reads->waiting[reads->count++] = (Read) {number, rounds_next()};
	reads->joined++;
}

/*
 * Answer the reads whose read index has been applied.
 */
void
reads_answer(void)
{
	Reads	   *reads = worker->reads;
	int			n = 0;

	for (int i = 0; i < reads->count &&
		 rounds_confirmed(&reads->waiting[i].ticket); i++)
		n += n == i && rounds_passed(&reads->waiting[i].ticket);
	if (n == 0)
		return;
	reads->target = (n + collected(reads)) / 2;

	/* count them first: a client may read the counter after its answer */
	stats_add(STAT_READS, n);
	for (int i = 0; i < n; i++)
		requests_complete(reads->waiting[i].number, MEMBER_CALL_DONE, NULL, 0);
	reads->count -= n;
	memmove(reads->waiting, reads->waiting + n, reads->count * sizeof(Read));
}

/*
 * Start the next round, unless it is worth waiting for more readers.
 *
 * While a round is in progress no reader wakes the worker, since the answer to
 * the round will.  Otherwise the first reader of a round does, and then the one
 * that completes it.
 */
void
reads_start_round(void)
{
	Reads	   *reads = worker->reads;
	int			n = collected(reads);
	bool		waits = n > 0 && n < reads->target &&
		clock_now() < reads->start_by;
	bool		under_way;

	if (n > 0 && !waits)
		(void) rounds_join();
	under_way = rounds_run();
	if (waits && !under_way)
		worker_wake_at(&reads->timer, reads->start_by);
	else
		timer_clear(&reads->timer);

	/* readers may have come, and not woken the worker under the old number */
	if (queue_want_reads(under_way ? PG_INT32_MAX :
						 waits ? reads->target - n : 1))
		wake_worker();
}
