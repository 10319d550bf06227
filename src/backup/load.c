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
 * The program of src/inspect uses this file too, but only the functions that
 * need no server.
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
#include "migration/backups/backups.h"
#include "util/bytes.h"
#include "store/auth/password.h"
#include "store/copy/copy.h"
#include "util/pbmem.h"
#include "store/policy.h"

#include "util/compat.h"

/* A chunk has about this many bytes, and at most this many items. */
#define CHUNK_BYTES		(256 * 1024)
#define CHUNK_ITEMS		4096

/* Approximate size of an item in addition to its key and value */
#define ITEM_BYTES		64

/* A chunk of an export has up to about 4096 items, of fewer than ten fields */
#define CHUNK_MAX_FIELDS	200000

/* So much of a file is read at a time for its digest. */
#define PIECE_BYTES		(128 * 1024)

typedef enum LoadPhase
{
	LOAD_HEADER,
	LOAD_ROLES,
	LOAD_USERS,
	LOAD_USER_MAP,
	LOAD_LEASES,
	LOAD_REQUESTS,
	LOAD_PROVENANCE,
	LOAD_KEYS,
	LOAD_TRAILER
} LoadPhase;

struct Load
{
	MemoryContext context;
	BufFile    *file;			/* only after load_begin() */
	uint64		size;			/* of that file */
	BoltReader *reader;			/* NULL if the file is no database */
	Frames		frames;			/* if it is none */
	LoadPhase	phase;
	bool		in_bucket;		/* of the phase */
	/* an item that did not fit in the previous chunk */
	bool		have_item;
	BoltItem	item;
	bool		may_lack_passwords;
	bool		has_provenance; /* of all its revisions */
	List	   *lost_passwords; /* names of users */
	List	   *requests;		/* packed commands, ProtobufCBinaryData * */
	int			next_request;
	List	   *lost_in_requests;	/* passwords */
};

/* ----------------------------------------------------------------
 *	The file
 * ----------------------------------------------------------------
 */

const char	load_incomplete[] = "It is not complete.";

bool
load_recognizes(const void *bytes, size_t len)
{
	return migrate_is_framed(bytes, len) ||
		(len >= LOAD_HEAD_BYTES &&
		 bolt_get32((const uint8 *) bytes + BOLT_MAGIC_OFFSET) == BOLT_MAGIC);
}

static bool
is_framed(uint64 size, BoltInput input, void *arg)
{
	uint8		head[LOAD_HEAD_BYTES];
	size_t		len = Min(size, sizeof(head));

	input(0, head, len, arg);
	return migrate_is_framed(head, len);
}

static void
compute_digest(uint64 size, BoltInput input, void *arg, uint8 *digest)
{
	pg_cryptohash_ctx *hash = pg_cryptohash_create(PG_SHA256);
	uint8	   *piece = palloc(PIECE_BYTES);
	bool		ok = hash != NULL && pg_cryptohash_init(hash) >= 0;

	for (uint64 at = 0; ok && at < size; at += PIECE_BYTES)
	{
		size_t		len = Min(size - at, PIECE_BYTES);

		CHECK_FOR_INTERRUPTS();
		input(at, piece, len, arg);
		ok = pg_cryptohash_update(hash, piece, len) >= 0;
	}
	if (!ok || pg_cryptohash_final(hash, digest, SNAPSHOT_DIGEST_BYTES) < 0)
		elog(ERROR, "could not compute SHA-256");
	pg_cryptohash_free(hash);
	pfree(piece);
}

const char *
load_check_digest(uint64 size, BoltInput input, void *arg)
{
	uint64		rest = size % SNAPSHOT_BLOCK_BYTES;
	uint8		stored[SNAPSHOT_DIGEST_BYTES];
	uint8		computed[SNAPSHOT_DIGEST_BYTES];

	if (rest == 0 && size > 0 && !is_framed(size, input, arg))
		return NULL;
	if (rest != SNAPSHOT_DIGEST_BYTES)
		return load_incomplete;
	compute_digest(size - rest, input, arg, computed);
	input(size - rest, stored, sizeof(stored), arg);
	if (memcmp(stored, computed, sizeof(stored)) != 0)
		return "Its digest does not match its contents.";
	return NULL;
}

static Load *
create_load(void)
{
	Load	   *load = palloc0(sizeof(Load));

	load->context = CurrentMemoryContext;
	return load;
}

/* Returns NULL, or what is wrong */
static const char *
open_snapshot(Load *load, uint64 size, BoltInput input, void *arg)
{
	const char *wrong = NULL;

	/* the digest follows the last whole block */
	size -= size % SNAPSHOT_BLOCK_BYTES;
	if (is_framed(size, input, arg))
		load->frames = (Frames) {.input = input, .arg = arg, .size = size};
	else
		load->reader = bolt_reader_open(size, input, arg, &wrong);
	return wrong;
}

Load *
load_open_snapshot(uint64 size, BoltInput input, void *arg, const char **wrong)
{
	Load	   *load = create_load();

	*wrong = open_snapshot(load, size, input, arg);
	return *wrong == NULL ? load : NULL;
}

Load *
load_open(uint64 size, BoltInput input, void *arg, const char **wrong)
{
	Load	   *load = create_load();

	load->reader = bolt_reader_open(size, input, arg, wrong);
	return load->reader != NULL ? load : NULL;
}

Load *
load_begin(const void *bytes, size_t len)
{
	Load	   *load;

	if (!load_recognizes(bytes, len))
		return NULL;
	load = create_load();
	load->file = BufFileCreateTemp(false);
	return load;
}

void
load_add(Load *load, const void *bytes, size_t len)
{
	BufFileWrite(load->file, unconstify(void *, bytes), len);
	load->size += len;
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
	const char *wrong = NULL;

	if (load->reader == NULL && load->frames.input == NULL)
	{
		wrong = load_check_digest(load->size, read_file, load);
		if (wrong == NULL)
			wrong = open_snapshot(load, load->size, read_file, load);
	}
	load->frames.consumed = 0;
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
	MemoryContext old = MemoryContextSwitchTo(load->context);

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

bool
load_label(Load *load, Label *label)
{
	BoltItem	item;
	uint64		numbers[4] = {0};

	bolt_reader_bucket(load->reader, BUCKET_META);
	while (bolt_reader_next(load->reader, &item))
	{
		if (bytes_are(item.key, item.key_len, KEY_LABEL) &&
			item.value_len == sizeof(numbers))
			memcpy(numbers, item.value, sizeof(numbers));
	}
	label->cluster_id = pg_ntoh64(numbers[0]);
	label->index = pg_ntoh64(numbers[1]);
	label->revision = (int64) pg_ntoh64(numbers[2]);
	label->keys = pg_ntoh64(numbers[3]);
	return label->cluster_id != 0 &&
		label->index == load_number(load, BUCKET_META, KEY_INDEX);
}

static const char invalid_policy[] =
"A login, a named watch or the retention in it is not valid.";

const char *
load_commands(Load *load, List **commands, bool *with_logins)
{
	BoltItem	item;

	*commands = NIL;
	*with_logins = false;
	if (load->reader == NULL)
		return NULL;
	bolt_reader_bucket(load->reader, BUCKET_META);
	while (bolt_reader_next(load->reader, &item))
	{
		const char *key = (const char *) item.key;
		Quorum__Command *command;

		*with_logins |= bytes_begin_with(key, item.key_len, KEY_WITH_LOGINS) ||
			migrate_implies_logins(&item);
		if (!bytes_begin_with(key, item.key_len, KEY_POLICY) &&
			!bytes_begin_with(key, item.key_len, KEY_DROPPED) &&
			!bytes_begin_with(key, item.key_len, KEY_WATCH) &&
			!bytes_begin_with(key, item.key_len, KEY_REVOCATION))
			continue;
		command = (Quorum__Command *)
			pb_unpack(&quorum__command__descriptor, item.value, item.value_len);
		if (command == NULL)
			return invalid_policy;
		*commands = lappend(*commands, command);
	}
	return bolt_reader_wrong(load->reader);
}

const char *
load_policy(Load *load, List **commands, bool *with_logins)
{
	const char *wrong = load_commands(load, commands, with_logins);
	ListCell   *cell;

	foreach(cell, *commands)
	{
		if (!policy_is_valid(lfirst(cell)))
			return invalid_policy;
	}
	return wrong;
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
		if ((user->password.len > 0 || load->may_lack_passwords) &&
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

static const char *
add_provenance(Load *load, const BoltItem *item, Quorum__CopyChunk *chunk)
{
	chunk->provenance[chunk->n_provenance++] =
		bytes_copy(item->value, item->value_len);
	return NULL;
}

/*
 * If etcd has gone on with a file of ours, its revisions have no times.  The
 * last revision with a time would be taken for the state at any later time.
 */
static bool
has_provenance(Load *load, int64 revision)
{
	return load_number(load, BUCKET_META, BUCKET_PROVENANCE) == (uint64) revision &&
		load_count_requests(load) == 0;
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
load_unpack_chunk(ProtobufCBinaryData packed, Quorum__CopyChunk *chunk)
{
	Quorum__CopyChunk *unpacked = NULL;

	if (packed.len >= COPY_MAGIC_BYTES &&
		!pb_fields_exceed(&quorum__copy_chunk__descriptor,
						  packed.data + COPY_MAGIC_BYTES,
						  packed.len - COPY_MAGIC_BYTES, CHUNK_MAX_FIELDS))
		unpacked = copy_unpack((const char *) packed.data, packed.len);
	if (unpacked == NULL)
		return "It is not a chunk of a copy, or its format is not supported.";
	*chunk = *unpacked;
	return NULL;
}

const char *
load_next(Load *load, Quorum__CopyChunk *chunk)
{
	const char *wrong = NULL;

	quorum__copy_chunk__init(chunk);
	if (load->reader == NULL)
	{
		ProtobufCBinaryData packed;

		wrong = migrate_next_frame(&load->frames, &packed);
		return wrong != NULL ? wrong : load_unpack_chunk(packed, chunk);
	}
	if (load->phase == LOAD_HEADER)
	{
		load->may_lack_passwords = migrate_may_lack_passwords(load->reader);
		wrong = fill_header(load, chunk);
		load->has_provenance = wrong == NULL &&
			has_provenance(load, chunk->header->revision);
		load->phase++;
		return wrong != NULL ? wrong : bolt_reader_wrong(load->reader);
	}
	chunk->auth = palloc(CHUNK_ITEMS * sizeof(void *));
	chunk->leases = palloc(CHUNK_ITEMS * sizeof(void *));
	chunk->provenance = palloc(CHUNK_ITEMS * sizeof(ProtobufCBinaryData));
	chunk->keys = palloc(CHUNK_ITEMS * sizeof(void *));
	while (wrong == NULL && chunk->trailer == NULL &&
		   chunk->n_auth + chunk->n_leases + chunk->n_requests +
		   chunk->n_provenance + chunk->n_keys == 0)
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
			case LOAD_PROVENANCE:
				if (load->has_provenance)
					wrong = fill(load, chunk, BUCKET_PROVENANCE, add_provenance);
				else
					load->phase++;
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
