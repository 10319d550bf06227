/*-------------------------------------------------------------------------
 *
 * copy.h
 *	  Logical copies of the store: the chunks, and how to create and check
 *	  them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/copy.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_COPY_H
#define PGQ_STORE_COPY_H

#include "common/sha2.h"

#include "copy.pb-c.h"
#include "store/leases/lease_read.h"

/*
 * The bytes before the packed CopyChunk: a magic number and the format version
 */
#define COPY_MAGIC			"PGQC\001"
#define COPY_MAGIC_BYTES	5

/* The highest number of a change; values.c multiplies it */
#define COPY_MAX_SUB		((int64) PG_UINT32_MAX)

/* State of a reader of a copy */
typedef struct CopyState
{
	uint64		copy;			/* random number of the copy */
	uint64		next;			/* number of the next chunk */
	int64		revision;		/* of the copy */
	/* lowest mod_revision of a key so far; 0: none */
	int64		least_revision;
	uint64		keys;
	uint64		leases;
	bool		auth_enabled;
	bool		complete;		/* the trailer has been read */
	uint64		keys_announced;
	bool		history;
	int64		compacted_revision; /* with history; 0: none */
	int64		last_revision;	/* with history: of the last key */
	int64		last_sub;
	uint32		last_len;		/* of the last key; 0: none */
	char		last_key[STORE_MAX_KEY_BYTES];
} CopyState;

/*
 * Unpack a chunk into the current memory context; NULL if the bytes are not a
 * chunk
 */
extern Quorum__CopyChunk *copy_unpack(const char *bytes, size_t len);

/* Pack a chunk into the current memory context */
extern char *copy_pack(const Quorum__CopyChunk *chunk, uint32 *len);

/*
 * Check the next chunk of a copy.  Returns NULL and advances the state if it
 * is valid, otherwise a sentence that says what is wrong.  The state must be
 * all zeros before the first chunk.  Everything that an import relies on is
 * checked here, except the digest.
 */
extern const char *copy_accept(CopyState *state,
							   const Quorum__CopyChunk *chunk, size_t max_key);

/*
 * The same for the sender of an import, with further checks.  They are not in
 * copy_accept(), whose rules for log entries must not change.
 */
extern const char *copy_admit(CopyState *state, const Quorum__CopyChunk *chunk);

/* Give the next chunk of a new copy its numbers, and fill in the trailer */
extern void copy_number(const CopyState *state, uint64 copy,
						Quorum__CopyChunk *chunk);

/*
 * Set the last key, which copy_accept() needs to check the order of keys, from
 * the previous chunk.  For a reader whose state was restored.
 */
extern void copy_note_keys(CopyState *state, const Quorum__CopyChunk *chunk);

/*
 * Update the digest of a copy.  It is all zeros before the first chunk.  For
 * each chunk except the trailer, the new digest is the SHA-256 of the old
 * digest followed by the bytes of the chunk.
 */
extern void copy_digest(uint8 digest[PG_SHA256_DIGEST_LENGTH],
						const char *bytes, size_t len);

/* ----------------------------------------------------------------
 *	Export (export.c): any process except the raft worker
 * ----------------------------------------------------------------
 */
typedef struct StoreExport StoreExport;
struct StoreAuthItem;

/*
 * A chunk is finished when it has this many bytes; a long value makes it
 * longer.  A variable so that tests can change it.
 */
extern int	store_export_bytes;

/* The published meta, and the users and roles that belong to it */
extern Quorum__StoreMeta *store_read_state(Relation tree,
										   struct StoreAuthItem **auth_items,
										   int *nauth);

/*
 * Visit the leases as of an applied index, beginning with the id "from" and
 * ordered by id as an unsigned number.  The versions must be locked.  visit
 * returns false to stop before this lease.  Returns true at the end.
 */
extern bool store_scan_leases_at(Relation tree, uint64 index, uint64 from,
								 StoreLeaseVisit visit, void *arg);

/*
 * Begin a copy of the published state.  The versions must be locked until its
 * end.
 */
extern StoreExport *store_export_begin(Relation tree, uint64 cluster_id,
									   const char *version);

/*
 * The next chunk, in the current memory context; NULL after the last.  The
 * relation may be closed and opened again between calls.
 */
extern char *store_export_next(StoreExport *copy, Relation tree, uint32 *len);

/* ----------------------------------------------------------------
 *	Import (import.c)
 * ----------------------------------------------------------------
 */

/*
 * Special values of ImportRequest.revision: keep the copy's revisions, or
 * raise them by a large number
 */
#define IMPORT_KEEP			0
#define IMPORT_BUMP			(-1)

/* From this cluster version on, ImportRequest.keys_only may be proposed */
#define IMPORT_KEYS_ONLY_CLUSTER_VERSION	4

/*
 * May a copy be imported into a store with this meta?  If so, *revision is set
 * to the store's revision after the import.
 *
 * occupied: the store has keys, users or roles.  copy_revision is the revision
 * of the copy, least_revision the lowest mod_revision of its keys (0: it has
 * no keys).  wanted and replace are from the ImportRequest.  Errors:
 * STORE_IMPORT_NOT_EMPTY, STORE_IMPORT_REVISION, and if the revision would be
 * too high STORE_NUMBER_OUT_OF_RANGE.
 */
extern StoreError store_plan_import(const Quorum__StoreMeta *meta,
									bool occupied,
									int64 copy_revision, int64 least_revision,
									int64 wanted, bool replace,
									int64 *revision);

#endif							/* PGQ_STORE_COPY_H */
