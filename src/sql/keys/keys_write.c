/*-------------------------------------------------------------------------
 *
 * keys_write.c
 *	  The transaction of the store that a statement on quorum.keys makes.
 *
 * It always passes through the SQL function write_keys().  So a proxy sends it
 * on as it does any other write.  That function locks the rows first
 * (keys_claim.c).  After a conflict they stay locked, for the statement's next
 * attempt.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_write.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "member/process/sent_write.h"
#include "util/bytes.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/keys/keys_modify.h"
#include "sql/commit/pending.h"
#include "sql/mixed_encodings.h"
#include "sql/prefixed.h"
#include "sql/request_limits.h"
#include "util/pbmem.h"

/* With their conditions, this is as much as a commit may send */
#define MAX_KEYS		5000

/* The condition and the operation for a key have fewer than 16 fields */
#define MAX_FIELDS		((size_t) 16 * MAX_KEYS)

void
keys_check_count(size_t nkeys)
{
	if (nkeys > MAX_KEYS)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("statement changes too many keys"),
				 errdetail("The limit is %d keys.", MAX_KEYS),
				 errhint("Use several statements.  quorum.delete() deletes a range of any size.")));
}

void
keys_check_locked(size_t nrows)
{
	if (nrows > MAX_LOCKED_ROWS)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("statement locks too many rows of quorum.keys"),
				 errdetail("The limit is %d rows, with those that ON CONFLICT leaves unchanged.",
						   MAX_LOCKED_ROWS),
				 errhint("Use several statements, or leave out the rows that would not change.")));
}

static ProtobufCBinaryData
pack_request(const Etcdserverpb__TxnRequest *txn, const List *unchanged)
{
	Quorum__KeysRequest request = QUORUM__KEYS_REQUEST__INIT;
	Quorum__KeysLocks locks = QUORUM__KEYS_LOCKS__INIT;
	size_t		len;
	const char *packed = pb_pack(&txn->base, &len);
	ProtobufCBinaryData first = bytes_of(packed, len);

	locks.rows = palloc(list_length(unchanged) * sizeof(void *));
	for (int i = 0; i < list_length(unchanged); i++)
		locks.rows[locks.n_rows++] = list_nth(unchanged, i);
	request.locks = &locks;
	packed = pb_pack(&request.base, &len);
	return bytes_concat(first, packed, len);
}

/* A lone change passes its node as the call's, so the function is lone too */
static Datum
call_write_keys(const KeysModify *modify, ProtobufCBinaryData packed,
				bool skip_existing)
{
	Oid			types[] = {BYTEAOID, BOOLOID};
	Oid			schema = RelationGetNamespace(modify->target->ri_RelationDesc);
	Oid			function;
	FmgrInfo	info;

	function = GetSysCacheOid3(PROCNAMEARGSNSP, Anum_pg_proc_oid,
							   CStringGetDatum("write_keys"),
							   PointerGetDatum(buildoidvector(types, 2)),
							   ObjectIdGetDatum(schema));
	if (!OidIsValid(function))
		elog(ERROR, "function quorum.write_keys() is missing");
	fmgr_info(function, &info);
	if (modify->mode == WRITE_LONE)
		fmgr_info_set_expr((Node *) modify->node->ps.plan, &info);
	return FunctionCall2(&info, bytes_datum(packed.data, packed.len),
						 BoolGetDatum(skip_existing));
}

Quorum__Result *
keys_write(const KeysModify *modify, const Etcdserverpb__TxnRequest *request,
		   const List *unchanged, bool skip_existing)
{
	ProtobufCBinaryData packed = pack_request(request, unchanged);
	ProtobufCBinaryData answer;
	Quorum__Result *result;

	keys_check_unwritten(modify);
	answer = bytes_of_datum(call_write_keys(modify, packed, skip_existing));
	result = (Quorum__Result *) pb_unpack(&quorum__result__descriptor,
										  answer.data, answer.len);
	/* a proxy's next attempt may wait for row locks, and must be cancellable */
	if (result != NULL && !result->changed)
		sent_write_refused();
	if (result != NULL && result->error == STORE_GUARD_FAILED)
		return NULL;
	if (result == NULL ||
		result->response_case != QUORUM__RESULT__RESPONSE_TXN ||
		(skip_existing && result->txn->succeeded &&
		 result->txn->n_responses != request->n_success))
		ereport(ERROR,
				(errcode(ERRCODE_PROTOCOL_VIOLATION),
				 errmsg("result of quorum.write_keys() is malformed")));
	return result;
}

/* Ranges, values and nesting would make so many operations too slow */
static bool
is_about_single_keys(const Etcdserverpb__TxnRequest *txn)
{
	if (txn->n_compare != txn->n_success || txn->n_failure > 0)
		return false;
	for (size_t i = 0; i < txn->n_compare; i++)
	{
		const Etcdserverpb__RequestOp *op = txn->success[i];

		if (txn->compare[i]->range_end.len > 0 ||
			txn->compare[i]->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE)
			return false;
		if (op->request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT &&
			!op->request_put->prev_kv)
			continue;
		if (op->request_case != ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE ||
			op->request_delete_range->range_end.len > 0 ||
			op->request_delete_range->prev_kv)
			return false;
	}
	return true;
}

/*
 * Let each condition decide only about its own operation.  A key that was found
 * is not locked, so it must neither be written nor be a condition of the commit.
 */
static void
separate_keys(Etcdserverpb__TxnRequest *txn, const KeysFound *found)
{
	Etcdserverpb__RequestOp **ops = palloc(txn->n_success * sizeof(void *));

	for (size_t i = 0; i < txn->n_success; i++)
	{
		Etcdserverpb__TxnRequest *nested = palloc(sizeof(*nested));

		etcdserverpb__txn_request__init(nested);
		nested->n_compare = nested->n_success = found[i].exists ? 0 : 1;
		nested->compare = &txn->compare[i];
		nested->success = &txn->success[i];
		ops[i] = palloc(sizeof(Etcdserverpb__RequestOp));
		etcdserverpb__request_op__init(ops[i]);
		ops[i]->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
		ops[i]->request_txn = nested;
	}
	txn->n_compare = 0;
	txn->success = ops;
}

static void
report_skipped(Etcdserverpb__TxnResponse *response, const KeysFound *found)
{
	for (size_t i = 0; i < response->n_responses; i++)
	{
		Etcdserverpb__TxnResponse *nested = response->responses[i]->response_txn;

		if (!found[i].exists)
			continue;
		nested->succeeded = false;
		nested->header = palloc(sizeof(*nested->header));
		etcdserverpb__response_header__init(nested->header);
		nested->header->revision = found[i].mod_revision;
	}
}

/* If the transaction fails, let it tell which of the new keys exist */
static void
count_new_keys(Etcdserverpb__TxnRequest *txn)
{
	txn->failure = palloc(txn->n_compare * sizeof(void *));
	for (size_t i = 0; i < txn->n_compare; i++)
	{
		Etcdserverpb__RequestOp *op;

		if (!keys_is_insertion(txn->compare[i]))
			continue;
		txn->failure[txn->n_failure++] = op = palloc(sizeof(*op));
		etcdserverpb__request_op__init(op);
		op->request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
		op->request_range = palloc(sizeof(Etcdserverpb__RangeRequest));
		etcdserverpb__range_request__init(op->request_range);
		op->request_range->key = txn->compare[i]->key;
		op->request_range->count_only = true;
	}
}

/* sql_try_write() without pg_quorum.max_txn_ops, the usual limit */
static Quorum__Result *
write_many(WriteMode mode, Etcdserverpb__TxnRequest *txn)
{
	int			max_ops = setting_max_txn_ops;
	Quorum__Result *volatile result = NULL;

	PG_TRY();
	{
		setting_max_txn_ops = MAX_KEYS + 1;
		result = sql_try_write(mode, sql_command(&txn->base));
	}
	PG_CATCH();
	{
		setting_max_txn_ops = max_ops;
		PG_RE_THROW();
	}
	PG_END_TRY();
	setting_max_txn_ops = max_ops;
	return result;
}

static Quorum__Result *
empty_result(bool succeeded)
{
	Quorum__Result *result = palloc(sizeof(*result));

	quorum__result__init(result);
	result->response_case = QUORUM__RESULT__RESPONSE_TXN;
	result->txn = palloc(sizeof(*result->txn));
	etcdserverpb__txn_response__init(result->txn);
	result->txn->succeeded = succeeded;
	return result;
}

static Quorum__Result *
lock_and_write(WriteMode mode, Etcdserverpb__TxnRequest *txn,
			   const Quorum__KeysLocks *locks, bool skip_existing)
{
	KeysFound  *found = palloc0(txn->n_compare * sizeof(KeysFound));
	Quorum__Result *result;

	if (!keys_claim_change(txn, locks, mode, skip_existing, found))
		return empty_result(false);
	if (txn->n_success == 0)
		return empty_result(true);
	if (!skip_existing)
	{
		count_new_keys(txn);
		return write_many(mode, txn);
	}
	separate_keys(txn, found);
	result = write_many(mode, txn);
	if (result->error == STORE_OK)
		report_skipped(result->txn, found);
	return result;
}

static void
add_prefix(Etcdserverpb__TxnRequest *txn, Quorum__KeysLocks *locks)
{
	ProtobufCBinaryData prefix = prefix_current();

	if (prefix.len == 0)
		return;
	prefix_add_to_txn(prefix, txn);
	for (size_t i = 0; i < locks->n_rows; i++)
		locks->rows[i]->key = prefix_add(prefix, locks->rows[i]->key);
}

/* The response has no keys, so no prefix must be removed from it */
static Quorum__Result *
write_rows(WriteMode mode, Etcdserverpb__TxnRequest *txn,
		   Quorum__KeysLocks *locks, bool skip_existing)
{
	Quorum__Result *result;

	add_prefix(txn, locks);
	result = lock_and_write(mode, txn, locks, skip_existing);
	if (result->error != STORE_OK || !result->txn->succeeded)
		return result;
	if (mode == WRITE_PENDING)
		row_locks_hold();
	else
		row_locks_release();
	return result;
}

/* NULL if the bytes are no such message, or one with too many fields */
static void *
unpack(const ProtobufCMessageDescriptor *type, ProtobufCBinaryData packed)
{
	if (pb_fields_exceed(type, packed.data, packed.len, MAX_FIELDS))
		return NULL;
	return pb_unpack_known(type, packed.data, packed.len);
}

static Etcdserverpb__TxnRequest *
unpack_request(Datum argument, Quorum__KeysLocks **locks)
{
	Etcdserverpb__TxnRequest *txn;
	Quorum__KeysRequest *request;
	ProtobufCBinaryData packed;

	sql_check_request_bytes(sql_datum_length(argument));
	packed = bytes_of_datum(argument);
	keys_check_count(pb_count(&etcdserverpb__txn_request__descriptor, packed,
							  &etcdserverpb__request_op__descriptor));
	txn = unpack(&etcdserverpb__txn_request__descriptor, packed);
	request = unpack(&quorum__keys_request__descriptor, packed);
	/* a supported proxy always lists its locks, if only with no row */
	if (request != NULL && request->locks == NULL && proxy_is_client())
		proxy_refuse_client();
	if (txn == NULL || !is_about_single_keys(txn) || request == NULL ||
		request->locks == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("request is not one of a statement on quorum.keys")));
	keys_check_locked(txn->n_success + request->locks->n_rows);
	*locks = request->locks;
	return txn;
}

/* A proxy has converted its text for this member, and sends only the bytes */
static void
check_text_of_proxy(const Etcdserverpb__TxnRequest *txn)
{
	for (size_t i = 0; i < txn->n_success; i++)
	{
		const Etcdserverpb__RequestOp *op = txn->success[i];

		if (op->request_case != ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
			continue;
		text_require_unambiguous(op->request_put->key);
		text_require_unambiguous(op->request_put->value);
	}
}

/* write_keys(request, skip_existing) returns a packed Result */
SQL_FUNCTION(quorum_write_keys)
{
	Etcdserverpb__TxnRequest *txn;
	Quorum__KeysLocks *locks;
	Quorum__Result *result;
	const char *packed;
	size_t		len;

	sql_require_writable("write_keys");
	sql_require_argument(fcinfo, 0, "request");
	txn = unpack_request(PG_GETARG_DATUM(0), &locks);
	if (proxy_is_client())
		check_text_of_proxy(txn);
	result = write_rows(sql_call_mode(fcinfo), txn, locks,
						sql_arg_bool(fcinfo, 1));
	packed = pb_pack(&result->base, &len);
	return bytes_datum(packed, len);
}
