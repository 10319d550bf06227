/*-------------------------------------------------------------------------
 *
 * protobuf.h
 *	  Writing and reading protobuf messages, without a schema.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/protobuf.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PROTOBUF_H
#define PROTOBUF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A buffer that grows */
typedef struct Bytes
{
	char	   *data;
	size_t		len;
	size_t		size;
} Bytes;

/* A part of a message; data is NULL for a field that is missing */
typedef struct Slice
{
	const char *data;
	size_t		len;
} Slice;

extern void append(Bytes *bytes, const void *data, size_t len);
extern void add_number(Bytes *message, int field, uint64_t value);
extern void add_bytes(Bytes *message, int field, const void *data, size_t len);
extern void add_text(Bytes *message, int field, const char *text);
extern void add_prefix(Bytes *message, const char *prefix);

/* What is added between these two calls is a message in this field. */
extern size_t begin_field(Bytes *message, int field);
extern void end_field(Bytes *message, size_t start);

extern uint64_t number_of(Slice message, int field);
extern Slice bytes_of(Slice message, int field);
extern bool next_of(Slice *rest, int field, Slice *found);

#endif							/* PROTOBUF_H */
