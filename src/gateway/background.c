/*-------------------------------------------------------------------------
 *
 * background.c
 *	  Regular tasks of the gateway that no client message triggers directly.
 *
 * A task that may raise an ERROR is run on behalf of its call, with
 * call_run_later(), so that the ERROR ends only that call.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/background.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/background.h"
#include "gateway/call/run.h"
#include "gateway/publish.h"
#include "gateway/ready.h"
#include "gateway/services/authenticate.h"
#include "gateway/services/health.h"
#include "gateway/services/maintenance.h"
#include "gateway/token/token.h"

/* Longest time between two calls of background_turn(), in milliseconds */
#define BACKGROUND_PERIOD	1000

static void
want(long *wait, long ms)
{
	if (ms >= 0 && ms < *wait)
		*wait = ms;
}

long
background_turn(void)
{
	long		wait = BACKGROUND_PERIOD;

	want(&wait, calls_retry());
	want(&wait, hash_jobs_turn());
	want(&wait, hashing_turn());
	want(&wait, snapshot_turn());
	want(&wait, health_turn());
	want(&wait, publish_turn());
	want(&wait, ready_turn());
	return wait;
}

void
background_reload(void)
{
	token_reload();
	publish_reload();
}
