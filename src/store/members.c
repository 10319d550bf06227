/*-------------------------------------------------------------------------
 *
 * members.c
 *	  The members of the cluster, as the state machine records them.
 *
 * Members are not versioned.  An item contains what the last entry about the
 * member said.  Applying the same entries again leads to the same item, so
 * nothing more is needed after a crash, or when a snapshot from another member
 * contains records that are newer than its index.
 *
 * Of a removed member a short record of about twenty bytes stays forever,
 * because its id must not be used again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "storage/damage.h"
#include "store/read/meta.h"
#include "util/pbmem.h"
#include "store/store_int.h"

/* Find or create the batch's edit of a member.  The list is ordered by id. */
static MemberEdit *
find_edit(Store *store, uint64 id)
{
	MemoryContext old_context;
	MemberEdit *edit;
	ListCell   *cell;
	int			position = 0;

	foreach(cell, store->member_edits)
	{
		edit = lfirst(cell);
		if (edit->id == id)
			return edit;
		if (edit->id > id)
			break;
		position++;
	}

	old_context = MemoryContextSwitchTo(store->edit_context);
	edit = palloc0(sizeof(MemberEdit));
	edit->id = id;
	store->member_edits = list_insert_nth(store->member_edits, position, edit);
	MemoryContextSwitchTo(old_context);
	store->nchanges++;
	return edit;
}

/* Record a member with the batch, replacing what was recorded before */
void
store_record_member(Store *store, const Quorum__Member *member)
{
	MemberEdit *edit = find_edit(store, member->id);
	MemoryContext old_context = MemoryContextSwitchTo(store->edit_context);
	size_t		len;

	edit->data = pb_pack(&member->base, &len);
	edit->len = len;
	edit->removed = member->removed;
	MemoryContextSwitchTo(old_context);

	/* each instance joins as a learner; a founder's own record is none */
	if (member->is_learner && !member->awaited && !member->removed)
		store->meta->awaits_second = false;
}

/*
 * Record which instance a member is.  The rest of its record stays as it is:
 * the addresses may differ from those that other members have.
 */
void
store_record_instance(Store *store, uint64 id, uint64 instance)
{
	Quorum__Member *member = NULL;
	ListCell   *cell;

	foreach(cell, store->member_edits)
	{
		const MemberEdit *edit = lfirst(cell);

		if (edit->id == id)
			member = (Quorum__Member *)
				pb_unpack(&quorum__member__descriptor, edit->data, edit->len);
	}
	if (member == NULL)
		member = store_find_member(store->view.tree, id);
	if (member == NULL || member->removed)
		return;
	member->claim = instance;
	store_record_member(store, member);
}

/*
 * Record that a member was removed.  Its id is never used again.  The record
 * lets other members tell a removed member that it was removed.
 */
void
store_drop_member(Store *store, uint64 id, uint64 change)
{
	Quorum__Member trace = QUORUM__MEMBER__INIT;

	trace.id = id;
	trace.removed = true;
	trace.change = change;
	store_record_member(store, &trace);
}

/* A condition for scan_members() */
typedef bool (*MemberTest) (const Quorum__Member *member, uint64 arg);

/*
 * The recorded members with at least this id that pass the test, as a list of
 * Quorum__Member * ordered by id, in the current memory context.  With
 * only_first, at most one.
 */
static List *
scan_members(Relation tree, uint64 from, bool only_first, MemberTest test,
			 uint64 arg)
{
	uint32		generation = tree_generation(tree);
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	List	   *members = NIL;
	TreeKey		seek_key;
	TreeItem	item;

	number_tree_key(&seek_key, SPACE_MEMBER, from, 0);
	tree_seek(scan, &seek_key);
	while (tree_next(scan, &item) && item.key.space == SPACE_MEMBER)
	{
		Quorum__Member *member;

		if (item.value == NULL && !tree_scan_value(scan, &item))
			continue;
		member = (Quorum__Member *)
			pb_unpack(&quorum__member__descriptor, item.value, item.value_len);
		if (member == NULL)
			ereport(ERROR,
					(errdamage(NULL),
					 errmsg("damaged member in the key-value store")));
		if (test(member, arg))
			members = lappend(members, member);
		if (only_first && (members != NIL || member->id > from))
			break;
	}
	tree_scan_end(scan);
	tree_require_generation(tree, generation);
	return members;
}

static bool
is_present(const Quorum__Member *member, uint64 arg)
{
	return !member->removed;
}

static bool
has_id(const Quorum__Member *member, uint64 id)
{
	return member->id == id;
}

static bool
has_change(const Quorum__Member *member, uint64 change)
{
	return member->change == change;
}

/* Does this member exist, as of the current command? */
bool
store_member_exists(Store *store, uint64 id)
{
	const Quorum__Member *record;
	ListCell   *cell;

	foreach(cell, store->member_edits)
	{
		const MemberEdit *edit = lfirst(cell);

		if (edit->id == id)
			return !edit->removed;
	}
	record = store_find_member(store->view.tree, id);
	return record != NULL && !record->removed;
}

/*
 * store_read_members
 *		All members, as a list of Quorum__Member * ordered by id, in the
 *		current memory context.
 */
List *
store_read_members(Relation tree)
{
	return scan_members(tree, 0, false, is_present, 0);
}

static bool
is_any(const Quorum__Member *member, uint64 arg)
{
	return true;
}

List *
store_read_member_records(Relation tree)
{
	return scan_members(tree, 0, false, is_any, 0);
}

Quorum__Member *
store_find_member(Relation tree, uint64 id)
{
	List	   *found = scan_members(tree, id, true, has_id, id);

	return found != NIL ? linitial(found) : NULL;
}

Quorum__Member *
store_find_member_change(Relation tree, uint64 change)
{
	List	   *found = change == 0 ? NIL :
		scan_members(tree, 0, false, has_change, change);

	return found != NIL ? linitial(found) : NULL;
}
