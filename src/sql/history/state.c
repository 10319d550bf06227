/*-------------------------------------------------------------------------
 *
 * state.c
 *	  The keys of a prefix in one state, one after the other.
 *
 * They are read a page at a time, so memory does not grow with their number.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/history/state.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"
#include "executor/tuptable.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "tcop/pquery.h"
#include "utils/memutils.h"

#include "settings/prefix.h"
#include "sql/history/state.h"
#include "sql/mixed_encodings.h"
#include "store/command.h"
#include "util/bytes.h"

#define PAGE_KEYS				1024
#define PAGE_BYTES				((Size) 1024 * 1024)

struct State
{
	ProtobufCBinaryData prefix;
	void		(*read_page) (State *state);
	int64		revision;
	const char *cursor;

	MemoryContext page_context;
	StateKey	page[PAGE_KEYS];
	int			nkeys;
	int			next;
	Size		bytes;
	bool		has_ended;

	/* the last key so far, with room for a zero byte after it */
	uint8		last[STORE_MAX_KEY_BYTES + 1];
	size_t		last_len;
};

static State *
create_state(ProtobufCBinaryData prefix, void (*read_page) (State *state))
{
	State	   *state = palloc0(sizeof(State));
	ProtobufCBinaryData session_prefix = prefix_current();

	/* the keys that a session has names for come after its prefix */
	memcpy(state->last, session_prefix.data, session_prefix.len);
	state->last_len = session_prefix.len;
	state->prefix = prefix;
	state->read_page = read_page;
	state->page_context = AllocSetContextCreate(CurrentMemoryContext,
												"quorum page of keys",
												ALLOCSET_DEFAULT_SIZES);
	return state;
}

/* Returns whether the page has room for more */
static bool
add_key(State *state, StateKey key)
{
	key.key = bytes_copy_in(state->page_context, key.key);
	key.value = bytes_copy_in(state->page_context, key.value);
	state->page[state->nkeys++] = key;
	state->bytes += key.key.len + key.value.len;
	memcpy(state->last, key.key.data, key.key.len + 1);
	state->last_len = key.key.len;
	return state->nkeys < PAGE_KEYS && state->bytes < PAGE_BYTES;
}

const StateKey *
state_next(State *state)
{
	if (state->next == state->nkeys && !state->has_ended)
	{
		MemoryContext old = MemoryContextSwitchTo(state->page_context);

		CHECK_FOR_INTERRUPTS();
		MemoryContextReset(state->page_context);
		state->nkeys = state->next = state->bytes = 0;
		state->read_page(state);
		MemoryContextSwitchTo(old);
	}
	return state->next < state->nkeys ? &state->page[state->next++] : NULL;
}

/* ---------- a revision ---------- */

/* StoreKvVisit */
static bool
add_kv(const Mvccpb__KeyValue *kv, void *arg)
{
	State	   *state = arg;

	state->has_ended = add_key(state, (StateKey) {kv->key, kv->value,
	kv->lease != 0});
	return state->has_ended;
}

static void
read_from_store(State *state)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};
	uint32		end_len;
	char	   *end = store_prefix_end((const char *) state->prefix.data,
									   state->prefix.len, &end_len);
	Relation	store;
	StoreError	error;

	request.key = bytes_copy(state->last, state->last_len + 1);
	if (bytes_order(request.key, state->prefix) < 0)
		request.key = state->prefix;
	request.range_end = bytes_of(end, end_len);
	request.revision = state->revision;
	sql_check(store_validate_range(&request), &info);
	state->has_ended = true;
	store = sql_begin_read(true);
	error = store_range(store, sql_caller(store), &request, false, add_kv, state, &info);
	sql_end_read(store);
	sql_check(error, &info);
}

State *
state_of_revision(ProtobufCBinaryData prefix, int64 revision)
{
	State	   *state = create_state(prefix, read_from_store);

	state->revision = revision;
	return state;
}

/* ---------- a cursor ---------- */

typedef struct RowReceiver
{
	DestReceiver receiver;
	State	   *state;
	bool		has_room;
} RowReceiver;

static void
refuse_rows(const char *detail)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("cursor does not return a state of the prefix"),
			 errdetail_internal("%s", detail)));
}

static bool
has_bytes(TupleDesc desc, int column)
{
	Oid			type = TupleDescAttr(desc, column)->atttypid;

	return type == TEXTOID || type == BYTEAOID;
}

static void
begin_rows(DestReceiver *self, int operation, TupleDesc desc)
{
	if (desc->natts != 2 || !has_bytes(desc, 0) || !has_bytes(desc, 1))
		refuse_rows("It must have two columns of type text or bytea: key and value.");
}

static ProtobufCBinaryData
column_bytes(const TupleTableSlot *slot, int column)
{
	ProtobufCBinaryData bytes = bytes_of_datum(slot->tts_values[column]);

	if (TupleDescAttr(slot->tts_tupleDescriptor, column)->atttypid == TEXTOID)
		text_require_unambiguous(bytes);
	return bytes;
}

static bool
receive_row(TupleTableSlot *slot, DestReceiver *self)
{
	RowReceiver *rows = (RowReceiver *) self;
	State	   *state = rows->state;
	MemoryContext old = MemoryContextSwitchTo(state->page_context);
	StateKey	row = {.value = bytes_of("", 0)};

	slot_getallattrs(slot);
	if (slot->tts_isnull[0])
		refuse_rows("A key is null.");
	row.key = prefix_add(prefix_current(), column_bytes(slot, 0));
	row.is_leased = slot->tts_isnull[1];
	if (!row.is_leased)
		row.value = column_bytes(slot, 1);
	if (row.key.len == 0 || row.key.len > STORE_MAX_KEY_BYTES)
		sql_raise(row.key.len == 0 ? STORE_EMPTY_KEY : STORE_KEY_TOO_LARGE, 0, 0);
	if (!bytes_have_prefix(row.key, state->prefix))
		refuse_rows("A key does not begin with the prefix.");
	if (bytes_order(row.key, bytes_of(state->last, state->last_len)) <= 0)
		refuse_rows("Its keys must be unique, and in the order of their bytes, as with ORDER BY key COLLATE \"C\".");
	rows->has_room = add_key(state, row);
	MemoryContextSwitchTo(old);
	return true;
}

static void
do_nothing(DestReceiver *self)
{
}

static Portal
find_cursor(const char *name)
{
	Portal		portal = GetPortalByName(name);

	if (!PortalIsValid(portal) || name[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("cursor \"%.*s\" does not exist",
						pg_mbcliplen(name, strlen(name), NAMEDATALEN - 1), name),
				 errhint("Declare it WITH HOLD, in a session on a member.")));
	return portal;
}

/* Any row may have a long value, so they are fetched one at a time */
static void
read_from_cursor(State *state)
{
	RowReceiver rows = {{receive_row, begin_rows, do_nothing, do_nothing, DestNone},
	state, true};
	Portal		portal = find_cursor(state->cursor);

	while (rows.has_room && !state->has_ended)
		state->has_ended = PortalRunFetch(portal, FETCH_FORWARD, 1, &rows.receiver) == 0;
}

/* The rest of a cursor that was used would look like a state with fewer keys */
State *
state_of_cursor(ProtobufCBinaryData prefix, const char *name)
{
	State	   *state = create_state(prefix, read_from_cursor);

	(void) PortalRunFetch(find_cursor(name), FETCH_ABSOLUTE, 0, None_Receiver);
	state->cursor = name;
	return state;
}
