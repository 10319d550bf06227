/*-------------------------------------------------------------------------
 *
 * session.c
 *	  Watches of this session, and their changes in a transaction.
 *
 * Creating a watch is transactional, like LISTEN.  The watch takes effect at
 * commit, and an abort removes it.  Until then its slot is PENDING.  A
 * transaction callback makes the slot ACTIVE at commit.  By then
 * PreCommit_Notify() has entered the backend into PostgreSQL's list of
 * listeners, so the backend receives everything that the notifier sends from
 * then on.  The slot contains the revision at which the watch was created, so
 * the events since then are sent too.  Ending a watch also takes effect at
 * commit, like UNLISTEN.  Rolling back to a savepoint undoes what was done
 * after it.
 *
 * The watches of a session end with the session.  before_shmem_exit() handles
 * every orderly end.  After a crash, PostgreSQL creates its shared memory
 * anew.  The watches also end when the session stops listening, by UNLISTEN or
 * DISCARD ALL.  Connection poolers use these to clean up a session.  A utility
 * hook detects them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/session.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "commands/async.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"
#include "utils/wait_event.h"

#include "util/clock.h"
#include "member/member.h"
#include "sql/notify/arguments.h"
#include "bypass/forward.h"
#include "bypass/inbox.h"
#include "sql/notify/listeners.h"
#include "sql/notify/named.h"
#include "sql/notify/notify.h"
#include "sql/notify/outpost.h"
#include "sql/notify/relay.h"
#include "sql/notify/session.h"
#include "sql/notify/wake/wake.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "settings/settings.h"
#include "util/share.h"
#include "sql/sql.h"

#include "store/auth/access.h"
#include "util/compat.h"
#include "util/reason.h"

/*
 * The share of a role in the watches, for the first watch of each of its
 * sessions: one role alone gets seven eighths
 */
#define FIRST_WATCH_MULTIPLE	7

/* How often a session checks whether the notifier runs, in ms */
#define NOTIFIER_POLL_MS		20

/*
 * A watch of this session, or a named one created or dropped by the
 * transaction
 */
typedef struct SessionWatch
{
	uint64		id;				/* in the registry; 0: find it by channel */
	bool		named;
	bool		created;		/* by this transaction, */
	SubTransactionId created_subid;	/* in this subtransaction */
	bool		dropped;		/* by this transaction, */
	SubTransactionId dropped_subid;	/* in this subtransaction */
	char		channel[NAMEDATALEN];
} SessionWatch;

static List *session_watches = NIL; /* of SessionWatch, in session_context */
static MemoryContext session_context = NULL;

/* How often this process has heard of a change of PostgreSQL's roles */
static uint64 role_changes = 0;

/* ----------------------------------------------------------------
 * End of transactions and of the session
 * ----------------------------------------------------------------
 */

/*
 * Free a watch's slot, if it still has one.  The lock must be held
 * exclusively.
 */
static void
forget_in_registry(SessionWatch *own)
{
	SharedWatch *watch;

	watch = own->id != 0 ? registry_find(own->id) :
		registry_find_named(own->channel);
	if (watch != NULL)
		registry_free(watch);
}

static bool
session_has_changes(void)
{
	ListCell   *lc;

	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);

		if (own->created || own->dropped)
			return true;
	}
	return false;
}

/*
 * Transaction callback: make the transaction's changes take effect, or undo
 * them.  It runs after the outcome is decided, so it must not raise errors,
 * except before PREPARE TRANSACTION.
 */
static void
session_xact_end(XactEvent event, void *arg)
{
	bool		commit;
	ListCell   *lc;

	switch (event)
	{
		case XACT_EVENT_COMMIT:
			commit = true;
			break;
		case XACT_EVENT_ABORT:
			commit = false;
			break;
		case XACT_EVENT_PRE_PREPARE:
			if (session_has_changes())
				ereport(ERROR,
						(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						 errmsg("cannot PREPARE a transaction that has created or dropped a watch")));
			return;
		default:
			return;
	}

	if (!session_has_changes())
		return;

	registry_lock(LW_EXCLUSIVE);
	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);
		bool		gone = commit ? own->dropped : own->created;
		/* named watches do not stay in the list */
		bool		done = own->named;

		if (!own->created && !own->dropped)
			continue;
		if (own->named)
			watch_registry->named_generation++;
		if (gone)
		{
			forget_in_registry(own);
			done = true;
		}
		else if (own->created)
		{
			SharedWatch *watch = registry_find(own->id);

			if (watch != NULL)
				watch->state = WATCH_ACTIVE;
		}
		own->created = own->dropped = false;
		if (done)
		{
			session_watches = foreach_delete_current(session_watches, lc);
			pfree(own);
		}
	}
	registry_changed();
	registry_unlock();
}

/* Subtransaction callback: pass changes on to the parent, or undo them */
static void
session_subxact_end(SubXactEvent event, SubTransactionId mySubid,
					SubTransactionId parentSubid, void *arg)
{
	ListCell   *lc;

	if (event != SUBXACT_EVENT_COMMIT_SUB && event != SUBXACT_EVENT_ABORT_SUB)
		return;

	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);

		if (event == SUBXACT_EVENT_COMMIT_SUB)
		{
			if (own->created && own->created_subid == mySubid)
				own->created_subid = parentSubid;
			if (own->dropped && own->dropped_subid == mySubid)
				own->dropped_subid = parentSubid;
			continue;
		}

		if (own->dropped && own->dropped_subid == mySubid)
		{
			own->dropped = false;
			if (own->named && !own->created)
			{
				session_watches = foreach_delete_current(session_watches, lc);
				pfree(own);
				continue;
			}
		}
		if (own->created && own->created_subid == mySubid)
		{
			registry_lock(LW_EXCLUSIVE);
			if (own->named)
				watch_registry->named_generation++;
			forget_in_registry(own);
			registry_changed();
			registry_unlock();
			session_watches = foreach_delete_current(session_watches, lc);
			pfree(own);
		}
	}
}

/*
 * before_shmem_exit callback: end the session's watches.  An open transaction
 * will be aborted.  Therefore named watches that it created are removed too,
 * and named watches that it dropped stay.
 */
static void
session_exit(int code, Datum arg)
{
	ListCell   *lc;

	if (session_watches == NIL)
		return;
	registry_lock(LW_EXCLUSIVE);
	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);

		if (!own->named || own->created)
			forget_in_registry(own);
	}
	registry_changed();
	registry_unlock();
	session_watches = NIL;
}

/* Set up the list of watches and the callbacks, once for each session */
static void
session_prepare(void)
{
	if (session_context != NULL)
		return;
	session_context = AllocSetContextCreate(TopMemoryContext,
											"pg_quorum watches",
											ALLOCSET_SMALL_SIZES);
	RegisterXactCallback(session_xact_end, NULL);
	RegisterSubXactCallback(session_subxact_end, NULL);
	before_shmem_exit(session_exit, (Datum) 0);
}

static SessionWatch *
session_remember(const char *channel, bool named)
{
	MemoryContext old = MemoryContextSwitchTo(session_context);
	SessionWatch *own = palloc0(sizeof(SessionWatch));

	own->named = named;
	strlcpy(own->channel, channel, NAMEDATALEN);
	session_watches = lappend(session_watches, own);
	MemoryContextSwitchTo(old);
	return own;
}

/*
 * Wait until the notifier runs.  It may be starting, or starting again after an
 * error.  ERROR 57P03 if it does not run in time, since nothing would be sent.
 */
static void
require_notifier(void)
{
	static uint32 wait_event = 0;
	ClockTime	deadline = clock_plus_ms(clock_now(), setting_request_timeout);

	while (watch_registry->notifier_procno < 0)
	{
		if (clock_now() >= deadline)
			ereport(ERROR,
					(errcode(ERRCODE_CANNOT_CONNECT_NOW),
					 errreason("worker_not_running"),
					 errmsg("the notifier is not running"),
					 errdetail("This background worker sends the notifications of watches."),
					 errhint("See the server log; max_worker_processes may be too small.")));
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT |
						 WL_EXIT_ON_PM_DEATH, NOTIFIER_POLL_MS,
						 pgq_wait_event(&wait_event, "QuorumWorkerStart"));
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

/* Does this session have a watch? */
static bool
session_watches_already(void)
{
	ListCell   *lc;

	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);

		if (!own->named)
			return true;
	}
	return false;
}

/*
 * May a session of this role have one more watch?  The registry's lock must be
 * held.  Sets *held to the number of watches that the role has.
 *
 * Each role has a share (share.h), so that no role can take all slots from the
 * others, however many sessions it has.  The share is larger for the first
 * watch of a session.  So a session cannot take the whole share of its role
 * either.  Roles are those that have logged in, because SET ROLE would give a
 * session the shares of several roles.
 */
static bool
role_may_watch(Oid login, bool first, int *held)
{
	*held = registry_count(login);
	return share_allows(*held, watch_registry->nslots - watch_registry->nused,
						first ? FIRST_WATCH_MULTIPLE : SHARE_MULTIPLE);
}

/*
 * session_add_watch() -- create a watch that takes effect at commit.
 *
 * `store` is the relation of the store.  ERROR 53400 if there is no slot for
 * it, 57P03 if the notifier does not run.
 */
void
session_add_watch(const WatchSpec *spec, const char *channel, bool named,
				  Oid store)
{
	Oid			login = GetSessionUserId();
	SessionWatch *own;
	SharedWatch *watch = NULL;
	bool		first;
	bool		full;
	bool		elsewhere = outpost_is_needed();
	bool		served = true;
	int			held = 0;

	registry_attach();
	if (!elsewhere)
		require_notifier();
	session_prepare();
	first = !session_watches_already();

	/* allocate memory first: an error after that would leak the slot */
	own = session_remember(channel, named);
	registry_lock(LW_EXCLUSIVE);
	full = watch_registry->nused >= watch_registry->nslots;
	if (!full && (named || role_may_watch(login, first, &held)))
	{
		watch = registry_add(spec, channel, named, store);
		own->id = watch->id;
		own->created = true;
		own->created_subid = GetCurrentSubTransactionId();
		served = !elsewhere || outpost_assign(watch);
		if (!served)
			registry_free(watch);
	}
	registry_unlock();

	if (!served)
		ereport(ERROR,
				(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				 errreason("too_many_watches"),
				 errmsg("no background worker is free for the watches of this database"),
				 errhint("Raise \"max_worker_processes\", or use quorum.watch_stream().")));
	if (watch == NULL)
	{
		session_watches = list_delete_ptr(session_watches, own);
		pfree(own);
		ereport(ERROR,
				(errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				 errreason("too_many_watches"),
				 errmsg("too many watches"),
				 full ?
				 errdetail("All %d are in use on this server.",
						   watch_registry->nslots) :
				 errdetail("Role \"%s\" has %d of the %d on this server. The free ones are reserved for others.",
						   GetUserNameFromId(login, false), held,
						   watch_registry->nslots),
				 errhint("End some, see the view quorum.watches, or raise \"pg_quorum.max_watches\".")));
	}
}

static void
mark_dropped(SessionWatch *own)
{
	own->dropped = true;
	own->dropped_subid = GetCurrentSubTransactionId();
}

/*
 * session_drop_watch() -- end this session's watch on a channel at commit.
 *
 * Returns false if the session has no watch on it.
 */
bool
session_drop_watch(const char *channel)
{
	ListCell   *lc;

	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);

		if (!own->named && !own->dropped && strcmp(own->channel, channel) == 0)
		{
			mark_dropped(own);
			return true;
		}
	}
	return false;
}

/*
 * session_drop_named() -- end a named watch at commit.
 *
 * The caller has deleted its row.  If this transaction created the watch, its
 * slot is found by id, otherwise by channel.
 */
void
session_drop_named(const char *channel)
{
	ListCell   *lc;

	registry_attach();
	session_prepare();
	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);

		if (own->named && own->created && !own->dropped &&
			strcmp(own->channel, channel) == 0)
		{
			mark_dropped(own);
			return;
		}
	}
	mark_dropped(session_remember(channel, true));
}

/*
 * permit_require() -- ERROR 42501 unless the current role may watch the range.
 */
void
permit_require(Relation tree, const WatchRange *range)
{
	StoreError	error;

	error = store_check_access(tree, sql_caller(tree), STORE_READ,
							   range->key, range->key_len, range->end,
							   range->end_len);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

/* permit_role() -- may a role watch the range? */
bool
permit_role(Relation tree, Oid role, const WatchRange *range)
{
	return store_check_access(tree, sql_caller_of_role(tree, role), STORE_READ,
							  range->key, range->key_len, range->end,
							  range->end_len) == STORE_OK;
}

static void
count_role_change(Datum arg, int cache, uint32 hash)
{
	role_changes++;
}

/*
 * permit_look() -- watch_source_look() for a hub that asks permit_role().
 *
 * The answer also depends on PostgreSQL's catalogs: on the name of the role,
 * and on whether it is a superuser or has the privileges of the owner.
 */
void
permit_look(WatchSource *source, Relation tree)
{
	static bool registered = false;
	static Oid	owner = InvalidOid;

	if (!registered)
	{
		CacheRegisterSyscacheCallback(AUTHOID, count_role_change, (Datum) 0);
		CacheRegisterSyscacheCallback(AUTHMEMROLEMEM, count_role_change,
									  (Datum) 0);
		registered = true;
	}
	watch_source_look(source, tree);
	if (source->rights == 0)
		return;

	/* the catalogs must be at least as new as the events */
	AcceptInvalidationMessages();
	if (owner != tree->rd_rel->relowner)
		role_changes++;
	owner = tree->rd_rel->relowner;
	source->rights += role_changes;
}

/*
 * permit_require_payload() -- ERROR 55000 if a named watch may not have this
 * payload now.  Its channel can be guessed, and any session can listen to it.
 */
void
permit_require_payload(bool auth_enabled, WatchPayload payload)
{
	if (payload == WATCH_PAYLOAD_REVISION || !auth_enabled)
		return;
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("not_supported"),
			 errmsg("a named watch cannot send events while authentication is enabled"),
			 errdetail("Every session may listen to its channel."),
			 errhint("Pass payload => 'revision', and read the changes with quorum.changes().")));
}

/*
 * session_watch_start() -- the revision after which a new watch receives
 * events.
 *
 * start_revision is the first revision that the watch wants.  If it is 0, the
 * watch starts now.  "Now" is after a read barrier, so that the watch receives
 * no event of a write that had already returned, on any member.
 *
 * Also returns the relation of the store, and sets spec->history and
 * spec->prefix_len.  Raises an error if the member is not ready, and ERROR 42501
 * if the current role may not watch the range.
 */
int64
session_watch_start(int64 start_revision, WatchSpec *spec, bool named,
					Oid *store)
{
	WatchSource source;

	if (proxy_is_on())
	{
		*store = named_find_store();
		relay_look_now(&source, *store, &spec->range);
	}
	else
	{
		Relation	tree = sql_begin_read(start_revision != 0);

		member_refuse_quarantined();
		*store = RelationGetRelid(tree);
		permit_require(tree, &spec->range);
		watch_source_look(&source, tree);
		sql_end_read(tree);
	}
	if (named)
		permit_require_payload(source.rights != 0, spec->payload);
	spec->history = source.history;
	spec->prefix_len = (int) prefix_current().len;
	return start_revision != 0 ? start_revision - 1 : source.revision;
}

/* ----------------------------------------------------------------
 * LISTEN, UNLISTEN and DISCARD ALL
 * ----------------------------------------------------------------
 */

/* ChannelTest */
static bool
is_own_channel(const char *channel)
{
	ListCell   *lc;

	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);

		if (!own->named && strcmp(own->channel, channel) == 0)
			return true;
	}
	return false;
}

void
notify_listen(const char *channel)
{
	SharedWatch *watch;

	listeners_add(channel);

	/* some drivers pass on only the channels that they have listened to */
	if (is_own_channel(channel))
		return;
	forward_stop();
	registry_lock(LW_SHARED);
	watch = registry_find_unnamed(channel);
	if (watch != NULL)
		inbox_disable(watch->procno);
	registry_unlock();
}

void
notify_unlisten(const char *channel)
{
	ListCell   *lc;

	if (channel == NULL || strcmp(channel, WAKE_CHANNEL) == 0)
		wake_unsubscribe();
	listeners_remove(channel);
	foreach(lc, session_watches)
	{
		SessionWatch *own = lfirst(lc);

		if (!own->named && !own->dropped &&
			(channel == NULL || strcmp(own->channel, channel) == 0))
			mark_dropped(own);
	}
}

/* ----------------------------------------------------------------
 *	watch and unwatch
 * ----------------------------------------------------------------
 */

/* A channel name that cannot be guessed: it has 128 random bits. */
static char *
random_channel(void)
{
	char		bytes[16];
	char		hex[2 * sizeof(bytes) + 1];

	if (!pg_strong_random(bytes, sizeof(bytes)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("could not generate a random channel name")));
	hex[hex_encode(bytes, sizeof(bytes), hex)] = '\0';
	return psprintf("quorum_%s", hex);
}

/*
 * watch(key, range_end, prefix, start_revision, events, prev_value, OUT
 * channel, OUT revision)
 */
PG_FUNCTION_INFO_V1(quorum_watch);
Datum
quorum_watch(PG_FUNCTION_ARGS)
{
	WatchSpec	spec;
	int64		start_revision;
	char	   *channel;
	Oid			store;
	Datum		values[2];
	bool		isnull[2] = {false, false};

	argument_watch_range(fcinfo, 0, &spec.range);
	start_revision = sql_arg_count(fcinfo, 3, "start_revision");
	spec.kinds = argument_kinds(fcinfo, 4);
	spec.prev_value = sql_arg_bool(fcinfo, 5);
	spec.payload = WATCH_PAYLOAD_EVENT;

	sql_require_local_write("watch");
	if (MyBackendType != B_BACKEND)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("cannot watch in a background process"),
				 errdetail("Only a client session receives notifications.")));
	if (InSecurityRestrictedOperation())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("cannot watch within security-restricted operation")));

	spec.told_revision = session_watch_start(start_revision, &spec, false,
											 &store);
	channel = random_channel();
	Async_Listen(channel);
	listeners_add(channel);
	forward_start(is_own_channel);
	session_add_watch(&spec, channel, false, store);

	values[0] = CStringGetTextDatum(channel);
	values[1] = Int64GetDatum(spec.told_revision);
	return HeapTupleGetDatum(heap_form_tuple(sql_result_desc(fcinfo), values,
											 isnull));
}

/* unwatch(channel): false if this session has no watch on the channel */
PG_FUNCTION_INFO_V1(quorum_unwatch);
Datum
quorum_unwatch(PG_FUNCTION_ARGS)
{
	char	   *channel;

	sql_require_argument(fcinfo, 0, "channel");
	channel = text_to_cstring(PG_GETARG_TEXT_PP(0));
	registry_attach();
	if (!session_drop_watch(channel))
		PG_RETURN_BOOL(false);
	Async_Unlisten(channel);
	listeners_remove(channel);
	PG_RETURN_BOOL(true);
}
