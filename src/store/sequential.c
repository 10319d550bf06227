/*-------------------------------------------------------------------------
 *
 * sequential.c
 *	  Sequential keys: puts of which the state machine computes the key.
 *
 * To a watch, in the history and in the revisions, they are ordinary puts.
 *
 * The number in a sequential key is the revision that creates the key.  A
 * separate counter for each prefix would have to outlive the keys, and would
 * need a place of its own that snapshots, exports and the repeated application
 * of entries take into account.  The revision already has all properties that
 * the number needs: it only grows, whatever is deleted, and it depends on the
 * log alone.  The numbers of one prefix are not consecutive.  That is no
 * disadvantage, since deleted keys leave gaps anyway.
 *
 * If a key with the new name already exists, because a client created it by an
 * ordinary put, the command skips this revision and takes the next one that is
 * free.  So a sequential key never replaces another key, and its number is
 * always its create revision.  A client could slow the command down by
 * creating the next k keys beforehand; the command then needs k more lookups.
 *
 * The commit of a SQL transaction can bring several sequential keys.  Each gets
 * a revision of its own, or a subscriber that goes on after the revision of its
 * last message would skip the others.  The rest of the transaction shares the
 * last revision.  Readers get all revisions of an entry at once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/sequential.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/sequential.h"
#include "util/bytes.h"

/* The highest number of ten digits */
#define LAST_SHORT_NUMBER		INT64CONST(9999999999)

/* Maximum number of digits of a revision */
#define REVISION_DIGITS			19

/* Keys that a sequential key must not have, although they may not exist */
typedef struct ReservedKeys
{
	ProtobufCBinaryData *keys;	/* sorted */
	size_t		n;
} ReservedKeys;

/*
 * As text, 10000000000 would sort before 9999999999.  So a longer revision
 * follows the highest short number, and is padded to the greatest length.
 */
ProtobufCBinaryData
sequential_key(ProtobufCBinaryData prefix, int64 revision,
			   const EntryRules *rules)
{
	char		number[SEQUENTIAL_DIGITS + 1];

	if (revision <= LAST_SHORT_NUMBER || rules->lacks_long_numbers)
		snprintf(number, sizeof(number), "%010lld", (long long) revision);
	else
		snprintf(number, sizeof(number), "%lld%0*lld",
				 (long long) LAST_SHORT_NUMBER, REVISION_DIGITS,
				 (long long) revision);
	return bytes_concat(prefix, number, strlen(number));
}

/* ----------------------------------------------------------------
 *	One key
 * ----------------------------------------------------------------
 */

StoreError
validate_put_sequential(const Quorum__PutSequentialRequest *request,
						const EntryRules *rules)
{
	size_t		digits = rules->lacks_long_numbers ? REVISION_DIGITS :
		SEQUENTIAL_DIGITS;

	if (request->prefix.len == 0)
		return STORE_EMPTY_KEY;
	if (request->prefix.len > store_key_limit(rules) - digits)
		return STORE_KEY_TOO_LARGE;
	if (request->value.len > TREE_MAX_VALUE_BYTES - VERSION_HEADER_MAX)
		return STORE_REQUEST_TOO_LARGE;
	if (request->lease < 0 && !rules->allows_negative_leases)
		return STORE_LEASE_NOT_FOUND;
	return STORE_OK;
}

static StoreError
check_lease(Store *store, const Quorum__PutSequentialRequest *request)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;

	put.key = request->prefix;
	put.lease = request->lease;
	return store->txn_writer.check_put(store->txn_writer.arg, &put);
}

static int
compare_keys(const void *a, const void *b)
{
	return bytes_order(*(const ProtobufCBinaryData *) a,
					   *(const ProtobufCBinaryData *) b);
}

static bool
is_taken(Store *store, ProtobufCBinaryData key, ReservedKeys reserved)
{
	KeyVersion	other;

	if (reserved.n > 0 &&
		bsearch(&key, reserved.keys, reserved.n, sizeof(key),
				compare_keys) != NULL)
		return true;
	return view_lookup(&store->view, (const char *) key.data, (uint32) key.len,
					   store->view.latest, false, &other);
}

/* Create the key as the first change of a revision, and return it. */
static ProtobufCBinaryData
create_key(Store *store, const Quorum__PutSequentialRequest *request,
		   ReservedKeys reserved)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;

	for (;;)
	{
		put.key = sequential_key(request->prefix, store_next_revision(store),
								 entry_rules(store->meta));
		if (!is_taken(store, put.key, reserved))
			break;
		pfree(put.key.data);
		store->skipped++;
		view_poll(&store->view);
	}
	put.value = request->value;
	put.lease = request->lease;
	store->txn_writer.put(store->txn_writer.arg, &put, NULL);
	return put.key;
}

/*
 * apply_put_sequential
 *		Create a key whose name is the prefix and the revision.
 *
 * The result is the key.  A trial cannot know it, and creates none.  But it
 * uses up a revision, so that the command has a place among the trial's writes.
 */
StoreError
apply_put_sequential(Store *store, const Quorum__PutSequentialRequest *request,
					 Quorum__Result *result)
{
	StoreError	error = check_lease(store, request);
	ProtobufCBinaryData key;

	if (error != STORE_OK)
		return error;
	if (store->trial)
	{
		store->view.latest = ++store->meta->revision;
		return STORE_OK;
	}
	key = create_key(store, request, (ReservedKeys) {0});
	if (result != NULL)
	{
		result->response_case = QUORUM__RESULT__RESPONSE_KEY;
		result->key = bytes_copy_in(store->result.context, key);
	}
	return STORE_OK;
}

/* ----------------------------------------------------------------
 *	With a transaction
 * ----------------------------------------------------------------
 */

static bool
is_put(const Etcdserverpb__RequestOp *op)
{
	return op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
}

static bool
is_deletion_of_one_key(const Etcdserverpb__RequestOp *op)
{
	return op->request_case ==
		ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE &&
		op->request_delete_range->range_end.len == 0;
}

/*
 * Only a commit is valid: its permissions have been checked, and none of its
 * operations depends on the sequential keys, which are created first.
 */
StoreError
validate_sequential_txn(const Quorum__Command *command, const EntryRules *rules)
{
	const Etcdserverpb__TxnRequest *txn = command->txn;
	StoreError	error = STORE_OK;

	if (!command->internal || txn->n_failure > 0)
		return STORE_INVALID_REQUEST;
	for (size_t i = 0; i < txn->n_success; i++)
	{
		if (!is_put(txn->success[i]) &&
			!is_deletion_of_one_key(txn->success[i]))
			return STORE_INVALID_REQUEST;
	}
	for (size_t i = 0; i < command->n_sequential && error == STORE_OK; i++)
		error = validate_put_sequential(command->sequential[i], rules);
	return error;
}

/* Otherwise the transaction could overwrite or delete its own sequential key */
static ReservedKeys
keys_written_by(const Etcdserverpb__TxnRequest *txn)
{
	ReservedKeys written = {palloc(txn->n_success * sizeof(*written.keys)),
	txn->n_success};

	for (size_t i = 0; i < txn->n_success; i++)
	{
		const Etcdserverpb__RequestOp *op = txn->success[i];

		written.keys[i] = is_put(op) ? op->request_put->key :
			op->request_delete_range->key;
	}
	qsort(written.keys, written.n, sizeof(*written.keys), compare_keys);
	return written;
}

/* All that can refuse a write, since none may fail after the first change */
static StoreError
check_writes(Store *store, const Quorum__Command *command)
{
	const Etcdserverpb__TxnRequest *txn = command->txn;
	StoreError	error = STORE_OK;

	for (size_t i = 0; i < txn->n_success && error == STORE_OK; i++)
	{
		if (is_put(txn->success[i]))
			error = store->txn_writer.check_put(store->txn_writer.arg,
												txn->success[i]->request_put);
		view_poll(&store->view);
	}
	for (size_t i = 0; i < command->n_sequential && error == STORE_OK; i++)
	{
		error = check_lease(store, command->sequential[i]);
		view_poll(&store->view);
	}
	return error;
}

/*
 * apply_sequential_txn
 *		If the conditions of a transaction hold, create the sequential keys, and
 *		execute its operations.
 *
 * The result is that of the transaction.
 */
StoreError
apply_sequential_txn(Store *store, const Quorum__Command *command,
					 Quorum__Result *result)
{
	Etcdserverpb__TxnRequest conditions = *command->txn;
	Etcdserverpb__TxnRequest writes = *command->txn;
	Quorum__Result unwanted = QUORUM__RESULT__INIT;
	Quorum__Result *checked = result != NULL ? result : &unwanted;
	ReservedKeys reserved;
	StoreError	error;

	conditions.n_success = 0;
	error = store_apply_txn(store, &conditions, checked);
	if (error != STORE_OK || !checked->txn->succeeded)
		return error;
	checked->response_case = QUORUM__RESULT__RESPONSE__NOT_SET;
	error = check_writes(store, command);
	if (error != STORE_OK)
		return error;

	reserved = keys_written_by(command->txn);
	for (size_t i = 0; i < command->n_sequential; i++)
	{
		store_next_command(store);
		pfree(create_key(store, command->sequential[i], reserved).data);
		view_poll(&store->view);
	}
	writes.n_compare = 0;
	return store_apply_txn(store, &writes, result);
}
