/*-------------------------------------------------------------------------
 *
 * address.c
 *	  Addresses of members: conninfos and etcd's peer URLs.
 *
 * The members' records contain addresses only: host, hostaddr, port and
 * sslmode.  All other options of a conninfo say how an instance logs in.  They
 * come from its own configuration (connection.c).  So whoever may change an
 * address decides neither as whom the other members log in there, nor what
 * they send there.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/address.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <arpa/inet.h>

#include "lib/stringinfo.h"
#include "libpq-fe.h"

#include "address/address.h"
#include "member/state/initial.h"
#include "member/shmem/status.h"
#include "address/conninfo.h"

/*
 * address_parse() -- parse a conninfo or URL.  Returns NULL if it is invalid.
 *
 * The caller must free the result with PQconninfoFree().
 */
PQconninfoOption *
address_parse(const char *conninfo)
{
	return conninfo_parse(conninfo);
}

/*
 * address_normalize() -- a conninfo or URL as it is recorded, palloc'd.
 *
 * The scheme of a URL is put in lower case, which etcd's clients and members of
 * all versions understand.
 */
char *
address_normalize(const char *conninfo)
{
	char	   *copy = pstrdup(conninfo);
	char	   *c = copy;

	while (conninfo_is_url(c))
	{
		for (; *c != ':'; c++)
			*c = (char) pg_ascii_tolower((unsigned char) *c);
		c += strcspn(c, ",");
		c += *c == ',';
	}
	return copy;
}

/*
 * Where an Address has this option; NULL if it is no part of an address.
 */
static char **
part_of(Address *address, const char *keyword)
{
	if (strcmp(keyword, "host") == 0)
		return &address->host;
	if (strcmp(keyword, "hostaddr") == 0)
		return &address->hostaddr;
	if (strcmp(keyword, "port") == 0)
		return &address->port;
	if (strcmp(keyword, "sslmode") == 0)
		return &address->sslmode;
	return NULL;
}

/*
 * address_read() -- read the address in a conninfo or URL.
 *
 * The strings are palloc'd.  Of a list only the first element is used.
 * Returns false if the conninfo or URL is invalid.
 */
bool
address_read(const char *conninfo, Address *address)
{
	PQconninfoOption *options = address_parse(conninfo);
	PQconninfoOption *option;

	memset(address, 0, sizeof(*address));
	for (option = options; option != NULL && option->keyword != NULL; option++)
	{
		char	  **part = part_of(address, option->keyword);

		if (part != NULL && option->val != NULL && option->val[0] != '\0')
			*part = pnstrdup(option->val, strcspn(option->val, ","));
	}
	PQconninfoFree(options);
	return options != NULL;
}

static void
append_option(StringInfo buf, const char *keyword, const char *value)
{
	if (value == NULL)
		return;
	appendStringInfo(buf, "%s%s='", buf->len > 0 ? " " : "", keyword);
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendStringInfoChar(buf, '\\');
		appendStringInfoChar(buf, *value);
	}
	appendStringInfoChar(buf, '\'');
}

/*
 * address_of() -- the address in a conninfo, as it is recorded.
 *
 * Returns a conninfo without the options that are no part of an address, or the
 * URL if it is one, palloc'd.  It is empty if the conninfo is invalid or
 * contains no address.
 */
char *
address_of(const char *conninfo)
{
	Address		address;
	StringInfoData buf;

	initStringInfo(&buf);
	if (!address_read(conninfo, &address))
		return buf.data;
	if (conninfo_is_url(conninfo))
		return address_normalize(conninfo);
	append_option(&buf, "host", address.host);
	append_option(&buf, "hostaddr", address.hostaddr);
	append_option(&buf, "port", address.port);
	append_option(&buf, "sslmode", address.sslmode);
	return buf.data;
}

/*
 * address_initial_members() -- like initial_members(), but the conninfos of the
 * members contain their addresses only, as they are recorded.
 */
List *
address_initial_members(void)
{
	List	   *members = initial_members();
	ListCell   *lc;

	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);
		char	   *address = address_of(member->conninfo);

		if (address[0] == '\0' && member->conninfo[0] != '\0')
			ereport(ERROR,
					(errcode(ERRCODE_CONFIG_FILE_ERROR),
					 errmsg("pg_quorum.initial_cluster has no valid address for member \"%s\"", member->name),
					 errhint("Write it as for libpq, host=10.0.1.10 port=5432, or as https://10.0.1.10:5432.")));
		member->conninfo = address;
		member->configured = true;
	}
	return members;
}

/*
 * address_use_configured() -- replace addresses that other members have from
 * their configuration by those of this instance's.
 *
 * Records of members are sent from one member to another, with snapshots and
 * with changes.  But an address in a member's configuration may be valid on its
 * machine only.  Returns a new list.
 */
List *
address_use_configured(List *members)
{
	List	   *result = NIL;
	List	   *own = NIL;
	ListCell   *lc;
	ListCell   *lc2;

	foreach(lc, members)
	{
		Quorum__Member *member = palloc(sizeof(*member));

		*member = *(Quorum__Member *) lfirst(lc);
		result = lappend(result, member);
		if (!member->configured)
			continue;
		if (own == NIL)
			own = address_initial_members();
		foreach(lc2, own)
		{
			const Quorum__Member *configured = lfirst(lc2);

			if (strcmp(configured->name, member->name) == 0 &&
				configured->conninfo[0] != '\0')
				member->conninfo = configured->conninfo;
		}
	}
	return result;
}

/*
 * address_stricter_sslmode() -- the stricter of two values of sslmode.  NULL
 * is less strict than all values.
 */
const char *
address_stricter_sslmode(const char *a, const char *b)
{
	return conninfo_sslmode_rank(a) > conninfo_sslmode_rank(b) ? a : b;
}

/* Is this a valid value for an option that users may set? */
static bool
value_is_valid(const char *keyword, const char *value)
{
	if (strcmp(keyword, "host") == 0)
		return conninfo_host_is_valid(value);
	if (strcmp(keyword, "port") == 0)
		return conninfo_port_is_valid(value);
	return conninfo_sslmode_rank(value) >= 0;
}

/* address_is_valid() for a conninfo or one URL */
static bool
part_is_valid(const char *conninfo, char **option)
{
	PQconninfoOption *options = address_parse(conninfo);
	PQconninfoOption *o;
	bool		has_host = false;
	bool		valid = true;

	for (o = options; o != NULL && o->keyword != NULL && *option == NULL; o++)
	{
		Address		unused;

		if (o->val == NULL)
			continue;
		if (part_of(&unused, o->keyword) == NULL ||
			strcmp(o->keyword, "hostaddr") == 0)
			*option = pstrdup(o->keyword);
		else if (!value_is_valid(o->keyword, o->val))
			valid = false;
		else if (strcmp(o->keyword, "host") == 0)
			has_host = true;
	}
	PQconninfoFree(options);
	return has_host && valid && *option == NULL;
}

/*
 * address_is_valid() -- may a user give this address to a member?
 *
 * It must name one host, and may have a port and an sslmode; or it consists of
 * URLs.  hostaddr is refused, because it would send to one machine what is
 * meant for another.  Socket directories are refused, because there the
 * operating system vouches for the caller.
 *
 * If the address has an option that is not allowed, *option is its keyword,
 * palloc'd.  Else *option is NULL.
 */
bool
address_is_valid(const char *conninfo, char **option)
{
	ListCell   *lc;

	*option = NULL;
	if (strlen(conninfo) > MEMBER_CONNINFO_LEN)
		return false;
	foreach(lc, conninfo_split(conninfo))
	{
		if ((conninfo_is_url(conninfo) && !conninfo_is_url(lfirst(lc))) ||
			!part_is_valid(lfirst(lc), option))
			return false;
	}
	return true;
}

/* As in etcd, a URL must have a port and no path */
static bool
is_peer_url(const char *url)
{
	const char *authority;
	const char *host_end;

	if (!conninfo_is_url(url))
		return false;
	authority = strstr(url, "://") + 3;
	host_end = strchr(authority, ']');
	return strpbrk(authority, "/,") == NULL &&
		strchr(host_end != NULL ? host_end : authority, ':') != NULL;
}

char *
address_from_urls(char *const *urls, size_t n)
{
	StringInfoData address;
	char	   *option;
	size_t		i;

	initStringInfo(&address);
	for (i = 0; i < n && is_peer_url(urls[i]); i++)
		appendStringInfo(&address, "%s%s", i > 0 ? "," : "", urls[i]);
	return i == n && address_is_valid(address.data, &option) ?
		address_normalize(address.data) : NULL;
}

static const char *
host_of(const Address *address)
{
	return address->host != NULL ? address->host : address->hostaddr;
}

static const char *
port_of(const Address *address)
{
	return address->port != NULL ? address->port : DEF_PGPORT_STR;
}

/*
 * Convert a conninfo to a URL, as etcd would write it.
 *
 * The result is scheme://host:port, palloc'd.  The scheme is https if the
 * conninfo requires TLS.  For a socket directory it is unix://, followed by
 * the path of the socket.  Returns NULL if the conninfo is invalid or names no
 * host.
 */
static char *
part_to_url(const char *conninfo)
{
	Address		address;
	const char *host;
	const char *port;
	const char *scheme = "http";

	if (!address_read(conninfo, &address))
		return NULL;
	host = host_of(&address);
	port = port_of(&address);
	if (host == NULL)
		return NULL;
	if (host[0] == '/')
		return psprintf("unix://%s/.s.PGSQL.%s", host, port);
	if (conninfo_sslmode_rank(address.sslmode) >=
		conninfo_sslmode_rank("require"))
		scheme = "https";
	return psprintf(strchr(host, ':') != NULL ? "%s://[%s]:%s" : "%s://%s:%s",
					scheme, host, port);
}

/*
 * address_to_urls() -- a member's peer URLs for etcd's clients, palloc'd; NIL
 * if the conninfo names no host.
 */
List *
address_to_urls(const char *conninfo)
{
	List	   *urls = NIL;
	ListCell   *lc;

	foreach(lc, conninfo_split(conninfo))
	{
		char	   *url = part_to_url(lfirst(lc));

		if (url != NULL)
			urls = lappend(urls, url);
	}
	return urls;
}

/* Names have no case, and an IPv6 address has many spellings */
static bool
hosts_equal(const char *a, const char *b)
{
	struct in6_addr address_a;
	struct in6_addr address_b;

	if (inet_pton(AF_INET6, a, &address_a) == 1 &&
		inet_pton(AF_INET6, b, &address_b) == 1)
		return memcmp(&address_a, &address_b, sizeof(address_a)) == 0;
	return (a[0] == '/' ? strcmp(a, b) : pg_strcasecmp(a, b)) == 0;
}

/*
 * Do two conninfos or URLs name the same host and port?
 *
 * If both have a hostaddr, these must be equal too, because several machines
 * can use the same host name in order to share a certificate.
 */
static bool
parts_equal(const char *a, const char *b)
{
	Address		x;
	Address		y;

	if (!address_read(a, &x) || !address_read(b, &y) ||
		host_of(&x) == NULL || host_of(&y) == NULL)
		return false;
	return hosts_equal(host_of(&x), host_of(&y)) &&
		strcmp(port_of(&x), port_of(&y)) == 0 &&
		(x.hostaddr == NULL || y.hostaddr == NULL ||
		 hosts_equal(x.hostaddr, y.hostaddr));
}

/*
 * address_equals() -- have two addresses a host and port in common?
 */
bool
address_equals(const char *a, const char *b)
{
	List	   *others = conninfo_split(b);
	ListCell   *lc;
	ListCell   *lc2;

	foreach(lc, conninfo_split(a))
	{
		foreach(lc2, others)
		{
			if (parts_equal(lfirst(lc), lfirst(lc2)))
				return true;
		}
	}
	return false;
}
