/*-------------------------------------------------------------------------
 *
 * history.c
 *	  The history of the cluster: all changes of keys, by revision.
 *
 * The first member that has a revision defines it, and for ever.  Every member
 * must then have the same changes in it, also after crashes and snapshots.
 * The clients compare their results with this one history, so no search for a
 * linearization is needed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/history.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "util/bytes.h"
#include "disk.h"
#include "history.h"
#include "provenance.h"
#include "store/read/events.h"
#include "store/read/meta.h"
#include "store/read/range.h"
#include "workload.h"

typedef struct Key
{
	char		name[HISTORY_KEY_LEN];
	const Change *last;
} Key;

/* How far the store of a server has been compared */
typedef struct Compared
{
	Oid			file;
	uint32		generation;
	int64		revision;
} Compared;

static HTAB *keys;
static List *keys_by_letter[256];
static List *revisions;			/* history_from() of each, from revision 2 */
static Change *last_change;
static Compared compared[SIM_MAX_SERVERS];
static MemoryContext scratch;

void
history_begin(void)
{
	HASHCTL		options = {.keysize = HISTORY_KEY_LEN, .entrysize = sizeof(Key)};

	keys = hash_create("history", 256, &options, HASH_ELEM | HASH_STRINGS);
	scratch = AllocSetContextCreate(sim.memory, "history",
									ALLOCSET_DEFAULT_SIZES);
}

int64
history_revision(void)
{
	return list_length(revisions) + 1;
}

const Change *
history_from(int64 revision)
{
	if (Max(revision, 2) > history_revision())
		return NULL;
	return list_nth(revisions, (int) Max(revision, 2) - 2);
}

static const Change *
version_at(const Key *key, int64 revision)
{
	const Change *change = key == NULL ? NULL : key->last;

	while (change != NULL && change->revision > revision)
		change = change->before;
	return change == NULL || change->deleted ? NULL : change;
}

const Change *
history_get(const char *key, int64 revision)
{
	Assert(revision <= history_revision());
	return version_at(hash_search(keys, key, HASH_FIND, NULL), revision);
}

static void
name_of(const Mvccpb__KeyValue *kv, char name[HISTORY_KEY_LEN])
{
	Assert(kv->key.len < HISTORY_KEY_LEN);
	memcpy(name, kv->key.data, kv->key.len);
	name[kv->key.len] = '\0';
}

static uint64
head_of(ProtobufCBinaryData value)
{
	uint64		head = 0;

	memcpy(&head, value.data, Min(value.len, sizeof(head)));
	return head;
}

static bool
is_change(const Mvccpb__KeyValue *kv, const Change *change)
{
	return change != NULL && kv->mod_revision == change->revision &&
		bytes_are(kv->key.data, kv->key.len, change->key) &&
		kv->create_revision == change->create_revision &&
		kv->lease == change->lease && kv->value.len == change->value_len &&
		head_of(kv->value) == change->value_head;
}

static bool
is_deletion(const Mvccpb__Event *event)
{
	return event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE;
}

bool
history_is_event(const Mvccpb__Event *event, const Change *change)
{
	return is_change(event->kv, change) && is_deletion(event) == change->deleted;
}

bool
history_may_be_compacted(const Change *change)
{
	int64		revision;
	int64		compacted;

	if (change == NULL)
		return false;
	for (const Change *later = change->next;
		 later != NULL && later->revision == change->revision;
		 later = later->next)
	{
		if (later->before != change)
			continue;
		store_read_revisions(SIM_TREE, &revision, &compacted);
		return change->revision <= compacted;
	}
	return false;
}

void
history_check_event(const Mvccpb__Event *event, const Change *change)
{
	sim_check(history_is_event(event, change),
			  "the change of \"%.*s\" in revision " INT64_FORMAT
			  " differs from the history's, of \"%s\" in " INT64_FORMAT,
			  (int) event->kv->key.len, event->kv->key.data,
			  event->kv->mod_revision, change == NULL ? "" : change->key,
			  change == NULL ? 0 : change->revision);
}

/* ---------- reads ---------- */

static bool
check_key(const Mvccpb__KeyValue *kv, void *arg)
{
	List	  **found = arg;
	char		name[HISTORY_KEY_LEN];
	const Change *change;

	if (kv->mod_revision > history_revision())
		history_look();
	name_of(kv, name);
	change = history_get(name, kv->mod_revision);
	sim_check(is_change(kv, change),
			  "a read has found \"%s\" of revision " INT64_FORMAT
			  ", which is not in the history", name, kv->mod_revision);
	*found = lappend(*found, (void *) change);
	return true;
}

static int
count_keys(int letter, int64 revision)
{
	ListCell   *cell;
	int			count = 0;

	foreach(cell, keys_by_letter[letter])
		count += version_at(lfirst(cell), revision) != NULL;
	return count;
}

int64
history_check_read(char letter, int64 revision)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	char		end = (char) (letter == 0 ? 0 : letter + 1);
	List	   *found = NIL;
	ListCell   *cell;
	StoreRangeInfo info;
	int			count = 0;

	request.key = bytes_of(&letter, 1);
	request.range_end = bytes_of(&end, 1);
	request.revision = revision;
	if (store_range(SIM_TREE, NULL, &request, false, check_key, &found,
					&info) != STORE_OK)
		return 0;
	if (revision == 0)
		revision = info.revision;
	if (revision > history_revision())
		history_look();
	foreach(cell, found)
	{
		const Change *change = lfirst(cell);

		sim_check(history_get(change->key, revision) == change,
				  "a read at revision " INT64_FORMAT " has found \"%s\" of "
				  INT64_FORMAT, revision, change->key, change->revision);
	}
	for (int i = (uint8) letter; i <= (letter == 0 ? 255 : (uint8) letter); i++)
		count += count_keys(i, revision);
	sim_check(list_length(found) == count,
			  "a read at revision " INT64_FORMAT " has found %d of %d keys",
			  revision, list_length(found), count);
	return revision;
}

/* ---------- looking at a store ---------- */

static void
add_change(const Mvccpb__Event *event, int64 sub)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);
	Change	   *change = palloc0(sizeof(Change));
	char		name[HISTORY_KEY_LEN];
	Key		   *key;
	bool		known;

	name_of(event->kv, name);
	key = hash_search(keys, name, HASH_ENTER, &known);
	if (!known)
		keys_by_letter[(uint8) *name] = lappend(keys_by_letter[(uint8) *name],
												key);
	change->key = key->name;
	change->revision = event->kv->mod_revision;
	change->sub = sub;
	change->deleted = is_deletion(event);
	change->create_revision = event->kv->create_revision;
	change->lease = event->kv->lease;
	change->value_len = event->kv->value.len;
	change->value_head = head_of(event->kv->value);
	change->before = known ? key->last : NULL;
	key->last = change;
	if (sub == 0)
		revisions = lappend(revisions, change);
	while (sub == 0 && *name == STAGED_KEYS[0] && history_revision() < change->revision)
		revisions = lappend(revisions, change);
	sim_check(change->revision == history_revision(),
			  "revision " INT64_FORMAT " is missing", history_revision());
	if (last_change != NULL)
		last_change->next = change;
	last_change = change;
	MemoryContextSwitchTo(old);

	sim_hash(&change->value_head, sizeof(change->value_head));
	sim_trace("revision " INT64_FORMAT ": %s \"%s\"", change->revision,
			  change->deleted ? "delete" : "put", name);
	workloads_changed(change);
}

typedef struct Look
{
	int64		known;			/* history_revision() before */
	const Change *expected;
} Look;

static StoreWant
want_all(const char *key, uint32 key_len, void *arg)
{
	return STORE_EVENT;
}

static bool
never_enough(void *arg)
{
	return false;
}

static bool
look_at_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	Look	   *look = arg;

	if (look->expected == NULL && event->kv->mod_revision > look->known)
		add_change(event, sub);
	else
	{
		while (history_may_be_compacted(look->expected) &&
			   !history_is_event(event, look->expected))
			look->expected = look->expected->next;
		history_check_event(event, look->expected);
		look->expected = look->expected->next;
	}
	return true;
}

static void
look_at_changes(int64 from, int64 until)
{
	static const StoreChangeReader reader = {want_all, look_at_event,
	never_enough};
	StorePosition position = {from, 0};
	Look		look = {history_revision(), history_from(from)};
	StoreError	error = store_changes(SIM_TREE, "", 1, "", 1, &position, until,
									  &reader, &look);

	sim_check(error == STORE_OK && until <= history_revision() &&
			  (look.expected == NULL || look.expected->revision > until),
			  "the store lacks changes up to revision " INT64_FORMAT, until);
}

void
history_look(void)
{
	Compared   *done = &compared[sim.server->number];
	MemoryContext old;
	int64		revision;
	int64		compacted;
	bool		other;

	if (sim.administered || sim.checking || !store_is_formatted(SIM_TREE))
		return;
	sim.checking = true;
	old = MemoryContextSwitchTo(scratch);
	store_read_revisions(SIM_TREE, &revision, &compacted);

	/* after a start or a snapshot, all keys are compared instead of changes */
	other = done->file != RelationGetRelid(SIM_TREE) ||
		done->generation != store_generation(SIM_TREE);
	if (other)
	{
		done->file = RelationGetRelid(SIM_TREE);
		done->generation = store_generation(SIM_TREE);
		done->revision = Min(revision, history_revision());
	}
	sim_check(revision >= done->revision,
			  "the store has gone back to revision " INT64_FORMAT, revision);
	if (revision > done->revision)
		look_at_changes(Max(done->revision + 1, compacted), revision);
	if (other || revision > done->revision)
		provenance_look(other ? 0 : done->revision + 1, other);
	done->revision = revision;
	if (other)
		sim_check(history_check_read(0, 0) == revision,
				  "the store cannot be read");
	MemoryContextSwitchTo(old);
	MemoryContextReset(scratch);
	sim.checking = false;
}
