/*-------------------------------------------------------------------------
 *
 * shrink.c
 *	  Shrinks of trees that have lost most of their items.
 *
 * A seed chooses the sizes of the items and the pattern of the survivors.  Scans
 * stay open across the steps, so that their links lead to pages that have been
 * refilled, moved or cut off.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/storage/shrink.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"

#include "storage/tree/tree_shrink.h"
#include "test_util.h"

#define FILL_BYTES	((uint64) 3 * 1024 * 1024)
#define BATCH		100
#define SCANS		16
#define SAMPLES		128

/* What a tuple and its slot add to key and value */
#define ITEM_BYTES	16

typedef struct Model
{
	Random		random;
	Relation	rel;
	uint16		key_len;
	uint32		value_len;
	uint64		count;			/* the items have the numbers from 1 to this */
	bool	   *kept;
	TreeScan   *scans[SCANS];
	uint64		seen[SCANS];
} Model;

static TreeKey
key_of(const Model *m, uint64 number)
{
	static const char zeroes[TREE_MAX_KEY_BYTES];

	return (TreeKey) {1, m->key_len, zeroes, number, 0};
}

/* Write all items, or remove those that are not kept */
static void
change_all(Model *m, TreeId tree, bool remove)
{
	char	   *values = palloc((Size) BATCH * m->value_len);
	TreeChange	changes[BATCH];
	int			n = 0;

	for (uint64 i = 1; i <= m->count; i++)
	{
		char	   *value = values + (Size) n * m->value_len;

		if (!remove)
			fill_bytes(value, m->value_len, i);
		if (!remove || !m->kept[i])
			changes[n++] =
				(TreeChange) {key_of(m, i), remove, value, m->value_len};
		if (n == BATCH || i == m->count)
		{
			tree_apply(m->rel, tree, changes, n, NULL, 0);
			n = 0;
		}
	}
	pfree(values);
}

/* Runs of items survive, or the last ones, or any.  Returns their bytes. */
static uint64
choose_survivors(Model *m)
{
	uint64		percent = random_below(&m->random, 50);
	uint64		kind = random_below(&m->random, 3);
	uint64		period = kind == 0 ? m->count :
		2 + random_below(&m->random, 200);
	uint64		n = 0;

	m->kept = palloc(m->count + 1);
	for (uint64 i = 1; i <= m->count; i++)
	{
		m->kept[i] = kind == 2 ? random_chance(&m->random, (int) percent) :
			(m->count - i) % period * 100 < percent * period;
		n += m->kept[i];
	}
	return n * (m->key_len + m->value_len + ITEM_BYTES);
}

/* The scan must return the next survivor; false at the end */
static bool
advance_scan(Model *m, int i)
{
	TreeItem	item;
	bool		found = tree_next(m->scans[i], &item);
	uint64		next = m->seen[i] + 1;

	while (next <= m->count && !m->kept[next])
		next++;
	m->seen[i] = next;
	if (found != (next <= m->count) ||
		(found && (item.key.major != next ||
				   !tree_scan_value(m->scans[i], &item) ||
				   !bytes_are(item.value, m->value_len, next))))
		elog(ERROR, "scan does not return item " UINT64_FORMAT, next);
	if (found)
		pfree(unconstify(char *, item.value));
	return found;
}

static void
expect_estimate(Model *m, uint64 kept)
{
	TreeStat	stat;
	double		in_use;
	double		estimate;

	while (tree_collect_garbage(m->rel, 100))
		;
	tree_stat(m->rel, &stat);
	estimate = in_use = (double) (stat.pages - stat.free_pages) * BLCKSZ;
	for (int i = 0; i < SAMPLES; i++)
		estimate -= tree_sample_slack(m->rel, i) / SAMPLES;
	if (Max(estimate - (double) kept, (double) kept - estimate) >
		0.15 * in_use + 2 * BLCKSZ)
		elog(ERROR, UINT64_FORMAT " bytes are taken for %.0f", kept, estimate);
}

PG_FUNCTION_INFO_V1(test_shrink_model);
Datum
test_shrink_model(PG_FUNCTION_ARGS)
{
	static const uint32 sizes[] = {100, 400, 990, 1900, 8000, 24000, 200000};
	Model		m = {.random = {(uint64) PG_GETARG_INT64(0)}};
	Relation	log = open_relation(STORAGE_LOG, ExclusiveLock);
	TreeShrink *shrink = tree_shrink_begin(2);
	uint64		kept;
	uint64		size;

	m.rel = open_relation(STORAGE_TREE, ExclusiveLock);
	m.value_len = sizes[m.random.state % lengthof(sizes)];
	m.key_len = random_chance(&m.random, 50) ? 0 : 400;
	m.count = FILL_BYTES / (m.key_len + m.value_len);
	kept = choose_survivors(&m);
	tree_discard_incoming(m.rel);
	change_all(&m, TREE_INCOMING, false);
	storage_install(m.rel, "", 0, log, 1, 1, "", 0);
	change_all(&m, TREE_MAIN, true);
	if (random_chance(&m.random, 50))
		expect_estimate(&m, kept);

	for (int i = 0; i < SCANS; i++)
	{
		TreeKey		key = key_of(&m, m.count * i / SCANS + 1);

		m.seen[i] = key.major - 1;
		m.scans[i] = tree_scan_begin(m.rel, TREE_MAIN);
		tree_seek(m.scans[i], &key);
		(void) advance_scan(&m, i);
	}
	while (tree_shrink_step(m.rel, shrink) != SHRINK_STEP_DONE)
	{
		CHECK_FOR_INTERRUPTS();
		(void) advance_scan(&m, 2 * (int) random_below(&m.random, SCANS / 2));
		if (random_below(&m.random, 200) == 0)
			expect_no_findings(m.rel, STORAGE_TREE);
	}
	for (int i = 0; i < SCANS; i++)
		while (advance_scan(&m, i))
			;
	expect_no_findings(m.rel, STORAGE_TREE);

	size = (uint64) RelationGetNumberOfBlocks(m.rel) * BLCKSZ;
	if (size > kept * 8 / 5 + (uint64) 20 * BLCKSZ)
		elog(ERROR, UINT64_FORMAT " bytes take " UINT64_FORMAT, kept, size);
	relation_close(m.rel, NoLock);
	relation_close(log, NoLock);
	PG_RETURN_FLOAT8((double) size / (double) Max(kept, 1));
}

PG_FUNCTION_INFO_V1(test_tree_shrink);
Datum
test_tree_shrink(PG_FUNCTION_ARGS)
{
	Relation	rel = open_relation(STORAGE_TREE, RowExclusiveLock);
	TreeShrink *shrink = tree_shrink_begin(2);
	BlockNumber blocks;

	while (tree_shrink_step(rel, shrink) != SHRINK_STEP_DONE)
		CHECK_FOR_INTERRUPTS();
	blocks = RelationGetNumberOfBlocks(rel);
	relation_close(rel, NoLock);
	PG_RETURN_INT64(blocks);
}
