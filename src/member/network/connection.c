/*-------------------------------------------------------------------------
 *
 * connection.c
 *	  libpq's parameters for a connection to another member.
 *
 * The members' records say where a member is.  How this instance logs in there
 * is decided by its own configuration alone: by pg_quorum.peer_conninfo, or if
 * that is empty by the conninfos in pg_quorum.initial_cluster.  libpq's
 * environment variables have no effect.
 *
 * A password is used only for the addresses that the configuration names.
 * Other addresses may have been set by somebody who has a server there.  That
 * server could ask for the password in clear text.  It could also pass the
 * messages of a SCRAM authentication on to another member, and so log in there
 * as this one.  Only channel_binding=require prevents both.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/connection.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq-fe.h"

#include "address/address.h"
#include "member/network/connection.h"
#include "member/trust/peer_role.h"
#include "member/state/initial.h"
#include "address/conninfo.h"
#include "settings/settings.h"

/* The maximum number of options that are taken from the configuration */
#define MAX_LOGIN_OPTIONS		48

/*
 * peers_connection_add() -- add a parameter.  The strings are not copied.
 */
static void
peers_connection_add(PeerConnection *params, const char *keyword,
					 const char *value)
{
	params->keywords[params->n] = keyword;
	params->values[params->n++] = value;
}

/*
 * Remove the environment variables that libpq would use for options that are
 * not set.  They were meant for programs that were started with the server.
 */
static void
forget_environment(void)
{
	static bool done = false;
	PQconninfoOption *options;
	PQconninfoOption *o;

	if (done)
		return;
	options = PQconninfoParse("", NULL);
	for (o = options; o != NULL && o->keyword != NULL; o++)
		if (o->envvar != NULL)
			(void) unsetenv(o->envvar);
	PQconninfoFree(options);
	done = options != NULL;
}

/*
 * The conninfo that says how to log in to a member.
 *
 * Members that joined later are not in pg_quorum.initial_cluster.  For them,
 * this is what the setting says for this member itself.
 */
static const char *
login_for(const char *member)
{
	const char *login = "";
	ListCell   *lc;

	if (setting_peer_conninfo[0] != '\0')
		return setting_peer_conninfo;
	foreach(lc, initial_conninfos())
	{
		const Quorum__Member *initial = lfirst(lc);

		if (strcmp(initial->name, member) == 0)
			return initial->conninfo;
		if (strcmp(initial->name, setting_member_name) == 0)
			login = initial->conninfo;
	}
	return login;
}

/*
 * Do these lists, which have the form of libpq's options host and port, contain
 * this host and port?
 */
static bool
lists_contain(const char *hosts, const char *ports, const char *host,
			  const char *port)
{
	List	   *numbers = conninfo_items(ports);
	int			n = list_length(numbers);
	ListCell   *lc;

	foreach(lc, conninfo_items(hosts))
	{
		int			i = n > 1 ? foreach_current_index(lc) : 0;
		const char *its = i < n ? list_nth(numbers, i) : "";

		if (strcmp(lfirst(lc), host) == 0 &&
			strcmp(its[0] != '\0' ? its : DEF_PGPORT_STR, port) == 0)
			return true;
	}
	return false;
}

static const char *
or_empty(const char *value)
{
	return value != NULL ? value : "";
}

/*
 * Does this instance's configuration name this address?
 *
 * It can do so in pg_quorum.initial_cluster, and with the options host and port
 * of pg_quorum.peer_conninfo.  hosts and ports are the latter.
 */
static bool
is_configured(const Address *address, const char *hosts, const char *ports)
{
	const char *port = address->port != NULL ? address->port : DEF_PGPORT_STR;
	ListCell   *lc;
	ListCell   *part;

	if (address->host != NULL && address->hostaddr == NULL &&
		lists_contain(hosts, ports, address->host, port))
		return true;
	foreach(lc, initial_conninfos())
	{
		const Quorum__Member *initial = lfirst(lc);

		foreach(part, conninfo_split(initial->conninfo))
		{
			Address		known;

			if (initial->conninfo[0] != '\0' &&
				address_read(lfirst(part), &known) &&
				strcmp(or_empty(known.host), or_empty(address->host)) == 0 &&
				strcmp(or_empty(known.hostaddr),
					   or_empty(address->hostaddr)) == 0 &&
				strcmp(known.port != NULL ? known.port : DEF_PGPORT_STR,
					   port) == 0)
				return true;
		}
	}
	return false;
}

/*
 * Is this option of a login not used?  Some are parts of the address, others
 * are set by peers_connection().
 */
static bool
is_ignored(const char *keyword, bool withheld)
{
	static const char *const ignored[] = {
		"host", "hostaddr", "port", "sslmode", "options", "application_name"
	};
	static const char *const secret[] = {"password", "passfile", "service"};
	size_t		i;

	for (i = 0; i < lengthof(ignored); i++)
		if (strcmp(keyword, ignored[i]) == 0)
			return true;
	for (i = 0; withheld && i < lengthof(secret); i++)
		if (strcmp(keyword, secret[i]) == 0)
			return true;
	return false;
}

/*
 * Add the options of a login.  configured: does the configuration name the
 * address for which it is used?
 */
static void
add_login(PeerConnection *params, const PQconninfoOption *login,
		  bool configured)
{
	const PQconninfoOption *o;

	params->withheld = !configured &&
		strcmp(or_empty(conninfo_value(login, "channel_binding")),
			   "require") != 0;
	for (o = login; o->keyword != NULL && params->n < MAX_LOGIN_OPTIONS; o++)
	{
		if (!is_ignored(o->keyword, params->withheld))
			peers_connection_add(params, o->keyword, o->val);
	}
	/* otherwise libpq would read the password file in the home directory */
	if (params->withheld)
		peers_connection_add(params, "passfile", "/dev/null/none");
	if (conninfo_value(login, "dbname") == NULL)
		peers_connection_add(params, "dbname", setting_database);
}

/*
 * Is the whole address configured?  It may consist of several URLs.
 */
static bool
all_configured(const char *conninfo, const PQconninfoOption *login)
{
	ListCell   *lc;

	foreach(lc, conninfo_split(conninfo))
	{
		Address		address;

		if (!address_read(lfirst(lc), &address) ||
			!is_configured(&address, conninfo_value(login, "host"),
						   conninfo_value(login, "port")))
			return false;
	}
	return true;
}

/* Complete the address that was read from URLs: all of them are tried */
static void
take_urls(Address *address, const char *urls)
{
	PQconninfoOption *lists = conninfo_parse(urls);

	if (lists != NULL)
	{
		address->host = conninfo_value(lists, "host");
		address->port = conninfo_value(lists, "port");
	}
	if (address->sslmode != NULL && !setting_peer_verify_server)
		address->sslmode = pstrdup("require");
}

/*
 * Add the address of the member.  The sslmode is that of the address or that of
 * the login, whichever is stricter, so that nobody can turn off TLS by changing
 * the address.
 */
static void
add_address(PeerConnection *params, const Address *address, const char *sslmode)
{
	if (address->host != NULL)
		peers_connection_add(params, "host", address->host);
	if (address->hostaddr != NULL)
		peers_connection_add(params, "hostaddr", address->hostaddr);
	if (address->port != NULL)
		peers_connection_add(params, "port", address->port);
	if (conninfo_sslmode_rank(address->sslmode) >
		conninfo_sslmode_rank(sslmode))
		sslmode = address->sslmode;
	if (sslmode != NULL)
		peers_connection_add(params, "sslmode", sslmode);
}

/*
 * peers_connection() -- make the parameters for a connection to another
 * member.
 *
 * conninfo is the address in the member's record.  Other options that it may
 * contain are ignored.  Returns false if there can be no connection, and sets
 * params->problem.  May be called by any process that makes no other
 * connections with libpq.
 */
bool
peers_connection(const char *member, const char *conninfo,
				 PeerConnection *params)
{
	PQconninfoOption *login;
	Address		address;
	bool		configured;

	memset(params, 0, sizeof(*params));
	forget_environment();
	if (!address_read(conninfo, &address))
	{
		params->problem = "invalid conninfo";
		return false;
	}
	login = conninfo_parse(login_for(member));
	if (login == NULL)
	{
		params->problem = "invalid conninfo in the configuration of this instance";
		return false;
	}
	configured = all_configured(conninfo, login);
	if (!configured && address.hostaddr == NULL &&
		(address.host == NULL || address.host[0] == '/' ||
		 address.host[0] == '@'))
	{
		params->problem = "its address is a socket directory that pg_quorum.initial_cluster does not name";
		return false;
	}
	if (url_is_http(conninfo))
		take_urls(&address, conninfo);
	add_login(params, login, configured);
	add_address(params, &address, conninfo_value(login, "sslmode"));

	peers_connection_add(params, "application_name",
						 psprintf(PEER_APPLICATION "%s", setting_member_name));
	peers_connection_add(params, "options", PEER_OPTIONS);
	peers_connection_add(params, "client_encoding", "UTF8");
	peers_connection_add(params, "keepalives", "1");
	peers_connection_add(params, "keepalives_idle", "5");
	peers_connection_add(params, "keepalives_interval", "2");
	peers_connection_add(params, "keepalives_count", "3");
	peers_connection_add(params, "tcp_user_timeout", "10000");
	return true;
}

const char *
peers_connection_option(const PeerConnection *params, const char *keyword)
{
	for (int i = 0; i < params->n; i++)
	{
		if (strcmp(params->keywords[i], keyword) == 0)
			return params->values[i];
	}
	return "";
}
