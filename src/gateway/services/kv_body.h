/*-------------------------------------------------------------------------
 *
 * kv_body.h
 *	  A packed response that grows while keys are read.
 *
 * Keys are packed into the response as they are read, so the result is in
 * memory only once.  The body claims its memory as it grows.  If it has to wait
 * for that, the service drops it, and starts over later.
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
	size_t		beside;			/* see kv_body_claim_beside() */
	void		(*start_over) (Call *call, void *arg);
	/* NULL, or why the body could not take everything */
	const CallError *failed;
} KvBody;

/*
 * start_over is run when a body that has waited gets its memory, with the body
 * as its argument.  It is NULL for the parts of a stream, which need no claim.
 */
extern void kv_body_init(KvBody *body, Call *call, size_t max,
						 void (*start_over) (Call *call, void *arg));

/* Claim memory that the read holds for sorting, too.  May set "failed" */
extern void kv_body_claim_beside(KvBody *body, size_t size);

/*
 * May the service schedule another slice?  If not, and "failed" is not set, it
 * keeps the body and its read, and continues when start_over is run.
 */
extern bool kv_body_claim_slice(KvBody *body);

/*
 * Has the body failed only for now?  Then the service must drop it and end its
 * read at once, and do nothing until start_over is run.
 */
extern bool kv_body_waits(const KvBody *body);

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

/* The body is complete, but is not taken at once: let others be built */
extern void kv_body_finish(KvBody *body);

/* Returns the body, cut to its used size, and begins a new one; may be NULL */
extern SharedBytes *kv_body_take(KvBody *body);
extern void kv_body_drop(KvBody *body);

#endif							/* PGQ_GATEWAY_KV_BODY_H */
