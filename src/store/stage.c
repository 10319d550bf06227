/*-------------------------------------------------------------------------
 *
 * stage.c
 *	  A transaction that comes in several commands.
 *
 * Other writes wait while a command is applied.  So a transaction of very many
 * keys comes in parts, and other commands come between them.  Each part writes
 * its versions at once, under a revision that lies ahead of the store's.  This
 * is the stage.  Nobody reads above the store's revision, so nobody sees it.  The
 * last part lets the store skip to that revision, which takes no time.
 *
 * A staged version counts on from the version that its key had then.  So the
 * guard of the last part must cover all keys, since before the first part.
 *
 * If other writes reach the staged revision first, the stage is removed, and the
 * sender can begin again further ahead.
 *
 * No result depends on the staged items themselves, but only on the meta.  A
 * member that applies entries again, or has got a snapshot, may lack the items of
 * a stage that is going to be given up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/stage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "datatype/timestamp.h"

#include "store/mvcc/changes.h"
#include "store/stage.h"
#include "store/upkeep/census.h"
#include "util/pbmem.h"

/* Another stage may replace one that has had no part for so long */
#define ABANDONED_USEC			(30 * USECS_PER_SEC)

static bool
is_put(const Etcdserverpb__RequestOp *op)
{
	return op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
}

static bool
may_be_staged(const Etcdserverpb__RequestOp *op)
{
	if (is_put(op))
		return op->request_put->lease == 0 && !op->request_put->ignore_value &&
			!op->request_put->ignore_lease;
	return op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE &&
		op->request_delete_range->range_end.len == 0;
}

/* The transaction itself is valid */
StoreError
validate_txn_part(const Quorum__Command *command)
{
	const Etcdserverpb__TxnRequest *txn = command->txn;

	if (txn->n_compare + txn->n_failure + command->n_sequential > 0 ||
		command->part->id == 0 || command->part->gap < 0 ||
		command->part->gap > STORE_MAX_STAGE_GAP)
		return STORE_INVALID_REQUEST;
	for (size_t i = 0; i < txn->n_success; i++)
	{
		if (!may_be_staged(txn->success[i]))
			return STORE_INVALID_REQUEST;
	}
	return STORE_OK;
}

/* ---------- the end of a stage ---------- */

static void
forget_stage(Store *store)
{
	quorum__stage__free_unpacked(store->meta->stage, &pb_allocator);
	store->meta->stage = NULL;
}

/* The census has booked the staged versions as if they counted already */
static bool
remove_some(Store *store, StoreView *view)
{
	int64		revision = store->meta->stage->revision;

	if (!store_purge_some(view, (StorePosition) {revision, 0}, position_after(revision)))
		return false;
	census_begin_count(store->census);
	return true;
}

void
stage_remove(Store *store)
{
	if (store->meta->stage == NULL)
		return;
	while (remove_some(store, &store->view))
		continue;
	forget_stage(store);
}

bool
stage_collect_garbage(Store *store, Relation tree)
{
	StoreView	view = {.tree = tree, .set = store->meta->key_set};

	if (store->meta->stage == NULL || store->meta->stage->id != 0)
		return false;
	if (remove_some(store, &view))
		return true;
	/* no result tells a stage that was given up from none */
	forget_stage(store);
	store_write_upkeep(store, tree, NULL, 0);
	return false;
}

/* Make the staged revision that of the current command */
static void
commit_stage(Store *store)
{
	const Quorum__Stage *stage = store->meta->stage;

	store->skipped = stage->revision - store->meta->revision - 1;
	store->sub = stage->changes;
	store->view.latest = stage->revision;
	store->meta->live_keys += stage->creations - stage->deletions;

	store->changed_groups = ALL_KEY_GROUPS;
	if (store->key_changed != NULL)
		store->key_changed("", 0, stage->revision);
	if (store->key_gone != NULL && stage->deletions > 0)
		store->key_gone(NULL, 0, 0, store->key_gone_arg);
	store->changes.puts += stage->changes - stage->deletions;
	store->changes.deletions += stage->deletions;
	store->new_changes += stage->changes;
	store->new_deletions += stage->deletions;
	forget_stage(store);
}

/* ---------- parts ---------- */

/* A key with a lease would have to lose its attachment at the last part */
static bool
make_version(Store *store, const Etcdserverpb__RequestOp *op, KeyVersion *version)
{
	ProtobufCBinaryData key = is_put(op) ? op->request_put->key :
		op->request_delete_range->key;
	KeyVersion	previous;
	bool		exists = view_lookup(&store->view, (const char *) key.data, key.len,
									 store->view.latest, false, &previous);

	*version = (KeyVersion) {.key = (const char *) key.data, .key_len = key.len,
		.tombstone = !is_put(op)};
	if (is_put(op))
	{
		version->value = (const char *) op->request_put->value.data;
		version->value_len = op->request_put->value.len;
		version->create_revision = exists ? previous.create_revision : 0;
		version->version = exists ? previous.version + 1 : 1;
	}
	return exists ? previous.lease == 0 : is_put(op);
}

static void
begin_stage(Store *store, const Quorum__TxnPart *part)
{
	Quorum__Stage *stage = MemoryContextAlloc(store->context, sizeof(Quorum__Stage));

	stage_remove(store);
	quorum__stage__init(stage);
	stage->id = part->id;
	stage->revision = store->meta->revision + part->gap;
	store->meta->stage = stage;
}

/* Later commands expect their versions to be the newest in the overlay */
static void
write_versions(Store *store, KeyVersion *versions, size_t n)
{
	Quorum__Stage *stage = store->meta->stage;

	for (size_t i = 0; i < n; i++)
	{
		KeyVersion *version = &versions[i];

		version->revision = stage->revision;
		version->sub = stage->changes++;
		if (version->version == 1)
			version->create_revision = stage->revision;
		stage->creations += version->version == 1;
		stage->deletions += version->tombstone;
		overlay_add(store->overlay, version);
		census_add(store->census, version);
		store->nchanges++;
	}
	store_write(store, false);
}

/* Clocks may be set back, so any large difference counts */
static bool
is_in_use(const Quorum__Stage *stage, int64 time)
{
	return stage != NULL && stage->id != 0 &&
		time > stage->time - ABANDONED_USEC && time < stage->time + ABANDONED_USEC;
}

StoreError
apply_txn_part(Store *store, const Quorum__Command *command, Quorum__Result *result)
{
	const Quorum__TxnPart *part = command->part;
	const Etcdserverpb__TxnRequest *txn = command->txn;
	Quorum__Stage *stage = store->meta->stage;
	bool		is_first = part->gap > 0;
	bool		has_stage = stage != NULL && stage->id == part->id;
	KeyVersion *versions;

	if (part->discard)
	{
		if (has_stage)
			stage->id = 0;
		return STORE_OK;
	}
	if (is_first && part->last)
		return store_apply_txn(store, txn, result);
	if (is_first && is_in_use(stage, command->time))
		return STORE_STAGE_BUSY;
	if (!is_first && !has_stage)
		return STORE_CONDITION_FAILED;

	versions = palloc(txn->n_success * sizeof(KeyVersion));
	for (size_t i = 0; i < txn->n_success; i++)
	{
		if (!make_version(store, txn->success[i], &versions[i]))
			return STORE_GUARD_FAILED;
	}
	if (is_first)
		begin_stage(store, part);
	store->meta->stage->time = command->time;
	write_versions(store, versions, txn->n_success);
	if (part->last && store->meta->stage->changes > 0)
		commit_stage(store);
	else if (part->last)
		forget_stage(store);
	return STORE_OK;
}
