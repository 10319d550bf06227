/*-------------------------------------------------------------------------
 *
 * gen_batch.c
 *	  Random batches of keys with a lease of their own.
 *
 * A batch needs all of its conditions, so they are taken from the model.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/gen_batch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gen.h"

/* Request number i mostly has the lease -i */
#define MAX_REQUESTS	4

static int64
mostly(Gen *gen, int64 number)
{
	return gen_chance(gen, 97) ? number : (int64) gen_number(gen, 5) - 3;
}

static void
add_put(Gen *gen, Model *model, Quorum__LeasedBatch *batch, int64 lease)
{
	Quorum__LeasedPutRequest *put = palloc(sizeof(*put));

	quorum__leased_put_request__init(put);
	do
		put->key = gen_key(gen);
	while (model_get(model, put->key) != NULL && gen_chance(gen, 90));
	if (gen_chance(gen, 1))
		put->key.len = 0;
	put->value = gen_value(gen);
	put->lease = mostly(gen, lease);
	put->ttl = gen_number(gen, 100);
	put->expected = mostly(gen, 0);
	batch->puts[batch->n_puts++] = put;
}

static void
add_deletion(Gen *gen, Model *model, Quorum__LeasedBatch *batch, int64 lease)
{
	Quorum__LeasedDeleteRequest *deletion = palloc(sizeof(*deletion));
	int			n;
	ModelChange **keys = model_lease_keys(model, gen_chance(gen, 90) ? lease :
										  -1, model->revision, &n);
	Mvccpb__KeyValue *kv;

	if (n == 0)
		return;
	kv = model_kv(model, keys[gen_number(gen, n)]);
	quorum__leased_delete_request__init(deletion);
	deletion->key = gen_chance(gen, 97) ? kv->key : gen_key(gen);
	deletion->lease = mostly(gen, lease);
	deletion->create_revision = mostly(gen, kv->create_revision);
	deletion->capacity = mostly(gen, 0);
	batch->deletions[batch->n_deletions++] = deletion;
}

Quorum__LeasedBatch *
gen_batch(Gen *gen, Model *model)
{
	Quorum__LeasedBatch *batch = palloc(sizeof(*batch));
	uint32		percent_puts = gen_chance(gen, 50) ? 99 : 1;

	quorum__leased_batch__init(batch);
	batch->puts = palloc(MAX_REQUESTS * sizeof(*batch->puts));
	batch->deletions = palloc(MAX_REQUESTS * sizeof(*batch->deletions));
	for (int i = 1; i <= MAX_REQUESTS; i++)
	{
		if (gen_chance(gen, 25))
			continue;
		if (gen_chance(gen, percent_puts))
			add_put(gen, model, batch, -i);
		else
			add_deletion(gen, model, batch, -i);
	}
	return batch;
}
