/*-------------------------------------------------------------------------
 *
 * keys_changes.c
 *	  The changes that one attempt of a statement on quorum.keys makes.
 *
 * They are collected, and then sent as one transaction.  A key that is replaced
 * must be unchanged then, and any other key must not exist.  What else the
 * statement has read is checked by guarded.c.
 *
 * A blind change uses nothing of the old row, so its key need only exist.  It
 * gets through even against clients that take no row locks and never pause.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "executor/executor.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/keys/keys_modify.h"
#include "sql/request_limits.h"
#include "util/bytes.h"

typedef struct ChangeEntry
{
	ProtobufCBinaryData key;
	KeysChange *change;
} ChangeEntry;

/* ----------------------------------------------------------------
 *	Collecting
 * ----------------------------------------------------------------
 */

void
keys_begin_attempt(KeysModify *modify)
{
	MemoryContextReset(modify->context);
	modify->by_key = keys_create_hash("quorum.keys changes",
									  sizeof(ChangeEntry), modify->context);
	modify->unchanged_keys = NULL;
	modify->changes = modify->rows = modify->unchanged = NIL;
	modify->bytes = 0;
	if (modify->origins != NULL)
		tuplestore_clear(modify->origins);
}

KeysChange *
keys_find_change(KeysModify *modify, ProtobufCBinaryData key)
{
	ChangeEntry *entry = hash_search(modify->by_key, &key, HASH_FIND, NULL);

	return entry != NULL ? entry->change : NULL;
}

/* Find or add the attempt's change of a key.  ERROR if it exceeds a limit. */
static KeysChange *
change_of(KeysModify *modify, ProtobufCBinaryData key)
{
	KeysChange *change = keys_find_change(modify, key);
	ChangeEntry *entry;
	MemoryContext old;

	if (change != NULL)
		return change;
	keys_check_count(list_length(modify->changes) + 1);
	if (key.len > STORE_MAX_KEY_BYTES)
		sql_raise(STORE_KEY_TOO_LARGE, 0, 0);

	old = MemoryContextSwitchTo(modify->context);
	change = palloc0(sizeof(KeysChange));
	change->kv.key = bytes_copy(key.data, key.len);
	modify->changes = lappend(modify->changes, change);
	entry = hash_search(modify->by_key, &change->kv.key, HASH_ENTER, NULL);
	entry->change = change;
	MemoryContextSwitchTo(old);
	return change;
}

static void
store_row(TupleTableSlot *slot, const KeysRow *row)
{
	ExecClearTuple(slot);
	memcpy(slot->tts_values, row->values, sizeof(row->values));
	memcpy(slot->tts_isnull, row->isnull, sizeof(row->isnull));
	ExecStoreVirtualTuple(slot);
}

static void
load_row(TupleTableSlot *slot, KeysRow *row)
{
	slot_getallattrs(slot);
	memcpy(row->values, slot->tts_values, sizeof(row->values));
	memcpy(row->isnull, slot->tts_isnull, sizeof(row->isnull));
}

void
keys_set_system_columns(const KeysModify *modify, TupleTableSlot *slot)
{
	slot->tts_tableOid = RelationGetRelid(modify->target->ri_RelationDesc);
	if (modify->uses_ctid)
		slot->tts_tid = keys_ctid(slot->tts_values);
}

/*
 * PostgreSQL leaves the constraints of a foreign table to its wrapper.  The new
 * revision is still unknown, so they see a lower bound.
 */
void
keys_check_constraints(KeysModify *modify, TupleTableSlot *row)
{
	ResultRelInfo *target = modify->target;
	EState	   *estate = modify->node->ps.state;
	Datum	   *created = &row->tts_values[KEYS_CREATE_REVISION - 1];
	Datum	   *modified = &row->tts_values[KEYS_MOD_REVISION - 1];
	int64		create_revision = DatumGetInt64(*created);
	int64		mod_revision = DatumGetInt64(*modified);

	*modified = Int64GetDatum(Max(create_revision, 1) + 1);
	if (create_revision <= 0)
		*created = *modified;
	if (RelationGetDescr(target->ri_RelationDesc)->constr != NULL)
		ExecConstraints(target, row, estate);
	if (target->ri_RelationDesc->rd_rel->relispartition)
		(void) ExecPartitionCheck(target, row, estate, true);
	*created = Int64GetDatum(create_revision);
	*modified = Int64GetDatum(mod_revision);
}

/* The row that a key has after a change */
TupleTableSlot *
keys_new_row(KeysModify *modify, const KeysChange *change)
{
	Mvccpb__KeyValue kv = change->kv;
	KeysRow		row;

	kv.version = change->old_version + 1;
	kv.mod_revision = modify->revision;
	kv.create_revision = change->old_version > 0 ?
		change->old_create_revision : modify->revision;
	keys_set_row(modify->format, &kv, &row);
	store_row(modify->new_slot, &row);
	keys_set_system_columns(modify, modify->new_slot);
	return modify->new_slot;
}

/* The row that is updated or deleted */
TupleTableSlot *
keys_old_row(KeysModify *modify, TupleTableSlot *origin)
{
	HeapTupleData tuple = {0};
	KeysRow		row;
	bool		isnull;
	Datum		whole;

	if (modify->on_conflict == ONCONFLICT_UPDATE)
	{
		keys_set_system_columns(modify, origin);
		return origin;
	}
	whole = ExecGetJunkAttribute(origin, modify->target->ri_RowIdAttNo,
								 &isnull);
	if (isnull)
		elog(ERROR, "wholerow is NULL");
	tuple.t_data = DatumGetHeapTupleHeader(whole);
	tuple.t_len = HeapTupleHeaderGetDatumLength(tuple.t_data);
	heap_deform_tuple(&tuple, RelationGetDescr(modify->target->ri_RelationDesc),
					  row.values, row.isnull);
	store_row(modify->old_slot, &row);
	keys_set_system_columns(modify, modify->old_slot);
	return modify->old_slot;
}

/* The revision in a column, or 0 for that of a pending write */
static int64
stored_revision(Datum column)
{
	return Max(DatumGetInt64(column), 0);
}

/* Note that a row is replaced or deleted; NULL if a join has found it before */
static KeysChange *
remove_row(KeysModify *modify, const KeysRow *old)
{
	const Datum *values = old->values;
	KeysChange *change = change_of(modify,
								   bytes_of_datum(values[KEYS_KEY_BYTES - 1]));

	if (change->old_version > 0)
		return NULL;
	change->old_version = DatumGetInt64(values[KEYS_VERSION - 1]);
	change->old_create_revision =
		stored_revision(values[KEYS_CREATE_REVISION - 1]);
	change->old_mod_revision = stored_revision(values[KEYS_MOD_REVISION - 1]);
	change->old_lease = DatumGetInt64(values[KEYS_LEASE - 1]);
	return change;
}

void
keys_raise_duplicate(const KeysModify *modify, const KeysChange *change)
{
	KeysRow		row;
	Datum		key;

	keys_set_row(modify->format, &change->kv, &row);
	key = row.values[KEYS_KEY - 1];
	ereport(ERROR,
			(errcode(ERRCODE_UNIQUE_VIOLATION),
			 errmsg("duplicate key value in quorum.keys"),
			 row.isnull[KEYS_KEY - 1] ?
			 errdetail("Key (key_bytes)=(%s) already exists.",
					   DatumGetCString(DirectFunctionCall1(byteaout, key))) :
			 errdetail("Key (key)=(%s) already exists.",
					   TextDatumGetCString(key)),
			 errtable(modify->target->ri_RelationDesc)));
}

Mvccpb__KeyValue
keys_kv_of_row(const KeysModify *modify, TupleTableSlot *slot,
			   const KeysRow *old)
{
	KeysRow		row;
	KeysAssignment assignment = {modify->target->ri_RelationDesc, &row, old,
	modify->assigned, modify->computed, GetDatabaseEncoding()};
	Mvccpb__KeyValue kv;

	load_row(slot, &row);
	if (modify->format->converts)
		assignment.encoding = modify->format->member_encoding;
	keys_from_columns(&assignment, &kv);
	return kv;
}

/* Note that a row is stored; NULL if it is skipped */
static KeysChange *
put_row(KeysModify *modify, TupleTableSlot *slot, const KeysRow *old)
{
	Mvccpb__KeyValue kv = keys_kv_of_row(modify, slot, old);
	KeysChange *change = change_of(modify, kv.key);

	if (change->put && modify->on_conflict == ONCONFLICT_NOTHING)
		return NULL;
	if (change->put)
		keys_raise_duplicate(modify, change);
	modify->bytes += kv.key.len + kv.value.len;
	sql_check_request_bytes(modify->bytes);
	change->put = true;
	change->kv.value = bytes_copy_in(modify->context, kv.value);
	change->kv.lease = kv.lease;
	return change;
}

static bool
assigns(const KeysModify *modify, KeysColumn column)
{
	return bms_is_member(KEYS_COLUMN_BIT(column), modify->assigned);
}

/* Would an UPDATE store the same, whatever the old row of this key is? */
static bool
overwrites(const KeysModify *modify, TupleTableSlot *slot,
		   const KeysChange *change)
{
	bool		has_value = false;

	for (int column = 1; column <= KEYS_COLUMNS; column++)
	{
		if (!assigns(modify, column))
			continue;
		if (column == KEYS_VALUE || column == KEYS_VALUE_JSON ||
			column == KEYS_VALUE_BYTES)
			has_value |= !slot_attisnull(slot, column);
		else if (column != KEYS_LEASE || change->kv.lease < 0)
			return false;
	}
	return has_value;
}

TupleTableSlot *
keys_take_row(KeysModify *modify, CmdType command, TupleTableSlot *slot,
			  TupleTableSlot *origin)
{
	MemoryContext context;
	KeysChange *change;
	KeysRow		old;

	if (command == CMD_INSERT)
		change = put_row(modify, slot, NULL);
	else
	{
		load_row(keys_old_row(modify, origin), &old);
		change = remove_row(modify, &old);
		if (change != NULL && command == CMD_UPDATE)
			change = put_row(modify, slot, &old);
	}
	if (change == NULL)
		return NULL;
	change->command = command;
	change->blind = modify->blind &&
		(command == CMD_DELETE ||
		 (command == CMD_UPDATE && overwrites(modify, slot, change)));
	if (modify->origins != NULL && command != CMD_INSERT)
		tuplestore_puttupleslot(modify->origins, origin);
	context = MemoryContextSwitchTo(modify->context);
	modify->rows = lappend(modify->rows, change);
	MemoryContextSwitchTo(context);
	if (command == CMD_DELETE)
		return slot;
	slot = keys_new_row(modify, change);
	keys_check_constraints(modify, slot);
	return slot;
}

void
keys_note_unchanged(KeysModify *modify, TupleTableSlot *row)
{
	Quorum__UnchangedRow *unchanged;
	ProtobufCBinaryData key;
	MemoryContext old;

	slot_getallattrs(row);
	key = bytes_of_datum(row->tts_values[KEYS_KEY_BYTES - 1]);
	if (modify->unchanged_keys == NULL)
		modify->unchanged_keys = keys_create_hash("quorum.keys unchanged rows",
												  sizeof(key), modify->context);
	if (hash_search(modify->unchanged_keys, &key, HASH_FIND, NULL) != NULL)
		return;
	keys_check_locked(list_length(modify->changes) +
					  list_length(modify->unchanged) + 1);
	old = MemoryContextSwitchTo(modify->context);
	unchanged = palloc(sizeof(*unchanged));
	quorum__unchanged_row__init(unchanged);
	unchanged->key = bytes_copy(key.data, key.len);
	(void) hash_search(modify->unchanged_keys, &unchanged->key, HASH_ENTER,
					   NULL);
	unchanged->only_awaited = modify->on_conflict == ONCONFLICT_NOTHING;
	unchanged->mod_revision =
		stored_revision(row->tts_values[KEYS_MOD_REVISION - 1]);
	modify->unchanged = lappend(modify->unchanged, unchanged);
	MemoryContextSwitchTo(old);
}

/* ----------------------------------------------------------------
 *	Sending
 * ----------------------------------------------------------------
 */

/* As on a table, a row that the snapshot does not show must not decide */
static void
check_row_is_in_snapshot(int64 mod_revision)
{
	if (IsolationUsesXactSnapshot() && read_set.snapshot != 0 &&
		mod_revision > read_set.snapshot && !reads_is_own(mod_revision))
		keys_raise_changed();
}

/* A key that this transaction has written has no revision yet, but a version */
static Etcdserverpb__Compare *
condition_for(const KeysChange *change)
{
	Etcdserverpb__Compare *compare = palloc(sizeof(*compare));

	etcdserverpb__compare__init(compare);
	compare->key = change->kv.key;
	if (change->old_version == 0)
		sql_compare_number(compare,
						   ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE, 0);
	else if (change->blind)
	{
		sql_compare_number(compare,
						   ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION, 0);
		compare->result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER;
	}
	else if (change->old_mod_revision == 0)
		sql_compare_number(compare,
						   ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION,
						   change->old_version);
	else
		sql_compare_number(compare, ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
						   change->old_mod_revision);
	return compare;
}

static Etcdserverpb__RequestOp *
operation_for(const KeysModify *modify, const KeysChange *change)
{
	Etcdserverpb__RequestOp *op = palloc(sizeof(*op));
	Etcdserverpb__PutRequest *put;

	etcdserverpb__request_op__init(op);
	if (!change->put)
	{
		op->request_case =
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
		op->request_delete_range = palloc(sizeof(*op->request_delete_range));
		etcdserverpb__delete_range_request__init(op->request_delete_range);
		op->request_delete_range->key = change->kv.key;
		return op;
	}
	op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op->request_put = put = palloc(sizeof(*put));
	etcdserverpb__put_request__init(put);
	put->key = change->kv.key;
	put->value = change->kv.value;
	/* the lease of a lock can be kept, but not named */
	if ((change->kv.lease < 0 && change->kv.lease == change->old_lease) ||
		(change->blind && !assigns(modify, KEYS_LEASE)))
		put->ignore_lease = true;
	else
		put->lease = change->kv.lease;
	return op;
}

/* A key that an upsert has not found is none: it must be updated instead */
static const KeysChange *
find_duplicate(const KeysModify *modify,
			   const Etcdserverpb__TxnResponse *response)
{
	size_t		next = 0;

	for (int i = 0; i < list_length(modify->changes); i++)
	{
		const KeysChange *change = list_nth(modify->changes, i);

		if (change->old_version == 0 && next < response->n_responses &&
			response->responses[next++]->response_range->count > 0 &&
			(modify->on_conflict != ONCONFLICT_UPDATE ||
			 change->command != CMD_INSERT))
			return change;
	}
	return NULL;
}

/* Others can delete a skipped key before the commit, which SERIALIZABLE notices */
static void
note_outcome(const KeysModify *modify, KeysChange *change,
			 const Etcdserverpb__TxnResponse *response)
{
	int64		since = response->header != NULL ? response->header->revision : 0;

	change->skipped = !response->succeeded;
	if (!change->skipped || since == 0 || modify->mode != WRITE_PENDING)
		return;
	check_row_is_in_snapshot(since);
	if (IsolationIsSerializable())
		reads_note(prefix_add(modify->prefix, change->kv.key), bytes_of("", 0),
				   since);
}

bool
keys_send_changes(KeysModify *modify, bool may_be_blind, bool recheck_unchanged,
				  KeysConflict *conflict)
{
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	bool		skip_existing = modify->on_conflict == ONCONFLICT_NOTHING;
	int			n = list_length(modify->changes);
	MemoryContext old = MemoryContextSwitchTo(modify->context);
	Quorum__Result *result;

	prefix_require_same(modify->prefix);
	txn.n_compare = txn.n_success = n;
	txn.compare = palloc(n * sizeof(void *));
	txn.success = palloc(n * sizeof(void *));
	for (int i = 0; i < n; i++)
	{
		KeysChange *change = list_nth(modify->changes, i);

		change->blind &= may_be_blind;
		txn.compare[i] = condition_for(change);
		txn.success[i] = operation_for(modify, change);
	}
	for (int i = 0; i < list_length(modify->unchanged); i++)
	{
		Quorum__UnchangedRow *row = list_nth(modify->unchanged, i);

		if (!recheck_unchanged)
			row->mod_revision = 0;
	}
	result = keys_write(modify, &txn, modify->unchanged, skip_existing);
	MemoryContextSwitchTo(old);
	if (result == NULL || !result->txn->succeeded)
	{
		conflict->with_reads = result == NULL;
		conflict->duplicate = result == NULL ? NULL :
			find_duplicate(modify, result->txn);
		return false;
	}
	modify->revision = result->revision;
	for (int i = 0; i < n && skip_existing; i++)
		note_outcome(modify, list_nth(modify->changes, i),
					 result->txn->responses[i]->response_txn);
	return true;
}
