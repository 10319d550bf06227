/*-------------------------------------------------------------------------
 *
 * window.h
 *	  A limit on the work that is under way, and the queues before it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/window.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WINDOW_H
#define PGQ_MEMBER_WINDOW_H

#include "fairness/fair_queue.h"
#include "member/requests/slots.h"

/* Costs are those of the store.  A small put has this, with its log entry. */
#define LEAST_COST				(2 * STORE_WRITE_COST)

/* The widest window: a few milliseconds of work, or a megabyte */
#define WINDOW_MAX				STORE_LONG_COST

/* So much short work of each application always has room */
#define WINDOW_MIN				(4 * LEAST_COST)

/* From this cost on, work is long: 64 kB, 32 operations, or 1,024 keys read */
#define LONG_WORK				(WINDOW_MAX / 16)

/* Each has a window and a queue of its own, so short work passes long work */
typedef enum WorkLength
{
	WORK_SHORT,
	WORK_LONG,
	WORK_LENGTHS
} WorkLength;

/* The application, the connection and the cost of a request */
typedef FairItem Work;

typedef struct Window
{
	int64		size;			/* its owner may change it at any time */
	int64		under_way[WORK_LENGTHS];
	FairQueue  *waiting[WORK_LENGTHS];
	struct
	{
		int			under_way;	/* cost */
		int			waiting;	/* requests */
	}			short_work[MAX_APPLICATIONS];
} Window;

static inline WorkLength
work_length(const Work *work)
{
	return work->cost < LONG_WORK ? WORK_SHORT : WORK_LONG;
}

/* By what the request alone tells.  The way through the log adds an operation. */
static inline Work
work_of_request(const RequestHead *head)
{
	return (Work) {.application = head->application,
		.connection = head->connection,
		.cost = Max(head->cost.work + STORE_WRITE_COST, LEAST_COST)};
}

/*
 * When a request that waits is refused: half of its time is kept for the log.
 * The time until closed_at, when the log took nothing, does not count.
 */
static inline ClockTime
request_late_at(const RequestHead *head, ClockTime closed_at)
{
	ClockTime	from = Max(head->began, closed_at);

	return from + (head->deadline - from) / 2;
}

/* In the current memory context */
extern Window *window_create(int64 size);

/* May work that has just arrived enter without waiting? */
extern bool window_lets_pass(Window *window, const Work *work);

extern void window_wait(Window *window, Work *work);
extern void window_stop_waiting(Window *window, Work *work);
extern bool window_has_waiting(Window *window);

/* The work whose turn it is, if there is room for it; else NULL */
extern Work *window_next(Window *window, WorkLength length);

/* The work is under way from now on.  If it waits, it must be the next. */
extern void window_enter(Window *window, Work *work);

/* It is over; this takes a copy too */
extern void window_leave(Window *window, const Work *work);

#endif							/* PGQ_MEMBER_WINDOW_H */
