/*-------------------------------------------------------------------------
 *
 * roster.c
 *	  The members that a proxy tries, and their order.
 *
 * First come those of pg_quorum.proxy_for, then the others that the cluster has
 * (scout.c), with the login of the setting's first entry.  Last come entries of the
 * setting that have left the cluster, since their machines may be silent.
 *
 * What was learned is in a file, so a proxy finds the cluster after a restart
 * although all members of its setting are gone.  The first line has the servers of
 * the setting: with others there, it may be another cluster.  Each further line
 * has an address, after "+" for a member and after "-" for a former one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/roster.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/string.h"
#include "storage/fd.h"
#include "storage/shmem.h"
#include "utils/memutils.h"

#include "address/conninfo.h"
#include "lockfree/gauge.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"

#define MEMBERS_FILE		"pg_quorum.members"
#define MEMBERS_DRAFT		MEMBERS_FILE ".tmp"

/* Lists of addresses */
typedef struct Learned
{
	List	   *present;
	List	   *former;
} Learned;

typedef struct Roster
{
	MemoryContext context;		/* NULL: this process has none yet */
	char	   *setting;		/* from which it was made, */
	uint64		version;		/* and with which file */
	List	   *conninfos;
	List	   *places;
} Roster;

static Gauge *file_version;
static Roster roster;

Size
proxy_roster_size(void)
{
	return sizeof(Gauge);
}

void
proxy_roster_init(void)
{
	bool		found;

	file_version = ShmemInitStruct("pg_quorum proxy roster", sizeof(Gauge), &found);
	if (!found)
		gauge_init(file_version, 0);
}

/* ---------- addresses ---------- */

/* -1 if the list does not have the text */
static int
position_of(const List *texts, const char *text)
{
	for (int i = 0; i < list_length(texts); i++)
	{
		if (strcmp(list_nth(texts, i), text) == 0)
			return i;
	}
	return -1;
}

static bool
has(const List *texts, const char *text)
{
	return position_of(texts, text) >= 0;
}

char *
proxy_address(const char *host, const char *port)
{
	StringInfoData address;

	initStringInfo(&address);
	conninfo_append(&address, "host", host, false);
	conninfo_append(&address, "port", port[0] != '\0' ? port : DEF_PGPORT_STR, false);
	return address.data;
}

List *
proxy_addresses_of(const char *conninfo)
{
	const PQconninfoOption *options = conninfo_parse(conninfo);
	List	   *addresses = NIL;
	List	   *hosts;
	List	   *ports;

	if (options == NULL)
		return NIL;
	hosts = conninfo_items(conninfo_value(options, "host"));
	if (hosts == NIL)
		hosts = conninfo_items(conninfo_value(options, "hostaddr"));
	ports = conninfo_items(conninfo_value(options, "port"));
	for (int i = 0; i < list_length(hosts); i++)
	{
		/* libpq takes a single port for all hosts */
		const char *port = ports == NIL ? "" :
			list_nth(ports, Min(i, list_length(ports) - 1));
		char	   *address = proxy_address(list_nth(hosts, i), port);

		if (strchr(address, '\n') == NULL)
			addresses = lappend(addresses, address);
	}
	return addresses;
}

/* The addresses of all entries of the setting */
static List *
configured_addresses(void)
{
	List	   *addresses = NIL;
	ListCell   *cell;

	foreach(cell, conninfo_list(setting_proxy_for))
		addresses = list_concat(addresses, proxy_addresses_of(lfirst(cell)));
	return addresses;
}

static char *
with_address(const char *conninfo, const char *address)
{
	StringInfoData result;

	initStringInfo(&result);
	appendStringInfoString(&result, address);
	for (const PQconninfoOption *o = conninfo_parse(conninfo); o->keyword != NULL; o++)
	{
		if (strcmp(o->keyword, "host") != 0 && strcmp(o->keyword, "port") != 0 &&
			strcmp(o->keyword, "hostaddr") != 0)
			conninfo_append(&result, o->keyword, o->val, false);
	}
	return result.data;
}

/* ---------- the file ---------- */

static void
append_all(StringInfo text, const char *before, const List *addresses)
{
	for (int i = 0; i < list_length(addresses); i++)
		appendStringInfo(text, "%s%s", before, (char *) list_nth(addresses, i));
}

static char *
first_line(void)
{
	StringInfoData line;
	ListCell   *cell;

	initStringInfo(&line);
	appendStringInfoString(&line, "learned from");
	append_all(&line, " ", configured_addresses());
	foreach(cell, conninfo_list(setting_proxy_for))
	{
		const char *service = conninfo_value(conninfo_parse(lfirst(cell)), "service");

		if (service != NULL)
			conninfo_append(&line, "service", service, false);
	}
	return line.data;
}

static char *
as_text(Learned learned)
{
	StringInfoData text;

	initStringInfo(&text);
	appendStringInfoString(&text, first_line());
	append_all(&text, "\n+", learned.present);
	append_all(&text, "\n-", learned.former);
	appendStringInfoChar(&text, '\n');
	return text.data;
}

/* The setting works without the file, so nothing is an error */
static Learned
read_file(void)
{
	FILE	   *file = AllocateFile(MEMBERS_FILE, "r");
	Learned		learned = {0};
	char	   *line;

	if (file == NULL)
		return learned;
	line = pg_get_line(file, NULL);
	if (line != NULL && strcmp(pchomp(line), first_line()) == 0)
	{
		while ((line = pg_get_line(file, NULL)) != NULL)
		{
			List	   *address = proxy_addresses_of(pchomp(line + 1));

			if (line[0] == '+')
				learned.present = list_concat(learned.present, address);
			else
				learned.former = list_concat(learned.former, address);
		}
	}
	(void) FreeFile(file);
	return learned;
}

static bool
write_file(const char *text)
{
	FILE	   *file = AllocateFile(MEMBERS_DRAFT, "w");
	bool		written = file != NULL && fputs(text, file) >= 0;

	if ((file != NULL && FreeFile(file) != 0) || !written)
	{
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", MEMBERS_DRAFT)));
		return false;
	}
	return durable_rename(MEMBERS_DRAFT, MEMBERS_FILE, LOG) == 0;
}

void
proxy_remember_members(List *addresses)
{
	Learned		before = read_file();
	Learned		now = {.present = addresses};
	ListCell   *cell;

	foreach(cell, configured_addresses())
	{
		char	   *address = lfirst(cell);

		if (!has(addresses, address) &&
			(has(before.present, address) || has(before.former, address)))
			now.former = lappend(now.former, address);
	}
	if (strcmp(as_text(before), as_text(now)) != 0 && write_file(as_text(now)))
		(void) gauge_add(file_version, 1);
}

/* ---------- the list of this process ---------- */

static bool
has_left(const char *conninfo, const Learned *learned)
{
	List	   *addresses = proxy_addresses_of(conninfo);

	for (int i = 0; i < list_length(addresses); i++)
	{
		if (!has(learned->former, list_nth(addresses, i)))
			return false;
	}
	return addresses != NIL;
}

/*
 * libpq would prefer PGPASSWORD of the server's environment to a passfile that
 * the entry names.  An empty password prevents that, and leaves the variable to
 * dblink and postgres_fdw.
 */
static char *
prefer_passfile(char *conninfo)
{
	const PQconninfoOption *options = conninfo_parse(conninfo);
	StringInfoData result;

	if (options == NULL || conninfo_value(options, "passfile") == NULL ||
		conninfo_value(options, "password") != NULL)
		return conninfo;
	initStringInfo(&result);
	for (const PQconninfoOption *o = options; o->keyword != NULL; o++)
		conninfo_append(&result, o->keyword, o->val, false);
	conninfo_append(&result, "password", "", false);
	return result.data;
}

static List *
list_members(void)
{
	List	   *entries = conninfo_list(setting_proxy_for);
	List	   *configured = configured_addresses();
	List	   *members = NIL;
	List	   *last = NIL;
	Learned		learned;
	ListCell   *cell;

	if (entries == NIL)
		return NIL;
	learned = read_file();
	foreach(cell, entries)
	{
		lfirst(cell) = prefer_passfile(lfirst(cell));
		if (has_left(lfirst(cell), &learned))
			last = lappend(last, lfirst(cell));
		else
			members = lappend(members, lfirst(cell));
	}
	foreach(cell, learned.present)
	{
		if (!has(configured, lfirst(cell)))
			members = lappend(members, with_address(linitial(entries), lfirst(cell)));
	}
	return list_concat(members, last);
}

/* Its context is below the current one */
static Roster
make_roster(void)
{
	Roster		made = {.version = gauge_get(file_version)};
	MemoryContext old;
	ListCell   *cell;

	made.context = AllocSetContextCreate(CurrentMemoryContext, "pg_quorum roster",
										 ALLOCSET_SMALL_SIZES);
	old = MemoryContextSwitchTo(made.context);
	made.setting = pstrdup(setting_proxy_for);
	made.conninfos = proxy_loopback ? list_make1(proxy_loopback_conninfo()) :
		list_members();
	foreach(cell, made.conninfos)
		made.places = lappend_int(made.places, proxy_find_place(lfirst(cell)));
	MemoryContextSwitchTo(old);
	return made;
}

static bool
is_current(void)
{
	return roster.context != NULL &&
		(proxy_loopback || (roster.version == gauge_get(file_version) &&
							strcmp(roster.setting, setting_proxy_for) == 0));
}

/* A session that would lose something with its connection keeps the old list */
void
proxy_update_members(void)
{
	int			n = list_length(roster.conninfos);
	int			member = -1;
	Roster		made;

	if (likely(is_current()) ||
		(proxy_connection.conn != NULL && !proxy_can_move()))
		return;
	made = make_roster();
	proxy_end_comparison();
	if (n > 0)
		member = position_of(made.conninfos,
							 list_nth(roster.conninfos, proxy_connection.member % n));
	if (member < 0)
		proxy_disconnect();
	proxy_connection.member = Max(member, 0);
	if (roster.context != NULL)
		MemoryContextDelete(roster.context);
	MemoryContextSetParent(made.context, TopMemoryContext);
	roster = made;
}

List *
proxy_members(void)
{
	return roster.conninfos;
}

int
proxy_member_place(int member)
{
	int			n = list_length(roster.places);

	return n > 0 ? list_nth_int(roster.places, member % n) : 0;
}
