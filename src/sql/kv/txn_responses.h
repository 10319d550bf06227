/*-------------------------------------------------------------------------
 *
 * txn_responses.h
 *	  The responses of txn() in readable JSON.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/txn_responses.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_KV_TXN_RESPONSES_H
#define PGQ_KV_TXN_RESPONSES_H

#include "utils/jsonb.h"

#include "etcdserverpb.pb-c.h"

/* An array in the current memory context, which points into the response */
extern JsonbValue txn_responses(const Etcdserverpb__TxnRequest *request,
								const Etcdserverpb__TxnResponse *response);

#endif							/* PGQ_KV_TXN_RESPONSES_H */
