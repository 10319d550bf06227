/*-------------------------------------------------------------------------
 *
 * gen_stage.c
 *	  Random transactions in parts.
 *
 * The sender keeps the contract of TxnPart: no key is in two parts, and the last
 * guard covers them all.  But it also gives up, vanishes, and goes on after a
 * refusal.  Most of its keys are apart from those of gen.c, or few transactions
 * would get through.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/gen_stage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "build_requests.h"
#include "util/bytes.h"

#define OWN_KEYS	24

static ProtobufCBinaryData
own_key(uint32 number)
{
	return text_bytes(psprintf("k%02u", number));
}

static Etcdserverpb__RequestOp *
draw_op(Gen *gen, ProtobufCBinaryData key, bool deletes)
{
	Etcdserverpb__RequestOp *op = deletes ? delete_op("", NULL) : put_op("", "");

	if (deletes)
		op->request_delete_range->key = key;
	else
	{
		op->request_put->key = key;
		op->request_put->value = gen_value(gen);
	}
	return op;
}

Quorum__Command *
gen_rival(Gen *gen)
{
	Quorum__Command *command = txn_command(make_txn());

	for (uint32 i = gen_number(gen, OWN_KEYS); i < OWN_KEYS; i += 1 + gen_number(gen, 5))
		add_op(command->txn, true, draw_op(gen, own_key(i), gen_chance(gen, 20)));
	command->internal = true;
	return command;
}

/* Returns false if the sender has sent the key before */
static bool
take_key(GenSender *sender, Model *model, ProtobufCBinaryData key)
{
	MemoryContext old;
	ProtobufCBinaryData *copy;
	int			at = 0;

	for (; at < list_length(sender->keys); at++)
	{
		int			order = bytes_order(key, *(ProtobufCBinaryData *) list_nth(sender->keys, at));

		if (order == 0)
			return false;
		if (order < 0)
			break;
	}
	old = MemoryContextSwitchTo(model->context);
	copy = palloc(sizeof(*copy));
	*copy = bytes_copy(key.data, key.len);
	sender->keys = list_insert_nth(sender->keys, at, copy);
	MemoryContextSwitchTo(old);
	return true;
}

static Quorum__Guard *
guard_of(const GenSender *sender)
{
	Quorum__Guard *guard = palloc(sizeof(Quorum__Guard));
	ListCell   *cell;

	quorum__guard__init(guard);
	guard->revision = sender->checked;
	guard->spans = palloc(list_length(sender->keys) * sizeof(Quorum__Span *));
	foreach(cell, sender->keys)
	{
		Quorum__Span *span = palloc(sizeof(Quorum__Span));

		quorum__span__init(span);
		span->start = *(ProtobufCBinaryData *) lfirst(cell);
		span->end = long_bytes('\0', span->start.len + 1);
		memcpy(span->end.data, span->start.data, span->start.len);
		guard->spans[guard->n_spans++] = span;
	}
	return guard;
}

static void
add_ops(Gen *gen, Model *model, GenSender *sender, Etcdserverpb__TxnRequest *txn)
{
	for (uint32 n = gen_number(gen, 7); n > 0; n--)
	{
		ProtobufCBinaryData key = gen_chance(gen, 8) ? gen_key(gen) :
			own_key(gen_number(gen, OWN_KEYS));
		bool		deletes = gen_chance(gen, model_get(model, key) != NULL ? 40 : 1);

		if (take_key(sender, model, key))
			add_op(txn, true, draw_op(gen, key, deletes));
	}
}

Quorum__Command *
gen_part(Gen *gen, Model *model, GenSender *sender)
{
	bool		is_first = sender->id == 0 || gen_chance(gen, 4) ||
		(model->stage.id != sender->id && gen_chance(gen, 70));
	Quorum__Command *command;

	if (is_first)
		*sender = (GenSender) {model->index + 1, model->revision, NIL};
	else if (model_guard_holds(model, guard_of(sender)) && gen_chance(gen, 70))
		sender->checked = model->revision;

	command = part_command(sender->id,
						   is_first ? 1 + gen_number(gen, 2 << gen_number(gen, 7)) : 0,
						   gen_chance(gen, is_first ? 4 : 30));
	command->internal = true;
	command->part->discard = !is_first && !command->part->last &&
		gen_chance(gen, model_stage_is_intact(model) ? 8 : 40);
	if (!command->part->discard)
		add_ops(gen, model, sender, command->txn);
	if (command->part->last)
		command->guard = guard_of(sender);
	if (command->part->discard || (command->part->last && gen_chance(gen, 50)))
		sender->id = 0;
	return command;
}
