/*-------------------------------------------------------------------------
 *
 * key_txn.h
 *	  Transactions with a condition on the create revision of a key.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/key_txn.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_QUEUE_KEY_TXN_H
#define PGQ_QUEUE_KEY_TXN_H

#include "command.pb-c.h"

/*
 * A command with all its parts.  It points into itself and to the caller's
 * bytes, so it must not be copied.
 */
typedef struct KeyTxn
{
	Quorum__Command command;
	Etcdserverpb__TxnRequest txn;
	Etcdserverpb__Compare compare;
	Etcdserverpb__Compare *compares[1];
	Etcdserverpb__RequestOp success;

	/* Not used until txn.n_failure is set, or by key_txn_nest() */
	Etcdserverpb__RequestOp failure;
	Etcdserverpb__RequestOp *ops[2];	/* success, failure */
	Etcdserverpb__PutRequest put;
	Etcdserverpb__DeleteRangeRequest deletion;
} KeyTxn;

/*
 * Each of these fills *t with a transaction that acts only if the key has the
 * create revision "token", or with 0 if the key is missing.
 */

/* Put the key. */
extern void key_txn_put(KeyTxn *t, ProtobufCBinaryData key, int64 token,
						ProtobufCBinaryData value, int64 lease);

/* Delete the key. */
extern void key_txn_delete(KeyTxn *t, ProtobufCBinaryData key, int64 token);

/* Execute two other transactions, which must stay valid. */
extern void key_txn_nest(KeyTxn *t, ProtobufCBinaryData key, int64 token,
						 KeyTxn *first, KeyTxn *second);

#endif							/* PGQ_QUEUE_KEY_TXN_H */
