/*-------------------------------------------------------------------------
 *
 * copy.c
 *	  Logical copies of the store: the format and its checks.
 *
 * A copy is a sequence of chunks.  Each chunk is a packed message after a few
 * magic bytes, so a copy can be kept as rows of a table or as lines of a file.
 * Every chunk contains the random number of the copy and its own number.  This
 * reveals chunks that are missing, repeated, out of order or from different
 * copies.  The digest in the trailer reveals any other damage.
 *
 * A copy comes from outside and can contain anything.  The import relies on
 * the checks in this file.  It must never raise an error for a chunk that has
 * passed them, because it would do so on all members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/copy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/cryptohash.h"

#include "authpb.pb-c.h"
#include "store/auth/auth.h"
#include "store/copy/copy.h"
#include "store/mvcc/encoding.h"
#include "store/auth/password.h"
#include "store/provenance/block.h"
#include "util/pbmem.h"

/* Maximum time to live of a lease, the same as etcd's */
#define COPY_MAX_TTL	INT64CONST(9000000000)

/*
 * Maximum revision of a copy.  An import may have to raise the revisions by a
 * large number, which must not overflow.
 */
#define COPY_MAX_REVISION	(PG_INT64_MAX / 4)

Quorum__CopyChunk *
copy_unpack(const char *bytes, size_t len)
{
	if (len < COPY_MAGIC_BYTES ||
		memcmp(bytes, COPY_MAGIC, COPY_MAGIC_BYTES) != 0)
		return NULL;
	return (Quorum__CopyChunk *) pb_unpack(&quorum__copy_chunk__descriptor,
										   bytes + COPY_MAGIC_BYTES,
										   len - COPY_MAGIC_BYTES);
}

char *
copy_pack(const Quorum__CopyChunk *chunk, uint32 *len)
{
	size_t		size = quorum__copy_chunk__get_packed_size(chunk);
	char	   *bytes = MemoryContextAllocHuge(CurrentMemoryContext,
											   COPY_MAGIC_BYTES + size);

	memcpy(bytes, COPY_MAGIC, COPY_MAGIC_BYTES);
	quorum__copy_chunk__pack(chunk, (uint8_t *) bytes + COPY_MAGIC_BYTES);
	*len = COPY_MAGIC_BYTES + size;
	return bytes;
}

static const char *
check_password(const ProtobufCBinaryData *verifier)
{
	if (verifier->len == 0 ||
		(verifier->len <= AUTH_MAX_VERIFIER_BYTES &&
		 password_verifier_is_valid((const char *) verifier->data,
									verifier->len)))
		return NULL;
	return "The password verifier of a user in it is not acceptable.";
}

static const char *
check_auth(const Quorum__CopyAuth *auth, size_t max_key)
{
	const ProtobufCMessageDescriptor *descriptor = NULL;
	const char *wrong = NULL;

	if (auth->name.len == 0 || auth->name.len > max_key ||
		auth->value.len == 0)
		return "A user or role in it is not valid.";
	switch (auth->kind)
	{
		case QUORUM__COPY_AUTH__KIND__ROLE:
			descriptor = &authpb__role__descriptor;
			break;
		case QUORUM__COPY_AUTH__KIND__USER:
			descriptor = &authpb__user__descriptor;
			break;
		case QUORUM__COPY_AUTH__KIND__USER_MAP:
			break;
		default:
			return "It contains an item that this version does not support.";
	}
	if (descriptor != NULL)
	{
		ProtobufCMessage *message = pb_unpack(descriptor,
											  (const char *) auth->value.data,
											  auth->value.len);

		if (message == NULL)
			return "A user or role in it is not valid.";
		if (auth->kind == QUORUM__COPY_AUTH__KIND__USER)
			wrong = check_password(&((Authpb__User *) message)->password);
		protobuf_c_message_free_unpacked(message, &pb_allocator);
	}
	return wrong;
}

/* Is the key, of a copy with history, a later change than the last one? */
static bool
is_later(const CopyState *state, const Quorum__CopyKey *key)
{
	return state->last_len == 0 || key->mod_revision > state->last_revision ||
		(key->mod_revision == state->last_revision &&
		 key->sub > state->last_sub);
}

static const char *
check_key(const CopyState *state, const Quorum__CopyKey *key, size_t max_key)
{
	if (key->key.len == 0 || key->key.len > max_key ||
		key->value.len > TREE_MAX_VALUE_BYTES - VERSION_HEADER_MAX)
		return "A key or value in it is too long.";
	if (key->mod_revision < 1 || key->mod_revision > state->revision ||
		key->sub < 0)
		return "A revision in it is not valid.";
	if (key->deleted ? !state->history || key->value.len > 0 :
		key->create_revision < 1 || key->version < 1 ||
		key->create_revision > key->mod_revision)
		return "A revision in it is not valid.";
	if (state->history)
		return is_later(state, key) ? NULL : "Its keys are not in order.";
	if (state->last_len > 0 &&
		bytes_compare(state->last_key, state->last_len,
					  (const char *) key->key.data, (uint32) key->key.len) >= 0)
		return "Its keys are not in order.";
	return NULL;
}

static void
note_key(CopyState *state, const Quorum__CopyKey *key)
{
	state->last_len = (uint32) key->key.len;
	memcpy(state->last_key, key->key.data, key->key.len);
	state->last_revision = key->mod_revision;
	state->last_sub = key->sub;
}

void
copy_note_keys(CopyState *state, const Quorum__CopyChunk *chunk)
{
	if (chunk->n_keys > 0)
		note_key(state, chunk->keys[chunk->n_keys - 1]);
}

static const char *
accept_header(CopyState *state, const Quorum__CopyChunk *chunk)
{
	const Quorum__CopyHeader *header = chunk->header;

	if (chunk->number != 0 || header == NULL || chunk->copy == 0)
		return "It does not begin with the first chunk.";
	if (chunk->n_auth + chunk->n_leases + chunk->n_keys > 0 ||
		chunk->trailer != NULL ||
		header->revision < 1 || header->revision > COPY_MAX_REVISION ||
		header->compacted_revision < 0 ||
		header->compacted_revision > header->revision)
		return "Its header is not valid.";
	state->copy = chunk->copy;
	state->revision = header->revision;
	state->auth_enabled = header->auth_enabled;
	state->keys_announced = header->keys;
	state->history = header->history;
	state->compacted_revision = header->compacted_revision;
	state->next = 1;
	return NULL;
}

const char *
copy_accept(CopyState *state, const Quorum__CopyChunk *chunk, size_t max_key)
{
	const char *wrong = NULL;
	size_t		i;

	if (state->next == 0)
		return accept_header(state, chunk);
	if (state->complete)
		return "It continues after the last chunk.";
	if (chunk->copy != state->copy)
		return "It contains chunks of different copies.";
	if (chunk->number != state->next || chunk->header != NULL)
		return "Chunks are missing, repeated or out of order.";

	if (chunk->trailer != NULL)
	{
		if (chunk->n_auth + chunk->n_leases + chunk->n_keys > 0 ||
			chunk->trailer->keys != state->keys ||
			chunk->trailer->leases != state->leases ||
			(!state->history && state->keys_announced != state->keys))
			return "Its trailer does not match its contents.";
		state->complete = true;
	}
	for (i = 0; wrong == NULL && i < chunk->n_auth; i++)
		wrong = check_auth(chunk->auth[i], max_key);
	for (i = 0; wrong == NULL && i < chunk->n_leases; i++)
	{
		if (chunk->leases[i]->id == 0 || chunk->leases[i]->ttl < 1 ||
			chunk->leases[i]->ttl > COPY_MAX_TTL)
			wrong = "A lease in it is not valid.";
		state->leases++;
	}
	/* leases come before the keys that are attached to them */
	if (wrong == NULL && state->keys > 0 && chunk->n_auth + chunk->n_leases > 0)
		wrong = "Its parts are out of order.";
	for (i = 0; wrong == NULL && i < chunk->n_keys; i++)
	{
		const Quorum__CopyKey *key = chunk->keys[i];

		wrong = check_key(state, key, max_key);
		if (wrong != NULL)
			break;
		note_key(state, key);
		if (state->least_revision == 0 ||
			key->mod_revision < state->least_revision)
			state->least_revision = key->mod_revision;
		state->keys++;
	}
	state->next++;
	return wrong;
}

const char *
copy_admit(CopyState *state, const Quorum__CopyChunk *chunk)
{
	const char *wrong;

	for (size_t i = 0; i < chunk->n_keys; i++)
	{
		if (chunk->keys[i]->sub > COPY_MAX_SUB)
			return "A revision in it has too many changes.";
		if (chunk->keys[i]->key.len > STORE_MAX_KEY_BYTES)
			return psprintf("A key in it is too long: it has %zu bytes, the limit is %d.  Delete it, and compact the history.",
							chunk->keys[i]->key.len, STORE_MAX_KEY_BYTES);
	}
	for (size_t i = 0; i < chunk->n_provenance; i++)
	{
		ProvenanceBlock block;

		if (!block_load(&block, chunk->provenance[i]))
			return "The times and authors in it are not valid.";
	}
	wrong = copy_accept(state, chunk, STORE_MAX_KEY_BYTES);
	if (wrong == NULL && chunk->n_requests + chunk->n_provenance > 0 &&
		((chunk->n_requests > 0 && !state->history) || chunk->header != NULL ||
		 state->keys > 0 || state->complete))
		wrong = "Its parts are out of order.";
	return wrong;
}

void
copy_number(const CopyState *state, uint64 copy, Quorum__CopyChunk *chunk)
{
	chunk->copy = copy;
	chunk->number = state->next;
	if (chunk->trailer != NULL)
	{
		chunk->trailer->keys = state->keys;
		chunk->trailer->leases = state->leases;
	}
}

void
copy_digest(uint8 digest[PG_SHA256_DIGEST_LENGTH], const char *bytes,
			size_t len)
{
	pg_cryptohash_ctx *ctx = pg_cryptohash_create(PG_SHA256);

	if (ctx == NULL ||
		pg_cryptohash_init(ctx) < 0 ||
		pg_cryptohash_update(ctx, digest, PG_SHA256_DIGEST_LENGTH) < 0 ||
		pg_cryptohash_update(ctx, (const uint8 *) bytes, len) < 0 ||
		pg_cryptohash_final(ctx, digest, PG_SHA256_DIGEST_LENGTH) < 0)
		elog(ERROR, "could not compute SHA-256");
	pg_cryptohash_free(ctx);
}
