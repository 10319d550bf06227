/*-------------------------------------------------------------------------
 *
 * snapshot.h
 *	  Streaming the state to another member.
 *
 * The sender reads the items of the tree as of one applied index and its
 * revision, in key order, and packs them into chunks.  It leaves out newer
 * items.  Physical compaction must not run meanwhile; the caller must ensure
 * that.  The receiver builds the tree TREE_INCOMING from the chunks, and then
 * replaces the main tree with it in one step.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/snapshot.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_SNAPSHOT_H
#define PGQ_STORE_SNAPSHOT_H

#include "access/xlogdefs.h"

#include "store/store.h"

typedef struct StoreSnapshotReader StoreSnapshotReader;
extern StoreSnapshotReader *store_snapshot_begin(Relation tree,
												 Quorum__StoreMeta **meta);

/*
 * The next chunk, of about max_bytes, palloc'd; returns 0 at the end.  Each
 * call may be in a transaction of its own, so the relation is passed each
 * time.
 */
extern uint32 store_snapshot_next(StoreSnapshotReader *reader, Relation tree,
								  uint32 max_bytes, char **chunk);

/*
 * The revision up to which the rest of the stream expects the versions in their
 * places.  PG_INT64_MAX: the archive and the tallies must not change at all.
 */
extern int64 store_snapshot_spares(const StoreSnapshotReader *reader);
extern void store_snapshot_end(StoreSnapshotReader *reader);

typedef struct StoreSnapshotWriter StoreSnapshotWriter;

/*
 * writer: discard an unfinished incoming tree, if there is one, and begin a
 * new one
 */
extern StoreSnapshotWriter *store_install_begin(Relation tree,
												const Quorum__StoreMeta *meta);

/*
 * writer: add a chunk.  Returns false if it is damaged or out of order; then
 * call store_install_abort().
 */
extern bool store_install_chunk(StoreSnapshotWriter *writer, Relation tree,
								const char *chunk, uint32 len);

/* writer: has the last chunk been added? */
extern bool store_install_is_complete(const StoreSnapshotWriter *writer);

/*
 * writer: replace the main tree with the incoming one.  The Store must be
 * opened again afterwards.
 */
extern XLogRecPtr store_install_finish(StoreSnapshotWriter *writer,
									   Relation tree,
									   Relation log, const void *log_meta,
									   uint32 log_meta_len);

/*
 * writer: replace the whole state with an empty one, in one step.  The Store
 * must be opened again afterwards.
 */
extern XLogRecPtr store_reset(Relation tree, const Quorum__StoreMeta *meta,
							  Relation log, const void *log_meta,
							  uint32 log_meta_len);
extern void store_wipe(Relation tree, const Quorum__StoreMeta *meta);
extern void store_install_abort(StoreSnapshotWriter *writer, Relation tree);

#endif							/* PGQ_STORE_SNAPSHOT_H */
