/*-------------------------------------------------------------------------
 *
 * history.c
 *	  The store that the scenario of watches reads, and what else the feed needs.
 *
 * All processes see the variables of this file at once, as they see a commit.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/history.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/dsa.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "history.h"
#include "interleave.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/notify/permit.h"
#include "storage/open.h"
#include "store/read/meta.h"
#include "util/fault.h"

/* A revision with so many changes is published in parts */
#define MAX_CHANGES				6

typedef struct Put
{
	int			key;
	int			len;
	uint8		value[LONG_VALUE + 1];
} Put;

static struct
{
	int			nputs;
	Put			puts[MAX_CHANGES];
}			revisions[REVISIONS + 1];

int64		history_revision;
int64		history_compacted;

int
history_write(void)
{
	int			nputs = one_in(4) ? 1 + random_below(MAX_CHANGES) : 1;
	int			keys = 0;

	revisions[++history_revision].nputs = nputs;
	for (int i = 0; i < nputs; i++)
	{
		Put		   *put = &revisions[history_revision].puts[i];

		put->key = random_below(KEYS);
		put->len = one_in(10) ? LONG_VALUE + 1 : 1 + random_below(16);
		for (int j = 0; j < put->len; j++)
			put->value[j] = (uint8) random_below(256);
		keys |= 1 << put->key;
	}
	return keys;
}

static Put *
put_at(StorePosition position)
{
	return &revisions[position.revision].puts[position.sub];
}

static StorePosition
first_change(StorePosition from)
{
	if (from.revision <= history_revision &&
		from.sub >= revisions[from.revision].nputs)
		return (StorePosition) {from.revision + 1, 0};
	return from;
}

StorePosition
history_next(int key, StorePosition from)
{
	StorePosition at = first_change(from);

	while (at.revision <= history_revision && put_at(at)->key != key)
		at = first_change(position_after(at));
	return at;
}

ProtobufCBinaryData
history_value(StorePosition position)
{
	return bytes_of(put_at(position)->value, put_at(position)->len);
}

/* ---------- the store ---------- */

/* It can stop, fail or meet a compaction before each change. */
StoreError
store_changes(Relation tree, const char *key, uint32 key_len,
			  const char *range_end, uint32 range_end_len,
			  StorePosition *position, int64 until,
			  const StoreChangeReader *reader, void *arg)
{
	while ((*position = first_change(*position)).revision <= until)
	{
		const char *name = &KEY_NAMES[put_at(*position)->key];
		Mvccpb__KeyValue kv = MVCCPB__KEY_VALUE__INIT;
		Mvccpb__Event event = MVCCPB__EVENT__INIT;

		step_to_lock();
		FAULT_POINT("store_changes");
		if (position->revision < history_compacted)
			return STORE_COMPACTED;
		kv.key = bytes_of(name, 1);
		kv.value = history_value(*position);
		kv.mod_revision = position->revision;
		event.kv = &kv;
		if (reader->want(name, 1, arg) != STORE_SKIP &&
			!reader->visit(&event, position->sub, arg))
			break;
		*position = first_change(position_after(*position));
		kernel_advance_clock(one_in(8) ? 100 : 0);
		if (reader->enough(arg))
			break;
	}
	return STORE_OK;
}

void
store_read_revisions(Relation tree, int64 *revision, int64 *compacted)
{
	step();
	*revision = history_revision;
	*compacted = history_compacted;
}

Relation
storage_open(StorageKind kind, LOCKMODE mode, bool missing_ok)
{
	static RelationData tree = {.rd_id = 1};

	return &tree;
}

void
permit_look(WatchSource *source, Relation tree)
{
	watch_source_look(source, tree);
}

bool
member_store_is_formatted(Relation store)
{
	return true;
}

/* ---------- the server ---------- */

MemoryContext TopMemoryContext;
Oid			MyDatabaseId;
int			MyProcPid;
bool		ExitOnAnyError;
volatile uint32 InterruptHoldoffCount;
volatile uint32 QueryCancelHoldoffCount;
bool		proxy_loopback;
bool		setting_is_proxy;
int			setting_max_watches;

bool
IsTransactionState(void)
{
	return true;
}

dsa_pointer
dsa_allocate_extended(dsa_area *area, size_t size, int flags)
{
	return (dsa_pointer) memory_allocate(size);
}

void *
dsa_get_address(dsa_area *area, dsa_pointer pointer)
{
	return (void *) pointer;
}

/* A reader lists no more than its watches. */
List *
lappend(List *list, void *datum)
{
	if (list == NIL)
	{
		list = palloc(sizeof(List) + KEYS * sizeof(ListCell));
		*list = (List) {T_List, 0, KEYS, list->initial_elements};
	}
	check(list->length < list->max_length);
	list->elements[list->length++].ptr_value = datum;
	return list;
}
