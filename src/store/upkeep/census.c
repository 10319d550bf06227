/*-------------------------------------------------------------------------
 *
 * census.c
 *	  What the keys of each application take of the store.
 *
 * The figures are those of the versions in the tree, and are not stored.  So
 * no crash, snapshot or upgrade can leave wrong ones.  The writer counts
 * all versions after its start, after an import, and when the prefixes of the
 * roles change.  From then on it books each one that it adds or removes.
 *
 * A count goes through the versions in the order of the tree, while commands and
 * compactions go on.  It books only their changes to what it has passed.
 * Meanwhile the previous ledger serves, so that a new role lifts no quota.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/census.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/mvcc/changes.h"
#include "store/policy.h"
#include "store/store_int.h"
#include "store/upkeep/census.h"
#include "store/upkeep/walk.h"

struct Census
{
	Store	   *store;
	uint64		added;

	MemoryContext roles_context;
	uint64		logins_index;	/* as of which they were read */
	List	   *roles;
	List	   *prefixes;		/* of all roles; sorted, each once */

	/* at least one of these is not NULL */
	Ledger	   *complete;
	Ledger	   *partial;		/* of the count that is under way */
	Walk		walk;			/* of that count */
};

void
census_begin_count(Census *census)
{
	ledger_destroy(census->partial);
	census->partial = ledger_create(census->store->context, census->prefixes);
	walk_begin(&census->walk);
}

Census *
census_create(Store *store)
{
	Census	   *census = MemoryContextAllocZero(store->context, sizeof(Census));

	census->store = store;
	census->roles_context = AllocSetContextCreate(store->context,
												  "quorum roles",
												  ALLOCSET_SMALL_SIZES);
	census_begin_count(census);
	return census;
}

/* An import has replaced the keys without a change for each */
void
census_forget(Census *census)
{
	ledger_destroy(census->complete);
	census->complete = NULL;
	census_begin_count(census);
}

/* ---------- roles ---------- */

static int
prefix_cmp(const ListCell *a, const ListCell *b)
{
	return bytes_order(*(ProtobufCBinaryData *) lfirst(a),
					   *(ProtobufCBinaryData *) lfirst(b));
}

static void
read_roles(Census *census, Relation tree)
{
	List	   *prefixes = NIL;
	ListCell   *cell;

	foreach(cell, policy_read_logins(tree))
	{
		const Quorum__Login *login = lfirst(cell);
		CensusRole *role = palloc(sizeof(CensusRole));

		role->name = login->name;
		role->quota = login->quota;
		role->prefixes = policy_counted_prefixes(login);
		if (login->privileges == LOGIN_DROPPED || role->prefixes == NIL)
			continue;
		census->roles = lappend(census->roles, role);
		prefixes = list_concat(prefixes, role->prefixes);
	}
	list_sort(prefixes, prefix_cmp);
	foreach(cell, prefixes)
	{
		if (census->prefixes == NIL ||
			prefix_cmp(list_last_cell(census->prefixes), cell) != 0)
			census->prefixes = lappend(census->prefixes, lfirst(cell));
	}
}

void
census_follow_logins(Census *census, Relation tree)
{
	uint64		logins_index = store_meta(census->store)->logins_index;
	MemoryContext old;

	if (logins_index == census->logins_index)
		return;
	census->roles = census->prefixes = NIL;
	MemoryContextReset(census->roles_context);
	old = MemoryContextSwitchTo(census->roles_context);
	read_roles(census, tree);
	MemoryContextSwitchTo(old);
	census->logins_index = logins_index;
	if (!ledger_names(census->partial != NULL ? census->partial :
					  census->complete, census->prefixes))
		census_begin_count(census);
}

/* ---------- changes ---------- */

static uint32
bytes_of_version(const KeyVersion *version)
{
	return version->key_len + (version->tombstone ? 0 : version->value_len) +
		VERSION_OVERHEAD;
}

static bool
has_passed(const Census *census, const TreeKey *key)
{
	return census->partial != NULL && walk_has_passed(&census->walk, key);
}

static void
book(Census *census, const TreeKey *key, int keys, int64 bytes)
{
	ProtobufCBinaryData name = bytes_of(key->data, key->len);

	if (census->complete != NULL)
		ledger_change(census->complete, name, keys, bytes);
	if (has_passed(census, key))
		ledger_change(census->partial, name, keys, bytes);
}

void
census_add(Census *census, const KeyVersion *version)
{
	TreeKey		key;

	version_tree_key(&key, census->store->view.set, version->key,
					 version->key_len, version->revision, version->sub);
	census->added += bytes_of_version(version);
	book(census, &key, change_effect(version), bytes_of_version(version));
}

void
census_remove(Census *census, const TreeKey *key, uint32 bytes)
{
	book(census, key, 0, -(int64) bytes);
}

/* ---------- the count ---------- */

uint32
census_measure(VersionScan *scan, const TreeItem *item, KeyVersion *version)
{
	TreeItem	head = *item;

	if (item->value == NULL && !versions_head(scan, VERSION_HEADER_MAX, &head))
		elog(ERROR, "a version has vanished while the writer read it");
	decode_version(&head, version);
	if (!version->apart)
		version->value_len += item->value_len - head.value_len;
	if (item->value == NULL)
		pfree(unconstify(char *, head.value));
	version->value = NULL;
	return bytes_of_version(version);
}

/* WalkVisit */
static void
count_version(VersionScan *scan, const TreeItem *item, void *arg)
{
	Census	   *census = arg;
	const TreeKey *before = &census->walk.passed;
	ProtobufCBinaryData name = bytes_of(item->key.data, item->key.len);
	bool		is_newest = !bytes_same(name, bytes_of(before->data, before->len));
	KeyVersion	version;
	uint32		bytes = census_measure(scan, item, &version);

	ledger_add(census->partial, name, is_newest && !version.tombstone, bytes);
}

static void
end_count(Census *census)
{
	if (census->complete != NULL)
		ledger_take_growth(census->partial, census->complete);
	ledger_destroy(census->complete);
	census->complete = census->partial;
	census->partial = NULL;
}

StoreCompaction
census_step(Census *census, Relation tree, int versions)
{
	StoreCompaction state;

	Assert(census->store->view.tree == NULL);
	if (census->partial == NULL)
		return COMPACTION_DONE;
	state = walk_step(&census->walk, tree, census->store->meta->key_set, versions,
					  count_version, census);
	if (state == COMPACTION_DONE)
		end_count(census);
	return state;
}

/* ---------- the figures ---------- */

Census *
store_census(Store *store)
{
	return store->census;
}

bool
census_is_complete(const Census *census)
{
	return census->partial == NULL;
}

uint64
census_added(const Census *census)
{
	return census->added;
}

Ledger *
census_ledger(const Census *census)
{
	return census->complete != NULL ? census->complete : census->partial;
}

const List *
census_roles(const Census *census)
{
	return census->roles;
}

Holding
census_holding(const Census *census, const CensusRole *role)
{
	const Ledger *ledger = census_ledger(census);
	Holding		holding = {0};
	ListCell   *cell;

	foreach(cell, role->prefixes)
	{
		const ProtobufCBinaryData *prefix = lfirst(cell);
		const Account *account = ledger_find(ledger, *prefix);

		/* the count of a new prefix may be under way */
		if (account == NULL || !bytes_same(account->prefix, *prefix))
			continue;
		holding.keys += account->keys;
		holding.bytes += account->bytes;
		holding.growth += ledger_growth(ledger, account);
	}
	return holding;
}
