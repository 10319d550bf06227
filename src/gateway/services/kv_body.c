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

#include "port/pg_bitutils.h"

#include "util/bytes.h"
#include "gateway/services/kv_body.h"

/* Initial size of a response's buffer */
#define BODY_MIN_BYTES			4096

/* What a body does not need of a spare block is freed at once; so no more */
#define SPARE_MAX_BYTES			((size_t) 64 * 1024 * 1024)

/* Bytes that kv_body_open() leaves for the length of a message */
#define OPEN_LENGTH_BYTES		5

/* Tags: field number and wire type */
#define TAG_KVS					0x12	/* RangeResponse.kvs */
#define TAG_MORE				0x18
#define TAG_COUNT				0x20
#define TAG_RESPONSE_RANGE		0x0a	/* ResponseOp.response_range */
#define TAG_HEADER				0x0a	/* RangeResponse.header */
#define TAG_REVISION			0x18	/* ResponseHeader.revision */
#define TAG_KEY					0x0a	/* the fields of a KeyValue */
#define TAG_CREATE_REVISION		0x10
#define TAG_MOD_REVISION		0x18
#define TAG_VERSION				0x20
#define TAG_VALUE				0x2a
#define TAG_LEASE				0x30

static const CallError no_memory =
{GRPC_RESOURCE_EXHAUSTED, "etcdserver: out of memory"};

/* Stands in "failed" while the body waits for memory; no client sees it */
static const CallError waits_for_memory =
{GRPC_RESOURCE_EXHAUSTED, "etcdserver: out of memory"};

void
kv_body_init(KvBody *body, Call *call, size_t max,
			 void (*start_over) (Call *call, void *arg))
{
	*body = (KvBody) {.call = call, .max = max, .start_over = start_over};
}

/* The allocated size */
static size_t
room_of(const KvBody *body)
{
	return body->bytes == NULL ? 0 : body->bytes->len;
}

/* The size to allocate if "wanted" bytes do not fit */
static size_t
room_for(size_t wanted)
{
	size_t		room = BODY_MIN_BYTES;

	if (wanted > FREE_STEP_BYTES)
		return TYPEALIGN(FREE_STEP_BYTES, wanted);
	while (room < wanted)
		room *= 2;
	return room;
}

/* Claims memory for so many bytes.  Returns false and sets "failed" if not. */
static bool
claim(KvBody *body, size_t room)
{
	ClaimResult result;

	if (body->start_over == NULL)
		return true;
	result = call_claim(body->call, room + body->beside, body->start_over,
						body);
	if (result == CLAIM_LATER)
		body->failed = &waits_for_memory;
	else if (result == CLAIM_NEVER)
		body->failed = &no_memory;
	return result == CLAIM_GRANTED;
}

/*
 * New pages from the kernel cost as much as all the other work for a large
 * answer.  So a body that has just become large moves into the block of an
 * answer that was sent, if there is one.  Returns whether it did.
 */
static bool
move_to_spare(KvBody *body, size_t room)
{
	size_t		len = shared_bytes_spare_len();
	SharedBytes *spare;

	if (body->start_over == NULL || room <= SMALL_BYTES ||
		body->used > SMALL_BYTES)
		return false;
	if (len < room || len > SPARE_MAX_BYTES ||
		!claims_have_plenty(len + body->beside) || !claim(body, len))
		return false;
	spare = shared_bytes_take_spare();
	if (body->bytes != NULL)
	{
		memcpy(spare->data, body->bytes->data, body->used);
		shared_bytes_release(body->bytes);
	}
	body->bytes = spare;
	call_hold_shared(body->call, len);
	return true;
}

static bool
grow(KvBody *body, size_t room)
{
	SharedBytes *bytes;

	if (!claim(body, room))
		return false;
	if (move_to_spare(body, room))
		return true;
	if (body->failed != NULL)
		return false;
	bytes = body->bytes == NULL ? shared_bytes_new(room) :
		shared_bytes_resize(body->bytes, room);
	if (bytes == NULL)
	{
		body->failed = &no_memory;
		return false;
	}
	body->bytes = bytes;
	call_hold_shared(body->call, room);
	return true;
}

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
	if ((body->bytes == NULL || wanted > body->bytes->len) &&
		!grow(body, room_for(wanted)))
		return NULL;
	return body->bytes->data + body->used;
}

void
kv_body_claim_beside(KvBody *body, size_t size)
{
	body->beside = size;
	if (body->failed == NULL)
		(void) claim(body, room_of(body));
}

bool
kv_body_claim_slice(KvBody *body)
{
	ClaimResult result;

	if (body->failed != NULL)
		return false;
	if (body->start_over == NULL)
		return true;
	result = call_claim_slice(body->call, body->start_over, body);
	if (result == CLAIM_LATER)
		body->failed = &waits_for_memory;
	return result == CLAIM_GRANTED;
}

bool
kv_body_waits(const KvBody *body)
{
	return body->failed == &waits_for_memory;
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

/* The size of a field with its tag.  One that is 0 or empty is left out. */
static inline size_t
number_size(uint64 value)
{
	return value == 0 ? 0 : 2 + pg_leftmost_one_pos64(value) / 7;
}

static inline size_t
bytes_size(ProtobufCBinaryData bytes)
{
	return number_size(bytes.len) + bytes.len;
}

/* These return the end of the field */
static inline uint8 *
put_number(uint8 *to, uint8 tag, uint64 value)
{
	if (value == 0)
		return to;
	to[0] = tag;
	return to + 1 + varint_put(to + 1, value);
}

static inline uint8 *
put_bytes(uint8 *to, uint8 tag, ProtobufCBinaryData bytes)
{
	if (bytes.len == 0)
		return to;
	to = put_number(to, tag, bytes.len);
	memcpy(to, bytes.data, bytes.len);
	return to + bytes.len;
}

/* protobuf-c would take longer to pack a key than the store to read it */
bool
kv_body_add_kv(KvBody *body, const Mvccpb__KeyValue *kv)
{
	size_t		len = bytes_size(kv->key) + number_size(kv->create_revision) +
		number_size(kv->mod_revision) + number_size(kv->version) +
		bytes_size(kv->value) + number_size(kv->lease);
	uint8	   *to = reserve(body, FIELD_HEAD_MAX + len);

	if (to == NULL)
		return false;
	Assert(len > 0 && len == protobuf_c_message_get_packed_size(&kv->base));
	to = put_number(to, TAG_KVS, len);
	to = put_bytes(to, TAG_KEY, kv->key);
	to = put_number(to, TAG_CREATE_REVISION, kv->create_revision);
	to = put_number(to, TAG_MOD_REVISION, kv->mod_revision);
	to = put_number(to, TAG_VERSION, kv->version);
	to = put_bytes(to, TAG_VALUE, kv->value);
	to = put_number(to, TAG_LEASE, kv->lease);
	body->used = to - body->bytes->data;
	return true;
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

void
kv_body_finish(KvBody *body)
{
	/* cannot fail, as the size does not grow */
	if (body->bytes != NULL)
		body->bytes = shared_bytes_resize(body->bytes, body->used);
	call_finish_claim(body->call, body->used);
}

SharedBytes *
kv_body_take(KvBody *body)
{
	SharedBytes *bytes;

	kv_body_finish(body);
	bytes = body->bytes;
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
	body->beside = 0;
	body->failed = NULL;
	call_hold_shared(body->call, 0);
}
