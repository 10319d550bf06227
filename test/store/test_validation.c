/*-------------------------------------------------------------------------
 *
 * test_validation.c
 *	  Directed tests of the checks of a transaction: which keys may be written
 *	  twice, and how long the checks take.
 *
 * The raft worker of each member checks a transaction before it applies it, and
 * sends no heartbeats meanwhile unless the checks let it.
 *
 * The growth of the work is counted in comparisons of keys, which a busy
 * machine does not change.  A pause is a share of one check's processor time.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_validation.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <time.h>

#include "utils/memutils.h"

#include "build_requests.h"
#include "directed.h"
#include "gen.h"
#include "model.h"
#include "store/command.h"
#include "store/store_int.h"

#define RANDOM_TXNS	20000

/* Up to three operations on few keys, which can be nested transactions */
static void
add_random_ops(Gen *gen, Etcdserverpb__TxnRequest *txn, bool success,
			   int depth)
{
	int			n = gen_number(gen, 4);

	while (n-- > 0)
	{
		char	   *key = psprintf("%c", 'a' + gen_number(gen, 8));
		char	   *end = psprintf("%c", 'a' + gen_number(gen, 8));
		Etcdserverpb__TxnRequest *nested;

		switch (gen_number(gen, depth < 4 ? 6 : 3))
		{
			case 0:
				add_op(txn, success, put_op(key, "v"));
				break;
			case 1:
				add_op(txn, success, delete_op(key, NULL));
				break;
			case 2:
				add_op(txn, success,
					   delete_op(key, gen_chance(gen, 10) ? "" : end));
				break;
			default:
				nested = make_txn();
				add_random_ops(gen, nested, true, depth + 1);
				add_random_ops(gen, nested, false, depth + 1);
				add_op(txn, success, txn_op(nested));
				break;
		}
	}
}

/* The model compares each write with each other one. */
void
test_overlaps(void)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "transactions",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	int			refused = 0;
	Gen			gen;
	int			i;

	gen_init(&gen, 1);
	for (i = 0; i < RANDOM_TXNS; i++)
	{
		Etcdserverpb__TxnRequest *txn = make_txn();
		StoreError	error;

		add_random_ops(&gen, txn, true, 1);
		add_random_ops(&gen, txn, false, 1);
		error = store_validate(txn_command(txn), 0, 0);
		if (error != model_validate_txn(txn))
			fail(NULL, "transaction %d: error %d", i, error);
		refused += error == STORE_DUPLICATE_KEY;
		MemoryContextReset(context);
	}
	MemoryContextSwitchTo(old_context);
	expect(refused > RANDOM_TXNS / 10 && refused < RANDOM_TXNS * 9 / 10);
}

static int64 comparisons;

/* NOLINTBEGIN(bugprone-reserved-identifier): names of the linker */
extern int	__real_memcmp(const void *a, const void *b, size_t len);
extern int	__wrap_memcmp(const void *a, const void *b, size_t len);

/* NOLINTEND(bugprone-reserved-identifier) */

int
__wrap_memcmp(const void *a, const void *b, size_t len)
{
	comparisons++;
	return __real_memcmp(a, b, len);
}

/* How many comparisons of keys does it take to validate the transaction? */
static int64
comparisons_for(Etcdserverpb__TxnRequest *txn)
{
	Quorum__Command *command = txn_command(txn);

	comparisons = 0;
	expect(store_validate(command, 0, 0) == STORE_OK);
	return comparisons;
}

/* A key that is not near that of the number before */
static char *
scattered_key(int number)
{
	return psprintf("%06x", ((uint32) number * 104729) & 0xffffff);
}

/*
 * A transaction with n operations, ten in each nested transaction.  One of
 * hundred is a put.
 */
static Etcdserverpb__TxnRequest *
wide_txn(int n)
{
	Etcdserverpb__TxnRequest *txn = make_txn();
	Etcdserverpb__TxnRequest *nested = NULL;
	int			i;

	for (i = 0; i < n; i++)
	{
		char	   *key = scattered_key(i);

		if (i % 10 == 0)
		{
			nested = make_txn();
			add_op(txn, true, txn_op(nested));
		}
		add_op(nested, i % 2 == 0,
			   i % 100 == 0 ? put_op(key, "v") : delete_op(key, NULL));
	}
	return txn;
}

/* A transaction with n puts in the innermost of nested transactions */
static Etcdserverpb__TxnRequest *
deep_txn(int n, int depth)
{
	Etcdserverpb__TxnRequest *txn = make_txn();
	int			i;

	for (i = 0; i < n; i++)
		add_op(txn, true, put_op(scattered_key(i), "v"));
	for (i = 1; i < depth; i++)
	{
		Etcdserverpb__TxnRequest *outer = make_txn();

		add_op(outer, i % 2 == 0, txn_op(txn));
		txn = outer;
	}
	return txn;
}

void
test_validation_time(void)
{
	/* with 32 times the operations, a quadratic check has 1000 times more */
	expect(comparisons_for(wide_txn(16000)) <
		   200 * comparisons_for(wide_txn(500)));

	/* the depth makes hardly a difference */
	expect(comparisons_for(deep_txn(5000, 100)) <
		   2 * comparisons_for(deep_txn(5000, 1)));
}

/* Processor time of this process, in microseconds */
static double
processor_time(void)
{
	struct timespec now;

	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
	return now.tv_sec * 1e6 + now.tv_nsec / 1e3;
}

/* The greatest processor time between two calls of the poll function */
typedef struct Pauses
{
	double		last;
	double		longest;
} Pauses;

/* StorePoll */
static void
note_pause(void *arg)
{
	Pauses	   *pauses = arg;
	double		now = processor_time();

	pauses->longest = Max(pauses->longest, now - pauses->last);
	pauses->last = now;
}

/* The worker does other work while it checks a long transaction. */
void
test_validation_polls(void)
{
	World	   *world = world_create("polls", "store_test_table", 0);
	Etcdserverpb__TxnRequest *txn = wide_txn(300000);
	Pauses		pauses = {0, 0};
	double		begin;

	/* it is refused, so that nothing but the checks takes time */
	add_op(txn, true, put_op(scattered_key(0), "v"));

	begin = pauses.last = processor_time();
	store_begin(world->store, world->tree, note_pause, &pauses);
	expect(store_apply(world->store,
					   store_meta(world->store)->applied_index + 1, 1,
					   txn_command(txn), false, NULL) == STORE_DUPLICATE_KEY);
	note_pause(&pauses);
	expect(pauses.longest < (pauses.last - begin) / 5);
	store_commit(world->store);
	world_destroy(world);
}
