/*-------------------------------------------------------------------------
 *
 * leave.c
 *	  How the raft worker ends when the server is shut down.
 *
 * A planned restart of a member should cost the clients of the cluster nothing.
 * So the worker does not end at once at SIGTERM:
 *
 * - A leader hands leadership over, and waits until there is another leader.
 *   Otherwise all writes would wait for an election timeout.
 * - The gateway finishes the calls of its clients, which need the worker.  The
 *   worker ends after the gateway.
 * - SQL sessions wait for the answers to the writes that they have sent, and
 *   give their row locks back, which would otherwise have to expire.
 *
 * The sessions of the other members and the flusher stay until the worker has
 * ended (shmem/shutdown.c).  Nothing of this takes longer than LEAVE_MS.
 *
 * At a smart shutdown, the postmaster waits for all client sessions before it
 * sends any signal.  The sessions of the other members never end by themselves.
 * So the worker ends them when there are no other client sessions, and it leads
 * no more, and the gateway has finished.
 *
 * If only this worker is terminated, it hands leadership over too, but does not
 * wait for the gateway.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/leave.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "utils/backend_status.h"

#include "member/requests/client.h"
#include "member/rows/row_lock_keeper.h"
#include "member/worker/leave.h"
#include "member/network/network.h"
#include "member/links/peers.h"
#include "member/membership/handover.h"
#include "member/process/launcher.h"
#include "member/shmem/shared.h"
#include "member/shmem/shutdown.h"
#include "member/state/timeouts.h"
#include "util/compat.h"

/*
 * Has this member something to do yet that the others or its clients wait for?
 */
static bool
is_needed(const Leave *leave)
{
	struct raft_status status;

	if (!phase_takes_part() || worker->locked_out)
		return false;
	raft_status(worker->raft, &status);
	if (status.role == RAFT_LEADER && handover_successor(HANDOVER_SHUTDOWN) != 0)
		return true;
	/* the successor may need this member's vote */
	if (status.leader == 0 && peers_any_connected())
		return true;
	/* for last_snapshot.c */
	if (launcher_is_present() && worker->applied < worker->apply_to)
		return true;
	return leave->server_stops &&
		(member_shared->caller_procno >= 0 ||
		 (status.leader != 0 &&
		  (row_lock_keeper_has_claims() || member_has_requests())));
}

/*
 * Is any client connected with SQL, other than the members of the cluster?
 *
 * A session of a member is in the statistics before it is in peer_sessions, and
 * leaves them later.  So a client is never overlooked.
 */
static bool
has_clients(void)
{
	int			sessions = 0;
	int			n;
	int			i;

	pgstat_clear_backend_activity_snapshot();
	n = pgstat_fetch_stat_numbackends();
	for (i = 1; i <= n; i++)
	{
		const PgBackendStatus *entry = pgq_backend_status(i);

		if (entry != NULL && entry->st_procpid > 0 &&
			entry->st_backendType == B_BACKEND)
			sessions++;
	}
	pgstat_clear_backend_activity_snapshot();
	return sessions > (int) gauge_get(&member_shared->peer_sessions);
}

/*
 * The server has been told to stop when its clients have disconnected.
 */
static void
leave_after_clients(Leave *leave)
{
	ClockTime	now = clock_now();

	if (gauge_get(&member_shared->peers_dismissed) != 0 ||
		!clock_exceeds(leave->counted_at, now, RETRY_MS))
		return;
	leave->counted_at = now;
	if (is_needed(leave) || has_clients())
		return;
	gauge_set(&member_shared->peers_dismissed, 1);
	network_hang_up();
}

bool
leave_is_done(Leave *leave, bool terminated)
{
	worker->leaving = terminated || shutdown_is_known();
	if (!worker->leaving)
		return false;
	if (!terminated)
	{
		leave->server_stops = true;
		leave_after_clients(leave);
		return false;
	}
	if (leave->told_at == 0)
	{
		leave->told_at = clock_now();
		leave->server_stops = shutdown_has_begun();
	}
	return !is_needed(leave) ||
		clock_exceeds(leave->told_at, clock_now(), LEAVE_MS);
}
