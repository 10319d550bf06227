/*-------------------------------------------------------------------------
 *
 * txn_types.c
 *	  The types quorum.compare and quorum.op, and their constructors.
 *
 * A value of these types is a packed protobuf message of etcd: Compare or
 * RequestOp.  A transaction is assembled from such messages.  The text form of
 * a value is the same message in JSON, with keys and values as strings where
 * they are valid text.
 *
 * The input functions decode whatever they receive, in text or binary form.  A
 * stored value can therefore always be decoded.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/txn_types.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "libpq/pqformat.h"
#include "mb/pg_wchar.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "json/pbjson.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "sql/mixed_encodings.h"
#include "sql/sql.h"
#include "sql/prefixed.h"
#include "sql/request_limits.h"
#include "util/pbmem.h"
#include "util/pbwire.h"
#include "util/reason.h"
#include "util/recode.h"

#include "util/compat.h"

#define COMPARE_DESCRIPTOR	(&etcdserverpb__compare__descriptor)
#define TXN_DESCRIPTOR		(&etcdserverpb__txn_request__descriptor)
#define OP_DESCRIPTOR		(&etcdserverpb__request_op__descriptor)

/* Twice the fields of the largest operation, a range */
#define MAX_FIELDS_OF_PART	30

static ProtobufCBinaryData pack_txn(FunctionCallInfo fcinfo, int first_argno);

/* ----------------------------------------------------------------
 *	Values of the types
 * ----------------------------------------------------------------
 */

/* Pack a message into a value of its type */
static Datum
message_datum(const ProtobufCMessage *message)
{
	size_t		size = protobuf_c_message_get_packed_size(message);
	bytea	   *result = palloc(size + VARHDRSZ);

	SET_VARSIZE(result, size + VARHDRSZ);
	protobuf_c_message_pack(message, (uint8_t *) VARDATA(result));
	return PointerGetDatum(result);
}

static bool
is_converted_for_member(ProtobufCBinaryData bytes)
{
	int			own = GetDatabaseEncoding();
	int			stored;

	if (own == PG_SQL_ASCII ||
		recode_ascii_length(bytes.data, bytes.len) == bytes.len ||
		!pbjson_is_text(bytes.data, bytes.len))
		return false;
	stored = proxy_known_encoding();
	if (stored < 0)
		stored = proxy_member_encoding();
	return stored != own && stored != PG_SQL_ASCII;
}

/*
 * The result of a constructor.  A proxy sends it in its text form, in which
 * bytes that look like text would be converted to the member's encoding.
 */
static Datum
constructed(FunctionCallInfo fcinfo, const ProtobufCMessage *message)
{
	for (int i = 0; proxy_is_on() && i < PG_NARGS(); i++)
	{
		if (!PG_ARGISNULL(i) &&
			get_fn_expr_argtype(fcinfo->flinfo, i) == BYTEAOID &&
			is_converted_for_member(bytes_of_datum(PG_GETARG_DATUM(i))))
			ereport(ERROR,
					(errcode(ERRCODE_UNTRANSLATABLE_CHARACTER),
					 errreason("invalid_argument"),
					 errmsg("these bytes cannot be part of an operation or a condition in this database"),
					 errdetail("The store's database has another encoding, to which they would be converted as text."),
					 errhint("Pass text, or use the form of quorum.txn() that takes jsonb.")));
	}
	return message_datum(message);
}

static void
raise_invalid(const char *kind)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
			 errmsg("invalid value of type quorum.%s", kind)));
}

/* Decode bytes of unknown origin; kind is the type's name, for the error */
static ProtobufCMessage *
decode(const ProtobufCMessageDescriptor *descriptor, const char *kind,
	   const void *data, size_t len)
{
	ProtobufCMessage *message = pb_unpack_known(descriptor, data, len);

	if (message == NULL)
		raise_invalid(kind);
	return message;
}

static ProtobufCMessage *
decode_datum(const ProtobufCMessageDescriptor *descriptor, const char *kind,
			 Datum datum)
{
	bytea	   *packed = DatumGetByteaPP(datum);

	return decode(descriptor, kind, VARDATA_ANY(packed),
				  VARSIZE_ANY_EXHDR(packed));
}

static Datum
message_in(FunctionCallInfo fcinfo,
		   const ProtobufCMessageDescriptor *descriptor)
{
	char	   *text = PG_GETARG_CSTRING(0);
	ProtobufCBinaryData packed;
	Datum		result;

	text_check_json(text);
	packed = pbjson_pack_text(descriptor, text, strlen(text), PBJSON_READABLE);
	result = bytes_datum(packed.data, packed.len);

	/* the input of an array keeps what its elements leave behind */
	pfree(packed.data);
	return result;
}

static Datum
message_out(FunctionCallInfo fcinfo,
			const ProtobufCMessageDescriptor *descriptor, const char *kind)
{
	StringInfoData buf;

	initStringInfo(&buf);
	pbjson_append(&buf, decode_datum(descriptor, kind, PG_GETARG_DATUM(0)),
				  PBJSON_READABLE);
	PG_RETURN_CSTRING(buf.data);
}

static Datum
message_recv(FunctionCallInfo fcinfo,
			 const ProtobufCMessageDescriptor *descriptor, const char *kind)
{
	StringInfo	buf = (StringInfo) PG_GETARG_POINTER(0);
	int			len = buf->len - buf->cursor;
	const char *bytes = pq_getmsgbytes(buf, len);
	size_t		parts = 1 + sql_count_txn_parts(descriptor, bytes_of(bytes, len));
	MemoryContext context;
	MemoryContext old;
	ProtobufCMessage *message;
	Datum		result;

	if (pb_fields_exceed(descriptor, bytes, len, parts * MAX_FIELDS_OF_PART))
		raise_invalid(kind);

	/* the input of an array keeps what its elements leave behind */
	context = AllocSetContextCreate(CurrentMemoryContext, "pg_quorum input",
									ALLOCSET_SMALL_SIZES);
	old = MemoryContextSwitchTo(context);
	message = decode(descriptor, kind, bytes, len);
	MemoryContextSwitchTo(old);
	result = message_datum(message);
	MemoryContextDelete(context);
	return result;
}

/* Define the functions for input and output of a type */
#define MESSAGE_TYPE(name, descriptor) \
PG_FUNCTION_INFO_V1(quorum_##name##_in); \
Datum quorum_##name##_in(PG_FUNCTION_ARGS) \
{ return message_in(fcinfo, descriptor); } \
PG_FUNCTION_INFO_V1(quorum_##name##_out); \
Datum quorum_##name##_out(PG_FUNCTION_ARGS) \
{ return message_out(fcinfo, descriptor, #name); } \
PG_FUNCTION_INFO_V1(quorum_##name##_recv); \
Datum quorum_##name##_recv(PG_FUNCTION_ARGS) \
{ return message_recv(fcinfo, descriptor, #name); } \
PG_FUNCTION_INFO_V1(quorum_##name##_send); \
Datum quorum_##name##_send(PG_FUNCTION_ARGS) \
{ return byteasend(fcinfo); }

MESSAGE_TYPE(compare, COMPARE_DESCRIPTOR)
MESSAGE_TYPE(op, OP_DESCRIPTOR)

/* ----------------------------------------------------------------
 *	Comparisons
 * ----------------------------------------------------------------
 */

Etcdserverpb__Compare__CompareResult
sql_compare_operator(const char *name)
{
	static const struct
	{
		const char *name;
		Etcdserverpb__Compare__CompareResult result;
	}			operators[] =
	{
		{"=", ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL},
		{"<>", ETCDSERVERPB__COMPARE__COMPARE_RESULT__NOT_EQUAL},
		{"!=", ETCDSERVERPB__COMPARE__COMPARE_RESULT__NOT_EQUAL},
		{"<", ETCDSERVERPB__COMPARE__COMPARE_RESULT__LESS},
		{">", ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER},
	};
	int			i;

	for (i = 0; i < (int) lengthof(operators); i++)
	{
		if (strcmp(operators[i].name, name) == 0)
			return operators[i].result;
	}
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized operator \"%s\"", name),
			 errhint("Valid operators are \"=\", \"<>\", \"<\" and \">\".")));
}

/*
 * Read the arguments (key, operator, operand, range_end, prefix), except the
 * operand, which is only checked for NULL
 */
static void
compare_arguments(FunctionCallInfo fcinfo, const char *operand,
				  Etcdserverpb__Compare *compare)
{
	sql_arg_plain_range(fcinfo, 0, 3, &compare->key, &compare->range_end);
	if (compare->key.len == 0)
		sql_raise(STORE_EMPTY_KEY, 0, 0);

	sql_require_argument(fcinfo, 1, "operator");
	compare->result =
		sql_compare_operator(text_to_cstring(PG_GETARG_TEXT_PP(1)));
	sql_require_argument(fcinfo, 2, operand);
}

/* if_value(key, operator, value, range_end, prefix) */
static Datum
if_value_form(FunctionCallInfo fcinfo, SqlForm value_form)
{
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;

	compare_arguments(fcinfo, "value", &compare);
	compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE;
	compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_VALUE;
	compare.value = sql_arg_unlimited_value(fcinfo, 2, value_form);
	return constructed(fcinfo, &compare.base);
}

/* for text and bytea keys and values */
PG_FUNCTION_INFO_V1(quorum_if_value);
Datum
quorum_if_value(PG_FUNCTION_ARGS)
{
	return if_value_form(fcinfo, SQL_BYTES);
}

PG_FUNCTION_INFO_V1(quorum_if_value_any);
Datum
quorum_if_value_any(PG_FUNCTION_ARGS)
{
	return if_value_form(fcinfo, SQL_ANY);
}

void
sql_compare_number(Etcdserverpb__Compare *compare,
				   Etcdserverpb__Compare__CompareTarget target, int64 number)
{
	/* the members of the union are in the order of the targets */
	compare->target = target;
	compare->target_union_case =
		ETCDSERVERPB__COMPARE__TARGET_UNION_VERSION + target;
	compare->version = number;
}

/* Define if_version(key, operator, number, range_end, prefix) and its like */
#define IF_NUMBER(operand, target) \
PG_FUNCTION_INFO_V1(quorum_if_##operand); \
Datum \
quorum_if_##operand(PG_FUNCTION_ARGS) \
{ \
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT; \
\
	compare_arguments(fcinfo, #operand, &compare); \
	sql_compare_number(&compare, target, PG_GETARG_INT64(2)); \
	return constructed(fcinfo, &compare.base); \
}

IF_NUMBER(version, ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION)
IF_NUMBER(create_revision, ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE)
IF_NUMBER(mod_revision, ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD)
IF_NUMBER(lease, ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE)

/* A key that does not exist has create_revision 0 */
static Datum
compare_existence(FunctionCallInfo fcinfo,
				  Etcdserverpb__Compare__CompareResult result)
{
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT;

	compare.key = sql_arg_plain_key(fcinfo, 0);
	if (compare.key.len == 0)
		sql_raise(STORE_EMPTY_KEY, 0, 0);
	compare.result = result;
	sql_compare_number(&compare, ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE,
					   0);
	return constructed(fcinfo, &compare.base);
}

PG_FUNCTION_INFO_V1(quorum_if_exists);
Datum
quorum_if_exists(PG_FUNCTION_ARGS)
{
	return compare_existence(fcinfo,
							 ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER);
}

PG_FUNCTION_INFO_V1(quorum_if_absent);
Datum
quorum_if_absent(PG_FUNCTION_ARGS)
{
	return compare_existence(fcinfo,
							 ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL);
}

/* ----------------------------------------------------------------
 *	Operations
 * ----------------------------------------------------------------
 */

/* op_put(key, value, lease, ignore_value, ignore_lease, prev_kv) */
static Datum
op_put_form(FunctionCallInfo fcinfo, SqlForm value_form)
{
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;

	put.key = sql_arg_plain_key(fcinfo, 0);
	put.value = sql_arg_unlimited_value(fcinfo, 1, value_form);
	put.lease = sql_arg_int64(fcinfo, 2);
	put.ignore_value = sql_arg_bool(fcinfo, 3);
	put.ignore_lease = sql_arg_bool(fcinfo, 4);
	put.prev_kv = sql_arg_bool(fcinfo, 5);
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	op.request_put = &put;
	return constructed(fcinfo, &op.base);
}

/* for text and bytea keys and values */
PG_FUNCTION_INFO_V1(quorum_op_put);
Datum
quorum_op_put(PG_FUNCTION_ARGS)
{
	return op_put_form(fcinfo, SQL_BYTES);
}

PG_FUNCTION_INFO_V1(quorum_op_put_any);
Datum
quorum_op_put_any(PG_FUNCTION_ARGS)
{
	return op_put_form(fcinfo, SQL_ANY);
}

/* op_delete(key, range_end, prefix, prev_kv) */
PG_FUNCTION_INFO_V1(quorum_op_delete);
Datum
quorum_op_delete(PG_FUNCTION_ARGS)
{
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;

	sql_arg_plain_range(fcinfo, 0, 1, &request.key, &request.range_end);
	request.prev_kv = sql_arg_bool(fcinfo, 3);
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	op.request_delete_range = &request;
	return constructed(fcinfo, &op.base);
}

/*
 * op_range(key, range_end, prefix, revision, max_rows, sort_by, descending,
 * keys_only, min_mod_revision, max_mod_revision, min_create_revision,
 * max_create_revision, serializable, count_only)
 */
PG_FUNCTION_INFO_V1(quorum_op_range);
Datum
quorum_op_range(PG_FUNCTION_ARGS)
{
	Etcdserverpb__RequestOp op = ETCDSERVERPB__REQUEST_OP__INIT;
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;

	sql_arg_plain_range(fcinfo, 0, 1, &request.key, &request.range_end);
	sql_arg_range_options(fcinfo, 3, &request);
	request.count_only = sql_arg_bool(fcinfo, 13);
	op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	op.request_range = &request;
	return constructed(fcinfo, &op.base);
}

/* op_txn(compare, success, failure) */
PG_FUNCTION_INFO_V1(quorum_op_txn);
Datum
quorum_op_txn(PG_FUNCTION_ARGS)
{
	const ProtobufCFieldDescriptor *field =
		protobuf_c_message_descriptor_get_field_by_name(OP_DESCRIPTOR,
														"request_txn");
	StringInfoData op;

	initStringInfo(&op);
	pb_append_bytes(&op, field, pack_txn(fcinfo, 0));

	/* too deeply nested transactions cannot be decoded: refuse them here */
	if (pb_is_too_deep(OP_DESCRIPTOR, bytes_of(op.data, op.len)))
		sql_raise(STORE_TOO_MANY_OPS, 0, 0);
	return bytes_datum(op.data, op.len);
}

/* ----------------------------------------------------------------
 * Assembling a transaction
 * ----------------------------------------------------------------
 */

/* Append an array argument of type quorum.<kind>[] as a list of a TxnRequest */
static void
append_list(StringInfo txn, const char *list, FunctionCallInfo fcinfo,
			int argno, const char *kind)
{
	const ProtobufCFieldDescriptor *field =
		protobuf_c_message_descriptor_get_field_by_name(TXN_DESCRIPTOR, list);
	ArrayIterator elements;
	Datum		element;
	bool		isnull;

	if (PG_ARGISNULL(argno))
		return;
	elements = array_create_iterator(PG_GETARG_ARRAYTYPE_P(argno), 0, NULL);
	while (array_iterate(elements, &element, &isnull))
	{
		if (isnull)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("an array of quorum.%s must not contain null",
							kind)));
		pb_append_bytes(txn, field, bytes_of_datum(element));
	}
	array_free_iterator(elements);
}

/* The packed TxnRequest of three array arguments */
static ProtobufCBinaryData
pack_txn(FunctionCallInfo fcinfo, int first_argno)
{
	StringInfoData txn;

	initStringInfo(&txn);
	append_list(&txn, "compare", fcinfo, first_argno, "compare");
	append_list(&txn, "success", fcinfo, first_argno + 1, "op");
	append_list(&txn, "failure", fcinfo, first_argno + 2, "op");
	return bytes_of(txn.data, txn.len);
}

/*
 * sql_arg_txn() -- see sql.h.
 */
void
sql_arg_txn(FunctionCallInfo fcinfo, int first_argno,
			Etcdserverpb__TxnRequest *request)
{
	const Etcdserverpb__TxnRequest *unpacked =
		sql_unpack_request(TXN_DESCRIPTOR, pack_txn(fcinfo, first_argno));

	*request = *unpacked;
}
