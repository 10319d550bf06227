/*-------------------------------------------------------------------------
 *
 * bytes.h
 *	  Byte strings and varints.
 *
 * The type of a byte string is protobuf-c's ProtobufCBinaryData, because keys
 * and values arrive in messages and leave in messages.  It does not own its
 * bytes, and an empty one may have a null pointer.  Bytes that lie in a page or
 * in a buffer are compared there, by pointer and length.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/bytes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BYTES_H
#define PGQ_BYTES_H

#include <protobuf-c/protobuf-c.h>

#include "fmgr.h"

#include "compat.h"

/* These three point to the bytes of their argument */
static inline ProtobufCBinaryData
bytes_of(const void *data, size_t len)
{
	return (ProtobufCBinaryData) {len, (uint8_t *) data};
}

static inline ProtobufCBinaryData
bytes_of_string(const char *string)
{
	return bytes_of(string, strlen(string));
}

/* Of a text or a bytea */
static inline ProtobufCBinaryData
bytes_of_datum(Datum datum)
{
	bytea	   *value = DatumGetByteaPP(datum);

	return bytes_of(VARDATA_ANY(value), VARSIZE_ANY_EXHDR(value));
}

/* A copy as a bytea, or as a text whose encoding the caller has checked */
static inline Datum
bytes_datum(const void *data, size_t len)
{
	bytea	   *copy = palloc(VARHDRSZ + len);

	SET_VARSIZE(copy, VARHDRSZ + len);
	memcpy(VARDATA(copy), data, len);
	return PointerGetDatum(copy);
}

/* A copy of any size, followed by a zero byte that its length does not count */
static inline ProtobufCBinaryData
bytes_copy_in(MemoryContext context, ProtobufCBinaryData bytes)
{
	uint8	   *copy = MemoryContextAllocHuge(context, bytes.len + 1);

	memcpy(copy, bytes.data, bytes.len);
	copy[bytes.len] = '\0';
	return bytes_of(copy, bytes.len);
}

static inline ProtobufCBinaryData
bytes_copy(const void *data, size_t len)
{
	return bytes_copy_in(CurrentMemoryContext, bytes_of(data, len));
}

/* A new string: head, then len bytes of tail */
static inline ProtobufCBinaryData
bytes_concat(ProtobufCBinaryData head, const void *tail, size_t len)
{
	uint8	   *both = palloc(head.len + len);

	memcpy(both, head.data, head.len);
	memcpy(both + head.len, tail, len);
	return bytes_of(both, head.len + len);
}

/*
 * The order of keys: a string sorts before any longer one that begins with it
 */
static inline int
bytes_compare(const void *a, size_t a_len, const void *b, size_t b_len)
{
	int			cmp = memcmp(a, b, Min(a_len, b_len));

	if (cmp != 0)
		return cmp;
	return a_len < b_len ? -1 : a_len > b_len ? 1 : 0;
}

static inline int
bytes_order(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return bytes_compare(a.data, a.len, b.data, b.len);
}

static inline bool
bytes_equal(const void *a, size_t a_len, const void *b, size_t b_len)
{
	return a_len == b_len && memcmp(a, b, a_len) == 0;
}

static inline bool
bytes_have_prefix(ProtobufCBinaryData bytes, ProtobufCBinaryData prefix)
{
	return bytes_equal(bytes.data, Min(bytes.len, prefix.len), prefix.data,
					   prefix.len);
}

static inline bool
bytes_same(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return bytes_equal(a.data, a.len, b.data, b.len);
}

static inline bool
bytes_are(const void *data, size_t len, const char *string)
{
	return bytes_equal(data, len, string, strlen(string));
}

static inline bool
bytes_begin_with(const void *data, size_t len, const char *prefix)
{
	return len >= strlen(prefix) && memcmp(data, prefix, strlen(prefix)) == 0;
}

/* Write a varint of protobuf, which has at most 10 bytes; returns its length */
static inline size_t
varint_put(void *to, uint64 value)
{
	uint8	   *bytes = to;
	size_t		n = 0;

	for (; value >= 0x80; value >>= 7)
		bytes[n++] = (uint8) (value | 0x80);
	bytes[n++] = (uint8) value;
	return n;
}

/*
 * Read a varint that must end before end.  Returns what follows it, or NULL if
 * it is truncated or too long.
 */
static inline const void *
varint_get(const void *from, const void *end, uint64 *value)
{
	const uint8 *p = from;
	uint64		result = 0;

	for (int shift = 0; shift < 64 && p < (const uint8 *) end; shift += 7)
	{
		result |= (uint64) (*p & 0x7f) << shift;
		if (*p++ < 0x80)
		{
			*value = result;
			return p;
		}
	}
	return NULL;
}

#endif							/* PGQ_BYTES_H */
