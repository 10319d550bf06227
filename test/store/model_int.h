/*-------------------------------------------------------------------------
 *
 * model_int.h
 *	  Declarations shared by the files of the model.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/model_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TEST_MODEL_INT_H
#define PGQ_TEST_MODEL_INT_H

#include "model.h"

typedef struct ModelTxn
{
	Model	   *model;
	int64		begin;			/* the revision before it, plus skipped ones */
	int64		sub;			/* number of changes so far */
} ModelTxn;

/* model.c */
extern ModelChange *model_add_change(ModelTxn *txn, ProtobufCBinaryData key);
extern Etcdserverpb__DeleteRangeResponse *model_run_delete(ModelTxn *txn,
														   const Etcdserverpb__DeleteRangeRequest *request);
extern Etcdserverpb__TxnResponse *model_run_txn(ModelTxn *txn,
												const Etcdserverpb__TxnRequest *request);
extern StoreError model_run_grant(Model *model,
								  const Etcdserverpb__LeaseGrantRequest *request,
								  Quorum__Result *result);
extern StoreError model_run_leased_put(ModelTxn *txn,
									   const Quorum__LeasedPutRequest *request,
									   Quorum__Result *result);
extern StoreError model_run_leased_delete(ModelTxn *txn,
										  const Quorum__LeasedDeleteRequest *request);

/* model_batch.c */
extern StoreError model_run_batch(Model *model,
								  const Quorum__LeasedBatch *batch);

/* model_import.c */
extern StoreError model_run_import(ModelTxn *txn,
								   const Quorum__ImportRequest *request);

/* model_stage.c */
extern StoreError model_run_part(ModelTxn *txn, const Quorum__Command *command);

/* model_provenance.c: after a command, which found so many changes */
extern void model_record_command(Model *model, const Quorum__Command *command,
								 const Quorum__Result *result, int64 before,
								 int nchanges);

#endif							/* PGQ_TEST_MODEL_INT_H */
