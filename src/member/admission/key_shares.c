/*-------------------------------------------------------------------------
 *
 * key_shares.c
 *	  Whether the keys that a command puts may take more of the store.
 *
 * The keys decide, not who writes them.  So the rules are the same in all
 * interfaces, and hold for applications that share a role or have none.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/key_shares.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/admission/key_shares.h"
#include "member/admission/stored_rows.h"
#include "store/command.h"

typedef struct Put
{
	ProtobufCBinaryData key;	/* of a sequential one, its prefix */
	uint64		bytes;
} Put;

static List *
add_put(List *puts, ProtobufCBinaryData key, size_t value_len)
{
	Put		   *put = palloc(sizeof(Put));

	*put = (Put) {.key = key, .bytes = key.len + value_len + VERSION_OVERHEAD};
	return lappend(puts, put);
}

/* Of both branches.  The command is valid, which limits the depth. */
static List *
add_txn(List *puts, const Etcdserverpb__TxnRequest *txn)
{
	for (size_t i = 0; i < txn_count_ops(txn); i++)
	{
		const Etcdserverpb__RequestOp *op = txn_nth_op(txn, i);

		if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
			puts = add_put(puts, op->request_put->key, op->request_put->value.len);
		else if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN)
			puts = add_txn(puts, op->request_txn);
	}
	return puts;
}

static List *
puts_of(const Quorum__Command *command)
{
	List	   *puts = NIL;

	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
			return add_put(NIL, command->put->key, command->put->value.len);
		case QUORUM__COMMAND__OP_INCREMENT:
			return add_put(NIL, command->increment->key, 0);
		case QUORUM__COMMAND__OP_PUT_SEQUENTIAL:
			return add_put(NIL, command->put_sequential->prefix,
						   command->put_sequential->value.len);
		case QUORUM__COMMAND__OP_LEASED_PUT:
			return add_put(NIL, command->leased_put->key,
						   command->leased_put->value.len);
		case QUORUM__COMMAND__OP_LEASED_BATCH:
			for (size_t i = 0; i < command->leased_batch->n_puts; i++)
				puts = add_put(puts, command->leased_batch->puts[i]->key,
							   command->leased_batch->puts[i]->value.len);
			return puts;
		case QUORUM__COMMAND__OP_TXN:
			for (size_t i = 0; i < command->n_sequential; i++)
				puts = add_put(puts, command->sequential[i]->prefix,
							   command->sequential[i]->value.len);
			return add_txn(puts, command->txn);
		default:
			return NIL;
	}
}

/* ---------- the quotas of roles ---------- */

static uint64
left_of_quota(const Census *census, const CensusRole *role)
{
	int64		left;

	if (role->quota <= 0)
		return ROOM_UNLIMITED;
	left = role->quota - census_holding(census, role).bytes;
	return Max(left, 0);
}

static uint64
bytes_for_role(const CensusRole *role, const List *puts)
{
	uint64		bytes = 0;
	ListCell   *prefix;
	ListCell   *cell;

	foreach(prefix, role->prefixes)
	{
		foreach(cell, puts)
		{
			const Put  *put = lfirst(cell);

			if (bytes_have_prefix(put->key, *(ProtobufCBinaryData *) lfirst(prefix)))
				bytes += put->bytes;
		}
	}
	return bytes;
}

static const CensusRole *
role_without_room(const Census *census, const List *puts, uint64 growth)
{
	ListCell   *cell;

	foreach(cell, census_roles(census))
	{
		const CensusRole *role = lfirst(cell);
		uint64		left = left_of_quota(census, role);

		/* the growth is that of one branch */
		if (growth > left && bytes_for_role(role, puts) > left)
			return role;
	}
	return NULL;
}

/* ---------- the margin ---------- */

/* Keys that have taken nothing of the margin may take what is free */
static const Account *
account_without_share(const Ledger *ledger, Margin margin, const List *puts,
					  uint64 growth)
{
	ListCell   *cell;

	foreach(cell, puts)
	{
		const Account *account = ledger_find(ledger, ((Put *) lfirst(cell))->key);
		int64		taken = ledger_growth(ledger, account);

		if (taken > 0 && !margin_has_share(margin, taken, growth))
			return account;
	}
	return NULL;
}

/* ---------- both ---------- */

uint64
key_shares_free(const Census *census, Margin margin)
{
	uint64		least = margin_after(margin, margin.size).left;
	ListCell   *cell;

	foreach(cell, census_roles(census))
	{
		uint64		left = left_of_quota(census, lfirst(cell));

		least = Min(least, left);
	}
	return least;
}

bool
key_shares_refuse(const Census *census, Margin margin,
				  const Quorum__Command *command, uint64 growth,
				  SpaceRefusal *refusal)
{
	List	   *puts = puts_of(command);
	const CensusRole *role = role_without_room(census, puts, growth);
	const Account *account = account_without_share(census_ledger(census), margin,
												   puts, growth);

	if (role != NULL)
		*refusal = (SpaceRefusal) {.cause = SPACE_QUOTA_OF_ROLE,
			.holder = stored_row_of_role(census, role)};
	else if (account != NULL)
		*refusal = (SpaceRefusal) {.cause = SPACE_SHARE_OF_PREFIX,
			.holder = stored_row_of_account(account)};
	else if (!margin_takes_size(margin, growth))
		*refusal = (SpaceRefusal) {.cause = SPACE_ONLY_SMALL_WRITES};
	else
		return false;
	return true;
}
