/*-------------------------------------------------------------------------
 *
 * kept.c
 *	  The keys that a client keeps alive: writing, renewing and leaving.
 *
 * They are the keys of acquire() and confirm(), each with a lease of its own.
 * The README explains why a late poll cannot bring one back.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/kept.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"

#include "member/member.h"
#include "settings/prefix.h"
#include "sql/locks/leased.h"
#include "sql/poll/items.h"
#include "sql/poll/mirror.h"
#include "store/guard.h"
#include "store/read/meta.h"

int64
kept_ttl(int64 ttl_ms)
{
	if (ttl_ms <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("time to live of a lease must be positive")));
	return Max((ttl_ms - 1) / 1000 + 1, member_min_lease_ttl());
}

char *
kept_name(ProtobufCBinaryData name, const char *field)
{
	name = bytes_copy(name.data, name.len);
	return leased_name(pg_any_to_server((char *) name.data, (int) name.len,
										PG_UTF8), field);
}

static void
prepare_place(Poll *poll, PollItem *item)
{
	const Quorum__PollItem *asked = item->asked;
	const char *holder = kept_name(asked->holder, "holder");
	char	   *address = NULL;

	item->queue = queue_prefix(prefix_add(poll->prefix, asked->lock));
	item->capacity = asked->optional_capacity_case ? asked->capacity : 1;
	leased_require_capacity(item->capacity);
	if (asked->address.len > 0)
		address = kept_name(asked->address, "address");
	item->lease = leased_id(item->queue, holder);
	item->key = queue_key(item->queue, item->lease);
	item->value = leased_value(holder, item->capacity, address);
	item->token = asked->token;
	if (!asked->leave)
		poll_require_access(poll, false, item->queue, queue_end(item->queue));
}

/* The item's key in the newest state of the open store; NULL if it has none */
static Mvccpb__KeyValue *
find_key(Relation store, const PollItem *item)
{
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info = {0};

	sql_check(store_get(store, NULL, (char *) item->key.data, item->key.len, 0,
						&kv, &info), &info);
	return kv;
}

static bool
is_as_wanted(const PollItem *item, const Mvccpb__KeyValue *kv)
{
	return kv != NULL && kv->lease == item->lease &&
		bytes_same(kv->value, item->value);
}

void
kept_prepare(Poll *poll, PollItem *item)
{
	bool		is_place = item->asked->kind_case == ITEM_LOCK;
	Mvccpb__KeyValue *kv;

	item->ttl = kept_ttl(item->asked->optional_ttl_case ? item->asked->ttl_ms :
						 (int64) LEASED_TTL * 1000);
	if (is_place)
		prepare_place(poll, item);
	else
	{
		item->key = prefix_add(poll->prefix, item->asked->key);
		item->value = item->asked->value;
		item->lease = leased_id(item->key, "");
	}
	poll_require_access(poll, true, item->key, bytes_of(NULL, 0));
	if (item->token != 0)
		return;
	kv = find_key(poll->source.tree, item);
	if (is_place ? kv != NULL : is_as_wanted(item, kv))
		item->token = kv->create_revision;
}

/* StoreEventVisit */
static bool
note_change(const Mvccpb__Event *event, void *changed)
{
	*(bool *) changed = true;
	return false;
}

bool
kept_changed(const Poll *poll, const PollItem *item, int64 *until)
{
	Relation	store = sql_begin_read(true);
	bool		changed = false;
	StoreError	error;
	int64		compacted;
	int64		after;

	store_read_revisions(store, until, &compacted);
	after = Min(Max(poll->request->seen, compacted - 1), *until);
	error = store_events(store, NULL, (char *) item->key.data, item->key.len,
						 NULL, 0, after, *until, false, 1, note_change,
						 &changed, &after);
	sql_end_read(store);
	return changed || error != STORE_OK;
}

/* Put and delete a missing key in one revision.  Returns false if it exists. */
static bool
leave_tombstone(ProtobufCBinaryData key)
{
	KeyTxn		both;
	KeyTxn		put;
	KeyTxn		deletion;

	/* only nested transactions may write the same key */
	key_txn_put(&put, key, 0, bytes_of("", 0), 0);
	key_txn_delete(&deletion, key, 0);
	key_txn_delete(&both, key, 0);
	both.txn.n_success = 2;
	for (int i = 0; i < 2; i++)
	{
		both.ops[i]->request_case =
			ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
		both.ops[i]->request_txn = i == 0 ? &put.txn : &deletion.txn;
	}
	return sql_execute(&both.command)->txn->succeeded;
}

/* For a client that does not know whether its key was written, or will be */
static bool
leave_any(Poll *poll, const PollItem *item)
{
	int64		token;
	int64		until;
	bool		changed;

	if (!poll->current)
		member_read_barrier(-1);
	/* in this order, or the change could be that which creates the key */
	changed = kept_changed(poll, item, &until);
	token = queue_known_token(item->key);
	if (token != 0)
		return leased_delete(item->key, item->lease, token);
	return changed || leave_tombstone(item->key);
}

void
kept_leave(Poll *poll, PollItem *item)
{
	if (clock_now() > poll->deadline)
		return;
	if (item->asked->kind_case == ITEM_LOCK && item->asked->token != 0)
	{
		item->answer.lost =
			!leased_delete(item->key, item->lease, item->token) &&
			!member_was_released(item->queue, item->token);
		item->answered = true;
	}
	else
		item->answered = leave_any(poll, item);
	poll->current = poll->wrote = true;
}

bool
kept_is_renewed(const PollItem *item)
{
	const Quorum__PollItem *asked = item->asked;

	return !item->answered && item->token != 0 && !asked->leave &&
		!(asked->kind_case == ITEM_LOCK && asked->peek && asked->token != 0);
}

void
kept_renew(Poll *poll)
{
	int64	   *leases = palloc(poll->nitems * sizeof(int64));
	int64	   *ttls = palloc(poll->nitems * sizeof(int64));
	int			n = 0;

	for (int i = 0; i < poll->nitems; i++)
	{
		if (kept_is_renewed(&poll->items[i]))
			leases[n++] = poll->items[i].lease;
	}
	member_lease_keepalive_many(leases, n, ttls);
	poll->current = false;
	for (int i = 0; i < poll->nitems; i++)
	{
		if (kept_is_renewed(&poll->items[i]))
			poll->items[i].granted = *ttls++;
	}
}

/* Is it known that a new place would have to wait? */
static bool
queue_is_full(Poll *poll, const PollItem *item)
{
	WatchSource source;
	const Mirror *mirror;
	bool		full;

	watch_source_look(&source, sql_begin_read(poll->current));
	poll->current = true;
	mirror = mirror_of(item->queue, &source);
	/* an earlier poll may have entered through another member */
	full = mirror != NULL && find_key(source.tree, item) == NULL &&
		mirror_excess(mirror, QUEUE_END, item->capacity) > 0;
	sql_end_read(source.tree);
	return full;
}

Quorum__LeasedPutRequest *
kept_put(const PollItem *item)
{
	Quorum__LeasedPutRequest *put = palloc(sizeof(*put));

	quorum__leased_put_request__init(put);
	put->key = item->key;
	put->value = item->value;
	put->lease = item->lease;
	put->ttl = item->ttl;
	put->expected = item->asked->kind_case == ITEM_LOCK ? 0 : -1;
	return put;
}

static int
compare_spans(const void *a, const void *b)
{
	return bytes_order((*(Quorum__Span *const *) a)->start,
					   (*(Quorum__Span *const *) b)->start);
}

Quorum__Guard *
kept_guard(PollItem *const *items, int n, int64 revision)
{
	Quorum__Guard *guard = palloc(sizeof(*guard));
	Quorum__Span *spans = palloc(n * sizeof(*spans));

	quorum__guard__init(guard);
	guard->revision = revision;
	guard->n_spans = n;
	guard->spans = palloc(n * sizeof(void *));
	for (int i = 0; i < n; i++)
	{
		quorum__span__init(&spans[i]);
		spans[i].start = items[i]->key;
		spans[i].end = bytes_concat(items[i]->key, "", 1);
		guard->spans[i] = &spans[i];
	}
	qsort(guard->spans, n, sizeof(void *), compare_spans);
	return guard;
}

/* Put the key with its lease, unless it changes after this revision */
static void
put_key(Poll *poll, PollItem *item, int64 revision)
{
	Quorum__Command *command = sql_command(&kept_put(item)->base);
	Quorum__Result *result;

	if (poll->cluster_version >= CLUSTER_VERSION_GUARD)
		command->guard = kept_guard(&item, 1, revision);
	result = sql_try_execute(command);
	poll->current = poll->wrote = true;
	if (result->error == STORE_CONDITION_FAILED ||
		result->error == STORE_GUARD_FAILED)
		return;
	sql_check(result->error, &(StoreRangeInfo) {0});
	item->token = result->number;
	item->granted = item->ttl;
}

bool
kept_is_missing(const PollItem *item)
{
	if (item->asked->leave)
		return false;
	if (item->asked->kind_case == ITEM_LOCK)
		return item->token == 0;
	return item->asked->kind_case == ITEM_KEY && item->granted != item->ttl;
}

void
kept_write(Poll *poll, PollItem *item)
{
	int64		revision;

	if (clock_now() > poll->deadline)
		return;
	if (item->asked->kind_case == ITEM_LOCK && item->asked->try_ &&
		queue_is_full(poll, item))
		item->answer.lost = item->answered = true;
	else if (!kept_changed(poll, item, &revision))
		put_key(poll, item, revision);
}

void
kept_answer_key(Poll *poll, PollItem *item)
{
	item->answered = item->granted == item->ttl &&
		is_as_wanted(item, find_key(poll->source.tree, item));
	item->answer.token = item->token;
	item->answer.ttl_ms = item->granted * 1000;
}
