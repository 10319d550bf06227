/*-------------------------------------------------------------------------
 *
 * expiries.h
 *	  Pending keys that get a lease at the commit.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/expiries.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TRANSACTION_EXPIRIES_H
#define PGQ_TRANSACTION_EXPIRIES_H

#include "store/store.h"

/*
 * A put without a lease has just become pending.  Let its key expire ttl
 * seconds after the commit, or with 0 never, unless the key gets another value
 * or lease.
 */
extern void expiries_add(ProtobufCBinaryData key, ProtobufCBinaryData value,
						 int64 ttl);

/* Before the writes are sent: grant the leases, and name them in the puts */
extern void expiries_attach(Etcdserverpb__TxnRequest *txn);

/* The writes were refused, so the leases have no keys */
extern void expiries_revoke(void);

extern void expiries_abort_subtransaction(SubTransactionId id);
extern void expiries_forget(void);

#endif							/* PGQ_TRANSACTION_EXPIRIES_H */
