/*-------------------------------------------------------------------------
 *
 * model_import.c
 *	  Imports in the model: collects the chunks, and applies all of them at the
 *	  end.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/model_import.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "model.h"
#include "model_auth.h"
#include "model_int.h"
#include "util/bytes.h"
#include "util/pbmem.h"

/* Do two keys of a copy follow each other? */
static bool
in_order(bool history, const Quorum__CopyKey *a, const Quorum__CopyKey *b)
{
	if (history)
		return a->mod_revision < b->mod_revision ||
			(a->mod_revision == b->mod_revision && a->sub < b->sub);
	return model_compare_bytes(a->key.data, a->key.len, b->key.data,
							   b->key.len) < 0;
}

static bool
keys_ascend(const ModelImport *import, const Quorum__CopyChunk *chunk)
{
	const Quorum__CopyKey *last = NULL;
	int			i;
	size_t		j;

	for (i = 0; i < import->nchunks; i++)
	{
		if (import->chunks[i]->n_keys > 0)
			last = import->chunks[i]->keys[import->chunks[i]->n_keys - 1];
	}
	for (j = 0; j < chunk->n_keys; j++)
	{
		if (last != NULL &&
			!in_order(import->chunks[0]->header->history, last, chunk->keys[j]))
			return false;
		last = chunk->keys[j];
	}
	return true;
}

static bool
has_lease(const ModelImport *import, int64 id)
{
	for (int i = 0; i < import->nchunks; i++)
	{
		for (size_t j = 0; j < import->chunks[i]->n_leases; j++)
		{
			if (import->chunks[i]->leases[j]->id == id)
				return true;
		}
	}
	return false;
}

/* Has the store reached the revision that a key is planned to get? */
static bool
is_overtaken(const Model *model, const Quorum__CopyChunk *chunk)
{
	const ModelImport *import = &model->import;
	int64		shift = import->planned - import->chunks[0]->header->revision;

	for (size_t j = 0; j < chunk->n_keys; j++)
	{
		if (chunk->keys[j]->mod_revision + shift <= model->revision)
			return true;
	}
	return false;
}

/* A key with a lease, as it was before an import */
typedef struct HeldKey
{
	ModelChange change;
	ModelKey	key;
} HeldKey;

static int
held_key_order(const void *a, const void *b)
{
	const HeldKey *x = a;
	const HeldKey *y = b;

	if (x->change.lease != y->change.lease)
		return (uint64) x->change.lease < (uint64) y->change.lease ? -1 : 1;
	return model_compare_bytes(x->key.data, x->key.len, y->key.data,
							   y->key.len);
}

static int
find_held_keys(Model *model, HeldKey *held)
{
	int			n = 0;

	for (int i = 0; i < model->nkeys; i++)
	{
		const ModelChange *change = model_version(model, i, model->revision);

		if (change != NULL && !change->deleted && change->lease != 0)
			held[n++] = (HeldKey) {*change, model->keys[i]};
	}
	qsort(held, n, sizeof(HeldKey), held_key_order);
	return n;
}

/* They are put again, as the last changes of the import */
static void
put_held_keys(ModelTxn *txn, const HeldKey *held, int n)
{
	for (int i = 0; i < n; i++)
	{
		ModelChange *change =
			model_add_change(txn, bytes_of(held[i].key.data, held[i].key.len));

		change->create_revision = held[i].change.create_revision;
		change->version = held[i].change.version;
		change->lease = held[i].change.lease;
		change->value = held[i].change.value;
		change->value_len = held[i].change.value_len;
	}
}

static bool
exists_after_all_changes(Model *model, ProtobufCBinaryData key)
{
	for (int i = 0; i < model->nkeys; i++)
	{
		if (model_compare_bytes(model->keys[i].data, model->keys[i].len,
								key.data, key.len) == 0)
			return !model->changes[model->keys[i].newest].deleted;
	}
	return false;
}

/* Apply all chunks, if the store accepts the import */
static StoreError
switch_over(ModelTxn *txn, const Quorum__ImportRequest *request)
{
	static uint8_t zero[] = {0};
	Model	   *model = txn->model;
	ModelImport *import = &model->import;
	Etcdserverpb__DeleteRangeRequest all =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	bool		occupied = model_live_keys(model) > 0 || model_auth_any(model);
	const Quorum__CopyHeader *header = import->chunks[0]->header;
	int64		copied = header->revision;
	int64		least = copied;
	int64		shift;
	int64		place = 0;
	int64		last_sub = 0;
	HeldKey    *held = palloc(model->nkeys * sizeof(HeldKey));
	int			nheld = import->keys_only ? find_held_keys(model, held) : 0;
	int			i;
	size_t		j;

	if (occupied && !request->replace)
		return STORE_IMPORT_NOT_EMPTY;
	for (i = 0; i < import->nchunks; i++)
	{
		for (j = 0; j < import->chunks[i]->n_keys; j++)
			least = Min(least, import->chunks[i]->keys[j]->mod_revision);
	}
	if (import->planned != 0)
		shift = import->planned - copied;
	else if (request->revision == 0)
		shift = 0;
	else if (request->revision == -1)
		shift = 1000000000 + Max(model->revision + 1 + occupied - least, 0);
	else
		shift = request->revision - copied;
	if (copied + shift > PG_INT64_MAX /
		(request->revision > 0 && import->planned == 0 ? 4 : 2))
		return STORE_NUMBER_OUT_OF_RANGE;
	if (shift < 0 || least + shift <= model->revision + occupied)
		return STORE_IMPORT_REVISION;

	/* the old history ends, with the deletion of its keys */
	if (import->planned != 0 && model->revision > 1)
		model->compacted = model->revision + 1 + (model_live_keys(model) > 0);
	all.key.data = all.range_end.data = zero;
	all.key.len = all.range_end.len = 1;
	(void) model_run_delete(txn, &all);
	if (!import->keys_only)
		model_auth_import(model, import->chunks, import->nchunks);

	for (i = 0; i < import->nchunks; i++)
	{
		const Quorum__CopyChunk *chunk = import->chunks[i];

		for (j = 0; j < chunk->n_leases && !import->keys_only; j++)
		{
			Etcdserverpb__LeaseGrantRequest grant =
				ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
			Quorum__Result ignored = QUORUM__RESULT__INIT;

			grant.id = chunk->leases[j]->id;
			grant.ttl = chunk->leases[j]->ttl;
			(void) model_run_grant(model, &grant, &ignored);
		}
		for (j = 0; j < chunk->n_keys; j++)
		{
			const Quorum__CopyKey *key = chunk->keys[j];
			ModelLease *lease = model_lease(model, key->lease);
			bool		gone = key->deleted ||
				(import->keys_only && key->lease != 0);
			ModelChange *change;

			place++;
			last_sub = key->sub;
			if (gone && import->keys_only &&
				!exists_after_all_changes(model, key->key))
				continue;
			change = model_add_change(txn, key->key);
			change->main = key->mod_revision + shift;
			change->sub = header->history ? key->sub : place - 1;
			change->deleted = gone;
			if (gone)
				continue;
			change->create_revision = key->create_revision + shift;
			change->version = key->version;
			change->lease = lease != NULL && lease->exists ? key->lease : 0;
			if (import->planned != 0 && !has_lease(import, key->lease))
				change->lease = 0;
			if (import->planned != 0 && header->history && shift == 0)
				change->lease = key->lease;
			change->value = (char *) key->value.data;
			change->value_len = key->value.len;
		}
	}
	if (!header->history || shift > 0 || import->keys_only)
		model->compacted = copied + shift;
	else if (header->compacted_revision > 0 &&
			 (import->planned == 0 ||
			  header->compacted_revision > model->compacted))
		model->compacted = header->compacted_revision;
	txn->begin = copied + shift - 1;
	txn->sub = 1 + (header->history ? last_sub : place);
	put_held_keys(txn, held, nheld);
	import->copy = 0;
	model->stage.id = 0;
	return STORE_OK;
}

StoreError
model_run_import(ModelTxn *txn, const Quorum__ImportRequest *request)
{
	ModelImport *import = &txn->model->import;
	MemoryContext old_context;
	Quorum__CopyChunk *chunk;
	bool		mine = import->copy == request->copy;

	if (request->copy == 0 || request->discard != (request->items.len == 0))
		return STORE_INVALID_REQUEST;
	if (request->discard)
	{
		if (mine)
			import->copy = 0;
		return STORE_OK;
	}
	if (request->number > 0 &&
		(!mine || request->number != (uint64) import->nchunks))
		return STORE_IMPORT_OVERTAKEN;

	old_context = MemoryContextSwitchTo(txn->model->context);
	chunk = request->items.len < 5 ? NULL : (Quorum__CopyChunk *)
		pb_unpack(&quorum__copy_chunk__descriptor,
				  (char *) request->items.data + 5, request->items.len - 5);
	MemoryContextSwitchTo(old_context);
	if (chunk == NULL || (chunk->header != NULL) != (request->number == 0) ||
		chunk->number != request->number ||
		(chunk->trailer != NULL) != (bool) request->last)
		return STORE_IMPORT_DAMAGED;
	if (request->number > 0 && (!keys_ascend(import, chunk) ||
								chunk->copy != import->chunks[0]->copy))
		return STORE_IMPORT_DAMAGED;
	if (request->last)
		return switch_over(txn, request);

	if (request->number > 0 && import->planned != 0)
	{
		for (int i = 0; i <= import->nchunks; i++)
		{
			if (is_overtaken(txn->model,
							 i < import->nchunks ? import->chunks[i] : chunk))
				return STORE_IMPORT_REVISION;
		}
	}
	if (request->number == 0)
	{
		if (request->planned_revision != 0 &&
			request->planned_revision < chunk->header->revision)
			return STORE_IMPORT_REVISION;
		import->planned = request->planned_revision;
		import->keys_only = request->keys_only;
		import->copy = request->copy;
		import->nchunks = 0;
	}
	if (import->nchunks == lengthof(import->chunks))
		elog(ERROR, "too many chunks for the model");
	import->chunks[import->nchunks++] = chunk;
	return STORE_OK;
}
