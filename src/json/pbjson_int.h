/*-------------------------------------------------------------------------
 *
 * pbjson_int.h
 *	  Shared by the files that convert messages.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/pbjson_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PBJSON_INT_H
#define PGQ_PBJSON_INT_H

#include "pbjson.h"
#include "util/bytes.h"

/* Size of an element in the array of a repeated field, in bytes */
extern size_t pbjson_element_size(ProtobufCType type);

/* Is the field set to a value that must be written? */
extern bool pbjson_is_present(const ProtobufCMessage *message,
							  const ProtobufCFieldDescriptor *field);

/* Append the value at "value", according to the field's type */
extern void pbjson_append_value(StringInfo buf,
								const ProtobufCFieldDescriptor *field,
								const void *value, PbJsonStyle style);

/* What bytes must be in the style PBJSON_READABLE, for errors */
#define PBJSON_READABLE_BYTES	"a string or {\"base64\": \"...\"}"

/*
 * Append a JSON scalar to a packed message, and return NULL.  For any value
 * that does not fit the field, returns what it must be, such as "a string".
 * That text is valid until the next call.
 */
extern const char *pbjson_pack_scalar(StringInfo buf,
									  const ProtobufCFieldDescriptor *field,
									  const JsonbValue *value,
									  PbJsonStyle style);

static inline bool
json_string_is(const JsonbValue *value, const char *string)
{
	return value->type == jbvString &&
		bytes_are(value->val.string.val, value->val.string.len, string);
}

#endif							/* PGQ_PBJSON_INT_H */
