/*-------------------------------------------------------------------------
 *
 * snapshot.c
 *	  Streams the state to another member, and builds a state from such a
 *	  stream.
 *
 * The sender walks the tree in key order and leaves out everything newer than
 * the revision at which it began.  The rest does not change while it is being
 * sent, as long as no physical compaction runs and the index spares it.  For
 * leases the applied index takes the place of the revision.  Users and roles
 * are read when the stream begins, and sent in their place in the key order.
 * Members have no versions.
 * They are sent as they are when the walk reaches them, and may be newer than
 * the rest.  This is harmless: the receiver applies the entries after the
 * snapshot's index, which leads to the same records.  The same holds for the
 * keys of an unfinished import.  The stage (stage.c) is sent as far as it had
 * got at the beginning.
 *
 * Between two chunks the sender keeps only the next key.
 *
 * The receiver builds a second tree beside the one in use.  If it is
 * interrupted by a crash, or because the connection is lost, the unfinished
 * tree is discarded when the next attempt begins.
 *
 * Format of a chunk:
 *	magic number, CRC-32C of what follows, sequence number from 0, flags,
 *	number of items (4 bytes each, big-endian); then for each item:
 *	keyspace (1 byte), length of the key's bytes (2), these bytes, the two
 *	numbers (8 each), length of the value (4), the value.
 * The last chunk has a flag.  Without it the stream is incomplete.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "port/pg_bswap.h"
#include "port/pg_crc32c.h"
#include "storage/storage.h"
#include "utils/memutils.h"

#include "util/pbmem.h"
#include "store/auth/auth.h"
#include "store/copy/snapshot.h"
#include "store/mvcc/values.h"
#include "store/read/meta.h"
#include "store/read/read.h"
#include "util/reason.h"

#define CHUNK_MAGIC			0x71734331	/* "qsC1" */
#define CHUNK_HEADER_BYTES	20
#define CHUNK_CRC_END		8	/* the CRC covers the bytes after these */
#define CHUNK_FLAG_LAST		1

/*
 * Maximum number of items that one call examines.  Limits its time, as
 * max_bytes limits the chunk.
 */
#define CHUNK_EXAMINE_ITEMS	20000

/*
 * After this many versions that are too new, seek instead of stepping over
 * them
 */
#define CHUNK_SKIP_VERSIONS	32

/* Maximum number of changes, and of their bytes, in one call of tree_apply() */
#define INSTALL_SLICE		512
#define INSTALL_SLICE_BYTES	(1024 * 1024)

/* A position in a walk in key order */
typedef struct Position
{
	bool		valid;
	TreeKey		key;			/* its bytes are in data */
	char		data[TREE_MAX_KEY_BYTES];
} Position;

struct StoreSnapshotReader
{
	/* the last revision that is sent of each set; 0: nothing of it is */
	int64		revisions[KEY_SETS];
	KeySet		set;			/* of the store */
	StorePosition staged;		/* the end of its stage; all 0: none */
	uint32		generation;
	uint64		applied_index;
	uint32		sequence;
	bool		finished;
	Position	next;			/* the key to continue with */

	/* users and roles of the streamed state, and the next one to send */
	MemoryContext auth_context;
	StoreAuthItem *auth_items;
	int			n_auth_items;
	int			next_auth_item;
};

struct StoreSnapshotWriter
{
	Quorum__StoreMeta *meta;
	uint32		sequence;
	bool		complete;		/* the last chunk has been received */
	Position	last;			/* the last key received */
};

static void
position_set(Position *position, const TreeKey *key)
{
	position->valid = true;
	position->key = *key;
	memmove(position->data, key->data, key->len);
	position->key.data = position->data;
}

/* ----------------------------------------------------------------
 *	The sender
 * ----------------------------------------------------------------
 */

/*
 * Begin to stream the published state.  *meta is set to its meta.  Both the
 * meta and the reader are in the current memory context.
 */
StoreSnapshotReader *
store_snapshot_begin(Relation tree, Quorum__StoreMeta **meta)
{
	StoreSnapshotReader *reader = palloc0(sizeof(*reader));
	MemoryContext old_context;
	MetaHead	head;
	TreeKey		first;

	reader->auth_context = AllocSetContextCreate(CurrentMemoryContext,
												 "quorum snapshot users",
												 ALLOCSET_SMALL_SIZES);
	do
	{
		CHECK_FOR_INTERRUPTS();
		MemoryContextReset(reader->auth_context);
		*meta = store_read_meta(tree);
		old_context = MemoryContextSwitchTo(reader->auth_context);
		reader->auth_items = read_auth_items(tree, *meta,
											 &reader->n_auth_items);
		MemoryContextSwitchTo(old_context);
		read_head(tree, &head);
	} while (head.auth_revision != (*meta)->auth_revision);

	reader->revisions[(*meta)->key_set] = (*meta)->revision;
	if ((*meta)->import != NULL && (*meta)->import->key_set != 0)
		reader->revisions[(*meta)->import->key_set] =
			(*meta)->import->revision + (*meta)->import->shift;
	reader->set = (*meta)->key_set;
	if ((*meta)->stage != NULL && (*meta)->stage->id != 0)
		reader->staged = (StorePosition) {(*meta)->stage->revision,
		(*meta)->stage->changes};
	reader->generation = head.generation;
	reader->applied_index = (*meta)->applied_index;
	number_tree_key(&first, 0, 0, 0);
	position_set(&reader->next, &first);
	return reader;
}

/* The archive and the tallies come first in the tree */
int64
store_snapshot_spares(const StoreSnapshotReader *reader)
{
	int64		revision = reader->staged.revision;

	if (reader->next.key.space < SPACE_TALLY + KEY_SETS)
		return PG_INT64_MAX;
	for (int set = 0; set < KEY_SETS; set++)
		revision = Max(revision, reader->revisions[set]);
	return revision;
}

void
store_snapshot_end(StoreSnapshotReader *reader)
{
	MemoryContextDelete(reader->auth_context);
	pfree(reader);
}

static bool
change_belongs(const StoreSnapshotReader *reader, int set, uint64 revision,
			   uint64 sub)
{
	return revision <= (uint64) reader->revisions[set] ||
		(set == reader->set && revision == (uint64) reader->staged.revision &&
		 sub < (uint64) reader->staged.sub);
}

/* Is the item part of the state that is streamed? */
static bool
item_belongs(const StoreSnapshotReader *reader, const TreeKey *key)
{
	int			set = space_set(key->space);
	KeyVersion	version;
	LeaseVersion lease;

	if (set >= 0 && reader->revisions[set] == 0)
		return false;
	if (space_letter(key->space) == SPACE_REVISION)
		return change_belongs(reader, set, key->major, key->minor);
	if (space_letter(key->space) == SPACE_VALUE)
		return change_belongs(reader, set, key->major,
							  key->minor / VALUE_MAX_PIECES);
	if (key->space == SPACE_PROVENANCE)
		return key->major <= (uint64) reader->revisions[reader->set];
	if (key->space == SPACE_LEASE_CHANGE)
		return key->major <= reader->applied_index;
	if (set >= 0 && decode_version_key(key, set, &version))
		return change_belongs(reader, set, version.revision, version.sub);
	if (decode_lease_key(key, &lease))
		return lease.index <= reader->applied_index;
	return !auth_is_space(key->space);
}

/*
 * Continue after this key.  The increment cannot overflow, because no key has
 * the highest possible numbers.
 */
static void
set_next(StoreSnapshotReader *reader, const TreeKey *key)
{
	position_set(&reader->next, key);
	if (++reader->next.key.minor == 0)
		reader->next.key.major++;
}

/*
 * Continue with the next key that may belong to the state, after one that does
 * not
 */
static void
skip_to(StoreSnapshotReader *reader, const TreeKey *key)
{
	int			set = space_set(key->space);
	uint64		staged = set == reader->set ? reader->staged.revision : 0;
	bool		is_by_revision = space_letter(key->space) == SPACE_REVISION ||
		space_letter(key->space) == SPACE_VALUE;

	if (is_by_revision && key->major < staged)
	{
		TreeKey		stage;

		number_tree_key(&stage, key->space, staged, 0);
		position_set(&reader->next, &stage);
		return;
	}
	if (is_by_revision || key->space == SPACE_PROVENANCE ||
		key->space == SPACE_LEASE_CHANGE || auth_is_space(key->space) ||
		(set >= 0 && reader->revisions[set] == 0))
	{
		TreeKey		next_space;

		number_tree_key(&next_space, key->space + 1, 0, 0);
		position_set(&reader->next, &next_space);
		return;
	}
	if (key->space == SPACE_LEASE)
	{
		TreeKey		published;

		lease_tree_key(&published, (int64) key->major, reader->applied_index);
		position_set(&reader->next, &published);
		return;
	}
	position_set(&reader->next, key);
	reader->next.key.major = staged != 0 && ~key->major > staged ? ~staged :
		~(uint64) reader->revisions[set];
	reader->next.key.minor = 0;
}

static void
append_item(StringInfo chunk, const TreeItem *item)
{
	pq_sendint8(chunk, item->key.space);
	pq_sendint16(chunk, item->key.len);
	pq_sendbytes(chunk, item->key.data, item->key.len);
	pq_sendint64(chunk, item->key.major);
	pq_sendint64(chunk, item->key.minor);
	pq_sendint32(chunk, item->value_len);
	pq_sendbytes(chunk, item->value, item->value_len);
}

/*
 * Add the users and roles that come before a key, or all that are left if
 * before is NULL.  Returns how many were added.  They were read when the
 * stream began, because their versions may be removed meanwhile.
 */
static uint32
append_auth_items(StoreSnapshotReader *reader, StringInfo chunk,
				  const TreeKey *before, uint32 max_bytes)
{
	uint32		n = 0;

	while (reader->next_auth_item < reader->n_auth_items &&
		   (uint32) chunk->len < max_bytes)
	{
		const StoreAuthItem *auth_item =
			&reader->auth_items[reader->next_auth_item];
		TreeItem	item;

		if (before != NULL && tree_key_compare(&auth_item->key, before) >= 0)
			break;
		item.key = auth_item->key;
		item.value = auth_item->value;
		item.value_len = auth_item->value_len;
		append_item(chunk, &item);
		reader->next_auth_item++;
		n++;
	}
	return n;
}

static void
set_number(char *p, uint32 number)
{
	uint32		bytes = pg_hton32(number);

	memcpy(p, &bytes, sizeof(bytes));
}

/* Fill in the header, for which space was reserved */
static void
seal_chunk(StringInfo chunk, uint32 sequence, uint32 flags, uint32 nitems)
{
	pg_crc32c	crc;

	set_number(chunk->data, CHUNK_MAGIC);
	set_number(chunk->data + 8, sequence);
	set_number(chunk->data + 12, flags);
	set_number(chunk->data + 16, nitems);
	INIT_CRC32C(crc);
	COMP_CRC32C(crc, chunk->data + CHUNK_CRC_END, chunk->len - CHUNK_CRC_END);
	FIN_CRC32C(crc);
	set_number(chunk->data + 4, crc);
}

uint32
store_snapshot_next(StoreSnapshotReader *reader, Relation tree,
					uint32 max_bytes, char **chunk)
{
	StringInfoData buffer;
	TreeScan   *scan;
	uint32		nitems = 0;
	int			examined = 0;
	int			skipped = 0;
	uint32		flags = 0;

	if (reader->finished)
	{
		*chunk = NULL;
		return 0;
	}

	initStringInfo(&buffer);
	appendStringInfoSpaces(&buffer, CHUNK_HEADER_BYTES);
	scan = tree_scan_begin(tree, TREE_MAIN);
	tree_seek(scan, &reader->next.key);
	for (;;)
	{
		TreeItem	item;
		char	   *value = NULL;

		CHECK_FOR_INTERRUPTS();
		if (!tree_next(scan, &item))
		{
			nitems += append_auth_items(reader, &buffer, NULL, max_bytes);
			if (reader->next_auth_item < reader->n_auth_items)
				break;
			reader->finished = true;
			flags = CHUNK_FLAG_LAST;
			break;
		}

		examined++;
		if (!auth_is_space(item.key.space))
		{
			nitems += append_auth_items(reader, &buffer, &item.key, max_bytes);
			if ((uint32) buffer.len >= max_bytes)
				break;
		}
		if (!item_belongs(reader, &item.key))
		{
			set_next(reader, &item.key);
			if (++skipped >= CHUNK_SKIP_VERSIONS)
			{
				skip_to(reader, &item.key);
				tree_seek(scan, &reader->next.key);
				skipped = 0;
			}
		}
		else
		{
			skipped = 0;
			if (item.value == NULL)
			{
				if (!tree_scan_value(scan, &item))
					ereport(ERROR,
							(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
							 errreason("compacted"),
							 errmsg("the state to be streamed has been compacted")));
				value = (char *) item.value;
			}
			append_item(&buffer, &item);
			nitems++;
			set_next(reader, &item.key);
			if (value != NULL)
				pfree(value);
		}
		if ((uint32) buffer.len >= max_bytes || examined >= CHUNK_EXAMINE_ITEMS)
			break;
	}
	tree_scan_end(scan);
	tree_require_generation(tree, reader->generation);

	seal_chunk(&buffer, reader->sequence++, flags, nitems);
	*chunk = buffer.data;
	return buffer.len;
}

/* ----------------------------------------------------------------
 *	The receiver
 * ----------------------------------------------------------------
 */

/*
 * Discard an unfinished incoming tree, and begin a new one for the state that
 * meta describes.  The writer is in the current memory context.
 */
StoreSnapshotWriter *
store_install_begin(Relation tree, const Quorum__StoreMeta *meta)
{
	StoreSnapshotWriter *writer = palloc0(sizeof(*writer));
	char	   *packed;
	size_t		len;

	packed = pb_pack(&meta->base, &len);
	writer->meta = meta_decode(packed, len);
	pfree(packed);

	if (!tree_is_formatted(tree))
		tree_format(tree, NULL, 0);
	tree_discard_incoming(tree);
	return writer;
}

void
store_install_abort(StoreSnapshotWriter *writer, Relation tree)
{
	tree_discard_incoming(tree);
	quorum__store_meta__free_unpacked(writer->meta, &pb_allocator);
	pfree(writer);
}

static uint32
get_number(const char *p)
{
	uint32		bytes;

	memcpy(&bytes, p, sizeof(bytes));
	return pg_ntoh32(bytes);
}

static uint64
get_long_number(const char *p)
{
	uint64		bytes;

	memcpy(&bytes, p, sizeof(bytes));
	return pg_ntoh64(bytes);
}

/* Parse one item; returns NULL if it is invalid or does not end before end */
static const char *
parse_item(const char *p, const char *end, TreeChange *change)
{
	memset(change, 0, sizeof(*change));
	if (end - p < 3)
		return NULL;
	change->key.space = (uint8) p[0];
	change->key.len = (uint16) ((uint8) p[1] << 8 | (uint8) p[2]);
	p += 3;
	if (change->key.len > TREE_MAX_KEY_BYTES || end - p < change->key.len + 20)
		return NULL;
	change->key.data = p;
	p += change->key.len;
	change->key.major = get_long_number(p);
	change->key.minor = get_long_number(p + 8);
	change->value_len = get_number(p + 16);
	p += 20;
	if (change->value_len > TREE_MAX_VALUE_BYTES || end - p < change->value_len)
		return NULL;
	change->value = p;
	return p + change->value_len;
}

/* Is the chunk undamaged, and the next one in the sequence? */
static bool
chunk_is_next(const StoreSnapshotWriter *writer, const char *chunk, uint32 len)
{
	pg_crc32c	crc;

	if (writer->complete || len < CHUNK_HEADER_BYTES ||
		get_number(chunk) != CHUNK_MAGIC)
		return false;
	INIT_CRC32C(crc);
	COMP_CRC32C(crc, chunk + CHUNK_CRC_END, len - CHUNK_CRC_END);
	FIN_CRC32C(crc);
	return get_number(chunk + 4) == crc &&
		get_number(chunk + 8) == writer->sequence;
}

/*
 * Is this a version or a value of the staged revision that no received index
 * item names?  While the stream ran, the sender may have removed the stage, and
 * another command taken its revision.  Nothing would remove such an item here, so
 * that command would find its own effects.
 */
static bool
is_stray(const StoreSnapshotWriter *writer, Relation tree, const TreeKey *key)
{
	const Quorum__Stage *stage = writer->meta->stage;
	KeySet		set = writer->meta->key_set;
	bool		is_value = key->space == space_in_set(SPACE_VALUE, set);
	KeyVersion	version = {.revision = (int64) key->major,
	.sub = (int64) (key->minor / VALUE_MAX_PIECES)};
	KeyVersion	change;
	TreeKey		index;
	TreeItem	item;

	if ((!is_value && !decode_version_key(key, set, &version)) ||
		version.revision != stage->revision)
		return false;
	number_tree_key(&index, space_in_set(SPACE_REVISION, set), version.revision,
					version.sub);
	if (!tree_lookup(tree, TREE_INCOMING, &index, true, &item) ||
		tree_key_compare(&item.key, &index) != 0)
		return true;
	decode_index(&item, &change);
	return is_value ? (int) (key->minor % VALUE_MAX_PIECES) >= value_pieces(&change) :
		!bytes_equal(change.key, change.key_len, version.key, version.key_len);
}

/* With a stage, the index is written first, so that is_stray() can look at it */
static void
install_items(const StoreSnapshotWriter *writer, Relation tree, TreeChange *changes,
			  int n)
{
	uint8		index_space = space_in_set(SPACE_REVISION, writer->meta->key_set);
	MemoryContext old;
	int			first = 0;
	int			kept = 0;

	while (first < n &&
		   (writer->meta->stage == NULL || changes[first].key.space <= index_space))
		first++;
	if (first > 0)
		tree_apply(tree, TREE_INCOMING, changes, first, NULL, 0);
	if (first == n)
		return;

	old = MemoryContextSwitchTo(AllocSetContextCreate(CurrentMemoryContext,
													  "quorum install",
													  ALLOCSET_DEFAULT_SIZES));
	for (int i = first; i < n; i++)
	{
		if (!is_stray(writer, tree, &changes[i].key))
			changes[kept++] = changes[i];
	}
	MemoryContextDelete(MemoryContextSwitchTo(old));
	if (kept > 0)
		tree_apply(tree, TREE_INCOMING, changes, kept, NULL, 0);
}

bool
store_install_chunk(StoreSnapshotWriter *writer, Relation tree,
					const char *chunk, uint32 len)
{
	const char *p = chunk + CHUNK_HEADER_BYTES;
	const char *end = chunk + len;
	TreeChange *changes;
	uint32		nitems;
	uint32		i;
	Size		bytes = 0;
	int			n = 0;

	if (!chunk_is_next(writer, chunk, len))
		return false;

	nitems = get_number(chunk + 16);
	changes = palloc(INSTALL_SLICE * sizeof(TreeChange));
	for (i = 0; i < nitems; i++)
	{
		TreeChange *change = &changes[n];

		p = parse_item(p, end, change);
		if (p == NULL ||
			(writer->last.valid &&
			 tree_key_compare(&change->key, &writer->last.key) <= 0))
			break;
		position_set(&writer->last, &change->key);
		bytes += change->key.len + change->value_len;
		if (++n == INSTALL_SLICE || bytes >= INSTALL_SLICE_BYTES)
		{
			CHECK_FOR_INTERRUPTS();
			install_items(writer, tree, changes, n);
			n = 0;
			bytes = 0;
		}
	}
	if (i < nitems || p != end)
	{
		pfree(changes);
		return false;
	}
	install_items(writer, tree, changes, n);
	pfree(changes);

	writer->sequence++;
	writer->complete = (get_number(chunk + 12) & CHUNK_FLAG_LAST) != 0;
	return true;
}

bool
store_install_is_complete(const StoreSnapshotWriter *writer)
{
	return writer->complete;
}

/*
 * Replace the store's state with the incoming one, and the log with an empty
 * one that begins after its applied index.  Raises an ERROR if the stream was
 * incomplete.
 */
XLogRecPtr
store_install_finish(StoreSnapshotWriter *writer, Relation tree,
					 Relation log, const void *log_meta, uint32 log_meta_len)
{
	char		buffer[TREE_MAX_META_BYTES];
	XLogRecPtr	lsn;

	if (!writer->complete)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("wrong_state"),
				 errmsg("the streamed state is not complete")));

	lsn = storage_install(tree, buffer, meta_encode(writer->meta, buffer), log,
						  writer->meta->applied_index,
						  writer->meta->applied_term, log_meta, log_meta_len);
	quorum__store_meta__free_unpacked(writer->meta, &pb_allocator);
	pfree(writer);
	return lsn;
}

/*
 * Replace the state with an empty one with this meta, and the log with an
 * empty one that begins after its applied index
 */
XLogRecPtr
store_reset(Relation tree, const Quorum__StoreMeta *meta,
			Relation log, const void *log_meta, uint32 log_meta_len)
{
	char		buffer[TREE_MAX_META_BYTES];

	tree_forget_incoming(tree);
	return storage_install(tree, buffer, meta_encode(meta, buffer), log,
						   meta->applied_index, meta->applied_term,
						   log_meta, log_meta_len);
}

/* Make a damaged tree an empty one with this meta */
void
store_wipe(Relation tree, const Quorum__StoreMeta *meta)
{
	char		buffer[TREE_MAX_META_BYTES];

	tree_wipe(tree, buffer, meta_encode(meta, buffer));
}
