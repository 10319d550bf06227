/*-------------------------------------------------------------------------
 *
 * load.c
 *	  Reads a database file of etcd as a copy of the store.
 *
 * The pages of the file are in no particular order, so all of it must be there
 * before the first item can be read.  Until then it is kept in a temporary
 * file.  Of the buckets (schema.h), these are read: users, roles and whether
 * authentication is enabled; leases; keys.  The keys are in the order of their
 * revisions, which is that of a copy with history.
 *
 * The members, alarms and versions belong to the cluster that made the file.
 *
 * A snapshot file of release 0836451 is no database, but a framed copy:
 * FRAMED_MAGIC, the chunks of a copy, each after its length in four big-endian
 * bytes, and zeros up to the end of the block.  The digest is the same.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/load.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/cryptohash.h"
#include "common/sha2.h"
#include "miscadmin.h"
#include "storage/buffile.h"
#include "utils/memutils.h"

#include "backup/load.h"
#include "backup/schema.h"
#include "bolt/page.h"
#include "bolt/reader.h"
#include "leasepb.pb-c.h"
#include "util/bytes.h"
#include "store/auth/password.h"
#include "util/pbmem.h"
#include "store/policy.h"

#include "util/compat.h"

/* A chunk has about this many bytes, and at most this many items. */
#define CHUNK_BYTES		(256 * 1024)
#define CHUNK_ITEMS		4096

/* Approximate size of an item in addition to its key and value */
#define ITEM_BYTES		64

#define FRAMED_MAGIC		"PGQSNAP\001"
#define FRAMED_MAGIC_BYTES	8

typedef enum LoadPhase
{
	LOAD_HEADER,
	LOAD_ROLES,
	LOAD_USERS,
	LOAD_USER_MAP,
	LOAD_LEASES,
	LOAD_REQUESTS,
	LOAD_KEYS,
	LOAD_TRAILER
} LoadPhase;

struct Load
{
	BufFile    *file;
	uint64		size;
	pg_cryptohash_ctx *hash;	/* of all but the last bytes; NULL: checked */
	uint8		tail[SNAPSHOT_DIGEST_BYTES];	/* the last bytes */
	size_t		tail_len;
	bool		framed;
	uint64		next_frame;		/* its offset */
	BoltReader *reader;			/* NULL if framed */
	LoadPhase	phase;
	bool		in_bucket;		/* of the phase */
	/* an item that did not fit in the previous chunk */
	bool		have_item;
	BoltItem	item;
	bool		has_all_passwords;
	List	   *lost_passwords; /* names of users */
	List	   *requests;		/* packed commands, ProtobufCBinaryData * */
	int			next_request;
	List	   *lost_in_requests;	/* passwords */
};

/* ----------------------------------------------------------------
 *	The file
 * ----------------------------------------------------------------
 */

Load *
load_begin(const void *bytes, size_t len)
{
	bool		framed = len >= FRAMED_MAGIC_BYTES &&
		memcmp(bytes, FRAMED_MAGIC, FRAMED_MAGIC_BYTES) == 0;
	bool		database = len >= BOLT_MAGIC_OFFSET + 4 &&
		bolt_get32((const uint8 *) bytes + BOLT_MAGIC_OFFSET) == BOLT_MAGIC;
	Load	   *load;

	if (!framed && !database)
		return NULL;
	load = palloc0(sizeof(Load));
	load->framed = framed;
	load->file = BufFileCreateTemp(false);
	load->hash = pg_cryptohash_create(PG_SHA256);
	if (load->hash == NULL || pg_cryptohash_init(load->hash) < 0)
		elog(ERROR, "could not compute SHA-256");
	return load;
}

Load *
load_open(uint64 size, BoltInput input, void *arg, const char **wrong)
{
	Load	   *load = palloc0(sizeof(Load));

	load->reader = bolt_reader_open(size, input, arg, wrong);
	return load->reader != NULL ? load : NULL;
}

static void
hash_bytes(Load *load, const uint8 *bytes, size_t len)
{
	if (pg_cryptohash_update(load->hash, bytes, len) < 0)
		elog(ERROR, "could not compute SHA-256");
}

/*
 * The digest at the end covers everything before it.  Where the end is turns
 * out only when there are no more bytes, so the last ones are held back.
 */
void
load_add(Load *load, const void *bytes, size_t len)
{
	const uint8 *from = bytes;
	size_t		ready = load->tail_len + len > sizeof(load->tail) ?
		load->tail_len + len - sizeof(load->tail) : 0;
	size_t		old = Min(ready, load->tail_len);

	BufFileWrite(load->file, unconstify(void *, bytes), len);
	load->size += len;

	hash_bytes(load, load->tail, old);
	load->tail_len -= old;
	memmove(load->tail, load->tail + old, load->tail_len);
	hash_bytes(load, from, ready - old);
	memcpy(load->tail + load->tail_len, from + ready - old,
		   len - (ready - old));
	load->tail_len += len - (ready - old);
}

static const char *
check_digest(Load *load)
{
	uint8		digest[PG_SHA256_DIGEST_LENGTH];

	if (load->hash == NULL)
		return NULL;
	if (pg_cryptohash_final(load->hash, digest, sizeof(digest)) < 0)
		elog(ERROR, "could not compute SHA-256");
	pg_cryptohash_free(load->hash);
	load->hash = NULL;
	if (load->size % SNAPSHOT_BLOCK_BYTES == 0 && !load->framed)
		return NULL;
	if (load->size % SNAPSHOT_BLOCK_BYTES != SNAPSHOT_DIGEST_BYTES)
		return "It is not complete.";
	load->size -= SNAPSHOT_DIGEST_BYTES;
	if (memcmp(digest, load->tail, sizeof(digest)) != 0)
		return "The digest does not match.";
	return NULL;
}

static void
read_file(uint64 offset, void *bytes, size_t len, void *arg)
{
	Load	   *load = arg;

	if (BufFileSeek(load->file, 0, (off_t) offset, SEEK_SET) != 0 ||
		BufFileRead(load->file, bytes, len) != len)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read from a temporary file")));
}

const char *
load_start(Load *load)
{
	const char *wrong = check_digest(load);

	if (wrong == NULL && load->reader == NULL && !load->framed)
		load->reader = bolt_reader_open(load->size, read_file, load, &wrong);
	load->next_frame = FRAMED_MAGIC_BYTES;
	load->phase = LOAD_HEADER;
	load->in_bucket = false;
	load->have_item = false;
	load->lost_passwords = NIL;
	load->next_request = 0;
	return wrong;
}

void
load_end(Load *load)
{
	if (load->reader != NULL)
		bolt_reader_close(load->reader);
	if (load->hash != NULL)
		pg_cryptohash_free(load->hash);
	BufFileClose(load->file);
	pfree(load);
}

int
load_lost_passwords(const Load *load)
{
	return list_length(load->lost_passwords) +
		list_length(load->lost_in_requests);
}

List *
load_users_without_password(const Load *load)
{
	return list_concat_copy(load->lost_passwords, load->lost_in_requests);
}

static void
note_user(Load *load, List **users, const void *name, size_t len)
{
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(load));

	*users = lappend(*users, pnstrdup(name, len));
	MemoryContextSwitchTo(old);
}

void
load_lose_password(Load *load, const char *user)
{
	note_user(load, &load->lost_in_requests, user, strlen(user));
}

void
load_add_request(Load *load, const Quorum__Command *command)
{
	ProtobufCBinaryData *packed = palloc(sizeof(*packed));

	packed->data = (uint8_t *) pb_pack(&command->base, &packed->len);
	load->requests = lappend(load->requests, packed);
}

int
load_count_requests(const Load *load)
{
	return list_length(load->requests);
}

BoltReader *
load_reader(Load *load)
{
	return load->reader;
}

bool
load_is_framed(const Load *load)
{
	return load->framed;
}

const char *
load_next_frame(Load *load, char **bytes, size_t *len)
{
	uint32		head = 0;
	uint64		at = load->next_frame + sizeof(head);

	if (at <= load->size)
		read_file(load->next_frame, &head, sizeof(head), load);
	*len = pg_ntoh32(head);
	if (*len == 0)
		return "It ends before the last chunk.";
	if (*len > load->size - at || *len > MaxAllocSize)
		return "The length of a chunk is not valid.";
	*bytes = palloc(*len);
	read_file(at, *bytes, *len, load);
	load->next_frame = at + *len;
	return NULL;
}

/* ----------------------------------------------------------------
 *	The header
 * ----------------------------------------------------------------
 */

/* The revision stored under a key of the bucket "meta"; 0 if there is none */
static int64
read_revision(Load *load, const char *key)
{
	BoltItem	item;
	int64		revision = 0;
	int64		sub;
	bool		tombstone;

	bolt_reader_bucket(load->reader, BUCKET_META);
	while (bolt_reader_next(load->reader, &item))
	{
		if (bytes_are(item.key, item.key_len, key) &&
			!decode_revision(item.value, item.value_len, &revision, &sub,
							 &tombstone))
			revision = 0;
	}
	return revision;
}

uint64
load_number(Load *load, const char *bucket, const char *key)
{
	BoltItem	item;
	uint64		number = 0;

	bolt_reader_bucket(load->reader, bucket);
	while (bolt_reader_next(load->reader, &item))
	{
		if (bytes_are(item.key, item.key_len, key) &&
			item.value_len == sizeof(number))
			memcpy(&number, item.value, sizeof(number));
	}
	return pg_ntoh64(number);
}

const char *
load_policy(Load *load, List **commands, bool *with_logins)
{
	BoltItem	item;

	*commands = NIL;
	*with_logins = false;
	if (load->framed)
		return NULL;
	bolt_reader_bucket(load->reader, BUCKET_META);
	while (bolt_reader_next(load->reader, &item))
	{
		const char *key = (const char *) item.key;
		Quorum__Command *command;

		*with_logins |= bytes_begin_with(key, item.key_len, KEY_WITH_LOGINS) ||
			bytes_begin_with(key, item.key_len, KEY_LOGIN);
		if (!bytes_begin_with(key, item.key_len, KEY_POLICY) &&
			!bytes_begin_with(key, item.key_len, KEY_DROPPED) &&
			!bytes_begin_with(key, item.key_len, KEY_REVOCATION))
			continue;
		command = (Quorum__Command *)
			pb_unpack(&quorum__command__descriptor, item.value, item.value_len);
		if (command == NULL || !policy_is_valid(command))
			return "A login or the retention in it is not valid.";
		*commands = lappend(*commands, command);
	}
	return bolt_reader_wrong(load->reader);
}

/*
 * Release ca28a80 left out passwords without a bcrypt hash, so that their users
 * look as if they never had one.  Only later files have keys of pg_quorum.
 */
static bool
has_all_passwords(Load *load)
{
	BoltItem	item;
	bool		found = false;

	bolt_reader_bucket(load->reader, BUCKET_META);
	while (bolt_reader_next(load->reader, &item))
		found |= bytes_are(item.key, item.key_len, KEY_LABEL) ||
			bytes_begin_with((const char *) item.key, item.key_len, KEY_POLICY);
	return found;
}

static bool
is_auth_enabled(Load *load)
{
	BoltItem	item;
	bool		enabled = false;

	bolt_reader_bucket(load->reader, BUCKET_AUTH);
	while (bolt_reader_next(load->reader, &item))
	{
		if (bytes_are(item.key, item.key_len, KEY_AUTH_ENABLED))
			enabled = item.value_len == 1 && item.value[0] == 1;
	}
	return enabled;
}

/*
 * A compaction is scheduled first and finished later.  It counts from the
 * beginning.  It can be newer than all keys, if the last of them was deleted.
 */
static const char *
fill_header(Load *load, Quorum__CopyChunk *chunk)
{
	Quorum__CopyHeader *header = palloc(sizeof(*header));
	int64		revision = 1;
	int64		sub;
	bool		tombstone;
	BoltItem	item;

	quorum__copy_header__init(header);
	header->history = true;
	header->version = "etcd";
	header->compacted_revision = Max(read_revision(load, KEY_COMPACT_FINISHED),
									 read_revision(load,
												   KEY_COMPACT_SCHEDULED));
	header->auth_enabled = is_auth_enabled(load);
	if (bolt_reader_last(load->reader, BUCKET_KEY, &item) &&
		!decode_revision(item.key, item.key_len, &revision, &sub, &tombstone))
		return "A revision in it is not valid.";
	header->revision = Max(revision, header->compacted_revision);
	chunk->header = header;
	return NULL;
}

const char *
load_revision(Load *load, int64 *revision)
{
	Quorum__CopyChunk chunk;
	const char *wrong = fill_header(load, &chunk);

	if (wrong != NULL)
		return wrong;
	*revision = chunk.header->revision;
	return bolt_reader_wrong(load->reader);
}

/* ----------------------------------------------------------------
 *	Items
 * ----------------------------------------------------------------
 */

static const char *
add_role(Load *load, const BoltItem *item, Quorum__CopyChunk *chunk)
{
	Quorum__CopyAuth *auth = palloc(sizeof(*auth));

	quorum__copy_auth__init(auth);
	auth->kind = QUORUM__COPY_AUTH__KIND__ROLE;
	auth->name = bytes_copy(item->key, item->key_len);
	auth->value = bytes_copy(item->value, item->value_len);
	chunk->auth[chunk->n_auth++] = auth;
	return NULL;
}

static Quorum__UserExtras *
unpack_extras(const BoltItem *item)
{
	return (Quorum__UserExtras *)
		pb_unpack(&quorum__user_extras__descriptor, item->value,
				  item->value_len);
}

static const char *
add_user(Load *load, const BoltItem *item, Quorum__CopyChunk *chunk)
{
	Quorum__CopyAuth *auth = palloc(sizeof(*auth));
	Authpb__User *user = (Authpb__User *)
		pb_unpack(&authpb__user__descriptor, item->value, item->value_len);
	Quorum__UserExtras *extras = unpack_extras(item);

	if (user == NULL || extras == NULL)
		return "A user in it is not valid.";
	user->base.n_unknown_fields = 0;
	if (extras->verifier.len > 0)
	{
		size_t		len;
		const char *hash = password_bcrypt_part((char *) extras->verifier.data,
												extras->verifier.len, &len);

		/* unless etcd has changed the password since */
		if (len > 0 && bytes_equal(hash, len, (char *) user->password.data,
								   user->password.len))
			user->password = extras->verifier;
	}
	if (!password_verifier_is_valid((char *) user->password.data,
									user->password.len))
	{
		if ((user->password.len > 0 || !load->has_all_passwords) &&
			(user->options == NULL || !user->options->no_password))
			note_user(load, &load->lost_passwords, item->key, item->key_len);
		user->password.len = 0;
	}
	quorum__copy_auth__init(auth);
	auth->kind = QUORUM__COPY_AUTH__KIND__USER;
	auth->name = bytes_copy(item->key, item->key_len);
	auth->value.data = (uint8_t *) pb_pack(&user->base, &auth->value.len);
	chunk->auth[chunk->n_auth++] = auth;
	return NULL;
}

static const char *
add_mapped_roles(Load *load, const BoltItem *item, Quorum__CopyChunk *chunk)
{
	Quorum__UserExtras *extras = unpack_extras(item);

	if (extras == NULL)
		return "A user in it is not valid.";
	if (chunk->n_auth + extras->n_mapped_roles > CHUNK_ITEMS)
		chunk->auth = repalloc(chunk->auth, sizeof(void *) *
							   (chunk->n_auth + extras->n_mapped_roles));
	for (size_t i = 0; i < extras->n_mapped_roles; i++)
	{
		Quorum__CopyAuth *auth = palloc(sizeof(*auth));

		quorum__copy_auth__init(auth);
		auth->kind = QUORUM__COPY_AUTH__KIND__USER_MAP;
		auth->name = extras->mapped_roles[i];
		auth->value = bytes_copy(item->key, item->key_len);
		chunk->auth[chunk->n_auth++] = auth;
	}
	return NULL;
}

static const char *
add_lease(Load *load, const BoltItem *item, Quorum__CopyChunk *chunk)
{
	Quorum__CopyLease *lease = palloc(sizeof(*lease));
	Leasepb__Lease *stored = (Leasepb__Lease *)
		pb_unpack(&leasepb__lease__descriptor, item->value, item->value_len);

	if (stored == NULL)
		return "A lease in it is not valid.";
	quorum__copy_lease__init(lease);
	lease->id = stored->id;
	lease->ttl = stored->ttl;
	chunk->leases[chunk->n_leases++] = lease;
	return NULL;
}

/*
 * "etcdutl snapshot restore --bump-revision" adds an item without a key, so that
 * the revision is used.  The header takes it into account.
 *
 * A compaction keeps the deletions of its own revision.  That of a key which is
 * too long is left out; any version that the key still has is refused.
 */
static const char *
add_key(Load *load, const BoltItem *item, Quorum__CopyChunk *chunk)
{
	Quorum__CopyKey *key = palloc(sizeof(*key));
	Mvccpb__KeyValue *kv;
	bool		deleted;

	quorum__copy_key__init(key);
	if (!decode_revision(item->key, item->key_len, &key->mod_revision,
						 &key->sub, &deleted))
		return "A revision in it is not valid.";
	kv = (Mvccpb__KeyValue *)
		pb_unpack(&mvccpb__key_value__descriptor, item->value, item->value_len);
	if (kv == NULL)
		return "A key in it is not valid.";
	if (kv->key.len == 0 || (deleted && kv->key.len > STORE_MAX_KEY_BYTES))
		return NULL;
	key->key = kv->key;
	key->deleted = deleted;
	if (!deleted)
	{
		key->value = kv->value;
		key->create_revision = kv->create_revision;
		key->version = kv->version;
		key->lease = kv->lease;
	}
	chunk->keys[chunk->n_keys++] = key;
	return NULL;
}

/* ----------------------------------------------------------------
 *	Chunks
 * ----------------------------------------------------------------
 */

typedef const char *(*AddItem) (Load *load, const BoltItem *item,
								Quorum__CopyChunk *chunk);

/* Add items of a bucket until the chunk is full, or there are no more */
static const char *
fill(Load *load, Quorum__CopyChunk *chunk, const char *bucket, AddItem add)
{
	Size		bytes = 0;
	int			n;

	if (!load->in_bucket)
	{
		bolt_reader_bucket(load->reader, bucket);
		load->in_bucket = true;
	}
	for (n = 0; n < CHUNK_ITEMS && bytes < CHUNK_BYTES; n++)
	{
		const char *wrong;

		if (!load->have_item && !bolt_reader_next(load->reader, &load->item))
		{
			load->in_bucket = false;
			load->phase++;
			break;
		}
		load->have_item = false;
		bytes += load->item.key_len + load->item.value_len + ITEM_BYTES;
		if (n > 0 && bytes > CHUNK_BYTES)
		{
			/* a long value gets a chunk of its own */
			load->have_item = true;
			break;
		}
		wrong = add(load, &load->item, chunk);
		if (wrong != NULL)
			return wrong;
	}
	return bolt_reader_wrong(load->reader);
}

/* Add requests until the chunk is full, or there are no more */
static void
fill_requests(Load *load, Quorum__CopyChunk *chunk)
{
	Size		bytes = 0;

	chunk->requests = palloc(CHUNK_ITEMS * sizeof(ProtobufCBinaryData));
	while (load->next_request < list_length(load->requests))
	{
		ProtobufCBinaryData *request = list_nth(load->requests,
												load->next_request);

		bytes += request->len + ITEM_BYTES;
		if (chunk->n_requests > 0 &&
			(bytes > CHUNK_BYTES || chunk->n_requests == CHUNK_ITEMS))
			return;
		chunk->requests[chunk->n_requests++] = *request;
		load->next_request++;
	}
	load->phase++;
}

const char *
load_next(Load *load, Quorum__CopyChunk *chunk)
{
	const char *wrong = NULL;

	quorum__copy_chunk__init(chunk);
	if (load->phase == LOAD_HEADER)
	{
		load->has_all_passwords = has_all_passwords(load);
		wrong = fill_header(load, chunk);
		load->phase++;
		return wrong != NULL ? wrong : bolt_reader_wrong(load->reader);
	}
	chunk->auth = palloc(CHUNK_ITEMS * sizeof(void *));
	chunk->leases = palloc(CHUNK_ITEMS * sizeof(void *));
	chunk->keys = palloc(CHUNK_ITEMS * sizeof(void *));
	while (wrong == NULL && chunk->trailer == NULL &&
		   chunk->n_auth + chunk->n_leases + chunk->n_requests +
		   chunk->n_keys == 0)
	{
		CHECK_FOR_INTERRUPTS();
		switch (load->phase)
		{
			case LOAD_ROLES:
				wrong = fill(load, chunk, BUCKET_ROLES, add_role);
				break;
			case LOAD_USERS:
				wrong = fill(load, chunk, BUCKET_USERS, add_user);
				break;
			case LOAD_USER_MAP:
				wrong = fill(load, chunk, BUCKET_USERS, add_mapped_roles);
				break;
			case LOAD_LEASES:
				wrong = fill(load, chunk, BUCKET_LEASE, add_lease);
				break;
			case LOAD_REQUESTS:
				fill_requests(load, chunk);
				break;
			case LOAD_KEYS:
				wrong = fill(load, chunk, BUCKET_KEY, add_key);
				break;
			default:
				chunk->trailer = palloc(sizeof(Quorum__CopyTrailer));
				quorum__copy_trailer__init(chunk->trailer);
				break;
		}
	}
	return wrong;
}
