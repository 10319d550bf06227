/*-------------------------------------------------------------------------
 *
 * worker.c
 *	  The raft worker: the process that drives the member.
 *
 * The loop waits for its latch, for sockets and for the member's next timer.
 * Then it runs a turn (machine.c), in a short transaction that holds
 * RowExclusiveLock on the extension's two relations.  The transaction has no
 * xid, no snapshot and no commit record.  Turns that follow each other at once
 * share a transaction, since starting and ending it takes as long as the rest
 * of a small turn.  So do all turns of a long apply.
 *
 * The relation locks are conditional: the worker does not wait for them.  Only a
 * turn that cuts a file needs an xid, for its AccessExclusiveLock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/worker.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/ps_status.h"
#include "utils/wait_event.h"

#include "member/damage/scrubber.h"
#include "member/worker/last_snapshot.h"
#include "member/worker/leave.h"
#include "member/reports/naming.h"
#include "member/network/network.h"
#include "member/network/sockets.h"
#include "member/network/streams.h"
#include "member/worker/machine.h"
#include "member/membership/powerloss.h"
#include "member/membership/takeover.h"
#include "member/process/failure.h"
#include "member/process/launcher.h"
#include "member/process/linger.h"
#include "member/process/proxy_mark.h"
#include "member/shmem/shared.h"
#include "member/shmem/shutdown.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "member/worker/worker.h"
#include "util/progress.h"
#include "settings/audit.h"
#include "storage/open.h"
#include "util/compat.h"

typedef struct Process
{
	uint32		wait_event;
	Linger		linger;
	Leave		leave;
	Relation	log_rel;		/* NULL outside of a transaction */
	Relation	tree_rel;
	MemberRole	shown_role;		/* in the title of the process */
	uint64		shown_term;
} Process;

/* ---------- a turn ---------- */

/*
 * End the transaction in which the relations were opened.
 */
static void
close_relations(Process *process)
{
	Assert(!worker->applying);
	if (process->log_rel != NULL)
		relation_close(process->log_rel, RowExclusiveLock);
	if (process->tree_rel != NULL)
		relation_close(process->tree_rel, RowExclusiveLock);
	process->log_rel = process->tree_rel = NULL;
	if (IsTransactionState())
		CommitTransactionCommand();
}

/*
 * Start a transaction and open our relations.  Returns false if that is not
 * possible now.
 */
static bool
open_relations(Process *process)
{
	StartTransactionCommand();
	linger_note_open(&process->linger);
	process->tree_rel = storage_open(STORAGE_TREE, RowExclusiveLock, true);
	if (process->tree_rel != NULL)
		process->log_rel = storage_open(STORAGE_LOG, RowExclusiveLock, true);
	return process->log_rel != NULL;
}

static bool
extension_exists(void)
{
	Oid			namespace = get_namespace_oid("quorum", true);

	return OidIsValid(namespace) &&
		OidIsValid(get_relname_relid("raft_log", namespace));
}

/* Let the member run, unless it would begin in the database of a proxy */
static void
run_machine(Process *process)
{
	ProxyMark	mark = worker->phase <= PHASE_IDLE ? proxy_mark_read(false) :
		MARK_ABSENT;

	if (mark != MARK_PRESENT && mark != MARK_LOCKED)
	{
		machine_turn(process->log_rel, process->tree_rel);
		return;
	}
	machine_idle(mark == MARK_PRESENT ? PROXY_MARK_PROBLEM :
				 "The table quorum.proxy is locked.");
	close_relations(process);
}

static void
run_turn(Process *process)
{
	if (!linger_begin_turn(&process->linger) && !worker->applying)
		close_relations(process);
	if (worker->phase <= PHASE_IDLE && settings_member_obstacle()[0] != '\0')
		machine_idle(settings_member_obstacle());
	else if (worker->phase <= PHASE_IDLE && takeover_refusal()[0] != '\0')
		machine_idle(takeover_refusal());
	else if (process->log_rel != NULL || open_relations(process))
		run_machine(process);
	else
	{
		if (extension_exists())
			machine_locked_out();
		else
			machine_idle(psprintf("The extension does not exist in database \"%s\".",
								  setting_database));
		close_relations(process);
	}

	/* a standby keeps the lock of a truncation until the commit */
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()) && !worker->applying)
		close_relations(process);
}

/* Only this process writes the status, so it reads it without the mutex */
static void
show_in_title(Process *process)
{
	const MemberStatus *status = &member_shared->status;
	char		title[64];

	if (status->role == process->shown_role &&
		status->term == process->shown_term)
		return;
	process->shown_role = status->role;
	process->shown_term = status->term;
	snprintf(title, sizeof(title), "%s term " UINT64_FORMAT,
			 member_role_name(status->role), status->term);
	set_ps_display(title);
}

/* ---------- waiting ---------- */

/*
 * Wait for input or for the member's next timer.  Returns whether a turn is
 * due; the wait also ends when a lingering transaction must be closed.
 */
static bool
wait_for_turn(Process *process)
{
	uint32		wait_event = pgq_wait_event(&process->wait_event,
											"QuorumWorkerMain");
	long		timeout = clock_ms_between(clock_now(), machine_next_turn());

	if (ShutdownRequestPending)
		timeout = Min(timeout, POLL_MS);
	progress_sleep(timeout);

	/* the streams cannot be read now, and would end every wait at once */
	if (worker->locked_since != 0 && streams_have_input())
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT |
						 WL_EXIT_ON_PM_DEATH, timeout, wait_event);
		ResetLatch(MyLatch);
		return true;
	}

	if (timeout > 0 && !worker->applying &&
		!linger_may_wait(&process->linger, &timeout))
		close_relations(process);
	return sockets_wait(timeout, wait_event) ||
		machine_next_turn() <= clock_now();
}

/* ---------- the process ---------- */

/* What this allocates is freed at the end of the next turn */
static void
check_settings(void)
{
	MemoryContext old = MemoryContextSwitchTo(worker->turn);

	settings_audit(true);
	powerloss_note();
	MemoryContextSwitchTo(old);
}

static void
worker_leaves(int code, Datum arg)
{
	machine_exit();
}

static void
end_process(Process *process)
{
	if (launcher_is_present() && process->leave.server_stops &&
		(process->log_rel != NULL || open_relations(process)))
	{
		/* nobody is to wait for this member meanwhile */
		network_hang_up();
		last_snapshot_save(process->tree_rel);
	}
	worker_exit();
}

/*
 * member_worker_main() -- entry point of the raft worker.
 */
void
member_worker_main(Datum arg)
{
	Process		process = {0};

	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	shutdown_handle_sigterm();
	BackgroundWorkerUnblockSignals();
	failure_show_in_status();
	member_connect_worker();

	/* the commit of a truncation must not wait for a standby */
	SetConfigOption("synchronous_commit", "local", PGC_SUSET, PGC_S_OVERRIDE);

	machine_create(TopMemoryContext);
	before_shmem_exit(worker_leaves, (Datum) 0);
	member_shared->worker_procno = pgq_my_procno();
	pgstat_report_appname("pg_quorum raft");
	check_settings();
	last_snapshot_remove();

	for (;;)
	{
		bool		due = wait_for_turn(&process);

		CHECK_FOR_INTERRUPTS();
		if (ConfigReloadPending && !worker->applying)
		{
			ConfigReloadPending = false;
			close_relations(&process);
			ProcessConfigFile(PGC_SIGHUP);
			check_settings();
			machine_reload();
		}
		if (leave_is_done(&process.leave, ShutdownRequestPending))
			end_process(&process);
		if (due)
			run_turn(&process);
		if (naming_survey_is_due())
		{
			close_relations(&process);
			naming_survey();
		}
		scrubber_launch();
		show_in_title(&process);
	}
}
