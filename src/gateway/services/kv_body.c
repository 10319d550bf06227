/*-------------------------------------------------------------------------
 *
 * kv_body.c
 *	  A packed response that grows while keys are read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/kv_body.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "gateway/services/kv_body.h"

/* Initial size of a response's buffer */
#define BODY_MIN_BYTES			4096

/* A buffer up to this size is allocated even when memory is short */
#define BODY_SMALL_BYTES		(64 * 1024)

/* Bytes that kv_body_open() leaves for the length of a message */
#define OPEN_LENGTH_BYTES		5

/* Tags: field number and wire type */
#define TAG_KVS					0x12	/* RangeResponse.kvs */
#define TAG_MORE				0x18
#define TAG_COUNT				0x20
#define TAG_RESPONSE_RANGE		0x0a	/* ResponseOp.response_range */
#define TAG_HEADER				0x0a	/* RangeResponse.header */
#define TAG_REVISION			0x18	/* ResponseHeader.revision */

static const CallError no_memory =
{GRPC_RESOURCE_EXHAUSTED, "etcdserver: out of memory"};

/*
 * Makes room for "more" bytes in the body.  Returns NULL and sets "failed" if
 * that is not possible.
 */
static uint8 *
reserve(KvBody *body, size_t more)
{
	size_t		wanted = body->used + more;

	if (body->failed != NULL)
		return NULL;
	if (wanted > body->max)
	{
		body->failed = errors_of_store(STORE_RESULT_TOO_LARGE);
		return NULL;
	}
	if (body->bytes == NULL || wanted > body->bytes->len)
	{
		size_t		old = body->bytes == NULL ? 0 : body->bytes->len;
		size_t		room = Max(Max(wanted, BODY_MIN_BYTES), old * 2);
		SharedBytes *bytes = NULL;

		/* small responses must be possible even when memory is short */
		if (room <= BODY_SMALL_BYTES || memory_allows(room - old))
			bytes = body->bytes == NULL ? shared_bytes_new(room) :
				shared_bytes_resize(body->bytes, room);
		if (bytes == NULL)
		{
			body->failed = &no_memory;
			return NULL;
		}
		body->bytes = bytes;
		call_hold_shared(body->call, room);
	}
	return body->bytes->data + body->used;
}

bool
kv_body_add(KvBody *body, const void *bytes, size_t len)
{
	uint8	   *place = reserve(body, len);

	if (place == NULL)
		return false;
	memcpy(place, bytes, len);
	body->used += len;
	return true;
}

bool
kv_body_add_message(KvBody *body, uint8 tag, const ProtobufCMessage *message)
{
	size_t		len = protobuf_c_message_get_packed_size(message);
	uint8	   *place = reserve(body, FIELD_HEAD_MAX + len);
	size_t		head;

	if (place == NULL)
		return false;
	place[0] = tag;
	head = 1 + varint_put(place + 1, len);
	protobuf_c_message_pack(message, place + head);
	body->used += head + len;
	return true;
}

bool
kv_body_add_kv(KvBody *body, const Mvccpb__KeyValue *kv)
{
	return kv_body_add_message(body, TAG_KVS, &kv->base);
}

bool
kv_body_add_totals(KvBody *body, const StoreRangeInfo *info)
{
	uint8	   *place = reserve(body, 2 * FIELD_HEAD_MAX);
	size_t		n = 0;

	if (place == NULL)
		return false;
	if (info->more)
	{
		place[n++] = TAG_MORE;
		place[n++] = 1;
	}
	if (info->count != 0)
	{
		place[n++] = TAG_COUNT;
		n += varint_put(place + n, (uint64) info->count);
	}
	body->used += n;
	return true;
}

/*
 * The length of the message is not known yet.  It always takes five bytes: a
 * varint may end with bytes that add nothing to its value.
 */
bool
kv_body_open(KvBody *body, uint8 tag, size_t *start)
{
	uint8		head[1 + OPEN_LENGTH_BYTES] = {tag};

	if (!kv_body_add(body, head, sizeof(head)))
		return false;
	*start = body->used;
	return true;
}

void
kv_body_close(KvBody *body, size_t start)
{
	size_t		len = body->used - start;
	uint8	   *place;
	int			i;

	if (body->failed != NULL)
		return;
	place = body->bytes->data + start - OPEN_LENGTH_BYTES;
	for (i = 0; i < OPEN_LENGTH_BYTES - 1; i++)
	{
		place[i] = (uint8) (len | 0x80);
		len >>= 7;
	}
	place[i] = (uint8) len;
}

bool
kv_body_open_range(KvBody *body, int64 revision, KvBodyRange *start)
{
	uint8		header[2 + FIELD_HEAD_MAX];
	size_t		len;

	header[0] = TAG_HEADER;
	header[2] = TAG_REVISION;
	len = 1 + varint_put(header + 3, (uint64) revision);
	header[1] = (uint8) len;
	return kv_body_open(body, KV_TAG_RESPONSES, &start->op) &&
		kv_body_open(body, TAG_RESPONSE_RANGE, &start->range) &&
		kv_body_add(body, header, 2 + len);
}

void
kv_body_close_range(KvBody *body, const KvBodyRange *start,
					const StoreRangeInfo *info)
{
	if (!kv_body_add_totals(body, info))
		return;
	kv_body_close(body, start->range);
	kv_body_close(body, start->op);
}

SharedBytes *
kv_body_take(KvBody *body)
{
	SharedBytes *bytes = body->bytes;

	if (bytes != NULL)
		/* cannot fail, as the size does not grow */
		bytes = shared_bytes_resize(bytes, body->used);
	body->bytes = NULL;
	body->used = 0;
	call_hold_shared(body->call, 0);
	return bytes;
}

void
kv_body_drop(KvBody *body)
{
	if (body->bytes != NULL)
		shared_bytes_release(body->bytes);
	body->bytes = NULL;
	body->used = 0;
	body->failed = NULL;
	call_hold_shared(body->call, 0);
}
