/*-------------------------------------------------------------------------
 *
 * lease_read.c
 *	  Leases as readers see them, in any process.
 *
 * Of each lease a reader takes the newest published version.  A superseded
 * version may be removed as soon as its successor is published.  So when a
 * reader meets a version above the applied index that it knows, it reads the
 * applied index again.  If the version is still unpublished, the reader
 * remembers it and looks for an older one.  If there is none, the older one
 * may have been removed meanwhile; then the remembered version must be
 * published by now.  In this way no existing lease is missed, and each lease
 * is shown as it was at some moment of the read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/lease_read.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"

#include "util/progress.h"
#include "store/copy/copy.h"
#include "store/read/read.h"
#include "store/store_int.h"

/* Keys of a lease that are collected at a time; many callers want only one */
#define FIRST_SLICE_KEYS	32
#define SLICE_KEYS			1024

typedef struct LeaseReader
{
	Relation	tree;
	TreeScan   *scan;
	uint64		applied;		/* as last read from the meta */
	bool		fixed;			/* or as given, and not read again */
	bool		pending;		/* next is the version to continue with */
	LeaseVersion next;
} LeaseReader;

static bool
is_published(LeaseReader *reader, uint64 index)
{
	if (index > reader->applied && !reader->fixed)
	{
		MetaHead	head;

		read_head(reader->tree, &head);
		reader->applied = head.applied_index;
	}
	return index <= reader->applied;
}

/* Position the reader on the first lease whose id is not below id */
static void
begin_reader(LeaseReader *reader, Relation tree, int64 id)
{
	TreeKey		seek_key;

	memset(reader, 0, sizeof(*reader));
	reader->tree = tree;
	(void) is_published(reader, PG_UINT64_MAX);
	reader->scan = tree_scan_begin(tree, TREE_MAIN);
	lease_tree_key(&seek_key, id, PG_UINT64_MAX);
	tree_seek(reader->scan, &seek_key);
}

/* The next version in the tree; false at the end */
static bool
next_version(LeaseReader *reader, LeaseVersion *version)
{
	TreeItem	item;

	if (reader->pending)
	{
		reader->pending = false;
		*version = reader->next;
		return true;
	}
	CHECK_FOR_INTERRUPTS();
	if (!tree_next(reader->scan, &item) || item.key.space != SPACE_LEASE)
		return false;
	decode_lease(&item, version);
	return true;
}

/*
 * The newest published version of the next lease, which may be a revoked one;
 * false at the end
 */
static bool
next_lease(LeaseReader *reader, LeaseVersion *lease)
{
	LeaseVersion version;
	LeaseVersion unpublished;
	bool		any_unpublished = false;
	bool		any = false;

	memset(&unpublished, 0, sizeof(unpublished));
	while (next_version(reader, &version))
	{
		progress_note();
		if ((any && version.id != lease->id) ||
			(any_unpublished && version.id != unpublished.id))
		{
			/* This is the first version of the next lease; keep it. */
			reader->next = version;
			reader->pending = true;
			if (any || is_published(reader, unpublished.index))
				break;
			any_unpublished = false;
			continue;
		}
		if (any)
			continue;			/* superseded */
		if (is_published(reader, version.index))
		{
			*lease = version;
			any = true;
		}
		else
		{
			unpublished = version;
			any_unpublished = true;
		}
	}

	if (!any && any_unpublished && is_published(reader, unpublished.index))
	{
		*lease = unpublished;
		any = true;
	}
	return any;
}

static void
set_store_lease(StoreLease *lease, const LeaseVersion *version)
{
	lease->id = version->id;
	lease->ttl = version->ttl;
	lease->remaining = version->remaining;
	lease->index = version->index;
}

bool
store_get_lease(Relation tree, int64 id, StoreLease *lease)
{
	LeaseReader reader;
	LeaseVersion version;
	bool		found;

	begin_reader(&reader, tree, id);
	found = next_lease(&reader, &version) && version.id == id &&
		!version.revoked;
	tree_scan_end(reader.scan);
	if (found)
		set_store_lease(lease, &version);
	return found;
}

/* Visit the leases, and end the reader.  Returns false if visit has done so. */
static bool
visit_leases(LeaseReader *reader, StoreLeaseVisit visit, void *arg)
{
	LeaseVersion version;
	StoreLease	lease;
	bool		more = true;

	while (more && next_lease(reader, &version))
	{
		set_store_lease(&lease, &version);
		more = version.revoked || visit(&lease, arg);
	}
	tree_scan_end(reader->scan);
	return more;
}

void
store_scan_leases(Relation tree, int64 after_id, StoreLeaseVisit visit,
				  void *arg)
{
	uint32		generation = tree_generation(tree);
	LeaseReader reader;

	begin_reader(&reader, tree, (int64) ((uint64) after_id + 1));
	(void) visit_leases(&reader, visit, arg);
	tree_require_generation(tree, generation);
}

/* See copy.h. */
bool
store_scan_leases_at(Relation tree, uint64 index, uint64 from,
					 StoreLeaseVisit visit, void *arg)
{
	LeaseReader reader;

	begin_reader(&reader, tree, (int64) from);
	reader.applied = index;
	reader.fixed = true;
	return visit_leases(&reader, visit, arg);
}

/*
 * Keys are collected in slices, in their newest published versions.  A
 * compaction can remove such a version only after a newer one was published;
 * then the slice is collected again.
 */
StoreError
store_lease_keys_after(Relation tree, const StoreCaller *caller, int64 id,
					   const char *after, uint32 after_len,
					   StoreKeyVisit visit, void *arg)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum lease keys",
												  ALLOCSET_DEFAULT_SIZES);
	uint32		generation = tree_generation(tree);
	char	   *start = palloc(STORE_MAX_KEY_BYTES + 1);
	uint32		start_len = 0;
	StoreError	error = STORE_OK;
	bool		go_on = true;
	int			most;
	int			n;

	if (after_len > 0)
	{
		memcpy(start, after, after_len);
		start[after_len] = '\0';
		start_len = after_len + 1;
	}
	do
	{
		MemoryContext old_context;
		StorePermissions *permissions;
		AttachedKey *keys;
		StoreView	view;
		int64		compacted;
		int			i;

		CHECK_FOR_INTERRUPTS();
		old_context = MemoryContextSwitchTo(context);
		most = start_len == 0 ? FIRST_SLICE_KEYS : SLICE_KEYS;
		keys = palloc(most * sizeof(AttachedKey));
		do
		{
			read_view(&view, tree);
			n = lease_collect_keys(&view, NULL, id, start, start_len, keys,
								   most);
			error = read_verify(tree, generation, view.latest, &compacted);
		} while (error == STORE_COMPACTED);
		if (error == STORE_OK)
			error = store_permissions(tree, caller, &permissions);
		MemoryContextSwitchTo(old_context);

		for (i = 0; go_on && error == STORE_OK && i < n; i++)
		{
			if (!store_permits(permissions, STORE_READ, keys[i].key,
							   keys[i].key_len, NULL, 0))
				error = STORE_PERMISSION_DENIED;
			else
				go_on = visit(keys[i].key, keys[i].key_len, arg);
		}
		if (n > 0)
		{
			/* continue after the last key */
			memcpy(start, keys[n - 1].key, keys[n - 1].key_len);
			start[keys[n - 1].key_len] = '\0';
			start_len = keys[n - 1].key_len + 1;
		}
		MemoryContextReset(context);
	} while (go_on && error == STORE_OK && n == most);

	MemoryContextDelete(context);
	pfree(start);
	return error;
}

StoreError
store_lease_keys(Relation tree, const StoreCaller *caller, int64 id,
				 StoreKeyVisit visit, void *arg)
{
	return store_lease_keys_after(tree, caller, id, NULL, 0, visit, arg);
}
