/*-------------------------------------------------------------------------
 *
 * pbwire.h
 *	  Write a packed protobuf message field by field.
 *
 * protobuf-c packs only a complete tree of structs, which can take fifty times
 * the memory of the packed message.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/pbwire.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PBWIRE_H
#define PGQ_PBWIRE_H

#include "lib/stringinfo.h"

#include "util/bytes.h"

/* Wire types in the encoding of protocol buffers */
#define WIRE_VARINT		0
#define WIRE_FIXED64	1
#define WIRE_BYTES		2
#define WIRE_FIXED32	5

static inline void
pb_append_varint(StringInfo buf, uint64 value)
{
	char		bytes[10];

	appendBinaryStringInfo(buf, bytes, (int) varint_put(bytes, value));
}

static inline void
pb_append_tag(StringInfo buf, const ProtobufCFieldDescriptor *field,
			  int wire_type)
{
	pb_append_varint(buf, ((uint64) field->id << 3) | wire_type);
}

/* Append a field whose value is bytes, a string or a packed message */
static inline void
pb_append_bytes(StringInfo buf, const ProtobufCFieldDescriptor *field,
				ProtobufCBinaryData value)
{
	pb_append_tag(buf, field, WIRE_BYTES);
	pb_append_varint(buf, value.len);
	appendBinaryStringInfo(buf, (const char *) value.data, (int) value.len);
}

#endif							/* PGQ_PBWIRE_H */
