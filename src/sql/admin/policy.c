/*-------------------------------------------------------------------------
 *
 * policy.c
 *	  SQL functions for the retention and the logins of the cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "libpq/crypt.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"

#include "member/member.h"
#include "member/upkeep/logins.h"
#include "proxy/proxy.h"
#include "settings/prefix_catalog.h"
#include "sql/sql.h"
#include "sql/copy/import.h"
#include "sql/role_prefix.h"
#include "store/read/meta.h"
#include "util/reason.h"

static void
require_superuser(void)
{
	if (!superuser())
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("must be superuser to manage the logins of the cluster")));
}

/* Begin a linearizable read; ERROR unless all members know these commands */
static Relation
begin_change(const char *function)
{
	Relation	store;

	sql_require_writable(function);
	store = sql_begin_import_read(false);
	if (store_read_meta(store)->format < CLUSTER_VERSION_POLICY)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("old_cluster_version"),
				 errmsg("%s() needs cluster version %u", function,
						CLUSTER_VERSION_POLICY),
				 errhint("Upgrade all members first.")));
	return store;
}

/* set_retention(amount) */
SQL_FUNCTION(quorum_set_retention)
{
	Quorum__Retention request = QUORUM__RETENTION__INIT;
	Retention	retention;

	sql_require_argument(fcinfo, 0, "amount");
	request.amount = sql_arg_string(fcinfo, 0);
	if (!policy_parse_retention(request.amount, &retention))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("\"%s\" is not an amount of history", request.amount),
				 errhint("Valid amounts are times of up to a year, such as \"30m\", \"12h\" or \"7d\", numbers such as \"10000 revisions\", and \"all\".")));
	sql_end_read(begin_change("set_retention"));
	(void) sql_execute(sql_command(&request.base));
	PG_RETURN_BOOL(true);
}

/* retention(), as this member has applied it; NULL if none was ever set */
SQL_FUNCTION(quorum_retention)
{
	Relation	store = sql_begin_import_read(true);
	const char *amount = store_read_meta(store)->retention;

	sql_end_read(store);
	if (amount[0] == '\0')
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(cstring_to_text(amount));
}

/* The login that the first argument names; a dropped one if there is none */
static Quorum__Login *
begin_login(FunctionCallInfo fcinfo, const char *function)
{
	Quorum__Login *login = palloc(sizeof(*login));
	Quorum__Login *known;
	Relation	store;

	require_superuser();
	sql_require_argument(fcinfo, 0, "name");
	quorum__login__init(login);
	login->name = NameStr(*PG_GETARG_NAME(0));
	store = begin_change(function);
	known = policy_find_login(policy_read_logins(store), login->name);
	sql_end_read(store);
	return known != NULL ? known : login;
}

static Quorum__Login__Privileges
parse_privileges(const char *word)
{
	for (int level = QUORUM__LOGIN__PRIVILEGES__READER;
		 level <= QUORUM__LOGIN__PRIVILEGES__ADMIN; level++)
	{
		if (strcmp(word, logins_privileges_name(level)) == 0)
			return level;
	}
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized value \"%s\" for privileges", word),
			 errhint("Valid values are \"reader\", \"writer\" and \"admin\".")));
	pg_unreachable();
}

/*
 * A role that is handed over keeps its prefixes, though the drop of an earlier
 * login with its name has reset them in the store.
 */
static void
adopt_prefixes(Quorum__Login *login)
{
	Oid			role = get_role_oid(login->name, true);
	size_t		n = 0;

	for (size_t i = 0; OidIsValid(role) && i < login->n_prefixes; i++)
	{
		Quorum__RolePrefix *prefix = login->prefixes[i];
		Oid			database = get_database_oid(prefix->database, true);

		if (prefix->database[0] != '\0' && !OidIsValid(database))
			continue;
		prefix->origin = PREFIX_SET;
		prefix->prefix = prefix_catalog_get(role, database);
		if (prefix->prefix != NULL)
			login->prefixes[n++] = prefix;
	}
	login->n_prefixes = n;
}

/* login_set(name, privileges, verifier, certificate): NULL changes nothing */
static Datum
login_set(PG_FUNCTION_ARGS)
{
	Quorum__Login *login = begin_login(fcinfo, "login_set");
	bool		is_new = login->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED;
	bool		has_verifier = !PG_ARGISNULL(2);
	bool		certificate = sql_arg_bool(fcinfo, 3);

	logins_require_role(login->name);
	if (is_new)
		adopt_prefixes(login);
	else
		login->n_prefixes = 0;	/* they stay, also if they change meanwhile */
	if (has_verifier ? certificate : is_new && !certificate)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("a login needs either a verifier or a certificate")));
	if (!PG_ARGISNULL(1))
		login->privileges = parse_privileges(sql_arg_string(fcinfo, 1));
	else if (is_new)
		login->privileges = QUORUM__LOGIN__PRIVILEGES__WRITER;
	if (certificate)
		login->verifier = "";
	else if (has_verifier)
	{
		login->verifier = sql_arg_string(fcinfo, 2);
		/* a password must not get into the log */
		if (get_password_type(login->verifier) != PASSWORD_TYPE_SCRAM_SHA_256)
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("verifier must be one of SCRAM-SHA-256")));
	}
	(void) sql_execute(sql_command(&login->base));
	PG_RETURN_BOOL(is_new);
}

PG_FUNCTION_INFO_V1(quorum_login_set);
Datum
quorum_login_set(PG_FUNCTION_ARGS)
{
	return sql_call_with_secret(login_set, fcinfo,
								"SELECT quorum.login_set(...)");
}

/* login_drop(name): false if there was none */
PG_FUNCTION_INFO_V1(quorum_login_drop);
Datum
quorum_login_drop(PG_FUNCTION_ARGS)
{
	Quorum__Login *login = begin_login(fcinfo, "login_drop");

	if (login->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED)
		PG_RETURN_BOOL(false);
	login->privileges = QUORUM__LOGIN__PRIVILEGES__DROPPED;
	login->verifier = "";
	/* a member that misses the drop must not give them to a later role */
	for (size_t i = 0; i < login->n_prefixes; i++)
		login->prefixes[i]->origin = PREFIX_RESET;
	(void) sql_execute(sql_command(&login->base));
	/* at once, or the next login_set() would adopt them from the old role */
	if (login->n_prefixes > 0)
		(void) logins_apply();
	PG_RETURN_BOOL(true);
}

/* logins(): name, privileges, method */
PG_FUNCTION_INFO_V1(quorum_logins);
Datum
quorum_logins(PG_FUNCTION_ARGS)
{
	Relation	store;
	List	   *logins;
	ListCell   *cell;
	SqlRowSink	sink;

	require_superuser();
	store = sql_begin_import_read(true);
	logins = policy_read_logins(store);
	sql_end_read(store);
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	foreach(cell, logins)
	{
		const Quorum__Login *login = lfirst(cell);
		bool		isnull[3] = {0};
		Datum		values[3];

		if (login->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED)
			continue;
		values[0] = CStringGetTextDatum(login->name);
		values[1] = CStringGetTextDatum(logins_privileges_name(login->privileges));
		values[2] = CStringGetTextDatum(login->verifier[0] != '\0' ?
										"password" : "certificate");
		sql_sink_row(&sink, values, isnull);
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}

/* apply_logins(): false if a role does not follow its login */
PG_FUNCTION_INFO_V1(quorum_apply_logins);
Datum
quorum_apply_logins(PG_FUNCTION_ARGS)
{
	require_superuser();
	sql_require_member();
	role_prefix_recheck_at_commit();
	PG_RETURN_BOOL(logins_apply());
}

void
import_policy(List *commands)
{
	Relation	store = sql_begin_import_read(true);
	Quorum__StoreMeta *meta = store_read_meta(store);
	List	   *logins = policy_read_logins(store);
	ListCell   *cell;

	sql_end_read(store);
	foreach(cell, commands)
	{
		Quorum__Command *command = lfirst(cell);

		if (command->op_case == QUORUM__COMMAND__OP_RETENTION)
		{
			if (meta->awaits_contents)
				(void) sql_execute(sql_command(&command->retention->base));
		}
		else if (command->op_case != QUORUM__COMMAND__OP_LOGIN ||
				 policy_find_login(logins, command->login->name) != NULL)
			continue;
		else if (superuser() && meta->format >= policy_version(command))
			(void) sql_execute(sql_command(&command->login->base));
		else if (superuser() && meta->awaits_contents)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("old_cluster_version"),
					 errmsg("restoring login \"%s\" needs cluster version %u",
							command->login->name, policy_version(command)),
					 errhint("Start all members with this version of pg_quorum, and import again.")));
		else
			ereport(WARNING,
					(errmsg("login \"%s\" was not imported",
							command->login->name),
					 errdetail("That takes a superuser, and cluster version %u.",
							   policy_version(command))));
	}
}
