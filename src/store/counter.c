/*-------------------------------------------------------------------------
 *
 * counter.c
 *	  Increments: puts of which the state machine computes the value.
 *
 * To a watch, in the history and in the revisions, they are ordinary puts.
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
