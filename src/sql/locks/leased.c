/*-------------------------------------------------------------------------
 *
 * leased.c
 *	  Keys with a lease of their own, for callers that keep no session.
 *
 * Behind a transaction pooler, each call may come through another session, so
 * no lease of a session can protect anything.  The caller has a name instead.
 * The id of the lease is computed from this name and the name of what the
 * caller holds.  A call that is repeated after a lost reply, through whichever
 * member, therefore finds the lease and the key of the first call.
 *
 * The id is a part of a SHA-256 hash, so that nobody can choose names that
 * lead to the lease of another caller.  It is negative.  Clients cannot grant
 * leases with such ids or attach keys to them, see validate.c.  Otherwise a
 * client that guesses the names could take the lease first.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/leased.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/cryptohash.h"
#include "common/sha2.h"
#include "utils/builtins.h"
#include "utils/json.h"

#include "sql/locks/leased.h"
#include "sql/mixed_encodings.h"
#include "sql/request_limits.h"
#include "store/leases/admission.h"
#include "util/reason.h"

#define MAX_CAPACITY			1000

/* Longest wait in ms: a SELECT holds a snapshot, which holds back vacuum */
#define WAIT_MAX_MS				30000

/* The last part of a holder's value; admission.h has the others */
#define BEFORE_ADDRESS			", \"address\": "

char *
leased_arg_name(FunctionCallInfo fcinfo, int argno, const char *argument)
{
	ProtobufCBinaryData name;

	sql_require_argument(fcinfo, argno, argument);
	name = sql_datum_head(PG_GETARG_DATUM(argno), LEASED_MAX_NAME_BYTES + 1);
	return leased_name(pnstrdup((char *) name.data, name.len), argument);
}

char *
leased_name(char *name, const char *argument)
{
	if (name[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("%s must not be empty", argument)));
	if (strlen(name) > LEASED_MAX_NAME_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("%s is too long", argument),
				 errdetail("The limit is %d bytes.", LEASED_MAX_NAME_BYTES)));
	text_require_unambiguous(bytes_of_string(name));
	return name;
}

void
leased_require_capacity(int64 capacity)
{
	if (capacity <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("capacity must be positive")));
	if (capacity > MAX_CAPACITY)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("capacity is too large"),
				 errdetail("The limit is %d.", MAX_CAPACITY)));
}

int
leased_arg_timeout(FunctionCallInfo fcinfo, int argno)
{
	int			timeout = sql_arg_timeout(fcinfo, argno);

	if (timeout > WAIT_MAX_MS)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("timeout must not be longer than %d seconds",
						WAIT_MAX_MS / 1000),
				 errhint("Call the function again to wait longer.")));
	return timeout;
}

static int64
hash_names(ProtobufCBinaryData prefix, const char *caller)
{
	pg_cryptohash_ctx *context = pg_cryptohash_create(PG_SHA256);
	uint8		digest[PG_SHA256_DIGEST_LENGTH];
	int64		id = 0;
	int			i;

	/* the length separates the two strings */
	if (pg_cryptohash_init(context) < 0 ||
		pg_cryptohash_update(context, (uint8 *) &prefix.len,
							 sizeof(prefix.len)) < 0 ||
		pg_cryptohash_update(context, prefix.data, prefix.len) < 0 ||
		pg_cryptohash_update(context, (const uint8 *) caller,
							 strlen(caller)) < 0 ||
		pg_cryptohash_final(context, digest, sizeof(digest)) < 0)
		elog(ERROR, "could not compute the id of a lease: %s",
			 pg_cryptohash_error(context));
	pg_cryptohash_free(context);
	for (i = 0; i < 8; i++)
		id = (int64) ((uint64) id << 8 | digest[i]);
	return id | PG_INT64_MIN;
}

/*
 * A session usually has one caller, and to set up OpenSSL's hash takes as long
 * as to read a key.  So the last id is kept.
 */
int64
leased_id(ProtobufCBinaryData prefix, const char *caller)
{
	static int64 last_id = 0;
	static size_t last_len;
	static char last_names[256];	/* the prefix, then the caller */

	if (prefix.len + strlen(caller) >= sizeof(last_names))
		return hash_names(prefix, caller);
	if (last_id == 0 || last_len != prefix.len ||
		memcmp(last_names, prefix.data, prefix.len) != 0 ||
		strcmp(last_names + prefix.len, caller) != 0)
	{
		last_id = hash_names(prefix, caller);
		last_len = prefix.len;
		memcpy(last_names, prefix.data, prefix.len);
		memcpy(last_names + prefix.len, caller, strlen(caller) + 1);
	}
	return last_id;
}

ProtobufCBinaryData
leased_value(const char *holder, int64 capacity, const char *address)
{
	ProtobufCBinaryData value;
	StringInfoData json;

	initStringInfo(&json);
	appendStringInfoString(&json, ADMISSION_BEFORE_HOLDER);
	escape_json(&json, holder);
	if (capacity != 1)
		appendStringInfo(&json, ADMISSION_BEFORE_CAPACITY INT64_FORMAT,
						 capacity);
	if (address != NULL)
	{
		appendStringInfoString(&json, BEFORE_ADDRESS);
		escape_json(&json, address);
	}
	appendStringInfoChar(&json, '}');
	value.data = (uint8_t *) json.data;
	value.len = json.len;
	return value;
}

bool
leased_is_value(ProtobufCBinaryData value)
{
	static const char start[] = ADMISSION_BEFORE_HOLDER "\"";

	return value.len >= strlen(start) &&
		memcmp(value.data, start, strlen(start)) == 0;
}

bool
leased_check_token(ProtobufCBinaryData prefix, int64 token, int64 capacity,
				   ProtobufCBinaryData *key)
{
	QueueScan	scan;
	Mvccpb__KeyValue *kv = &scan.seen.own;
	QueueTerms	terms;

	queue_read_place(&scan, prefix, token);
	if (!scan.seen.present)
		return false;
	if (capacity != 0)
		terms = admission_terms(scan.ignores_capacities, ADMISSION_ANY_CAPACITY,
								kv->lease, kv->value);
	else if (kv->key.len == queue_key(prefix, kv->lease).len)
		terms = admission_named_terms(kv->lease, kv->value);
	else
	{
		/* no lock call has named this key, so its value has no terms */
		terms = (QueueTerms) {1, 1};
	}
	scan.capacity = capacity != 0 ? Min(capacity, terms.capacity) :
		terms.capacity;
	*key = kv->key;
	return queue_deletions_needed(&scan, terms.permits) == 0;
}

int64
leased_put(ProtobufCBinaryData key, ProtobufCBinaryData value, int64 lease,
		   int64 ttl, int64 expected)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__LeasedPutRequest put = QUORUM__LEASED_PUT_REQUEST__INIT;
	Quorum__Result *result;

	put.key = key;
	put.value = value;
	put.lease = lease;
	put.ttl = ttl;
	put.expected = expected;
	command.op_case = QUORUM__COMMAND__OP_LEASED_PUT;
	command.leased_put = &put;
	result = sql_try_execute(&command);
	if (result->error == STORE_CONDITION_FAILED)
		return 0;
	if (result->error != STORE_OK)
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);
	return result->number;
}

bool
leased_delete(ProtobufCBinaryData key, int64 lease, int64 token)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__LeasedDeleteRequest request = QUORUM__LEASED_DELETE_REQUEST__INIT;
	Quorum__Result *result;

	request.key = key;
	request.lease = lease;
	request.create_revision = token;
	command.op_case = QUORUM__COMMAND__OP_LEASED_DELETE;
	command.leased_delete = &request;
	result = sql_try_execute(&command);
	if (result->error != STORE_OK && result->error != STORE_CONDITION_FAILED)
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);
	return result->error == STORE_OK;
}

void
leased_report_overwritten(int64 token)
{
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("lock_lost"),
			 errmsg("key of this holder was overwritten without its lease"),
			 errhint("Delete the key with create revision %lld below the name of the lock.",
					 (long long) token)));
}
