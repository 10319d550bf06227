/*-------------------------------------------------------------------------
 *
 * server.c
 *	  What the code under test needs of PostgreSQL, and of the member.
 *
 * Each process has its own copy of the variables of this file.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/interleave/server.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "member/process/sent_write.h"
#include "util/fault.h"
#include "interleave.h"
#include "member/lineage/search.h"
#include "member/reports/reports.h"
#include "member/shmem/damage.h"
#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "member/state/worker_state.h"
#include "member/world/world.h"

static const int64 no_advance = 0;
static uint32 wait_event;
static PROC_HDR all_procs;
static pg_on_exit_callback at_exit;
static bool terminating;
static ErrorData error;

int			MaxBackends = MAX_PROCESSES;
PROC_HDR   *ProcGlobal = &all_procs;
PGPROC	   *MyProc;
Latch	   *MyLatch;
int			MyProcNumber;
uint32	   *my_wait_event_info = &wait_event;
volatile sig_atomic_t InterruptPending;
volatile sig_atomic_t ProcDiePending;
volatile sig_atomic_t postmaster_possibly_dead;
sigjmp_buf *PG_exception_stack;
ErrorContextCallback *error_context_stack;
MemoryContext CurrentMemoryContext;
MemoryContext CurTransactionContext;
bool		XactReadOnly;
bool		proc_exit_inprogress;
const volatile int64 *clock_advance = &no_advance;
Worker	   *worker;

/* ---------- processes ---------- */

void
server_begin(void)
{
	all_procs.allProcs = calloc(MAX_PROCESSES, sizeof(PGPROC));
	for (int i = 0; i < MAX_PROCESSES; i++)
		all_procs.allProcs[i].procLatch.owner_pid = i;
	shared_shmem_init();
	wakeup_preload();
}

void
server_begin_process(void)
{
	MyProcNumber = me;
	MyProc = &all_procs.allProcs[me];
	MyLatch = &MyProc->procLatch;
#if PG_VERSION_NUM < 170000
	MyProc->pgprocno = me;
#endif
}

/* After a crash, the postmaster ends the processes without their callbacks */
void
server_end_process(void)
{
	proc_exit_inprogress = true;
	if (at_exit != NULL && !crashed)
		at_exit(0, 0);
}

void
before_shmem_exit(pg_on_exit_callback function, Datum arg)
{
	check(at_exit == NULL);
	at_exit = function;
}

void
proc_exit(int code)
{
	server_end_process();
	restart();
}

void
server_signal(bool terminate)
{
	InterruptPending = true;
	terminating |= terminate;
}

void
ProcessInterrupts(void)
{
	InterruptPending = false;
	if (terminating)
		proc_exit(1);
	if (PG_exception_stack != NULL)
		ereport(ERROR, errcode(ERRCODE_QUERY_CANCELED));
}

/* For a worker, the signal stands for an error at the next place that has one */
void
fault_point(const char *name)
{
	if (terminating)
		proc_exit(1);
}

/* ---------- errors ---------- */

int
server_statement(void (*function) (void))
{
	error.sqlerrcode = 0;
	PG_TRY();
	{
		function();
	}
	PG_CATCH();
	{
		check(error.sqlerrcode != 0);
	}
	PG_END_TRY();
	return error.sqlerrcode;
}

void
pg_re_throw(void)
{
	check(PG_exception_stack != NULL);
	siglongjmp(*PG_exception_stack, 1);
}

void
ExceptionalCondition(const char *condition,
#if PG_VERSION_NUM < 160000
					 const char *type,
#endif
					 const char *file, int line)
{
	fail("%s:%d: %s", file, line, condition);
}

bool
errstart(int level, const char *domain)
{
	return level >= ERROR;
}
bool
errstart_cold(int level, const char *domain)
{
	return true;
}
void
errfinish(const char *file, int line, const char *name)
{
	pg_re_throw();
}
int
errcode(int code)
{
	return error.sqlerrcode = code;
}
int
errmsg(const char *format, ...)
{
	return 0;
}
int
errmsg_internal(const char *format, ...)
{
	return 0;
}
int
errdetail(const char *format, ...)
{
	return 0;
}
int
errhint(const char *format, ...)
{
	return 0;
}
int
err_generic_string(int field, const char *text)
{
	return 0;
}
ErrorData *
CopyErrorData(void)
{
	return &error;
}
void
FlushErrorState(void)
{
}
void
ReThrowError(ErrorData *data)
{
	pg_re_throw();
}

/* ---------- memory and locks; palloc() is that of libpgcommon ---------- */

void *
ShmemInitStruct(const char *name, Size size, bool *found)
{
	*found = false;
	return memory_allocate(size);
}

bool
LWLockAcquire(LWLock *lock, LWLockMode mode)
{
	lock_acquire(lock);
	barrier_full();
	return true;
}

void
LWLockRelease(LWLock *lock)
{
	lock_release(lock);
}
void
LWLockInitialize(LWLock *lock, int tranche)
{
}
#if PG_VERSION_NUM >= 190000
int
LWLockNewTrancheId(const char *name)
{
	return 1;
}
#else
int
LWLockNewTrancheId(void)
{
	return 1;
}
void
LWLockRegisterTranche(int tranche, const char *name)
{
}
#endif
void *
MemoryContextAlloc(MemoryContext context, Size n)
{
	return palloc(n);
}

/* Newer releases of libpgcommon have these two */
__attribute__((weak))
Size
add_size(Size a, Size b)
{
	return a + b;
}

__attribute__((weak))
Size
mul_size(Size a, Size b)
{
	return a * b;
}

/* ---------- the rest ---------- */

bool
PostmasterIsAliveInternal(void)
{
	return true;
}
bool
RecoveryInProgress(void)
{
	return false;
}
TimestampTz
GetCurrentTimestamp(void)
{
	return 1;
}
Oid
GetUserId(void)
{
	return 1;
}
uint32
WaitEventExtensionNew(const char *name)
{
	return 1;
}
bool
fault_wanted(const char *name)
{
	return false;
}
void
member_require_preload(void)
{
}
void
sent_write_begin(void)
{
}
void
sent_write_refused(void)
{
}
bool
sent_write_is_interrupted(void)
{
	return false;
}
bool
member_is_quarantined(void)
{
	return false;
}
bool
damage_is_noted(void)
{
	return false;
}
Repair
reports_own_repair(void)
{
	return REPAIR_DENIED;
}
const Relative *
search_best_relative(void)
{
	return NULL;
}
uint64
world_random_number(void)
{
	return 2 + random_below(1 << 30);
}

/* Stands for the functions that the Makefile lists as IGNORED */
uint64
do_nothing(void)
{
	return 0;
}
