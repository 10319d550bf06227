/*-------------------------------------------------------------------------
 *
 * leased_key.h
 *	  Keys that have a lease of their own.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/leased_key.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_LEASED_KEY_H
#define PGQ_STORE_LEASED_KEY_H

#include "store/store_int.h"

extern StoreError validate_leased_put(const Quorum__LeasedPutRequest *request);
extern StoreError validate_leased_delete(const Quorum__LeasedDeleteRequest *request);
extern StoreError apply_leased_put(Store *store,
								   const Quorum__LeasedPutRequest *request,
								   Quorum__Result *result);
extern StoreError apply_leased_delete(Store *store,
									  const Quorum__LeasedDeleteRequest *request);
extern void queue_note_txn(Store *store, const Etcdserverpb__TxnRequest *txn);

/* The range of the queue that a key is in; *end is palloc'd */
extern ProtobufCBinaryData queue_prefix_of(ProtobufCBinaryData key,
										   ProtobufCBinaryData *end);

#endif							/* PGQ_STORE_LEASED_KEY_H */
