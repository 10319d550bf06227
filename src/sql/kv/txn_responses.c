/*-------------------------------------------------------------------------
 *
 * txn_responses.c
 *	  The responses of txn() in readable JSON.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/txn_responses.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/numeric.h"

#include "json/jsonb_tree.h"
#include "json/pbjson.h"
#include "sql/commit/pending.h"
#include "sql/kv/txn_responses.h"
#include "sql/mixed_encodings.h"
#include "sql/sql.h"

/* A number and its value, since the next key often has the same */
typedef struct Number
{
	int64		number;
	JsonbValue	value;			/* jbvNull at first */
} Number;

typedef struct Numbers
{
	Number		revision;
	Number		version;
	Number		lease;
} Numbers;

static JsonbValue
numeric_value(int64 number)
{
	return (JsonbValue) {.type = jbvNumeric,
	.val.numeric = int64_to_numeric(number)};
}

/* As in pbjson_append_exact(), an id that no double can hold is a string */
static JsonbValue
exact_value(int64 number)
{
	char	   *digits;

	if (number >= -MAX_EXACT_DOUBLE && number <= MAX_EXACT_DOUBLE)
		return numeric_value(number);
	digits = psprintf(INT64_FORMAT, number);
	return jsonb_tree_string(digits, strlen(digits));
}

static JsonbValue
reused_value(Number *last, int64 number, JsonbValue (*make) (int64 number))
{
	if (last->value.type == jbvNull || last->number != number)
		*last = (Number) {number, make(number)};
	return last->value;
}

static JsonbValue
object_with(const char *name, JsonbValue value)
{
	JsonbValue	object = jsonb_tree_object(1);

	jsonb_tree_add(&object, name, value);
	return object;
}

static JsonbValue
bytes_value(ProtobufCBinaryData bytes)
{
	if (text_is_readable(bytes))
		return jsonb_tree_string((const char *) bytes.data, bytes.len);
	return object_with("base64", jsonb_tree_base64(bytes));
}

static JsonbValue
revision_value(Numbers *last, int64 revision)
{
	return reused_value(&last->revision, sql_shown_revision(revision),
						numeric_value);
}

/* The names come in the order of jsonb, so none has to move */
static JsonbValue
kv_value(const Mvccpb__KeyValue *kv, bool keys_only, Numbers *last)
{
	JsonbValue	object = jsonb_tree_object(6);

	jsonb_tree_add(&object, "key", bytes_value(kv->key));
	jsonb_tree_add(&object, "lease",
				   reused_value(&last->lease, kv->lease, exact_value));
	if (!keys_only)
		jsonb_tree_add(&object, "value", bytes_value(kv->value));
	jsonb_tree_add(&object, "version",
				   reused_value(&last->version, kv->version, numeric_value));
	jsonb_tree_add(&object, "mod_revision",
				   revision_value(last, kv->mod_revision));
	jsonb_tree_add(&object, "create_revision",
				   revision_value(last, kv->create_revision));
	return object;
}

static JsonbValue
kvs_value(Mvccpb__KeyValue *const *kvs, size_t n, bool keys_only)
{
	JsonbValue	array = jsonb_tree_array(n);
	Numbers		last = {0};

	for (size_t i = 0; i < n; i++)
		array.val.array.elems[i] = kv_value(kvs[i], keys_only, &last);
	return array;
}

static JsonbValue
put_value(const Etcdserverpb__PutResponse *put)
{
	JsonbValue	prev = {.type = jbvNull};

	if (put->prev_kv != NULL)
		prev = kv_value(put->prev_kv, false, &(Numbers) {0});
	return object_with("prev", prev);
}

static JsonbValue
range_value(const Etcdserverpb__RangeResponse *range, bool keys_only)
{
	JsonbValue	object = jsonb_tree_object(3);

	jsonb_tree_add(&object, "kvs",
				   kvs_value(range->kvs, range->n_kvs, keys_only));
	jsonb_tree_add(&object, "count", numeric_value(range->count));
	jsonb_tree_add(&object, "more", jsonb_tree_bool(range->more));
	return object;
}

static JsonbValue
deletion_value(const Etcdserverpb__DeleteRangeResponse *deletion)
{
	JsonbValue	object = jsonb_tree_object(2);

	jsonb_tree_add(&object, "deleted", numeric_value(deletion->deleted));
	jsonb_tree_add(&object, "prev",
				   kvs_value(deletion->prev_kvs, deletion->n_prev_kvs, false));
	return object;
}

static JsonbValue
txn_value(const Etcdserverpb__TxnRequest *request,
		  const Etcdserverpb__TxnResponse *response)
{
	JsonbValue	object = jsonb_tree_object(2);

	jsonb_tree_add(&object, "succeeded", jsonb_tree_bool(response->succeeded));
	jsonb_tree_add(&object, "responses", txn_responses(request, response));
	return object;
}

static JsonbValue
response_value(const Etcdserverpb__RequestOp *op,
			   const Etcdserverpb__ResponseOp *response)
{
	switch (response->response_case)
	{
		case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT:
			return object_with("put", put_value(response->response_put));
		case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE:
			return object_with("range",
							   range_value(response->response_range,
										   op->request_range->keys_only));
		case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE:
			return object_with("delete",
							   deletion_value(response->response_delete_range));
		case ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN:
			return object_with("txn", txn_value(op->request_txn,
												response->response_txn));
		default:
			elog(ERROR, "unexpected kind %d of response in a transaction",
				 (int) response->response_case);
	}
}

JsonbValue
txn_responses(const Etcdserverpb__TxnRequest *request,
			  const Etcdserverpb__TxnResponse *response)
{
	Etcdserverpb__RequestOp *const *ops = response->succeeded ?
		request->success : request->failure;
	size_t		n_ops = response->succeeded ? request->n_success :
		request->n_failure;
	JsonbValue	array = jsonb_tree_array(n_ops);

	check_stack_depth();
	if (response->n_responses != n_ops)
		elog(ERROR, "transaction of %zu operations has %zu responses",
			 n_ops, response->n_responses);
	for (size_t i = 0; i < n_ops; i++)
		array.val.array.elems[i] = response_value(ops[i], response->responses[i]);
	return array;
}
