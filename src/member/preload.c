/*-------------------------------------------------------------------------
 *
 * preload.c
 *	  The member's part in the start of the postmaster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/preload.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/membership/fence.h"
#include "member/membership/powerloss.h"
#include "member/network/streams.h"
#include "member/shmem.h"
#include "member/shmem/wakeup.h"

/*
 * member_preload() -- in the postmaster, create what all processes inherit, and
 * look at the control file before recovery changes it.
 */
void
member_preload(void)
{
	fence_preload();
	powerloss_preload();
	streams_preload();
	wakeup_preload();
}
