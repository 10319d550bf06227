/*-------------------------------------------------------------------------
 *
 * sessions.c
 *	  Scenario: the raft worker renews and ends the leases of sessions.
 *
 * Sessions follow each other quickly in the same entries of the table.  None may
 * lose a lease that exists, or rely on one for longer than the leader has said.
 * The worker must end each lease that is given up, and no other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/sessions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "interleave.h"
#include "member/leases/client_watch.h"
#include "member/leases/lease_ask.h"
#include "member/leases/lease_wire.h"
#include "member/leases/session_keeper.h"
#include "member/leases/session_lease.h"
#include "member/leases/session_locks.h"
#include "member/leases/session_report.h"
#include "member/reports/staleness.h"
#include "member/requests/generation.h"
#include "member/requests/questions.h"
#include "member/state/worker_state.h"
#include "settings/settings.h"

#define SESSIONS				2
#define LEASES					30
#define TTL						60

int			MyProcPid = 1;
int			setting_election_timeout = 1000;

typedef struct Granted
{
	int64		id;
	int64		until;			/* as the leader has said, in ms */
	bool		given_up;
	bool		gone;
} Granted;

static Granted granted[LEASES * 10];
static int	ngranted;

static Granted *
find(int64 id)
{
	for (int i = 0; i < ngranted; i++)
		if (granted[i].id == id)
			return &granted[i];
	fail("unknown lease");
}

/* ---------- the leader ---------- */

int64
member_lease_keepalive(int64 id)
{
	Granted    *lease = find(id);

	lease->gone |= one_in(4);
	if (lease->gone)
		return 0;
	lease->until = Max(lease->until, clock_now_ms() + TTL * 1000);
	return TTL;
}

Quorum__Result *
member_execute(Quorum__Command *command)
{
	static Quorum__Result result;

	check(ngranted < (int) lengthof(granted));
	granted[ngranted++] = (Granted) {.id = command->lease_grant->id,
		.until = clock_now_ms() + TTL * 1000};
	step();
	return &result;
}

void
questions_ask_self(QuestionKind kind, const char *payload, uint32 len,
				   QuestionCallback callback, void *arg)
{
	char	   *answer = palloc0(len);

	for (int i = 0; i < (int) (len / sizeof(int64)); i++)
	{
		Granted    *lease = find(lease_get_word(payload, i));

		if (kind == QUESTION_LEASE_KEEPALIVE)
			lease_put_word(answer, i, member_lease_keepalive(lease->id));
		else
		{
			check(lease->given_up);
			lease->gone = true;
		}
	}
	yield();
	callback(true, answer, len, arg);
}

/* ---------- the processes ---------- */

static void
hold_lease(void)
{
	Granted    *lease;

	do
	{
		int64		asked = clock_now_ms();
		int			before = ngranted;

		lease = find(member_session_lease(TTL));
		for (int i = random_below(4); i > 0; i--)
		{
			yield();
			if (member_session_lease_id() != 0)
				check(clock_now_ms() < lease->until);
			else if (lease >= &granted[before])
				check(lease->gone || clock_now_ms() >= asked + TTL * 1000);
			kernel_advance_clock(random_below(TTL * 1000));
		}
	} while (ngranted < LEASES && !one_in(3));
	lease->given_up = true;
	check(member_end_session_lease());
}

/* A table that stays full is a run that does not end */
static void
session_main(void)
{
	while (ngranted < LEASES && !(crashed && one_in(5)))
		(void) server_statement(hold_lease);
}

static void
worker_main(void)
{
	worker = palloc0(sizeof(Worker));
	worker->raft = (struct raft *) worker;
	for (;;)
	{
		ClockTime	due;
		bool		has_leases;

		sessions_run();
		due = worker->sessions_due.at;
		has_leases = due < CLOCK_NEVER / 2;
		kernel_worker_waits(has_leases);
		if (has_leases && one_in(2))
		{
			kernel_advance_clock(clock_ms_between(clock_now(), due));
			worker->sessions_due.at = 0;
		}
	}
}

void
timers_add(Timers *timers, Timer *timer, ClockTime at, void (*fire) (Timer *))
{
	timer->at = at;
}

void
client_watch_lease(int64 ttl, Gauge *seen_alive)
{
	/* these sessions never hang */
	if (seen_alive != NULL)
		gauge_set(seen_alive, PG_INT64_MAX);
}

void
client_watch_signal(int pid)
{
}

/* These sessions hold no locks, and belong to no proxy */
void
session_locks_watch(LockWatch watch)
{
}

void
session_locks_forget(void)
{
}

void
session_locks_lose(LockLoss cause)
{
}

LockLoss
session_locks_loss(void)
{
	return LOSS_NONE;
}

void
session_locks_check(void)
{
}

void
session_report(LeaseReport kind, int64 first, int64 second)
{
}

bool
session_lease_is_kept(void)
{
	return false;
}

bool
generation_is_superseded(void)
{
	return false;
}

int64
member_staleness(void)
{
	return 0;
}

int64
member_new_lease_id(void)
{
	static int64 last;

	return ++last;
}

int64
member_min_lease_ttl(void)
{
	return 1;
}

void
scenario_begin(void)
{
	MaxBackends = SESSIONS;
	session_leases_shmem_init();
	for (int i = 0; i < SESSIONS; i++)
		start_client(session_main);
	start_worker(worker_main);
}
