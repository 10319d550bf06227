/*-------------------------------------------------------------------------
 *
 * encoding.h
 *	  The format of the state machine's items in the tree.
 *
 * The tree maps (keyspace, bytes, major, minor) to a value, where major and
 * minor are two 64-bit numbers.  The keyspaces are:
 *
 *	'i'  The revision index: one item for each change, at (revision, sub).
 *		 Value: a flags byte; the length of the user's value, if that is stored
 *		 apart; the user key.
 *	'j'  Values that are stored apart, in pieces, at (revision, 64 * sub +
 *		 number of the piece); see values.c.
 *	'k'  The versions of the user keys.  bytes is the user key, the numbers are
 *		 the complements of revision and sub.  So the newest version of a key
 *		 comes first, and a read as of a revision is one forward seek.  Value:
 *		 a flags byte; for a put also the create revision (as the distance
 *		 from the revision), the version and the lease; then the user's value,
 *		 or its length if it is stored apart.
 *	'c'  Changes of leases that still need cleanup: one item for each, at
 *		 (log index, number).  Value: the lease id, followed by the user key if
 *		 the change is that this key has lost the lease.
 *	'l'  The versions of the leases, at (id, complement of the log index), so
 *		 that the newest comes first.  Value: a flags byte, the time to live,
 *		 and the time that was left at the last checkpoint.
 *	'm'  Members, at (id, 0).  Value: a packed Member.
 *	'n'  Logins.  bytes is the name.  Value: a packed Login.
 *	'o'  Named watches.  bytes is the channel.  Value: a packed NamedWatch.
 *	'p'  Stored chunks ("portions") of a copy that is being imported, at
 *		 (import, number).
 *	'r', 'u', 'x'  Roles, users, and the user map.  bytes is the name, the first
 *		 number is the complement of the auth revision (auth.c).  Value: a
 *		 packed Role, a packed User, or the name of a user.  A deleted one has
 *		 no value.
 *	't'  Attachments.  bytes is a lease id (big-endian) and a user key.  No
 *		 value.
 *	'v'  Blocks with the times and authors of revisions, at (the first revision
 *		 of the next block, 0); see provenance/block.c.
 *	32	 The archive: old versions that were moved here from 'k', unchanged.
 *	64	 Tallies.  bytes is the level, a byte that is 1 if there is no upper
 *		 bound, and that bound.  Value: the number of keys; revision and sub of
 *		 the first change that it lacks; the lower bound.
 *
 * A batch is written in key order.  It matters that 'i' sorts before 'j' and
 * 'k', 'c' before 'l', and 'l' before 't': a crash during the write then never
 * leaves a version or a value without its item in 'i' or 'c', so store_open()
 * can find everything that it must remove.
 *
 * The keyspaces from 'i' to 'k', and 't', exist in several sets.  The meta says
 * which set contains the keys.  An import fills another one and then switches
 * to it (import.c).  Set 0 has the letters, the others have numbers from 128.
 * Each set also has an archive and tallies, at 32 and 64 plus its number.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/encoding.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_ENCODING_H
#define PGQ_STORE_ENCODING_H

#include "util/bytes.h"
#include "storage/tree/tree.h"

#include "store/store.h"

#define SPACE_REVISION	'i'
#define SPACE_VALUE		'j'
#define SPACE_KEY		'k'
#define SPACE_LEASE_CHANGE	'c'
#define SPACE_LEASE		'l'
#define SPACE_MEMBER	'm'
#define SPACE_LOGIN		'n'
#define SPACE_NAMED_WATCH	'o'
#define SPACE_IMPORT	'p'
#define SPACE_ROLE		'r'
#define SPACE_ATTACHMENT	't'
#define SPACE_USER		'u'
#define SPACE_PROVENANCE	'v'
#define SPACE_USER_MAP	'x'
#define SPACE_ARCHIVE	32
#define SPACE_TALLY		64

typedef uint8 KeySet;

#define KEY_SETS		32
#define SET_SPACES		4		/* keyspaces in a set */
#define SPACE_OF_SET_1	128

/* Is it the archive or the tallies of any set? */
static inline bool
space_is_derived(uint8 space)
{
	return space >= SPACE_ARCHIVE && space < SPACE_TALLY + KEY_SETS;
}

/* The keyspace that stands for one of set 0 in another set */
static inline uint8
space_in_set(uint8 space, KeySet set)
{
	if (set == 0 || space_is_derived(space))
		return space + set;
	return SPACE_OF_SET_1 + (set - 1) * SET_SPACES +
		(space == SPACE_ATTACHMENT ? SET_SPACES - 1 : space - SPACE_REVISION);
}

/* The opposite: the letter of any keyspace */
static inline uint8
space_letter(uint8 space)
{
	if (space_is_derived(space))
		return space - space % KEY_SETS;
	if (space < SPACE_OF_SET_1)
		return space;
	return space % SET_SPACES == SET_SPACES - 1 ? SPACE_ATTACHMENT :
		SPACE_REVISION + space % SET_SPACES;
}

/* The set of a keyspace; -1 if there is only one of its kind */
static inline int
space_set(uint8 space)
{
	if (space_is_derived(space))
		return space % KEY_SETS;
	if (space >= SPACE_OF_SET_1)
		return 1 + (space - SPACE_OF_SET_1) / SET_SPACES;
	return (space >= SPACE_REVISION && space <= SPACE_KEY) ||
		space == SPACE_ATTACHMENT ? 0 : -1;
}

/* Where a key of SPACE_KEY is in the archive */
static inline TreeKey
archive_tree_key(const TreeKey *key)
{
	TreeKey		archived = *key;

	archived.space = SPACE_ARCHIVE + space_set(key->space);
	return archived;
}

/* Length of the lease id at the start of an attachment's tree key */
#define ATTACHMENT_ID_BYTES		8

/* Maximum number of bytes that encode_lease() writes */
#define LEASE_VALUE_MAX		24

/* Maximum number of bytes that encode_version_header() writes */
#define VERSION_HEADER_MAX	40

/* The same for encode_index_header() */
#define INDEX_HEADER_MAX	6

/*
 * One version of a user key: a value, or a tombstone if the key was deleted.
 * The struct does not own key and value.  value is NULL if it has not been
 * read; it is never NULL for an empty value.  value_len is then defined only if
 * the value is stored apart.
 */
typedef struct KeyVersion
{
	const char *key;
	uint32		key_len;
	bool		tombstone;
	bool		apart;			/* the value is in SPACE_VALUE */
	KeySet		set;			/* of the items that it was decoded from */
	int64		revision;		/* at which the version was made */
	int64		sub;
	int64		create_revision;	/* 0 in a tombstone, like version, lease */
	int64		version;
	int64		lease;
	const char *value;
	uint32		value_len;
} KeyVersion;

/* A version of a lease */
typedef struct LeaseVersion
{
	int64		id;
	uint64		index;			/* of the log entry that made it */
	bool		revoked;
	int64		ttl;			/* seconds; 0 if revoked, like remaining */
	int64		remaining;		/* seconds at last checkpoint; 0: ttl */
} LeaseVersion;

/*
 * A change of a lease, or of a key that has lost it.  The struct does not own
 * key.
 */
typedef struct LeaseChange
{
	uint64		index;
	uint64		number;			/* number of the change in its entry */
	int64		id;
	const char *key;			/* key_len 0: the lease itself changed */
	uint32		key_len;
} LeaseChange;

/*
 * A range of keys in etcd's convention: with an empty range_end the key alone,
 * with "\0" all keys from key on, otherwise the half-open interval
 */
typedef enum KeyRangeKind
{
	KEY_RANGE_POINT,
	KEY_RANGE_INTERVAL,
	KEY_RANGE_OPEN
} KeyRangeKind;

typedef struct KeyRange
{
	KeyRangeKind kind;
	const char *start;
	uint32		start_len;
	const char *end;			/* for KEY_RANGE_INTERVAL only */
	uint32		end_len;
} KeyRange;

extern void key_range_set(KeyRange *range, const char *key, uint32 key_len,
						  const char *range_end, uint32 range_end_len);
extern bool key_range_contains(const KeyRange *range, const char *key,
							   uint32 key_len);
extern bool key_range_ends_before(const KeyRange *range, const char *key,
								  uint32 key_len);

extern void version_tree_key(TreeKey *tree_key, KeySet set, const char *key,
							 uint32 key_len, int64 revision, int64 sub);
extern void key_end_tree_key(TreeKey *tree_key, KeySet set, const char *key,
							 uint32 key_len);
extern void number_tree_key(TreeKey *tree_key, uint8 space, uint64 major,
							uint64 minor);

extern uint32 encode_version_header(char *buffer, const KeyVersion *version);
extern void decode_version(const TreeItem *item, KeyVersion *version);
extern bool decode_version_key(const TreeKey *tree_key, KeySet set,
							   KeyVersion *version);

extern uint32 encode_index_header(char *buffer, const KeyVersion *version,
								  bool mark_creation);
extern void decode_index(const TreeItem *item, KeyVersion *version);

extern void lease_tree_key(TreeKey *tree_key, int64 id, uint64 index);
extern uint32 encode_lease(char *buffer, const LeaseVersion *version);
extern bool decode_lease_key(const TreeKey *tree_key, LeaseVersion *version);
extern void decode_lease(const TreeItem *item, LeaseVersion *version);
extern uint32 encode_lease_change(char *buffer, const LeaseChange *change);
extern void decode_lease_change(const TreeItem *item, LeaseChange *change);
extern uint32 encode_attachment_bytes(char *buffer, int64 id, const char *key,
									  uint32 key_len);
extern void attachment_tree_key(TreeKey *tree_key, KeySet set,
								const char *bytes, uint32 len);
extern bool decode_attachment_key(const TreeKey *tree_key, KeySet set,
								  int64 *id, const char **key,
								  uint32 *key_len);

extern void version_to_kv(const KeyVersion *version, Mvccpb__KeyValue *kv);

/* The parts of the meta that every read needs */
typedef struct MetaHead
{
	uint64		applied_index;
	int64		revision;
	int64		compacted_revision;
	int64		archived_revision;
	int64		counted_from;
	StorePosition counted;		/* count_next_revision and count_next_sub */
	bool		auth_enabled;	/* store_checks_callers() */
	bool		auth_is_strict; /* StoreMeta.auth_enabled */
	uint64		auth_revision;
	uint64		watches_index;
	KeySet		set;			/* that contains the keys */
	bool		corrupt;		/* is the CORRUPT alarm active? */
	uint32		generation;		/* see tree_generation() */
} MetaHead;

extern void meta_head(const char *meta, uint32 len, MetaHead *head);
extern Quorum__StoreMeta *meta_decode(const char *meta, uint32 len);
extern void require_cluster_version(uint32 version);
extern uint32 meta_encode(const Quorum__StoreMeta *meta, char *buffer);

/* Return an array, which may be NULL, with room for one more than n elements */
static inline void *
array_grow(void *array, int n, int *max, Size element)
{
	if (n < *max)
		return array;
	*max = Max(*max * 2, 16);
	return array == NULL ? palloc(*max * element) :
		repalloc_huge(array, *max * element);
}

#endif							/* PGQ_STORE_ENCODING_H */
