/*-------------------------------------------------------------------------
 *
 * pbmem.c
 *	  Protocol buffer messages in PostgreSQL's memory contexts.
 *
 * protobuf-c gets its memory from an allocator that uses palloc.  So when an
 * ERROR is raised, a half-decoded message is freed with its memory context,
 * and no code has to call the free functions.
 *
 * The decoder recurses once for each level of nesting, and each level needs
 * about a kilobyte of stack.  In the encoded message a level needs as little
 * as two bytes, so a request of normal size could overflow the stack.
 * Therefore the nesting is measured first, without recursion.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/pbmem.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "util/bytes.h"
#include "util/pbmem.h"
#include "util/pbwire.h"

static void *
pb_alloc(void *allocator_data, size_t size)
{
	return MemoryContextAllocHuge(CurrentMemoryContext, size);
}

static void
pb_free(void *allocator_data, void *pointer)
{
	if (pointer != NULL)
		pfree(pointer);
}

ProtobufCAllocator pb_allocator = {pb_alloc, pb_free, NULL};

/* What is_bounded() checks, on all levels of a message together */
typedef struct Bounds
{
	size_t		max_fields;
	bool		c_strings;		/* no string contains a zero byte */
	const ProtobufCMessageDescriptor *counted;	/* a type, or NULL */
	size_t		count;			/* result: nested messages of that type */
} Bounds;

/*
 * Is the message within the bounds, and its nesting at most PB_MAX_DEPTH?  Also
 * returns false for some bytes that are not a message; the decoder finds all
 * other errors.
 */
static bool
is_bounded(const ProtobufCMessageDescriptor *descriptor,
		   const uint8 *data, size_t len, Bounds *bounds)
{
	size_t		fields = 0;
	const ProtobufCMessageDescriptor *descriptors[PB_MAX_DEPTH];
	const uint8 *ends[PB_MAX_DEPTH];
	const uint8 *p = data;
	int			depth = 0;

	descriptors[0] = descriptor;
	ends[0] = data + len;

	for (;;)
	{
		uint64		tag;
		uint64		size;

		while (p == ends[depth])
		{
			if (depth == 0)
				return true;
			depth--;
		}

		if (++fields > bounds->max_fields ||
			(p = varint_get(p, ends[depth], &tag)) == NULL)
			return false;

		switch (tag & 7)
		{
			case WIRE_VARINT:
				if ((p = varint_get(p, ends[depth], &size)) == NULL)
					return false;
				break;
			case WIRE_FIXED64:
				if (ends[depth] - p < 8)
					return false;
				p += 8;
				break;
			case WIRE_FIXED32:
				if (ends[depth] - p < 4)
					return false;
				p += 4;
				break;
			case WIRE_BYTES:
				{
					const ProtobufCFieldDescriptor *field;

					if ((p = varint_get(p, ends[depth], &size)) == NULL ||
						size > (uint64) (ends[depth] - p))
						return false;
					field = (tag >> 3) > PG_UINT32_MAX ? NULL :
						protobuf_c_message_descriptor_get_field(descriptors[depth],
																(unsigned) (tag >> 3));
					if (bounds->c_strings && field != NULL &&
						field->type == PROTOBUF_C_TYPE_STRING &&
						memchr(p, '\0', size) != NULL)
						return false;
					if (field == NULL || field->type != PROTOBUF_C_TYPE_MESSAGE)
					{
						p += size;
						break;
					}
					if (depth + 1 >= PB_MAX_DEPTH)
						return false;
					if (field->descriptor == bounds->counted)
						bounds->count++;
					depth++;
					descriptors[depth] =
						(const ProtobufCMessageDescriptor *) field->descriptor;
					ends[depth] = p + size;
					break;
				}
			default:
				return false;
		}
	}
}

ProtobufCMessage *
pb_unpack(const ProtobufCMessageDescriptor *descriptor, const void *data,
		  size_t len)
{
	if (pb_is_too_deep(descriptor, bytes_of(data, len)))
		return NULL;

	return protobuf_c_message_unpack(descriptor, &pb_allocator, len,
									 (const uint8 *) data);
}

/* The depth of the recursion is bounded by pb_unpack(). */
static void
drop_unknown_fields(ProtobufCMessage *message)
{
	char	   *base = (char *) message;
	unsigned	i;

	message->n_unknown_fields = 0;
	message->unknown_fields = NULL;
	for (i = 0; i < message->descriptor->n_fields; i++)
	{
		const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
		void	   *quantifier = base + field->quantifier_offset;
		void	   *value = base + field->offset;
		size_t		k;

		if (field->type != PROTOBUF_C_TYPE_MESSAGE ||
			((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
			 *(uint32 *) quantifier != field->id))
			continue;
		if (field->label == PROTOBUF_C_LABEL_REPEATED)
		{
			for (k = 0; k < *(size_t *) quantifier; k++)
				drop_unknown_fields((*(ProtobufCMessage ***) value)[k]);
		}
		else if (*(ProtobufCMessage **) value != NULL)
			drop_unknown_fields(*(ProtobufCMessage **) value);
	}
}

ProtobufCMessage *
pb_unpack_known(const ProtobufCMessageDescriptor *descriptor, const void *data,
				size_t len)
{
	ProtobufCMessage *message = pb_unpack(descriptor, data, len);

	if (message != NULL)
		drop_unknown_fields(message);
	return message;
}

bool
pb_fields_exceed(const ProtobufCMessageDescriptor *descriptor,
				 const void *data, size_t len, size_t max)
{
	Bounds		bounds = {.max_fields = max};

	/* a field has at least two bytes */
	return len / 2 > max &&
		!is_bounded(descriptor, (const uint8 *) data, len, &bounds);
}

bool
pb_strings_are_whole(const ProtobufCMessageDescriptor *descriptor,
					 const void *data, size_t len)
{
	Bounds		bounds = {.max_fields = SIZE_MAX, .c_strings = true};

	return is_bounded(descriptor, (const uint8 *) data, len, &bounds);
}

size_t
pb_count(const ProtobufCMessageDescriptor *descriptor,
		 ProtobufCBinaryData packed, const ProtobufCMessageDescriptor *type)
{
	Bounds		bounds = {.max_fields = SIZE_MAX, .counted = type};

	(void) is_bounded(descriptor, packed.data, packed.len, &bounds);
	return bounds.count;
}

bool
pb_is_too_deep(const ProtobufCMessageDescriptor *descriptor,
			   ProtobufCBinaryData packed)
{
	Bounds		bounds = {.max_fields = SIZE_MAX};

	/* each level needs at least two bytes */
	return packed.len >= 2 * PB_MAX_DEPTH &&
		!is_bounded(descriptor, packed.data, packed.len, &bounds);
}

char *
pb_pack(const ProtobufCMessage *message, size_t *len)
{
	size_t		size = protobuf_c_message_get_packed_size(message);
	char	   *buffer = MemoryContextAllocHuge(CurrentMemoryContext,
												Max(size, 1));

	*len = protobuf_c_message_pack(message, (uint8 *) buffer);
	return buffer;
}
