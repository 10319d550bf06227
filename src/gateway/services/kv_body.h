/*-------------------------------------------------------------------------
 *
 * kv_body.h
 *	  A packed response that grows while keys are read.
 *
 * Keys are packed into the response as they are read, so the result is in
 * memory only once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/kv_body.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_KV_BODY_H
#define PGQ_GATEWAY_KV_BODY_H

#include "etcdserverpb.pb-c.h"
#include "gateway/call/call.h"
#include "gateway/call/errors.h"
#include "store/read/range.h"

/* Largest size of a tag and a varint */
#define FIELD_HEAD_MAX			11

/* Tags: field number and wire type */
#define KV_TAG_SUCCEEDED		0x10	/* TxnResponse.succeeded */
#define KV_TAG_RESPONSES		0x1a	/* TxnResponse.responses */

typedef struct KvBody
{
	Call	   *call;			/* for which the memory is held */
	size_t		max;			/* largest size, in bytes */
	SharedBytes *bytes;			/* its len is the allocated size */
	size_t		used;
	/* NULL, or why the body could not take everything */
	const CallError *failed;
} KvBody;

/*
 * Add to the body.  If that is not possible, these functions set "failed" and
 * return false.
 */
extern bool kv_body_add(KvBody *body, const void *bytes, size_t len);
extern bool kv_body_add_kv(KvBody *body, const Mvccpb__KeyValue *kv);

/* A field that is a whole message */
extern bool kv_body_add_message(KvBody *body, uint8 tag,
								const ProtobufCMessage *message);

/* The fields "more" and "count" of a RangeResponse, which follow its keys */
extern bool kv_body_add_totals(KvBody *body, const StoreRangeInfo *info);

/*
 * Begin a field that is a message, and end it.  *start is the position to be
 * passed to kv_body_close().
 */
extern bool kv_body_open(KvBody *body, uint8 tag, size_t *start);
extern void kv_body_close(KvBody *body, size_t start);

/*
 * The same for the response to a range in a transaction.  Its header has only
 * the revision.  Its keys are added in between.
 */
typedef struct KvBodyRange
{
	size_t		op;				/* where the messages begin */
	size_t		range;
} KvBodyRange;

extern bool kv_body_open_range(KvBody *body, int64 revision,
							   KvBodyRange *start);
extern void kv_body_close_range(KvBody *body, const KvBodyRange *start,
								const StoreRangeInfo *info);

/* Returns the body, cut to its used size, and begins a new one; may be NULL */
extern SharedBytes *kv_body_take(KvBody *body);
extern void kv_body_drop(KvBody *body);

#endif							/* PGQ_GATEWAY_KV_BODY_H */
