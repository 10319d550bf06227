/*-------------------------------------------------------------------------
 *
 * import.c
 *	  Import of logical copies: chunks are stored where nobody reads them, and
 *	  become visible all at once.
 *
 * The chunks of a copy come in commands, one after another.  Their keys are
 * written to a set of keyspaces that nobody reads (encoding.h).  The rest of a
 * chunk, such as leases and users, is stored as a "portion".  The command with
 * the last chunk, the trailer, puts the leases and users into the store, and
 * makes the set that of the store.  Like any command it becomes visible with
 * the meta of its batch, completely or not at all.  So neither readers nor
 * watches ever see half an import, not even after a crash.  Readers that have
 * begun earlier go on in the old set, which is removed like compacted versions.
 *
 * An import without a planned revision has no set.  Then the portions contain
 * the keys too, and the trailer deletes the old keys and puts the new ones.
 *
 * Revisions: nothing may be written at or below the published revision,
 * because readers may be reading there.  So all revisions of the copy are
 * raised by the same number, the shift.  This keeps their order.  The shift
 * must be large enough to bring the lowest of them above the store's revision.
 * It can be 0, which keeps the copy's revisions, if the store's revision is
 * low enough, as in a new cluster.  Most copies have no history, so the store
 * is compacted at its new revision.  Watches that began earlier are told that
 * their revision is compacted; otherwise they would see revisions go back, or
 * changes that nobody made.  An import with a set needs the shift from the
 * beginning, so the sender chooses it, and the trailer checks it.
 *
 * A copy with history, from a file of etcd, contains the versions of a key in
 * their order, as if the changes were made again.  If the revisions are kept,
 * the store gets the compacted revision of the copy.  If they are raised, the
 * clients that know the old ones must read everything again, so the store is
 * compacted at its new revision too.
 *
 * A copy of etcd's data directory can have requests: the writes that etcd's WAL
 * has and its database lacks.  The trailer applies them on top of the copy, so
 * they become visible with it (import_requests.c).
 *
 * An import of "keys only" leaves out all else of the copy, and its keys with a
 * lease.  The store keeps its own of these (carry.c).
 *
 * Repeated application: a portion is stored under its number and a key under
 * its revision, so applying the entry again writes the same items.  The meta
 * says which import is in progress and how many of its portions are valid.
 * What an interrupted batch has left is overwritten or removed as garbage.
 * The items of an import are removed only after a meta has been written that
 * says that the import has ended.  The removal follows this meta in the WAL,
 * so no entry that is applied again can need them.  When a state is streamed
 * to another member, the stream contains the items that exist when it reaches
 * them, and the later entries add the rest.
 *
 * An import that was abandoned is discarded when the next one begins, or by a
 * command.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/import.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "util/fault.h"
#include "store/upkeep/alarms.h"
#include "store/auth/application.h"
#include "store/command.h"
#include "store/copy/carry.h"
#include "store/copy/copy.h"
#include "store/copy/import.h"
#include "store/copy/import_requests.h"
#include "store/copy/key_sets.h"
#include "store/copy/portions.h"
#include "store/provenance/recorder.h"
#include "store/stage.h"
#include "store/upkeep/index.h"
#include "util/pbmem.h"
#include "store/mvcc/txn.h"

/*
 * IMPORT_BUMP adds this to the revisions, as etcd's documentation recommends.
 * The number must not change, or members would apply one entry differently.
 * For "bump", the sender chooses a number instead (sql/copy/import_plan.c).
 */
#define BUMP_REVISIONS		INT64CONST(1000000000)

/* Maximum size of a portion, which is an item of the tree */
#define IMPORT_MAX_PORTION_BYTES ((size_t) 64 * 1024 * 1024)

/* Call view_poll() once for this many keys */
#define POLL_KEYS			256

StoreError
validate_import(const Quorum__ImportRequest *request)
{
	if (request->items.len > IMPORT_MAX_PORTION_BYTES)
		return STORE_REQUEST_TOO_LARGE;
	if (request->copy == 0 || request->revision < IMPORT_BUMP ||
		request->discard != (request->items.len == 0) ||
		(request->discard && request->last) ||
		(request->keys_only && request->planned_revision == 0) ||
		(request->number == 0 && request->last))
		return STORE_INVALID_REQUEST;
	return STORE_OK;
}

/* ----------------------------------------------------------------
 *	The state of an import
 * ----------------------------------------------------------------
 */

/*
 * Keep a chunk without its keys.  The last key so far stays, without its value,
 * for the check of their order.
 */
static void
keep_without_keys(Store *store, const Quorum__CopyChunk *chunk,
				  CopyState *state)
{
	Quorum__CopyChunk rest = *chunk;
	Quorum__CopyKey last = QUORUM__COPY_KEY__INIT;
	Quorum__CopyKey *keys = &last;
	char	   *bytes;
	uint32		len;

	last.key = bytes_of(state->last_key, state->last_len);
	last.mod_revision = state->last_revision;
	last.sub = state->last_sub;
	rest.keys = &keys;
	rest.n_keys = state->last_len > 0 ? 1 : 0;
	bytes = copy_pack(&rest, &len);
	portion_keep(store, chunk->number, bytes, len);
}

static void
forget_import(Store *store)
{
	if (store->meta->import == NULL)
		return;
	quorum__import_state__free_unpacked(store->meta->import, &pb_allocator);
	store->meta->import = NULL;
	if (store->import_leases != NULL)
		pfree(store->import_leases);
	store->import_leases = NULL;
	store->import_garbage = true;
}

static StoreError
begin_import(Store *store, const Quorum__ImportRequest *request,
			 const CopyState *state)
{
	int64		planned = entry_rules(store->meta)->ignores_planned_revision ?
		0 : request->planned_revision;
	MemoryContext old_context;

	if (planned > MAX_REVISION)
		return STORE_NUMBER_OUT_OF_RANGE;
	if (planned != 0 && planned < state->revision)
		return STORE_IMPORT_REVISION;

	forget_import(store);
	store->import_garbage = true;
	old_context = MemoryContextSwitchTo(store->context);
	store->meta->import = palloc(sizeof(Quorum__ImportState));
	quorum__import_state__init(store->meta->import);
	store->meta->import->copy = request->copy;
	MemoryContextSwitchTo(old_context);
	if (planned != 0)
	{
		store->meta->import->key_set = key_set_find_empty(store);
		store->meta->import->shift = planned - state->revision;
		store->meta->import->keys_only = request->keys_only;
	}
	return STORE_OK;
}

/* Restore the state of copy_accept() from the meta */
static void
load_state(Store *store, CopyState *state)
{
	const Quorum__ImportState *import = store->meta->import;

	memset(state, 0, offsetof(CopyState, last_key));
	state->copy = import->source;
	state->next = import->next;
	state->revision = import->revision;
	state->least_revision = import->least_revision;
	state->keys = import->keys;
	state->leases = import->leases;
	state->auth_enabled = import->auth_enabled;
	state->keys_announced = import->keys_announced;
	state->history = import->history;
	state->compacted_revision = import->compacted_revision;
	if (import->next > 0)
		copy_note_keys(state, portion_read(store, import->next - 1));
}

static void
save_state(Store *store, const CopyState *state)
{
	Quorum__ImportState *import = store->meta->import;

	import->source = state->copy;
	import->next = state->next;
	import->revision = state->revision;
	import->least_revision = state->least_revision;
	import->keys = state->keys;
	import->leases = state->leases;
	import->auth_enabled = state->auth_enabled;
	import->keys_announced = state->keys_announced;
	import->history = state->history;
	import->compacted_revision = state->compacted_revision;
}

/* ----------------------------------------------------------------
 *	Keys
 * ----------------------------------------------------------------
 */

/*
 * Without history, the key's place in the copy is its number within the
 * revision (sub).  So no two keys get the same number, whatever revisions the
 * copy claims.  With history, the numbers are those of the copy, in which they
 * are in order.  A version that is left out still ends the one before it.
 */
static void
make_version(Store *store, const Quorum__CopyKey *key, int64 shift,
			 int64 place, KeyVersion *version)
{
	memset(version, 0, sizeof(*version));
	version->key = (const char *) key->key.data;
	version->key_len = (uint32) key->key.len;
	version->revision = key->mod_revision + shift;
	version->sub = store->meta->import->history ? key->sub : place;
	version->tombstone = key->deleted ||
		(key->lease != 0 && store->meta->import->keys_only);
	if (version->tombstone)
		return;
	version->value = (const char *) key->value.data;
	version->value_len = (uint32) key->value.len;
	version->create_revision = key->create_revision + shift;
	version->version = key->version;
	version->lease = key->lease;
}

static int
id_cmp(const void *a, const void *b)
{
	int64		x = *(const int64 *) a;
	int64		y = *(const int64 *) b;

	return x < y ? -1 : x > y;
}

/* Does the copy contain this lease?  All of its leases must have arrived. */
static bool
copy_has_lease(Store *store, int64 id)
{
	uint64		count = store->meta->import->leases;

	if (store->import_leases == NULL)
	{
		int64	   *ids = MemoryContextAllocHuge(store->context,
												 count * sizeof(int64));
		uint64		n = 0;

		for (uint64 number = 0; n < count; number++)
		{
			Quorum__CopyChunk *chunk = portion_read(store, number);

			for (size_t i = 0; i < chunk->n_leases && n < count; i++)
				ids[n++] = chunk->leases[i]->id;
			quorum__copy_chunk__free_unpacked(chunk, &pb_allocator);
			view_poll(&store->view);
		}
		qsort(ids, count, sizeof(int64), id_cmp);
		store->import_leases = ids;
	}
	return bsearch(&id, store->import_leases, count, sizeof(int64),
				   id_cmp) != NULL;
}

/*
 * Did the key exist just before this change?  If the entry is applied again,
 * the tree may contain this change and later ones already.
 */
static bool
existed_before(const StoreView *view, const KeyVersion *change,
			   KeyVersion *previous)
{
	StoreView	before = *view;

	before.changes = change->sub;
	return view_lookup(&before, change->key, change->key_len,
					   change->revision - (change->sub == 0 ? 1 : 0), false,
					   previous);
}

/*
 * Write the keys of a chunk to the set of the import.  The overlay is of one
 * set at a time.
 *
 * A copy without history leaves nothing to compact, so the index needs only its
 * last revision, where a watch may begin.
 *
 * As in etcd, history that stays readable names leases that have ended.
 */
static void
write_keys(Store *store, const Quorum__CopyChunk *chunk)
{
	Quorum__ImportState *import = store->meta->import;
	uint64		place = import->keys - chunk->n_keys;
	bool		names_ended = import->history && import->shift == 0 &&
		!entry_rules(store->meta)->drops_ended_leases;
	LeaseChange *detached = palloc(chunk->n_keys * sizeof(LeaseChange));
	int			ndetached = 0;

	store_write(store, false);
	store->view.set = import->key_set;
	store->index_from = import->history ? 0 : import->revision + import->shift;
	for (size_t i = 0; i < chunk->n_keys; i++)
	{
		KeyVersion	version;
		KeyVersion	previous;

		if (place % POLL_KEYS == POLL_KEYS - 1)
		{
			store_spill_if_large(store);
			view_poll(&store->view);
		}
		make_version(store, chunk->keys[i], import->shift, place++, &version);
		if (version.lease != 0 && copy_has_lease(store, version.lease))
			lease_key_changed(store, version.key, version.key_len, 0,
							  version.lease);
		else if (!names_ended)
			version.lease = 0;
		if (import->history &&
			existed_before(&store->view, &version, &previous))
		{
			import->live_keys--;
			if (previous.lease != version.lease &&
				copy_has_lease(store, previous.lease))
				detached[ndetached++] = (LeaseChange) {.id = previous.lease,
				.key = version.key, .key_len = version.key_len};
		}
		else if (version.tombstone && import->keys_only)
			continue;
		if (!version.tombstone)
			import->live_keys++;
		overlay_add(store->overlay, &version);
		store->nchanges++;
	}
	store_write(store, false);
	lease_detach_keys(&store->view, detached, ndetached);
	store->view.set = store->meta->key_set;
	store->index_from = 0;
	FAULT_POINT("import_keys");
}

/* ----------------------------------------------------------------
 *	The last command of an import
 * ----------------------------------------------------------------
 */

/*
 * The lowest revision that an imported key may have.  Existing keys are deleted
 * at the revision before.  Nobody has read a store that awaits its contents.
 */
static int64
least_new_revision(const Quorum__StoreMeta *meta)
{
	if (meta->awaits_contents)
		return meta->revision;
	return meta->revision + (meta->live_keys > 0 ? 2 : 1);
}

StoreError
store_plan_import(const Quorum__StoreMeta *meta, bool occupied,
				  int64 copy_revision, int64 least_revision,
				  int64 wanted, bool replace, int64 *revision)
{
	int64		least = least_new_revision(meta);
	int64		highest = wanted > 0 ? MAX_CHOSEN_REVISION : MAX_REVISION;
	int64		shift;

	if (occupied && !replace)
		return STORE_IMPORT_NOT_EMPTY;
	if (least_revision == 0)
		least_revision = copy_revision; /* no keys */

	if (wanted == IMPORT_KEEP)
		shift = 0;
	else if (wanted == IMPORT_BUMP)
		shift = Max(least - least_revision, 0) + BUMP_REVISIONS;
	else
		shift = wanted - copy_revision;
	if (shift > highest - copy_revision)
		return STORE_NUMBER_OUT_OF_RANGE;
	if (shift < 0 || least_revision + shift < least)
		return STORE_IMPORT_REVISION;
	*revision = copy_revision + shift;
	return STORE_OK;
}

/* Are there users, roles or entries of the user map? */
static bool
has_auth_items(Store *store, const List *kept)
{
	int			table;
	int			i;

	for (table = 0; table < AUTH_TABLES; table++)
	{
		for (i = 0; i < store->auth->tables[table].n; i++)
		{
			AuthItem   *item = store->auth->tables[table].items[i];

			if (item->data != NULL && !list_member_ptr(kept, item))
				return true;
		}
	}
	return false;
}

static void
remove_keys(Store *store)
{
	static uint8_t all_keys[] = {0};
	Etcdserverpb__DeleteRangeRequest request =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;

	request.key.data = request.range_end.data = all_keys;
	request.key.len = request.range_end.len = sizeof(all_keys);
	store->txn_writer.delete_range(store->txn_writer.arg, &request, NULL);
}

static void
remove_auth(Store *store, const List *kept)
{
	int			table;
	int			i;

	for (table = 0; table < AUTH_TABLES; table++)
	{
		for (i = 0; i < store->auth->tables[table].n; i++)
		{
			AuthItem   *item = store->auth->tables[table].items[i];

			if (item->data != NULL && !list_member_ptr(kept, item))
				auth_set(store, item, NULL, 0);
		}
	}
}

static void
put_auth(Store *store, const Quorum__CopyAuth *auth, const List *kept)
{
	int			table = auth->kind == QUORUM__COPY_AUTH__KIND__ROLE ?
		AUTH_ROLES :
		auth->kind == QUORUM__COPY_AUTH__KIND__USER ? AUTH_USERS : AUTH_MAP;
	AuthItem   *item = auth_enter(store, &store->auth->tables[table],
								  (const char *) auth->name.data,
								  (uint32) auth->name.len);
	const Quorum__StoreMeta *meta = store->meta;

	if (list_member_ptr(kept, item))
		return;
	auth_set(store, item, (const char *) auth->value.data,
			 (uint32) auth->value.len);
	/* a cluster with logins of its own may have dropped that of this user */
	if (table == AUTH_USERS && meta->format >= APPLICATION_CLUSTER_VERSION &&
		meta->logins_index != 0 && !meta->awaits_contents)
		application_suspend(store, item);
}

/*
 * If there is a lease with this id already, it is used as it is: it belongs to
 * a client of this store.
 */
static void
put_lease(Store *store, const Quorum__CopyLease *lease)
{
	Etcdserverpb__LeaseGrantRequest request =
		ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;

	request.id = lease->id;
	request.ttl = lease->ttl;
	(void) apply_lease_grant(store, &request, NULL);
}

/* Put a key of an import that has no set */
static void
put_key(Store *store, const Quorum__CopyKey *key, int64 shift, int64 place)
{
	bool		existed = false;
	LeaseVersion lease;
	KeyVersion	previous;
	KeyVersion	version;

	make_version(store, key, shift, place, &version);
	if (version.lease != 0 && !lease_find(store, version.lease, &lease))
		version.lease = 0;
	if (store->meta->import->history)
		existed = view_lookup(&store->view, version.key, version.key_len,
							  version.revision, false, &previous);

	overlay_add(store->overlay, &version);
	store->nchanges++;
	store->meta->live_keys += (key->deleted ? 0 : 1) - (existed ? 1 : 0);
	lease_key_changed(store, version.key, version.key_len,
					  existed ? previous.lease : 0, version.lease);
}

static void
put_portions(Store *store, int64 shift, const List *kept)
{
	MemoryContext context = AllocSetContextCreate(store->scratch,
												  "quorum import",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	int64		place = 0;
	uint64		number;
	size_t		i;

	for (number = 0; number < store->meta->import->next; number++)
	{
		const Quorum__CopyChunk *chunk = portion_read(store, number);

		for (i = 0; i < chunk->n_auth; i++)
			put_auth(store, chunk->auth[i], kept);
		for (i = 0; i < chunk->n_leases; i++)
			put_lease(store, chunk->leases[i]);
		if (chunk->n_keys > 0 && store->meta->import->key_set != 0)
			break;
		for (i = 0; i < chunk->n_keys; i++)
		{
			put_key(store, chunk->keys[i], shift, place++);
			if (place % POLL_KEYS == 0)
				view_poll(&store->view);
		}
		store_spill_if_large(store);
		view_poll(&store->view);
		MemoryContextReset(context);
	}
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
}

/*
 * Make the set of the import that of the store.  Whoever reads or watches the
 * old set must find that it is compacted, unless it has never had a key.
 */
static void
use_set(Store *store)
{
	Quorum__StoreMeta *meta = store->meta;
	const Quorum__ImportState *import = meta->import;

	store_write(store, false);
	if (meta->revision > 1)
		meta->compacted_revision = least_new_revision(meta);
	/* keys that are carried leave versions of the copy to compact */
	if (!import->history)
		meta->compact_done_revision = import->revision + import->shift -
			(import->keys_only ? 1 : 0);
	store->view.set = meta->key_set = import->key_set;
	meta->live_keys = import->live_keys;
	if (store->key_gone != NULL && !import->keys_only)
		store->key_gone(NULL, 0, 0, store->key_gone_arg);
	FAULT_POINT("import_switch");
}

/* Take the times and authors from the copy, which gets this revision */
static void
put_provenance(Store *store, int64 revision)
{
	const Quorum__ImportState *import = store->meta->import;
	int64		shift = revision - import->revision;
	MemoryContext context = AllocSetContextCreate(store->scratch,
												  "quorum import",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);

	recorder_begin_import(store, shift == 0 && !import->keys_only);
	for (uint64 number = 1; number < import->next; number++)
	{
		const Quorum__CopyChunk *chunk = portion_read(store, number);

		if (chunk->n_keys > 0)
			break;
		/* the keys that are carried get that revision, and are not the copy's */
		for (size_t i = 0; i < chunk->n_provenance; i++)
		{
			recorder_import(store, chunk->provenance[i], shift,
							revision - (import->keys_only ? 1 : 0));
			view_poll(&store->view);
		}
		store_write(store, false);
		MemoryContextReset(context);
	}
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
}

/* Take users, roles and leases from the copy, and keys that have no set */
static void
put_rest(Store *store, int64 shift)
{
	Quorum__StoreMeta *meta = store->meta;
	bool		auth_enabled = meta->import->auth_enabled;
	List	   *kept = application_items(store);
	bool		had_auth = has_auth_items(store, kept);

	/*
	 * A copy must not open the anonymous ports of a closed cluster again.  So it
	 * stays strict, which takes its user root.
	 */
	if (meta->is_closed && meta->auth_enabled && !auth_enabled)
	{
		auth_enabled = true;
		kept = lappend(kept, auth_find(&store->auth->tables[AUTH_USERS],
									   STORE_ROOT, strlen(STORE_ROOT)));
	}
	remove_auth(store, kept);
	put_portions(store, shift, kept);
	if (auth_enabled != (bool) meta->auth_enabled || had_auth ||
		has_auth_items(store, kept))
	{
		meta->auth_enabled = auth_enabled && auth_has_root(store) == STORE_OK;
		auth_revise(store);
		meta->auth_enabled_at = meta->auth_revision;
	}
}

static StoreError
switch_over(Store *store, const Quorum__ImportRequest *request, int64 last_sub)
{
	Quorum__StoreMeta *meta = store->meta;
	const Quorum__ImportState *import = meta->import;
	bool		occupied = meta->live_keys > 0 ||
		has_auth_items(store, application_items(store));
	bool		has_set = import->key_set != 0;
	KeySet		former_set = meta->key_set;
	int64		revision;
	StoreError	error;

	/* the revisions in a set are raised already */
	error = store_plan_import(meta, occupied, import->revision + import->shift,
							  import->keys == 0 ? 0 :
							  import->least_revision + import->shift,
							  has_set ? IMPORT_KEEP : request->revision,
							  request->replace, &revision);
	if (error != STORE_OK)
		return error;

	stage_remove(store);
	put_provenance(store, revision);
	store_index_reset(store);
	if (has_set)
		use_set(store);
	else if (occupied)
		remove_keys(store);
	if (!import->keys_only)
		put_rest(store, revision - import->revision);

	/* The store gets this revision even if the copy is empty. */
	store->skipped = revision - meta->revision - 1;
	store->sub = Max(store->sub, 1);
	store->view.latest = revision;
	store->changed_groups = ALL_KEY_GROUPS;
	if (import->history && import->compacted_revision > 0 &&
		import->compacted_revision + import->shift >
		(has_set ? meta->compacted_revision : 0))
		meta->compacted_revision = import->compacted_revision + import->shift;
	if (!meta->awaits_contents)
		meta->imported_revision = revision;
	meta->awaits_contents = false;
	if (import->keys_only)
	{
		store->sub = 1 + (import->history ? last_sub : (int64) import->keys);
		carry_leased_keys(store, former_set);
	}
	else if (has_set && import->history)
		import_apply_requests(store);
	if (!import->history || import->keys_only || revision != import->revision)
		meta->compacted_revision = store->view.latest;
	forget_import(store);
	return STORE_OK;
}

/* ----------------------------------------------------------------
 *	The command
 * ----------------------------------------------------------------
 */

/*
 * The error with which a store that awaits its contents refuses a command, or
 * STORE_OK.  No alarm stops a takeover, since no client could disarm it.
 */
StoreError
import_comes_first(const Quorum__StoreMeta *meta,
				   const Quorum__Command *command)
{
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_IMPORT:
			if (meta->origin->restore)
				return alarms_forbid(meta, command);
			return command->import->takeover ? STORE_OK : STORE_NOT_LOADED;
		case QUORUM__COMMAND__OP_MEMBER_CHANGE:
		case QUORUM__COMMAND__OP_CLUSTER_VERSION:
		case QUORUM__COMMAND__OP_ALARM:
		case QUORUM__COMMAND__OP_AUTH_CLOSE:
		case QUORUM__COMMAND__OP_RETENTION:
		case QUORUM__COMMAND__OP_LOGIN:
		case QUORUM__COMMAND__OP_ROLE_PREFIX:
		case QUORUM__COMMAND__OP_REVOCATION:
		case QUORUM__COMMAND__OP_CERTIFICATE:
		case QUORUM__COMMAND__OP_WATCH_CHANGE:
			return STORE_OK;
		default:
			return STORE_NOT_LOADED;
	}
}

StoreError
apply_import(Store *store, const Quorum__ImportRequest *request)
{
	Quorum__ImportState *import = store->meta->import;
	bool		mine = import != NULL && import->copy == request->copy;
	Quorum__CopyChunk *chunk;
	CopyState	state;

	if (request->discard)
	{
		if (mine)
			forget_import(store);
		return STORE_OK;
	}
	if ((request->number > 0 && (!mine || import->next != request->number)) ||
		(request->takeover && !store->meta->awaits_contents))
		return STORE_IMPORT_OVERTAKEN;

	chunk = copy_unpack((const char *) request->items.data, request->items.len);
	if (chunk == NULL)
		return STORE_IMPORT_DAMAGED;
	if (request->number > 0)
		load_state(store, &state);
	else
		memset(&state, 0, sizeof(state));
	if (copy_accept(&state, chunk, store_key_limit(entry_rules(store->meta))) ||
		state.complete != (bool) request->last)
		return STORE_IMPORT_DAMAGED;
	if (request->number > 0 && state.complete)
		return switch_over(store, request, state.last_sub);

	if (request->number == 0)
	{
		StoreError	error = begin_import(store, request, &state);

		if (error != STORE_OK)
			return error;
		import = store->meta->import;
	}
	/* somebody may still read the set at a revision that the store has had */
	else if (import->key_set != 0 && state.keys > 0 &&
			 state.least_revision + import->shift <= store->meta->revision)
		return STORE_IMPORT_REVISION;

	save_state(store, &state);
	if (import->key_set == 0)
		portion_keep(store, request->number, request->items.data,
					 (uint32) request->items.len);
	else
	{
		keep_without_keys(store, chunk, &state);
		write_keys(store, chunk);
	}
	return STORE_OK;
}

/*
 * import_collect_garbage
 *		Remove some of what imports that have ended have left or replaced.
 *
 * Must be called outside a batch.  Returns true while there may be more.
 */
bool
import_collect_garbage(Store *store, Relation tree, int max_items)
{
	store->import_garbage = portions_remove_ended(store, tree) ||
		key_sets_collect_garbage(store, tree, max_items);
	return store->import_garbage;
}
