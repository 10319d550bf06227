/*-------------------------------------------------------------------------
 *
 * stream.c
 *	  CALL quorum.watch_stream(): send events directly to the client.
 *
 * A function would hold a snapshot while it waits, and so hold back vacuum.  A
 * procedure that is called outside a transaction block can commit.  This one
 * commits after each read of the store.  So it has no snapshot, lock or
 * transaction id while it waits or sends.
 *
 * The backend writes the notifications directly to its client's connection.
 * They do not pass through PostgreSQL's notification queue.  So the length of
 * a payload is not limited, no other session is woken, and a client that does
 * not read blocks only its own backend.
 *
 * A stream reads the store only until it has caught up.  Then it sleeps on its
 * mailbox, which the notifier fills, until that is closed.  So the changes of
 * other keys cost it nothing.
 *
 * A lost connection is detected within a second, even if there is nothing to
 * send.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/stream.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "commands/async.h"
#include "executor/spi.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "tcop/dest.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/portal.h"

#include "util/bytes.h"
#include "util/fault.h"
#include "transaction/local_commit.h"
#include "member/member.h"
#include "sql/notify/arguments.h"
#include "sql/notify/mailbox.h"
#include "sql/notify/payload.h"
#include "sql/notify/session.h"
#include "sql/notify/wake/wake.h"
#include "proxy/proxy.h"
#include "sql/sql.h"

#include "util/compat.h"
#include "util/reason.h"

/* The events that are read in one transaction */
#define PART_BYTES				(1024 * 1024)

typedef struct Stream
{
	WatchCursor cursor;
	const char *channel;
	int			prefix_len;
	MemoryContext context;		/* of the payloads */
	List	   *payloads;		/* to be sent after the commit */
} Stream;

/* CursorVisit */
static bool
add_event(const Mvccpb__Event *event, int64 sub, void *arg)
{
	Stream	   *stream = arg;
	MemoryContext old = MemoryContextSwitchTo(stream->context);

	stream->payloads = lappend(stream->payloads,
							   payload_event(event, stream->cursor.prev_kv, 0));
	MemoryContextSwitchTo(old);
	return true;
}

static void
send_event(const Stream *stream, const char *payload)
{
	const char *own = payload_without_prefix(payload, stream->prefix_len);

	NotifyMyFrontEnd(stream->channel, own, MyProcPid);
	if (own != payload)
		pfree(unconstify(char *, own));
}

/* Send what comes in the open mailbox, until it is closed. */
static void
send_mail(Stream *stream)
{
	char	   *payloads = MemoryContextAlloc(stream->context, MAILBOX_BYTES);
	bool		more = true;

	while (more)
	{
		Size		len;

		CHECK_FOR_INTERRUPTS();
		member_refuse_quarantined();
		if (!mailbox_wait())
			session_check_client();
		more = mailbox_take(payloads, &len, &stream->cursor);
		if (len > 0)
			local_commit_await();
		for (Size at = 0; at < len; at += strlen(payloads + at) + 1)
			send_event(stream, payloads + at);
		pq_flush();
	}
	pfree(payloads);
}

static void
close_mailbox(int code, Datum arg)
{
	mailbox_close();
}

/* The stream has all events up to a revision.  Return when it must read on. */
static void
stream_follow(Stream *stream, int64 revision)
{
	PG_ENSURE_ERROR_CLEANUP(close_mailbox, (Datum) 0);
	{
		if (mailbox_open(&stream->cursor))
			send_mail(stream);
		else
		{
			(void) member_wait_revision(revision, WATCH_LOOK_MS);
			session_check_client();
		}
	}
	PG_END_ENSURE_ERROR_CLEANUP(close_mailbox, (Datum) 0);
}

/* Send events until an error, or until the cursor cannot go on. */
static void
stream_run(Stream *stream)
{
	WatchCursor *cursor = &stream->cursor;
	CursorStatus status = CURSOR_OK;

	while (status == CURSOR_OK)
	{
		WatchSource source;
		ListCell   *lc;

		CHECK_FOR_INTERRUPTS();
		member_refuse_quarantined();
		FAULT_POINT("stream_reads");
		watch_source_look(&source, member_open_store());
		status = cursor_read(cursor, &source, sql_caller(source.tree),
							 PART_BYTES, add_event, stream);
		relation_close(source.tree, AccessShareLock);
		if (status == CURSOR_DROPPED)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("store_replaced"),
					 errmsg("the extension was dropped and created again during the watch")));
		procedure_commit();		/* release the snapshot and all locks */

		if (stream->payloads != NIL)
			local_commit_await();
		foreach(lc, stream->payloads)
		{
			CHECK_FOR_INTERRUPTS();
			send_event(stream, lfirst(lc));
		}
		if (status != CURSOR_OK)
			NotifyMyFrontEnd(stream->channel, payload_end(status, &source),
							 MyProcPid);
		pq_flush();
		stream->payloads = NIL;
		MemoryContextReset(stream->context);

		if (status == CURSOR_OK && cursor_at_end(cursor, &source))
			stream_follow(stream, source.revision);
	}
}

static const char *
argument_channel(FunctionCallInfo fcinfo, int argno)
{
	char	   *channel;

	if (PG_ARGISNULL(argno))
		return "quorum";
	channel = text_to_cstring(PG_GETARG_TEXT_PP(argno));
	if (channel[0] == '\0' || strlen(channel) >= NAMEDATALEN)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("channel must have 1 to %d bytes", NAMEDATALEN - 1)));
	return channel;
}

static void
require_stream_possible(FunctionCallInfo fcinfo)
{
	procedure_require_nonatomic(fcinfo);
	if (whereToSendOutput != DestRemote)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("quorum.watch_stream() needs a client to send to")));
}

/*
 * watch_stream(key, range_end, prefix, start_revision, events, prev_value,
 * channel)
 */
SQL_FUNCTION(quorum_watch_stream)
{
	MemoryContext context;
	MemoryContext old;
	Stream		stream = {0};
	WatchCursor *cursor = &stream.cursor;
	WatchSpec	spec;
	int64		start_revision;
	Oid			store;

	/* the first commit may free the memory of the arguments: copy them */
	context = AllocSetContextCreate(PortalContext, "pg_quorum stream",
									ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(context);
	argument_watch_range(fcinfo, 0, &spec.range);
	cursor->range = watch_range_of(bytes_copy(spec.range.key,
											  spec.range.key_len),
								   bytes_copy(spec.range.end,
											  spec.range.end_len));
	start_revision = sql_arg_count(fcinfo, 3, "start_revision");
	cursor->kinds = argument_kinds(fcinfo, 4);
	cursor->prev_kv = sql_arg_bool(fcinfo, 5);
	stream.channel = argument_channel(fcinfo, 6);
	stream.context = AllocSetContextCreate(context, "pg_quorum notifications",
										   ALLOCSET_DEFAULT_SIZES);

	sql_require_member();
	require_stream_possible(fcinfo);
	cursor->next.revision = session_watch_start(start_revision, &spec, false,
												&store) + 1;
	cursor->history = spec.history;
	stream.prefix_len = spec.prefix_len;
	MemoryContextSwitchTo(old);

	wake_unsubscribe();			/* a session has one mailbox */
	SPI_connect_ext(SPI_OPT_NONATOMIC);
	stream_run(&stream);
	procedure_resume();
	SPI_finish();
	MemoryContextDelete(context);
	PG_RETURN_VOID();
}
