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
 * A lost connection is detected within a second, even if there is nothing to
 * send.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/notify/stream.c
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
#include "tcop/dest.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/portal.h"
#include "utils/rel.h"

#include "bytes.h"
#include "member/member.h"
#include "notify/arguments.h"
#include "notify/feed.h"
#include "notify/payload.h"
#include "notify/session.h"
#include "proxy/proxy.h"
#include "sql/sql.h"
#include "store/range_index.h"

#include "compat.h"

/* Interval at which connection and permission are checked, in ms */
#define STREAM_CHECK_MS			1000

typedef struct Stream
{
	WatchSpec	spec;
	RangeNode	node;			/* the range, for range_node_contains() */
	const char *channel;
	Oid			store;
	FeedPosition position;
	uint32		went_back;		/* for member_store_went_back() */
	Outbox		outbox;
} Stream;

/* FeedVisit: add the notification for an event */
static void
stream_event(const Mvccpb__Event *event, Outbox *outbox, void *arg)
{
	Stream	   *stream = arg;
	int			kind = event->type == MVCCPB__EVENT__EVENT_TYPE__PUT ?
		WATCH_PUT : WATCH_DELETE;
	const ProtobufCBinaryData *key = &event->kv->key;
	MemoryContext old;
	char	   *payload;

	if ((stream->spec.kinds & kind) == 0 ||
		event->kv->mod_revision <= stream->spec.told_revision ||
		!range_node_contains(&stream->node, (const char *) key->data,
							 (uint32) key->len))
		return;

	old = MemoryContextSwitchTo(outbox->context);
	payload = payload_event(event, stream->spec.prev_value, 0);
	outbox_add(outbox, stream->channel, payload);
	MemoryContextSwitchTo(old);
}

/* Replace the contents of the outbox by the last notification */
static void
stream_end(Stream *stream, const char *payload)
{
	MemoryContext old;

	outbox_reset(&stream->outbox);
	old = MemoryContextSwitchTo(stream->outbox.context);
	outbox_add(&stream->outbox, stream->channel, pstrdup(payload));
	MemoryContextSwitchTo(old);
}

/*
 * Read the next batch into the outbox.  Returns false if the stream ends,
 * because events have been compacted or the permission was revoked.  The
 * permission is checked in each batch, after the current revision was read.
 * So no event is sent that is newer than the check.
 */
static bool
stream_read(Stream *stream)
{
	Relation	tree = member_open_store();
	Quorum__StoreMeta *meta;
	StoreError	error;
	int64		kept;

	if (RelationGetRelid(tree) != stream->store)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("the extension was dropped and created again during the watch")));
	meta = store_read_meta(tree);
	error = store_check_access(tree, sql_caller(tree), STORE_READ,
							   stream->spec.range.key,
							   stream->spec.range.key_len,
							   stream->spec.range.end,
							   stream->spec.range.end_len);
	if (error != STORE_OK)
	{
		relation_close(tree, AccessShareLock);
		stream_end(stream, payload_canceled("permission denied"));
		return false;
	}
	if (member_store_went_back(&stream->went_back, &kept) &&
		stream->position.revision > kept)
	{
		/* it was told changes that the store does not have any more */
		relation_close(tree, AccessShareLock);
		stream_end(stream, payload_compacted(Max(meta->compacted_revision, 1)));
		return false;
	}
	error = feed_read(tree, &stream->spec.range, stream->spec.prev_value,
					  meta->revision,
					  &stream->position, stream_event, stream, &stream->outbox);
	if (error == STORE_COMPACTED)
		meta = store_read_meta(tree);
	relation_close(tree, AccessShareLock);

	if (error == STORE_OK)
		return true;
	if (error != STORE_COMPACTED)
		sql_raise(error, meta->revision, meta->compacted_revision);

	stream_end(stream, payload_compacted(meta->compacted_revision));
	return false;
}

static void
stream_send(Stream *stream)
{
	int			i;

	if (stream->outbox.n == 0)
		return;
	for (i = 0; i < stream->outbox.n; i++)
	{
		CHECK_FOR_INTERRUPTS();
		NotifyMyFrontEnd(stream->outbox.items[i].channel,
						 stream->outbox.items[i].payload, MyProcPid);
	}
	pq_flush();
	outbox_reset(&stream->outbox);
}

/* Send events until an error or until stream_read() ends the stream. */
static void
stream_run(Stream *stream)
{
	for (;;)
	{
		bool		more;
		int64		revision;

		CHECK_FOR_INTERRUPTS();
		member_refuse_quarantined();
		more = stream_read(stream);
		session_after_call();
		procedure_commit();		/* release the snapshot and all locks */
		stream_send(stream);
		if (!more)
			return;

		/* within a large revision, the next part can be read immediately */
		if (stream->position.offset > 0)
			continue;
		/* Also continue after a timeout, to check the permission */
		revision = member_wait_revision(stream->position.revision,
										STREAM_CHECK_MS);
		CHECK_FOR_INTERRUPTS();
		if (revision <= stream->position.revision)
			session_check_client();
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
	Stream	   *stream;
	WatchRange	range;
	int64		start_revision;
	int64		kept;

	/* the first commit may free the memory of the arguments: copy them */
	context = AllocSetContextCreate(PortalContext, "pg_quorum stream",
									ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(context);
	stream = palloc0(sizeof(Stream));
	argument_watch_range(fcinfo, 0, &range);
	stream->spec.range.key =
		(char *) bytes_copy(range.key, range.key_len).data;
	stream->spec.range.key_len = range.key_len;
	stream->spec.range.end =
		(char *) bytes_copy(range.end, range.end_len).data;
	stream->spec.range.end_len = range.end_len;
	range_node_set(&stream->node, stream->spec.range.key, range.key_len,
				   stream->spec.range.end, range.end_len);
	start_revision = sql_arg_count(fcinfo, 3, "start_revision");
	stream->spec.kinds = argument_kinds(fcinfo, 4);
	stream->spec.prev_value = sql_arg_bool(fcinfo, 5);
	stream->channel = argument_channel(fcinfo, 6);
	outbox_init(&stream->outbox, context);

	sql_require_member();
	require_stream_possible(fcinfo);
	(void) member_store_went_back(&stream->went_back, &kept);
	stream->spec.told_revision = session_watch_start(start_revision,
													 &stream->spec, false,
													 &stream->store);
	stream->position.revision = Min(stream->spec.told_revision,
									member_published_revision());
	MemoryContextSwitchTo(old);

	SPI_connect_ext(SPI_OPT_NONATOMIC);
	stream_run(stream);
	procedure_resume();
	SPI_finish();
	MemoryContextDelete(context);
	PG_RETURN_VOID();
}
