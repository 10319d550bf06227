/*-------------------------------------------------------------------------
 *
 * apply.c
 *	  Applies log entries to the state machine.
 *
 * The effects of a command go to the overlay, the in-memory changes of the
 * batch, where later commands of the batch see them.  store_commit() writes
 * them to the tree together with the meta that makes them visible.
 *
 * A batch that grows large, for example because one command deletes a million
 * keys, spills: its versions are written to the tree before the meta.  Readers
 * ignore them, since they are above the published revision.  If the meta is
 * never written, store_open() removes them again.
 *
 * A command is checked completely before it changes anything.  So a refused
 * command leaves no changes and uses no revision.
 *
 * Revisions are etcd's: a command that changes anything gets the next
 * revision, and its changes are numbered from 0 within it (the number is
 * called sub).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/apply.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/leases/leased_batch.h"
#include "store/counter.h"
#include "store/sequential.h"
#include "store/upkeep/alarms.h"
#include "store/upkeep/census.h"
#include "store/auth/application.h"
#include "store/command.h"
#include "store/guard.h"
#include "store/copy/import.h"
#include "store/leases/leased_key.h"
#include "util/pbmem.h"
#include "store/policy_apply.h"
#include "store/provenance/recorder.h"
#include "store/stage.h"
#include "store/store_int.h"

/*
 * A range delete handles this many keys at a time, or this many bytes of keys
 * and values.
 */
#define DELETE_SLICE_KEYS	512
#define DELETE_SLICE_BYTES	(4 * 1024 * 1024)

/* An overlay of this size is written to the tree before the batch ends. */
int			store_spill_versions = 8192;
#define SPILL_BYTES			(32 * 1024 * 1024)

/*
 * The same for the puts of a transaction.  It is larger because the scans that
 * follow step over deleted keys again after each write; see dead_keys.c.
 */
#define TXN_SPILL_BYTES		(4 * SPILL_BYTES)

/* ----------------------------------------------------------------
 *	Puts and deletes
 * ----------------------------------------------------------------
 */

/*
 * Is there a lease to which a client can attach keys?  Negative ids are those of
 * leases that belong to one key, see leased_key.c.
 */
static bool
lease_exists(Store *store, int64 lease)
{
	LeaseVersion version;

	return (lease > 0 || entry_rules(store->meta)->allows_negative_leases) &&
		lease_find(store, lease, &version);
}

/*
 * Add a version to the batch as the next change of the current command.  In a
 * tombstone, create_revision is that of the deleted key.  It is passed to the
 * key_gone function and is not stored.
 */
void
store_add_version(Store *store, KeyVersion *version)
{
	stage_yield(store, store_next_revision(store));
	if (version->tombstone)
	{
		if (store->key_gone != NULL)
			store->key_gone(version->key, version->key_len,
							version->create_revision, store->key_gone_arg);
		version->create_revision = 0;
	}
	version->revision = store_next_revision(store);
	version->sub = store->sub++;
	overlay_add(store->overlay, version);
	if (!store->trial)
		census_add(store->census, version);
	store->changed_groups |= key_groups_of_key(version->key, version->key_len);
	if (store->key_changed != NULL)
		store->key_changed(version->key, version->key_len, version->revision);
	store->changes.puts += !version->tombstone;
	store->changes.deletions += version->tombstone;
	store->new_changes++;
	store->new_deletions += version->tombstone;
	store->nchanges++;
	store->view.latest = version->revision;
}

void
store_spill_if_large(Store *store)
{
	if (store->trial)
		return;
	if (store->overlay->nversions >= store_spill_versions ||
		store->overlay->bytes >= SPILL_BYTES ||
		lease_edits_count(store->lease_edits) >= store_spill_versions)
		store_write(store, false);
}

/*
 * Check the preconditions of a put: its lease must exist, and so must the key
 * if the request keeps its value or lease.  Also returns the key's current
 * version.
 */
static StoreError
prepare_put(Store *store, const Etcdserverpb__PutRequest *request,
			bool want_value, bool *exists, KeyVersion *previous)
{
	if (request->lease != 0 && !lease_exists(store, request->lease))
		return STORE_LEASE_NOT_FOUND;

	*exists = view_lookup(&store->view, (const char *) request->key.data,
						  request->key.len,
						  store->view.latest, want_value, previous);
	if (!*exists && (request->ignore_value || request->ignore_lease))
		return STORE_KEY_NOT_FOUND;
	return STORE_OK;
}

static void
do_put(Store *store, const Etcdserverpb__PutRequest *request, bool exists,
	   const KeyVersion *previous, Etcdserverpb__PutResponse *response)
{
	KeyVersion	version;

	version.key = (const char *) request->key.data;
	version.key_len = request->key.len;
	version.tombstone = false;
	version.create_revision = exists ? previous->create_revision :
		store_next_revision(store);
	version.version = exists ? previous->version + 1 : 1;
	version.lease = request->ignore_lease ? previous->lease : request->lease;
	if (request->ignore_value)
	{
		version.value = previous->value;
		version.value_len = previous->value_len;
	}
	else
	{
		version.value = (const char *) request->value.data;
		version.value_len = request->value.len;
	}

	store_add_version(store, &version);
	lease_key_changed(store, version.key, version.key_len,
					  exists ? previous->lease : 0, version.lease);
	if (!exists)
		store->meta->live_keys++;

	if (response != NULL)
	{
		response->header = make_header(store->result.context,
									   store->view.latest);
		if (request->prev_kv && exists)
			response->prev_kv = result_copy_version(&store->result, previous);
	}
}

/*
 * Delete a range in slices: find some keys, add their tombstones, and continue
 * after the last of them.  So neither the memory use nor the time between two
 * polls depends on the size of the range.
 */
static void
do_delete_range(Store *store, const Etcdserverpb__DeleteRangeRequest *request,
				Etcdserverpb__DeleteRangeResponse *response)
{
	bool		want_prev = response != NULL && request->prev_kv;
	MemoryContext slice_context;
	MemoryContext old_context;
	KeyRange	range;
	KeyVersion *keys;
	int64	   *leases;
	char	   *start;
	ResultKvs	prev_kvs = {0};
	int64		deleted = 0;
	int			n;

	if (want_prev)
	{
		prev_kvs.space = &store->result;
		prev_kvs.n = &response->n_prev_kvs;
		prev_kvs.kvs = &response->prev_kvs;
	}
	key_range_set(&range, (const char *) request->key.data, request->key.len,
				  (const char *) request->range_end.data,
				  request->range_end.len);
	slice_context = AllocSetContextCreate(store->scratch, "quorum delete",
										  ALLOCSET_DEFAULT_SIZES);
	keys = palloc(DELETE_SLICE_KEYS * sizeof(KeyVersion));
	leases = palloc(DELETE_SLICE_KEYS * sizeof(int64));
	start = palloc(STORE_MAX_KEY_BYTES + 1);

	do
	{
		ViewScan   *scan;
		KeyVersion	version;
		Size		bytes = 0;
		int			i;

		old_context = MemoryContextSwitchTo(slice_context);
		n = 0;
		scan = view_scan_begin(&store->view, &range, store->view.latest);
		while (n < DELETE_SLICE_KEYS && bytes < DELETE_SLICE_BYTES &&
			   view_scan_next(scan, want_prev, &version))
		{
			char	   *key = palloc(version.key_len);

			/* if the result becomes too large, go on without values */
			if (want_prev)
				want_prev = result_add_kv(&prev_kvs, &version);
			memset(&keys[n], 0, sizeof(KeyVersion));
			keys[n].key = memcpy(key, version.key, version.key_len);
			keys[n].key_len = version.key_len;
			keys[n].tombstone = true;
			keys[n].create_revision = version.create_revision;
			leases[n] = version.lease;
			bytes += version.key_len + version.value_len;
			n++;
		}
		view_scan_end(scan);
		MemoryContextSwitchTo(old_context);

		for (i = 0; i < n; i++)
		{
			store_add_version(store, &keys[i]);
			lease_key_changed(store, keys[i].key, keys[i].key_len, leases[i],
							  0);
		}
		deleted += n;
		if (n == 0 || range.kind == KEY_RANGE_POINT)
			break;

		/* continue after the last key */
		memcpy(start, keys[n - 1].key, keys[n - 1].key_len);
		start[keys[n - 1].key_len] = '\0';
		range.start = start;
		range.start_len = keys[n - 1].key_len + 1;
		MemoryContextReset(slice_context);
		store_spill_if_large(store);
		view_poll(&store->view);
	} while (n > 0);

	MemoryContextDelete(slice_context);
	store->meta->live_keys -= deleted;
	if (response != NULL)
	{
		response->header = make_header(store->result.context,
									   store->view.latest);
		response->deleted = deleted;
	}
}

/* ----------------------------------------------------------------
 *	Operations of a transaction
 * ----------------------------------------------------------------
 */

/* The checks of prepare_put().  Looks up only a key that must exist. */
static StoreError
txn_check_put(void *arg, const Etcdserverpb__PutRequest *request)
{
	Store	   *store = arg;
	KeyVersion	previous;

	if (request->lease != 0 && !lease_exists(store, request->lease))
		return STORE_LEASE_NOT_FOUND;
	if ((request->ignore_value || request->ignore_lease) &&
		!view_lookup(&store->view, (const char *) request->key.data,
					 request->key.len, store->view.latest, false, &previous))
		return STORE_KEY_NOT_FOUND;
	return STORE_OK;
}

static void
txn_put(void *arg, const Etcdserverpb__PutRequest *request,
		Etcdserverpb__PutResponse *response)
{
	Store	   *store = arg;
	bool		want_value = request->ignore_value ||
		(response != NULL && request->prev_kv);
	MemoryContext context = NULL;
	MemoryContext old_context = CurrentMemoryContext;
	bool		exists;
	KeyVersion	previous;

	/* There can be thousands of puts, each with a large previous value. */
	if (want_value)
	{
		context = AllocSetContextCreate(CurrentMemoryContext,
										"quorum previous value",
										ALLOCSET_SMALL_SIZES);
		MemoryContextSwitchTo(context);
	}
	exists = view_lookup(&store->view, (const char *) request->key.data,
						 request->key.len,
						 store->view.latest, want_value, &previous);
	/* a compaction may have removed the key; the trial is repeated then */
	if (!exists && store->trial)
		memset(&previous, 0, sizeof(previous));
	else
		Assert(exists || (!request->ignore_value && !request->ignore_lease));
	do_put(store, request, exists, &previous, response);
	MemoryContextSwitchTo(old_context);
	if (context != NULL)
		MemoryContextDelete(context);
	if (!store->trial && store->overlay->bytes >= TXN_SPILL_BYTES)
		store_write(store, false);
}

static void
txn_delete_range(void *arg, const Etcdserverpb__DeleteRangeRequest *request,
				 Etcdserverpb__DeleteRangeResponse *response)
{
	do_delete_range((Store *) arg, request, response);
}

void
store_init_txn_writer(Store *store)
{
	store->txn_writer.check_put = txn_check_put;
	store->txn_writer.put = txn_put;
	store->txn_writer.delete_range = txn_delete_range;
	store->txn_writer.arg = store;
	store->txn_writer.changes = &store->sub;
}

/* ----------------------------------------------------------------
 *	Commands
 * ----------------------------------------------------------------
 */

static StoreError
apply_put(Store *store, const Etcdserverpb__PutRequest *request,
		  Quorum__Result *result)
{
	Etcdserverpb__PutResponse *response = NULL;
	bool		want_value = request->ignore_value ||
		(result != NULL && request->prev_kv);
	bool		exists;
	KeyVersion	previous;
	StoreError	error;

	error = prepare_put(store, request, want_value, &exists, &previous);
	if (error != STORE_OK)
		return error;

	if (result != NULL)
	{
		response = MemoryContextAlloc(store->result.context, sizeof(*response));
		etcdserverpb__put_response__init(response);
		result->response_case = QUORUM__RESULT__RESPONSE_PUT;
		result->put = response;
	}
	do_put(store, request, exists, &previous, response);
	return STORE_OK;
}

static StoreError
apply_delete_range(Store *store,
				   const Etcdserverpb__DeleteRangeRequest *request,
				   Quorum__Result *result)
{
	Etcdserverpb__DeleteRangeResponse *response = NULL;

	if (result != NULL)
	{
		response = MemoryContextAlloc(store->result.context, sizeof(*response));
		etcdserverpb__delete_range_response__init(response);
		result->response_case = QUORUM__RESULT__RESPONSE_DELETE_RANGE;
		result->delete_range = response;
	}
	do_delete_range(store, request, response);
	return STORE_OK;
}

StoreError
store_apply_txn(Store *store, const Etcdserverpb__TxnRequest *request,
				Quorum__Result *result)
{
	Etcdserverpb__TxnResponse *response = NULL;
	StoreError	error;

	if (result != NULL)
	{
		response = MemoryContextAlloc(store->result.context, sizeof(*response));
		etcdserverpb__txn_response__init(response);
	}
	error = txn_run(&store->view, &store->txn_writer, request,
					&store->result, response);
	queue_note_txn(store, request);
	if (error == STORE_OK && response != NULL)
	{
		response->header = make_header(store->result.context,
									   store->view.latest);
		result->response_case = QUORUM__RESULT__RESPONSE_TXN;
		result->txn = response;
		result->deferred = store->result.deferred;
		result->n_deferred = store->result.ndeferred;
		result->deferred_history = store->result.deferred_history;
	}
	return error;
}

/*
 * Readers notice the compaction when the batch is committed.  The old versions
 * are removed later, by store_compact_slice().
 */
static StoreError
apply_compaction(Store *store, const Etcdserverpb__CompactionRequest *request,
				 Quorum__Result *result)
{
	if (request->revision <= store->meta->compacted_revision)
		return STORE_COMPACTED;
	if (request->revision > store->meta->revision)
		return STORE_FUTURE_REVISION;
	store->meta->compacted_revision = request->revision;

	if (result != NULL)
	{
		Etcdserverpb__CompactionResponse *response;

		response = MemoryContextAlloc(store->result.context, sizeof(*response));
		etcdserverpb__compaction_response__init(response);
		response->header = make_header(store->result.context,
									   store->meta->revision);
		result->response_case = QUORUM__RESULT__RESPONSE_COMPACTION;
		result->compaction = response;
	}
	return STORE_OK;
}

/*
 * Records new member addresses.  A change of the Raft configuration comes as a
 * configuration entry instead; see store_apply_configuration().
 */
static StoreError
apply_member_change(Store *store, const Quorum__MemberChange *change)
{
	size_t		i;

	if (change->n_steps > 0)
		return STORE_INVALID_REQUEST;
	for (i = 0; i < change->n_record; i++)
		store_record_member(store, change->record[i]);
	return STORE_OK;
}

/*
 * Raises the cluster version.  It never sinks, because the store may contain
 * what lower versions do not know.
 */
static StoreError
apply_cluster_version(Store *store, uint32 version)
{
	require_cluster_version(version);
	if (version > store->meta->format)
	{
		ereport(LOG,
				(errmsg("cluster version raised from %u to %u",
						store->meta->format, version)));
		store->meta->format = version;
	}
	return STORE_OK;
}

/* Of the jumps that several members propose at once, only the first counts. */
static StoreError
apply_revision_jump(Store *store, const Quorum__RevisionJump *jump)
{
	int64		revision = store->meta->revision;

	if (store->meta->compacted_revision > jump->from)
		return STORE_COMPACTED;
	store_skip_revisions(store, Max(jump->to - revision, 1));
	ereport(LOG,
			(errmsg("revision jumps from " INT64_FORMAT " to " INT64_FORMAT,
					revision, store->meta->revision),
			 errdetail("Clients may have seen later revisions than this data has.  The history ends here.")));
	return STORE_OK;
}

/* Does the transaction contain an operation that this version does not know? */
static bool
has_unknown_op(const Etcdserverpb__TxnRequest *txn, int depth)
{
	if (depth > STORE_MAX_TXN_DEPTH)
		return false;
	for (size_t i = 0; i < txn_count_ops(txn); i++)
	{
		const Etcdserverpb__RequestOp *op = txn_nth_op(txn, i);

		if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST__NOT_SET &&
			op->base.n_unknown_fields > 0)
			return true;
		if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN &&
			has_unknown_op(op->request_txn, depth + 1))
			return true;
	}
	return false;
}

bool
store_command_is_known(const Quorum__Command *command)
{
	if (command->op_case == QUORUM__COMMAND__OP__NOT_SET)
		return command->base.n_unknown_fields == 0;
	return command->op_case != QUORUM__COMMAND__OP_TXN ||
		!has_unknown_op(command->txn, 1);
}

/*
 * Raise an error for a command that only a newer version of pg_quorum knows.
 * If this member skipped it, its state would differ from that of the others
 * from then on.
 */
static void
refuse_unknown_command(const Quorum__Command *command, uint64 index)
{
	if (!store_command_is_known(command))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("log entry %llu holds a command that this version of pg_quorum does not know",
						(unsigned long long) index),
				 errhint("Update pg_quorum on this instance to the version of the other members.")));
}

/* Make the revision of the command that was just applied the current one */
static void
end_command(Store *store)
{
	if (store->sub > 0)
	{
		store->meta->revision = store_next_revision(store);
		recorder_note(store, store->meta->revision);
	}
	Assert(store->view.latest == store->meta->revision);
	store->view.current = store->meta->revision;
	store->view.compacted = store->meta->compacted_revision;
}

/* The same, and begin another command within the same entry */
void
store_next_command(Store *store)
{
	end_command(store);
	store->sub = 0;
	store->skipped = 0;
}

static StoreError
apply_leased_batch(Store *store, const Quorum__LeasedBatch *batch)
{
	if (!leased_batch_holds(&store->view, batch))
		return STORE_CONDITION_FAILED;
	for (size_t i = 0; i < batch->n_puts; i++)
	{
		store_next_command(store);
		(void) apply_leased_put(store, batch->puts[i], NULL);
	}
	for (size_t i = 0; i < batch->n_deletions; i++)
	{
		store_next_command(store);
		(void) apply_leased_delete(store, batch->deletions[i]);
	}
	return STORE_OK;
}

/* Could a client get a key, a lock or a lease by this command? */
static bool
serves_client(const Quorum__Command *command)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
		case QUORUM__COMMAND__OP_DELETE_RANGE:
		case QUORUM__COMMAND__OP_TXN:
		case QUORUM__COMMAND__OP_INCREMENT:
		case QUORUM__COMMAND__OP_PUT_SEQUENTIAL:
		case QUORUM__COMMAND__OP_LEASED_PUT:
		case QUORUM__COMMAND__OP_LEASED_DELETE:
		case QUORUM__COMMAND__OP_LEASED_BATCH:
		case QUORUM__COMMAND__OP_LEASE_GRANT:
			return true;
		default:
			return false;
	}
}

static StoreError
apply_command(Store *store, uint64 index, const Quorum__Command *command,
			  Quorum__Result *result)
{
	StoreError	error = validate_entry(store, command);

	if (error != STORE_OK)
	{
		refuse_unknown_command(command, index);
		return error;
	}
	error = store->trial ? auth_permit_trial(store, command) :
		auth_permit(store, command);
	if (error != STORE_OK)
		return error;
	error = unlikely(store->meta->awaits_contents) ?
		import_comes_first(store->meta, command) :
		alarms_forbid(store->meta, command);
	if (error != STORE_OK && !store->replaying)
		return error;
	if (unlikely(store->meta->awaits_second) && !store->replaying &&
		serves_client(command))
		return STORE_AWAITS_SECOND;
	if (command->guard != NULL && !guard_holds(&store->view, command->guard))
		return STORE_GUARD_FAILED;

	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
			return apply_put(store, command->put, result);
		case QUORUM__COMMAND__OP_DELETE_RANGE:
			return apply_delete_range(store, command->delete_range, result);
		case QUORUM__COMMAND__OP_TXN:
			if (unlikely(command->part != NULL))
				return apply_txn_part(store, command, result);
			if (command->n_sequential > 0 &&
				!entry_rules(store->meta)->ignores_sequential)
				return apply_sequential_txn(store, command, result);
			return store_apply_txn(store, command->txn, result);
		case QUORUM__COMMAND__OP_COMPACTION:
			return apply_compaction(store, command->compaction, result);
		case QUORUM__COMMAND__OP_MEMBER_CHANGE:
			return apply_member_change(store, command->member_change);
		case QUORUM__COMMAND__OP_CLUSTER_VERSION:
			return apply_cluster_version(store, command->cluster_version);
		case QUORUM__COMMAND__OP_REVISION_JUMP:
			return apply_revision_jump(store, command->revision_jump);
		case QUORUM__COMMAND__OP_INCREMENT:
			return apply_increment(store, command->increment, result);
		case QUORUM__COMMAND__OP_PUT_SEQUENTIAL:
			return apply_put_sequential(store, command->put_sequential, result);
		case QUORUM__COMMAND__OP_LEASED_PUT:
			return apply_leased_put(store, command->leased_put, result);
		case QUORUM__COMMAND__OP_LEASED_DELETE:
			return apply_leased_delete(store, command->leased_delete);
		case QUORUM__COMMAND__OP_LEASED_BATCH:
			return apply_leased_batch(store, command->leased_batch);
		case QUORUM__COMMAND__OP_IMPORT:
			return apply_import(store, command->import);
		case QUORUM__COMMAND__OP_RETENTION:
		case QUORUM__COMMAND__OP_LOGIN:
		case QUORUM__COMMAND__OP_ROLE_PREFIX:
		case QUORUM__COMMAND__OP_REVOCATION:
			return application_apply_policy(store, command);
		case QUORUM__COMMAND__OP_CERTIFICATE:
			return policy_apply(store, command);
		case QUORUM__COMMAND__OP_WATCH_CHANGE:
			return apply_watch_change(store, command->watch_change);
		case QUORUM__COMMAND__OP_ALARM:
			return alarms_apply(store, command->alarm, result);
		case QUORUM__COMMAND__OP_LEASE_GRANT:
			return apply_lease_grant(store, command->lease_grant, result);
		case QUORUM__COMMAND__OP_LEASE_REVOKE:
			return apply_lease_revoke(store, command->lease_revoke,
									  command->lease_index);
		case QUORUM__COMMAND__OP_LEASE_CHECKPOINT:
			return apply_lease_checkpoint(store, command->lease_checkpoint,
										  command->lease_index);
		default:
			return application_apply_auth(store, command);
	}
}

/*
 * store_apply_next
 *		Within a command, end its revision, and apply another one as if it were
 *		the next in the log.  Its refusal is no refusal of the first.
 *
 * It is a request from etcd's WAL, so the alarms of this store do not count.
 */
StoreError
store_apply_next(Store *store, const Quorum__Command *command)
{
	StoreError	error;

	store_next_command(store);
	store_spill_if_large(store);
	/* an operation that this version does not know would raise an error */
	if (!store_command_is_known(command))
		return STORE_INVALID_REQUEST;
	store->replaying = true;
	error = apply_command(store, store->meta->applied_index, command, NULL);
	store->replaying = false;
	return error;
}

/* ----------------------------------------------------------------
 *	Batches
 * ----------------------------------------------------------------
 */

KeyGroups
store_take_changed_groups(Store *store)
{
	KeyGroups	groups = store->changed_groups;

	store->changed_groups = 0;
	return groups;
}

StoreChanges
store_take_changes(Store *store)
{
	StoreChanges changes = store->changes;

	store->changes = (StoreChanges) {0};
	return changes;
}

/* Begin a batch.  The relation must stay open until store_commit(). */
void
store_begin(Store *store, Relation tree, StorePoll poll, void *poll_arg)
{
	StoreView  *view = &store->view;
	const EntryRules *rules = entry_rules(store->meta);

	Assert(view->tree == NULL);
	view->tree = tree;
	view->set = store->meta->key_set;
	view->overlay = store->overlay;
	view->overlay->values_apart = !rules->keeps_values_with_versions;
	view->overlay->mark_creations = !rules->lacks_archive;
	if (view->dead_keys != NULL)
		dead_keys_reset(view->dead_keys);
	view->latest = store->meta->revision;
	view->current = store->meta->revision;
	view->compacted = store->meta->compacted_revision;
	view->poll = poll;
	view->poll_arg = poll_arg;
	store->nchanges = 0;
	store->advanced = false;
}

/*
 * Advance the applied index.  Entries must be applied in order and without
 * gaps.
 */
static void
advance(Store *store, uint64 index, uint64 term)
{
	Assert(store->view.tree != NULL && !store->view.polling);
	if (index != store->meta->applied_index + 1)
		elog(ERROR, "log entry %llu applied after entry %llu",
			 (unsigned long long) index,
			 (unsigned long long) store->meta->applied_index);
	store->meta->applied_index = index;
	store->meta->applied_term = term;
	store->advanced = true;
}

/*
 * store_apply
 *		Apply one entry to the batch.
 *
 * The command may be freed after the call.  The result, if wanted, is in the
 * current memory context.  In its response headers only the revision is set.
 */
StoreError
store_apply(Store *store, uint64 index, uint64 term,
			const Quorum__Command *command,
			bool want_result, Quorum__Result **result)
{
	Quorum__Result *answer = NULL;
	MemoryContext old_context;
	StoreError	error = STORE_OK;
	int64		before = store->meta->revision;
	bool		empty;

	empty = command == NULL ||
		(command->op_case == QUORUM__COMMAND__OP__NOT_SET &&
		 command->origin == 0 && command->request == 0 &&
		 command->base.n_unknown_fields == 0);

	advance(store, index, term);
	store->sub = 0;
	store->skipped = 0;
	recorder_begin_entry(store, command);
	result_space_init(&store->result, CurrentMemoryContext);
	if (want_result)
	{
		answer = palloc(sizeof(*answer));
		quorum__result__init(answer);
	}

	old_context = MemoryContextSwitchTo(store->scratch);
	if (!empty)
		error = apply_command(store, index, command, answer);
	MemoryContextSwitchTo(old_context);
	MemoryContextReset(store->scratch);

	Assert(error == STORE_OK || store->sub == 0);
	end_command(store);
	recorder_end_entry(store);

	if (answer != NULL)
	{
		if (store->result.too_large)
			quorum__result__init(answer);
		answer->error = store->result.too_large ? STORE_DONE_RESULT_TOO_LARGE :
			error;
		answer->revision = store->meta->revision;
		answer->changed = answer->revision != before;
		answer->compacted_revision = store->meta->compacted_revision;
	}
	if (result != NULL)
		*result = answer;
	store_spill_if_large(store);
	return error;
}

/*
 * Set the configuration as of a log entry, and record what has changed about
 * the members.  change may be NULL.  The secret of the cluster, once set, is
 * replaced only by force.
 */
static void
configure(Store *store, uint64 index, bool force,
		  const Quorum__Configuration *configuration,
		  const Quorum__MemberChange *change)
{
	MemoryContext old_context;
	Quorum__Configuration *copy;
	char	   *packed;
	size_t		len;
	size_t		i;

	packed = pb_pack(&configuration->base, &len);
	old_context = MemoryContextSwitchTo(store->context);
	copy = (Quorum__Configuration *)
		pb_unpack(&quorum__configuration__descriptor, packed, len);
	MemoryContextSwitchTo(old_context);
	if (copy == NULL)
		elog(ERROR, "could not copy a configuration");
	pfree(packed);
	if (store->meta->configuration != NULL)
		quorum__configuration__free_unpacked(store->meta->configuration,
											 &pb_allocator);
	store->meta->configuration = copy;
	store->meta->configuration_index = index;

	if (change == NULL)
		return;
	if (change->secret.len > 0 && (force || store->meta->secret.len == 0))
	{
		uint8	   *secret = MemoryContextAlloc(store->context,
												change->secret.len);

		memcpy(secret, change->secret.data, change->secret.len);
		store->meta->secret.data = secret;
		store->meta->secret.len = change->secret.len;
	}
	for (i = 0; i < change->n_steps; i++)
	{
		if (change->steps[i]->kind == QUORUM__MEMBER_CHANGE__STEP__KIND__REMOVE)
		{
			store_drop_member(store, change->steps[i]->id, change->change);
			alarms_drop_member(store, change->steps[i]->id);
		}
	}
	for (i = 0; i < change->n_record; i++)
		store_record_member(store, change->record[i]);
	for (i = 0; i < change->n_instances; i++)
		store_record_instance(store, change->instances[i]->id,
							  change->instances[i]->instance);
	for (i = 0; i < change->n_certificates; i++)
		policy_record_certificate(store, change->certificates[i]);
}

/*
 * store_apply_configuration
 *		Apply one configuration entry to the batch.  change may be NULL.
 */
void
store_apply_configuration(Store *store, uint64 index, uint64 term,
						  const Quorum__Configuration *configuration,
						  const Quorum__MemberChange *change)
{
	advance(store, index, term);
	configure(store, index, false, configuration, change);
}

/*
 * store_force_configuration
 *		Within a batch, replace the configuration without a log entry.
 *
 * It counts as that of the entry "until", which may not be applied yet.  Then
 * the caller must not apply the configuration entries up to there: they are
 * void.
 */
void
store_force_configuration(Store *store, uint64 until,
						  const Quorum__Configuration *configuration,
						  const Quorum__MemberChange *change)
{
	configure(store, until, true, configuration, change);
	store->advanced = true;
}

/*
 * store_skip_revisions
 *		Between two changes of a batch, raise the revision, and compact there.
 *
 * Clients may have seen other changes under the revisions that are left out.
 * The compaction makes them read the keys again.
 */
void
store_skip_revisions(Store *store, int64 count)
{
	Quorum__StoreMeta *meta = store->meta;

	stage_yield(store, meta->revision + count);
	meta->compacted_revision = meta->revision += count;
	store->view.latest = store->view.current = meta->revision;
	store->view.compacted = meta->revision;
	store->changed_groups = ALL_KEY_GROUPS;
}

/* Call the poll function, between two entries of a batch */
void
store_poll(Store *store)
{
	view_poll(&store->view);
}

/* Number of changes that the batch has made so far */
int
store_pending_changes(Store *store)
{
	return store->nchanges;
}

/*
 * store_commit
 *		End the batch: write its changes and the new meta.
 *
 * Returns the LSN of the last WAL record, or InvalidXLogRecPtr if the batch
 * was empty.
 */
XLogRecPtr
store_commit(Store *store)
{
	XLogRecPtr	lsn = InvalidXLogRecPtr;
	MemoryContext old_context;

	Assert(store->view.tree != NULL && !store->view.polling);
	if (store->advanced)
	{
		old_context = MemoryContextSwitchTo(store->scratch);
		lsn = store_write(store, true);
		MemoryContextSwitchTo(old_context);
		MemoryContextReset(store->scratch);
	}
	store->view.tree = NULL;
	return lsn;
}
