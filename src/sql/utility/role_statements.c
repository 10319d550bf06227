/*-------------------------------------------------------------------------
 *
 * role_statements.c
 *	  Says where a statement on a role of the cluster holds, and for how long.
 *
 * PostgreSQL's statements change one instance.  An administrator who locks a
 * role must learn at once that the other members still admit it.
 *
 * The change is not replicated.  It would then need a quorum just when somebody
 * is in a hurry, and a stolen session or the replay of an old dump could set
 * the password on all members.  For the prefix, see sql/role_prefix.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/role_statements.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/acl.h"

#include "member/trust/peer_role.h"
#include "member/logins/logins.h"
#include "member/logins/logins_applied.h"
#include "member/logins/logins_role.h"
#include "sql/utility/role_statements.h"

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

static bool
hands_over(const GrantRoleStmt *grant)
{
	const char *first = linitial_node(AccessPriv,
									  grant->granted_roles)->priv_name;

	return grant->is_grant && list_length(grant->granted_roles) == 1 &&
		first != NULL && strcmp(first, MANAGED_ROLE) == 0;
}

RoleStatement
role_statement_read(const Node *statement)
{
	RoleStatement result = {0};

	if (IsA(statement, AlterRoleStmt))
		result.changed = altered_by((const AlterRoleStmt *) statement);
	else if (IsA(statement, GrantRoleStmt))
	{
		const GrantRoleStmt *grant = (const GrantRoleStmt *) statement;

		if (hands_over(grant))
			result.handed_over = names_of(grant->grantee_roles);
		else
			result.changed = names_of(grant->grantee_roles);
	}
	else if (IsA(statement, DropRoleStmt))
		result.changed = names_of(((const DropRoleStmt *) statement)->roles);
	else if (IsA(statement, CreateRoleStmt))
		result.new_name = pstrdup(((const CreateRoleStmt *) statement)->role);
	else if (IsA(statement, GrantStmt))
	{
		const GrantStmt *grant = (const GrantStmt *) statement;

		if (!grant->is_grant && grant->objtype == OBJECT_DATABASE)
			result.changed = names_of(grant->grantees);
	}
	else if (IsA(statement, RenameStmt))
	{
		const RenameStmt *rename = (const RenameStmt *) statement;

		if (rename->renameType == OBJECT_ROLE)
		{
			result.changed = list_make1(pstrdup(rename->subname));
			result.new_name = pstrdup(rename->newname);
		}
	}
	else if (IsA(statement, CommentStmt))
	{
		const CommentStmt *comment = (const CommentStmt *) statement;

		if (comment->objtype == OBJECT_ROLE &&
			strcmp(strVal(comment->object), MANAGED_ROLE) == 0)
			(void) logins_applied_read(&result.notes);
	}
	return result;
}

/* The statement and its context can contain a password, so both are left out */
static void
warn(const char *message, const char *detail, const char *hint)
{
	ErrorContextCallback *context = error_context_stack;

	error_context_stack = NULL;
	ereport(WARNING,
			(errmsg_internal("%s", message),
			 errdetail_internal("%s", detail),
			 errhint("%s", hint),
			 errhidestmt(true)));
	error_context_stack = context;
}

static void
warn_local(const char *name)
{
	warn(psprintf("role \"%s\" has changed on this member only", name),
		 "Other members admit it as before, and so will those that join or are restored from a backup.",
		 psprintf("To shut it out on all members, run \"pg_quorum role %s --drop\".  That command can also set a password for all.",
				  name));
}

static void
warn_unmanaged(const char *name)
{
	warn(psprintf("role \"%s\" does not follow the cluster on this member", name),
		 "A new password or a drop by \"pg_quorum role\" will not reach it.",
		 "It follows if it has the name of a login, is a member of \"" MANAGED_ROLE "\", and is no superuser.");
}

static void
warn_of_peer(void)
{
	if (!logins_role_can_login(PEER_ROLE))
		warn("NOLOGIN of role \"" PEER_ROLE "\" will not last",
			 "The members need this role, so \"pg_quorum restart\" lets it log in again.",
			 "To shut a machine out, run \"pg_quorum revoke --member NAME\".");
}

/* Has the role a login, as far as this instance has applied them? */
static bool
has_login(const AppliedLogin *login)
{
	return login != NULL && login->privileges != LOGIN_DROPPED;
}

static void
warn_of_change(const char *name, const AppliedLogin *login)
{
	Oid			role = get_role_oid(name, true);

	if (strcmp(name, PEER_ROLE) == 0 && OidIsValid(role))
		warn_of_peer();
	else if (has_login(login) && OidIsValid(role) && !logins_manage(role))
		warn_unmanaged(name);
	else if (has_login(login))
	{
		warn_local(name);
		if (logins_privileges_of(name) > login->privileges)
			warn(psprintf("the higher privileges of role \"%s\" will not last", name),
				 "This member takes them back when it next updates its roles.",
				 psprintf("\"pg_quorum role %s --privileges %s\" gives them on all members.",
						  name,
						  logins_privileges_name(logins_privileges_of(name))));
	}
	else if (logins_manage(role))
		warn(psprintf("the password, privileges and LOGIN or NOLOGIN of role \"%s\" will not last", name),
			 "It is a member of \"" MANAGED_ROLE "\", and is dropped or has not got its login yet.",
			 psprintf("Set them with \"pg_quorum role %s\", or revoke \"%s\" from it.",
					  name, MANAGED_ROLE));
}

/* A role that comes back may have missed a new password */
static void
warn_of_return(const char *name, const AppliedLogin *login)
{
	if (has_login(login))
		warn(psprintf("role \"%s\" does not follow the cluster on this member yet", name),
			 "Until this member updates its roles, the role keeps a password or privileges that the cluster may have withdrawn.",
			 "Call quorum.apply_logins() before you let it log in.");
}

/*
 * A role that was renamed has left its login behind.  One that takes the name
 * of a login may not have been handed over.
 */
static void
warn_of_name(const char *name, List *applied, const char *old_name)
{
	bool		is_managed = logins_manage(get_role_oid(name, true));

	if (has_login(logins_applied_find(applied, name)) ? !is_managed :
		old_name != NULL && has_login(logins_applied_find(applied, old_name)))
		warn_unmanaged(name);
}

void
role_statement_finish(const RoleStatement *statement)
{
	List	   *applied;
	ListCell   *cell;

	if (statement->notes != NIL)
		logins_applied_merge(statement->notes);
	if (statement->changed == NIL && statement->handed_over == NIL &&
		statement->new_name == NULL)
		return;
	if (IsBinaryUpgrade || logins_role_is_changing() || !logins_are_followed())
		return;
	(void) logins_applied_read(&applied);
	foreach(cell, statement->changed)
		warn_of_change(lfirst(cell), logins_applied_find(applied, lfirst(cell)));
	foreach(cell, statement->handed_over)
		warn_of_return(lfirst(cell), logins_applied_find(applied, lfirst(cell)));
	if (statement->new_name != NULL)
		warn_of_name(statement->new_name, applied,
					 statement->changed != NIL ?
					 linitial(statement->changed) : NULL);
}
