/*-------------------------------------------------------------------------
 *
 * walk.c
 *	  A walk through all versions, in steps between which the store changes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/walk.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/upkeep/walk.h"

void
walk_begin(Walk *walk)
{
	walk->passed = (TreeKey) {.data = walk->passed_data};
	walk->ahead.begun = walk->archive_ahead.begun = false;
}

/* The raft worker must not wait for the disk */
static int
prefetch(Walk *walk, Relation tree)
{
	TreeKey		archived = archive_tree_key(&walk->passed);
	TreeKey		end = {.space = walk->passed.space + 1, .data = ""};
	int			pages = 0;

	if (!tree_is_prefetched(&walk->ahead, &walk->passed))
		pages += tree_prefetch(tree, TREE_MAIN, &walk->passed, &end, &walk->ahead);
	end.space = archived.space + 1;
	if (!tree_is_prefetched(&walk->archive_ahead, &archived))
		pages += tree_prefetch(tree, TREE_MAIN, &archived, &end,
							   &walk->archive_ahead);
	return pages;
}

StoreCompaction
walk_step(Walk *walk, Relation tree, KeySet set, int versions, WalkVisit visit,
		  void *arg)
{
	VersionScan *scan;
	TreeItem	item;

	walk->passed.space = space_in_set(SPACE_KEY, set);
	if (prefetch(walk, tree) > 0)
		return COMPACTION_READS;

	scan = versions_begin(tree, set, VERSIONS_ALL, NULL);
	versions_seek(scan, &walk->passed);
	while (versions > 0 && versions_next(scan, &item))
	{
		if (walk_has_passed(walk, &item.key))
			continue;
		visit(scan, &item, arg);
		walk->passed = item.key;
		walk->passed.data = memcpy(walk->passed_data, item.key.data, item.key.len);
		versions--;
	}
	versions_end(scan);
	return versions == 0 ? COMPACTION_GOES_ON : COMPACTION_DONE;
}
