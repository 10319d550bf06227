/*-------------------------------------------------------------------------
 *
 * in_flight.c
 *	  The commands that were admitted, and are not applied yet.
 *
 * A command counts until it is applied, also if its client has given up.
 * Otherwise clients with short deadlines could fill the links and the log.
 *
 * The time from admission to apply is its latency.  That shows whatever is the
 * bottleneck: a link, a disk or a processor.  README.md says what follows from
 * it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/in_flight.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/admission/in_flight.h"
#include "member/admission/neighbours.h"
#include "member/requests/requests_int.h"

/* A new sample has a weight of 1/BASE_PART in a base latency that rises */
#define BASE_PART				4

/* What a burst may bring at once, before its latency is known */
#define BURST_WINDOW			(WINDOW_MAX / 8)

typedef struct Flight
{
	dlist_node	node;
	uint64		number;			/* of its request */
	Work		work;
	ClockTime	admitted_at;
	int64		landed_before;	/* InFlight.landed at that time */
} Flight;

typedef struct InFlight
{
	Window	   *window;
	dlist_head	flights;		/* in the order of their admission */
	int64		base_usec;		/* the latency without load; 0: not known */
	int64		landed;			/* the cost of all that were applied */

	/* after a command that has filled the window */
	Application resting;
	ClockTime	rest_ends;
	ClockTime	others_at;		/* when other commands were last seen */
} InFlight;

void
in_flight_create(Window *window)
{
	worker->in_flight = palloc0(sizeof(InFlight));
	worker->in_flight->window = window;
	dlist_init(&worker->in_flight->flights);
}

void
in_flight_add(uint64 number, const Work *work)
{
	InFlight   *in_flight = worker->in_flight;
	Flight	   *flight = MemoryContextAlloc(worker->context, sizeof(Flight));

	*flight = (Flight) {.number = number, .work = *work,
		.admitted_at = requests_taken_at(),
		.landed_before = in_flight->landed};
	dlist_push_tail(&in_flight->flights, &flight->node);
}

static Flight *
oldest(void)
{
	dlist_head *flights = &worker->in_flight->flights;

	return dlist_is_empty(flights) ? NULL :
		dlist_head_element(Flight, node, flights);
}

static void
forget(Flight *flight)
{
	window_leave(worker->in_flight->window, &flight->work);
	dlist_delete(&flight->node);
	pfree(flight);
}

/* ---------- the size of the window ---------- */

/*
 * Only a command that has had little company may raise the base.  Otherwise a
 * lasting load would raise it, with it the window, and so the base again.
 */
static void
follow_base(InFlight *in_flight, int64 landed, int64 latency)
{
	if (in_flight->base_usec == 0 || latency < in_flight->base_usec)
		in_flight->base_usec = latency;
	else if (landed <= 2 * WINDOW_MIN)
		in_flight->base_usec += (latency - in_flight->base_usec) / BASE_PART;
}

/*
 * So much work has landed during one latency.  The window gets what lands in
 * the target latency at that rate, and a little more, as in FAST TCP: without
 * that, the window of one member could push those of the others to nothing.
 */
static int64
fitting_size(const InFlight *in_flight, int64 landed, int64 latency)
{
	int64		target = 3 * in_flight->base_usec + 2 * BATCH_MS * 1000;
	int64		size = landed * target / latency + WINDOW_MIN;

	/* little work that was fast says nothing about the rate */
	if (latency <= target)
		size = Max(size, Min(in_flight->window->size, BURST_WINDOW));
	return Min(size, WINDOW_MAX);
}

/* By the last command of a batch */
static void
resize(InFlight *in_flight, const Flight *last, int64 latency)
{
	int64		landed = in_flight->landed - last->landed_before;

	follow_base(in_flight, landed, latency);
	in_flight->window->size = neighbours_exist() ?
		fitting_size(in_flight, landed, latency) : WINDOW_MAX;
}

/* ---------- the end of a flight ---------- */

static Flight *
find(uint64 number)
{
	dlist_iter	iter;

	dlist_foreach(iter, &worker->in_flight->flights)
	{
		Flight	   *flight = dlist_container(Flight, node, iter.cur);

		if (flight->number == number)
			return flight;
	}
	return NULL;
}

/* The commands of a member keep their order, so the earlier ones are lost */
static void
land(Flight *flight)
{
	while (oldest() != flight)
		forget(oldest());
	worker->in_flight->landed += flight->work.cost;
	forget(flight);
}

void
in_flight_applied(const uint64 *numbers, int n, int nentries)
{
	InFlight   *in_flight = worker->in_flight;
	ClockTime	now = clock_now();
	Flight		last = {0};

	for (int i = 0; i < n; i++)
	{
		Flight	   *flight = find(numbers[i]);

		if (flight == NULL)
			continue;
		last = *flight;
		land(flight);
		if (work_length(&last.work) == WORK_LONG &&
			last.work.cost >= in_flight->window->size)
		{
			in_flight->resting = last.work.application;
			in_flight->rest_ends = now +
				(now - last.admitted_at - in_flight->base_usec);
			nentries--;
		}
	}
	if (last.number != 0)
		resize(in_flight, &last, Max(now - last.admitted_at, 1));
	if (nentries > 0)
		in_flight->others_at = now;
}

/*
 * A command that is refused or lost comes back to the queue.  Nothing tells of
 * one whose client has gone, or that a snapshot may include.  And a client may
 * wait for minutes for a receipt that does not come, which the others must not.
 */
static bool
is_lost(const Flight *flight)
{
	RequestSlot *slot = slot_at(SLOT_INDEX(flight->number));
	bool		is_awaited = false;

	if (slot_move(slot, SLOT_QUEUED, SLOT_TAKING))
	{
		bool		is_back = slot->number == flight->number;

		slot_set(slot, SLOT_QUEUED);
		if (is_back)
			return true;
	}
	if (!clock_exceeds(flight->admitted_at, clock_now(), setting_election_timeout))
		return false;
	if (!clock_exceeds(flight->admitted_at, clock_now(), DEFAULT_REQUEST_TIMEOUT) &&
		slot_begin_filling(flight->number) != NULL)
	{
		is_awaited = (slot->term & TERM_OVERTAKEN) == 0;
		slot_set(slot, SLOT_PROPOSED);
	}
	return !is_awaited && worker->applied >= worker->apply_to;
}

void
in_flight_drop_lost(void)
{
	while (oldest() != NULL && is_lost(oldest()))
		forget(oldest());
}

/* ---------- rests ---------- */

/* A client sends its next command a moment after its answer, so that is awaited */
ClockTime
in_flight_rest_ends(const Work *work, uint64 last_index)
{
	InFlight   *in_flight = worker->in_flight;
	ClockTime	now = clock_now();
	ClockTime	ends;

	if (work->application != in_flight->resting || now >= in_flight->rest_ends)
		return 0;
	if (oldest() != NULL || last_index > worker->applied)
		in_flight->others_at = now;
	ends = clock_plus_ms(in_flight->others_at + in_flight->base_usec,
						 2 * BATCH_MS);
	return now < ends ? Min(ends, in_flight->rest_ends) : 0;
}
