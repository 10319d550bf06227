/*-------------------------------------------------------------------------
 *
 * leased_batch.c
 *	  Many keys with a lease of their own in one command.
 *
 * No request of a batch can change the condition of another.  So all are
 * checked first, as for any command.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/leased_batch.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/leases/leased_batch.h"
#include "store/leases/leased_key.h"
#include "util/bytes.h"

int
leased_batch_size(const Quorum__LeasedBatch *batch)
{
	return (int) (batch->n_puts + batch->n_deletions);
}

LeasedKey
leased_batch_key(const Quorum__LeasedBatch *batch, int i)
{
	const Quorum__LeasedDeleteRequest *deletion;

	if (i < (int) batch->n_puts)
		return (LeasedKey) {batch->puts[i]->key, batch->puts[i]->lease, 0};
	deletion = batch->deletions[i - batch->n_puts];
	return (LeasedKey) {deletion->key, deletion->lease,
		deletion->create_revision};
}

static bool
is_valid(const Quorum__LeasedBatch *batch, int i)
{
	LeasedKey	own = leased_batch_key(batch, i);

	if (own.key.len == 0 || own.key.len > STORE_MAX_KEY_BYTES || own.lease >= 0)
		return false;
	for (int k = 0; k < i; k++)
	{
		LeasedKey	other = leased_batch_key(batch, k);

		if (other.lease == own.lease || bytes_same(other.key, own.key))
			return false;
	}
	if (batch->n_puts > 0)
		return batch->puts[i]->expected == 0 &&
			validate_leased_put(batch->puts[i]) == STORE_OK;
	return own.create_revision > 0 && batch->deletions[i]->capacity == 0 &&
		batch->deletions[i]->leave == NULL;
}

StoreError
leased_batch_validate(const Quorum__LeasedBatch *batch)
{
	bool		valid = leased_batch_size(batch) <= LEASED_BATCH_MAX &&
		(batch->n_puts == 0 || batch->n_deletions == 0);

	for (int i = 0; valid && i < leased_batch_size(batch); i++)
		valid = is_valid(batch, i);
	return valid ? STORE_OK : STORE_INVALID_REQUEST;
}

bool
leased_batch_holds(StoreView *view, const Quorum__LeasedBatch *batch)
{
	for (int i = 0; i < leased_batch_size(batch); i++)
	{
		LeasedKey	wanted = leased_batch_key(batch, i);
		KeyVersion	found;
		bool		exists = view_lookup(view, (char *) wanted.key.data,
										 (uint32) wanted.key.len, view->latest,
										 false, &found);

		if (wanted.create_revision != (exists ? found.create_revision : 0))
			return false;
		/* it could go with the lease of an earlier deletion */
		if (exists && found.lease != wanted.lease)
			return false;
	}
	return true;
}
