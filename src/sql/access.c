/*-------------------------------------------------------------------------
 *
 * access.c
 *	  How the SQL functions reach the member and the store.
 * The SQL functions call these functions to check their preconditions, to open
 * the store for a read, and to execute a command through the member.
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/access.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "commands/dbcommands.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "member/leases/session_locks.h"
#include "member/member.h"
#include "member/process/proxy_mark.h"
#include "member/process/session.h"
#include "proxy/proxy.h"
#include "transaction/reads.h"
#include "settings/audit.h"
#include "settings/settings.h"
#include "sql.h"
#include "sql/role_prefix.h"
#include "storage/open.h"
#include "store/command.h"
#include "store/leases/leased_batch.h"
#include "store/read/meta.h"
#include "util/read_only.h"
#include "util/reason.h"

/*
 * ERROR unless the library is preloaded and serves this database, and in a
 * parallel worker.
 *
 * The extension can be created in any database, but the member serves only the
 * database that pg_quorum.database names.  In any other database, writes would
 * go to the served database's store, and reads would look at a relation that
 * was never filled.
 *
 * A database cannot be renamed while sessions are connected to it, so one
 * check for each session is enough.
 */
static void
sql_require_database(void)
{
	static bool checked = false;
	char	   *name;

	if (likely(checked))
		return;

	session_refuse_parallel_worker();
	/* first, since the hints of the other errors lead to a cluster of one */
	if (!setting_is_proxy)
		proxy_mark_refuse();
	member_require_preload();
	name = get_database_name(MyDatabaseId);
	if (name == NULL || strcmp(name, setting_database) != 0)
		proxy_refuse_database();
	pfree(name);
	checked = true;
}

/*
 * sql_require_member() -- see sql.h.
 */
void
sql_require_member(void)
{
	if (!setting_is_proxy)
		sql_require_database();
	proxy_refuse();
}

/*
 * sql_require_local_write() -- see sql.h.
 */
void
sql_require_local_write(const char *function)
{
	if (!proxy_is_on())
		sql_require_database();
	settings_require_right();
	if (unlikely(XactReadOnly || RecoveryInProgress()))
	{
		char		command[NAMEDATALEN + 16];

		snprintf(command, sizeof(command), "quorum.%s()", function);
		refuse_during_recovery(command);
		refuse_if_read_only(command);
	}
}

/*
 * sql_require_writable() -- see sql.h.
 */
void
sql_require_writable(const char *function)
{
	proxy_refuse();
	sql_require_local_write(function);
	role_prefix_require(false);
}

/* Is this a superuser on the member's own machine, as the command is? */
static bool
is_operator(void)
{
	return MyProcPort != NULL &&
		MyProcPort->raddr.addr.ss_family == AF_UNIX && superuser() &&
		!proxy_is_client();
}

/*
 * Before a read that asks no quorum: wait while the member starts, and refuse
 * those who would otherwise read an old state for ever.  The operator can
 * always read, to save the data.
 */
static void
require_own_state(void)
{
	member_await_start();
	if (unlikely(member_is_quarantined()) && proxy_is_client())
		member_refuse_quarantined();
	if (likely(!member_is_outside()) || is_operator())
		return;
	member_refuse_quarantined();
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errreason("joining"),
			 errmsg("this instance has not rejoined its cluster yet"),
			 errhint("Use another member meanwhile.")));
}

/*
 * sql_begin_import_read() -- see sql.h.
 *
 * A standby replicates the PostgreSQL instance, but is not a member of the
 * cluster.  It cannot run a read barrier, so it serves only serializable
 * reads.
 */
Relation
sql_begin_import_read(bool serializable)
{
	sql_require_member();
	settings_require_right();
	if (!serializable)
	{
		if (unlikely(RecoveryInProgress()))
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("standby"),
					 errmsg("linearizable reads are not possible on a standby"),
					 errdetail("A standby is not a member of the cluster."),
					 errhint("To read the state this standby has, pass serializable => true to a function, or for quorum.keys and the views set \"pg_quorum.keys_consistency\" to \"serializable\".")));
		member_read_barrier(-1);
	}
	else if (IsUnderPostmaster && !RecoveryInProgress())
		require_own_state();
	role_prefix_require(serializable);
	return member_open_store();
}

static Relation
require_contents(Relation store)
{
	if (unlikely(member_awaits_contents(store) || member_awaits_copy(store)))
		sql_raise(STORE_NOT_LOADED, 0, 0);
	if (member_awaits_second(store) && !is_operator())
		sql_raise(STORE_AWAITS_SECOND, 0, 0);
	return store;
}

void
sql_require_contents(void)
{
	if (unlikely(member_published_revision() <= 1))
		sql_end_read(require_contents(member_open_store()));
}

Relation
sql_begin_read(bool serializable)
{
	return require_contents(sql_begin_import_read(serializable));
}

/*
 * sql_begin_bounded_read() -- see sql.h.
 *
 * The age of the state comes from shared memory, so this read waits only while
 * the member starts.
 */
Relation
sql_begin_bounded_read(bool serializable, int64 max_staleness)
{
	int64		age;

	if (max_staleness < 0)
		return sql_begin_read(serializable);

	sql_require_member();
	settings_require_right();
	if (unlikely(RecoveryInProgress()))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("standby"),
				 errmsg("reads of bounded staleness are not possible on a standby"),
				 errdetail("A standby is not a member of the cluster."),
				 errhint("Pass serializable => true to read the state this standby has.")));
	require_own_state();
	age = member_staleness();
	if (age > max_staleness)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("too_stale"),
				 errmsg("this member's state may be older than max_staleness"),
				 age == PG_INT64_MAX ?
				 errdetail("This member has not heard from a leader that has a quorum.") :
				 errdetail("It is known to contain what was committed until %lld ms ago.",
						   (long long) (age / 1000)),
				 errhint("Leave max_staleness out for a read that asks the quorum, or pass serializable => true for this member's state however old it is.")));
	role_prefix_require(true);
	return require_contents(member_open_store());
}

void
sql_end_read(Relation store)
{
	relation_close(store, AccessShareLock);
}

static void
note_own_revisions(const Quorum__Command *command, int64 last)
{
	int			n = command->op_case == QUORUM__COMMAND__OP_LEASED_BATCH ?
		leased_batch_size(command->leased_batch) : 1;

	while (n-- > 0)
		reads_note_own(last - n);
}

/*
 * sql_try_execute() -- see sql.h.
 *
 * STORE_USER_EMPTY means that authentication is on but the command named no
 * caller.  The command is then sent once more, with its caller.
 */
Quorum__Result *
sql_try_execute(Quorum__Command *command)
{
	Quorum__Result *result;
	StoreError	error;

	error = store_validate(command, setting_max_request_bytes,
						   setting_max_txn_ops);
	if (unlikely(error != STORE_OK))
		sql_raise(error, 0, 0);
	session_locks_check();
	sql_name_caller(command);
	result = member_execute(command);
	if (unlikely(result->error == STORE_USER_EMPTY) &&
		sql_name_caller_now(command))
		result = member_execute(command);
	if (reads_in_use() && result->changed)
		note_own_revisions(command, result->revision);
	return result;
}

Quorum__Result *
sql_execute(Quorum__Command *command)
{
	Quorum__Result *result = sql_try_execute(command);

	if (unlikely(result->error != STORE_OK))
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);
	return result;
}

Relation
sql_open_store_if_any(bool nowait)
{
	Relation	store = nowait ?
		storage_open(STORAGE_TREE, AccessShareLock, true) :
		member_open_store_if_any();

	/* without a store nobody's rights are checked */
	bool		does_without = damage_is_noted() && (nowait || superuser());

	if (store == NULL ||
		((!does_without || member_store_is_readable(store)) &&
		 store_is_formatted(store)))
		return store;
	sql_end_read(store);
	return NULL;
}

Quorum__Command *
sql_command(ProtobufCMessage *request)
{
	const ProtobufCFieldDescriptor *field = quorum__command__descriptor.fields;
	Quorum__Command *command = palloc(sizeof(Quorum__Command));

	while (field->descriptor != request->descriptor)
		field++;
	quorum__command__init(command);
	command->op_case = field->id;
	*(ProtobufCMessage **) ((char *) command + field->offset) = request;
	return command;
}
