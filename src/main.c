/*-------------------------------------------------------------------------
 *
 * main.c
 *	  Loads the library: settings, shared memory, hooks and background workers.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/main.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"

#include "authority/authority.h"
#include "declarations/declarations.h"
#include "member/damage/damage_file.h"
#include "util/fault.h"
#include "gateway/gateway.h"
#include "health/refusals.h"
#include "host/defaults.h"
#include "host/hooks.h"
#include "member/leases/session_locks.h"
#include "member/leases/session_report.h"
#include "member/member.h"
#include "member/process/launcher.h"
#include "member/requests/generation.h"
#include "member/network/reserve.h"
#include "member/shmem.h"
#include "member/trust/etcd_rules.h"
#include "member/upkeep/watchdog.h"
#include "sql/notify/notify.h"
#include "util/progress.h"
#include "proxy/proxy.h"
#include "settings/settings.h"
#include "sql/poll/interval.h"
#include "sql/poll/leader_wait.h"
#include "sql/poll/sessions.h"
#include "transaction/open_commits.h"
#include "sql/role_prefix.h"
#include "sql/sql.h"
#include "sql/utility/last_copy.h"
#include "storage/storage.h"
#include "storage/gate.h"
#include "sql/commit/xact_end.h"
#include "store/mvcc/items.h"

#ifdef PG_MODULE_MAGIC_EXT
PG_MODULE_MAGIC_EXT(.name = "pg_quorum", .version = PGQ_VERSION);
#else
PG_MODULE_MAGIC;
#endif

extern PGDLLEXPORT void _PG_init(void);

static shmem_request_hook_type previous_shmem_request;
static shmem_startup_hook_type previous_shmem_startup;

static void
shmem_request(void)
{
	if (previous_shmem_request)
		previous_shmem_request();
	RequestAddinShmemSpace(member_shmem_size());
	RequestAddinShmemSpace(reserve_shmem_size());
	RequestAddinShmemSpace(notify_shmem_size());
	RequestAddinShmemSpace(leader_wait_shmem_size());
	RequestAddinShmemSpace(poll_interval_shmem_size());
	RequestAddinShmemSpace(poll_sessions_shmem_size());
	RequestAddinShmemSpace(open_commits_shmem_size());
	RequestAddinShmemSpace(proxy_shmem_size());
	RequestAddinShmemSpace(progress_shmem_size());
	RequestAddinShmemSpace(refusals_shmem_size());
	gate_shmem_request();
}

static void
shmem_startup(void)
{
	if (previous_shmem_startup)
		previous_shmem_startup();
	LWLockAcquire(AddinShmemInitLock, LW_EXCLUSIVE);
	member_shmem_init();
	damage_file_load();
	reserve_shmem_init();
	notify_shmem_init();
	leader_wait_shmem_init();
	poll_interval_shmem_init();
	poll_sessions_shmem_init();
	open_commits_shmem_init();
	proxy_shmem_init();
	progress_shmem_init();
	refusals_shmem_init();
	gate_shmem_init();
	LWLockRelease(AddinShmemInitLock);
}

/*
 * Called by PostgreSQL when it loads the library.
 *
 * Without shared_preload_libraries only the settings, the functions that decode
 * rows and the check of a drop are set up; the SQL functions then report that
 * the library was not preloaded.  During a binary upgrade the hooks are
 * installed, but no worker is started.
 */
void
_PG_init(void)
{
	declarations_install();
	settings_define();
	storage_register_rows(sql_raft_log_row, &store_mvcc_rows);
	store_register_spaces();
	storage_register_access(sql_scan_begin, sql_scan_permits);
	last_copy_install_hook();
	if (!process_shared_preload_libraries_in_progress)
		return;

	defaults_change();
	fault_init();
	storage_note_preloaded();
	hooks_install();
	role_prefix_init();
	if (proxy_is_on())
		proxy_init();
	else
	{
		generation_install();
		session_report_install();
		proxy_client_install();
	}
	xact_end_init();
	session_locks_init();
	previous_shmem_request = shmem_request_hook;
	shmem_request_hook = shmem_request;
	previous_shmem_startup = shmem_startup_hook;
	shmem_startup_hook = shmem_startup;
	if (IsBinaryUpgrade)
		return;
	if (proxy_is_on())
	{
		proxy_register_keeper();
		notify_register_worker();
		watchdog_register();
		proxy_register_scout();
		return;
	}
	authority_renew();			/* before PostgreSQL loads the files */
	if (launcher_is_present())
		etcd_rules_install();
	member_preload();
	storage_damage_hook = damage_note;
	member_register_worker("pg_quorum raft", "member_worker_main");
	member_register_worker("pg_quorum flusher", "member_flusher_main");
	notify_register_worker();
	gateway_register_worker();
	watchdog_register();
}
