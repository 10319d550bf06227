/*-------------------------------------------------------------------------
 *
 * storage.h
 *	  The two relations: access methods, and functions that concern both.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/storage.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORAGE_H
#define PGQ_STORAGE_H

#include "executor/tuptable.h"
#include "storage/lock.h"
#include "utils/relcache.h"

#include "storage/log/logring.h"
#include "storage/tree/tree.h"

typedef enum StorageKind
{
	STORAGE_LOG,				/* quorum.raft_log, access method quorum_log */
	STORAGE_TREE				/* quorum.mvcc, access method quorum_tree */
} StorageKind;

/*
 * Decoders that turn a log entry or a tree item into a row, for sequential
 * scans.  This folder does not know what the bytes mean.  A decoder fills in
 * the values of all columns in the relation's tuple descriptor.  It returns
 * false to leave out the item.  Decoders are registered by _PG_init(); without
 * one, a scan returns no rows.  The decoder of the tree also finds the items,
 * with functions like those of a TreeScan.
 */
typedef bool (*StorageLogRow) (TupleDesc desc, const LogEntry *entry,
							   Datum *values, bool *isnull);
typedef struct StorageTreeRows
{
	void	   *(*begin) (Relation rel);	/* NULL: there are no items */
	bool		(*next) (void *scan, TreeItem *item);
	bool		(*value) (void *scan, TreeItem *item);
	bool		(*row) (Relation rel, const TreeItem *item, Datum *values,
						bool *isnull);
	void		(*end) (void *scan);
} StorageTreeRows;

extern void storage_register_rows(StorageLogRow log_row,
								  const StorageTreeRows *rows);

/*
 * Callbacks that decide which rows a user may see.  begin is called when a
 * scan starts, in a memory context that lives as long as the scan.  It raises
 * an ERROR if the user may see nothing.  If it returns a pointer, permits is
 * called with it for each item of the tree.  If no callbacks are registered,
 * all rows are visible.
 */
typedef void *(*StorageScanBegin) (Relation rel, StorageKind kind);
typedef bool (*StorageScanPermits) (void *access, const TreeItem *item);
extern void storage_register_access(StorageScanBegin begin,
									StorageScanPermits permits);

/*
 * writer: replace all contents, in one WAL record.  TREE_INCOMING becomes the
 * main tree, or the main tree becomes empty if there is none.  It gets the
 * given host meta.  The log becomes empty, gets the given host meta, and its
 * first entry will be base_index + 1. The pages of the old main tree are freed
 * later by tree_collect_garbage().  Afterwards the log needs a new handle
 * (logring_open()).
 */
extern XLogRecPtr storage_install(Relation tree_rel, const void *tree_meta,
								  uint32 tree_meta_len,
								  Relation log_rel, uint64 base_index,
								  uint64 base_term,
								  const void *log_meta, uint32 log_meta_len);

/*
 * Verify every page of a relation: page headers, order of keys, links,
 * incarnations, high keys, the free list, the segment table, and that no log
 * entry is missing.  In a tree, each page must be in use exactly once.  report
 * is called for each error found.  The caller should hold ExclusiveLock to
 * keep the writer out.  Otherwise, changes made during the verification may be
 * reported as errors.
 */
typedef void (*StorageReport) (const char *relation, BlockNumber block,
							   const char *finding, void *arg);
extern void storage_check(Relation rel, StorageKind kind, StorageReport report,
						  void *arg);

/* Called from _PG_init() if the library is preloaded */
extern void storage_note_preloaded(void);

/*
 * Before a utility statement: refuse the DDL on our tables that no callback of
 * an access method can prevent (SET ACCESS METHOD, SET UNLOGGED ...).
 */
extern void storage_check_ddl(Node *stmt);

#endif							/* PGQ_STORAGE_H */
