/*-------------------------------------------------------------------------
 *
 * watch_int.h
 *	  Declarations shared by the files of the Watch service.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/watch/watch_int.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_WATCH_INT_H
#define PGQ_GATEWAY_WATCH_INT_H

#include "lib/ilist.h"

#include "etcdserverpb.pb-c.h"
#include "gateway/call/call.h"
#include "gateway/services/watch/watch_hub.h"
#include "gateway/transport/timer.h"
#include "store/store.h"

/*
 * The watch_id of a watch that could not be created, and of a progress
 * notification for all watches of a stream.
 */
#define NO_WATCH_ID				(-1)

struct watch_ids_hash;

/*
 * A call of Watch, with any number of watches.  Everything that belongs to it
 * is in the call's memory context.
 */
typedef struct WatchStream
{
	Call	   *call;
	dlist_node	link;			/* among all streams */
	struct watch_ids_hash *ids; /* finds watches by their id */
	dlist_head	watches;		/* in no particular order */
	int			nwatches;
	int64		next_id;
	/* take no requests until the client has read its queued messages */
	bool		half_closed;	/* the client sends no more requests */
	bool		paused;
	uint64		admitted;		/* last batch of events that it was ready for */

	/*
	 * The watch that has sent fragments of a revision, but not the last one.
	 * etcd's client loses events if anything else comes between them.
	 */
	struct ClientWatch *open;

	/* Progress notifications */
	int			nnotified;		/* number of watches with progress_notify */
	Timer		notify_timer;
	/*
	 * Revision that must be reached before a request for progress is
	 * answered; 0 if there is no such request.
	 */
	int64		progress_asked;
	dlist_node	progress_link;	/* among the streams with such a request */

	WatchUser	user;
} WatchStream;

typedef struct ClientWatch
{
	dlist_node	link;
	WatchStream *stream;
	HubWatch   *hub;
	int64		id;
	int64		created;		/* the revision at which it was made */
	StoreError	refusal;		/* of the last check of its permission */
	bool		fragment;
	bool		notified;
	/* events were sent since the last notification */
	bool		told;
} ClientWatch;

/* watch.c */
extern void watch_forget(ClientWatch *watch);
extern void watch_continue(WatchStream *stream);
extern void watch_end_if_empty(WatchStream *stream);
extern const char *watch_refusal_reason(StoreError error);

/* watch_tell.c: messages to the client */
extern const HubListener watch_listener;
extern void watch_send_created(WatchStream *stream, int64 id, int64 revision,
							   const char *cancel_reason);
extern void watch_send_canceled(WatchStream *stream, int64 id,
								const char *reason);
extern void watch_ask_progress(WatchStream *stream);
extern void watch_start_notifying(WatchStream *stream);

#endif							/* PGQ_GATEWAY_WATCH_INT_H */
