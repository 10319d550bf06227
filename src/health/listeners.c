/*-------------------------------------------------------------------------
 *
 * listeners.c
 *	  The finding about listeners that let PostgreSQL's queue fill the disk.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/listeners.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "utils/backend_status.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "health/diagnosis.h"
#include "member/volume/notify_queue.h"
#include "member/volume/sizes.h"
#include "util/compat.h"

/* A smaller queue is not worth a finding */
#define LARGE_QUEUE_MB		16

/* Shorter statements and transactions do not hold the queue for long */
#define BUSY_MS				1000

#define MOST_NAMED			10

/*
 * A listener reads the queue only between transactions, and only while its
 * client takes the output.  A procedure of ours appears as idle in its wait.
 */
static bool
cannot_read(const PgBackendStatus *session)
{
	const volatile PGPROC *proc = BackendPidGetProc(session->st_procpid);
	TimestampTz since = session->st_xact_start_timestamp;
	uint32		event = proc != NULL ? proc->wait_event_info : 0;

	if (session->st_state == STATE_IDLE)
		return event == WAIT_EVENT_CLIENT_WRITE ||
			(event & 0xFF000000U) == PG_WAIT_EXTENSION;
	if (since == 0)
		since = session->st_state_start_timestamp;
	return TimestampDifferenceExceeds(since, GetCurrentTimestamp(), BUSY_MS);
}

static List *
find_holders(void)
{
	int			sessions = pgstat_fetch_stat_numbackends();
	List	   *holders = NIL;

	for (int i = 1; i <= sessions; i++)
	{
		PgBackendStatus *session = pgq_backend_status(i);

		if (notify_queue_has_listener(session->st_procpid) &&
			cannot_read(session))
			holders = lappend(holders, session);
	}
	return holders;
}

static const char *
name_holders(List *holders)
{
	int			count = list_length(holders);
	StringInfoData text;

	if (count == 0 || !may_see_clients())
		return "";
	initStringInfo(&text);
	appendStringInfoString(&text, "  Their process ids are");
	for (int i = 0; i < Min(count, MOST_NAMED); i++)
	{
		const PgBackendStatus *session = list_nth(holders, i);
		const char *role = GetUserNameFromId(session->st_userid, true);

		appendStringInfo(&text, "%s %d (role \"%s\", application \"%s\")",
						 i > 0 ? "," : "", session->st_procpid,
						 role != NULL ? role : "", session->st_appname);
	}
	if (count > MOST_NAMED)
		appendStringInfo(&text, ", and %d more", count - MOST_NAMED);
	appendStringInfoChar(&text, '.');
	return text.data;
}

void
examine_listeners(Diagnosis *d)
{
	uint64		megabytes = notify_queue_bytes() >> 20;
	List	   *holders;

	if (megabytes < LARGE_QUEUE_MB)
		return;
	holders = find_holders();
	/* the files of a former holder stay until their room is needed */
	if (holders == NIL && sizes_room().state == ROOM_AMPLE)
		return;
	finding_add(d, "notify-queue", SEVERITY_WARNING,
				"PostgreSQL's queue for NOTIFY takes %llu MB of this member's disk, in \"pg_notify\".  Sessions that have run LISTEN hold it while they stay in a transaction, or their clients do not read.%s  End them with pg_terminate_backend(), and the room comes back.",
				(unsigned long long) megabytes, name_holders(holders));
}
