/*-------------------------------------------------------------------------
 *
 * named_watches.c
 *	  The definitions of the cluster's named watches.
 *
 * They are items without versions, like members (members.c).  After a crash or
 * a snapshot the tree may have those of later entries, so the result of a
 * command must not depend on an item.  The sender decides instead whether a
 * channel is free and whether there is room.  The state machine only refuses a
 * command whose sender has missed a change, which the meta tells.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/named_watches.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "settings/prefix.h"
#include "storage/damage.h"
#include "store/named_watches.h"
#include "store/read/meta.h"
#include "store/read/read.h"
#include "store/store_int.h"
#include "util/pbmem.h"

/* Not NAMEDATALEN: all members must refuse the same commands */
#define NAME_BYTES		63

typedef struct WatchEdit
{
	char	   *channel;
	char	   *data;			/* NULL: the watch is dropped */
	size_t		len;
} WatchEdit;

/* ----------------------------------------------------------------
 *	Definitions
 * ----------------------------------------------------------------
 */

static bool
channel_is_valid(const char *channel)
{
	return channel[0] != '\0' && strlen(channel) <= NAME_BYTES;
}

static bool
same_bytes(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return bytes_equal(a.data, a.len, b.data, b.len);
}

/* Is it a prefix, and do all keys of the range have it? */
static bool
has_valid_prefix(const Quorum__NamedWatch *watch)
{
	ProtobufCBinaryData prefix = bytes_of(watch->key.data,
										  watch->prefix_length);
	ProtobufCBinaryData first = bytes_of("", 1);
	ProtobufCBinaryData last = first;

	if (prefix.len == 0)
		return true;
	if (prefix.len >= watch->key.len ||
		memchr(prefix.data, 0, prefix.len) != NULL ||
		!prefix_is_valid(pnstrdup((char *) prefix.data, prefix.len)))
		return false;
	prefix_add_to_range(prefix, &first, &last);
	return watch->range_end.len == 0 ||
		prefix_covers(prefix, watch->range_end) ||
		same_bytes(watch->range_end, last);
}

bool
named_watch_is_valid(const Quorum__NamedWatch *watch)
{
	return channel_is_valid(watch->channel) &&
		strlen(watch->created_by) <= NAME_BYTES &&
		watch->key.len <= STORE_MAX_KEY_BYTES &&
		watch->range_end.len <= STORE_MAX_KEY_BYTES &&
		watch->start_revision >= 0 && has_valid_prefix(watch);
}

bool
named_watch_is_alike(const Quorum__NamedWatch *a, const Quorum__NamedWatch *b)
{
	return same_bytes(a->key, b->key) &&
		same_bytes(a->range_end, b->range_end) &&
		a->no_put == b->no_put && a->no_delete == b->no_delete &&
		a->only_revision == b->only_revision &&
		a->prev_value == b->prev_value && a->prefix_length == b->prefix_length;
}

Quorum__NamedWatch *
named_watch_in(List *watches, const char *channel)
{
	ListCell   *cell;

	foreach(cell, watches)
	{
		if (strcmp(((Quorum__NamedWatch *) lfirst(cell))->channel,
				   channel) == 0)
			return lfirst(cell);
	}
	return NULL;
}

static void
watch_tree_key(TreeKey *key, const char *channel)
{
	number_tree_key(key, SPACE_NAMED_WATCH, 0, 0);
	key->data = channel;
	key->len = strlen(channel);
}

/* ----------------------------------------------------------------
 *	The writer
 * ----------------------------------------------------------------
 */

StoreError
validate_watch_change(const Quorum__WatchChange *change)
{
	for (size_t i = 0; i < change->n_drops; i++)
	{
		if (!channel_is_valid(change->drops[i]))
			return STORE_INVALID_REQUEST;
	}
	for (size_t i = 0; i < change->n_records; i++)
	{
		if (!named_watch_is_valid(change->records[i]))
			return STORE_INVALID_REQUEST;
	}
	return STORE_OK;
}

/* Record a watch with the batch, or for NULL its absence; ordered by channel */
static void
record_watch(Store *store, const char *channel, const Quorum__NamedWatch *watch)
{
	MemoryContext old_context = MemoryContextSwitchTo(store->edit_context);
	WatchEdit  *edit = palloc0(sizeof(*edit));
	int			at = list_length(store->watch_edits);
	int			order = 1;

	edit->channel = pstrdup(channel);
	if (watch != NULL)
		edit->data = pb_pack(&watch->base, &edit->len);
	for (; at > 0; at--)
	{
		const WatchEdit *other = list_nth(store->watch_edits, at - 1);

		order = strcmp(channel, other->channel);
		if (order >= 0)
			break;
	}
	if (order == 0)
		lfirst(list_nth_cell(store->watch_edits, at - 1)) = edit;
	else
		store->watch_edits = list_insert_nth(store->watch_edits, at, edit);
	MemoryContextSwitchTo(old_context);
	store->nchanges++;
}

StoreError
apply_watch_change(Store *store, const Quorum__WatchChange *change)
{
	if (change->unchanged_since != 0 &&
		change->unchanged_since < store->meta->watches_index)
		return STORE_GUARD_FAILED;
	for (size_t i = 0; i < change->n_drops; i++)
		record_watch(store, change->drops[i], NULL);
	for (size_t i = 0; i < change->n_records; i++)
		record_watch(store, change->records[i]->channel, change->records[i]);
	store->meta->watches_index = store->meta->applied_index;
	store->meta->watches_revision = store->meta->revision;
	return STORE_OK;
}

void
named_watches_write(Store *store, ChangeSlice *slice)
{
	ListCell   *cell;

	foreach(cell, store->watch_edits)
	{
		const WatchEdit *edit = lfirst(cell);
		TreeChange *change = next_change(slice);

		watch_tree_key(&change->key, edit->channel);
		change->remove = edit->data == NULL;
		change->value = edit->data;
		change->value_len = edit->len;
	}
}

/* ----------------------------------------------------------------
 *	Readers
 * ----------------------------------------------------------------
 */

static Quorum__NamedWatch *
unpack_watch(const TreeItem *item)
{
	Quorum__NamedWatch *watch = (Quorum__NamedWatch *)
		pb_unpack(&quorum__named_watch__descriptor, item->value,
				  item->value_len);

	if (watch == NULL || !named_watch_is_valid(watch))
		ereport(ERROR,
				(errdamage(NULL),
				 errmsg("damaged named watch in the key-value store")));
	return watch;
}

/* Count the watches, and append them to *watches unless that is NULL */
static int
scan_watches(Relation tree, List **watches)
{
	uint32		generation = tree_generation(tree);
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	int			count = 0;
	TreeKey		first;
	TreeItem	item;

	watch_tree_key(&first, "");
	tree_seek(scan, &first);
	while (tree_next(scan, &item) && item.key.space == SPACE_NAMED_WATCH)
	{
		count++;
		if (watches != NULL &&
			(item.value != NULL || tree_scan_value(scan, &item)))
			*watches = lappend(*watches, unpack_watch(&item));
	}
	tree_scan_end(scan);
	tree_require_generation(tree, generation);
	return count;
}

bool
named_watches_are_known(Relation tree)
{
	return store_read_meta(tree)->format >= NAMED_WATCHES_CLUSTER_VERSION;
}

Quorum__NamedWatch *
named_watches_find(Relation tree, const char *channel)
{
	TreeKey		key;
	TreeItem	item;

	watch_tree_key(&key, channel);
	if (!tree_lookup(tree, TREE_MAIN, &key, true, &item) ||
		tree_key_compare(&item.key, &key) != 0)
		return NULL;
	return unpack_watch(&item);
}

List *
named_watches_read(Relation tree)
{
	List	   *watches = NIL;

	(void) scan_watches(tree, &watches);
	return watches;
}

uint64
named_watches_version(Relation tree)
{
	MetaHead	head;

	read_head(tree, &head);
	return ((uint64) head.generation << 48) ^ head.watches_index;
}

/* ----------------------------------------------------------------
 *	Senders
 * ----------------------------------------------------------------
 */

/* The meta comes first, so an item that is newer makes the command fail */
void
watch_plan_begin(WatchPlan *plan, Relation tree)
{
	MetaHead	head;

	read_head(tree, &head);
	plan->tree = tree;
	quorum__watch_change__init(&plan->change);
	plan->change.unchanged_since = Max(head.applied_index, 1);
	plan->count = scan_watches(tree, NULL);
}

/* Add a pointer to an array of the command */
static void *
append_pointer(void *array, size_t *n, void *pointer)
{
	Size		size = (*n + 1) * sizeof(void *);
	void	  **longer = *n == 0 ? palloc(size) : repalloc(array, size);

	longer[(*n)++] = pointer;
	return longer;
}

static bool
plan_drops(const WatchPlan *plan, const char *channel)
{
	for (size_t i = 0; i < plan->change.n_drops; i++)
	{
		if (strcmp(plan->change.drops[i], channel) == 0)
			return true;
	}
	return false;
}

/*
 * The drop of an absent watch is sent too.  So a creation that was planned
 * before, and is still on its way, fails.
 */
void
watch_plan_drop(WatchPlan *plan, const Quorum__NamedWatch *watch)
{
	Quorum__WatchChange *change = &plan->change;
	const Quorum__NamedWatch *known = named_watches_find(plan->tree,
														 watch->channel);

	if ((known != NULL && !named_watch_is_alike(known, watch)) ||
		plan_drops(plan, watch->channel))
		return;
	change->drops = append_pointer(change->drops, &change->n_drops,
								   watch->channel);
	plan->count -= known != NULL;
}

WatchVerdict
watch_plan_create(WatchPlan *plan, Quorum__NamedWatch *watch)
{
	Quorum__WatchChange *change = &plan->change;
	const Quorum__NamedWatch *known = named_watches_find(plan->tree,
														 watch->channel);

	if (known != NULL && !plan_drops(plan, watch->channel))
		return named_watch_is_alike(known, watch) ? WATCH_EXISTS_ALIKE :
			WATCH_EXISTS_UNLIKE;
	if (plan->count >= NAMED_WATCHES_MAX)
		return WATCH_NO_ROOM;
	change->records = append_pointer(change->records, &change->n_records, watch);
	plan->count++;
	return WATCH_PLANNED;
}

Quorum__Command *
watch_plan_command(WatchPlan *plan)
{
	Quorum__Command *command;

	if (plan->change.n_drops + plan->change.n_records == 0)
		return NULL;
	command = palloc(sizeof(*command));
	quorum__command__init(command);
	/* PostgreSQL's privileges decide, not those of the store */
	command->internal = true;
	command->op_case = QUORUM__COMMAND__OP_WATCH_CHANGE;
	command->watch_change = &plan->change;
	return command;
}
