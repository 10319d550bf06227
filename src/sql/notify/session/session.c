/*-------------------------------------------------------------------------
 *
 * session.c
 *	  The channels of this session, and their changes in a transaction.
 *
 * A channel is that of a watch(), or one that the session LISTENs to.  As with
 * LISTEN, a change takes effect at commit, and a rollback undoes it.  Only a
 * new watch is made at once, so that a lack of room fails its call; nothing is
 * sent within a transaction anyway.
 *
 * The watches end with the session, and when it stops listening, by UNLISTEN or
 * DISCARD ALL.  Connection poolers use these to clean up a session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/session/session.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/async.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"

#include "declarations/privilege.h"
#include "member/volume/notify_queue.h"
#include "proxy/proxy.h"
#include "sql/notify/arguments.h"
#include "sql/notify/notify.h"
#include "sql/notify/payload.h"
#include "sql/notify/permit.h"
#include "sql/notify/session/listen.h"
#include "sql/notify/session/session.h"
#include "sql/notify/start.h"
#include "sql/notify/wake/wake.h"
#include "sql/sql.h"

#include "util/reason.h"

/* The name of a watch's channel is this, and random bytes in hexadecimal */
#define CHANNEL_PREFIX			"quorum_"
#define CHANNEL_BYTES			16

/* It has a watch or a listener. */
typedef struct Channel
{
	char		name[NAMEDATALEN];	/* the key */
	SessionWatch *watch;
	Listener   *listener;
	bool		is_unwatched;	/* by this transaction */
} Channel;

typedef enum ActionKind
{
	ACTION_WATCH,
	ACTION_LISTEN,
	ACTION_UNWATCH,
	ACTION_UNLISTEN,
	ACTION_UNLISTEN_ALL
} ActionKind;

typedef struct Action
{
	ActionKind	kind;
	SubTransactionId subid;
	char		channel[NAMEDATALEN];
	Listener   *listener;		/* of ACTION_LISTEN */
} Action;

/* NULL until the session has used one */
static HTAB *channels = NULL;

/* Of this transaction, in TopTransactionContext */
static List *actions = NIL;

/* Of registry_definitions(), at the last look; 0 causes the next one */
static uint64 definitions = 0;

/* ----------------------------------------------------------------
 *	Channels
 * ----------------------------------------------------------------
 */

static Channel *
find_channel(const char *name)
{
	return channels != NULL && strlen(name) < NAMEDATALEN ?
		hash_search(channels, name, HASH_FIND, NULL) : NULL;
}

static void look_again(void);
static void watch_ended(SessionWatch *watch, CursorStatus why, int64 compacted);

static Channel *
add_channel(const char *name)
{
	static const SendHooks hooks = {look_again, watch_ended};
	Channel    *channel = hash_search(channels, name, HASH_ENTER, NULL);

	channel->watch = NULL;
	channel->listener = NULL;
	channel->is_unwatched = false;
	send_set_hooks(&hooks);
	registry_set_listening(true);
	return channel;
}

static void
remove_channel(Channel *channel)
{
	if (channel == NULL)
		return;
	if (channel->watch != NULL)
		send_remove(channel->watch);
	if (channel->listener != NULL)
		listener_end(channel->listener);
	(void) hash_search(channels, channel->name, HASH_REMOVE, NULL);
	if (hash_get_num_entries(channels) > 0)
		return;
	send_set_hooks(NULL);
	registry_set_listening(false);
}

static void
remove_all_channels(void)
{
	HASH_SEQ_STATUS scan;
	Channel    *channel;

	hash_seq_init(&scan, channels);
	while ((channel = hash_seq_search(&scan)) != NULL)
		remove_channel(channel);
}

/* A REVOKE ends a watch, as does the loss of a permission of the store. */
static void
check_privilege(Channel *channel)
{
	bool		is_dropped;

	if (function_is_granted("watch", channel->watch->watch.shared->role))
		return;
	is_dropped = !OidIsValid(get_extension_oid("pg_quorum", true));
	send_notice(channel->name,
				payload_end(is_dropped ? CURSOR_DROPPED : CURSOR_DENIED, 0));
	remove_channel(channel);
}

/* SendHooks.prepare */
static void
look_again(void)
{
	MemoryContext context = CurrentMemoryContext;
	HASH_SEQ_STATUS scan;
	Channel    *channel;
	int64		changed_at;

	if (definitions == registry_definitions(NULL))
		return;
	definitions = registry_definitions(&changed_at);
	StartTransactionCommand();
	hash_seq_init(&scan, channels);
	while ((channel = hash_seq_search(&scan)) != NULL)
	{
		if (channel->listener != NULL)
			listener_look_again(channel->listener, changed_at);
		else
			check_privilege(channel);
	}
	CommitTransactionCommand();
	MemoryContextSwitchTo(context);
}

/* SendHooks.ended */
static void
watch_ended(SessionWatch *watch, CursorStatus why, int64 compacted)
{
	Channel    *channel = find_channel(watch->channel);

	if (channel->listener != NULL)
		listener_watch_ended(channel->listener, why, compacted);
	else
		remove_channel(channel);
}

/* ----------------------------------------------------------------
 *	The end of transactions and of the session
 * ----------------------------------------------------------------
 */

/* A watch() of the same transaction that comes later is not meant. */
static void
unlisten_all(void)
{
	HASH_SEQ_STATUS scan;
	Channel    *channel;

	hash_seq_init(&scan, channels);
	while ((channel = hash_seq_search(&scan)) != NULL)
	{
		if (channel->watch == NULL || !channel->watch->watch.shared->is_pending)
			remove_channel(channel);
	}
}

static void
commit_action(const Action *action)
{
	Channel    *channel = find_channel(action->channel);

	switch (action->kind)
	{
		case ACTION_WATCH:
			if (channel != NULL)
				registry_commit(channel->watch->watch.shared);
			break;
		case ACTION_LISTEN:
			if (channel != NULL && channel->listener != NULL &&
				listener_is_denied(channel->listener))
			{
				remove_channel(channel);
				channel = NULL;
			}
			if (channel == NULL)
				add_channel(action->channel)->listener =
					listener_begin(action->listener);
			definitions = 0;
			break;
		case ACTION_UNWATCH:
		case ACTION_UNLISTEN:
			remove_channel(channel);
			break;
		case ACTION_UNLISTEN_ALL:
			unlisten_all();
			break;
	}
}

/* Undo the actions of a subtransaction and of its children. */
static void
undo_actions(SubTransactionId subid)
{
	while (actions != NIL && ((Action *) llast(actions))->subid >= subid)
	{
		const Action *action = llast(actions);
		Channel    *channel = find_channel(action->channel);

		if (action->kind == ACTION_WATCH)
			remove_channel(channel);
		else if (action->kind == ACTION_UNWATCH && channel != NULL)
			channel->is_unwatched = false;
		actions = list_delete_last(actions);
	}
}

/* XactCallback.  After the outcome is decided, it must not raise errors. */
static void
end_transaction(XactEvent event, void *arg)
{
	ListCell   *lc;

	if (actions == NIL)
		return;
	if (event == XACT_EVENT_PRE_PREPARE)
	{
		foreach(lc, actions)
		{
			ActionKind	kind = ((Action *) lfirst(lc))->kind;

			/* PostgreSQL refuses the others itself */
			if (kind == ACTION_WATCH || kind == ACTION_UNWATCH)
				ereport(ERROR,
						(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						 errmsg("cannot PREPARE a transaction that has created or dropped a watch")));
		}
	}
	else if (event == XACT_EVENT_COMMIT)
	{
		foreach(lc, actions)
			commit_action(lfirst(lc));
		actions = NIL;
	}
	else if (event == XACT_EVENT_ABORT)
		undo_actions(TopSubTransactionId);
}

/* SubXactCallback */
static void
end_subtransaction(SubXactEvent event, SubTransactionId subid,
				   SubTransactionId parent, void *arg)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
		undo_actions(subid);
}

/* After a crash, PostgreSQL creates its shared memory anew. */
static void
end_session(int code, Datum arg)
{
	LWLockReleaseAll();
	remove_all_channels();
}

static void
add_action(ActionKind kind, const char *channel, Listener *listener)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);
	Action	   *action = palloc0(sizeof(Action));

	if (channels == NULL)
	{
		HASHCTL		control = {.keysize = NAMEDATALEN,
		.entrysize = sizeof(Channel)};

		channels = hash_create("pg_quorum channels", 16, &control,
							   HASH_ELEM | HASH_STRINGS);
		RegisterXactCallback(end_transaction, NULL);
		RegisterSubXactCallback(end_subtransaction, NULL);
		before_shmem_exit(end_session, (Datum) 0);
	}
	action->kind = kind;
	action->subid = GetCurrentSubTransactionId();
	strlcpy(action->channel, channel, NAMEDATALEN);
	action->listener = listener;
	actions = lappend(actions, action);
	MemoryContextSwitchTo(old);
}

/* ----------------------------------------------------------------
 *	LISTEN, UNLISTEN and DISCARD ALL
 * ----------------------------------------------------------------
 */

bool
session_may_have_channel(const char *channel)
{
	return strlen(channel) == strlen(CHANNEL_PREFIX) + 2 * CHANNEL_BYTES &&
		strncmp(channel, CHANNEL_PREFIX, strlen(CHANNEL_PREFIX)) == 0;
}

void
notify_listen(const char *name)
{
	const Channel *channel = find_channel(name);
	Listener   *listener;

	/* some drivers pass on only the channels that they have listened to */
	if ((channel != NULL && channel->watch != NULL) ||
		whereToSendOutput != DestRemote || !listener_is_needed(name))
		return;
	listener = listener_create(name);
	add_action(ACTION_LISTEN, name, listener);
}

void
notify_unlisten(const char *name)
{
	if (name == NULL || strcmp(name, WAKE_CHANNEL) == 0)
		wake_unsubscribe();
	if (channels == NULL)
		return;
	if (name == NULL)
		add_action(ACTION_UNLISTEN_ALL, "", NULL);
	else
		add_action(ACTION_UNLISTEN, name, NULL);
}

/* ----------------------------------------------------------------
 *	watch and unwatch
 * ----------------------------------------------------------------
 */

static char *
random_channel(void)
{
	char		bytes[CHANNEL_BYTES];
	char		hex[2 * CHANNEL_BYTES + 1];

	if (!pg_strong_random(bytes, sizeof(bytes)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("could not generate a random channel name")));
	hex[hex_encode(bytes, sizeof(bytes), hex)] = '\0';
	return psprintf(CHANNEL_PREFIX "%s", hex);
}

static void
require_client(void)
{
	if (MyBackendType != B_BACKEND || whereToSendOutput != DestRemote)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("cannot watch in a background process"),
				 errdetail("Only a client session receives notifications.")));
	if (InSecurityRestrictedOperation())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("cannot watch within security-restricted operation")));
}

/*
 * watch(key, range_end, prefix, start_revision, events, prev_value, OUT
 * channel, OUT revision)
 */
COUNTED_FUNCTION(quorum_watch)
{
	WatchSpec	spec;
	WatchOrder	order = {.role = GetUserId()};
	int64		start_revision;
	Datum		values[2];
	bool		isnull[2] = {false, false};
	Channel    *channel;

	argument_watch_range(fcinfo, 0, &spec.range);
	start_revision = sql_arg_count(fcinfo, 3, "start_revision");
	spec.kinds = argument_kinds(fcinfo, 4);
	spec.prev_value = sql_arg_bool(fcinfo, 5);
	spec.payload = WATCH_PAYLOAD_EVENT;

	sql_require_local_write("watch");
	require_client();
	session_watch_start(start_revision, &spec);
	require_notifier();

	/* the action comes first, so that an error undoes the rest */
	order.channel = random_channel();
	add_action(ACTION_WATCH, order.channel, NULL);
	channel = add_channel(order.channel);
	channel->watch = send_add(order.channel, &spec, &order);
	if (send_needs_listen())
	{
		notify_queue_note_listener();
		Async_Listen(order.channel);
	}

	values[0] = CStringGetTextDatum(order.channel);
	values[1] = Int64GetDatum(spec.told_revision);
	return HeapTupleGetDatum(heap_form_tuple(sql_result_desc(fcinfo), values,
											 isnull));
}

/* unwatch(channel): false if this session has no watch on the channel */
PG_FUNCTION_INFO_V1(quorum_unwatch);
Datum
quorum_unwatch(PG_FUNCTION_ARGS)
{
	Channel    *channel;

	sql_require_argument(fcinfo, 0, "channel");
	registry_attach();
	channel = find_channel(text_to_cstring(PG_GETARG_TEXT_PP(0)));
	if (channel == NULL || channel->watch == NULL || channel->is_unwatched)
		PG_RETURN_BOOL(false);
	add_action(ACTION_UNWATCH, channel->name, NULL);
	channel->is_unwatched = true;

	/* the driver may have listened to it */
	Async_Unlisten(channel->name);
	PG_RETURN_BOOL(true);
}
