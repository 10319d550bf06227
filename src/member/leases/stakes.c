/*-------------------------------------------------------------------------
 *
 * stakes.c
 *	  What a session would lose if it were ended.
 *
 * A session keeps its lease after its last unlock.  So the lease alone does not
 * count, or no pooled connection would ever leave a member that is behind.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/stakes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"

#include "member/leases/session_keeper.h"
#include "member/leases/stakes.h"
#include "member/shmem/shared.h"
#include "util/compat.h"

static int	stakes = 0;

static void
publish(int new_stakes)
{
	stakes = new_stakes;
	gauge_set(&member_shared->session_leases->stakes[pgq_my_procno()], stakes);
}

static void
clear_at_exit(int code, Datum arg)
{
	publish(0);
}

void
session_set_stake(Stake stake, bool has_it)
{
	static bool registered = false;

	if (has_it == ((stakes & stake) != 0) || proc_exit_inprogress)
		return;
	if (!registered)
		on_shmem_exit(clear_at_exit, (Datum) 0);
	registered = true;
	publish(stakes ^ stake);
}

bool
session_has_stakes(int procno)
{
	return gauge_get(&member_shared->session_leases->stakes[procno]) != 0;
}
