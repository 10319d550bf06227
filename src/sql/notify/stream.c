/*-------------------------------------------------------------------------
 *
 * stream.c
 *	  CALL quorum.watch_stream(): send events directly to the client.
 *
 * A procedure that is called outside a transaction block can commit.  This one
 * does so at its start, and then has no snapshot, lock or transaction id.  The
 * length of its payloads is not limited, and a client that does not read blocks
 * only its own backend.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/stream.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/spi.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/portal.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/notify/arguments.h"
#include "sql/notify/follow.h"
#include "sql/notify/payload.h"
#include "sql/notify/start.h"
#include "sql/sql.h"
#include "util/bytes.h"

#include "util/reason.h"

typedef struct Stream
{
	Follow		follow;			/* must be first */
	WatchSpec	spec;
	const char *channel;
} Stream;

/* FollowEvent */
static bool
send_event(Follow *follow, const Change *change)
{
	const Stream *stream = (Stream *) follow;
	char	   *payload = payload_event(&change->event, stream->spec.prev_value,
										stream->spec.prefix_len, 0);

	(void) payload_send(MyProcPid, stream->channel, payload);
	pfree(payload);
	return true;
}

static void
flush_events(Follow *follow)
{
	pq_flush();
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
	Stream		stream = {
		.follow = {.event = send_event, .function = "watch_stream",
		.flush = flush_events, .deadline = CLOCK_NEVER}
	};
	WatchRange *range = &stream.spec.range;
	int64		start_revision;

	/* the commit may free the memory of the arguments: copy them */
	context = AllocSetContextCreate(PortalContext, "pg_quorum stream",
									ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(context);
	argument_watch_range(fcinfo, 0, range);
	*range = watch_range_of(bytes_copy(range->key, range->key_len),
							bytes_copy(range->end, range->end_len));
	start_revision = sql_arg_count(fcinfo, 3, "start_revision");
	stream.spec.kinds = argument_kinds(fcinfo, 4);
	stream.spec.prev_value = sql_arg_bool(fcinfo, 5);
	stream.channel = argument_channel(fcinfo, 6);

	sql_require_member();
	require_stream_possible(fcinfo);
	session_watch_start(start_revision, &stream.spec);
	MemoryContextSwitchTo(old);

	SPI_connect_ext(SPI_OPT_NONATOMIC);
	procedure_commit();
	follow_watch(&stream.follow, &stream.spec);
	(void) payload_send(MyProcPid, stream.channel,
						payload_end(stream.follow.status,
									stream.follow.compacted));
	procedure_resume();
	SPI_finish();
	MemoryContextDelete(context);
	PG_RETURN_VOID();
}
