/*-------------------------------------------------------------------------
 *
 * applications.c
 *	  Who does what: for the view, the metrics, the console and the findings.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/applications.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/hsearch.h"

#include "health/applications.h"
#include "health/diagnosis.h"
#include "json/pbjson.h"
#include "member/shmem/stored.h"
#include "member/shmem/usage.h"
#include "store/read/meta.h"
#include "util/escape.h"

typedef struct Entry
{
	char		name[NAMEDATALEN];
	ApplicationRow *row;
} Entry;

typedef struct Listing
{
	const char *viewer;
	HTAB	   *by_name;
	List	   *rows;
} Listing;

const char *
applications_viewer(void)
{
	return may_see_clients() ? NULL : GetUserNameFromId(GetUserId(), false);
}

/*
 * A prefix, and the name of a user of etcd's API, can have any bytes.  What is
 * shown must be text in SQL and in JSON, and harmless on a terminal.
 */
static const char *
as_text(const char *bytes, size_t len)
{
	bool		is_text = pbjson_is_text(bytes, len) &&
		pg_verifymbstr(bytes, (int) len, true);

	for (size_t i = 0; i < len; i++)
	{
		unsigned char c = (unsigned char) bytes[i];

		is_text &= c >= ' ' && c != 0x7f && c != '\\' &&
			(c < 0x80 || GetDatabaseEncoding() == PG_UTF8 ||
			 GetDatabaseEncoding() == PG_SQL_ASCII);
	}
	return is_text ? pnstrdup(bytes, len) :
		escape_bytes(palloc(ESCAPED_SIZE(len)), bytes, len);
}

/* NULL if the viewer may not see it */
static ApplicationRow *
row_of(Listing *listing, const char *name)
{
	Entry	   *entry;
	bool		found;

	if (listing->viewer != NULL &&
		(name[0] == '\0' || strncmp(listing->viewer, name, NAMEDATALEN - 1) != 0))
		return NULL;
	entry = hash_search(listing->by_name, name, HASH_ENTER, &found);
	if (!found)
	{
		entry->row = palloc0(sizeof(ApplicationRow));
		entry->row->name = pstrdup(entry->name);
		entry->row->text = as_text(entry->name, strlen(entry->name));
		listing->rows = lappend(listing->rows, entry->row);
	}
	return entry->row;
}

static void
add_counters(Listing *listing)
{
	int			count = usage_count();

	for (int application = 0; application < count; application++)
	{
		ApplicationRow *row = row_of(listing, usage_name(application));

		if (row == NULL)
			continue;
		row->is_counted = true;
		row->calls = usage_get(application, USAGE_CALLS);
		row->usec = usage_get(application, USAGE_USEC);
		row->overloads = usage_get(application, USAGE_REFUSALS);
		row->space_refusals = usage_get(application, USAGE_SPACE_REFUSALS);
		row->slow_calls = usage_get(application, USAGE_SLOW_CALLS);
	}
}

static const char *
name_of_member(const List *members, uint64 id)
{
	for (int i = 0; i < list_length(members); i++)
	{
		const Quorum__Member *member = list_nth(members, i);

		if (member->id == id)
			return member->name;
	}
	return NULL;
}

static void
add_recent_use(Listing *listing, const List *members)
{
	List	   *uses = recent_use_list();

	for (int i = 0; i < list_length(uses); i++)
	{
		const RecentUse *recent = list_nth(uses, i);
		ApplicationRow *row = row_of(listing, recent->name);

		if (row == NULL)
			continue;
		use_add(&row->recent, &recent->use);
		if (recent->use.calls <= row->busiest_calls)
			continue;
		row->busiest_calls = recent->use.calls;
		row->busiest_member = name_of_member(members, recent->member);
	}
}

/* Returns the rows for the keys of no role */
static List *
add_stored(Listing *listing)
{
	bool		is_complete;
	List	   *all = stored_list(&is_complete);
	List	   *prefixes = NIL;

	for (int i = 0; i < list_length(all); i++)
	{
		const StoredRow *stored = list_nth(all, i);
		ApplicationRow *row = NULL;

		if (stored->role[0] != '\0')
			row = row_of(listing, stored->role);
		else if (listing->viewer == NULL)
		{
			row = palloc0(sizeof(ApplicationRow));
			row->name = row->text = "";
			prefixes = lappend(prefixes, row);
		}
		if (row == NULL)
			continue;
		row->prefix = as_text(stored->prefix, stored->prefix_len);
		row->is_measured = is_complete;
		row->keys = Max(stored->keys, 0);
		row->bytes = Max(stored->bytes, 0);
		row->quota = stored->quota;
		row->fills = stored->fills;
	}
	return prefixes;
}

static int
compare_names(const ListCell *a, const ListCell *b)
{
	return strcmp(((const ApplicationRow *) lfirst(a))->name,
				  ((const ApplicationRow *) lfirst(b))->name);
}

List *
applications_list(Relation store, const char *viewer)
{
	HASHCTL		control = {.keysize = NAMEDATALEN, .entrysize = sizeof(Entry),
	.hcxt = CurrentMemoryContext};
	Listing		listing = {.viewer = viewer};
	List	   *prefixes;

	listing.by_name = hash_create("pg_quorum applications", 64, &control,
								  HASH_ELEM | HASH_STRINGS | HASH_CONTEXT);
	add_counters(&listing);
	add_recent_use(&listing, store != NULL ? store_read_members(store) : NIL);
	prefixes = add_stored(&listing);
	hash_destroy(listing.by_name);
	list_sort(listing.rows, compare_names);
	return list_concat(listing.rows, prefixes);
}
