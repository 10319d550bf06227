/*-------------------------------------------------------------------------
 *
 * model_stage.c
 *	  Transactions in parts, and guards, in the model.
 *
 * The model only collects the parts.  The last one executes them all, as one
 * ordinary transaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/model_stage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "datatype/timestamp.h"

#include "model_int.h"
#include "util/bytes.h"
#include "util/pbmem.h"

#define ABANDONED_AFTER		(30 * USECS_PER_SEC)

static ProtobufCBinaryData
key_of_op(const Etcdserverpb__RequestOp *op)
{
	return op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT ?
		op->request_put->key : op->request_delete_range->key;
}

static bool
has_changed(Model *model, ProtobufCBinaryData start, ProtobufCBinaryData end,
			int64 since)
{
	for (int i = 0; i < model->nkeys; i++)
	{
		const ModelKey *key = &model->keys[i];

		if (model->changes[key->newest].main > since &&
			model_in_range(key->data, key->len, start, end))
			return true;
	}
	return false;
}

bool
model_guard_holds(Model *model, const Quorum__Guard *guard)
{
	if (guard->revision < model->compacted || guard->revision > model->revision)
		return false;
	for (size_t i = 0; i < guard->n_spans; i++)
	{
		if (has_changed(model, guard->spans[i]->start, guard->spans[i]->end,
						guard->revision))
			return false;
	}
	return true;
}

bool
model_stage_is_intact(Model *model)
{
	ListCell   *cell;

	foreach(cell, model->stage.parts)
	{
		const Etcdserverpb__TxnRequest *part = lfirst(cell);

		for (size_t i = 0; i < part->n_success; i++)
		{
			if (has_changed(model, key_of_op(part->success[i]), bytes_of("", 0),
							model->stage.began_at))
				return false;
		}
	}
	return true;
}

/* A part touches no key with a lease, and deletes none that is not there */
static bool
suits_keys(Model *model, const Etcdserverpb__TxnRequest *part)
{
	for (size_t i = 0; i < part->n_success; i++)
	{
		const Etcdserverpb__RequestOp *op = part->success[i];
		const ModelChange *found = model_get(model, key_of_op(op));

		if (found != NULL ? found->lease != 0 :
			op->request_case != ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
			return false;
	}
	return true;
}

static void
keep_part(Model *model, const Etcdserverpb__TxnRequest *part)
{
	size_t		len;
	char	   *packed = pb_pack(&part->base, &len);
	MemoryContext old = MemoryContextSwitchTo(model->context);

	model->stage.parts = lappend(model->stage.parts,
								 pb_unpack(part->base.descriptor, packed, len));
	MemoryContextSwitchTo(old);
}

StoreError
model_run_part(ModelTxn *txn, const Quorum__Command *command)
{
	Model	   *model = txn->model;
	ModelStage *stage = &model->stage;
	const Quorum__TxnPart *part = command->part;
	ListCell   *cell;

	if (part->discard)
	{
		if (stage->id == part->id)
			stage->id = 0;
		return STORE_OK;
	}
	if (part->gap > 0 && stage->id != 0 &&
		llabs(command->time - stage->time) < ABANDONED_AFTER)
		return STORE_STAGE_BUSY;
	if (part->gap == 0 && stage->id != part->id)
		return STORE_CONDITION_FAILED;
	if (!suits_keys(model, command->txn))
		return STORE_GUARD_FAILED;

	if (part->gap > 0)
		*stage = (ModelStage) {.id = part->id, .revision = model->revision + part->gap,
			.began_at = model->revision};
	stage->time = command->time;
	keep_part(model, command->txn);
	if (!part->last)
		return STORE_OK;
	txn->begin = stage->revision - 1;
	foreach(cell, stage->parts)
		(void) model_run_txn(txn, lfirst(cell));
	stage->id = 0;
	return STORE_OK;
}
