/*-------------------------------------------------------------------------
 *
 * role_statements.c
 *	  Refuses statements that would change the access of a role on one member.
 *
 * PostgreSQL's statements change one instance, and the other members would admit
 * the role as before.  They are not replicated either: a stolen session or the
 * replay of an old dump could then set the password on all members.
 *
 * A statement runs, and the roles that it names are compared with what they
 * were.  So no spelling escapes, and the replay of a dump passes where it changes
 * nothing.  A statement may also undo a difference that this member has from
 * earlier times.  For settings and the prefix, see sql/role_prefix.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/role_statements.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "member/member.h"
#include "member/trust/peer_role.h"
#include "member/logins/logins.h"
#include "member/logins/logins_role.h"
#include "member/logins/second_name.h"
#include "migration/roles/role_notes.h"
#include "sql/role_prefix.h"
#include "sql/utility/role_statements.h"
#include "util/reason.h"

/* The ways to be in a group.  A plain GRANT gives the first three. */
#define IN_DIRECTLY		0x01
#define IN_SOMEHOW		0x02
#define IN_INHERITING	0x04
#define IN_AS_ADMIN		0x08
#define IN_PLAINLY		(IN_DIRECTLY | IN_SOMEHOW | IN_INHERITING)

/* The first three are at the index of their Login.Privileges, less one */
static const char *const groups[] = {"quorum_reader", "quorum_writer",
	"quorum_admin", MANAGED_ROLE, CERTIFICATE_ROLE, PEER_ROLE, "quorum_join"
};

#define GROUP_MANAGED		3
#define GROUP_CERTIFICATE	4

/* What the cluster leaves as CREATE ROLE makes it; each is 0 then */
typedef enum Attribute
{
	ATTRIBUTE_SUPERUSER,
	ATTRIBUTE_NOINHERIT,
	ATTRIBUTE_CREATEROLE,
	ATTRIBUTE_CREATEDB,
	ATTRIBUTE_REPLICATION,
	ATTRIBUTE_BYPASSRLS,
	ATTRIBUTE_CONNECTION_LIMIT,
	ATTRIBUTE_VALID_UNTIL,
	ATTRIBUTE_COUNT
} Attribute;

typedef struct RoleState
{
	char	   *name;
	char	   *login;			/* differs for a second name */
	RoleAccess	access;
	uint64		attributes[ATTRIBUTE_COUNT];
	int			memberships[lengthof(groups)];
} RoleState;

static void
read_attributes(HeapTuple tuple, uint64 *attributes)
{
	Form_pg_authid role = (Form_pg_authid) GETSTRUCT(tuple);
	bool		isnull;
	Datum		until = SysCacheGetAttr(AUTHNAME, tuple,
										Anum_pg_authid_rolvaliduntil, &isnull);

	attributes[ATTRIBUTE_SUPERUSER] = role->rolsuper;
	attributes[ATTRIBUTE_NOINHERIT] = !role->rolinherit;
	attributes[ATTRIBUTE_CREATEROLE] = role->rolcreaterole;
	attributes[ATTRIBUTE_CREATEDB] = role->rolcreatedb;
	attributes[ATTRIBUTE_REPLICATION] = role->rolreplication;
	attributes[ATTRIBUTE_BYPASSRLS] = role->rolbypassrls;
	attributes[ATTRIBUTE_CONNECTION_LIMIT] = (uint64) role->rolconnlimit + 1;
	if (!isnull)
		attributes[ATTRIBUTE_VALID_UNTIL] =
			(uint64) DT_NOEND - (uint64) DatumGetTimestampTz(until);
}

static int
membership_in(Oid role, const char *name)
{
	Oid			group = get_role_oid(name, true);

	if (!OidIsValid(group) || !is_member_of_role_nosuper(role, group))
		return 0;
	return IN_SOMEHOW | (logins_role_is_in(role, name) ? IN_DIRECTLY : 0) |
		(has_privs_of_role(role, group) ? IN_INHERITING : 0) |
		(is_admin_of_role(role, group) ? IN_AS_ADMIN : 0);
}

static RoleState *
read_state(const char *name)
{
	RoleState  *state = palloc0(sizeof(*state));
	HeapTuple	tuple = SearchSysCache1(AUTHNAME, CStringGetDatum(name));

	state->name = pstrdup(name);
	state->login = second_name_owner(name);
	if (state->login == NULL)
		state->login = state->name;
	state->access = logins_role_read(name);
	if (!HeapTupleIsValid(tuple))
		return state;
	read_attributes(tuple, state->attributes);
	for (int i = 0; i < (int) lengthof(groups); i++)
		state->memberships[i] =
			membership_in(((Form_pg_authid) GETSTRUCT(tuple))->oid, groups[i]);
	ReleaseSysCache(tuple);
	return state;
}

static List *
names_of(List *specs)
{
	List	   *names = NIL;
	ListCell   *cell;

	foreach(cell, specs)
	{
		const RoleSpec *spec = lfirst_node(RoleSpec, cell);

		if (spec->roletype == ROLESPEC_CSTRING)
			names = lappend(names, pstrdup(spec->rolename));
		else if (spec->roletype != ROLESPEC_PUBLIC)
			names = lappend(names, get_rolespec_name(spec));
	}
	return names;
}

/* ALTER GROUP with ADD or DROP is a GRANT or REVOKE for those whom it lists */
static List *
altered_by(const AlterRoleStmt *alter)
{
	ListCell   *cell;

	foreach(cell, alter->options)
	{
		const DefElem *option = lfirst_node(DefElem, cell);

		if (strcmp(option->defname, "rolemembers") == 0)
			return names_of((List *) option->arg);
	}
	return names_of(list_make1(alter->role));
}

/* CREATE ROLE with ROLE or ADMIN is a GRANT too */
static List *
members_of_new(const CreateRoleStmt *create)
{
	List	   *names = NIL;
	ListCell   *cell;

	foreach(cell, create->options)
	{
		const DefElem *option = lfirst_node(DefElem, cell);

		if (strcmp(option->defname, "rolemembers") == 0 ||
			strcmp(option->defname, "adminmembers") == 0)
			names = list_concat(names, names_of((List *) option->arg));
	}
	return names;
}

static List *
named_by(const Node *statement)
{
	const RenameStmt *rename = (const RenameStmt *) statement;

	switch (nodeTag(statement))
	{
		case T_AlterRoleStmt:
			return altered_by((const AlterRoleStmt *) statement);
		case T_CreateRoleStmt:
			return members_of_new((const CreateRoleStmt *) statement);
		case T_DropRoleStmt:
			return names_of(((const DropRoleStmt *) statement)->roles);
		case T_GrantRoleStmt:
			return names_of(((const GrantRoleStmt *) statement)->grantee_roles);
		case T_RenameStmt:
			return rename->renameType == OBJECT_ROLE ?
				list_make1(rename->subname) : NIL;
		default:
			return NIL;
	}
}

/* The role of this name, and for a group of the logins all that are in it */
static List *
affected_by(const char *name)
{
	Oid			role = get_role_oid(name, true);
	List	   *roles = list_make1_oid(role);
	ListCell   *cell;

	for (int i = 0; i <= GROUP_CERTIFICATE; i++)
	{
		if (strcmp(name, groups[i]) != 0)
			continue;
		foreach(cell, logins_role_list_managed())
			roles = lappend_oid(roles, lfirst_oid(cell));
	}
	return roles;
}

/* Without its notes, this member would unlock the roles that they name */
static void
check_comment(const CommentStmt *comment)
{
	RoleNotes	notes;

	if (comment->objtype != OBJECT_ROLE ||
		strcmp(strVal(comment->object), MANAGED_ROLE) != 0)
		return;
	notes = role_notes_read();
	if (notes.items != NIL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errreason("cluster_role"),
				 errmsg("cannot replace the comment on role \"%s\"", MANAGED_ROLE),
				 errdetail("It records that role \"%s\" differs on this member.",
						   ((RoleNote *) linitial(notes.items))->name),
				 errhint("\"pg_quorum role\" says how to end that.")));
}

RoleStatement
role_statement_read(const Node *statement)
{
	RoleStatement result = {0};
	List	   *names = named_by(statement);
	ListCell   *name;
	ListCell   *role;

	if ((names == NIL && !IsA(statement, CommentStmt)) || !IsUnderPostmaster ||
		IsBinaryUpgrade || logins_role_is_changing() || !logins_are_followed())
		return result;
	if (IsA(statement, CommentStmt))
		check_comment((const CommentStmt *) statement);
	foreach(name, names)
	{
		result.names_peer |= strcmp(lfirst(name), PEER_ROLE) == 0;
		foreach(role, affected_by(lfirst(name)))
		{
			if (logins_govern(lfirst_oid(role)))
				result.before =
					lappend(result.before,
							read_state(GetUserNameFromId(lfirst_oid(role), false)));
		}
	}
	return result;
}

/* Does the cluster put the role into this group?  note may be NULL. */
static bool
belongs_in(int group, const RoleState *role, const RoleNote *note)
{
	if (group == GROUP_MANAGED)
		return true;
	if (group == GROUP_CERTIFICATE)
		return note != NULL ? note->salt == 0 : role->access.takes_certificate;
	return group + 1 ==
		(note != NULL ? note->privileges : role->access.privileges);
}

/* The first group for which the statement may not last; -1 if there is none */
static int
changed_group(const RoleState *before, const RoleState *after,
			  const RoleNote *note)
{
	for (int i = 0; i < (int) lengthof(groups); i++)
	{
		if (after->memberships[i] != before->memberships[i] &&
			after->memberships[i] != (belongs_in(i, before, note) ? IN_PLAINLY : 0))
			return i;
	}
	return -1;
}

static bool
has_new_attribute(const RoleState *before, const RoleState *after)
{
	for (int i = 0; i < ATTRIBUTE_COUNT; i++)
	{
		if (after->attributes[i] != before->attributes[i] &&
			after->attributes[i] != 0)
			return true;
	}
	return false;
}

/* What to do in place of the statement; NULL if that may last */
static const char *
advice_for(const RoleState *before, const RoleState *after, const RoleNote *note)
{
	const char *command = psprintf("\"pg_quorum role %s", before->login);
	int			group;

	/* the role of a dropped login, which has stayed for its objects */
	if (note == NULL && !before->access.can_login &&
		after->memberships[GROUP_MANAGED] == 0)
		return NULL;
	if (!after->access.exists)
		return psprintf("%s --drop\" drops it on all members.  It cannot be renamed.",
						command);
	if (strcmp(after->access.password, before->access.password) != 0)
		return psprintf("%s --password\" sets its password on all members.",
						command);
	if (after->access.can_login != before->access.can_login &&
		!(after->access.can_login && note != NULL))
		return after->access.can_login ?
			psprintf("%s\" makes it again on all members.", command) :
			psprintf("\"pg_quorum revoke %s\" shuts it out on all members.",
					 before->login);
	if (has_new_attribute(before, after))
		return psprintf("%s\" sets its access on all members, and \"pg_quorum revoke %s\" ends it.  For other attributes, make a role with CREATE ROLE on each member.",
						command, before->login);
	group = changed_group(before, after, note);
	if (group < 0)
		return NULL;
	if (after->memberships[GROUP_MANAGED] == 0)
		return psprintf("%s --drop\" frees the name on all members.", command);
	return group == GROUP_CERTIFICATE ?
		psprintf("%s\" with --certificate or --password sets on all members how it logs in.",
				 command) :
		psprintf("%s --privileges\" sets its privileges on all members.",
				 command);
}

/* A member that has left keeps the roles, and only statements can drop them */
static bool
has_cluster(void)
{
	MemberStatus status;

	member_await_start();
	member_get_status(&status);
	return status.cluster_version != 0 && !member_is_outside();
}

/* The statement and its context can contain a password, so both are left out */
static void
report(int level, const char *message, const char *detail, const char *hint)
{
	ErrorContextCallback *context = error_context_stack;

	error_context_stack = NULL;
	ereport(level,
			(level == ERROR ? errcode(ERRCODE_FEATURE_NOT_SUPPORTED) : 0,
			 errreason("cluster_role"),
			 errmsg_internal("%s", message),
			 errdetail_internal("%s", detail),
			 errhint("%s", hint),
			 errhidestmt(true)));
	error_context_stack = context;
}

static void
check_roles(List *roles)
{
	RoleNotes	notes = role_notes_read();
	ListCell   *cell;

	foreach(cell, roles)
	{
		const RoleState *before = lfirst(cell);
		const RoleNote *note = role_notes_find(&notes, before->name);
		const char *advice = advice_for(before, read_state(before->name), note);

		if (advice != NULL && has_cluster())
			report(ERROR,
				   psprintf("cannot change role \"%s\" on one member",
							before->name),
				   "The role belongs to the cluster, and the other members would admit it as before.",
				   advice);
		/* the note may have become needless */
		if (note != NULL)
			role_prefix_recheck_at_commit();
	}
}

void
role_statement_finish(const RoleStatement *statement)
{
	RoleAccess	peer;

	if (statement->before == NIL && !statement->names_peer)
		return;
	CommandCounterIncrement();
	check_roles(statement->before);
	peer = logins_role_read(PEER_ROLE);
	if (statement->names_peer && peer.exists && !peer.can_login)
		report(WARNING, "NOLOGIN of role \"" PEER_ROLE "\" will not last",
			   "The members need this role, so \"pg_quorum restart\" lets it log in again.",
			   "To shut a machine out, run \"pg_quorum revoke --member NAME\".");
}
