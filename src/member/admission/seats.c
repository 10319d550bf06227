/*-------------------------------------------------------------------------
 *
 * seats.c
 *	  Lets only a few long statements of an application run at a time.
 *
 * A session works in a process of its own, before the raft worker sees any of
 * it.  Hundreds that are runnable at once leave the worker so little of the
 * processor that it misses its heartbeats, and none of them ends in time.  So a
 * statement that turns out to be long needs a seat.
 *
 * A seat protects nothing but time.  Whoever waits may take it from a session
 * that sleeps or has had it for long, so no session can hold up the others.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/seats.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "utils/wait_event.h"

#include "fairness/processors.h"
#include "member/admission/seats.h"
#include "member/admission/window.h"
#include "member/state/timeouts.h"
#include "member/usage/timed_call.h"
#include "store/mvcc/view.h"
#include "util/compat.h"
#include "util/reason.h"

/* The part of a wait event that names its class */
#define WAIT_CLASS_MASK			0xFF000000U

/* Writers wait for the log most of the time, so they need more than processors */
#define WRITE_SEATS				8

typedef enum SeatKind
{
	SEAT_READ,
	SEAT_WRITE,
	SEAT_KINDS
} SeatKind;

typedef enum SeatState
{
	SEAT_NONE,
	SEAT_WANTED,
	SEAT_HELD
} SeatState;

/* The seats of one kind and application.  None is free while a session waits. */
typedef struct SeatRow
{
	slock_t		mutex;			/* also for the sessions in the lists */
	int			nheld;
	dlist_head	holders;
	dlist_head	waiters;
} SeatRow;

typedef struct SeatUser
{
	dlist_node	node;
	SeatState	state;
	ClockTime	since;
	bool		knows;			/* it has woken up, and seen that state */
} SeatUser;

typedef struct Seats
{
	int			count[SEAT_KINDS];
	SeatRow		rows[MAX_APPLICATIONS][SEAT_KINDS];
	SeatUser	users[FLEXIBLE_ARRAY_MEMBER];	/* by process number */
} Seats;

/* Of this session */
static struct
{
	TimestampTz began;			/* tells one statement from the next */
	int64		cost;			/* since it last looked at its seat */
	SeatKind	kind;
	SeatRow    *row;			/* NULL: it has not asked for a seat */
	bool		had_seat;
}			statement;

Size
seats_shmem_size(void)
{
	return add_size(offsetof(Seats, users),
					mul_size(MaxBackends, sizeof(SeatUser)));
}

void
seats_shmem_init(void)
{
	bool		found;
	Seats	   *seats = ShmemInitStruct("pg_quorum seats", seats_shmem_size(),
										&found);

	member_shared->seats = seats;
	if (found)
		return;
	memset(seats, 0, seats_shmem_size());
	seats->count[SEAT_READ] = count_processors();
	seats->count[SEAT_WRITE] = WRITE_SEATS;
	for (int i = 0; i < MAX_APPLICATIONS; i++)
		for (int kind = 0; kind < SEAT_KINDS; kind++)
		{
			SpinLockInit(&seats->rows[i][kind].mutex);
			dlist_init(&seats->rows[i][kind].holders);
			dlist_init(&seats->rows[i][kind].waiters);
		}
}

/* ---------- a row, under its mutex ---------- */

static int
procno_of(const SeatUser *user)
{
	return user - member_shared->seats->users;
}

/* NULL if nobody waits */
static SeatUser *
first_waiter(SeatRow *row)
{
	return dlist_is_empty(&row->waiters) ? NULL :
		dlist_head_element(SeatUser, node, &row->waiters);
}

static void
set_state(SeatRow *row, SeatUser *user, SeatState state, ClockTime now)
{
	if (user->state != SEAT_NONE)
		dlist_delete(&user->node);
	row->nheld += (state == SEAT_HELD) - (user->state == SEAT_HELD);
	user->state = state;
	user->since = now;
	user->knows = false;
	if (state != SEAT_NONE)
		dlist_push_tail(state == SEAT_HELD ? &row->holders : &row->waiters,
						&user->node);
}

/*
 * A writer keeps its seat while it waits for the raft worker, or the statements
 * would only pile up there instead.  Without a leader they wait in any case.
 */
static bool
may_keep(SeatUser *holder, SeatKind kind, ClockTime now)
{
	RequestSlot *slot = slot_at(procno_of(holder));
	uint32		wait = GetPGProcByNumber(procno_of(holder))->wait_event_info &
		WAIT_CLASS_MASK;

	if (kind == SEAT_WRITE && slot_state(slot) != SLOT_FREE &&
		!slot->head.detached && member_shared->status.leader_id != 0)
	{
		holder->since = now;
		return true;
	}
	if (holder->knows && wait != 0 && wait != PG_WAIT_IO && wait != PG_WAIT_LWLOCK)
		return false;
	return !clock_exceeds(holder->since, now, SEAT_MS);
}

/* Is a seat free, or can one be taken from its holder? */
static bool
vacate(SeatRow *row, SeatKind kind, ClockTime now)
{
	dlist_iter	iter;

	if (row->nheld < member_shared->seats->count[kind])
		return true;
	dlist_foreach(iter, &row->holders)
	{
		SeatUser   *holder = dlist_container(SeatUser, node, iter.cur);

		if (!may_keep(holder, kind, now))
		{
			set_state(row, holder, SEAT_NONE, now);
			return true;
		}
	}
	return false;
}

/* ---------- the session ---------- */

static void
wake(const SeatUser *user)
{
	if (user != NULL && procno_of(user) != pgq_my_procno())
		SetLatch(&GetPGProcByNumber(procno_of(user))->procLatch);
}

/*
 * Leave the row, or else join it unless this session is in it.  Then seat the
 * first waiter if possible.  Returns the session's state, and whether it is the
 * first waiter, which is woken when it becomes that: it alone polls.
 */
static SeatState
visit_row(bool leaves, bool *is_first)
{
	SeatRow    *row = statement.row;
	SeatUser   *me = &member_shared->seats->users[pgq_my_procno()];
	ClockTime	now = clock_now();
	SeatUser   *seated = NULL;
	SeatUser   *was_first;
	SeatUser   *first;
	SeatState	state;

	SpinLockAcquire(&row->mutex);
	was_first = first_waiter(row);
	if (leaves || me->state == SEAT_NONE)
		set_state(row, me, leaves ? SEAT_NONE : SEAT_WANTED, now);
	if (first_waiter(row) != NULL && vacate(row, statement.kind, now))
	{
		seated = first_waiter(row);
		set_state(row, seated, SEAT_HELD, now);
	}
	first = first_waiter(row);
	state = me->state;
	me->knows = true;
	SpinLockRelease(&row->mutex);

	wake(seated);
	if (first != was_first)
		wake(first);
	*is_first = first == me;
	return state;
}

void
seats_leave(void)
{
	bool		is_first;

	if (statement.row != NULL)
		(void) visit_row(true, &is_first);
	statement.row = NULL;
}

static void
on_transaction(XactEvent event, void *arg)
{
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT ||
		event == XACT_EVENT_PREPARE)
		seats_leave();
}

/* A waiter that is cancelled must not keep its place, whoever catches the error */
static void
on_subtransaction(SubXactEvent event, SubTransactionId id,
				  SubTransactionId parent, void *arg)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
		seats_leave();
}

/* When a statement that has had no seat yet is refused */
static ClockTime
late_at(void)
{
	int			timeout = StatementTimeout > 0 ?
		Min(StatementTimeout, setting_request_timeout) : setting_request_timeout;

	return statement.had_seat ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), timeout / 2);
}

static void
refuse(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
			 errreason("overloaded"),
			 errmsg("role \"%s\" runs more long statements than this member can take",
					GetUserNameFromId(GetUserId(), false)),
			 errdetail("The statement has waited for its turn for half of its time."),
			 errhint("Repeat it after a pause, and run fewer at a time.")));
}

static void
await_seat(void)
{
	static uint32 wait_event = 0;
	ClockTime	late = 0;
	bool		is_first;

	while (visit_row(false, &is_first) != SEAT_HELD)
	{
		ClockTime	now = clock_now();
		long		left;

		if (late == 0)
			late = late_at();
		if (now >= late)
			refuse();
		left = clock_ms_between(now, Min(late, clock_plus_ms(now, is_first ?
															 POLL_MS : RECHECK_MS)));
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 left, pgq_wait_event(&wait_event, "QuorumSeat"));
		ResetLatch(MyLatch);
		timed_call_note_wait();
		CHECK_FOR_INTERRUPTS();
	}
	statement.had_seat = true;
}

/* A statement that writes needs no second seat to read */
static pg_noinline void
need_seat(SeatKind kind)
{
	static bool registered = false;

	if (member_shared == NULL || MyBackendType != B_BACKEND ||
		InterruptHoldoffCount > 0)
		return;
	if (!registered)
	{
		RegisterXactCallback(on_transaction, NULL);
		RegisterSubXactCallback(on_subtransaction, NULL);
		registered = true;
	}
	if (kind == SEAT_WRITE && statement.kind == SEAT_READ)
		seats_leave();
	if (statement.row == NULL)
	{
		statement.kind = kind;
		statement.row = &member_shared->seats->rows[usage_of_session()][kind];
	}
	await_seat();
}

static void
note_work(SeatKind kind, int cost)
{
	if (statement.began != GetCurrentStatementStartTimestamp())
	{
		seats_leave();
		statement.began = GetCurrentStatementStartTimestamp();
		statement.cost = 0;
		statement.had_seat = false;
	}
	statement.cost += cost;
	if (statement.cost < LONG_WORK)
		return;
	statement.cost = 0;
	need_seat(kind);
}

void
seats_note_write(int cost)
{
	note_work(SEAT_WRITE, cost);
}

/* view_scan_hook */
static void
note_scan(int items)
{
	if (timed_call != NULL && timed_call->needs_seat)
		note_work(SEAT_READ, items);
}

void
seats_watch_read(void)
{
	view_scan_hook = note_scan;
	if (timed_call != NULL)
		timed_call->needs_seat = true;
}
