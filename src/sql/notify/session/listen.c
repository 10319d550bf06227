/*-------------------------------------------------------------------------
 *
 * listen.c
 *	  A session that listens to a named watch, or to another session's.
 *
 * Such a session gets a watch of its own with the same definition, if it may
 * read the keys.  So a named watch has no position and no process, and works
 * wherever its definition is known.  A channel can get a definition at any
 * time, so every LISTEN has a listener, which looks again whenever the registry
 * says so.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/session/listen.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "declarations/privilege.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/notify/feed/feed.h"
#include "sql/notify/named/named.h"
#include "sql/notify/payload.h"
#include "sql/notify/permit.h"
#include "sql/notify/session/listen.h"
#include "sql/notify/session/session.h"
#include "sql/notify/start.h"
#include "storage/open.h"
#include "util/bytes.h"

#include "util/reason.h"

struct Listener
{
	char		channel[NAMEDATALEN];
	Oid			role;
	char		prefix[MAX_PREFIX_BYTES + 1];
	int64		since;			/* it hears nothing up to this revision */

	/* told_revision of the definition that is older than that, or -1 */
	int64		older;

	WatchSpec  *spec;			/* that it follows or is denied, or NULL */
	bool		is_named;		/* else that is of another session's watch */
	SessionWatch *watch;		/* or NULL */
};

/* ----------------------------------------------------------------
 *	Definitions
 * ----------------------------------------------------------------
 */

bool
listener_is_needed(const char *channel)
{
	return !proxy_loopback || session_may_have_channel(channel);
}

/* NULL if the channel has none */
static WatchSpec *
find_definition(const char *channel, bool *is_named)
{
	NamedWatch *named = named_find(channel);
	PlacedWatch *other;

	*is_named = named != NULL;
	if (named != NULL)
		return &named->spec;
	if (!session_may_have_channel(channel))
		return NULL;
	other = registry_share(channel);
	if (other == NULL || other->database != MyDatabaseId)
		return NULL;

	/* nobody knew the channel before it began */
	other->spec.told_revision = 0;
	return &other->spec;
}

static bool
is_same_definition(const WatchSpec *a, const WatchSpec *b)
{
	if (a == NULL || b == NULL)
		return a == b;
	return watch_range_is_same(&a->range, &b->range) &&
		a->prefix_len == b->prefix_len && a->kinds == b->kinds &&
		a->prev_value == b->prev_value && a->payload == b->payload;
}

static void
set_definition(Listener *listener, const WatchSpec *spec)
{
	const WatchRange *range;
	char	   *bytes;

	if (listener->spec != NULL)
		pfree(listener->spec);
	listener->spec = NULL;
	if (spec == NULL)
		return;
	range = &spec->range;
	listener->spec = MemoryContextAlloc(TopMemoryContext, sizeof(WatchSpec) +
										range->key_len + range->end_len);
	*listener->spec = *spec;
	bytes = (char *) (listener->spec + 1);
	listener->spec->range.key = memcpy(bytes, range->key, range->key_len);
	listener->spec->range.end = bytes + range->key_len;
	if (range->end_len > 0)
		memcpy(bytes + range->key_len, range->end, range->end_len);
}

/* ----------------------------------------------------------------
 *	Privileges; the notifier checks the store's permissions
 * ----------------------------------------------------------------
 */

static bool
is_within_prefix(const WatchRange *range, const char *own)
{
	/* the members keep a proxy to the prefix of its login */
	return own[0] == '\0' ||
		prefix_covers_range(proxy_known_prefix(bytes_of_string(own)),
							bytes_of(range->key, range->key_len),
							bytes_of(range->end, range->end_len));
}

/* A revision tells neither keys nor values. */
static bool
may_listen(const Listener *listener, const WatchSpec *spec)
{
	return spec->payload == WATCH_PAYLOAD_REVISION ||
		(is_within_prefix(&spec->range, listener->prefix) &&
		 (function_is_granted("changes", listener->role) ||
		  function_is_granted("watch", listener->role)));
}

/* If the store cannot say it now, the notifier will. */
static void
require_permission(const WatchRange *range)
{
	Relation	tree = storage_open(STORAGE_TREE, AccessShareLock, true);

	if (tree == NULL)
		return;
	if (member_store_is_formatted(tree))
		permit_require(tree, range);
	relation_close(tree, AccessShareLock);
}

/* ----------------------------------------------------------------
 *	LISTEN and UNLISTEN
 * ----------------------------------------------------------------
 */

Listener *
listener_create(const char *channel)
{
	Listener   *listener = MemoryContextAllocZero(TopTransactionContext,
												  sizeof(Listener));
	WatchSpec  *spec = find_definition(channel, &listener->is_named);

	strlcpy(listener->channel, channel, NAMEDATALEN);
	listener->role = GetUserId();
	/* the LISTEN of an application's own channel must not need a member */
	strlcpy(listener->prefix, (const char *) prefix_own().data,
			sizeof(listener->prefix));
	/* not at the commit, which follows the transaction's own writes of keys */
	if (!proxy_is_on())
		listener->since = member_published_revision();
	listener->older = spec != NULL ? spec->told_revision : -1;
	if (spec == NULL)
		return listener;
	if (!may_listen(listener, spec))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errreason("permission_denied"),
				 errmsg("permission denied to listen to the watch \"%s\"",
						channel),
				 errdetail("Its notifications have keys and values that this session may not read."),
				 errhint("Grant quorum_reader, and check \"%s\".  Anybody may listen to a named watch with payload => 'revision'.",
						 PREFIX_SETTING)));
	require_notifier();
	if (proxy_is_on())
	{
		session_watch_start(0, spec);
		listener->since = spec->told_revision;
	}
	else if (spec->payload == WATCH_PAYLOAD_EVENT)
		require_permission(&spec->range);
	return listener;
}

Listener *
listener_begin(const Listener *created)
{
	Listener   *listener = MemoryContextAlloc(TopMemoryContext,
											  sizeof(Listener));

	*listener = *created;
	return listener;
}

void
listener_end(Listener *listener)
{
	if (listener->watch != NULL)
		send_remove(listener->watch);
	send_remove_faded(listener->channel);
	set_definition(listener, NULL);
	pfree(listener);
}

bool
listener_is_denied(const Listener *listener)
{
	return listener->spec != NULL && listener->watch == NULL;
}

/* ----------------------------------------------------------------
 *	The listener's watch
 * ----------------------------------------------------------------
 */

static void
begin_watch(Listener *listener, int64 told_revision)
{
	WatchSpec	spec = *listener->spec;
	WatchOrder	order = {0};

	if (spec.payload == WATCH_PAYLOAD_EVENT)
		order.role = listener->role;
	spec.told_revision = told_revision;
	spec.history = (WatchHistory) {0};
	listener->watch = send_add(listener->channel, &spec, &order);
	listener->watch->is_named = listener->is_named;
}

void
listener_look_again(Listener *listener, int64 changed_at)
{
	WatchSpec  *spec = find_definition(listener->channel, &listener->is_named);
	bool		is_same = is_same_definition(listener->spec, spec);
	bool		is_denied = spec != NULL && !may_listen(listener, spec);

	if (listener->watch != NULL && is_same && is_denied)
		send_remove(listener->watch);
	else if (listener->watch != NULL && !is_same)
		send_fade(listener->watch, changed_at);
	else if (is_same)
		return;
	listener->watch = NULL;
	set_definition(listener, spec);
	if (is_denied)
		send_notice(listener->channel, payload_end(CURSOR_DENIED, 0));
	else if (spec != NULL)
		begin_watch(listener, spec->told_revision == listener->older ?
					listener->since :
					Max(listener->since, spec->told_revision));
}

/* A listener that has been told of a gap goes on behind it. */
void
listener_watch_ended(Listener *listener, CursorStatus why, int64 compacted)
{
	SharedWatch shared = registry_copy(listener->watch->watch.shared);

	/* after a halt, the watch goes on without a gap */
	if (shared.stage != WATCH_ENDED && why != CURSOR_COMPACTED &&
		why != CURSOR_UNREADABLE)
		return;
	send_remove(listener->watch);
	listener->watch = NULL;
	if (why == CURSOR_DENIED)
		return;
	if (why != CURSOR_COMPACTED)
		listener->since = feed_head().revision;
	else if (listener->spec->payload == WATCH_PAYLOAD_REVISION)
		listener->since = compacted;
	else
		listener->since = compacted - 1;
	begin_watch(listener, listener->since);
}
