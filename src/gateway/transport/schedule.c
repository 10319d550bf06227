/*-------------------------------------------------------------------------
 *
 * schedule.c
 *	  The order in which streams are served.
 *
 * Applications share the gateway's time, and the connections of each share its
 * part.  Each of them is a lane, and the lane that has been served least goes
 * first: start-time fair queueing (Goyal, Vin and Cheng, 1996).  A lane that had
 * nothing to do returns with a little credit, so short calls pass long ones.
 *
 * fairness/fair_queue.c does not fit here.  The cost of a step is known only
 * after it, and streams are scheduled where no ERROR may be raised.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/schedule.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/transport/conn.h"
#include "gateway/transport/stream.h"

/* The most that a lane saves up while it has nothing to do */
#define CREDIT_USEC			1000

/* Urgent streams together count as so many applications */
#define URGENT_WEIGHT		8

/* Lanes that take turns */
typedef struct Round
{
	pairingheap lanes;			/* those that have something to do */
	int			count;
	int64		clock;			/* what each of them should have been served */
} Round;

typedef struct ApplicationLane
{
	Lane		lane;			/* first */
	Round		conns;
} ApplicationLane;

static Round root;
static ApplicationLane applications[MAX_APPLICATIONS];
static Lane urgent_lane;
static dlist_head urgent = DLIST_STATIC_INIT(urgent);

/* ---------- lanes ---------- */

/* A pairing heap returns its greatest element first */
static int
compare_lanes(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	const Lane *x = pairingheap_const_container(Lane, node, a);
	const Lane *y = pairingheap_const_container(Lane, node, b);

	if (x->served != y->served)
		return x->served < y->served ? 1 : -1;
	return x->arrival < y->arrival ? 1 : -1;
}

static void
enter(Round *round, Lane *lane)
{
	static uint64 arrivals = 0;

	if (lane->waits)
		return;
	lane->waits = true;
	lane->served = Max(lane->served, round->clock - CREDIT_USEC);
	lane->arrival = arrivals++;
	round->lanes.ph_compare = compare_lanes;
	pairingheap_add(&round->lanes, &lane->node);
	round->count++;
}

static void
leave(Round *round, Lane *lane)
{
	lane->waits = false;
	pairingheap_remove(&round->lanes, &lane->node);
	round->count--;
}

static Lane *
first_of(Round *round)
{
	return pairingheap_container(Lane, node, pairingheap_first(&round->lanes));
}

/*
 * The clock advances even if only newcomers are served.  Otherwise an endless
 * supply of them would keep the other lanes waiting.
 */
static void
charge(Round *round, Lane *lane, int64 usec)
{
	bool		waits = lane->waits;

	if (waits)
		leave(round, lane);
	round->clock = Max(round->clock + Max(usec / (round->count + 1), 1),
					   lane->served);
	lane->served += usec;
	if (round->count == 0)		/* time that nobody else wanted is no debt */
		round->clock = Max(round->clock, lane->served);
	if (waits)
		enter(round, lane);
}

/* ---------- connections ---------- */

static void
enter_conn(Conn *conn)
{
	ApplicationLane *application = &applications[conn->application];

	enter(&application->conns, &conn->lane);
	enter(&root, &application->lane);
}

static void
leave_conn(Conn *conn)
{
	ApplicationLane *application = &applications[conn->application];

	leave(&application->conns, &conn->lane);
	if (application->conns.count == 0)
		leave(&root, &application->lane);
}

void
conn_change_lane(Conn *conn, Application application)
{
	bool		waits = conn->lane.waits;

	if (waits)
		leave_conn(conn);
	conn->lane.served += applications[application].conns.clock -
		applications[conn->application].conns.clock;
	conn->application = application;
	if (waits)
		enter_conn(conn);
}

/* New streams alternate with the others, which a flood of them would hold up */
static Stream *
next_of_conn(Conn *conn)
{
	conn->new_is_next = dlist_is_empty(&conn->scheduled) ||
		(!conn->new_is_next && !dlist_is_empty(&conn->scheduled_new));
	return dlist_head_element(Stream, schedule_node, conn->new_is_next ?
							  &conn->scheduled_new : &conn->scheduled);
}

/* ---------- streams ---------- */

void
stream_schedule(Stream *stream)
{
	Conn	   *conn = stream->conn;

	if (stream->scheduled || conn == NULL)
		return;
	stream->scheduled = true;
	stream->scheduled_at = gateway_now;
	if (stream->urgent)
	{
		dlist_push_tail(&urgent, &stream->schedule_node);
		enter(&root, &urgent_lane);
		return;
	}
	dlist_push_tail(stream->was_served ? &conn->scheduled : &conn->scheduled_new,
					&stream->schedule_node);
	enter_conn(conn);
}

void
stream_unschedule(Stream *stream)
{
	Conn	   *conn = stream->conn;

	if (!stream->scheduled)
		return;
	dlist_delete(&stream->schedule_node);
	stream->scheduled = false;
	if (stream->urgent)
	{
		if (dlist_is_empty(&urgent))
			leave(&root, &urgent_lane);
	}
	else if (dlist_is_empty(&conn->scheduled) &&
			 dlist_is_empty(&conn->scheduled_new))
		leave_conn(conn);
}

bool
streams_scheduled(void)
{
	return root.count > 0;
}

Stream *
stream_next(void)
{
	Lane	   *lane;
	Stream	   *stream;

	if (root.count == 0)
		return NULL;
	lane = first_of(&root);
	if (lane == &urgent_lane)
		stream = dlist_head_element(Stream, schedule_node, &urgent);
	else
	{
		lane = first_of(&((ApplicationLane *) lane)->conns);
		stream = next_of_conn((Conn *) ((char *) lane - offsetof(Conn, lane)));
	}
	stream_unschedule(stream);
	return stream;
}

void
stream_charge(Stream *stream, int64 usec)
{
	ApplicationLane *application;

	stream->was_served = true;
	if (stream->conn == NULL)
		return;
	if (stream->urgent)
	{
		charge(&root, &urgent_lane, usec / URGENT_WEIGHT + 1);
		return;
	}
	application = &applications[stream->conn->application];
	charge(&application->conns, &stream->conn->lane, usec + 1);
	charge(&root, &application->lane, usec + 1);
}
