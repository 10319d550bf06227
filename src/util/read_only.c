/*-------------------------------------------------------------------------
 *
 * read_only.c
 *	  Refuses a write in a read-only transaction or on a standby.
 *
 * PreventCommandIfReadOnly() and PreventCommandDuringRecovery() give the same
 * messages.  But only an error that this library raises gets a reason
 * (reason.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/read_only.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"

#include "util/read_only.h"

void
refuse_if_read_only(const char *command)
{
	if (!XactReadOnly)
		return;
	ereport(ERROR,
			(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
			 errmsg("cannot execute %s in a read-only transaction", command)));
}

void
refuse_during_recovery(const char *command)
{
	if (!RecoveryInProgress())
		return;
	ereport(ERROR,
			(errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
			 errmsg("cannot execute %s during recovery", command)));
}
