/*-------------------------------------------------------------------------
 *
 * model_batch.c
 *	  The model of a LeasedBatch: its requests, one after the other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/model_batch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "model_int.h"
#include "util/bytes.h"

typedef struct Part
{
	ProtobufCBinaryData key;
	int64		lease;
	bool		valid;
	bool		holds;
} Part;

static Part
part_of_put(Model *model, const Quorum__LeasedPutRequest *put)
{
	return (Part) {put->key, put->lease, put->ttl > 0 && put->expected == 0,
		model_get(model, put->key) == NULL};
}

static Part
part_of_deletion(Model *model, const Quorum__LeasedDeleteRequest *deletion)
{
	const ModelChange *found = model_get(model, deletion->key);

	return (Part) {deletion->key, deletion->lease,
		deletion->create_revision > 0 && deletion->capacity == 0,
		found != NULL && found->lease == deletion->lease &&
		found->create_revision == deletion->create_revision};
}

static StoreError
check_batch(Model *model, const Quorum__LeasedBatch *batch)
{
	size_t		n = batch->n_puts + batch->n_deletions;
	Part	   *parts = palloc(n * sizeof(Part));
	bool		valid = batch->n_puts == 0 || batch->n_deletions == 0;
	bool		holds = true;

	for (size_t i = 0; valid && i < n; i++)
	{
		parts[i] = batch->n_puts > 0 ? part_of_put(model, batch->puts[i]) :
			part_of_deletion(model, batch->deletions[i]);
		holds &= parts[i].holds;
		valid = parts[i].valid && parts[i].key.len > 0 && parts[i].lease < 0;
		for (size_t k = 0; k < i; k++)
			valid &= parts[k].lease != parts[i].lease &&
				!bytes_same(parts[k].key, parts[i].key);
	}
	if (!valid)
		return STORE_INVALID_REQUEST;
	return holds ? STORE_OK : STORE_CONDITION_FAILED;
}

StoreError
model_run_batch(Model *model, const Quorum__LeasedBatch *batch)
{
	StoreError	error = check_batch(model, batch);

	if (error != STORE_OK)
		return error;
	for (size_t i = 0; i < batch->n_puts + batch->n_deletions; i++)
	{
		ModelTxn	txn = {model, model->revision, 0};
		Quorum__Result unused = QUORUM__RESULT__INIT;

		error = batch->n_puts > 0 ?
			model_run_leased_put(&txn, batch->puts[i], &unused) :
			model_run_leased_delete(&txn, batch->deletions[i]);
		if (error != STORE_OK)
			elog(ERROR, "only a part of a batch can be carried out");
		model->revision++;
	}
	return STORE_OK;
}
