/*-------------------------------------------------------------------------
 *
 * loopback.c
 *	  A member's other databases are proxies of their own server.
 *
 * The store is a relation of one database.  A session in another one, such as a
 * test database, reaches it over the server's Unix socket.  That is allowed only
 * with a prefix, so that a copy of a database does not use the original's keys.
 *
 * The connection logs in as the bootstrap superuser, whom pg_hba.conf usually
 * admits for the server's own account.  Each statement then runs as the current
 * role of this session (session.c), so nobody gains a privilege.  What the
 * server checks only at a login is checked here, for the login of this session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/loopback.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "utils/builtins.h"
#include "utils/varlena.h"

#include "member/network/reserve.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "util/reason.h"

bool		proxy_loopback = false;

void
proxy_note_database(const char *database)
{
	if (setting_is_proxy)
		return;
	proxy_client_note_login();
	proxy_loopback = strcmp(database, setting_database) != 0;

	/* now, so that libraries which the session loads commit before the keys */
	if (proxy_loopback)
		proxy_init();
}

static void
require_connect(Oid login)
{
	if (!DatumGetBool(DirectFunctionCall3(has_database_privilege_id_name,
										  ObjectIdGetDatum(login),
										  CStringGetTextDatum(setting_database),
										  CStringGetTextDatum("CONNECT"))))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied for database \"%s\"",
						setting_database),
				 errdetail("The store is in that database, and role \"%s\" does not have the CONNECT privilege.",
						   GetUserNameFromId(login, false))));
}

void
proxy_loopback_admit(void)
{
	Oid			login = GetSessionUserId();

	require_connect(login);
	reserve_check_on_behalf(login);
}

void
proxy_refuse_database(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("wrong_database"),
			 errmsg("pg_quorum does not serve this database"),
			 errdetail("It serves the database \"%s\".", setting_database),
			 errhint("Connect to that database, or change \"pg_quorum.database\" and restart the server.  With \"quorum.prefix\", other databases can use keys, locks and leases.")));
}

static void
add_parameter(StringInfo conninfo, const char *name, const char *value)
{
	appendStringInfo(conninfo, " %s='", name);
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendStringInfoChar(conninfo, '\\');
		appendStringInfoChar(conninfo, *value);
	}
	appendStringInfoChar(conninfo, '\'');
}

char *
proxy_loopback_conninfo(void)
{
	StringInfoData conninfo;
	List	   *folders;

	if (!SplitDirectoriesString(pstrdup(Unix_socket_directories), ',',
								&folders) || folders == NIL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("misconfigured"),
				 errmsg("this database cannot reach the store, because the server has no Unix socket"),
				 errhint("Set \"unix_socket_directories\".")));
	initStringInfo(&conninfo);
	appendStringInfo(&conninfo, "port=%d", PostPortNumber);
	add_parameter(&conninfo, "host", linitial(folders));
	add_parameter(&conninfo, "dbname", setting_database);
	add_parameter(&conninfo, "user",
				  GetUserNameFromId(BOOTSTRAP_SUPERUSERID, false));
	return conninfo.data;
}
