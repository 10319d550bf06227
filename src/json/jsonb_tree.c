/*-------------------------------------------------------------------------
 *
 * jsonb_tree.c
 *	  Builds the trees that JsonbValueToJsonb() takes.
 *
 * To write a large response as text, and have jsonb_in() parse that, takes
 * several times as long as to read its keys from the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/jsonb_tree.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"

#include "base64.h"
#include "jsonb_tree.h"
#include "pbjson_int.h"

JsonbValue
jsonb_tree_string(const char *text, size_t len)
{
	JsonbValue	value = {.type = jbvString};

	value.val.string.val = (char *) (len > 0 ? text : "");
	value.val.string.len = (int) len;
	return value;
}

JsonbValue
jsonb_tree_bool(bool boolean)
{
	return (JsonbValue) {.type = jbvBool, .val.boolean = boolean};
}

JsonbValue
jsonb_tree_base64(ProtobufCBinaryData bytes)
{
	/* initStringInfo() would take a kilobyte for each key */
	StringInfoData text = {.maxlen = (int) (bytes.len / 3 * 4 + 8)};

	text.data = palloc(text.maxlen);
	base64_append(&text, bytes.data, bytes.len);
	return jsonb_tree_string(text.data, text.len);
}

JsonbValue
jsonb_tree_array(size_t n)
{
	JsonbValue	array = {.type = jbvArray};

	array.val.array.nElems = (int) n;
	array.val.array.elems = palloc(n * sizeof(JsonbValue));
	return array;
}

JsonbValue
jsonb_tree_object(int room)
{
	JsonbValue	object = {.type = jbvObject};

	object.val.object.pairs = palloc(room * sizeof(JsonbPair));
	return object;
}

/* jsonb has the shorter names first */
static bool
name_follows(const JsonbValue *a, const JsonbValue *b)
{
	if (a->val.string.len != b->val.string.len)
		return a->val.string.len > b->val.string.len;
	return memcmp(a->val.string.val, b->val.string.val, a->val.string.len) > 0;
}

void
jsonb_tree_add(JsonbValue *object, const char *name, JsonbValue value)
{
	JsonbValue	key = jsonb_tree_string(name, strlen(name));
	JsonbPair  *pairs = object->val.object.pairs;
	int			at = object->val.object.nPairs++;

	for (; at > 0 && name_follows(&pairs[at - 1].key, &key); at--)
		pairs[at] = pairs[at - 1];
	pairs[at] = (JsonbPair) {.key = key, .value = value};
}

static JsonbValue
digits_of(const ProtobufCFieldDescriptor *field, uint64 number)
{
	char	   *digits = palloc(MAXINT8LEN + 1);

	return jsonb_tree_string(digits, field->type == PROTOBUF_C_TYPE_INT64 ?
							 pg_lltoa((int64) number, digits) :
							 pg_ulltoa_n(number, digits));
}

static JsonbValue
value_of(const ProtobufCFieldDescriptor *field, const void *value)
{
	switch (field->type)
	{
		case PROTOBUF_C_TYPE_INT64:
		case PROTOBUF_C_TYPE_UINT64:
			return digits_of(field, *(const uint64_t *) value);
		case PROTOBUF_C_TYPE_BOOL:
			return jsonb_tree_bool(*(const protobuf_c_boolean *) value);
		case PROTOBUF_C_TYPE_BYTES:
			return jsonb_tree_base64(*(const ProtobufCBinaryData *) value);
		case PROTOBUF_C_TYPE_MESSAGE:
			return jsonb_tree_of_message(*(ProtobufCMessage *const *) value);
		default:
			elog(ERROR, "field \"%s\" has an unexpected type", field->name);
	}
}

static JsonbValue
elements_of(const char *message, const ProtobufCFieldDescriptor *field)
{
	size_t		n = *(const size_t *) (message + field->quantifier_offset);
	const char *elements = *(char *const *) (message + field->offset);
	size_t		size = pbjson_element_size(field->type);
	JsonbValue	array = jsonb_tree_array(n);

	for (size_t i = 0; i < n; i++)
		array.val.array.elems[i] = value_of(field, elements + i * size);
	return array;
}

JsonbValue
jsonb_tree_of_message(const ProtobufCMessage *message)
{
	const ProtobufCMessageDescriptor *descriptor = message->descriptor;
	const char *base = (const char *) message;
	JsonbValue	object = jsonb_tree_object(descriptor->n_fields);

	check_stack_depth();
	for (unsigned i = 0; i < descriptor->n_fields; i++)
	{
		const ProtobufCFieldDescriptor *field = &descriptor->fields[i];

		if (pbjson_is_present(message, field))
			jsonb_tree_add(&object, field->name,
						   field->label == PROTOBUF_C_LABEL_REPEATED ?
						   elements_of(base, field) :
						   value_of(field, base + field->offset));
	}
	return object;
}
