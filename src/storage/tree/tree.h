/*-------------------------------------------------------------------------
 *
 * tree.h
 *	  The store's B+tree: one writer, many readers.
 *
 * A tree maps keys to values.  A key consists of a keyspace byte, a byte
 * string and two 64-bit numbers, and keys are ordered by these parts in turn.
 * Byte strings are compared as by memcmp(), and a prefix comes before longer
 * strings.  The numbers are in ascending order.  The tree does not know what
 * the parts mean.
 *
 * There is exactly one writer: the member's raft worker, or a backend that
 * holds ExclusiveLock on the relation.  Only the writer may call the functions
 * marked "writer".  It must be in a transaction and have the relation open
 * with RowExclusiveLock or a stronger lock.  Functions marked "reader" need
 * the relation open with AccessShareLock, and may run at any time in any
 * process.  They keep no buffer lock or pin between calls.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/tree/tree.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TREE_H
#define PGQ_TREE_H

#include "access/xlogdefs.h"
#include "storage/block.h"
#include "utils/relcache.h"

/*
 * Maximum length of a key's byte string; three items of this size fit on a
 * page.
 */
#define TREE_MAX_KEY_BYTES		2668

/*
 * Maximum length of a value.  Values longer than a quarter page are stored on
 * overflow pages.
 */
#define TREE_MAX_VALUE_BYTES	(256 * 1024 * 1024)

/*
 * Space on the tree's meta page for state of the host, the code that uses the
 * tree.
 */
#define TREE_MAX_META_BYTES		4096

typedef struct TreeKey
{
	uint8		space;			/* keyspace */
	uint16		len;			/* bytes at data */
	const char *data;			/* borrowed */
	uint64		major;
	uint64		minor;
} TreeKey;

/*
 * The trees of a relation.  Readers see TREE_MAIN.  TREE_INCOMING is built
 * while a snapshot arrives from another member; storage_install() makes it the
 * main tree.
 */
typedef enum TreeId
{
	TREE_MAIN,
	TREE_INCOMING
} TreeId;

typedef struct TreeChange
{
	TreeKey		key;
	bool		remove;			/* remove the item; otherwise insert or replace
								 * it */
	const char *value;
	uint32		value_len;
} TreeChange;

/*
 * An item that was found.  key.data and value point into the caller's current
 * memory context or into the scan; see each function.
 */
typedef struct TreeItem
{
	TreeKey		key;
	const char *value;
	uint32		value_len;
} TreeItem;

typedef struct TreeStat
{
	BlockNumber pages;			/* in the file */
	BlockNumber free_pages;		/* free pages, to be reused */
	BlockNumber garbage_pages;	/* 1 if some pages of replaced trees are not
								 * freed yet, else 0; their number is not
								 * known */
	int			height;
} TreeStat;

typedef struct TreeScan TreeScan;

/*
 * writer: create an empty tree in a new relation file, with the given host
 * meta
 */
extern void tree_format(Relation rel, const void *meta, uint32 meta_len);

/* writer: the same in a damaged file, whose contents are lost */
extern void tree_wipe(Relation rel, const void *host, uint32 host_len);

/*
 * reader: has the relation been formatted?  ERROR DATA_CORRUPTED if its meta
 * page has other contents or an unknown format version
 */
extern bool tree_is_formatted(Relation rel);

/*
 * reader: copy the host meta, at most max bytes, and return its length.
 * *generation is set to the tree's generation; it may be NULL.
 */
extern uint32 tree_read_meta(Relation rel, void *meta, uint32 max,
							 uint32 *generation);

/*
 * reader: this number changes when storage_install() replaces the main tree,
 * and by tree_next_generation().  A reader that returns to the tree after that
 * finds other contents.  So a read of several pages is valid only if the number
 * is the same before and after it.
 */
extern uint32 tree_generation(Relation rel);

/* writer: change this number, so that reads in progress are not valid */
extern void tree_next_generation(Relation rel);

/* reader: raise ERROR 40001 if the generation is another one now */
extern void tree_require_generation(Relation rel, uint32 generation);

/*
 * reader: the same, unless the meta page is still in the state that *lsn
 * stands for.  Returns whether it has changed; only then *lsn, *meta, *len and
 * *generation are set.  *lsn is valid for one relation file.  Pass
 * InvalidXLogRecPtr for the first read.
 */
extern bool tree_read_new_meta(Relation rel, XLogRecPtr *lsn, void *meta,
							   uint32 max, uint32 *len, uint32 *generation);

/*
 * When keys of this keyspace are inserted in ascending order, leave this
 * percentage (at most 50) of each leaf free for keys that will be inserted
 * between them later.  By default no room is left.  This is set once when the
 * library is loaded, and is not stored in the relation.
 */
extern void tree_reserve_room(uint8 space, int percent);

/*
 * The leaves of this keyspace are written one after the other, and seldom read.
 * The writer then uses a ring of buffers for them, as COPY does, so that they
 * neither displace other pages nor fill shared buffers.  Set like the above.
 */
extern void tree_use_ring(uint8 space);

/*
 * writer: carry out a batch of changes, which must be in strictly ascending
 * order of keys.  Removing an item that does not exist is not an error.
 *
 * If meta is not NULL, it replaces the host meta: in the last record if
 * possible, otherwise in a separate record after all others.
 *
 * Usually takes one WAL record for each leaf.  After a crash, any prefix of
 * these records may have taken effect.  The new host meta is therefore never
 * there without all changes.  Does not flush.  Returns the LSN of the last
 * record; InvalidXLogRecPtr if nothing was changed.
 */
extern XLogRecPtr tree_apply(Relation rel, TreeId tree,
							 const TreeChange *changes, int nchanges,
							 const void *meta, uint32 meta_len);

/*
 * reader: where to cut a large batch that is carried out in parts.  A leaf
 * that loses all of its items in one call can be freed without being changed.
 * A part should therefore end where a leaf ends.  Returns the number of
 * changes for the next part: at least at_least (which must be 1 or more),
 * unless there are fewer.
 */
extern int	tree_whole_leaves(Relation rel, TreeId tree,
							  const TreeChange *changes,
							  int nchanges, int at_least);

/*
 * reader: find the first item at or after *key, and copy it into the current
 * memory context, with its whole value if want_value is set.  False if there
 * is none.
 */
extern bool tree_lookup(Relation rel, TreeId tree, const TreeKey *key,
						bool want_value, TreeItem *item);

/*
 * reader: the same, but of a value on overflow pages only the first max_value
 * bytes may be returned; item->value_len is the number of bytes returned.
 */
extern bool tree_lookup_head(Relation rel, TreeId tree, const TreeKey *key,
							 uint32 max_value, TreeItem *item);

/* Most keys for one call of tree_lookup_batch() */
#define TREE_MAX_BATCH			32

/* Gets the value of keys[number], while its leaf is locked */
typedef void (*TreeFound) (int number, const char *value, uint32 len, void *arg);

/*
 * reader: look up the items with exactly these keys, faster than one by one.
 * It may miss any of them, and misses all whose values are on overflow pages.
 */
extern void tree_lookup_batch(Relation rel, TreeId tree, const TreeKey *keys,
							  int nkeys, TreeFound found, void *arg);

/*
 * reader: forward scans.
 *
 * tree_seek() positions the scan before the first item at or after *key.
 * tree_next() returns the next item, or false at the end of the tree.  The
 * scan works on a copy of a leaf and keeps no buffer lock or pin between
 * calls.  item->key.data stays valid until the next call on the scan.
 *
 * If the value is on overflow pages, item->value is NULL.  tree_scan_value()
 * then reads it into the current memory context; false if the item was removed
 * meanwhile.  tree_scan_head() does the same for at most the first max_value
 * bytes.
 *
 * tree_skip() is tree_seek() for a key after the last item, but keeps the copy
 * of the leaf if the key belongs there.  tree_scan_needs_leaf() tells whether
 * the next call of tree_next() will read from the tree.
 *
 * tree_scan_peek() returns what tree_next() would after so many other calls, if
 * that is on the current leaf.
 *
 * tree_scan_find() goes to the item with exactly this key.  It may return an
 * earlier state of the item, so use it only for items that never change.
 */
extern TreeScan *tree_scan_begin(Relation rel, TreeId tree);
extern void tree_seek(TreeScan *scan, const TreeKey *key);
extern void tree_skip(TreeScan *scan, const TreeKey *key);
extern bool tree_scan_needs_leaf(TreeScan *scan);
extern bool tree_next(TreeScan *scan, TreeItem *item);
extern bool tree_scan_peek(TreeScan *scan, int ahead, TreeItem *item);
extern bool tree_scan_find(TreeScan *scan, const TreeKey *key, TreeItem *item);
extern bool tree_scan_value(TreeScan *scan, TreeItem *item);
extern bool tree_scan_head(TreeScan *scan, uint32 max_value, TreeItem *item);
extern void tree_scan_end(TreeScan *scan);

/*
 * reader: estimate the number of items from *from to before *to, which must not
 * be less.  Reads a few pages on each level.  Exact for up to two leaves.
 */
extern double tree_estimate(Relation rel, TreeId tree, const TreeKey *from,
							const TreeKey *to);

/* Maximum number of leaves that one call of tree_prefetch() requests */
#define TREE_MAX_PREFETCH		32

/* How far leaves have been requested, for ascending keys; zeroed at first */
typedef struct TreeAhead
{
	bool		begun;
	bool		all;
	TreeKey		end;
	char		end_data[TREE_MAX_KEY_BYTES];
} TreeAhead;

/*
 * reader: ask the operating system to read the first leaves with keys from
 * *from to *to that lie beyond *ahead, so that a later read need not wait for
 * the disk.  Returns how many were not in shared buffers and may be on their
 * way now.
 *
 * tree_scan_prefetch_value() does the same for the page that must be read,
 * apart from the leaf, to remove the item that tree_next() has just returned.
 */
extern int	tree_prefetch(Relation rel, TreeId tree, const TreeKey *from,
						  const TreeKey *to, TreeAhead *ahead);
extern bool tree_is_prefetched(const TreeAhead *ahead, const TreeKey *key);
extern void tree_scan_prefetch_value(TreeScan *scan);

/*
 * writer: discard TREE_INCOMING, if there is one; its pages are freed later by
 * tree_collect_garbage()
 */
extern void tree_discard_incoming(Relation rel);

/*
 * writer: the same without freeing its pages, before storage_install() makes
 * the main tree empty.  Reads nothing but the meta page, since others may be
 * damaged
 */
extern void tree_forget_incoming(Relation rel);

/*
 * writer: free at most max_pages pages of replaced or discarded trees.  True
 * if there is more to free.  Can be interrupted at any point, also by a crash,
 * and continued later.
 */
extern bool tree_collect_garbage(Relation rel, int max_pages);

/* reader: sizes, from the meta page and the file */
extern void tree_stat(Relation rel, TreeStat *stat);

/* The smallest possible key */
extern const TreeKey TreeKeyMinimum;

/* Compare two keys: <0, 0 or >0 */
extern int	tree_key_compare(const TreeKey *a, const TreeKey *b);

#endif							/* PGQ_TREE_H */
