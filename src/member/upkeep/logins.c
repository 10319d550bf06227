/*-------------------------------------------------------------------------
 *
 * logins.c
 *	  Makes the PostgreSQL roles of this instance follow the cluster's logins.
 *
 * The raft worker must not wait for locks on catalogs.  So it starts a worker
 * when the logins have changed, and after each of its own starts.  It starts
 * another one if that has not come to its end.  The postmaster could do that,
 * but would go on when the store or its database is gone.
 *
 * Whoever can act as a member can write any login.  That must give no access to
 * an instance which has not asked for it, nor to a role which is not meant.  So
 * nothing happens unless the role quorum_managed exists, and of the existing
 * roles only its direct members are changed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/logins.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "commands/user.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "tcop/tcopprot.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "member/shared/open_store.h"
#include "member/shared/shared.h"
#include "member/shared/timeouts.h"
#include "member/shared/worker_state.h"
#include "member/shared/workers.h"
#include "member/shared/world.h"
#include "member/upkeep/logins.h"

#define MANAGED_ROLE		"quorum_managed"

/* pg_hba.conf asks the members of this role for a certificate */
#define CERTIFICATE_ROLE	"quorum_certificate"

typedef void (*LoginStep) (const Quorum__Login *login);

const char *
logins_privileges_name(Quorum__Login__Privileges privileges)
{
	static const char *const names[] = {NULL, "reader", "writer", "admin"};

	return names[privileges];
}

static bool
is_direct_member(Oid role, const char *group)
{
	CatCList   *grants = SearchSysCacheList2(AUTHMEMMEMROLE,
											 ObjectIdGetDatum(role),
											 ObjectIdGetDatum(get_role_oid(group, false)));
	bool		found = grants->n_members > 0;

	ReleaseSysCacheList(grants);
	return found;
}

void
logins_require_role(const char *name)
{
	Oid			role = get_role_oid(name, true);

	if (!OidIsValid(get_role_oid(MANAGED_ROLE, true)))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("this member takes no roles from its cluster"),
				 errhint("Run \"pg_quorum restart\", or create the roles \"%s\" and \"%s\".",
						 MANAGED_ROLE, CERTIFICATE_ROLE)));
	if (strncmp(name, "pg_", 3) == 0 || strncmp(name, "quorum_", 7) == 0 ||
		strcmp(name, "public") == 0 || strcmp(name, "none") == 0)
		ereport(ERROR,
				(errcode(ERRCODE_RESERVED_NAME),
				 errmsg("role name \"%s\" is reserved", name)));
	if (OidIsValid(role) && superuser_arg(role))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("role \"%s\" is a superuser", name)));
	if (OidIsValid(role) && !is_direct_member(role, MANAGED_ROLE))
		ereport(ERROR,
				(errcode(ERRCODE_DUPLICATE_OBJECT),
				 errmsg("role \"%s\" was made by hand on this member", name),
				 errhint("To hand it over to the cluster, run GRANT %s TO %s on each member that has it.",
						 MANAGED_ROLE, quote_identifier(name))));
}

static void
execute(const char *sql)
{
	if (SPI_connect() != SPI_OK_CONNECT || SPI_execute(sql, false, 0) < 0)
		elog(ERROR, "could not change a role");
	SPI_finish();
}

static void
set_member(const char *name, const char *group, bool wanted)
{
	if (is_direct_member(get_role_oid(name, false), group) != wanted)
		execute(psprintf("%s %s %s %s", wanted ? "GRANT" : "REVOKE", group,
						 wanted ? "TO" : "FROM", quote_identifier(name)));
}

/* Not as SQL, whose text logs and statistics could keep */
static void
set_password(const Quorum__Login *login)
{
	AlterRoleStmt *statement = makeNode(AlterRoleStmt);
	bool		can_login = login->privileges !=
		QUORUM__LOGIN__PRIVILEGES__DROPPED;
	Node	   *password = login->verifier[0] == '\0' ? NULL :
		(Node *) makeString(login->verifier);

	statement->role = makeNode(RoleSpec);
	statement->role->roletype = ROLESPEC_CSTRING;
	statement->role->rolename = login->name;
	statement->role->location = -1;
	statement->action = 1;
	statement->options =
		list_make2(makeDefElem("password", password, -1),
				   makeDefElem("canlogin", (Node *) makeBoolean(can_login), -1));
	(void) AlterRole(NULL, statement);
	CommandCounterIncrement();
}

/* For a dropped login this shuts the role out, in case it cannot be dropped. */
static void
set_role(const Quorum__Login *login)
{
	logins_require_role(login->name);
	if (!OidIsValid(get_role_oid(login->name, true)))
		execute(psprintf("CREATE ROLE %s IN ROLE " MANAGED_ROLE,
						 quote_identifier(login->name)));
	set_password(login);
	for (int level = QUORUM__LOGIN__PRIVILEGES__READER;
		 level <= QUORUM__LOGIN__PRIVILEGES__ADMIN; level++)
		set_member(login->name,
				   psprintf("quorum_%s", logins_privileges_name(level)),
				   level == (int) login->privileges);
	set_member(login->name, CERTIFICATE_ROLE, login->verifier[0] == '\0');
}

static void
drop_role(const Quorum__Login *login)
{
	execute(psprintf("SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity WHERE usename OPERATOR(pg_catalog.=) %s",
					 quote_literal_cstr(login->name)));
	execute(psprintf("DROP ROLE %s", quote_identifier(login->name)));
}

/* Take a step in a subtransaction; false if it has failed */
static bool
attempt(LoginStep step, const Quorum__Login *login)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	ErrorData  *volatile error = NULL;

	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		step(login);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		RollbackAndReleaseCurrentSubTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	if (error == NULL)
		return true;
	if (error->sqlerrcode == ERRCODE_QUERY_CANCELED)
		ReThrowError(error);
	ereport(WARNING,
			(errcode(error->sqlerrcode),
			 errmsg("role \"%s\" does not follow the cluster: %s",
					login->name, error->message),
			 error->hint != NULL ? errhint("%s", error->hint) : 0));
	return false;
}

static bool
apply_login(const Quorum__Login *login)
{
	Oid			role = get_role_oid(login->name, true);

	if (login->privileges != QUORUM__LOGIN__PRIVILEGES__DROPPED)
		return attempt(set_role, login);
	/* the name is free again for a role that is made by hand */
	if (!OidIsValid(role) || !is_direct_member(role, MANAGED_ROLE))
		return true;
	return attempt(set_role, login) && attempt(drop_role, login);
}

bool
logins_apply(void)
{
	Oid			managed = get_role_oid(MANAGED_ROLE, true);
	bool		complete = true;
	Relation	store;
	List	   *logins;
	ListCell   *cell;

	if (!OidIsValid(managed))
		return false;
	/* one at a time, so that the last one has the newest logins */
	LockSharedObject(AuthIdRelationId, managed, 0, ShareUpdateExclusiveLock);
	store = member_open_store();
	logins = policy_read_logins(store);
	relation_close(store, AccessShareLock);
	foreach(cell, logins)
		complete &= apply_login(lfirst(cell));
	return complete;
}

void
member_logins_main(Datum arg)
{
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	worker_connect();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	(void) logins_apply();
	PopActiveSnapshot();
	CommitTransactionCommand();
	gauge_set(&member_shared->logins_done, DatumGetUInt32(arg));
	proc_exit(0);
}

void
logins_tick(void)
{
	static uint64 begun_index = 0;
	static ClockTime begun_at = 0;
	static uint32 run = 0;
	static BackgroundWorkerHandle *handle = NULL;
	static ClockTime logged_at = 0;
	uint64		index = store_meta(worker->store)->logins_index;
	BackgroundWorker task = {0};
	MemoryContext old_context;
	pid_t		pid;

	if (index == 0)
		return;
	if (index == begun_index &&
		(gauge_get(&member_shared->logins_done) == run ||
		 !clock_exceeds(begun_at, clock_now(), RECHECK_MS)))
		return;
	if (handle != NULL)
	{
		if (GetBackgroundWorkerPid(handle, &pid) != BGWH_STOPPED)
			return;
		pfree(handle);
		handle = NULL;
	}
	/* a number that no worker of an earlier raft worker has */
	run = (uint32) world_random_number() | 1;
	task.bgw_main_arg = UInt32GetDatum(run);
	task.bgw_flags = BGWORKER_SHMEM_ACCESS |
		BGWORKER_BACKEND_DATABASE_CONNECTION;
	task.bgw_start_time = BgWorkerStart_RecoveryFinished;
	task.bgw_restart_time = BGW_NEVER_RESTART;
	strlcpy(task.bgw_library_name, "pg_quorum", sizeof(task.bgw_library_name));
	strlcpy(task.bgw_function_name, "member_logins_main",
			sizeof(task.bgw_function_name));
	strlcpy(task.bgw_name, "pg_quorum logins", sizeof(task.bgw_name));
	strlcpy(task.bgw_type, "pg_quorum logins", sizeof(task.bgw_type));
	old_context = MemoryContextSwitchTo(TopMemoryContext);
	if (RegisterDynamicBackgroundWorker(&task, &handle))
	{
		begun_index = index;
		begun_at = clock_now();
	}
	else if (worker_may_log(&logged_at))
		ereport(LOG,
				(errmsg("could not start a worker to update the roles"),
				 errhint("Set max_worker_processes higher.")));
	MemoryContextSwitchTo(old_context);
}
