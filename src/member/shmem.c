/*-------------------------------------------------------------------------
 *
 * shmem.c
 *	  Shared memory of the member.
 *
 * Each file that needs shared memory has one function that returns its size
 * and one that initializes it.  They are called here.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "connect/resolve.h"
#include "member/admission/seats.h"
#include "member/leases/keywait.h"
#include "member/leases/released.h"
#include "member/leases/renewals.h"
#include "member/leases/session_keeper.h"
#include "member/reports/naming.h"
#include "member/network/network.h"
#include "member/rows/row_lock_keeper.h"
#include "member/tokens/token_uses.h"
#include "member/requests/slots.h"
#include "member/shmem/clients.h"
#include "member/shmem/recent_changes.h"
#include "member/shmem/shared.h"
#include "member/shmem/stats.h"
#include "member/shmem/stored.h"
#include "member/shmem/usage.h"
#include "member/shmem.h"
#include "member/logins/logins_sessions.h"
#include "member/upkeep/lapse_sessions.h"
#include "member/usage/recent_use.h"
#include "member/usage/slow_calls.h"
#include "member/volume/notify_queue.h"

Size
member_shmem_size(void)
{
	Size		size = shared_shmem_size();

	size = add_size(size, stats_shmem_size());
	size = add_size(size, network_shmem_size());
	size = add_size(size, resolve_shmem_size());
	size = add_size(size, naming_shmem_size());
	size = add_size(size, token_uses_shmem_size());
	size = add_size(size, requests_shmem_size());
	size = add_size(size, keywait_shmem_size());
	size = add_size(size, recent_changes_shmem_size());
	size = add_size(size, released_shmem_size());
	size = add_size(size, renewals_shmem_size());
	size = add_size(size, session_leases_shmem_size());
	size = add_size(size, held_rows_shmem_size());
	size = add_size(size, logins_sessions_shmem_size());
	size = add_size(size, lapse_sessions_shmem_size());
	size = add_size(size, clients_shmem_size());
	size = add_size(size, stored_shmem_size());
	size = add_size(size, usage_shmem_size());
	size = add_size(size, seats_shmem_size());
	size = add_size(size, notify_queue_shmem_size());
	size = add_size(size, recent_use_shmem_size());
	size = add_size(size, slow_calls_shmem_size());
	return size;
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
member_shmem_init(void)
{
	shared_shmem_init();
	stats_shmem_init();
	network_shmem_init();
	resolve_shmem_init();
	naming_shmem_init();
	token_uses_shmem_init();
	requests_shmem_init();
	keywait_shmem_init();
	recent_changes_shmem_init();
	released_shmem_init();
	renewals_shmem_init();
	session_leases_shmem_init();
	held_rows_shmem_init();
	logins_sessions_shmem_init();
	lapse_sessions_shmem_init();
	clients_shmem_init();
	stored_shmem_init();
	usage_shmem_init();
	seats_shmem_init();
	notify_queue_shmem_init();
	recent_use_shmem_init();
	slow_calls_shmem_init();
}
