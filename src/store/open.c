/*-------------------------------------------------------------------------
 *
 * open.c
 *	  Creates an empty store, and the state of its writer or of a trial.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/open.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/auth/auth.h"
#include "store/provenance/recorder.h"
#include "store/read/meta.h"
#include "util/pbmem.h"
#include "store/upkeep/census.h"
#include "store/upkeep/index.h"
#include "util/reason.h"

/*
 * store_format
 *		Create an empty store.
 *
 * The relation is new, or an earlier attempt was interrupted.  The store does
 * not exist until its meta is written; see store_is_formatted().  origin is
 * NULL for a store that a snapshot is going to replace.
 */
void
store_format(Relation tree, uint64 index, uint64 term,
			 const Quorum__Configuration *configuration,
			 Quorum__Member *const *members, int nmembers,
			 Quorum__Origin *origin)
{
	Quorum__StoreMeta meta = QUORUM__STORE_META__INIT;
	char		buffer[TREE_MAX_META_BYTES];
	TreeChange *changes = palloc0(Max(nmembers, 1) * sizeof(TreeChange));
	int			n = 0;
	int			i;

	if (store_is_formatted(tree))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("wrong_state"),
				 errmsg("the key-value store is already initialized")));
	if (!tree_is_formatted(tree))
		tree_format(tree, NULL, 0);

	for (i = 0; i < nmembers; i++)
	{
		size_t		len;
		int			at = n;

		/* keep the changes ordered by id */
		while (at > 0 && changes[at - 1].key.major >= members[i]->id)
			at--;
		if (at < n && changes[at].key.major == members[i]->id)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("two members have the same identifier")));
		memmove(&changes[at + 1], &changes[at], (n - at) * sizeof(TreeChange));
		number_tree_key(&changes[at].key, SPACE_MEMBER, members[i]->id, 0);
		changes[at].remove = false;
		changes[at].value = pb_pack(&members[i]->base, &len);
		changes[at].value_len = len;
		n++;
	}

	meta.format = origin != NULL ? origin->cluster_version :
		CLUSTER_VERSION_SERVED;
	meta.origin = origin;
	meta.awaits_contents = origin != NULL &&
		(origin->restore || origin->etcd_cluster != 0);
	meta.awaits_second = origin != NULL && origin->two && n == 1;
	meta.applied_index = index;
	meta.applied_term = term;
	meta.revision = 1;
	meta.compacted_revision = -1;
	meta.compact_done_revision = -1;
	meta.auth_revision = 1;
	meta.configuration = (Quorum__Configuration *) configuration;
	meta.configuration_index = index;
	tree_apply(tree, TREE_MAIN, changes, n, buffer, meta_encode(&meta, buffer));
	pfree(changes);
}

/* Does the relation contain a store? */
bool
store_is_formatted(Relation tree)
{
	char		buffer[TREE_MAX_META_BYTES];

	return tree_is_formatted(tree) &&
		tree_read_meta(tree, buffer, sizeof(buffer), NULL) > 0;
}

/* Create a Store in a memory context below the current one, without a meta */
static Store *
create_store(void)
{
	MemoryContext context;
	MemoryContext old_context;
	Store	   *store;

	context = AllocSetContextCreate(CurrentMemoryContext, "quorum store",
									ALLOCSET_DEFAULT_SIZES);
	old_context = MemoryContextSwitchTo(context);

	store = palloc0(sizeof(Store));
	store->context = context;
	store->scratch = AllocSetContextCreate(context, "quorum command",
										   0, 64 * 1024,
										   ALLOCSET_DEFAULT_MAXSIZE);
	store->edit_context = AllocSetContextCreate(context, "quorum members",
												ALLOCSET_SMALL_SIZES);
	store->overlay = overlay_create();
	store->lease_edits = lease_edits_create();
	store_init_txn_writer(store);
	MemoryContextSwitchTo(old_context);
	return store;
}

/* Read the published meta */
static void
load_meta(Store *store, Relation tree)
{
	MemoryContext old_context = MemoryContextSwitchTo(store->context);
	char		buffer[TREE_MAX_META_BYTES];
	uint32		len = tree_read_meta(tree, buffer, sizeof(buffer), NULL);

	store->meta = meta_decode(buffer, len);
	MemoryContextSwitchTo(old_context);
}

/* Decode the published meta only if it has changed, for that outweighs a put */
static void
load_trial_base(Store *store, Relation tree)
{
	Quorum__StoreMeta *old = store->trial_base;
	XLogRecPtr	lsn = store->trial_base_lsn;
	char		buffer[TREE_MAX_META_BYTES];
	MemoryContext old_context;
	uint32		generation;
	uint32		len;

	if (!tree_read_new_meta(tree, &lsn, buffer, sizeof(buffer), &len,
							&generation))
		return;

	/* in this order, because the trial outlives an error in a savepoint */
	old_context = MemoryContextSwitchTo(store->context);
	store->trial_base = meta_decode(buffer, len);
	store->trial_base_lsn = lsn;
	MemoryContextSwitchTo(old_context);
	if (old != NULL)
		quorum__store_meta__free_unpacked(old, &pb_allocator);
}

/*
 * store_open_trial
 *		Create the state for a trial, see trial.c.
 */
Store *
store_open_trial(Relation tree)
{
	Store	   *store = create_store();

	store->trial = true;
	store->meta = MemoryContextAlloc(store->context, sizeof(*store->meta));
	load_trial_base(store, tree);
	return store;
}

/*
 * store_refresh_trial
 *		Begin a batch of a trial on top of what is published now.  The
 *		trial's last revision is the given one.  The caller ends the batch by
 *		setting view.tree to NULL.
 */
void
store_refresh_trial(Store *store, Relation tree, int64 revision)
{
	load_trial_base(store, tree);
	*store->meta = *store->trial_base;
	store->meta->revision = revision;
	store->view.tree = NULL;
	store_begin(store, tree, NULL, NULL);
	store->view.tree_latest = store->view.current = store->trial_base->revision;
}

/*
 * store_open
 *		Create the writer's state, in a memory context below the current one.
 *
 * Removes from the tree what an unfinished batch has left there.
 */
Store *
store_open(Relation tree)
{
	Store	   *store = create_store();
	MemoryContext old_context = MemoryContextSwitchTo(store->context);

	store->view.dead_keys = dead_keys_create();
	store->lease_garbage = true;
	store->import_garbage = true;
	load_meta(store, tree);
	store_index_open(store);
	store->census = census_create(store);
	MemoryContextSwitchTo(store->scratch);
	store_purge_unpublished(store, tree);
	lease_purge_unpublished(store, tree);
	recorder_open(store, tree);
	store->auth = auth_load(store, tree);

	MemoryContextSwitchTo(old_context);
	MemoryContextReset(store->scratch);
	return store;
}

void
store_close(Store *store)
{
	MemoryContextDelete(store->context);
}

void
store_on_delete(Store *store, StoreKeyGone gone, void *arg)
{
	store->key_gone = gone;
	store->key_gone_arg = arg;
}

void
store_on_change(Store *store, StoreKeyChanged changed)
{
	store->key_changed = changed;
}

/*
 * The state as of the last applied entry; valid until the next call on the
 * store.  While the poll function runs, it is the published state.
 */
const Quorum__StoreMeta *
store_meta(Store *store)
{
	if (!store->view.polling)
		return store->meta;
	if (store->published == NULL)
	{
		MemoryContext old_context = MemoryContextSwitchTo(store->edit_context);

		store->published = store_read_meta(store->view.tree);
		MemoryContextSwitchTo(old_context);
	}
	return store->published;
}
