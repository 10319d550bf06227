/*-------------------------------------------------------------------------
 *
 * pbjson.h
 *	  Convert protobuf messages to JSON and back.
 * The conversion is generic: it uses the descriptors that protoc-c generates.
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/pbjson.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PBJSON_H
#define PGQ_PBJSON_H

#include "lib/stringinfo.h"
#include "utils/jsonb.h"

#include <protobuf-c/protobuf-c.h>

/* Up to here a double, and so every parser of JSON, holds all integers */
#define MAX_EXACT_DOUBLE	((INT64CONST(1) << 53) - 1)

/* How bytes and integers are written */
typedef enum PbJsonStyle
{
	/*
	 * The JSON mapping of protobuf, as etcd's gateway uses it: bytes in
	 * base64, 64-bit integers as strings.
	 */
	PBJSON_WIRE,

	/*
	 * For people: bytes as a string if they are valid text in the database
	 * encoding, otherwise as {"base64": "..."}; integers as numbers.
	 */
	PBJSON_READABLE
} PbJsonStyle;

/*
 * Append a message as JSON in the database encoding.  Fields have their names
 * from the .proto file.  Fields with their default value are omitted.
 */
extern void pbjson_append(StringInfo buf, const ProtobufCMessage *message,
						  PbJsonStyle style);

/*
 * Convert a packed message to the same text as pbjson_append() with
 * PBJSON_WIRE, in steps, for a process that must not block for long.
 *
 * The packed message is in two parts, each of which consists of whole fields.
 * Both must stay until the end.  The state is palloc'd.
 */
typedef struct PbJsonSteps PbJsonSteps;

extern PbJsonSteps *
pbjson_steps_begin(const ProtobufCMessageDescriptor *descriptor,
				   const void *head, size_t head_len,
				   const void *body, size_t body_len);

/*
 * Append about len bytes of the text, and up to 16 kB more.  Returns true at
 * its end, after which there must be no further call.
 */
extern bool pbjson_step(PbJsonSteps *steps, StringInfo buf, int len);

/* Convert a message to jsonb; the result is palloc'd */
extern Jsonb *pbjson_to_jsonb(const ProtobufCMessage *message,
							  PbJsonStyle style);

/*
 * Convert a JSON object to a packed message, which is palloc'd.
 *
 * Field names may be as in the .proto file or in lowerCamelCase.  Unknown
 * fields are ignored.  null stands for the default value.  64-bit integers may
 * be strings or numbers, enum values names or numbers.  The style determines
 * the form of bytes.
 *
 * ERROR 22023 if a value does not fit its field; the detail names the field.
 */
extern ProtobufCBinaryData
pbjson_pack_jsonb(const ProtobufCMessageDescriptor *descriptor, Jsonb *json,
				  PbJsonStyle style);

/*
 * The same for JSON text, which need not end in a NUL byte; ERROR 22P02 if it
 * is not valid JSON
 */
extern ProtobufCBinaryData
pbjson_pack_text(const ProtobufCMessageDescriptor *descriptor,
				 const char *text, size_t len, PbJsonStyle style);

/*
 * The same, but also unpacks the message.  That can take a hundred times the
 * memory of the text, so a client's values must have been counted before.
 */
extern ProtobufCMessage *
pbjson_from_text(const ProtobufCMessageDescriptor *descriptor,
				 const char *text, size_t len, PbJsonStyle style);

/* Append bytes as PBJSON_READABLE writes them */
extern void pbjson_append_bytes(StringInfo buf, const void *data, size_t len);

/* Append a number, or a string of its digits if a double cannot hold it */
extern void pbjson_append_exact(StringInfo buf, int64 number);

/* Are the bytes valid text in the database encoding, without NUL bytes? */
extern bool pbjson_is_text(const void *data, size_t len);

/*
 * Parse bytes as jsonb.  Returns NULL if they are not valid JSON or do not fit
 * into jsonb.  Never raises an error for the contents.
 */
extern Jsonb *json_try_parse(const char *text, size_t len);

#endif							/* PGQ_PBJSON_H */
