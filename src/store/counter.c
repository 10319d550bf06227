/*-------------------------------------------------------------------------
 *
 * counter.c
 *	  Increments and sequential keys: puts of which the state machine computes
 *	  the value or the key.
 *
 * To a watch, in the history and in the revisions, these commands are ordinary
 * puts.
 *
 * The number in a sequential key is the revision that creates the key.  A
 * separate counter for each prefix would have to outlive the keys, and would
 * need a place of its own that snapshots, exports and the repeated application
 * of entries take into account.  The revision already has all properties that
 * the number needs: no two commands have the same one, it only grows, whatever
 * is deleted, and it depends on the log alone.  The numbers of one prefix are
 * not consecutive.  That is no disadvantage, since deleted keys leave gaps
 * anyway.
 *
 * If a key with the new name already exists, because a client created it by an
 * ordinary put, the command skips this revision and takes the next one that is
 * free.  So a sequential key never replaces another key, and its number is
 * always its create revision.  A client could slow the command down by
 * creating the next k keys beforehand; the command then needs k more lookups.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/counter.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/int.h"

#include "store/counter.h"

/*
 * Parse an optional sign and decimal digits, without white space.  A log entry
 * must have the same effect on every member.  So this does not use a
 * PostgreSQL function that could accept more formats in a later version.
 */
static StoreError
parse_number(const char *data, uint32 len, int64 *number)
{
	uint32		i = 0;
	bool		negative = len > 0 && data[0] == '-';
	int64		value = 0;
	bool		overflow = false;

	if (negative || (len > 0 && data[0] == '+'))
		i++;
	if (i == len)
		return STORE_NOT_A_NUMBER;
	for (; i < len; i++)
	{
		if (data[i] < '0' || data[i] > '9')
			return STORE_NOT_A_NUMBER;
		/*
		 * Build the value as a negative number, since PG_INT64_MIN has no
		 * positive counterpart.
		 */
		overflow = overflow ||
			pg_mul_s64_overflow(value, 10, &value) ||
			pg_sub_s64_overflow(value, data[i] - '0', &value);
	}
	if (overflow || (!negative && value == PG_INT64_MIN))
		return STORE_NUMBER_OUT_OF_RANGE;
	*number = negative ? value : -value;
	return STORE_OK;
}

/*
 * apply_increment
 *		Add to a key whose value is a number.  A key that does not exist
 *		counts as 0.
 *
 * The key keeps its lease.  The result is the new number.
 */
StoreError
apply_increment(Store *store, const Quorum__IncrementRequest *request,
				Quorum__Result *result)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	char		text[32];
	KeyVersion	previous;
	int64		number = 0;
	bool		exists;

	exists = view_lookup(&store->view, (const char *) request->key.data,
						 (uint32) request->key.len, store->view.latest, true,
						 &previous);
	if (exists)
	{
		StoreError	error = parse_number(previous.value, previous.value_len,
										 &number);

		if (error != STORE_OK)
			return error;
	}
	if (pg_add_s64_overflow(number, request->by, &number))
		return STORE_NUMBER_OUT_OF_RANGE;

	put.key = request->key;
	put.value.data = (uint8_t *) text;
	put.value.len = snprintf(text, sizeof(text), INT64_FORMAT, number);
	put.ignore_lease = exists;
	store->txn_writer.put(store->txn_writer.arg, &put, NULL);

	if (result != NULL)
	{
		result->response_case = QUORUM__RESULT__RESPONSE_NUMBER;
		result->number = number;
	}
	return STORE_OK;
}

StoreError
validate_put_sequential(const Quorum__PutSequentialRequest *request,
						size_t max_key)
{
	if (request->prefix.len == 0)
		return STORE_EMPTY_KEY;
	if (request->prefix.len > max_key - SEQUENTIAL_DIGITS)
		return STORE_KEY_TOO_LARGE;
	if (request->value.len > TREE_MAX_VALUE_BYTES - VERSION_HEADER_MAX)
		return STORE_REQUEST_TOO_LARGE;
	return STORE_OK;
}

/*
 * apply_put_sequential
 *		Create a key whose name is the prefix and the revision, with at least
 *		ten digits.
 *
 * The result is the key.
 */
StoreError
apply_put_sequential(Store *store, const Quorum__PutSequentialRequest *request,
					 Quorum__Result *result)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	char		key[STORE_MAX_KEY_BYTES + 1];
	char	   *digits = key + request->prefix.len;
	KeyVersion	other;
	StoreError	error;

	memcpy(key, request->prefix.data, request->prefix.len);
	put.key.data = (uint8_t *) key;
	put.value = request->value;
	put.lease = request->lease;

	put.key.len = request->prefix.len;
	error = store->txn_writer.check_put(store->txn_writer.arg, &put);
	if (error != STORE_OK)
		return error;

	for (;;)
	{
		put.key.len = request->prefix.len +
			snprintf(digits, SEQUENTIAL_DIGITS + 1, "%010lld",
					 (long long) store_next_revision(store));
		if (!view_lookup(&store->view, key, (uint32) put.key.len,
						 store->view.latest, false, &other))
			break;
		store->skipped++;
		view_poll(&store->view);
	}
	store->txn_writer.put(store->txn_writer.arg, &put, NULL);

	if (result != NULL)
	{
		result->response_case = QUORUM__RESULT__RESPONSE_KEY;
		result->key.len = put.key.len;
		result->key.data = MemoryContextAlloc(store->result.context,
											  put.key.len);
		memcpy(result->key.data, key, put.key.len);
	}
	return STORE_OK;
}
