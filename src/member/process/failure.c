/*-------------------------------------------------------------------------
 *
 * failure.c
 *	  Why a background worker has failed, and waiting for memory.
 *
 * A worker notes the last error that it has logged.  When it ends, it leaves
 * what the others need to know in shared memory.  Nothing here calls palloc().
 *
 * PostgreSQL logs all memory contexts of a process that gets no memory.  So the
 * successor of such a worker does not try again every second.  It waits in
 * silence until the operating system has memory for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/failure.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/mman.h>

#include "postmaster/interrupt.h"
#include "storage/ipc.h"

#include "member/process/failure.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/process/workers.h"

/*
 * A worker waits for so many bytes.  Nobody knows how many it needs, so the
 * number doubles with each failure in a row.
 */
#define WANTED_MIN				((Size) 8 * 1024 * 1024)
#define WANTED_MAX				((Size) 256 * 1024 * 1024)

static emit_log_hook_type previous_hook;
static ClockTime runs_since;
static bool shows_in_status;
static int	last_sqlstate;		/* 0: there was no error */
static char last_message[256];

/*
 * Keep the message of an error, with dots in place of its arguments.  They may
 * be keys or names, and /health shows the text to everybody.
 */
static void
keep_message(const ErrorData *edata)
{
	const char *c = edata->message_id != NULL ? edata->message_id : "";

	last_message[0] = '\0';
	for (; *c != '\0'; c++)
	{
		char		letter[2] = {*c, '\0'};
		const char *part = letter;

		if (*c == '%')
		{
			c += 1 + strspn(c + 1, "0123456789.*$+-hjlz");
			if (*c == '\0')
				break;
			if (*c != '%')
				part = *c == 'm' ? strerror(edata->saved_errno) : "...";
		}
		strlcat(last_message, part, sizeof(last_message));
	}
}

/* emit_log_hook */
static void
note_error(ErrorData *edata)
{
	if (edata->elevel >= ERROR)
	{
		last_sqlstate = edata->sqlerrcode;
		keep_message(edata);
	}
	if (previous_hook != NULL)
		previous_hook(edata);
}

/*
 * The reason stays until the next raft worker publishes its status.  That of a
 * quarantine is more important.
 */
static void
publish_failure(void)
{
	MemberStatus *status = &member_shared->status;
	char		reason[MEMBER_REASON_LEN];

	snprintf(reason, sizeof(reason),
			 "The raft worker has failed: %s (SQLSTATE %s).",
			 last_message, unpack_sql_state(last_sqlstate));
	SpinLockAcquire(&member_shared->mutex);
	if (status->role != MEMBER_QUARANTINED)
	{
		strlcpy(status->reason, reason, sizeof(status->reason));
		status->impaired = true;
	}
	SpinLockRelease(&member_shared->mutex);
}

static void
worker_ends(int code, Datum number)
{
	Size	   *wanted = &member_shared->memory_wanted[DatumGetInt32(number)];

	member_shared->workers_due[DatumGetInt32(number)] = code != 0;
	if (last_sqlstate != ERRCODE_OUT_OF_MEMORY)
		*wanted = 0;
	else if (*wanted == 0 ||
			 clock_exceeds(runs_since, clock_now(), SETTLED_WORKER_MS))
		*wanted = WANTED_MIN;
	else
		*wanted = Min(*wanted * 2, WANTED_MAX);

	if (storage_error_is_damage(last_sqlstate) && !ShutdownRequestPending)
		damage_note_failure(shows_in_status);
	if (shows_in_status && last_sqlstate != 0)
		publish_failure();
}

static bool
has_memory(Size size)
{
	void	   *memory = mmap(NULL, size, PROT_READ | PROT_WRITE,
							  MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (memory == MAP_FAILED)
		return false;
	(void) munmap(memory, size);
	return true;
}

/*
 * failure_watch() -- wait for memory if the previous worker had none, and note
 * the errors of this one.
 *
 * In the end it tries anyway.  It may need less, or the limit may be one that a
 * new process does not inherit.
 */
void
failure_watch(int number)
{
	Size		wanted = member_shared->memory_wanted[number];
	ClockTime	began = clock_now();

	while (wanted > 0 && !has_memory(wanted) &&
		   !clock_exceeds(began, clock_now(), SETTLED_WORKER_MS))
		worker_pause(RETRY_MS);

	runs_since = clock_now();
	previous_hook = emit_log_hook;
	emit_log_hook = note_error;
	before_shmem_exit(worker_ends, Int32GetDatum(number));
}

/*
 * failure_show_in_status() -- see failure.h.
 */
void
failure_show_in_status(void)
{
	shows_in_status = true;
}
