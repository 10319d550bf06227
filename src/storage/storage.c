/*-------------------------------------------------------------------------
 *
 * storage.c
 *	  Replacing the contents of both relations at once.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/storage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "storage/log/log_int.h"
#include "storage/storage.h"
#include "storage/tree/tree_int.h"

/*
 * writer: make TREE_INCOMING the main tree, and empty the log; see storage.h.
 * If there is no incoming tree, the main tree becomes empty.
 */
XLogRecPtr
storage_install(Relation tree_rel, const void *tree_host, uint32 tree_host_len,
				Relation log_rel, uint64 base_index, uint64 base_term,
				const void *log_host, uint32 log_host_len)
{
	TreeWriter	w;
	Buffer		log_meta_buffer;
	PageLog		log;
	TreeMeta   *meta;
	XLogRecPtr	lsn;
	bool		arrived;

	tree_writer_begin(&w, tree_rel, TREE_INCOMING);
	arrived = tree_writer_meta(&w)->roots[TREE_INCOMING].block !=
		InvalidBlockNumber;
	if (arrived)
	{
		tree_chain_drop_pending(&w);
		while (tree_writer_meta(&w)->garbage_count >= TREE_MAX_GARBAGE)
			tree_collect(&w, 1000);
	}

	log_prepare_reset(log_rel);

	/*
	 * one of the files may be exempt from WAL if it was just created or moved
	 */
	pagelog_begin(&log, RelationNeedsWAL(tree_rel) ? tree_rel : log_rel);
	meta = tree_change_meta(&w, &log);
	if (arrived)
	{
		tree_add_garbage(&w, meta, &meta->roots[TREE_MAIN]);
		meta->roots[TREE_MAIN] = meta->roots[TREE_INCOMING];
		meta->roots[TREE_INCOMING].block = InvalidBlockNumber;
	}
	else
		tree_start_over(&w, &log);
	meta->generation++;
	if (tree_host != NULL)
		tree_set_host_meta(meta, tree_host, tree_host_len);
	log_reset(&log, log_rel, base_index, base_term, log_host, log_host_len,
			  &log_meta_buffer);
	lsn = pagelog_finish(&log);
	ReleaseBuffer(log_meta_buffer);
	tree_writer_end(&w);
	return lsn;
}
