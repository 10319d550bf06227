/*-------------------------------------------------------------------------
 *
 * timeouts.h
 *	  The times after which a member acts, and how they relate.
 *
 * Whatever concerns the failure of a member follows from two settings, the
 * heartbeat interval and the election timeout.  The constants concern costs
 * and messages to people, except those of the membership, which guard against
 * an operator's mistakes.  All are in ms, unless their name says otherwise.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/state/timeouts.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TIMEOUTS_H
#define PGQ_MEMBER_TIMEOUTS_H

#include "settings/settings.h"

/* ---------- the paces of all parts, from fast to slow ---------- */

/* Work waits so long for more of its kind, to be done together */
#define BATCH_MS				1

/* Long work, an apply or a compaction, lets the loop run after this time */
#define STEP_USEC				1500

/* A follower that the quorum can do without gets its messages so much later */
#define SPARE_MS				3

/* A process looks so often at something that cannot wake it */
#define POLL_MS					10

/* A busy worker does its housekeeping, which an idle one does at each tick */
#define UPKEEP_MS				20

/* What has failed, or was not possible yet, is tried again */
#define RETRY_MS				250

/* What hardly ever changes is looked at again */
#define RECHECK_MS				1000

/* A message about a lasting condition is logged again */
#define REPEAT_LOG_MS			60000

/* Long work logs its progress at this interval */
#define LOG_PROGRESS_MS			2000

/* ---------- a leader that cannot work ---------- */

/*
 * It hands over before the others can miss it at the election timeout.  Other
 * processes report a worker as hanging only when the others have certainly
 * elected another leader.
 */
#define HAND_OVER_AFTER_MS		(setting_election_timeout / 2)
#define ELECTION_OVER_MS		(setting_election_timeout * 2)

/* A member that is without a leader for so long is in no ordinary election */
#define LEADERLESS_MS			(setting_election_timeout * 3)

/*
 * A member serves for so long after a time that its leader has confirmed.  Such
 * a time is up to three heartbeat intervals old when all is well.
 */
#define SERVES_FOR_MS			(LEADERLESS_MS + 3 * setting_heartbeat_interval)

/* A leader whose disk hangs wants a successor without a longer flush */
#define SUCCESSOR_FLUSH_MS		(HAND_OVER_AFTER_MS / 2)

/* A member that has had a trouble is no successor for so long */
#define YIELD_EVERY_MS			60000

/* ---------- the worker ---------- */

/* Reads wait for a member that starts, and workers for the flusher */
#define START_MAX_MS			5000

/* A worker that ends within this time has failed */
#define SETTLED_WORKER_MS		30000

/* From SIGTERM to its end.  DROP DATABASE waits five seconds for it */
#define LEAVE_MS				3000

/* A turn begins no further round of work, since new requests may wait */
#define TURN_MS					10

/* Turns share a transaction, for whose locks other sessions may wait */
#define KEEP_OPEN_MS			5

/* A session rests at most, when changes of other keys wake it in vain */
#define MAX_REST_MS				3

/* Lapses in a member's service belong together unless so much lies between */
#define LAPSES_APART_MS			60000

/* The status shows a trouble that has not come again */
#define SHOWN_MS				10000

/* ---------- row locks ---------- */

/* They outlast a member's silence for so long, and so a difficult election */
#define ROW_LOCK_TTL_MS			Max(setting_election_timeout * 10, 10000)
#define RENEW_ROWS_MS			RECHECK_MS

/* A new leader waits at most so long for the members to reclaim them */
#define RECLAIM_ROWS_MS			setting_election_timeout

/* ---------- requests ---------- */

/*
 * A question or a detached command without an answer is sent again.  For
 * another forwarded command, the leader is asked for a receipt.
 */
#define REPEAT_REQUEST_MS		(setting_election_timeout / 2)

/* An application counts as a neighbour for so long after its last command */
#define NEIGHBOURS_MS			3000

/* A long statement may lose its seat after so long (admission/seats.c) */
#define SEAT_MS					250

/* A backend sleeps at most so long, since a signal may come just before */
#define PARK_MS					100

/* A session that ends waits for its detached command */
#define SESSION_END_MS			1000

/* The least that rejoin() waits, since the whole store must arrive */
#define REJOIN_MS				30000

/* ---------- leases ---------- */

/* A renewal waits so long for a read barrier, and then asks for its keys alone */
#define BARRIER_FIRST_MS		setting_heartbeat_interval

/*
 * The lease of a session that shows no life is renewed for another TTL, and at
 * least for the longest flush that the cluster is meant to bear.
 */
#define SESSION_STALL_MS		Max(setting_election_timeout * 5, 5000)

/*
 * The courier starts when the raft worker is late by COURIER_AFTER_MS, for
 * which the watchdog looks every COURIER_LOOK_MS.  It waits COURIER_STEP_MS for
 * each answer of another member, which may have to elect a leader first.
 */
#define COURIER_AFTER_MS		(setting_heartbeat_interval + HAND_OVER_AFTER_MS)
#define COURIER_LOOK_MS			Max(setting_election_timeout / 4, POLL_MS)
#define COURIER_STEP_MS			ELECTION_OVER_MS

/* ---------- links ---------- */

/*
 * A link pauses after a failure, each time twice as long, or at once for long
 * if the peer has refused it.  The pause ends when the peer connects.
 */
#define LINK_PAUSE_MIN_MS		50
#define LINK_PAUSE_MAX_MS		2000
#define LINK_PAUSE_REFUSED_MS	LINK_TIMEOUT_MS

/* Each step of connecting may take so long */
#define LINK_TIMEOUT_MS			5000

/*
 * A link dials a spare connection when nothing has arrived for so long, which
 * mends it before an election would begin.
 */
#define LINK_DOUBT_MS			HAND_OVER_AFTER_MS

/* A connection ends if it delivers nothing for so long */
#define LINK_DEAD_MS			(2 * LINK_TIMEOUT_MS)

/* ---------- membership ---------- */

/* Only voters that have been connected for so long count when one is added */
#define HEALTHY_MS				5000

/*
 * If a member is heard from so long after an instance has first asked to
 * replace it, both are running: what it sent before it stopped arrives earlier.
 */
#define BOTH_RUN_MS				2000

/*
 * The leader gives up the log and the snapshot for a follower that takes
 * nothing of them for so long, which is longer than a reboot.
 */
#define FOLLOWER_WAIT_MS		(5 * 60 * 1000)

/* ---------- the disk ---------- */

/* A disk is slow if several flushes in a row take longer than this */
#define SLOW_DISK_MS			200

/* The worker avoids work that waits for flushes if they take longer */
#define FLUSH_WAIT_MAX_USEC \
	(setting_election_timeout * INT64CONST(1000) / 8)

/* The file pg_quorum.identity changes so often while the member writes */
#define FENCE_EVERY_MS			100

/* ---------- upkeep ---------- */

/*
 * The most that a restart sets periodic work back.  If its period began anew,
 * a member that restarts more often would never do it.
 */
#define RESTART_SETBACK_MS		60000

/* The longest periods of automatic compaction, as in etcd */
#define COMPACT_BY_TIME_MS		(60 * 60 * 1000)
#define COMPACT_BY_NUMBER_MS	(5 * 60 * 1000)

/*
 * The physical compaction rests between its steps: in proportion to the last
 * flush, up to a limit, and for each page that it has written.  It hardly rests
 * if nothing has been applied for a while.
 */
#define COMPACT_FLUSH_USEC		50000
#define COMPACT_PAGE_USEC		800
#define COMPACT_ALONE_MS		200

/*
 * The store shrinks when it has been too large for a whole cycle of compaction,
 * ours or that of Kubernetes.  The fill of its pages is estimated more often.
 */
#define SHRINK_AFTER_MS			COMPACT_BY_NUMBER_MS
#define SHRINK_SURVEY_MS		30000

#endif							/* PGQ_MEMBER_TIMEOUTS_H */
