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

#include "store/mvcc/encoding.h"

typedef struct OverlayVersion
{
	/* previous version of the key in this overlay */
	struct OverlayVersion *older;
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
} Overlay;

extern Overlay *overlay_create(void);
extern void overlay_reset(Overlay *overlay);
extern void overlay_destroy(Overlay *overlay);
extern void overlay_add(Overlay *overlay, const KeyVersion *version);
extern const OverlayKey *overlay_find(Overlay *overlay, const char *key,
									  uint32 key_len);
extern const OverlayVersion *overlay_version_at(const OverlayKey *key,
												int64 revision);
extern void overlay_sort(Overlay *overlay);
extern void overlay_sort_versions(Overlay *overlay);
extern int	overlay_seek(Overlay *overlay, const char *key, uint32 key_len);

#endif							/* PGQ_STORE_OVERLAY_H */
