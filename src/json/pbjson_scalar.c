/*-------------------------------------------------------------------------
 *
 * pbjson_scalar.c
 *	  Convert a JSON scalar to a field of a packed message.
 *
 * The functions that read or pack a value return NULL, or what the value must
 * be if it does not fit its field.  They leave no memory behind.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/pbjson_scalar.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>
#include <errno.h>

#include "mb/pg_wchar.h"
#include "utils/builtins.h"
#include "utils/float.h"
#include "utils/numeric.h"

#include "json/base64.h"
#include "json/pbjson_int.h"
#include "util/pbwire.h"

/*
 * Most digits after the decimal point of an integer; all must be zeros.
 * Without this limit, 0e-16383 would expand to two thousand times its length,
 * and an array can contain it many times.
 */
#define INTEGER_MAX_SCALE	100

/* Does a packed message leave this field out if it is zero or empty? */
static bool
omits_default(const ProtobufCFieldDescriptor *field)
{
	return field->label == PROTOBUF_C_LABEL_NONE &&
		(field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0;
}

/* ---------- numbers ---------- */

/*
 * The digits of an integer that is given as a JSON number or string; NULL if
 * it is not an integer.  Numbers such as 10.0 and 1e3 are integers too.
 */
static char *
integer_text(const JsonbValue *value)
{
	char	   *text;
	char	   *point;

	if (value->type == jbvString)
		return pnstrdup(value->val.string.val, value->val.string.len);
	if (value->type != jbvNumeric ||
		DatumGetInt32(
					  DirectFunctionCall1(numeric_scale,
										  NumericGetDatum(value->val.numeric))) >
		INTEGER_MAX_SCALE)
		return NULL;

	text = DatumGetCString(
						   DirectFunctionCall1(numeric_out, NumericGetDatum(value->val.numeric)));
	point = strchr(text, '.');
	if (point != NULL)
	{
		if (strspn(point + 1, "0") != strlen(point + 1))
		{
			pfree(text);
			return NULL;
		}
		*point = '\0';
	}
	return text;
}

static const char *
read_signed(const JsonbValue *value, int64 max, uint64 *bits)
{
	char	   *text = integer_text(value);
	bool		fits = false;

	if (text != NULL)
	{
		char	   *end;
		int64		number;

		errno = 0;
		number = strtoll(text, &end, 10);
		fits = *text != '\0' && !isspace((unsigned char) *text) &&
			*end == '\0' && errno == 0 && number >= -max - 1 && number <= max;
		*bits = (uint64) number;
		pfree(text);
	}
	if (fits)
		return NULL;
	return max == PG_INT64_MAX ? "an integer of 64 bits" :
		"an integer of 32 bits";
}

static const char *
read_unsigned(const JsonbValue *value, uint64 max, uint64 *bits)
{
	char	   *text = integer_text(value);
	bool		fits = false;

	if (text != NULL)
	{
		char	   *end;

		errno = 0;
		*bits = strtoull(text, &end, 10);
		fits = isdigit((unsigned char) *text) && *end == '\0' && errno == 0 &&
			*bits <= max;
		pfree(text);
	}
	if (fits)
		return NULL;
	return max == PG_UINT64_MAX ? "an unsigned integer of 64 bits" :
		"an unsigned integer of 32 bits";
}

static const char *
read_float(const JsonbValue *value, ProtobufCType type, uint64 *bits)
{
	double		number;

	if (value->type == jbvNumeric)
		number = DatumGetFloat8(
								DirectFunctionCall1(numeric_float8,
													NumericGetDatum(value->val.numeric)));
	else if (json_string_is(value, "NaN"))
		number = get_float8_nan();
	else if (json_string_is(value, "Infinity"))
		number = get_float8_infinity();
	else if (json_string_is(value, "-Infinity"))
		number = -get_float8_infinity();
	else
		return "a number";

	if (type == PROTOBUF_C_TYPE_DOUBLE)
		memcpy(bits, &number, sizeof(number));
	else
	{
		float		single = (float) number;
		uint32		single_bits;

		memcpy(&single_bits, &single, sizeof(single));
		*bits = single_bits;
	}
	return NULL;
}

static const char *
read_enum(const JsonbValue *value, const ProtobufCEnumDescriptor *descriptor,
		  uint64 *bits)
{
	static char expected[128];

	/* the state machine refuses numbers that are not known */
	if (value->type != jbvString)
		return read_signed(value, PG_INT32_MAX, bits);

	for (unsigned i = 0; i < descriptor->n_value_names; i++)
	{
		const ProtobufCEnumValueIndex *known = &descriptor->values_by_name[i];

		if (json_string_is(value, known->name))
		{
			*bits = (uint64) descriptor->values[known->index].value;
			return NULL;
		}
	}
	snprintf(expected, sizeof(expected), "a value of %s",
			 descriptor->short_name);
	return expected;
}

/* *bits gets an integer in two's complement, or a float as in IEEE 754 */
static const char *
read_number(const ProtobufCFieldDescriptor *field, const JsonbValue *value,
			uint64 *bits)
{
	switch (field->type)
	{
		case PROTOBUF_C_TYPE_INT32:
		case PROTOBUF_C_TYPE_SINT32:
		case PROTOBUF_C_TYPE_SFIXED32:
			return read_signed(value, PG_INT32_MAX, bits);
		case PROTOBUF_C_TYPE_UINT32:
		case PROTOBUF_C_TYPE_FIXED32:
			return read_unsigned(value, PG_UINT32_MAX, bits);
		case PROTOBUF_C_TYPE_INT64:
		case PROTOBUF_C_TYPE_SINT64:
		case PROTOBUF_C_TYPE_SFIXED64:
			return read_signed(value, PG_INT64_MAX, bits);
		case PROTOBUF_C_TYPE_UINT64:
		case PROTOBUF_C_TYPE_FIXED64:
			return read_unsigned(value, PG_UINT64_MAX, bits);
		case PROTOBUF_C_TYPE_FLOAT:
		case PROTOBUF_C_TYPE_DOUBLE:
			return read_float(value, field->type, bits);
		case PROTOBUF_C_TYPE_ENUM:
			return read_enum(value, field->descriptor, bits);
		default:
			Assert(field->type == PROTOBUF_C_TYPE_BOOL);
			if (value->type != jbvBool)
				return "true or false";
			*bits = value->val.boolean;
			return NULL;
	}
}

static void
append_little_endian(StringInfo buf, uint64 bits, int len)
{
	for (int i = 0; i < len; i++)
		appendStringInfoChar(buf, (char) (bits >> (8 * i)));
}

/* Protobuf's mapping of 0, -1, 1, -2, ... to 0, 1, 2, 3, ... */
static uint64
zigzag(uint64 bits)
{
	return (int64) bits < 0 ? ~(bits << 1) : bits << 1;
}

/* Append a numeric field.  Returns NULL, or what the value should have been. */
static const char *
pack_number(StringInfo buf, const ProtobufCFieldDescriptor *field,
			const JsonbValue *value)
{
	uint64		bits = 0;
	const char *expected = read_number(field, value, &bits);

	if (expected != NULL)
		return expected;
	if (bits == 0 && omits_default(field))
		return NULL;

	switch (field->type)
	{
		case PROTOBUF_C_TYPE_FIXED32:
		case PROTOBUF_C_TYPE_SFIXED32:
		case PROTOBUF_C_TYPE_FLOAT:
			pb_append_tag(buf, field, WIRE_FIXED32);
			append_little_endian(buf, bits, sizeof(uint32));
			break;
		case PROTOBUF_C_TYPE_FIXED64:
		case PROTOBUF_C_TYPE_SFIXED64:
		case PROTOBUF_C_TYPE_DOUBLE:
			pb_append_tag(buf, field, WIRE_FIXED64);
			append_little_endian(buf, bits, sizeof(uint64));
			break;
		case PROTOBUF_C_TYPE_SINT32:
		case PROTOBUF_C_TYPE_SINT64:
			pb_append_tag(buf, field, WIRE_VARINT);
			pb_append_varint(buf, zigzag(bits));
			break;
		default:
			pb_append_tag(buf, field, WIRE_VARINT);
			pb_append_varint(buf, bits);
			break;
	}
	return NULL;
}

/* ---------- strings and bytes ---------- */

static void
append_bytes(StringInfo buf, const ProtobufCFieldDescriptor *field,
			 const void *data, size_t len)
{
	if (len > 0 || !omits_default(field))
		pb_append_bytes(buf, field, bytes_of(data, len));
}

static const char *
pack_string(StringInfo buf, const ProtobufCFieldDescriptor *field,
			const JsonbValue *value)
{
	char	   *utf8;

	if (value->type != jbvString)
		return "a string";
	utf8 = pg_server_to_any(value->val.string.val, value->val.string.len,
							PG_UTF8);
	if (utf8 == value->val.string.val)
		append_bytes(buf, field, utf8, value->val.string.len);
	else
	{
		append_bytes(buf, field, utf8, strlen(utf8));
		pfree(utf8);
	}
	return NULL;
}

static const char *
pack_base64(StringInfo buf, const ProtobufCFieldDescriptor *field,
			const JsonbValue *value)
{
	uint8	   *bytes;
	int64		len;

	if (value->type != jbvString)
		return "a string in base64";
	bytes = palloc(value->val.string.len / 4 * 3 + 3);
	len = base64_decode(value->val.string.val, value->val.string.len, bytes);
	if (len >= 0)
		append_bytes(buf, field, bytes, len);
	pfree(bytes);
	return len >= 0 ? NULL : "in base64";
}

const char *
pbjson_pack_scalar(StringInfo buf, const ProtobufCFieldDescriptor *field,
				   const JsonbValue *value, PbJsonStyle style)
{
	switch (field->type)
	{
		case PROTOBUF_C_TYPE_MESSAGE:
			return "an object";
		case PROTOBUF_C_TYPE_STRING:
			return pack_string(buf, field, value);
		case PROTOBUF_C_TYPE_BYTES:
			if (style == PBJSON_WIRE)
				return pack_base64(buf, field, value);
			if (value->type != jbvString)
				return PBJSON_READABLE_BYTES;
			append_bytes(buf, field, value->val.string.val,
						 value->val.string.len);
			return NULL;
		default:
			return pack_number(buf, field, value);
	}
}
