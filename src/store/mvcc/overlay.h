/*-------------------------------------------------------------------------
 *
 * overlay.h
 *	  The versions of keys that a batch has made and not yet written to the
 *	  tree.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/overlay.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_OVERLAY_H
#define PGQ_STORE_OVERLAY_H

#include "store/mvcc/undo_file.h"

typedef struct OverlayVersion
{
	/* previous version of the key in this overlay */
	struct OverlayVersion *older;
	UndoPosition older_in_file; /* counts only if "older" is NULL */
	KeyVersion	version;
	const char *index_value;	/* values of the items in the tree */
	uint32		index_value_len;
	const char *tree_value;
	uint32		tree_value_len;
} OverlayVersion;

typedef struct OverlayKey
{
	const char *key;
	uint32		key_len;
	OverlayVersion *newest;

	/* of its first version in the overlay */
	int64		first_revision;
	int64		first_create_revision;
	int64		first_version;
} OverlayKey;

typedef struct Overlay
{
	MemoryContext context;		/* of the versions; reset with the overlay */
	MemoryContext table_context;
	struct slots_hash *table;	/* by key */

	OverlayKey **keys;			/* the first nsorted are in key order */
	int			nkeys;
	int			nsorted;
	int			max_keys;

	OverlayVersion **versions;	/* in the order in which they were made */
	int			nversions;
	int			max_versions;
	bool		unordered;		/* versions is not ordered by revision */

	bool		values_apart;	/* the cluster version allows it */
	bool		mark_creations; /* likewise */
	Size		bytes;			/* approximate memory used by the versions */
	Size		newest_bytes;	/* of the keys and their newest values */
	Size		replaced_bytes; /* memory used by the other versions */

	/* the changes before versions[]; see overlay_evict_replaced() */
	UndoFile   *undo_file;		/* may be NULL */
	UndoPosition undo_end;
	UndoRecord	recalled;		/* by overlay_version_at() */
} Overlay;

extern Overlay *overlay_create(void);
extern void overlay_reset(Overlay *overlay);
extern void overlay_add(Overlay *overlay, const KeyVersion *version);
extern const OverlayKey *overlay_find(Overlay *overlay, const char *key,
									  uint32 key_len);
extern const KeyVersion *overlay_version_at(Overlay *overlay,
											const OverlayKey *key,
											int64 revision);
extern void overlay_sort(Overlay *overlay);
extern void overlay_sort_versions(Overlay *overlay);
extern int	overlay_seek(Overlay *overlay, const char *key, uint32 key_len);

/* For an overlay that is never written */
extern void overlay_evict_replaced(Overlay *overlay);
extern void overlay_rewind(Overlay *overlay, int64 revision);

#endif							/* PGQ_STORE_OVERLAY_H */
