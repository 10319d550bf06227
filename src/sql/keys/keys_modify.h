/*-------------------------------------------------------------------------
 *
 * keys_modify.h
 *	  INSERT, UPDATE, DELETE and COPY on quorum.keys.
 *
 * A statement collects one change for each key, and sends them all as one
 * transaction of etcd.  That is an attempt; after a conflict, keys_repeat.c
 * may run the plan again for another.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_modify.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_KEYS_MODIFY_H
#define PGQ_SQL_KEYS_MODIFY_H

#include "access/sysattr.h"

#include "keys.pb-c.h"
#include "sql/keys/keys_scan.h"

/* Changed or not.  The claim for them must fit into QUESTION_MAX_BYTES. */
#define MAX_LOCKED_ROWS		7500

/* What the statement does to one key */
typedef struct KeysChange
{
	Mvccpb__KeyValue kv;		/* if it is put; the key is always set */
	CmdType		command;		/* of the row that puts or deletes it */
	bool		put;
	bool		skipped;		/* by ON CONFLICT DO NOTHING */
	bool		blind;			/* any version of the key would do */
	/* the key as the statement has read it; the version is 0 if it has not */
	int64		old_version;
	int64		old_create_revision;
	int64		old_mod_revision;
	int64		old_lease;
} KeysChange;

/* A statement that changes quorum.keys */
typedef struct KeysModify
{
	ModifyTableState *node;
	ResultRelInfo *target;
	const Bitmapset *assigned;
	const List *computed;		/* see keys_plan_computed() */
	OnConflictAction on_conflict;
	bool		blind;			/* it uses only the keys of the old rows */
	bool		uses_ctid;		/* of the rows that it changes */
	bool		ended;			/* it has sent its changes */
	bool		was_missed;		/* see keys_unwritten.c */
	bool		follows_reads;	/* that are conditions of it */
	int64		nreads;			/* read_set.nreads when it began */
	ProtobufCBinaryData prefix; /* quorum.prefix then */
	KeysScan   *format;			/* for keys_set_row() */
	TupleTableSlot *new_slot;
	TupleTableSlot *old_slot;
	MemoryContext row_context;
	ExecProcNodeMtd run_node;	/* NULL when it has run */
	WriteMode	mode;			/* of the write, once it is collected */
	int64		revision;		/* of the write; 0 if it is pending */

	/* of one attempt */
	MemoryContext context;
	HTAB	   *by_key;
	List	   *changes;
	Size		bytes;			/* of keys and values */
	List	   *rows;			/* the change that each row has made */
	List	   *unchanged;		/* Quorum__UnchangedRow */
	HTAB	   *unchanged_keys; /* can be NULL */
	List	   *proposed;		/* keys_upsert.c */
	MemoryContext proposed_context;

	/*
	 * For RETURNING and triggers, the origin of each row that is not new: a
	 * row of the plan, or for ON CONFLICT one of the table.
	 */
	Tuplestorestate *origins;
	int			next_row;
	TupleTableSlot *stored_slot;
	TupleTableSlot *plan_slot;
} KeysModify;

/* keys_modify.c: add the callbacks that write */
extern void keys_add_modify_routines(FdwRoutine *routine);

/* keys_modify.c: call it before each AFTER trigger */
extern void keys_prepare_after_trigger(KeysModify *modify);

/* keys_triggers.c: call it before the first row */
extern void keys_wrap_triggers(KeysModify *modify);

/*
 * keys_unwritten.c: call the first in the memory context of a new KeysModify,
 * the second when the range of a scan is known, still without the prefix, and
 * the third before a write.
 */
extern void keys_track_unwritten(KeysModify *modify);
extern void keys_note_unwritten(const KeysScan *scan);
extern void keys_check_unwritten(const KeysModify *modify);

/*
 * keys_changes.c.  Rows point into the current memory context.
 */

/* Why keys_send_changes() has failed */
typedef struct KeysConflict
{
	bool		with_reads;		/* and not with the changed keys */
	const KeysChange *duplicate;	/* a new key that exists, if any */
} KeysConflict;

/* Forget the changes of an earlier attempt, and free their memory */
extern void keys_begin_attempt(KeysModify *modify);

/* What this attempt does to a key; NULL if nothing so far */
extern KeysChange *keys_find_change(KeysModify *modify,
									ProtobufCBinaryData key);

/* The key, value and lease that a row assigns; "old" is NULL for INSERT */
extern Mvccpb__KeyValue keys_kv_of_row(const KeysModify *modify,
									   TupleTableSlot *slot,
									   const KeysRow *old);

/* Set tableoid, and ctid if the statement uses it */
extern void keys_set_system_columns(const KeysModify *modify,
									TupleTableSlot *slot);

/* ERROR if a new row violates the table's constraints or partition bounds */
extern void keys_check_constraints(KeysModify *modify, TupleTableSlot *row);

/* The row that a key has after a change, in modify->new_slot */
extern TupleTableSlot *keys_new_row(KeysModify *modify,
									const KeysChange *change);

/* The row that is updated or deleted; for "origin" see KeysModify.origins */
extern TupleTableSlot *keys_old_row(KeysModify *modify, TupleTableSlot *origin);

/*
 * Add the change of one row to the attempt.  Returns the row as it will be, or
 * NULL if it is skipped.
 */
extern TupleTableSlot *keys_take_row(KeysModify *modify, CmdType command,
									 TupleTableSlot *slot,
									 TupleTableSlot *origin);

/* ON CONFLICT leaves this row as it is, but must wait for it or lock it */
extern void keys_note_unchanged(KeysModify *modify, TupleTableSlot *row);

/*
 * Write the changes of the attempt, and set modify->revision.  After a
 * conflict, fills *conflict and returns false.  With recheck_unchanged, it is
 * one too if a row that is only locked has changed.
 */
extern bool keys_send_changes(KeysModify *modify, bool may_be_blind,
							  bool recheck_unchanged, KeysConflict *conflict);

/* ERROR 23505 for a new key that exists */
extern void keys_raise_duplicate(const KeysModify *modify,
								 const KeysChange *change);

/* keys_upsert.c: rows of ON CONFLICT, which are taken when they are flushed */
extern bool keys_upsert_is_needed(const KeysModify *modify);
extern void keys_upsert_row(KeysModify *modify, TupleTableSlot *slot);
extern void keys_upsert_flush(KeysModify *modify);

/*
 * keys_repeat.c, in this order: before the first attempt, with the nreads of
 * KeysModify; before each write; after its conflict.  The first can give NULL.
 */
typedef struct KeysRepeat KeysRepeat;

extern KeysRepeat *keys_repeat_begin(ModifyTableState *node, int64 nreads);
extern bool keys_repeat_is_possible(const KeysRepeat *repeat);
extern void keys_repeat(KeysRepeat *repeat);

/* The member for a column in a set such as KeysModify.assigned */
#define KEYS_COLUMN_BIT(column) \
	((int) (column) - FirstLowInvalidHeapAttributeNumber)

/* A row that a statement wants to store */
typedef struct KeysAssignment
{
	Relation	table;
	const KeysRow *row;
	const KeysRow *old;			/* NULL for INSERT */
	const Bitmapset *assigned;	/* see ExecGetUpdatedCols() */
	const List *computed;		/* see keys_plan_computed() */
	int			encoding;		/* of the text in the store */
} KeysAssignment;

/*
 * keys_columns.c: set the key, the value and the lease of kv.  They can point
 * into the rows.  ERROR if they are missing, or if columns contradict.
 */
extern void keys_from_columns(const KeysAssignment *assignment,
							  Mvccpb__KeyValue *kv);

/*
 * keys_columns.c, PlanForeignModify: the columns to which the statement assigns
 * a function of the key or value that they replace
 */
extern List *keys_plan_computed(PlannerInfo *root, ModifyTable *plan,
								Index relid, int index);

/*
 * keys_write.c
 *
 * A statement's request has one condition and one operation for each key, in
 * the same order.  A new key has a condition on its create revision.
 *
 * keys_write() executes it, here or on a member.  With skip_existing, the
 * result has a nested transaction for each key.  If that key is skipped and not
 * locked, the revision in its header is one since which it has not changed.
 * Otherwise the result has, if it did not succeed, the count of each new key.
 * It is NULL if a read does not hold.  After a conflict, the rows stay locked
 * until the next call, whose request may be empty.  "unchanged" is as in
 * KeysModify.
 *
 * keys_check_count() raises an ERROR if one statement may not change so many,
 * and keys_check_locked() if it may not lock so many.
 */
extern void keys_check_count(size_t nkeys);
extern void keys_check_locked(size_t nrows);
extern Quorum__Result *keys_write(const KeysModify *modify,
								  const Etcdserverpb__TxnRequest *request,
								  const List *unchanged, bool skip_existing);

static inline bool
keys_is_insertion(const Etcdserverpb__Compare *condition)
{
	return condition->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
}

/* What was found in the place of a new key */
typedef struct KeysFound
{
	bool		exists;
	int64		mod_revision;
} KeysFound;

/*
 * keys_claim.c: lock the rows of such a request on a member.  "found" has a
 * zeroed element for each key; a key that it then says to exist need not be
 * locked.  Returns false if one of the unchanged rows has changed.
 */
extern bool keys_claim_change(const Etcdserverpb__TxnRequest *txn,
							  const Quorum__KeysLocks *locks,
							  WriteMode mode, bool skip_existing,
							  KeysFound *found);

#endif							/* PGQ_SQL_KEYS_MODIFY_H */
