/*-------------------------------------------------------------------------
 *
 * congestion.c
 *	  When a stream of messages has to pause.
 *
 * Watches and other streams need no claim, since they can stop after any
 * message.  The less memory is left, the shorter their queues are kept.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/memory/congestion.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/memory/congestion.h"
#include "gateway/transport/stats.h"
#include "gateway/transport/stream.h"

/* A stream goes on when its queue has shrunk to this part of the most */
#define LOW_WATER_DIVISOR	4

/* Streams that wait for memory, though their own queues are short */
static dlist_head starved = DLIST_STATIC_INIT(starved);

/*
 * Is the memory nearly used up, and partly by messages?  If it is all held by
 * something else, pausing could last for ever.  So it could while memory is not
 * short, since only then are the clients closed that do not read.
 */
static bool
messages_lack_memory(void)
{
	if (!memory_is_short() || budget_is_little(transport_stats.unread))
		return false;
	return !budget_allows(LEVEL_ANSWERS, MESSAGE_BYTES) || claims_need_all();
}

bool
congestion_check(Stream *stream)
{
	size_t		most = memory_is_short() ? SHORT_BYTES : HIGH_WATER_BYTES;

	if (stream->out_bytes >= most)
	{
		stream->low_water = most / LOW_WATER_DIVISOR;
		return true;
	}
	if (stream->conn == NULL || !messages_lack_memory())
		return false;
	if (!stream->starved)
		dlist_push_tail(&starved, &stream->starved_node);
	stream->starved = true;
	return true;
}

void
congestion_forget(Stream *stream)
{
	if (stream->starved)
		dlist_delete(&stream->starved_node);
	stream->starved = false;
}

void
congestion_resume(void)
{
	while (!dlist_is_empty(&starved) && !messages_lack_memory())
	{
		Stream	   *stream = dlist_head_element(Stream, starved_node, &starved);

		congestion_forget(stream);
		stream_handler->drained(stream);
	}
}
