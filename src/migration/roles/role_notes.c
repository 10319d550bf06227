/*-------------------------------------------------------------------------
 *
 * role_notes.c
 *	  Keeps what statements have done to managed roles under earlier releases.
 *
 * Up to release 1.4.0, a statement could lock a role on one member, give it a
 * password there, revoke its privileges, or drop it.  An upgrade must not undo
 * that.  So it lasts until it is undone there, or the login is dropped; a
 * password also ends when the login gets another.
 *
 * If a role differs from its login, a note tells which of the two has changed.
 * 1.4.0 kept one for each role, at the end of the comment on quorum_managed.
 * Only those of roles that differ stay.  After a heading, the lines are
 * "PRIVILEGES SALT NAME", with the name in hexadecimal.  Everybody can read a
 * comment, so nothing in it may depend on a password.
 *
 * Up to 1.3.0, only the file tells which roles have followed a login.  If the
 * logins are as this member had them when it started, every difference was made
 * here.  Otherwise the member may have missed a new password, and must not keep
 * the old one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/roles/role_notes.c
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
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "member/logins/logins.h"
#include "member/logins/logins_worker.h"
#include "migration/roles/role_notes.h"

#define HEADING			"Logins that pg_quorum has applied:"
#define ONLY_DIFFERING	" only those whose roles differ here"
#define SCRAM			"SCRAM-SHA-256$"

/* Tells passwords apart, and nothing about them.  0 without a SCRAM verifier. */
static uint64
salt_of(const char *verifier)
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

RoleNote *
role_notes_find(const RoleNotes *notes, const char *name)
{
	ListCell   *cell;

	foreach(cell, notes->items)
	{
		RoleNote   *note = lfirst(cell);

		if (strcmp(note->name, name) == 0)
			return note;
	}
	return NULL;
}

static void
set_note(RoleNotes *notes, const char *name, int privileges, uint64 salt)
{
	RoleNote   *note = role_notes_find(notes, name);

	if (note == NULL)
	{
		note = palloc(sizeof(*note));
		note->name = pstrdup(name);
		notes->items = lappend(notes->items, note);
	}
	note->privileges = privileges;
	note->salt = salt;
}

static void
note_login(RoleNotes *notes, const Quorum__Login *login)
{
	set_note(notes, login->name, (int) login->privileges,
			 salt_of(logins_role_wanted(login).password));
}

/* Add the note in this line, unless somebody has spoiled it */
static void
parse_line(RoleNotes *notes, const char *line)
{
	char		name[NAMEDATALEN] = {0};
	char	   *rest;
	long		privileges = strtol(line, &rest, 10);
	uint64		salt = strtoull(rest, &rest, 16);
	size_t		digits;

	if (privileges < 0 || privileges > QUORUM__LOGIN__PRIVILEGES__ADMIN ||
		*rest++ != ' ')
		return;
	digits = strspn(rest, "0123456789abcdef");
	if (digits == 0 || digits % 2 != 0 || digits / 2 >= NAMEDATALEN)
		return;
	(void) hex_decode(rest, digits, name);
	set_note(notes, name, (int) privileges, salt);
}

RoleNotes
role_notes_read(void)
{
	const char *at = strstr(read_comment(), HEADING);
	RoleNotes	notes = {.are_stored = at != NULL};

	if (at == NULL)
		return notes;
	notes.name_all = strstr(at, HEADING ONLY_DIFFERING) == NULL;
	while ((at = strchr(at, '\n')) != NULL)
		parse_line(&notes, ++at);
	return notes;
}

static void
assume_notes(RoleNotes *notes, List *logins, List *followers, bool is_unchanged)
{
	bool		lacks_a_role = false;
	ListCell   *cell;

	foreach(cell, followers)
	{
		const char *name = GetUserNameFromId(lfirst_oid(cell), true);
		const Quorum__Login *login = name == NULL ? NULL :
			policy_find_login(logins, name);

		lacks_a_role |= login == NULL;
		if (!logins_manage(lfirst_oid(cell)))
			continue;
		if (login != NULL && is_unchanged)
			note_login(notes, login);
		else
			set_note(notes, name,
					 Max(logins_privileges_of(name),
						 QUORUM__LOGIN__PRIVILEGES__READER),
					 salt_of(logins_role_read(name).password));
	}
	if (!lacks_a_role || !is_unchanged)
		return;
	foreach(cell, logins)
	{
		const Quorum__Login *login = lfirst(cell);

		if (!OidIsValid(get_role_oid(login->name, true)))
			note_login(notes, login);
	}
}

RoleNotes
role_notes_for(List *logins, List *followers, const Quorum__StoreMeta *meta)
{
	RoleNotes	notes = role_notes_read();
	ListCell   *cell;

	if (!notes.are_stored)
		assume_notes(&notes, logins, followers,
					 logins_unchanged_since_start(meta));

	/* a later login of this name must get its role */
	foreach(cell, notes.items)
	{
		const char *name = ((RoleNote *) lfirst(cell))->name;

		if (policy_find_login(logins, name) == NULL &&
			!logins_manage(get_role_oid(name, true)))
			notes.items = foreach_delete_current(notes.items, cell);
	}
	return notes;
}

static bool
is_new_password(const char *wanted, const char *own, const RoleNote *note)
{
	uint64		salt = salt_of(wanted);

	/* a caller of login_set() may give each password the same salt */
	if (salt != 0 && salt == salt_of(own) && strcmp(own, wanted) != 0)
		return true;
	return salt != note->salt;
}

RoleAccess
role_notes_wanted(const RoleNotes *notes, const Quorum__Login *login)
{
	const RoleNote *note = role_notes_find(notes, login->name);
	RoleAccess	wanted = logins_role_wanted(login);
	RoleAccess	present;

	if (note == NULL || note->privileges == LOGIN_DROPPED ||
		login->privileges == LOGIN_DROPPED)
		return wanted;
	present = logins_role_read(login->name);
	wanted.exists = present.exists;
	wanted.can_login = present.can_login;
	if (!is_new_password(wanted.password, present.password, note))
	{
		wanted.password = present.password;
		wanted.takes_certificate = present.takes_certificate;
	}
	if (present.privileges < note->privileges)
		wanted.privileges = Min(wanted.privileges, present.privileges);
	return wanted;
}

void
role_notes_update(RoleNotes *notes, const Quorum__Login *login)
{
	RoleNote   *note = role_notes_find(notes, login->name);
	RoleAccess	wanted = logins_role_wanted(login);
	RoleAccess	present = logins_role_read(login->name);

	if (note == NULL)
		return;
	if (login->privileges == LOGIN_DROPPED ||
		logins_role_same(&wanted, &present))
		notes->items = list_delete_ptr(notes->items, note);
	else
		note_login(notes, login);
}

/* Without notes the heading stays, or they would be assumed again */
void
role_notes_write(const RoleNotes *notes)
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
	appendStringInfoString(&comment, HEADING ONLY_DIFFERING);
	foreach(cell, notes->items)
	{
		const RoleNote *note = lfirst(cell);

		appendStringInfo(&comment, "\n%d %016llx ", note->privileges,
						 (unsigned long long) note->salt);
		for (const char *c = note->name; *c != '\0'; c++)
			appendStringInfo(&comment, "%02x", (unsigned char) *c);
	}
	if (strcmp(comment.data, present) == 0)
		return;
	CreateSharedComments(get_role_oid(MANAGED_ROLE, false), AuthIdRelationId,
						 comment.data);
	CommandCounterIncrement();
}
