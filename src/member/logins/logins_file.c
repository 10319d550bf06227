/*-------------------------------------------------------------------------
 *
 * logins_file.c
 *	  What this instance remembers of the cluster's logins, outside the store.
 *
 * A client is authenticated before its session has a database, so the store
 * cannot be asked.  And a member that rejoins has no store for a while, and
 * then perhaps one that has never heard of some of its roles.
 *
 * The lines are "revoked STAMP NAME", with the name in hexadecimal, "role OID",
 * and "end".  cli/PgQuorum/Cluster/Access.pm reads them too.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xloginsert.h"
#include "catalog/pg_control.h"
#include "lib/stringinfo.h"
#include "storage/fd.h"
#include "utils/builtins.h"

#include "member/logins/logins_file.h"
#include "member/registry/registry_file.h"
#include "store/policy.h"

#define LOGINS_FILE		"pg_quorum.logins"
#define LOGINS_DRAFT	LOGINS_FILE ".tmp"

#define REVOKED			"revoked "
#define ROLE			"role "
#define LAST_LINE		"end\n"

bool
logins_file_exists(void)
{
	return access(LOGINS_FILE, F_OK) == 0;
}

/*
 * Add a role or a revocation, whose name is in hex.  False for any other line.
 */
static bool
parse_line(const char *line, LoginsFile *contents)
{
	Quorum__Revocation *revocation;
	char	   *rest;
	size_t		digits;

	if (strncmp(line, ROLE, strlen(ROLE)) == 0)
	{
		contents->roles = lappend_oid(contents->roles,
									  strtoul(line + strlen(ROLE), &rest, 10));
		return *rest == '\n';
	}
	if (strncmp(line, REVOKED, strlen(REVOKED)) != 0)
		return false;
	revocation = palloc(sizeof(*revocation));
	quorum__revocation__init(revocation);
	revocation->stamp = strtoll(line + strlen(REVOKED), &rest, 10);
	if (*rest++ != ' ')
		return false;
	digits = strspn(rest, "0123456789abcdef");
	if (digits == 0 || digits % 2 != 0 || rest[digits] != '\n')
		return false;
	revocation->name = palloc0(digits / 2 + 1);
	(void) hex_decode(rest, digits, revocation->name);
	contents->revocations = lappend(contents->revocations, revocation);
	return true;
}

LoginsFile
logins_file_read(void)
{
	FILE	   *file = AllocateFile(LOGINS_FILE, "r");
	LoginsFile	contents = {0};
	char		line[4 * NAMEDATALEN] = "";

	if (file == NULL)
	{
		contents.damaged = errno != ENOENT;
		return contents;
	}
	while (fgets(line, sizeof(line), file) != NULL &&
		   parse_line(line, &contents))
		line[0] = '\0';
	contents.damaged = strcmp(line, LAST_LINE) != 0;
	FreeFile(file);
	return contents;
}

static char *
as_lines(const LoginsFile *contents)
{
	StringInfoData lines;
	ListCell   *cell;

	initStringInfo(&lines);
	foreach(cell, contents->revocations)
	{
		const Quorum__Revocation *revocation = lfirst(cell);

		appendStringInfo(&lines, REVOKED "%lld ",
						 (long long) revocation->stamp);
		for (const char *c = revocation->name; *c != '\0'; c++)
			appendStringInfo(&lines, "%02x", (unsigned char) *c);
		appendStringInfoChar(&lines, '\n');
	}
	foreach(cell, contents->roles)
		appendStringInfo(&lines, ROLE "%u\n", lfirst_oid(cell));
	appendStringInfoString(&lines, LAST_LINE);
	return lines.data;
}

bool
logins_file_is(const LoginsFile *contents)
{
	LoginsFile	present = logins_file_read();

	return !present.damaged &&
		(contents->registry == NULL || registry_file_is(contents->registry)) &&
		strcmp(as_lines(&present), as_lines(contents)) == 0;
}

/* After a crash the file follows the store again, so that must not be older */
static void
flush_store(void)
{
	char		nothing = 0;

	XLogBeginInsert();
	XLogRegisterData(&nothing, sizeof(nothing));
	XLogFlush(XLogInsert(RM_XLOG_ID, XLOG_NOOP));
}

void
logins_file_write(const LoginsFile *contents)
{
	FILE	   *file;

	if (logins_file_is(contents))
		return;
	flush_store();
	if (contents->registry != NULL && !registry_file_is(contents->registry))
		registry_file_write(contents->registry);
	file = AllocateFile(LOGINS_DRAFT, "w");
	if (file == NULL || fputs(as_lines(contents), file) < 0 ||
		FreeFile(file) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", LOGINS_DRAFT)));
	(void) durable_rename(LOGINS_DRAFT, LOGINS_FILE, ERROR);
}
