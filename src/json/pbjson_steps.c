/*-------------------------------------------------------------------------
 *
 * pbjson_steps.c
 *	  Convert a packed protobuf message to JSON in steps.
 *
 * The text is the same as that of pbjson_append().  The packed bytes are read
 * in their order, so the message is never unpacked, and a step may end after
 * any field, and within the value of a field of type bytes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/pbjson_steps.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "base64.h"
#include "pbjson.h"
#include "pbjson_int.h"

#include "util/bytes.h"

/* Bytes that are written in base64 at a time; a multiple of three */
#define BYTES_PIECE		(3 * 4096)

/* Wire types of protobuf */
#define WIRE_VARINT		0
#define WIRE_64BIT		1
#define WIRE_BYTES		2
#define WIRE_32BIT		5

/* A message that is being written */
typedef struct Level
{
	const ProtobufCMessageDescriptor *descriptor;
	const uint8 *end;
	/* the repeated field whose array is open, or NULL */
	const ProtobufCFieldDescriptor *array;
	bool		any;			/* a field has been written */
} Level;

struct PbJsonSteps
{
	const uint8 *at;
	/* the second part of the outermost message */
	const uint8 *more;
	size_t		more_len;
	/* what is left of a value of type bytes; NULL if none is open */
	const uint8 *bytes_end;

	Level	   *levels;
	int			depth;
	int			max_depth;
};

/* ----------------------------------------------------------------
 *	Reading
 * ----------------------------------------------------------------
 */

static const uint8 *
end_of(const PbJsonSteps *steps)
{
	return steps->levels[steps->depth - 1].end;
}

static void
refuse(void)
{
	elog(ERROR, "a packed message is not valid");
}

static uint64
take_varint(PbJsonSteps *steps)
{
	uint64		value = 0;

	steps->at = varint_get(steps->at, end_of(steps), &value);
	if (steps->at == NULL)
		refuse();
	return value;
}

/* Returns the next len bytes and steps over them */
static const uint8 *
take_bytes(PbJsonSteps *steps, uint64 len)
{
	const uint8 *bytes = steps->at;

	if (len > (uint64) (end_of(steps) - bytes))
		refuse();
	steps->at += len;
	return bytes;
}

static void
skip_value(PbJsonSteps *steps, int wire_type)
{
	if (wire_type == WIRE_VARINT)
		(void) take_varint(steps);
	else if (wire_type == WIRE_64BIT)
		(void) take_bytes(steps, 8);
	else if (wire_type == WIRE_32BIT)
		(void) take_bytes(steps, 4);
	else if (wire_type == WIRE_BYTES)
		(void) take_bytes(steps, take_varint(steps));
	else
		refuse();
}

/* ----------------------------------------------------------------
 *	Writing
 * ----------------------------------------------------------------
 */

static void
open_message(PbJsonSteps *steps, StringInfo buf,
			 const ProtobufCMessageDescriptor *descriptor, const uint8 *end)
{
	Level	   *level;

	if (steps->depth == steps->max_depth)
	{
		steps->max_depth *= 2;
		steps->levels = repalloc(steps->levels,
								 steps->max_depth * sizeof(Level));
	}
	level = &steps->levels[steps->depth++];
	level->descriptor = descriptor;
	level->end = end;
	level->array = NULL;
	level->any = false;
	appendStringInfoChar(buf, '{');
}

/* Write a number, a truth value or a name */
static void
write_scalar(PbJsonSteps *steps, StringInfo buf,
			 const ProtobufCFieldDescriptor *field)
{
	union
	{
		uint32		u32;
		uint64		u64;
		int			value;
		protobuf_c_boolean boolean;
	}			scalar;

	switch (field->type)
	{
		case PROTOBUF_C_TYPE_SFIXED32:
		case PROTOBUF_C_TYPE_FIXED32:
		case PROTOBUF_C_TYPE_FLOAT:
			memcpy(&scalar.u32, take_bytes(steps, 4), 4);
			break;
		case PROTOBUF_C_TYPE_SFIXED64:
		case PROTOBUF_C_TYPE_FIXED64:
		case PROTOBUF_C_TYPE_DOUBLE:
			memcpy(&scalar.u64, take_bytes(steps, 8), 8);
			break;
		case PROTOBUF_C_TYPE_SINT32:
			scalar.u32 = (uint32) take_varint(steps);
			scalar.u32 = (scalar.u32 >> 1) ^ -(scalar.u32 & 1);
			break;
		case PROTOBUF_C_TYPE_SINT64:
			scalar.u64 = take_varint(steps);
			scalar.u64 = (scalar.u64 >> 1) ^ -(scalar.u64 & 1);
			break;
		case PROTOBUF_C_TYPE_BOOL:
			scalar.boolean = take_varint(steps) != 0;
			break;
		case PROTOBUF_C_TYPE_ENUM:
			scalar.value = (int) take_varint(steps);
			break;
		case PROTOBUF_C_TYPE_INT32:
		case PROTOBUF_C_TYPE_UINT32:
			scalar.u32 = (uint32) take_varint(steps);
			break;
		default:
			scalar.u64 = take_varint(steps);
			break;
	}
	pbjson_append_value(buf, field, &scalar, PBJSON_WIRE);
}

static void
write_value(PbJsonSteps *steps, StringInfo buf,
			const ProtobufCFieldDescriptor *field)
{
	const uint8 *bytes;
	uint64		len;

	if (field->type != PROTOBUF_C_TYPE_MESSAGE &&
		field->type != PROTOBUF_C_TYPE_BYTES &&
		field->type != PROTOBUF_C_TYPE_STRING)
	{
		write_scalar(steps, buf, field);
		return;
	}
	len = take_varint(steps);
	bytes = take_bytes(steps, len);
	if (field->type == PROTOBUF_C_TYPE_STRING)
	{
		char	   *text = pnstrdup((const char *) bytes, len);

		pbjson_append_value(buf, field, &text, PBJSON_WIRE);
		pfree(text);
		return;
	}
	steps->at = bytes;
	if (field->type == PROTOBUF_C_TYPE_MESSAGE)
		open_message(steps, buf, field->descriptor, bytes + len);
	else
	{
		appendStringInfoChar(buf, '"');
		steps->bytes_end = bytes + len;
	}
}

/* Write the next part of a value of type bytes */
static void
write_bytes(PbJsonSteps *steps, StringInfo buf)
{
	size_t		left = steps->bytes_end - steps->at;
	size_t		n = Min(left, BYTES_PIECE);

	base64_append(buf, steps->at, n);
	steps->at += n;
	if (n < left)
		return;
	appendStringInfoChar(buf, '"');
	steps->bytes_end = NULL;
}

static void
close_array(Level *level, StringInfo buf)
{
	if (level->array != NULL)
		appendStringInfoChar(buf, ']');
	level->array = NULL;
}

static void
write_field(PbJsonSteps *steps, StringInfo buf)
{
	Level	   *level = &steps->levels[steps->depth - 1];
	uint64		tag = take_varint(steps);
	int			wire_type = tag & 7;
	const ProtobufCFieldDescriptor *field;

	field = protobuf_c_message_descriptor_get_field(level->descriptor,
													(unsigned) (tag >> 3));
	if (field == NULL)
	{
		skip_value(steps, wire_type);
		return;
	}
	if (level->array == field)
		appendStringInfoChar(buf, ',');
	else
	{
		close_array(level, buf);
		if (level->any)
			appendStringInfoChar(buf, ',');
		level->any = true;
		appendStringInfoChar(buf, '"');
		appendStringInfoString(buf, field->name);
		appendStringInfoString(buf, "\":");
		if (field->label == PROTOBUF_C_LABEL_REPEATED)
		{
			level->array = field;
			appendStringInfoChar(buf, '[');
		}
	}

	if (wire_type == WIRE_BYTES && field->label == PROTOBUF_C_LABEL_REPEATED &&
		field->type != PROTOBUF_C_TYPE_MESSAGE &&
		field->type != PROTOBUF_C_TYPE_BYTES &&
		field->type != PROTOBUF_C_TYPE_STRING)
	{
		/* all numbers of the array in one piece */
		uint64		len = take_varint(steps);
		const uint8 *bytes = take_bytes(steps, len);
		const uint8 *end = bytes + len;

		steps->at = bytes;
		while (steps->at < end)
		{
			if (steps->at > bytes)
				appendStringInfoChar(buf, ',');
			write_scalar(steps, buf, field);
		}
	}
	else
		write_value(steps, buf, field);
}

/* ----------------------------------------------------------------
 *	Steps
 * ----------------------------------------------------------------
 */

PbJsonSteps *
pbjson_steps_begin(const ProtobufCMessageDescriptor *descriptor,
				   const void *head, size_t head_len,
				   const void *body, size_t body_len)
{
	PbJsonSteps *steps = palloc0(sizeof(PbJsonSteps));

	steps->at = head;
	steps->more = body;
	steps->more_len = body_len;
	steps->max_depth = 8;
	steps->levels = palloc0(steps->max_depth * sizeof(Level));
	/* pbjson_step() writes the opening brace */
	steps->levels[0].descriptor = descriptor;
	steps->levels[0].end = steps->at + head_len;
	return steps;
}

bool
pbjson_step(PbJsonSteps *steps, StringInfo buf, int len)
{
	int			until = buf->len + len;

	if (steps->depth == 0)
		open_message(steps, buf, steps->levels[0].descriptor,
					 steps->levels[0].end);
	while (buf->len < until)
	{
		Level	   *level = &steps->levels[steps->depth - 1];

		if (steps->bytes_end != NULL)
			write_bytes(steps, buf);
		else if (steps->at < level->end)
			write_field(steps, buf);
		else if (steps->depth == 1 && steps->more_len > 0)
		{
			steps->at = steps->more;
			level->end = steps->more + steps->more_len;
			steps->more_len = 0;
		}
		else
		{
			close_array(level, buf);
			appendStringInfoChar(buf, '}');
			if (--steps->depth == 0)
				return true;
		}
	}
	return false;
}
