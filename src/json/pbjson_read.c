/*-------------------------------------------------------------------------
 *
 * pbjson_read.c
 *	  Convert JSON to protobuf messages.
 *
 * The JSON is read once, together with the message's descriptor, and written as
 * a packed message.  That needs little more memory than the JSON itself, so the
 * caller can check its limits before it unpacks the message.  The depth is
 * limited here, because messages can contain messages of their own type.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/pbjson_read.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "util/pbmem.h"
#include "util/pbwire.h"

#include "json_cursor.h"
#include "pbjson.h"
#include "pbjson_int.h"

/* State of a conversion */
typedef struct Reader
{
	JsonCursor	cursor;
	PbJsonStyle style;
	int			depth;
	StringInfoData fields;		/* packed, of all objects that are open */
	StringInfoData message;		/* packed, of the object that ended last */
} Reader;

/*
 * A value that does not fit its field.  It is not an error at once, since a
 * later value with the same name replaces it.  The functions that return one,
 * or NULL, have read their value to its end in either case.
 */
typedef struct Mismatch
{
	char	   *path;			/* for example ".compare[2].key" */
	char	   *expected;		/* what the value must be */
} Mismatch;

/* A known name in an object, with its last value */
typedef struct Pair
{
	const ProtobufCFieldDescriptor *field;
	int			name_len;		/* tells the two names of a field apart */
	bool		isnull;
	int			start;			/* of the packed value in Reader.fields */
	int			len;
	Mismatch   *mismatch;
} Pair;

static Mismatch *read_message(Reader *reader,
							  const ProtobufCMessageDescriptor *descriptor);

/* ---------- mismatches ---------- */

/* Returns NULL for NULL */
static Mismatch *
mismatch_new(const char *expected)
{
	Mismatch   *mismatch;

	if (expected == NULL)
		return NULL;
	mismatch = palloc(sizeof(Mismatch));
	mismatch->path = pstrdup("");
	mismatch->expected = pstrdup(expected);
	return mismatch;
}

static void
mismatch_set_path(Mismatch *mismatch, char *path)
{
	pfree(mismatch->path);
	mismatch->path = path;
}

static void
mismatch_free(Mismatch *mismatch)
{
	if (mismatch == NULL)
		return;
	pfree(mismatch->path);
	pfree(mismatch->expected);
	pfree(mismatch);
}

/* ---------- values ---------- */

/* Read the contents of {"base64": "..."} */
static Mismatch *
read_base64_object(Reader *reader, const ProtobufCFieldDescriptor *field)
{
	const char *expected = PBJSON_READABLE_BYTES;
	int			start = reader->fields.len;
	JsonbValue	name;

	while (json_cursor_next(&reader->cursor, &name))
	{
		bool		known = json_string_is(&name, "base64");
		JsonbValue	value;

		(void) json_cursor_next(&reader->cursor, &value);
		json_cursor_skip(&reader->cursor, &value);
		if (!known)
			continue;
		reader->fields.len = start;
		if (value.type == jbvString)
			expected = pbjson_pack_scalar(&reader->fields, field, &value,
										  PBJSON_WIRE);
		else
			expected = PBJSON_READABLE_BYTES;
	}
	return mismatch_new(expected);
}

/* Append one value of a field to reader->fields */
static Mismatch *
read_value(Reader *reader, const ProtobufCFieldDescriptor *field,
		   const JsonbValue *value)
{
	if (value->type == jbvNull)
		return mismatch_new("a value, not null");
	if (value->type == jbvObject && field->type == PROTOBUF_C_TYPE_MESSAGE)
	{
		Mismatch   *mismatch = read_message(reader, field->descriptor);

		pb_append_bytes(&reader->fields, field,
						bytes_of(reader->message.data, reader->message.len));
		return mismatch;
	}
	if (value->type == jbvObject && field->type == PROTOBUF_C_TYPE_BYTES &&
		reader->style == PBJSON_READABLE)
		return read_base64_object(reader, field);

	json_cursor_skip(&reader->cursor, value);
	return mismatch_new(pbjson_pack_scalar(&reader->fields, field, value,
										   reader->style));
}

static Mismatch *
read_repeated(Reader *reader, const ProtobufCFieldDescriptor *field,
			  const JsonbValue *value)
{
	JsonbValue	element;

	if (value->type != jbvArray)
	{
		json_cursor_skip(&reader->cursor, value);
		return mismatch_new("an array");
	}
	for (int i = 0; json_cursor_next(&reader->cursor, &element); i++)
	{
		Mismatch   *mismatch = read_value(reader, field, &element);

		if (mismatch != NULL)
		{
			json_cursor_skip(&reader->cursor, value);
			mismatch_set_path(mismatch, psprintf("[%d]%s", i, mismatch->path));
			return mismatch;
		}
	}
	return NULL;
}

/* ---------- objects ---------- */

/*
 * Is this the JSON name of the field: as in the .proto file, or in
 * lowerCamelCase?
 */
static bool
name_matches(const char *field_name, const char *name, int len)
{
	int			i = 0;
	bool		upper = false;

	if (strlen(field_name) == (size_t) len &&
		memcmp(field_name, name, len) == 0)
		return true;

	for (; *field_name != '\0'; field_name++)
	{
		if (*field_name == '_')
		{
			upper = true;
			continue;
		}
		if (i >= len ||
			name[i] != (upper ? pg_ascii_toupper((unsigned char) *field_name) :
						*field_name))
			return false;
		upper = false;
		i++;
	}
	return i == len;
}

/* The field with this JSON name; NULL if there is none */
static const ProtobufCFieldDescriptor *
find_field(const ProtobufCMessageDescriptor *descriptor, const JsonbValue *name)
{
	unsigned	i;

	for (i = 0; i < descriptor->n_fields; i++)
	{
		if (name_matches(descriptor->fields[i].name, name->val.string.val,
						 name->val.string.len))
			return &descriptor->fields[i];
	}
	return NULL;
}

/* Read the value of a pair whose name has been read */
static void
read_pair(Reader *reader, Pair *pair)
{
	JsonbValue	value;

	(void) json_cursor_next(&reader->cursor, &value);
	pair->isnull = value.type == jbvNull;
	pair->start = reader->fields.len;
	if (pair->field == NULL || pair->isnull)
		json_cursor_skip(&reader->cursor, &value);
	else if (pair->field->label == PROTOBUF_C_LABEL_REPEATED)
		pair->mismatch = read_repeated(reader, pair->field, &value);
	else
		pair->mismatch = read_value(reader, pair->field, &value);
	pair->len = reader->fields.len - pair->start;
}

/* The order of names in jsonb, so that text and jsonb give the same error */
static int
compare_names(const void *left, const void *right)
{
	const Pair *a = left;
	const Pair *b = right;

	if (a->name_len != b->name_len)
		return a->name_len - b->name_len;
	return strcmp(a->field->name, b->field->name);
}

/* Read the contents of an object; returns the number of pairs with a value */
static int
read_pairs(Reader *reader, const ProtobufCMessageDescriptor *descriptor,
		   Pair *pairs)
{
	int			npairs = 0;
	JsonbValue	name;

	while (json_cursor_next(&reader->cursor, &name))
	{
		Pair		pair = {0};

		pair.field = find_field(descriptor, &name);
		pair.name_len = name.val.string.len;
		read_pair(reader, &pair);
		if (pair.field == NULL)
			continue;
		for (int i = 0; i < npairs; i++)
		{
			if (compare_names(&pairs[i], &pair) == 0)
			{
				mismatch_free(pairs[i].mismatch);
				pairs[i] = pairs[--npairs];
				break;
			}
		}
		if (!pair.isnull)
			pairs[npairs++] = pair;
	}
	qsort(pairs, npairs, sizeof(Pair), compare_names);
	return npairs;
}

/* Is another field of the same oneof among the pairs? */
static bool
oneof_is_taken(const ProtobufCFieldDescriptor *field, const Pair *pairs,
			   int npairs)
{
	if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
		return false;
	for (int i = 0; i < npairs; i++)
	{
		if (pairs[i].field != field &&
			pairs[i].field->quantifier_offset == field->quantifier_offset)
			return true;
	}
	return false;
}

/* The first mismatch of an object, or NULL.  Frees the others. */
static Mismatch *
first_mismatch(const Pair *pairs, int npairs)
{
	for (int i = 0; i < npairs; i++)
	{
		const ProtobufCFieldDescriptor *field = pairs[i].field;
		Mismatch   *first = pairs[i].mismatch;

		if (oneof_is_taken(field, pairs, i))
		{
			mismatch_free(first);
			first = mismatch_new("the only field of its group in the object");
		}
		if (first == NULL)
			continue;
		for (int later = i + 1; later < npairs; later++)
			mismatch_free(pairs[later].mismatch);
		mismatch_set_path(first, psprintf(".%s%s", field->name, first->path));
		return first;
	}
	return NULL;
}

/* The order of fields in which protobuf-c packs; then the longer name first */
static int
compare_fields(const void *left, const void *right)
{
	const Pair *a = left;
	const Pair *b = right;

	if (a->field != b->field)
		return a->field->id < b->field->id ? -1 : 1;
	return b->name_len - a->name_len;
}

/* Fill reader->message.  If a field has both names, the longer one counts. */
static void
join_pairs(Reader *reader, Pair *pairs, int npairs)
{
	qsort(pairs, npairs, sizeof(Pair), compare_fields);
	resetStringInfo(&reader->message);
	for (int i = 0; i < npairs; i++)
	{
		if (i == 0 || pairs[i].field != pairs[i - 1].field)
			appendBinaryStringInfo(&reader->message,
								   reader->fields.data + pairs[i].start,
								   pairs[i].len);
	}
}

/* Read the contents of an object into reader->message */
static Mismatch *
read_message(Reader *reader, const ProtobufCMessageDescriptor *descriptor)
{
	int			start = reader->fields.len;
	Mismatch   *mismatch;
	Pair	   *pairs;
	int			npairs;

	check_stack_depth();
	if (++reader->depth > PB_MAX_DEPTH)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("request is nested too deeply"),
				 errdetail("The limit is %d levels of objects.",
						   PB_MAX_DEPTH)));

	/* a field has at most two names */
	pairs = palloc(sizeof(Pair) * 2 * descriptor->n_fields);
	npairs = read_pairs(reader, descriptor, pairs);
	mismatch = first_mismatch(pairs, npairs);
	join_pairs(reader, pairs, npairs);
	pfree(pairs);
	reader->fields.len = start;
	reader->depth--;
	return mismatch;
}

static ProtobufCBinaryData
read_request(const ProtobufCMessageDescriptor *descriptor, JsonCursor cursor,
			 PbJsonStyle style)
{
	Reader		reader = {.cursor = cursor, .style = style};
	Mismatch   *mismatch;
	JsonbValue	root;

	if (!json_cursor_next(&reader.cursor, &root) || root.type != jbvObject)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid request"),
				 errdetail("The request must be a JSON object.")));

	initStringInfo(&reader.fields);
	initStringInfo(&reader.message);
	mismatch = read_message(&reader, descriptor);
	if (mismatch != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid request"),
				 errdetail("The field \"%s\" must be %s.",
						   mismatch->path + strlen("."), mismatch->expected)));
	pfree(reader.fields.data);
	json_cursor_close(&reader.cursor);
	return bytes_of(reader.message.data, reader.message.len);
}

ProtobufCBinaryData
pbjson_pack_jsonb(const ProtobufCMessageDescriptor *descriptor, Jsonb *json,
				  PbJsonStyle style)
{
	return read_request(descriptor, json_cursor_of_jsonb(json), style);
}

ProtobufCBinaryData
pbjson_pack_text(const ProtobufCMessageDescriptor *descriptor,
				 const char *text, size_t len, PbJsonStyle style)
{
	if (!pbjson_is_text(text, len))
		ereport(ERROR,
				(errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE),
				 errmsg("request is not text in the database encoding")));
	return read_request(descriptor, json_cursor_of_text(text, len), style);
}

ProtobufCMessage *
pbjson_from_text(const ProtobufCMessageDescriptor *descriptor,
				 const char *text, size_t len, PbJsonStyle style)
{
	ProtobufCBinaryData packed = pbjson_pack_text(descriptor, text, len, style);
	ProtobufCMessage *message = pb_unpack(descriptor, packed.data, packed.len);

	if (message == NULL)
		elog(ERROR, "could not unpack a message that was read from JSON");
	pfree(packed.data);
	return message;
}
