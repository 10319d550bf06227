/*-------------------------------------------------------------------------
 *
 * pbmem.h
 *	  Protocol buffer messages in PostgreSQL's memory contexts.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/pbmem.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PBMEM_H
#define PGQ_PBMEM_H

#include <protobuf-c/protobuf-c.h>

/*
 * Maximum nesting of messages that pb_unpack() accepts, including the
 * outermost one.  A transaction nested STORE_MAX_TXN_DEPTH deep needs two
 * levels for each transaction, and a few more around it.
 */
#define PB_MAX_DEPTH		300

/* Allocates in the current memory context at the time of each call */
extern ProtobufCAllocator pb_allocator;

/*
 * Decode a message from untrusted bytes into the current memory context.
 * Returns NULL if the bytes are not such a message, or nest deeper than
 * PB_MAX_DEPTH; memory of a partly decoded message is then left to the
 * context.  Raises an ERROR only when out of memory.
 */
extern ProtobufCMessage *pb_unpack(const ProtobufCMessageDescriptor *descriptor,
								   const void *data, size_t len);

/*
 * Like pb_unpack(), but drops the fields that this version does not know.  Use
 * it for all bytes of a client that are packed again, for the log or the store.
 * protobuf-c accepts some unknown fields that it cannot read once it has packed
 * them.  Others could have a meaning for a later version, and so make the
 * members differ.
 */
extern ProtobufCMessage *
pb_unpack_known(const ProtobufCMessageDescriptor *descriptor, const void *data,
				size_t len);

/*
 * Does a packed message have more than max fields, on all levels together?
 * Each takes time and memory to decode, however short it is.  Also returns true
 * for some bytes that are not a message.
 */
extern bool pb_fields_exceed(const ProtobufCMessageDescriptor *descriptor,
							 const void *data, size_t len, size_t max);

/*
 * Are all strings of a packed message free of zero bytes?  Decoded, they would
 * end there.  Also returns false for some bytes that are not a message.
 */
extern bool pb_strings_are_whole(const ProtobufCMessageDescriptor *descriptor,
								 const void *data, size_t len);

/*
 * The number of messages of one type within a packed message, on all levels.
 * Needs no memory.  Counts only up to a place that pb_unpack() would refuse.
 */
extern size_t pb_count(const ProtobufCMessageDescriptor *descriptor,
					   ProtobufCBinaryData packed,
					   const ProtobufCMessageDescriptor *type);

/*
 * Does a packed message nest deeper than PB_MAX_DEPTH?  Also returns true for
 * some bytes that are not a message.
 */
extern bool pb_is_too_deep(const ProtobufCMessageDescriptor *descriptor,
						   ProtobufCBinaryData packed);

/* Encode a message into palloc'd memory of the current context */
extern char *pb_pack(const ProtobufCMessage *message, size_t *len);

#endif							/* PGQ_PBMEM_H */
