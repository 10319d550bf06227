/*-------------------------------------------------------------------------
 *
 * protobuf.c
 *	  Writing and reading protobuf messages, without a schema.
 *
 * The generator shares the processors with the servers, so it reads only the
 * fields that it needs, in place.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/protobuf.c
 *
 *-------------------------------------------------------------------------
 */
#include <stdlib.h>
#include <string.h>

#include "load.h"
#include "protobuf.h"

#define VARINT			0
#define DELIMITED		2
#define MAX_VARINT_SIZE 10

void
append(Bytes *bytes, const void *data, size_t len)
{
	if (len == 0)
		return;
	if (bytes->len + len > bytes->size)
	{
		size_t		size = (bytes->len + len) * 2 + 512;
		char	   *larger = realloc(bytes->data, size);

		if (larger == NULL)
			fail("memory", "none left");
		bytes->data = larger;
		bytes->size = size;
	}
	memcpy(bytes->data + bytes->len, data, len);
	bytes->len += len;
}

static size_t
encode_varint(uint8_t *to, uint64_t value)
{
	size_t		n = 0;

	for (; value > 127; value >>= 7)
		to[n++] = (value & 127) | 128;
	to[n++] = value;
	return n;
}

static void
append_varint(Bytes *bytes, uint64_t value)
{
	uint8_t		varint[MAX_VARINT_SIZE];

	append(bytes, varint, encode_varint(varint, value));
}

void
add_number(Bytes *message, int field, uint64_t value)
{
	append_varint(message, field << 3 | VARINT);
	append_varint(message, value);
}

void
add_bytes(Bytes *message, int field, const void *data, size_t len)
{
	append_varint(message, field << 3 | DELIMITED);
	append_varint(message, len);
	append(message, data, len);
}

void
add_text(Bytes *message, int field, const char *text)
{
	add_bytes(message, field, text, strlen(text));
}

/* The fields key and range_end of a range or a watch */
void
add_prefix(Bytes *message, const char *prefix)
{
	add_text(message, 1, prefix);
	add_text(message, 2, prefix);
	message->data[message->len - 1]++;
}

size_t
begin_field(Bytes *message, int field)
{
	append_varint(message, field << 3 | DELIMITED);
	return message->len;
}

void
end_field(Bytes *message, size_t start)
{
	uint8_t		varint[MAX_VARINT_SIZE];
	size_t		len = message->len - start;
	size_t		n = encode_varint(varint, len);

	append(message, varint, n);
	memmove(message->data + start + n, message->data + start, len);
	memcpy(message->data + start, varint, n);
}

static uint64_t
read_varint(Slice *rest)
{
	uint64_t	value = 0;

	for (int shift = 0; rest->len > 0 && shift < 64; shift += 7)
	{
		uint8_t		byte = *rest->data++;

		rest->len--;
		value |= (uint64_t) (byte & 127) << shift;
		if (byte < 128)
			return value;
	}
	fail("answer", "not a protobuf message");
}

/* Read on to the end of a field.  Its bytes, if any, end where rest begins. */
static bool
seek(Slice *rest, int field, int type, uint64_t *value)
{
	while (rest->len > 0)
	{
		uint64_t	tag = read_varint(rest);

		*value = read_varint(rest);
		if ((tag & 7) == DELIMITED && *value <= rest->len)
		{
			rest->data += *value;
			rest->len -= *value;
		}
		else if ((tag & 7) != VARINT)
			fail("answer", "not a protobuf message");
		if (tag == (uint64_t) (field << 3 | type))
			return true;
	}
	return false;
}

uint64_t
number_of(Slice message, int field)
{
	uint64_t	value;

	return seek(&message, field, VARINT, &value) ? value : 0;
}

/* Take the next element of a repeated field. */
bool
next_of(Slice *rest, int field, Slice *found)
{
	uint64_t	len;

	if (!seek(rest, field, DELIMITED, &len))
		return false;
	*found = (Slice) {rest->data - len, len};
	return true;
}

Slice
bytes_of(Slice message, int field)
{
	Slice		found = {NULL, 0};

	next_of(&message, field, &found);
	return found;
}
