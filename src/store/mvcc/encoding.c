/*-------------------------------------------------------------------------
 *
 * encoding.c
 *	  The format of the state machine's items in the tree.
 *
 * Numbers inside values are base-128 varints with the low bits first, as in
 * protocol buffers, because most of them are small.  Lease ids are random
 * 63-bit numbers, so they are stored with all 8 bytes, and only if there is a
 * lease.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/encoding.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/damage.h"
#include "store/mvcc/encoding.h"
#include "store/mvcc/items.h"
#include "util/pbmem.h"
#include "util/reason.h"

/* Flags byte of a version and of an index item */
#define ITEM_TOMBSTONE	0x01
#define ITEM_LEASE		0x02
#define ITEM_APART		0x04
#define ITEM_FLAGS		(ITEM_TOMBSTONE | ITEM_LEASE | ITEM_APART)
#define ITEM_CREATES	0x08	/* only in the index */

/* Field numbers of StoreMeta that meta_head() reads */
#define META_FORMAT				1
#define META_APPLIED_INDEX		2
#define META_REVISION			4
#define META_COMPACTED_REVISION	5
#define META_AUTH_ENABLED		10
#define META_AUTH_REVISION		11
#define META_ALARMS				12
#define META_KEY_SET			19
#define META_WATCHES_INDEX		25
#define META_ARCHIVED_REVISION	32
#define META_COUNTED_FROM		35
#define META_COUNT_NEXT_REVISION	36
#define META_COUNT_NEXT_SUB		37
#define META_IS_CLOSED			100

/* Field number in AlarmMember */
#define ALARM_KIND				2

/*
 * When keys are loaded in order, their leaf pages would be completely filled.
 * Later puts come in any order, and each adds a new version next to the old
 * one, so the first put to each full page would split it.  This percentage of
 * each page is therefore left free.  The other keyspaces grow only at their
 * ends, or are small.
 */
#define KEY_ROOM_PERCENT		10

void
store_register_spaces(void)
{
	for (KeySet set = 0; set < KEY_SETS; set++)
	{
		tree_reserve_room(space_in_set(SPACE_KEY, set), KEY_ROOM_PERCENT);
		tree_use_ring(space_in_set(SPACE_REVISION, set));
		tree_use_ring(space_in_set(SPACE_VALUE, set));
	}
}

static void
corrupted(const char *what)
{
	ereport(ERROR,
			(errdamage(NULL),
			 errmsg("damaged %s in the key-value store", what),
			 errhint("Run quorum.check() to look for damaged pages.")));
}

/* ----------------------------------------------------------------
 *	Ranges of keys
 * ----------------------------------------------------------------
 */

void
key_range_set(KeyRange *range, const char *key, uint32 key_len,
			  const char *range_end, uint32 range_end_len)
{
	/* In an empty field of a message, the data pointer may be NULL. */
	range->start = key_len > 0 ? key : "";
	range->start_len = key_len;
	range->end = NULL;
	range->end_len = 0;

	if (range_end_len == 0)
		range->kind = KEY_RANGE_POINT;
	else if (range_end_len == 1 && range_end[0] == '\0')
		range->kind = KEY_RANGE_OPEN;
	else
	{
		range->kind = KEY_RANGE_INTERVAL;
		range->end = range_end;
		range->end_len = range_end_len;
	}
}

/* Is the key after the end of the range?  It must not be before the start. */
bool
key_range_ends_before(const KeyRange *range, const char *key, uint32 key_len)
{
	switch (range->kind)
	{
		case KEY_RANGE_POINT:
			return !bytes_equal(key, key_len, range->start, range->start_len);
		case KEY_RANGE_INTERVAL:
			return bytes_compare(key, key_len, range->end, range->end_len) >= 0;
		case KEY_RANGE_OPEN:
			return false;
	}
	return true;
}

bool
key_range_contains(const KeyRange *range, const char *key, uint32 key_len)
{
	if (bytes_compare(key, key_len, range->start, range->start_len) < 0)
		return false;
	return !key_range_ends_before(range, key, key_len);
}

/*
 * store_prefix_end
 *		The range_end for all keys that begin with prefix, by the rule of
 *		etcd's clients.
 */
char *
store_prefix_end(const char *prefix, uint32 len, uint32 *end_len)
{
	char	   *end;
	uint32		n = len;

	while (n > 0 && (uint8) prefix[n - 1] == 0xff)
		n--;

	end = palloc(n + 1);
	if (n == 0)
	{
		end[0] = '\0';
		*end_len = 1;
	}
	else
	{
		memcpy(end, prefix, n);
		end[n - 1]++;
		*end_len = n;
	}
	return end;
}

/* ----------------------------------------------------------------
 *	Keys of the tree
 * ----------------------------------------------------------------
 */

/*
 * The start of a range in a request may be longer than any stored key.  Its
 * first TREE_MAX_KEY_BYTES are then sufficient for a seek, because no stored
 * key lies between them and the whole.
 */
static inline void
set_key_bytes(TreeKey *tree_key, KeySet set, const char *key, uint32 key_len)
{
	tree_key->space = space_in_set(SPACE_KEY, set);
	tree_key->len = (uint16) Min(key_len, TREE_MAX_KEY_BYTES);
	tree_key->data = key;
}

/*
 * The tree key of a version.  A seek to it finds the newest version of the key
 * that is not after (revision, sub).
 */
void
version_tree_key(TreeKey *tree_key, KeySet set, const char *key,
				 uint32 key_len, int64 revision, int64 sub)
{
	set_key_bytes(tree_key, set, key, key_len);
	tree_key->major = ~(uint64) revision;
	tree_key->minor = ~(uint64) sub;
}

/* A position after all versions of the key and before the next key */
void
key_end_tree_key(TreeKey *tree_key, KeySet set, const char *key, uint32 key_len)
{
	set_key_bytes(tree_key, set, key, key_len);
	tree_key->major = PG_UINT64_MAX;
	tree_key->minor = PG_UINT64_MAX;
}

void
number_tree_key(TreeKey *tree_key, uint8 space, uint64 major, uint64 minor)
{
	tree_key->space = space;
	tree_key->len = 0;
	tree_key->data = "";
	tree_key->major = major;
	tree_key->minor = minor;
}

/* ----------------------------------------------------------------
 *	Values of the tree
 * ----------------------------------------------------------------
 */

/*
 * Write the part of the item that precedes the user's value, at most
 * VERSION_HEADER_MAX bytes
 */
uint32
encode_version_header(char *buffer, const KeyVersion *version)
{
	char	   *p = buffer;

	if (version->tombstone)
	{
		*p++ = ITEM_TOMBSTONE;
		return p - buffer;
	}

	Assert(version->create_revision <= version->revision);
	*p++ = (version->lease != 0 ? ITEM_LEASE : 0) |
		(version->apart ? ITEM_APART : 0);
	p += varint_put(p, version->revision - version->create_revision);
	p += varint_put(p, version->version);
	if (version->lease != 0)
	{
		uint64		lease = (uint64) version->lease;
		int			i;

		for (i = 0; i < 8; i++)
			*p++ = (char) (lease >> (8 * i));
	}
	if (version->apart)
		p += varint_put(p, version->value_len);
	return p - buffer;
}

/* Decode the length of a value that is stored apart; returns what follows */
static const char *
decode_apart(const char *p, const char *end, KeyVersion *version)
{
	uint64		len;

	p = varint_get(p, end, &len);
	if (p == NULL || len == 0 || len > TREE_MAX_VALUE_BYTES)
		corrupted("length of a value");
	version->value = NULL;
	version->value_len = (uint32) len;
	return p;
}

/* Decode the tree key of a version; false if it is none of this set */
bool
decode_version_key(const TreeKey *tree_key, KeySet set, KeyVersion *version)
{
	if (tree_key->space != space_in_set(SPACE_KEY, set))
		return false;
	version->set = set;
	version->key = tree_key->data;
	version->key_len = tree_key->len;
	version->revision = (int64) ~tree_key->major;
	version->sub = (int64) ~tree_key->minor;
	return true;
}

/*
 * Decode an item of SPACE_KEY.  item->value must have been read.  The results
 * point into the item.  A value that is stored apart is left to value_read().
 */
void
decode_version(const TreeItem *item, KeyVersion *version)
{
	const char *p = item->value;
	const char *end = p + item->value_len;
	uint8		flags;
	uint64		distance;
	uint64		number = 0;

	if (!decode_version_key(&item->key, space_set(item->key.space), version) ||
		p >= end)
		corrupted("version of a key");

	flags = (uint8) *p++;
	version->tombstone = (flags & ITEM_TOMBSTONE) != 0;
	version->apart = (flags & ITEM_APART) != 0;
	version->create_revision = 0;
	version->version = 0;
	version->lease = 0;
	version->value = p;
	version->value_len = 0;
	if (flags & ~ITEM_FLAGS)
		corrupted("version of a key");
	if (version->tombstone)
		return;

	p = varint_get(p, end, &distance);
	if (p != NULL)
		p = varint_get(p, end, &number);
	if (p == NULL || distance >= (uint64) version->revision)
		corrupted("version of a key");
	version->create_revision = version->revision - (int64) distance;
	version->version = (int64) number;

	if (flags & ITEM_LEASE)
	{
		uint64		lease = 0;
		int			i;

		if (end - p < 8)
			corrupted("version of a key");
		for (i = 0; i < 8; i++)
			lease |= (uint64) (uint8) *p++ << (8 * i);
		version->lease = (int64) lease;
	}

	version->value = p;
	version->value_len = end - p;
	if (version->apart)
		(void) decode_apart(p, end, version);
}

/* Write the part of an index item that precedes the key */
uint32
encode_index_header(char *buffer, const KeyVersion *version, bool mark_creation)
{
	buffer[0] = version->tombstone ? ITEM_TOMBSTONE :
		version->apart ? ITEM_APART : 0;
	if (mark_creation && !version->tombstone && version->version == 1)
		buffer[0] |= ITEM_CREATES;
	return 1 + (version->apart ? varint_put(buffer + 1, version->value_len) : 0);
}

/*
 * Decode an item of SPACE_REVISION: key, tombstone, revision and sub, and the
 * length of a value that is stored apart.  version is 1 if the change is marked
 * as the creation of its key.
 */
void
decode_index(const TreeItem *item, KeyVersion *version)
{
	const char *end;

	if (space_letter(item->key.space) != SPACE_REVISION || item->value == NULL ||
		item->value_len < 1 ||
		((uint8) item->value[0] &
		 ~(ITEM_TOMBSTONE | ITEM_APART | ITEM_CREATES)))
		corrupted("item of the revision index");

	end = item->value + item->value_len;
	version->set = space_set(item->key.space);
	version->key = item->value + 1;
	version->apart = ((uint8) item->value[0] & ITEM_APART) != 0;
	version->tombstone = ((uint8) item->value[0] & ITEM_TOMBSTONE) != 0;
	version->revision = (int64) item->key.major;
	version->sub = (int64) item->key.minor;
	version->create_revision = 0;
	version->version = ((uint8) item->value[0] & ITEM_CREATES) != 0;
	version->lease = 0;
	version->value = NULL;
	version->value_len = 0;
	if (version->apart)
		version->key = decode_apart(version->key, end, version);
	version->key_len = end - version->key;
}

/* ----------------------------------------------------------------
 *	Leases
 * ----------------------------------------------------------------
 */

/*
 * The tree key of a version of a lease.  A seek to it finds the newest version
 * that is not after the log index; with PG_UINT64_MAX the newest of all.
 */
void
lease_tree_key(TreeKey *tree_key, int64 id, uint64 index)
{
	number_tree_key(tree_key, SPACE_LEASE, (uint64) id, ~index);
}

/* Write the value of a lease's item, at most LEASE_VALUE_MAX bytes */
uint32
encode_lease(char *buffer, const LeaseVersion *version)
{
	char	   *p = buffer;

	*p++ = version->revoked ? ITEM_TOMBSTONE : 0;
	if (!version->revoked)
	{
		p += varint_put(p, (uint64) version->ttl);
		p += varint_put(p, (uint64) version->remaining);
	}
	return p - buffer;
}

/* Decode the tree key of a lease; false if it is not in SPACE_LEASE */
bool
decode_lease_key(const TreeKey *tree_key, LeaseVersion *version)
{
	if (tree_key->space != SPACE_LEASE)
		return false;
	version->id = (int64) tree_key->major;
	version->index = ~tree_key->minor;
	return true;
}

/* Decode an item of SPACE_LEASE.  item->value must have been read. */
void
decode_lease(const TreeItem *item, LeaseVersion *version)
{
	const char *p = item->value;
	const char *end = p + item->value_len;
	uint64		ttl = 0;
	uint64		remaining = 0;
	uint8		flags;

	if (!decode_lease_key(&item->key, version) || p == NULL || p >= end)
		corrupted("lease");
	flags = (uint8) *p++;
	if (flags & ~ITEM_TOMBSTONE)
		corrupted("lease");
	version->revoked = (flags & ITEM_TOMBSTONE) != 0;
	if (!version->revoked)
	{
		p = varint_get(p, end, &ttl);
		if (p != NULL)
			p = varint_get(p, end, &remaining);
	}
	if (p != end)
		corrupted("lease");
	version->ttl = (int64) ttl;
	version->remaining = (int64) remaining;
}

static char *
put_lease_id(char *p, int64 id)
{
	int			i;

	for (i = 0; i < ATTACHMENT_ID_BYTES; i++)
		*p++ = (char) ((uint64) id >> (56 - 8 * i));
	return p;
}

static int64
get_lease_id(const char *p)
{
	uint64		id = 0;
	int			i;

	for (i = 0; i < ATTACHMENT_ID_BYTES; i++)
		id = id << 8 | (uint8) *p++;
	return (int64) id;
}

/*
 * Write the bytes of an attachment's tree key: ATTACHMENT_ID_BYTES with the
 * lease id, then the user key.  Returns their number.
 */
uint32
encode_attachment_bytes(char *buffer, int64 id, const char *key, uint32 key_len)
{
	memcpy(put_lease_id(buffer, id), key, key_len);
	return ATTACHMENT_ID_BYTES + key_len;
}

/*
 * The tree key of an attachment, from the result of encode_attachment_bytes()
 */
void
attachment_tree_key(TreeKey *tree_key, KeySet set, const char *bytes,
					uint32 len)
{
	number_tree_key(tree_key, space_in_set(SPACE_ATTACHMENT, set), 0, 0);
	tree_key->data = bytes;
	tree_key->len = (uint16) len;
}

/*
 * Decode the tree key of an attachment; false if it is none of this set
 */
bool
decode_attachment_key(const TreeKey *tree_key, KeySet set, int64 *id,
					  const char **key, uint32 *key_len)
{
	if (tree_key->space != space_in_set(SPACE_ATTACHMENT, set))
		return false;
	if (tree_key->len <= ATTACHMENT_ID_BYTES)
		corrupted("attachment of a lease");
	*id = get_lease_id(tree_key->data);
	*key = tree_key->data + ATTACHMENT_ID_BYTES;
	*key_len = tree_key->len - ATTACHMENT_ID_BYTES;
	return true;
}

/*
 * Write the value of a lease change, which has the same format as an
 * attachment's key
 */
uint32
encode_lease_change(char *buffer, const LeaseChange *change)
{
	return encode_attachment_bytes(buffer, change->id, change->key,
								   change->key_len);
}

/* Decode an item of SPACE_LEASE_CHANGE.  item->value must have been read. */
void
decode_lease_change(const TreeItem *item, LeaseChange *change)
{
	if (item->key.space != SPACE_LEASE_CHANGE || item->value == NULL ||
		item->value_len < ATTACHMENT_ID_BYTES)
		corrupted("change of a lease");
	change->index = item->key.major;
	change->number = item->key.minor;
	change->id = get_lease_id(item->value);
	change->key = item->value + ATTACHMENT_ID_BYTES;
	change->key_len = item->value_len - ATTACHMENT_ID_BYTES;
}

/* Convert a version to the message for clients, which borrows key and value */
void
version_to_kv(const KeyVersion *version, Mvccpb__KeyValue *kv)
{
	mvccpb__key_value__init(kv);
	kv->key.data = (uint8 *) version->key;
	kv->key.len = version->key_len;
	kv->mod_revision = version->revision;
	kv->create_revision = version->create_revision;
	kv->version = version->version;
	kv->lease = version->lease;
	if (version->value != NULL)
	{
		kv->value.data = (uint8 *) version->value;
		kv->value.len = version->value_len;
	}
}

/* ----------------------------------------------------------------
 *	The meta
 * ----------------------------------------------------------------
 */

/* The kind in an encoded AlarmMember, all of whose fields are varints */
static uint64
alarm_kind(const char *p, const char *end)
{
	uint64		kind = 0;

	while (p < end)
	{
		uint64		tag;
		uint64		value;

		p = varint_get(p, end, &tag);
		if (p != NULL)
			p = varint_get(p, end, &value);
		if (p == NULL || (tag & 7) != 0)
			corrupted("state");
		if (tag >> 3 == ALARM_KIND)
			kind = value;
	}
	return kind;
}

/*
 * Read a few numbers from the encoded meta, without decoding the rest.  Every
 * read needs them.
 */
void
meta_head(const char *meta, uint32 len, MetaHead *head)
{
	const char *p = meta;
	const char *end = meta + len;

	memset(head, 0, sizeof(*head));
	head->auth_revision = 1;

	while (p < end)
	{
		uint64		tag;
		uint64		value;

		p = varint_get(p, end, &tag);
		if (p == NULL)
			corrupted("state");
		switch (tag & 7)
		{
			case 0:				/* varint */
				p = varint_get(p, end, &value);
				if (p == NULL)
					corrupted("state");
				switch (tag >> 3)
				{
					case META_FORMAT:
						require_cluster_version((uint32) value);
						break;
					case META_APPLIED_INDEX:
						head->applied_index = value;
						break;
					case META_REVISION:
						head->revision = (int64) value;
						break;
					case META_COMPACTED_REVISION:
						head->compacted_revision = (int64) value;
						break;
					case META_ARCHIVED_REVISION:
						head->archived_revision = (int64) value;
						break;
					case META_COUNTED_FROM:
						head->counted_from = (int64) value;
						break;
					case META_COUNT_NEXT_REVISION:
						head->counted.revision = (int64) value;
						break;
					case META_COUNT_NEXT_SUB:
						head->counted.sub = (int64) value;
						break;
					case META_KEY_SET:
						head->set = (KeySet) value;
						break;
					case META_AUTH_ENABLED:
						head->auth_is_strict = value != 0;
						head->auth_enabled |= value != 0;
						break;
					case META_IS_CLOSED:
						head->auth_enabled |= value != 0;
						break;
					case META_AUTH_REVISION:
						head->auth_revision = value;
						break;
					case META_WATCHES_INDEX:
						head->watches_index = value;
						break;
				}
				break;
			case 1:				/* 8 bytes */
				p += 8;
				break;
			case 2:				/* length and bytes */
				p = varint_get(p, end, &value);
				if (p == NULL || value > (uint64) (end - p))
					corrupted("state");
				if (tag >> 3 == META_ALARMS &&
					alarm_kind(p,
							   p + value) == ETCDSERVERPB__ALARM_TYPE__CORRUPT)
					head->corrupt = true;
				p += value;
				break;
			case 5:				/* 4 bytes */
				p += 4;
				break;
			default:
				corrupted("state");
		}
	}
	if (p != end)
		corrupted("state");
}

/*
 * Decode the meta into the current memory context.  Raises an ERROR if it is
 * missing, damaged, or in a format that this version does not know.
 */
Quorum__StoreMeta *
meta_decode(const char *meta, uint32 len)
{
	Quorum__StoreMeta *result;

	if (len == 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("no_store"),
				 errmsg("the key-value store is not initialized")));

	result = (Quorum__StoreMeta *) pb_unpack(&quorum__store_meta__descriptor,
											 meta, len);
	if (result == NULL)
		corrupted("state");
	if (result->auth_revision == 0)
		result->auth_revision = 1;
	require_cluster_version(result->format);
	return result;
}

/* Raise an ERROR if this library does not know this cluster version */
void
require_cluster_version(uint32 version)
{
	if (version < CLUSTER_VERSION_OLDEST || version > CLUSTER_VERSION_NEWEST)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("the cluster version is %u, this pg_quorum knows versions %u to %u",
						version, CLUSTER_VERSION_OLDEST,
						CLUSTER_VERSION_NEWEST),
				 errhint("Install the version of pg_quorum that the other members have.")));
}

/* Encode the meta into a buffer of TREE_MAX_META_BYTES; returns the length */
uint32
meta_encode(const Quorum__StoreMeta *meta, char *buffer)
{
	size_t		len = quorum__store_meta__get_packed_size(meta);

	if (len > TREE_MAX_META_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("the configuration of the cluster does not fit on a page"),
				 errdetail("It takes %zu bytes, at most %d are possible.",
						   len, TREE_MAX_META_BYTES)));
	quorum__store_meta__pack(meta, (uint8 *) buffer);
	return (uint32) len;
}
