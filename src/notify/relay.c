/*-------------------------------------------------------------------------
 *
 * relay.c
 *	  The relay: the notifier's counterpart on a proxy.
 *
 * A proxy has no store, so a member does the work of the notifier for it.  The
 * relay is one session there, with a watch for each watch of this instance.  It
 * sends what it receives to the local channel.
 *
 * The position of each watch is in its slot, and changes after the local
 * notifications have been committed.  If the connection or a transaction
 * fails, the relay watches again from the positions, on any member: events of
 * a revision have the same order on all of them.
 *
 * A member sends the events of a revision in one transaction, but they arrive
 * in pieces.  The relay sends only what it knows to be whole; see forward().
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/notify/relay.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/async.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "clock.h"
#include "member/member.h"
#include "notify/named.h"
#include "notify/pace.h"
#include "notify/payload.h"
#include "notify/session.h"
#include "notify/relay.h"
#include "proxy/connection.h"

#include "compat.h"

/* Interval at which the member is asked how far the watches are */
#define PROGRESS_MS				1000

/* Interval at which the progress of named watches is saved */
#define SAVE_MS					10000

/* Time for the member to answer; after that the next one is used */
#define STATEMENT_MS			10000

/* Pause after a relay could not connect to its database */
#define NO_DATABASE_MS			5000

/* Pause after an error */
#define RETRY_MS				1000

/* A watch of this instance */
typedef struct RelayWatch
{
	uint64		id;				/* in the registry; must be first */
	int			slot;
	bool		present;		/* still in the registry */
	bool		named;
	WatchPayload payload;
	char		channel[NAMEDATALEN];
	bool		subscribed;		/* the member watches for it */
	bool		is_new;			/* no member has watched for it yet */
	int64		told_revision;	/* as in the slot, */
	int64		told_events;	/* but ahead of it within a transaction */
	ClusterMark seen;			/* likewise */
	int64		skip;			/* events that will come again */
	int64		arriving;		/* revision of its last notification */
	bool		has_whole;		/* an earlier revision waits to be sent */
	int64		progress;		/* what the member has just said, or 0 */
	int64		revision;		/* to be sent; for WATCH_PAYLOAD_REVISION */
	const char *ended_by;		/* NULL: not ended; see named_save_end() */
} RelayWatch;

/* The local watch to which a channel of the member belongs */
typedef struct RelayChannel
{
	char		name[NAMEDATALEN];	/* must be first */
	RelayWatch *watch;
} RelayChannel;

/* A notification of the member */
typedef struct Received
{
	RelayWatch *watch;			/* NULL: not to be sent */
	int64		revision;		/* 0 if it is no event */
	char		payload[FLEXIBLE_ARRAY_MEMBER];
} Received;

typedef struct Relay
{
	HTAB	   *watches;		/* RelayWatch */
	HTAB	   *channels;		/* RelayChannel */
	MemoryContext turn;			/* reset at the end of a turn */
	List	   *received;		/* Received; in TopMemoryContext */
	Oid			store;
	uint64		generation;		/* of the registry when last read */
	uint64		named_generation;
	uint64		connection;		/* number of the one with the channels */
	int64		saved_progress;
	ClockTime	saved_at;
	ClockTime	ask_at;			/* for the progress */
	ClockTime	connect_at;		/* no new connection begins before */
	bool		stopping;		/* see complete_revisions() */
	ClockTime	retry_at;
	int			reported;		/* SQLSTATE of the last error in the log */
} Relay;

/* What a member says about its cluster */
typedef struct ClusterStatus
{
	ClusterMark mark;
	int64		compacted;
} ClusterStatus;

static Relay relay;

PGDLLEXPORT void relay_main(Datum arg);

/* ----------------------------------------------------------------
 *	A new watch, in its session
 * ----------------------------------------------------------------
 */

static const char *
range_end_argument(const WatchRange *range)
{
	return range->end_len == 0 ? NULL :
		proxy_bytea(range->end, range->end_len);
}

/* ProxyResultVisit */
static void
take_flag(const PGresult *result, void *arg)
{
	if (PQntuples(result) > 0)
		*(bool *) arg = *PQgetvalue(result, 0, 0) == 't';
}

static bool
auth_is_enabled(void)
{
	bool		enabled = false;

	proxy_execute("SELECT enabled FROM quorum.auth_status()", 0, NULL,
				  PROXY_READ, take_flag, &enabled);
	return enabled;
}

/* ProxyResultVisit; a null is read as 0 */
static void
take_status(const PGresult *result, void *arg)
{
	ClusterStatus *status = arg;

	if (PQntuples(result) == 0)
		return;
	status->mark.id = strtou64(PQgetvalue(result, 0, 0), NULL, 16);
	status->mark.applied_index = strtoi64(PQgetvalue(result, 0, 1), NULL, 10);
	status->compacted = strtoi64(PQgetvalue(result, 0, 2), NULL, 10);
}

/* The status of the cluster, whose revision the caller has just read */
static ClusterStatus
read_status(int64 revision)
{
	ClusterStatus status = {.mark.revision = revision};

	proxy_execute("SELECT cluster_id, applied_index, compacted_revision"
				  " FROM quorum.status",
				  0, NULL, PROXY_READ, take_status, &status);
	return status;
}

/*
 * relay_watch_start() -- see relay.h.
 *
 * Makes the watch on a member for a moment, so its errors are raised here: the
 * keys may not be read, or there is no place.  A second watch beside it has to
 * meet the condition for the relay's watches, since a session gets its first
 * one more easily.
 */
int64
relay_watch_start(int64 start_revision, WatchSpec *spec, bool named,
				  Oid *store)
{
	const char *values[2];
	int64		revision = 0;

	values[0] = proxy_bytea(spec->range.key, spec->range.key_len);
	values[1] = range_end_argument(&spec->range);
	proxy_execute("SELECT w.revision, quorum.unwatch(w.channel),"
				  " quorum.unwatch(beside.channel)"
				  " FROM quorum.watch($1::bytea, $2::bytea) AS w,"
				  " quorum.watch($1::bytea, $2::bytea) AS beside",
				  2, values, PROXY_READ, proxy_take_bigint, &revision);
	spec->seen = read_status(revision).mark;
	if (named)
		permit_require_payload(auth_is_enabled(), spec->payload);
	*store = named_find_store();
	return start_revision != 0 ? start_revision - 1 : revision;
}

/* ----------------------------------------------------------------
 *	The registry
 * ----------------------------------------------------------------
 */

static void
begin(void)
{
	StartTransactionCommand();
}

static void
commit(void)
{
	CommitTransactionCommand();
	MemoryContextSwitchTo(relay.turn);
}

static bool
relay_called(void)
{
	return ShutdownRequestPending || ConfigReloadPending ||
		pg_atomic_read_u64(&watch_registry->generation) != relay.generation;
}

/* Does the connection with the channels still exist? */
static bool
is_connected(void)
{
	return relay.connection != 0 &&
		relay.connection == proxy_connection_number();
}

/* For a ProxyResultVisit: another member would only delay the shutdown */
static void
give_up_if_stopping(const PGresult *result)
{
	if (result == NULL && relay.stopping)
		ereport(ERROR,
				(errcode(ERRCODE_CONNECTION_FAILURE),
				 errmsg("connection to the member has been lost")));
}

/* The slot of a watch; NULL if the watch has ended.  The lock must be held. */
static SharedWatch *
slot_of(const RelayWatch *watch)
{
	SharedWatch *shared = &watch_registry->slots[watch->slot];

	return shared->state == WATCH_ACTIVE && shared->id == watch->id ? shared :
		NULL;
}

/* Start from the position in the slot, with a new watch of the member. */
static void
reset_watch(RelayWatch *watch, const SharedWatch *shared)
{
	watch->subscribed = false;
	watch->told_revision = shared->told_revision;
	watch->told_events = shared->told_events;
	watch->seen = shared->seen;
	watch->arriving = 0;
	watch->has_whole = false;
	watch->progress = 0;
	watch->revision = 0;
	watch->ended_by = NULL;
}

static RelayWatch *
add_watch(const SharedWatch *shared, int slot)
{
	bool		found;
	RelayWatch *watch = hash_search(relay.watches, &shared->id, HASH_ENTER,
									&found);

	if (!found)
	{
		watch->slot = slot;
		watch->named = shared->named;
		watch->payload = shared->payload;
		watch->is_new = !shared->following;
		strlcpy(watch->channel, shared->channel, NAMEDATALEN);
		reset_watch(watch, shared);
	}
	return watch;
}

/* Forget the first n notifications that have been received */
static void
forget_received(int n)
{
	int			i;

	for (i = 0; i < n; i++)
	{
		Received   *received = list_nth(relay.received, i);

		if (received->watch != NULL)
			received->watch->has_whole = false;
		pfree(received);
	}
	relay.received = list_delete_first_n(relay.received, n);
}

/* Forget the watches that have ended, and end those of the member. */
static void
drop_absent(void)
{
	HASH_SEQ_STATUS scan;
	RelayChannel *channel;
	RelayWatch *watch;
	List	   *names = NIL;
	ListCell   *lc;

	foreach(lc, relay.received)
	{
		Received   *received = lfirst(lc);

		if (received->watch != NULL && !received->watch->present)
			received->watch = NULL;
	}
	hash_seq_init(&scan, relay.channels);
	while ((channel = hash_seq_search(&scan)) != NULL)
	{
		if (channel->watch->present)
			continue;
		names = lappend(names, pstrdup(channel->name));
		(void) hash_search(relay.channels, channel->name, HASH_REMOVE, NULL);
	}
	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
	{
		if (!watch->present)
			(void) hash_search(relay.watches, &watch->id, HASH_REMOVE, NULL);
	}
	foreach(lc, names)
	{
		const char *name = lfirst(lc);

		/* they have ended with their connection */
		if (!is_connected())
			return;
		proxy_execute("SELECT quorum.unwatch($1)", 1, &name, PROXY_READ, NULL,
					  NULL);
	}
}

/* Make the relay's watches agree with the registry. */
static void
look_around(void)
{
	HASH_SEQ_STATUS scan;
	RelayWatch *watch;
	int			i;

	begin();
	relay.store = named_find_store();
	commit();
	if (relay.named_generation != watch_registry->named_generation)
	{
		relay.named_generation = named_load(&relay.saved_progress);
		MemoryContextSwitchTo(relay.turn);
	}

	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
		watch->present = false;
	registry_lock(LW_EXCLUSIVE);
	relay.generation = pg_atomic_read_u64(&watch_registry->generation);
	for (i = 0; i < watch_registry->high_water; i++)
	{
		SharedWatch *shared = &watch_registry->slots[i];

		if (shared->state != WATCH_ACTIVE)
			continue;
		if (shared->store == relay.store)
			add_watch(shared, i)->present = true;
		else
			registry_free(shared);	/* the extension was dropped */
	}
	registry_unlock();
	drop_absent();
}

/* Publish the positions and ends of the watches. */
static void
publish(void)
{
	HASH_SEQ_STATUS scan;
	RelayWatch *watch;

	registry_lock(LW_EXCLUSIVE);
	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
	{
		SharedWatch *shared = slot_of(watch);

		if (shared == NULL)
			continue;
		shared->told_revision = watch->told_revision;
		shared->told_events = watch->told_events;
		shared->seen = watch->seen;
		shared->following = watch->subscribed;
		if (watch->ended_by == NULL)
			continue;
		if (!watch->named)
			registry_free(shared);
		else
			shared->state = strcmp(watch->ended_by, "permission") == 0 ?
				WATCH_DENIED : WATCH_ENDED;
		registry_changed();
	}
	registry_unlock();
}

/* ----------------------------------------------------------------
 *	The member's watches
 * ----------------------------------------------------------------
 */

/*
 * Begin with a new connection.  It may have been used already, for a watch that
 * nobody knows, so end its watches.
 *
 * Payloads come in UTF8; members write in base64 what they cannot convert to
 * it.  If the member had to convert them to this database's encoding, it would
 * fail for a character that this encoding lacks.
 */
static void
begin_connection(void)
{
	HASH_SEQ_STATUS scan;
	RelayChannel *channel;
	RelayWatch *watch;

	hash_seq_init(&scan, relay.channels);
	while ((channel = hash_seq_search(&scan)) != NULL)
		(void) hash_search(relay.channels, channel->name, HASH_REMOVE, NULL);
	forget_received(list_length(relay.received));

	registry_lock(LW_SHARED);
	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
	{
		const SharedWatch *shared = slot_of(watch);

		if (shared != NULL)
			reset_watch(watch, shared);
	}
	registry_unlock();

	proxy_execute("SET client_encoding = UTF8", 0, NULL, PROXY_READ, NULL,
				  NULL);
	relay.connection = proxy_connection_number();
	/* if this makes another connection, relay_turn() begins again */
	proxy_execute("UNLISTEN *", 0, NULL, PROXY_READ, NULL, NULL);
}

/* ProxyResultVisit: note the channel of a new watch */
static void
take_channel(const PGresult *result, void *arg)
{
	RelayChannel *channel;

	if (PQntuples(result) == 0)
		return;
	channel = hash_search(relay.channels, PQgetvalue(result, 0, 0), HASH_ENTER,
						  NULL);
	channel->watch = arg;
}

/* Have the member watch what this watch has not received yet. */
static void
subscribe(RelayWatch *watch)
{
	SharedWatch *copy = palloc(sizeof(SharedWatch));
	const SharedWatch *shared;
	WatchRange	range;
	const char *values[5];

	registry_lock(LW_SHARED);
	shared = slot_of(watch);
	if (shared != NULL)
		memcpy(copy, shared, sizeof(SharedWatch));
	registry_unlock();
	if (shared == NULL)
		return;
	registry_range(copy, &range);
	values[0] = proxy_bytea(range.key, range.key_len);
	values[1] = range_end_argument(&range);
	values[2] = psprintf(INT64_FORMAT, watch->told_revision + 1);
	values[3] = copy->kinds == WATCH_ALL ? NULL :
		copy->kinds == WATCH_PUT ? "PUT" : "DELETE";
	values[4] = copy->prev_value ? "t" : "f";
	watch->skip = watch->told_events;
	proxy_execute("SELECT channel FROM quorum.watch($1::bytea, $2::bytea,"
				  " start_revision => $3, events => $4, prev_value => $5)",
				  5, values, PROXY_READ, take_channel, watch);
	watch->subscribed = true;
	watch->is_new = false;
}

static void
add_received(RelayWatch *watch, const char *payload)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	Received   *received = palloc(sizeof(Received) + strlen(payload) + 1);

	received->watch = watch;
	strcpy(received->payload, payload);
	received->revision = payload_number(payload, "mod_revision");
	/* the revision after told_revision may have been sent already */
	if (watch->arriving > watch->told_revision + 1 &&
		watch->arriving != received->revision)
		watch->has_whole = true;
	watch->arriving = received->revision;
	relay.received = lappend(relay.received, received);
	MemoryContextSwitchTo(old);
}

/* ProxyNotificationVisit */
static void
receive(const char *name, const char *payload)
{
	RelayChannel *channel = hash_search(relay.channels, name, HASH_FIND, NULL);

	/*
	 * proxy_execute() has repeated a statement on a new connection.  These
	 * events come again after begin_connection().
	 */
	if (!is_connected())
		return;
	if (channel == NULL)		/* the local watch has ended */
		return;
	add_received(channel->watch, payload);

	/*
	 * The member answers a statement only after its backlog.  To give up on it
	 * helps only if forward() can then send something to this watch.
	 */
	if (!channel->watch->has_whole)
		proxy_postpone_limit();
}

/*
 * Report the error that has been caught, unless the last one was the same: a
 * member that is down causes one each second.
 */
static void
report_error(void)
{
	HOLD_INTERRUPTS();
	if (geterrcode() != relay.reported)
		EmitErrorReport();
	relay.reported = geterrcode();
	FlushErrorState();
	RESUME_INTERRUPTS();
	relay.retry_at = clock_plus_ms(clock_now(), RETRY_MS);
}

/*
 * Why a watch ends if the member refuses it with this error; NULL if it goes on
 * and is tried again.  A new watch finds no place if a transaction has made
 * many, or others were faster.  An older one waits for a place, because the
 * member may still have the watches of a connection that has broken.
 */
static const char *
reason_to_end(const RelayWatch *watch, int sqlstate)
{
	if (sqlstate == ERRCODE_INSUFFICIENT_PRIVILEGE)
		return "permission denied";
	if (sqlstate == ERRCODE_CONFIGURATION_LIMIT_EXCEEDED && watch->is_new &&
		!watch->named)
		return "too many watches";
	return NULL;
}

/* subscribe(); errors are reported */
static void
try_subscribe(RelayWatch *watch)
{
	PG_TRY();
	{
		subscribe(watch);
	}
	PG_CATCH();
	{
		const char *reason = reason_to_end(watch, geterrcode());

		MemoryContextSwitchTo(relay.turn);
		if (reason != NULL)
		{
			FlushErrorState();
			add_received(watch, payload_canceled(reason));
		}
		else
			report_error();
	}
	PG_END_TRY();
}

/*
 * Subscribe for all watches for which the member does not watch yet.  If it
 * refuses one, for example because it has no place, the others go on.
 */
static void
subscribe_all(void)
{
	HASH_SEQ_STATUS scan;
	RelayWatch *watch;
	List	   *missing = NIL;
	ListCell   *lc;

	if (clock_now() < relay.retry_at)
		return;
	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
	{
		if (!watch->subscribed && watch->ended_by == NULL)
			missing = lappend(missing, watch);
	}
	foreach(lc, missing)
	{
		try_subscribe(lfirst(lc));
		if (!is_connected())
			return;				/* begin_connection() comes first */
	}
}

/* ----------------------------------------------------------------
 *	Sending
 * ----------------------------------------------------------------
 */

/* Move the position of a watch past an event.  False if it had the event. */
static bool
advance(RelayWatch *watch, int64 revision)
{
	if (watch->skip > 0)
	{
		watch->skip--;
		return false;
	}
	if (revision <= watch->told_revision)
		return true;			/* the progress has overtaken it */
	watch->seen.revision = Max(watch->seen.revision, revision);
	if (revision - 1 > watch->told_revision)
	{
		watch->told_revision = revision - 1;
		watch->told_events = 0;
	}
	watch->told_events++;
	return true;
}

/* Send a notification of the member to the local channel. */
static void
forward_one(Received *received)
{
	RelayWatch *watch = received->watch;
	char	   *payload = payload_from_utf8(received->payload);
	int64		revision = received->revision;
	int64		compacted = revision > 0 ? 0 :
		payload_number(payload, "compact_revision");

	if (relay.stopping && (revision == 0 || revision > watch->progress))
		return;					/* left to the next relay */
	if (revision > 0)
	{
		if (!advance(watch, revision))
			return;
		if (watch->payload == WATCH_PAYLOAD_REVISION)
			watch->revision = revision;
		else
			Async_Notify(watch->channel, payload);
	}
	else if (compacted > 0 && watch->payload == WATCH_PAYLOAD_REVISION)
	{
		/* it only says that there were events, so the watch goes on */
		watch->revision = compacted;
		watch->told_revision = compacted - 1;
		watch->told_events = 0;
		watch->subscribed = false;
	}
	else
	{
		Async_Notify(watch->channel, payload);
		watch->ended_by = compacted > 0 ? "compaction" : "permission";
		if (watch->named)
			named_save_end(watch->channel, compacted, watch->ended_by);
	}
}

/* ProxyResultVisit: note how many notifications have come before the row */
static void
take_count(const PGresult *result, void *arg)
{
	give_up_if_stopping(result);
	if (PQntuples(result) > 0 && is_connected())
		*(int *) arg = list_length(relay.received);
}

/*
 * How many of the received notifications belong to whole transactions of the
 * member?  PostgreSQL does not mark where one ends.  But it executes no
 * statement while it sends the notifications of one, so all that come before a
 * row are whole.  Returns -1 if the connection is lost.
 */
static int
count_whole(void)
{
	static ProxyPrepared prepared;
	int			whole = -1;

	if (is_connected())
		proxy_execute_prepared("SELECT", &prepared, 0, NULL, PROXY_READ,
							   take_count, &whole);
	return whole;
}

/*
 * The connection is lost, so the last revision of each watch may be incomplete.
 * Drop it; it comes again on the next connection.
 */
static void
drop_last_revisions(void)
{
	ListCell   *lc;

	foreach(lc, relay.received)
	{
		Received   *received = lfirst(lc);

		if (received->watch != NULL && received->revision > 0 &&
			received->revision == received->watch->arriving)
			received->watch = NULL;
	}
}

/*
 * Send the whole revisions that the member has sent, in one transaction.  What
 * arrives meanwhile may be left for the next call.
 */
static void
forward(void)
{
	HASH_SEQ_STATUS scan;
	RelayWatch *watch;
	int			whole;
	int			i;

	if (relay.received == NIL)
		return;
	if (pace_queue_full())
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("notifications of watches are held back because the NOTIFY queue is nearly full"),
				 errhint("A session that listens and stays in a transaction keeps the queue from being emptied.")));
	whole = count_whole();
	if (whole < 0)
	{
		drop_last_revisions();
		whole = list_length(relay.received);
	}
	begin();
	for (i = 0; i < whole; i++)
	{
		Received   *received = list_nth(relay.received, i);

		if (received->watch != NULL && received->watch->ended_by == NULL)
			forward_one(received);
	}
	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
	{
		if (watch->revision > 0)
			Async_Notify(watch->channel, payload_revision(watch->revision));
		watch->revision = 0;
	}
	commit();
	forget_received(whole);
	relay.reported = 0;
	publish();
}

/* Would permit_group() end this watch on a member with authentication? */
static bool
is_forbidden(const RelayWatch *watch)
{
	return watch->named && watch->payload != WATCH_PAYLOAD_REVISION;
}

/*
 * End such watches if authentication is on.  Their events that have not been
 * sent are dropped, because the last revision may be incomplete.
 */
static void
end_forbidden(void)
{
	HASH_SEQ_STATUS scan;
	RelayWatch *watch;
	ListCell   *lc;

	if (!auth_is_enabled())
		return;
	foreach(lc, relay.received)
	{
		Received   *received = lfirst(lc);

		if (received->watch != NULL && is_forbidden(received->watch))
			received->watch = NULL;
	}
	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
	{
		if (is_forbidden(watch))
			add_received(watch, payload_canceled("permission denied"));
	}
}

/* ----------------------------------------------------------------
 *	A cluster that was replaced
 * ----------------------------------------------------------------
 */

/*
 * Can the cluster be the one that a watch has seen?  `now` must have been read
 * later than `seen`, and after a read barrier.  The id is not sufficient: a
 * cluster that is founded again with the same settings has the same one.
 */
static bool
is_same_cluster(const ClusterMark *seen, const ClusterMark *now)
{
	if (seen->id != 0 && now->id != 0 && now->id != seen->id)
		return false;
	if (now->applied_index != 0 && now->applied_index < seen->applied_index)
		return false;
	return now->revision >= seen->revision;
}

/*
 * Inform the watches whose positions belong to another cluster.  As on a
 * member, this is a compaction to them, and a watch of revisions continues at
 * the present one.  Returns false if there were none.
 */
static bool
inform_outdated(const ClusterStatus *status)
{
	HASH_SEQ_STATUS scan;
	RelayWatch *watch;
	bool		any = false;

	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
	{
		if (!is_same_cluster(&watch->seen, &status->mark))
		{
			int64		revision = watch->payload == WATCH_PAYLOAD_REVISION ?
				status->mark.revision : status->compacted;

			add_received(watch, payload_compacted(Max(revision, 1)));
			any = true;
		}
		watch->seen = status->mark;
	}
	forward();
	return any;
}

/*
 * Make sure that the member has the events for which the watches wait.
 *
 * A member that was removed, is suspended or is cut off from the others has no
 * new events, and would be silent for ever.  The read barrier fails there, and
 * then the next member is used.
 */
static void
check_cluster(void)
{
	int64		revision = 0;
	ClusterStatus status;

	proxy_execute("SELECT quorum.read_barrier()", 0, NULL, PROXY_READ,
				  proxy_take_bigint, &revision);
	status = read_status(revision);
	if (!is_connected() || !inform_outdated(&status))
		return;
	begin();
	if (named_find_store() == relay.store &&
		named_lock_tables(RowExclusiveLock))
	{
		named_go_back(revision);
		relay.saved_progress = named_save_progress(revision);
	}
	commit();
	/* the member may still watch from the old positions */
	relay.connection = 0;
	forget_received(list_length(relay.received));
}

/* ----------------------------------------------------------------
 *	Progress
 * ----------------------------------------------------------------
 */

/*
 * Save the revision up to which all named watches have their events.  It goes
 * back if the cluster was replaced.
 */
static void
save_progress(void)
{
	int64		progress = named_least_told(&(int64) {0});

	relay.saved_at = clock_now();
	if (progress == PG_INT64_MAX || progress == relay.saved_progress)
		return;
	begin();
	if (named_find_store() == relay.store &&
		named_lock_tables(RowExclusiveLock))
		relay.saved_progress = named_save_progress(progress);
	commit();
}

/* ProxyResultVisit */
static void
take_progress(const PGresult *result, void *arg)
{
	int			i;

	give_up_if_stopping(result);
	for (i = 0; i < PQntuples(result); i++)
	{
		RelayChannel *channel = hash_search(relay.channels,
											PQgetvalue(result, i, 0), HASH_FIND,
											NULL);

		if (channel != NULL)
			channel->watch->progress = strtoi64(PQgetvalue(result, i, 1), NULL,
												10);
	}
}

/*
 * Ask the member how far the watches are.  Otherwise a watch without events
 * would stay at its start, and find that compacted when it moves to another
 * member.  And no event says that it is the last one of its revision.
 */
static void
ask_progress(void)
{
	HASH_SEQ_STATUS scan;
	RelayWatch *watch;

	proxy_execute("SELECT channel, told_revision FROM quorum.watches"
				  " WHERE pid OPERATOR(pg_catalog.=) pg_catalog.pg_backend_pid()",
				  0, NULL, PROXY_READ, take_progress, NULL);

	/*
	 * The notifier signals the member's session before it publishes a position.
	 * So the events up to there arrive before the end of one more statement.
	 */
	if (!proxy_execute_quietly("SELECT"))
		proxy_disconnect();
	if (!is_connected())
		return;
	forward();
	if (!is_connected())
		return;

	hash_seq_init(&scan, relay.watches);
	while ((watch = hash_seq_search(&scan)) != NULL)
	{
		if (watch->subscribed && watch->progress > watch->told_revision)
		{
			watch->told_revision = watch->progress;
			watch->told_events = 0;
			watch->seen.revision = Max(watch->seen.revision, watch->progress);
		}
		watch->progress = 0;
	}
	publish();
}

/* What the relay does every PROGRESS_MS */
static void
keep_up(void)
{
	ask_progress();
	if (is_connected())
		check_cluster();
	if (!is_connected())
		return;
	relay.ask_at = clock_plus_ms(clock_now(), PROGRESS_MS);
	if (clock_exceeds(relay.saved_at, clock_now(), SAVE_MS))
	{
		end_forbidden();
		save_progress();
	}
	else if (named_least_told(&(int64) {0}) < relay.saved_progress)
		save_progress();		/* a crash would make watches skip events */
}

/*
 * Before the relay ends: bring the watches to the end of a revision, and begin
 * no later one.  The saved progress cannot express a part of a revision.
 */
static void
complete_revisions(void)
{
	if (!is_connected() || named_least_told(&(int64) {0}) == PG_INT64_MAX)
		return;
	relay.stopping = true;
	ask_progress();
}

/* ----------------------------------------------------------------
 *	The worker
 * ----------------------------------------------------------------
 */

static void
relay_exit(int code, Datum arg)
{
	registry_lock(LW_EXCLUSIVE);
	watch_registry->notifier_procno = -1;
	registry_unlock();
}

/* Wait for the latch; timeout_ms -1: no timeout */
static void
wait_for_call(long timeout_ms)
{
	static uint32 wait_event = 0;

	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH |
					 (timeout_ms >= 0 ? WL_TIMEOUT : 0), timeout_ms,
					 pgq_wait_event(&wait_event, "QuorumNotifier"));
	ResetLatch(MyLatch);
}

/*
 * The relay ends with a FATAL error if the database does not exist.  Then the
 * next one pauses, so that the errors do not fill the log.
 */
static void
connect_database(void)
{
	if (watch_registry->relay_connecting)
	{
		ResetLatch(MyLatch);	/* it is set when a process starts */
		if (!ShutdownRequestPending)
			wait_for_call(NO_DATABASE_MS);
	}
	watch_registry->relay_connecting = true;
	member_connect_worker();
	watch_registry->relay_connecting = false;
}

static void
relay_start(void)
{
	HASHCTL		control = {0};

	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGINT, PG_SIG_IGN);	/* there is no statement to cancel */
	BackgroundWorkerUnblockSignals();
	connect_database();

	/* A notification need not survive a crash or reach a standby */
	SetConfigOption("synchronous_commit", "off", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("pg_quorum.commit_mode", "immediate", PGC_SUSET,
					PGC_S_OVERRIDE);

	registry_attach();
	relay.turn = AllocSetContextCreate(TopMemoryContext, "pg_quorum relay",
									   ALLOCSET_DEFAULT_SIZES);
	control.keysize = sizeof(uint64);
	control.entrysize = sizeof(RelayWatch);
	relay.watches = hash_create("pg_quorum watches", 256, &control,
								HASH_ELEM | HASH_BLOBS);
	control.keysize = NAMEDATALEN;
	control.entrysize = sizeof(RelayChannel);
	relay.channels = hash_create("pg_quorum channels", 256, &control,
								 HASH_ELEM | HASH_STRINGS);
	relay.saved_at = clock_now();
	proxy_begin_worker(receive, STATEMENT_MS);

	before_shmem_exit(relay_exit, (Datum) 0);
	registry_lock(LW_EXCLUSIVE);
	watch_registry->notifier_procno = pgq_my_procno();
	registry_unlock();
}

/*
 * Get a connection on which the watches can continue.  Returns false if that
 * has to be tried again.  Connections that fail at once cause no busy loop.
 */
static bool
reconnect(void)
{
	long		pause_ms = clock_ms_between(clock_now(), relay.connect_at);

	if (pause_ms > 0)
	{
		wait_for_call(pause_ms);
		return false;
	}
	relay.connect_at = clock_plus_ms(clock_now(), RETRY_MS);
	begin_connection();
	check_cluster();
	if (is_connected())
		end_forbidden();
	return is_connected();
}

static void
relay_turn(void)
{
	forward();
	if (relay_called())
		look_around();
	if (hash_get_num_entries(relay.watches) == 0)
	{
		proxy_disconnect();
		forget_received(list_length(relay.received));
		relay.connect_at = 0;
		return;
	}
	if (!is_connected() && !reconnect())
		return;
	subscribe_all();
	if (is_connected() && clock_now() >= relay.ask_at)
		keep_up();
	if (!is_connected())
		return;
	forward();
	MemoryContextReset(relay.turn);
	if (relay.received == NIL && !relay_called())
		(void) proxy_listen(clock_ms_between(clock_now(), relay.ask_at));
}

/* Call the function, and report its error. */
static void
attempt(void (*step) (void))
{
	MemoryContextSwitchTo(relay.turn);
	PG_TRY();
	{
		step();
	}
	PG_CATCH();
	{
		report_error();
		AbortCurrentTransaction();
		LWLockReleaseAll();

		/*
		 * Watch again from the positions in the slots.  What was received
		 * comes once more; forward() may have moved the positions past it.
		 */
		proxy_disconnect();
		relay.connection = 0;
		forget_received(list_length(relay.received));
	}
	PG_END_TRY();
}

/*
 * relay_main() -- entry point of the worker.
 */
void
relay_main(Datum arg)
{
	relay_start();
	while (!ShutdownRequestPending)
	{
		CHECK_FOR_INTERRUPTS();
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
		attempt(relay_turn);
		if (relay.connection == 0 && clock_now() < relay.retry_at)
			wait_for_call(RETRY_MS);
		else if (hash_get_num_entries(relay.watches) == 0 && !relay_called())
			wait_for_call(-1);
	}
	attempt(complete_revisions);
	save_progress();
	proxy_disconnect();
	proc_exit(1);				/* the exit code makes it restart */
}
