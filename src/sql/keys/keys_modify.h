/*-------------------------------------------------------------------------
 *
 * keys_modify.h
 *	  INSERT, UPDATE, DELETE and COPY on quorum.keys.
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

#include "sql/keys/keys_scan.h"

/* keys_modify.c: add the callbacks that write */
extern void keys_add_modify_routines(FdwRoutine *routine);

/* A row that a statement wants to store */
typedef struct KeysAssignment
{
	Relation	table;
	const KeysRow *row;
	const KeysRow *old;			/* NULL for INSERT */
	const Bitmapset *assigned;	/* see ExecGetUpdatedCols() */
	int			encoding;		/* of the text in the store */
} KeysAssignment;

/*
 * keys_columns.c: set the key, the value and the lease of kv.  They can point
 * into the rows.  ERROR if they are missing, or if columns contradict.
 */
extern void keys_from_columns(const KeysAssignment *assignment,
							  Mvccpb__KeyValue *kv);

/*
 * keys_write.c
 *
 * A statement's request has one condition and one operation for each key, in
 * the same order.  A new key has a condition on its create revision.
 *
 * keys_write() executes it, here or on a member.  With skip_existing, the
 * result has a nested transaction for each key.  Otherwise it has, if it did
 * not succeed, the count of each new key.
 */
extern void keys_check_count(size_t nkeys);
extern Quorum__Result *keys_write(Relation table,
								  const Etcdserverpb__TxnRequest *request,
								  bool skip_existing);

#endif							/* PGQ_SQL_KEYS_MODIFY_H */
