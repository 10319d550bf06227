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
	Etcdserverpb__RequestOp failure;	/* not used until n_failure is set */
	Etcdserverpb__RequestOp *ops[2];
	Etcdserverpb__PutRequest put;
	Etcdserverpb__DeleteRangeRequest deletion;
} KeyTxn;

/* Put or delete the key if it has this create revision; 0: if it is missing */
extern void key_txn_put(KeyTxn *t, ProtobufCBinaryData key, int64 token,
						ProtobufCBinaryData value, int64 lease);
extern void key_txn_delete(KeyTxn *t, ProtobufCBinaryData key, int64 token);

#endif							/* PGQ_QUEUE_KEY_TXN_H */
