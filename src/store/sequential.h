/*-------------------------------------------------------------------------
 *
 * sequential.h
 *	  Sequential keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/sequential.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_SEQUENTIAL_H
#define PGQ_STORE_SEQUENTIAL_H

#include "store/store_int.h"

/* Maximum length of the number in a sequential key */
#define SEQUENTIAL_DIGITS		29

/* The key with this prefix that a revision creates; palloc'd */
extern ProtobufCBinaryData sequential_key(ProtobufCBinaryData prefix,
										  int64 revision,
										  const EntryRules *rules);

extern StoreError validate_put_sequential(const Quorum__PutSequentialRequest *request,
										  const EntryRules *rules);
extern StoreError apply_put_sequential(Store *store,
									   const Quorum__PutSequentialRequest *request,
									   Quorum__Result *result);

/* For a command that has a txn and the field "sequential" */
extern StoreError validate_sequential_txn(const Quorum__Command *command,
										  const EntryRules *rules);
extern StoreError apply_sequential_txn(Store *store,
									   const Quorum__Command *command,
									   Quorum__Result *result);

#endif							/* PGQ_STORE_SEQUENTIAL_H */
