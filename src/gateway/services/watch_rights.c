/*-------------------------------------------------------------------------
 *
 * watch_rights.c
 *	  The Watch service: permission to watch.
 *
 * While authentication is on, a watch needs permission to read its keys.
 * This is checked when the watch is created, and again whenever users or
 * roles have changed.  Before events are sent, the permission is checked in a
 * state that is not older than the events.  So no event is sent that happened
 * after the permission was revoked.  A watch without events is canceled
 * within some seconds.
 *
 * Later checks use the name of the user, not the token.  As in etcd, a watch
 * does not end because its token has expired or is older than the last change
 * of users and roles.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/watch_rights.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "clock.h"
#include "gateway/call/caller.h"
#include "gateway/services/watch_int.h"
#include "member/member.h"

/* Time between checks whether users or roles have changed, in milliseconds. */
#define LOOK_MS					1000

/* Number of watches of a stream that are checked in one turn */
#define LOOKS_PER_TURN			500

static Timer look_timer;
static uint64 seen_rights;
static uint64 seen_index;		/* applied index at the last check */

/*
 * watch_rights() -- return a number that changes whenever permissions may
 * have changed; 0 while authentication is off.
 */
uint64
watch_rights(Relation store)
{
	uint64		auth_revision;

	return store_auth_enabled(store, &auth_revision) ? auth_revision : 0;
}

/*
 * Returns the cancel_reason for an error, with etcd's texts; NULL if there is
 * none.
 */
static const char *
reason_of(StoreError error)
{
	switch (error)
	{
		case STORE_OK:
			return NULL;
		case STORE_INVALID_AUTH_TOKEN:
			return "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token";
		case STORE_AUTH_OLD_REVISION:
			return "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old";
		case STORE_USER_EMPTY:
			return "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";
		default:
			return "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
	}
}

static void
remember_user(WatchStream *stream, const StoreCaller *caller)
{
	if (stream->user == NULL && caller->user != NULL)
		stream->user = MemoryContextStrdup(stream->call->context, caller->user);
}

/*
 * watch_check_create() -- check whether the client may watch this range.
 *
 * Returns NULL if it may, else the cancel_reason.
 */
const char *
watch_check_create(WatchStream *stream, const HubRange *range)
{
	StoreCaller caller = {0};
	StoreError	error;

	if (watch_rights(call_store()) == 0)
		return NULL;
	error = caller_of_call(stream->call, &caller);
	if (error == STORE_OK)
		error = store_check_access(call_store(), &caller, STORE_READ,
								   range->key, range->key_len,
								   range->end, range->end_len);
	if (error == STORE_OK)
		remember_user(stream, &caller);
	return reason_of(error);
}

/*
 * watch_check_rights() -- check whether a watch still has permission.
 *
 * "rights" is the current value of watch_rights().  Returns NULL if it has
 * permission, else the cancel_reason.
 */
const char *
watch_check_rights(ClientWatch *watch, Relation store, uint64 rights)
{
	WatchStream *stream = watch->stream;
	StoreCaller caller = {0};
	StoreError	error = STORE_OK;
	HubRange	range;

	if (rights != 0)
	{
		/* the user is unknown if the stream began without authentication */
		if (stream->user == NULL)
			error = caller_of_call(stream->call, &caller);
		else
			caller.user = stream->user;
		if (error == STORE_OK)
		{
			hub_watch_range(watch->hub, &range);
			error = store_check_access(store, &caller, STORE_READ, range.key,
									   range.key_len, range.end, range.end_len);
		}
		/* not earlier: only that check refuses a JWT of an old auth revision */
		if (error == STORE_OK)
			remember_user(stream, &caller);
	}
	if (error == STORE_OK)
		watch->permitted = rights;
	return reason_of(error);
}

/* ----------------------------------------------------------------
 *	Watches without events
 * ----------------------------------------------------------------
 */

/*
 * call_run_later(): checks some watches of a stream.  Those that were checked
 * move to the end of the stream's list.
 */
static void
look_at_stream(Call *call, void *arg)
{
	WatchStream *stream = call->state;
	Relation	store = call_store();
	uint64		rights = watch_rights(store);
	int			n;

	for (n = 0; n < LOOKS_PER_TURN && stream->unlooked > 0; n++)
	{
		ClientWatch *watch;
		const char *denied;

		stream->unlooked--;
		if (dlist_is_empty(&stream->watches))
			continue;
		watch = dlist_container(ClientWatch, link,
								dlist_head_node(&stream->watches));
		dlist_move_tail(&stream->watches, &watch->link);
		if (watch->permitted == rights)
			continue;
		denied = watch_check_rights(watch, store, rights);
		if (denied != NULL)
		{
			int64		id = watch->id;
			HubWatch   *hub = watch->hub;

			watch_forget(watch);
			hub_unwatch(hub);
			watch_send_canceled(stream, id, denied);
		}
	}
	watch_try_progress(stream);
	if (stream->unlooked > 0)
		call_run_later(call, look_at_stream, NULL);
}

/*
 * call_run_later(): if permissions may have changed, checks the watches of
 * all streams.
 */
static void
look_at_rights(Call *call, void *arg)
{
	uint64		rights = watch_rights(call_store());
	dlist_iter	iter;

	if (rights == seen_rights)
		return;
	seen_rights = rights;
	dlist_foreach(iter, &watch_streams)
	{
		WatchStream *stream = dlist_container(WatchStream, link, iter.cur);
		bool		looks = stream->unlooked > 0;

		stream->unlooked = stream->nwatches;
		if (!looks && stream->unlooked > 0)
			call_run_later(stream->call, look_at_stream, NULL);
	}
}

static void look(Timer *timer);

static void
set_timer(void)
{
	timer_set(&look_timer, clock_plus_ms(gateway_now, LOOK_MS), look);
}

/*
 * Timer.  The store is not open here, so the check runs as a task of one of
 * the streams.  A change of users or roles creates no revision, but it always
 * has a log entry; so there is nothing to check if the applied index is
 * unchanged.
 */
static void
look(Timer *timer)
{
	MemberStatus status;

	if (dlist_is_empty(&watch_streams))
		return;
	set_timer();
	member_get_status(&status);
	if (status.applied_index == seen_index)
		return;
	seen_index = status.applied_index;
	call_run_later(dlist_container(WatchStream, link,
								   dlist_head_node(&watch_streams))->call,
				   look_at_rights, NULL);
}

/*
 * watch_rights_begin() -- start the regular checks; called for each new
 * stream.
 */
void
watch_rights_begin(void)
{
	if (look_timer.at == 0)
		set_timer();
}
