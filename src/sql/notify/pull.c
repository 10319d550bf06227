/*-------------------------------------------------------------------------
 *
 * pull.c
 *	  quorum.pull(): a member gives a proxy the events after a position.
 *
 * The position belongs to the proxy, so each call could go to another member.
 * The session only remembers what saves work.  proto/pull.proto describes the
 * argument and the result.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/pull.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/memutils.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/mixed_encodings.h"
#include "sql/notify/payload.h"
#include "sql/notify/permit.h"
#include "pull.pb-c.h"
#include "settings/prefix.h"
#include "sql/sql.h"
#include "store/auth/access.h"
#include "util/pbmem.h"
#include "watch/cursor.h"

/*
 * A session's pages begin small and double.  So a connection that does not last
 * still carries some, and one with a long round trip carries much.
 */
#define MIN_PAGE_BYTES			((Size) 16 * 1024)
#define MAX_PAGE_BYTES			((Size) 256 * 1024)

/* Sets of ranges that a session remembers */
#define MAX_SETS				16

/* Seven for each of the most watches that a proxy can have, and some more */
#define MAX_REQUEST_FIELDS		((size_t) 7 * 262144 + 1000)

/* Longest wait, during which the statement holds its snapshot */
#define MAX_WAIT_MS				30000

typedef struct PullNode
{
	RangeNode	node;			/* must be first */
	const Quorum__PullRange *range;
} PullNode;

/* The ranges of a group of watches */
typedef struct PullSet
{
	MemoryContext context;
	const Quorum__PullRequest *request; /* that brought them */
	RangeIndex	index;
	bool		leaves_prefix;	/* see is_outside() */
	uint64		rights;			/* with which they were last permitted, */
	Oid			role;			/* and to whom */
} PullSet;

typedef struct PullPage
{
	const PullSet *set;
	Quorum__PullRange wanted;	/* by any watch of the current key */
	StringInfo	packed;
	ClockTime	began;
} PullPage;

static List *sets = NIL;		/* the one that was used last comes first */
static Size page_bytes = MIN_PAGE_BYTES;

/* ---------- ranges ---------- */

static Quorum__PullRequest *
unpack_request(ProtobufCBinaryData bytes)
{
	const ProtobufCMessageDescriptor *type = &quorum__pull_request__descriptor;
	ProtobufCMessage *request = NULL;

	if (!pb_fields_exceed(type, bytes.data, bytes.len, MAX_REQUEST_FIELDS))
		request = pb_unpack(type, bytes.data, bytes.len);
	if (request == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
				 errmsg("argument of quorum.pull() is not the request of a proxy")));
	return (Quorum__PullRequest *) request;
}

/* ERROR for a range that watch() refuses too */
static WatchRange
range_of(const Quorum__PullRange *from)
{
	WatchRange	range = {
		.key = (const char *) from->key.data,
		.key_len = (uint32) from->key.len,
		.end = from->range_end.len > 0 ? (char *) from->range_end.data : "",
		.end_len = (uint32) from->range_end.len
	};

	if (range.key_len == 0)
		sql_raise(STORE_EMPTY_KEY, 0, 0);
	if (Max(range.key_len, range.end_len) > STORE_MAX_KEY_BYTES)
		sql_raise(STORE_KEY_TOO_LARGE, 0, 0);
	return range;
}

/* Ranges have the keys of the store, and must not lead a login out of its own */
static bool
is_outside(const Quorum__PullRange *range)
{
	return setting_prefix[0] != '\0' &&
		!prefix_covers_range(prefix_own(), range->key, range->range_end) &&
		pg_parameter_aclcheck(PREFIX_SETTING, GetSessionUserId(),
							  ACL_SET) != ACLCHECK_OK;
}

/* Index the ranges of a request, and keep them for the session's later calls */
static void
remember_set(ProtobufCBinaryData request)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum pulled ranges",
												  ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	PullSet    *set = palloc0(sizeof(PullSet));

	set->context = context;
	set->request = unpack_request(request);
	for (size_t i = 0; i < set->request->n_ranges; i++)
	{
		PullNode   *node = palloc(sizeof(PullNode));
		WatchRange	range = range_of(set->request->ranges[i]);

		node->range = set->request->ranges[i];
		set->leaves_prefix |= is_outside(node->range);
		range_node_set(&node->node, range.key, range.key_len, range.end,
					   range.end_len);
		range_index_insert(&set->index, &node->node);
	}
	MemoryContextSwitchTo(TopMemoryContext);
	sets = lcons(set, sets);
	MemoryContextSetParent(context, TopMemoryContext);
	MemoryContextSwitchTo(old);
	if (list_length(sets) > MAX_SETS)
	{
		MemoryContextDelete(((PullSet *) llast(sets))->context);
		sets = list_delete_last(sets);
	}
}

/* NULL if the session does not have it */
static PullSet *
find_set(uint64 version)
{
	for (int i = 0; i < list_length(sets); i++)
	{
		PullSet    *set = list_nth(sets, i);

		if (set->request->version != version)
			continue;
		memmove(list_head(sets) + 1, list_head(sets), i * sizeof(ListCell));
		linitial(sets) = set;
		return set;
	}
	return NULL;
}

static StoreError
check_range(const Quorum__PullRange *from, const WatchSource *source)
{
	WatchRange	range = range_of(from);

	if (is_outside(from))
		return STORE_PERMISSION_DENIED;
	return store_check_access(source->tree, sql_caller(source->tree),
							  STORE_READ, range.key, range.key_len, range.end,
							  range.end_len);
}

static StoreError
check_set(PullSet *set, const WatchSource *source)
{
	if (set->leaves_prefix)
		return STORE_PERMISSION_DENIED;
	if (source->rights == 0 ||
		(source->rights == set->rights && GetUserId() == set->role))
		return STORE_OK;
	for (size_t i = 0; i < set->request->n_ranges; i++)
	{
		StoreError	error = check_range(set->request->ranges[i], source);

		if (error != STORE_OK)
			return error;
	}
	set->rights = source->rights;
	set->role = GetUserId();
	return STORE_OK;
}

/* ---------- events ---------- */

/* Packed messages that follow one another are read as one, with all fields. */
static void
append_response(StringInfo packed, const Quorum__PullResponse *response)
{
	enlargeStringInfo(packed,
					  (int) quorum__pull_response__get_packed_size(response));
	packed->len += (int)
		quorum__pull_response__pack(response,
									(uint8 *) packed->data + packed->len);
}

/* RangeIndexHit */
static bool
add_wishes(RangeNode *node, void *arg)
{
	const Quorum__PullRange *range = ((PullNode *) node)->range;
	Quorum__PullRange *wanted = arg;

	wanted->puts |= range->puts;
	wanted->deletes |= range->deletes;
	wanted->values |= range->values;
	wanted->prev_values |= range->prev_values;
	return true;
}

static const Quorum__PullRange *
wishes_for(PullPage *page, const void *key, size_t len)
{
	quorum__pull_range__init(&page->wanted);
	range_index_search(&page->set->index, key, (uint32) len, add_wishes,
					   &page->wanted);
	return &page->wanted;
}

/* StoreChangeReader.want */
static StoreWant
want_change(const char *key, uint32 key_len, void *arg)
{
	const Quorum__PullRange *wanted = wishes_for(arg, key, key_len);

	if (!wanted->puts && !wanted->deletes)
		return STORE_SKIP;
	return wanted->prev_values ? STORE_EVENT_WITH_PREV : STORE_EVENT;
}

static Mvccpb__KeyValue *
cut_value(Mvccpb__KeyValue *to, const Mvccpb__KeyValue *from, bool wanted)
{
	if (from == NULL)
		return NULL;
	*to = *from;
	to->value.len = wanted ? Min(to->value.len, NOTIFY_MAX_PAYLOAD + 1) : 0;
	return to;
}

/* StoreChangeReader.visit */
static bool
add_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	PullPage   *page = arg;
	const Quorum__PullRange *wanted = wishes_for(page, event->kv->key.data,
												 event->kv->key.len);
	Quorum__PullResponse part = QUORUM__PULL_RESPONSE__INIT;
	Quorum__PulledEvent pulled = QUORUM__PULLED_EVENT__INIT;
	Quorum__PulledEvent *events = &pulled;
	Mvccpb__Event cut = *event;
	Mvccpb__KeyValue kv;
	Mvccpb__KeyValue prev_kv;

	if (watch_kind_of(event) == WATCH_PUT ? !wanted->puts : !wanted->deletes)
		return true;
	if ((Size) page->packed->len >= page_bytes)
	{
		page_bytes = Min(2 * page_bytes, MAX_PAGE_BYTES);
		return false;
	}
	cut.kv = cut_value(&kv, event->kv, wanted->values);
	cut.prev_kv = cut_value(&prev_kv, event->prev_kv, wanted->prev_values);
	pulled.event = &cut;
	pulled.sub = sub;
	part.n_events = 1;
	part.events = &events;
	append_response(page->packed, &part);
	return true;
}

/* StoreChangeReader.enough: a long search must not look like a lost member */
static bool
is_long_enough(void *arg)
{
	CHECK_FOR_INTERRUPTS();
	return clock_exceeds(((PullPage *) arg)->began, clock_now(), WATCH_LOOK_MS);
}

/* The member knows for some ranges that they have not changed since then. */
static void
note_unchanged(const PullSet *set, int64 since, Quorum__PullResponse *response)
{
	response->n_intact_ranges = set->request->n_ranges;
	response->intact_ranges = palloc(response->n_intact_ranges *
									 sizeof(protobuf_c_boolean));
	/* the store shows a revision a moment before it is published */
	(void) member_wait_revision(response->compacted_revision - 1,
								WATCH_LOOK_MS);
	for (size_t i = 0; i < set->request->n_ranges; i++)
	{
		WatchRange	range = range_of(set->request->ranges[i]);
		KeyGroups	groups = key_groups_of_range(range.key, range.key_len,
												 range.end, range.end_len);

		response->intact_ranges[i] = member_skip_unchanged(since, groups) >=
			response->compacted_revision;
	}
}

static StoreError
read_page(const Quorum__PullRequest *request, WatchSource *source,
		  StringInfo packed, Quorum__PullResponse *response)
{
	static const StoreChangeReader reader = {want_change, add_event,
	is_long_enough};
	StorePosition position = {Max(request->revision, 1), Max(request->sub, 0)};
	PullSet    *set = find_set(request->version);
	PullPage	page = {.set = set, .packed = packed, .began = clock_now()};
	StoreError	error;

	response->unknown_ranges = set == NULL;
	if (set == NULL)
		return STORE_OK;
	error = check_set(set, source);
	if (error != STORE_OK)
		return error;
	error = source->read(source, &set->index, &position, &reader, &page);
	response->compacted_revision = source->compacted;
	response->next_revision = position.revision;
	response->next_sub = position.sub;
	if (error == STORE_OK || packed->len > 0)
		return STORE_OK;
	note_unchanged(set, Max(request->revision, 1) - 1, response);
	return error;
}

/* ---------- the call ---------- */

/*
 * Opens the store, and says what state it has.
 *
 * A member that is suspended or cut off from the others has no new events, and
 * would be silent for ever.  A read barrier fails there, and the proxy moves
 * on.  The proxy also needs one to recognize a cluster that was replaced.
 */
static void
look(bool barrier, WatchSource *source, Quorum__PullResponse *response)
{
	static ClockTime barrier_at;
	static WatchHistory history;
	static uint64 cluster_id;
	MemberStatus status;

	barrier |= history.id == 0 ||
		clock_exceeds(barrier_at, clock_now(), WATCH_LOOK_MS);
	permit_look(source, sql_begin_read(!barrier));
	member_get_status(&status);
	response->went_back = history.id != 0 &&
		(history.id != source->history.id ||
		 history.epoch != source->history.epoch);
	if (!barrier && (response->went_back || status.cluster_id != cluster_id))
	{
		sql_end_read(source->tree);
		look(true, source, response);
		return;
	}
	if (history.id == source->history.id &&
		history.epoch + 1 == source->history.epoch)
		response->kept = source->kept;
	if (barrier)
		barrier_at = clock_now();
	history = source->history;
	cluster_id = status.cluster_id;

	response->barrier = barrier;
	response->cluster_id = status.cluster_id;
	response->applied_index = status.applied_index;
	response->revision = source->revision;
	response->compacted_revision = source->compacted;
	response->rights = source->rights;

	/* a proxy converts nothing from SQL_ASCII */
	response->encoding =
		unconstify(char *, text_is_only_ascii(GetDatabaseEncoding()) ?
				   "SQL_ASCII" : GetDatabaseEncodingName());
}

/* pull(request) */
COUNTED_FUNCTION(quorum_pull)
{
	Quorum__PullResponse response = QUORUM__PULL_RESPONSE__INIT;
	Quorum__PullRequest *request;
	ProtobufCBinaryData bytes;
	StringInfoData packed;
	WatchSource source;

	sql_require_member();
	sql_require_argument(fcinfo, 0, "request");
	bytes = bytes_of_datum(PG_GETARG_DATUM(0));
	request = unpack_request(bytes);
	if (request->n_ranges > 0)
		remember_set(bytes);
	if (request->wait_ms > 0)
		(void) member_wait_revision(request->wait_after,
									(int) Min(request->wait_ms, MAX_WAIT_MS));

	initStringInfo(&packed);
	look(request->barrier, &source, &response);
	if (request->check != NULL)
		response.error = check_range(request->check, &source);
	else if (request->version != 0)
		response.error = read_page(request, &source, &packed, &response);
	sql_end_read(source.tree);
	append_response(&packed, &response);
	return bytes_datum(packed.data, packed.len);
}
