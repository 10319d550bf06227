/*-------------------------------------------------------------------------
 *
 * follow.c
 *	  The watch of a call that waits for events: watch_stream() and wait().
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/follow.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/wait_event.h"

#include "declarations/privilege.h"
#include "member/member.h"
#include "member/usage/timed_call.h"
#include "sql/notify/feed/turns.h"
#include "sql/notify/follow.h"
#include "sql/notify/permit.h"
#include "sql/notify/start.h"

#include "util/compat.h"
#include "util/reason.h"

static bool tell_event(Watch *watch, const Change *change);
static void tell_alert(Watch *watch, CursorStatus why, int64 compacted);

static const ReaderListener listener = {tell_event, tell_alert, true};

/* A call runs nothing else while it follows a watch, so there is only one */
static Reader reader = {.kind = FOLLOWER_CALL, .listener = &listener};
static Watch followed;
static Follow *current;

static void
refuse_lapse(const char *cause)
{
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errreason("no_leader"),
			 errmsg("this member gets no changes at present"),
			 errdetail_internal("%s", cause),
			 errhint("Use another member, or try again later.")));
}

/* A lapse lasts a moment longer than its cause, so a read barrier decides. */
void
follow_require_service(void)
{
	Serving		serving = member_serving();

	member_refuse_quarantined();
	if (serving_is_lapse(serving) && !member_try_read_barrier(WATCH_LOOK_MS))
		refuse_lapse(serving_describe(serving));
}

/* ReaderListener.event */
static bool
tell_event(Watch *watch, const Change *change)
{
	return current->event(current, change);
}

/* ReaderListener.alert */
static void
tell_alert(Watch *watch, CursorStatus why, int64 compacted)
{
	if (why == CURSOR_DROPPED)
	{
		relation_close(member_open_store(), AccessShareLock);
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("store_replaced"),
				 errmsg("the extension was dropped and created again during the watch")));
	}
	if (why == CURSOR_STRANDED || why == CURSOR_LAPSED ||
		why == CURSOR_UNREADABLE)
	{
		Serving		serving = member_serving();

		member_refuse_quarantined();
		refuse_lapse(serving_is_lapse(serving) ? serving_describe(serving) :
					 "It has not served, or could not read its store.");
	}
	current->status = why;
	current->compacted = compacted;
	current->is_done = true;
}

/* A call can last for days, so a REVOKE must reach it. */
static void
check_privilege(const Follow *follow)
{
	static uint64 checked = 0;
	uint64		definitions = registry_definitions(NULL);

	if (checked == definitions)
		return;
	checked = definitions;
	(void) permit_role_changes();
	if (!function_is_granted(follow->function, GetUserId()))
	{
		relation_close(member_open_store(), AccessShareLock);
		tell_alert(&followed, CURSOR_DENIED, 0);
	}
	InvalidateCatalogSnapshot();
}

static void
sleep_for(long timeout_ms)
{
	static uint32 wait_event = 0;

	if (WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
				  timeout_ms,
				  pgq_wait_event(&wait_event, "QuorumRevision")) & WL_TIMEOUT)
		session_check_client();
	timed_call_note_wait();
	ResetLatch(MyLatch);
}

static void
follow_until_done(Follow *follow)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum events",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);

	for (;;)
	{
		long		wait_ms;
		long		left;

		CHECK_FOR_INTERRUPTS();
		check_privilege(follow);
		if (follow->is_done)
			break;
		wait_ms = turns_await(&reader);
		if (wait_ms == 0)
			wait_ms = reader_read(&reader);
		if (follow->flush != NULL)
			follow->flush(follow);
		MemoryContextReset(context);
		left = clock_ms_between(clock_now(), follow->deadline);
		if (follow->is_done || left <= 0)
			break;
		if (wait_ms != READ_AGAIN)
			sleep_for(Min(wait_ms > 0 ? wait_ms : WATCH_LOOK_MS, left));
	}
	follow->next = reader_position(&reader, &followed);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
}

static void
stop_following(int code, Datum arg)
{
	LWLockReleaseAll();
	reader_remove_all(&reader);
}

void
follow_watch(Follow *follow, const WatchSpec *spec)
{
	WatchOrder	order = {.role = GetUserId()};

	require_notifier();
	current = follow;
	follow->is_done = false;
	follow->status = CURSOR_OK;
	PG_ENSURE_ERROR_CLEANUP(stop_following, (Datum) 0);
	{
		(void) reader_add(&reader, &followed, spec, &order);
		follow_until_done(follow);
	}
	PG_END_ENSURE_ERROR_CLEANUP(stop_following, (Datum) 0);
	reader_remove_all(&reader);
}
