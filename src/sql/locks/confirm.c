/*-------------------------------------------------------------------------
 *
 * confirm.c
 *	  Which subscribers have taken in a change: confirm, wait_confirmed.
 *
 * Each subscriber of a topic has a key, which is the topic, a slash and the
 * subscriber's name.  Its value is the revision up to which the subscriber has
 * taken in all changes.  The key has a lease of its own, so a subscriber that
 * stops confirming is forgotten after its TTL.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/confirm.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/int.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/tuplestore.h"

#include "sql/locks/leased.h"
#include "proxy/proxy.h"
#include "member/member.h"
#include "sql/commit/pending.h"
#include "util/reason.h"

#define CONFIRM_TTL				30	/* s */
#define WAIT_DEFAULT_MS			10000

/* A library keeps subscribers of one name apart with "#" and a random id */
#define ID_LENGTH				16

/* The revision in the value of a subscriber's key; 0 if it is none */
static int64
confirmed_revision(const ProtobufCBinaryData *value)
{
	int64		revision = 0;
	size_t		i;

	for (i = 0; i < value->len; i++)
	{
		if (value->data[i] < '0' || value->data[i] > '9' ||
			pg_mul_s64_overflow(revision, 10, &revision) ||
			pg_add_s64_overflow(revision, value->data[i] - '0', &revision))
			return 0;
	}
	return revision;
}

/* Does this member's state say that the subscriber is at this revision? */
static bool
is_confirmed(const ProtobufCBinaryData *key, int64 lease, int64 revision)
{
	Relation	store = sql_begin_read(true);
	Mvccpb__KeyValue *kv = NULL;
	StoreRangeInfo info = {0};
	StoreError	error = store_get(store, sql_caller(store), (char *) key->data,
								  key->len, 0, &kv, &info);

	sql_end_read(store);
	sql_check(error, &info);
	return kv != NULL && kv->lease == lease &&
		confirmed_revision(&kv->value) == revision;
}

/*
 * confirm(topic, subscriber, revision, ttl)
 *
 * A subscriber that confirms the same revision again only renews its lease,
 * which changes no key.  The state of this member may be old, so it is read
 * again after the renewal and a barrier.
 */
SQL_FUNCTION(quorum_confirm)
{
	ProtobufCBinaryData prefix;
	ProtobufCBinaryData key;
	const char *subscriber;
	int64		revision;
	int64		lease;
	int64		ttl;
	char		digits[MAXINT8LEN + 1];
	ProtobufCBinaryData value = {0, (uint8_t *) digits};

	sql_require_writable("confirm");
	prefix = queue_arg_prefix(fcinfo, 0);
	subscriber = leased_arg_name(fcinfo, 1, "subscriber");
	sql_require_argument(fcinfo, 2, "revision");
	revision = sql_arg_count(fcinfo, 2, "revision");
	ttl = sql_arg_ttl(fcinfo, 3, CONFIRM_TTL);

	key.len = prefix.len + strlen(subscriber);
	key.data = palloc(key.len);
	memcpy(key.data, prefix.data, prefix.len);
	memcpy(key.data + prefix.len, subscriber, strlen(subscriber));
	lease = leased_id(key, "");

	if (is_confirmed(&key, lease, revision))
	{
		sql_require_leases(&lease, 1);
		if (member_lease_keepalive(lease) == ttl)
		{
			member_read_barrier(-1);
			if (is_confirmed(&key, lease, revision))
				PG_RETURN_BOOL(true);
		}
	}

	value.len = pg_lltoa(revision, digits);
	(void) leased_put(key, value, lease, ttl, -1);
	PG_RETURN_BOOL(true);
}

/* Adds a row for each subscriber that has not confirmed the revision */
typedef struct LateScan
{
	SqlRowSink *sink;			/* NULL: stop at the first one */
	int64		revision;
	size_t		prefix_len;
	bool		late;
	bool		subscribed;		/* there was any subscriber */
} LateScan;

static size_t
length_without_id(ProtobufCBinaryData name)
{
	size_t		len = name.len;

	while (len > 0 && isalnum(name.data[len - 1]))
		len--;
	if (len > 1 && name.len - len == ID_LENGTH && name.data[len - 1] == '#')
		return len - 1;
	return name.len;
}

static bool
visit_subscriber(const Mvccpb__KeyValue *kv, void *arg)
{
	LateScan   *scan = arg;
	ProtobufCBinaryData name;
	Datum		value;
	bool		isnull = false;

	CHECK_FOR_INTERRUPTS();
	/* a number in a key without a lease of its own is no confirmation */
	if (kv->lease < 0)
		scan->subscribed = true;
	if (confirmed_revision(&kv->value) >= scan->revision)
		return true;
	scan->late = true;
	if (scan->sink == NULL)
		return false;
	name.data = kv->key.data + scan->prefix_len;
	name.len = kv->key.len - scan->prefix_len;
	name.len = length_without_id(name);
	value = sql_bytes_datum(&name, SQL_TEXT);
	sql_sink_row(scan->sink, &value, &isnull);
	return true;
}

/* Visit the subscribers in this member's state, and return its revision */
static int64
scan_subscribers(ProtobufCBinaryData prefix, LateScan *scan)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info = {0};
	Relation	store;
	StoreError	error;

	scan->prefix_len = prefix.len;
	request.key = prefix;
	request.range_end = queue_end(prefix);
	store = sql_begin_read(true);
	do
	{
		scan->late = false;
		scan->subscribed = false;
		if (scan->sink != NULL)
			tuplestore_clear(scan->sink->rsinfo->setResult);
		error = store_range(store, sql_caller(store), &request, false,
							visit_subscriber, scan, &info);
	} while (error == STORE_COMPACTED);
	sql_end_read(store);
	sql_check(error, &info);
	return info.revision;
}

/* wait_confirmed(topic, revision, timeout) */
SQL_FUNCTION(quorum_wait_confirmed)
{
	ProtobufCBinaryData prefix;
	SqlRowSink	sink;
	LateScan	scan = {0};
	int			timeout;
	int			rest = 0;
	KeyGroups	groups;
	ClockTime	deadline;

	prefix = queue_arg_prefix(fcinfo, 0);
	groups = key_groups_of_key((char *) prefix.data, prefix.len);
	sql_require_argument(fcinfo, 1, "revision");
	scan.revision = sql_arg_count(fcinfo, 1, "revision");
	pending_refuse_wait("wait_confirmed");
	if (scan.revision == 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("revision must be positive"),
				 errhint("Pass the mod_revision that the changed key has after the commit.")));
	timeout = leased_arg_timeout(fcinfo, 2);
	deadline = clock_plus_ms(clock_now(),
							 timeout < 0 ? WAIT_DEFAULT_MS : timeout);

	sql_sink_begin_scalar(&sink, fcinfo, SQL_TEXT);
	sql_require_member();
	/* a subscriber may have registered through another member */
	member_read_barrier(-1);
	for (;;)
	{
		int64		seen = scan_subscribers(prefix, &scan);
		long		left = clock_ms_between(clock_now(), deadline);

		CHECK_FOR_INTERRUPTS();
		member_refuse_quarantined();
		if (!scan.late || left <= 0)
			break;
		member_wait_change(&seen, groups, (int) left, &rest);
	}
	if (scan.late)
	{
		scan.sink = &sink;
		(void) scan_subscribers(prefix, &scan);
	}
	if (!scan.subscribed && !scan.late)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("no_subscribers"),
				 errmsg("topic has no subscribers"),
				 errdetail("Nobody has confirmed the revision."),
				 errhint("Check the name of the topic.  A subscriber exists from its first confirm() until its TTL ends.")));
	sql_sink_end(&sink);
	return (Datum) 0;
}
