/*-------------------------------------------------------------------------
 *
 * logins_applied.c
 *	  The logins that this instance has last applied to its roles.
 *
 * If a role differs from its login, these notes tell which of the two has
 * changed.  They must commit and roll back with the roles, and go with them
 * through pg_upgrade and pg_dumpall.  So they are the end of the comment on the
 * role quorum_managed.  A security label would make a dump depend on the library.
 *
 * After a heading, the lines are "PRIVILEGES SALT NAME".  The name is in
 * hexadecimal, since the databases may have different encodings.  Everybody can
 * read a comment, so nothing in it may depend on a password.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_applied.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_shdescription.h"
#include "commands/comment.h"
#include "common/hashfn.h"
#include "lib/stringinfo.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "member/logins/logins.h"
#include "member/logins/logins_applied.h"

#define HEADING			"Logins that pg_quorum has applied:"
#define SCRAM			"SCRAM-SHA-256$"

uint64
logins_salt_of(const char *verifier)
{
	const char *salt;

	if (strncmp(verifier, SCRAM, strlen(SCRAM)) != 0)
		return 0;
	salt = verifier + strlen(SCRAM);
	return hash_bytes_extended((const unsigned char *) salt,
							   (int) strcspn(salt, "$"), 0) | 1;
}

/* GetComment() does not find those of shared objects */
static char *
read_comment(void)
{
	Relation	catalog = table_open(SharedDescriptionRelationId,
									 AccessShareLock);
	char	   *comment = NULL;
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple	row;

	ScanKeyInit(&keys[0], Anum_pg_shdescription_objoid, BTEqualStrategyNumber,
				F_OIDEQ, ObjectIdGetDatum(get_role_oid(MANAGED_ROLE, true)));
	ScanKeyInit(&keys[1], Anum_pg_shdescription_classoid, BTEqualStrategyNumber,
				F_OIDEQ, ObjectIdGetDatum(AuthIdRelationId));
	scan = systable_beginscan(catalog, SharedDescriptionObjIndexId, true, NULL,
							  lengthof(keys), keys);
	row = systable_getnext(scan);
	if (row != NULL)
	{
		bool		isnull;
		Datum		value = heap_getattr(row, Anum_pg_shdescription_description,
										 RelationGetDescr(catalog), &isnull);

		comment = TextDatumGetCString(value);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return comment != NULL ? comment : pstrdup("");
}

/* Add the entry in this line, unless somebody has spoiled it */
static List *
parse_line(List *applied, const char *line)
{
	char		name[NAMEDATALEN] = {0};
	char	   *rest;
	long		privileges = strtol(line, &rest, 10);
	uint64		salt = strtoull(rest, &rest, 16);
	size_t		digits;

	if (privileges < 0 || privileges > QUORUM__LOGIN__PRIVILEGES__ADMIN ||
		*rest++ != ' ')
		return applied;
	digits = strspn(rest, "0123456789abcdef");
	if (digits == 0 || digits % 2 != 0 || digits / 2 >= NAMEDATALEN)
		return applied;
	(void) hex_decode(rest, digits, name);
	return logins_applied_set(applied, name, (int) privileges, salt);
}

bool
logins_applied_read(List **applied)
{
	const char *at = strstr(read_comment(), HEADING);

	*applied = NIL;
	if (at == NULL)
		return false;
	while ((at = strchr(at, '\n')) != NULL)
		*applied = parse_line(*applied, ++at);
	return true;
}

void
logins_applied_write(List *applied)
{
	const char *present = read_comment();
	const char *heading = strstr(present, HEADING);
	StringInfoData comment;
	ListCell   *cell;

	/* the administrator's own text stays */
	initStringInfo(&comment);
	if (heading != NULL)
		appendBinaryStringInfo(&comment, present, (int) (heading - present));
	else if (present[0] != '\0')
		appendStringInfo(&comment, "%s\n", present);
	appendStringInfoString(&comment, HEADING);
	foreach(cell, applied)
	{
		const AppliedLogin *login = lfirst(cell);

		appendStringInfo(&comment, "\n%d %016llx ", login->privileges,
						 (unsigned long long) login->salt);
		for (const char *c = login->name; *c != '\0'; c++)
			appendStringInfo(&comment, "%02x", (unsigned char) *c);
	}
	if (strcmp(comment.data, present) == 0)
		return;
	CreateSharedComments(get_role_oid(MANAGED_ROLE, false), AuthIdRelationId,
						 comment.data);
	CommandCounterIncrement();
}

void
logins_applied_merge(List *earlier)
{
	List	   *applied;
	ListCell   *cell;

	CommandCounterIncrement();
	(void) logins_applied_read(&applied);
	foreach(cell, earlier)
	{
		AppliedLogin *login = lfirst(cell);

		if (logins_applied_find(applied, login->name) == NULL)
			applied = lappend(applied, login);
	}
	logins_applied_write(applied);
}

AppliedLogin *
logins_applied_find(List *applied, const char *name)
{
	ListCell   *cell;

	foreach(cell, applied)
	{
		AppliedLogin *login = lfirst(cell);

		if (strcmp(login->name, name) == 0)
			return login;
	}
	return NULL;
}

List *
logins_applied_set(List *applied, const char *name, int privileges, uint64 salt)
{
	AppliedLogin *login = logins_applied_find(applied, name);

	if (login == NULL)
	{
		login = palloc(sizeof(*login));
		login->name = pstrdup(name);
		applied = lappend(applied, login);
	}
	login->privileges = privileges;
	login->salt = salt;
	return applied;
}
