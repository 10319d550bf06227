/*-------------------------------------------------------------------------
 *
 * worker_state.c
 *	  The state of the raft worker, in its own memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/state/worker_state.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

Worker	   *worker;

bool
worker_awaits_jump(void)
{
	return unlikely(worker->meta.owes_jump) &&
		store_meta(worker->store)->format >= REVISION_JUMP_CLUSTER_VERSION;
}

/*
 * worker_may_log() -- may a message about a lasting condition be logged again?
 *
 * Returns true at most once a minute.  *last is the time of the last message;
 * the caller keeps it, and sets it to 0 at first.
 */
bool
worker_may_log(ClockTime *last)
{
	ClockTime	now = clock_now();

	if (*last != 0 && !clock_exceeds(*last, now, REPEAT_LOG_MS))
		return false;
	*last = now;
	return true;
}
