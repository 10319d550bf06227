/*-------------------------------------------------------------------------
 *
 * courier.c
 *	  The courier, which has leases renewed while the raft worker hangs.
 *
 * It collects the renewals that wait for the raft worker, and asks another
 * member for all of them at once (detour.c).  README.md says why.
 *
 * The disk may take no write.  So the courier opens no database and logs
 * nothing.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/courier/courier.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "member/courier/courier.h"
#include "member/courier/detour.h"
#include "member/leases/lease_wire.h"
#include "member/leases/session_keeper.h"
#include "member/process/workers.h"
#include "member/reports/staleness.h"
#include "member/requests/borrow.h"
#include "member/requests/slots.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"

/* Some leases of an errand, and who waits for them */
typedef struct Part
{
	uint64		request;		/* the number of a request, or 0 */
	SessionLease *session;		/* otherwise */
	int			offset;			/* in the ids, and in their TTLs */
	int			len;
} Part;

/* All renewals that are sent together */
typedef struct Errand
{
	List	   *parts;
	StringInfoData ids;			/* as in lease_wire.h */
	int64		sent_ms;
} Errand;

/* ---------- other processes ---------- */

bool
courier_is_needed(void)
{
	ClockTime	seen = (ClockTime) gauge_get(&member_shared->worker_seen);

	return member_role_takes_part(member_shared->status.role) &&
		member_shared->npeers > 0 &&
		clock_exceeds(seen, clock_now(), COURIER_AFTER_MS);
}

long
courier_launch(void)
{
	static BackgroundWorkerHandle *handle = NULL;
	pid_t		pid;

	if (handle != NULL && GetBackgroundWorkerPid(handle, &pid) == BGWH_STOPPED)
	{
		pfree(handle);
		handle = NULL;
	}
	if (handle == NULL && courier_is_needed())
	{
		BackgroundWorker courier = worker_describe("pg_quorum courier",
												   "courier_main");

		/* without a free place, the gateway sends its clients elsewhere */
		courier.bgw_flags = BGWORKER_SHMEM_ACCESS;
		if (!RegisterDynamicBackgroundWorker(&courier, &handle))
			handle = NULL;
	}
	return COURIER_LOOK_MS;
}

bool
courier_has_leader(int64 ms)
{
	ClockTime	answered = gauge_get(&member_shared->courier_answered);

	return !clock_exceeds(answered, clock_now(), ms);
}

bool
courier_is_needed_since(ClockTime time)
{
	return courier_is_needed() &&
		(ClockTime) gauge_get(&member_shared->worker_seen) < time;
}

/* ---------- the courier ---------- */

static void
add_part(Errand *errand, Part part, const char *ids)
{
	Part	   *copy = palloc(sizeof(Part));

	*copy = part;
	copy->offset = errand->ids.len;
	appendBinaryStringInfo(&errand->ids, ids, part.len);
	errand->parts = lappend(errand->parts, copy);
}

static void
add_lease(Errand *errand, SessionLease *session, int64 id)
{
	char		word[sizeof(int64)];

	lease_put_word(word, 0, id);
	add_part(errand, (Part) {.session = session, .len = sizeof(word)}, word);
}

static void
collect_sessions(Errand *errand)
{
	SessionLeases *table = member_shared->session_leases;
	int64		staleness = member_staleness();

	for (int i = 0; i < table->size; i++)
	{
		SessionLease *lease = &table->entries[i];
		int64		id = 0;

		SpinLockAcquire(&lease->mutex);
		if (lease->state == SESSION_LEASE_HELD &&
			lease->next_try <= errand->sent_ms &&
			session_lease_is_wanted(lease, errand->sent_ms, staleness, false))
			id = lease->id;
		SpinLockRelease(&lease->mutex);
		if (id != 0)
			add_lease(errand, lease, id);
	}
}

static void
collect_requests(Errand *errand)
{
	char	   *ids = palloc(QUESTION_MAX_BYTES);

	for (int i = 0; i < member_shared->requests->slot_count; i++)
	{
		uint32		len;
		uint64		number;

		if (errand->ids.len + QUESTION_MAX_BYTES > DETOUR_MAX_BYTES)
			break;
		number = borrow_question(i, QUESTION_LEASE_KEEPALIVE, ids, &len);
		if (number != 0)
			add_part(errand, (Part) {.request = number, .len = len}, ids);
	}
}

static void
deliver(const Errand *errand, const char *ttls)
{
	ListCell   *lc;

	foreach(lc, errand->parts)
	{
		const Part *part = lfirst(lc);
		const char *ids = errand->ids.data + part->offset;
		const char *answer = ttls + part->offset;

		if (part->request != 0)
			borrow_answer(part->request, QUESTION_LEASE_KEEPALIVE, answer,
						  part->len);
		else if (part->session != NULL)
			session_lease_renewed(part->session, lease_get_word(ids, 0),
								  errand->sent_ms, lease_get_word(answer, 0));
	}
}

/*
 * courier_run_errand() -- see courier.h.
 */
long
courier_run_errand(Detour *detour)
{
	Errand		errand = {.sent_ms = clock_now_ms()};
	const char *ttls;

	initStringInfo(&errand.ids);
	collect_sessions(&errand);
	collect_requests(&errand);
	if (errand.parts == NIL)
	{
		if (courier_has_leader(HAND_OVER_AFTER_MS))
			return POLL_MS;

		/* no lease has the id 0, but the answer shows that there is a leader */
		add_lease(&errand, NULL, 0);
	}
	ttls = detour_renew(detour, errand.ids.data, errand.ids.len);
	if (ttls == NULL)
		return setting_heartbeat_interval;
	gauge_set(&member_shared->courier_answered, clock_now());
	deliver(&errand, ttls);
	return POLL_MS;
}

/*
 * courier_main() -- entry point of the courier.  It ends when the raft worker
 * goes on.
 */
void
courier_main(Datum arg)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext,
												  "pg_quorum errand",
												  ALLOCSET_DEFAULT_SIZES);
	Detour	   *detour = detour_create();

	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	slots_attach();
	MemoryContextSwitchTo(context);
	while (courier_is_needed())
	{
		long		timeout = courier_run_errand(detour);

		MemoryContextReset(context);
		(void) WaitLatch(MyLatch,
						 WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 timeout, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	detour_close(detour);
	proc_exit(0);
}
