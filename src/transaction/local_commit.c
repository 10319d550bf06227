/*-------------------------------------------------------------------------
 *
 * local_commit.c
 *	  Keeps the rows of a transaction in step with its keys.
 *
 * With commit_mode on_commit, the cluster executes the writes before the local
 * commit.  From before they are sent, the transaction holds a lock that blocks
 * nobody.  PostgreSQL releases it when the rows are visible.  So whoever has read
 * an event need only wait for the present holders, and later ones cannot starve
 * it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/local_commit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_extension.h"
#include "commands/tablecmds.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "storage/predicate.h"
#include "storage/proc.h"
#include "utils/guc.h"

#include "local_commit.h"
#include "transaction/open_commits.h"
#include "transaction/snapshot.h"
#include "util/fault.h"

/* No extension has this OID.  The tag is the same in all databases. */
static LOCKTAG
commit_tag(void)
{
	LOCKTAG		tag;

	SET_LOCKTAG_OBJECT(tag, InvalidOid, ExtensionRelationId, InvalidOid, 0);
	return tag;
}

void
local_commit_begin(void)
{
	LOCKTAG		tag = commit_tag();

	/* its keys may tell of the rows that it has read */
	if (snapshot_serializes_tables())
		(void) GetTopTransactionId();
	if (!TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return;					/* it has changed no rows */
	(void) LockAcquire(&tag, RowExclusiveLock, false, false);
	open_commit_begin();
	/* with the lock, so that a later conflict has something to wait for */
	serializable_check_write();
	FAULT_POINT("keys_checked");

	/* the keys will survive a crash, whatever synchronous_commit says */
	ForceSyncCommit();
}

/* The watcher has asked for no lock, so its lock_timeout must not end it */
void
local_commit_await(void)
{
	int			nest_level = 0;

	if (LockTimeout != 0)
	{
		nest_level = NewGUCNestLevel();
		(void) set_config_option("lock_timeout", "0", PGC_USERSET,
								 PGC_S_SESSION, GUC_ACTION_SAVE, true, 0,
								 false);
	}
	WaitForLockers(commit_tag(), ShareLock, false);
	if (nest_level != 0)
		AtEOXact_GUC(true, nest_level);
}

void
local_commit_check(void)
{
	PreCommit_on_commit_actions();
	PreCommit_CheckForSerializationFailure();
}
