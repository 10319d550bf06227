/*-------------------------------------------------------------------------
 *
 * hooks.c
 *	  The hooks that every session passes: login, planner, utility statements.
 *
 * Most statements have nothing to do with pg_quorum, and must not pay for it.
 * bench/overhead counts the instructions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/hooks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/auth.h"
#include "miscadmin.h"
#include "optimizer/planner.h"
#include "tcop/utility.h"
#include "utils/acl.h"

#include "authority/authority.h"
#include "hooks.h"
#include "member/leases/session_lease.h"
#include "member/trust/client_identity.h"
#include "member/trust/confine.h"
#include "member/trust/peer_certificate.h"
#include "member/trust/peer_role.h"
#include "member/network/reserve.h"
#include "member/logins/logins.h"
#include "member/logins/logins_sessions.h"
#include "member/logins/second_name.h"
#include "member/volume/notify_queue.h"
#include "sql/notify/notify.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "require_leader.h"
#include "settings/set_command.h"
#include "sql/utility/own_schema.h"
#include "sql/utility/role_statements.h"
#include "sql/keys/keys.h"
#include "sql/planner/read_once.h"
#include "sql/planner/system_columns.h"
#include "sql/role_prefix.h"
#include "sql/sql.h"
#include "storage/storage.h"
#include "sql/commit/guarded.h"
#include "sql/commit/pending.h"
#include "vacate.h"

#include "util/compat.h"

#define UTILITY_PARAMETERS \
	PlannedStmt *pstmt, const char *query, bool read_only_tree, \
	ProcessUtilityContext context, ParamListInfo params, \
	QueryEnvironment *env, DestReceiver *dest, QueryCompletion *qc
#define UTILITY_ARGUMENTS \
	pstmt, query, read_only_tree, context, params, env, dest, qc

static ClientAuthentication_hook_type next_authentication;
static planner_hook_type next_planner;
static ProcessUtility_hook_type next_utility;

/* Enter a session with a certificate in the table of clients, but no member */
static void
count_client(const Port *port)
{
	Oid			role;
	KnownClient client;

	if (!port->peer_cert_valid)
		return;
	role = get_role_oid(port->user_name, true);
	if (peer_role_is_granted(role) && !superuser_arg(role))
		return;
	client = client_of_session(port);
	(void) clients_enter(&client);
}

/* Called when a client has been authenticated, or has failed to be */
static void
client_authentication(Port *port, int status)
{
	if (next_authentication != NULL)
		next_authentication(port, status);
	if (status != STATUS_OK)
		return;
	second_name_enter(port);
	authority_check_login(port);
	peer_certificate_check_login(port);
	confine_login(port);
	vacate_check_login(port);
	if (!proxy_is_on())
	{
		logins_sessions_enter(port, logins_privileges_of(port->user_name));
		reserve_check_login(port, proxy_caller_at_login());
		require_leader_check_login(port);
		count_client(port);
	}
	proxy_note_database(port->database_name);
}

static PlannedStmt *
plan_query(Query *query, const char *text, int options, ParamListInfo params
		   PGQ_SINCE_19(struct ExplainState *es))
{
	PlannedStmt *statement;
	bool		reads_ahead;

	if (!read_once_in_conditions(query))
		return next_planner(query, text, options, params PGQ_SINCE_19(es));
	/* the planner destroys the query, so ask first */
	reads_ahead = proxy_is_on() && keys_may_read_ahead(query);
	statement = next_planner(query, text, options, params PGQ_SINCE_19(es));
	if (reads_ahead)
		keys_add_read_ahead(statement, options);
	keys_prepare_repeat(statement);
	return statement;
}

static pg_noinline void
run_set(UTILITY_PARAMETERS)
{
	pstmt = set_command_respell(pstmt);
	next_utility(UTILITY_ARGUMENTS);
}

static pg_noinline void
run_alter_set(UTILITY_PARAMETERS)
{
	bool		sets_local_prefix;

	pstmt = set_command_respell(pstmt);
	sets_local_prefix = role_prefix_note_set(pstmt->utilityStmt);
	next_utility(UTILITY_ARGUMENTS);
	if (sets_local_prefix)
		role_prefix_warn_local();
}

static pg_noinline void
run_create_schema(UTILITY_PARAMETERS)
{
	pstmt = own_schema_excuse(pstmt);
	next_utility(UTILITY_ARGUMENTS);
}

static pg_noinline void
run_listen(UTILITY_PARAMETERS)
{
	notify_queue_note_listener();
	notify_listen(((ListenStmt *) pstmt->utilityStmt)->conditionname);
	next_utility(UTILITY_ARGUMENTS);
}

/*
 * The next three functions read a statement before it runs, since it may free
 * its own tree.
 */
static pg_noinline void
run_unlisten(UTILITY_PARAMETERS)
{
	char	   *channel = ((UnlistenStmt *) pstmt->utilityStmt)->conditionname;

	if (channel != NULL)
		channel = pstrdup(channel);
	next_utility(UTILITY_ARGUMENTS);
	notify_unlisten(channel);
}

/* Connection poolers reset a session with DISCARD ALL */
static pg_noinline void
run_discard(UTILITY_PARAMETERS)
{
	DiscardMode target = ((DiscardStmt *) pstmt->utilityStmt)->target;

	next_utility(UTILITY_ARGUMENTS);
	if (target != DISCARD_ALL)
		return;
	if (proxy_is_on())
		proxy_discard_all();
	else
		(void) member_end_session_lease();
	notify_unlisten(NULL);
	pending_forget_revision();
}

/* Any statement that may concern our tables or the store's database */
static pg_noinline void
run_checked(UTILITY_PARAMETERS)
{
	Node	   *statement = pstmt->utilityStmt;
	bool		publishes_all = IsA(statement, CreatePublicationStmt) &&
		((CreatePublicationStmt *) statement)->for_all_tables;
	RangeVar   *constrained = keys_constrained_by(statement);
	bool		renames_database;

	pstmt = sql_check_table_locks(pstmt);
	storage_check_ddl(statement);
	keys_check_ddl(statement);
	role_prefix_note_other(statement);
	renames_database = vacate_for(statement,
								  context == PROCESS_UTILITY_TOPLEVEL);
	next_utility(UTILITY_ARGUMENTS);
	if (constrained != NULL)
		keys_refuse_constraints(constrained);
	if (renames_database)
		vacate_warn_of_rename();
	if (publishes_all)
		sql_note_publication();
}

/* Any statement that may change a role or its access */
static pg_noinline void
run_on_roles(UTILITY_PARAMETERS)
{
	RoleStatement roles = role_statement_read(pstmt->utilityStmt);

	run_checked(UTILITY_ARGUMENTS);
	role_statement_finish(&roles);
}

/* Each case is one tail call, so that no statement pays for a stack frame */
static void
process_utility(UTILITY_PARAMETERS)
{
	switch (nodeTag(pstmt->utilityStmt))
	{
		case T_AlterDatabaseSetStmt:
		case T_AlterRoleSetStmt:
		case T_AlterSystemStmt:
			run_alter_set(UTILITY_ARGUMENTS);
			break;
		case T_VariableSetStmt:
			run_set(UTILITY_ARGUMENTS);
			break;
		case T_AlterRoleStmt:
		case T_CommentStmt:
		case T_CreateRoleStmt:
		case T_DropRoleStmt:
		case T_GrantRoleStmt:
		case T_RenameStmt:
			run_on_roles(UTILITY_ARGUMENTS);
			break;
		case T_CreateSchemaStmt:
			run_create_schema(UTILITY_ARGUMENTS);
			break;
		case T_ListenStmt:
			run_listen(UTILITY_ARGUMENTS);
			break;
		case T_UnlistenStmt:
			run_unlisten(UTILITY_ARGUMENTS);
			break;
		case T_DiscardStmt:
			run_discard(UTILITY_ARGUMENTS);
			break;
		case T_CallStmt:
		case T_ClosePortalStmt:
		case T_DeallocateStmt:
		case T_ExecuteStmt:
		case T_FetchStmt:
		case T_NotifyStmt:
		case T_TransactionStmt:
		case T_VariableShowStmt:
			/* so short that even checks which find nothing would count */
			next_utility(UTILITY_ARGUMENTS);
			break;
		default:
			run_checked(UTILITY_ARGUMENTS);
			break;
	}
}

void
hooks_install(void)
{
	next_authentication = ClientAuthentication_hook;
	ClientAuthentication_hook = client_authentication;
	next_planner = planner_hook ? planner_hook : standard_planner;
	planner_hook = plan_query;
	next_utility = ProcessUtility_hook ? ProcessUtility_hook :
		standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
	sql_install_keys_hook();
	system_columns_install_hook();
	sql_install_count_hook();
	snapshot_install_hook(guarded_find_changes);
}
