/*-------------------------------------------------------------------------
 *
 * logins_inherit.c
 *	  Keeps the prefix of a database or server from splitting a cluster's role.
 *
 * A role without a prefix of its own gets that of the database or the server,
 * which belongs to one instance.  If the members differ in it, each grants the
 * same lock under another key.  So a statement may not make them differ.
 *
 * They can still come to differ: by a configuration file, or before the role is
 * made.  The survey of member/reports/naming.c finds that within seconds, and
 * the sessions that have such a prefix are then refused.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_inherit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "member/shmem/status.h"
#include "member/reports/naming.h"
#include "member/logins/logins.h"
#include "member/logins/logins_inherit.h"
#include "member/logins/logins_role.h"
#include "settings/prefix_catalog.h"
#include "settings/settings.h"
#include "util/reason.h"

/* Is it about a prefix for all roles in the store's database? */
static bool
is_inherited(const NamingDifference *item)
{
	return item->kind == NAMING_KIND(SERVER_PREFIX) ||
		(item->kind == NAMING_KIND(PREFIX) && item->role[0] == '\0' &&
		 (item->database[0] == '\0' ||
		  strcmp(item->database, setting_database) == 0));
}

static const NamingDifferences *
get_differences(void)
{
	static NamingDifferences differences;

	naming_get_differences(&differences);
	return &differences;
}

static bool
differs_already(Oid database, bool of_server)
{
	const NamingDifferences *all = get_differences();

	for (int i = 0; i < all->count; i++)
	{
		const NamingDifference *item = &all->items[i];

		if (is_inherited(item) &&
			(item->kind == NAMING_KIND(SERVER_PREFIX)) == of_server &&
			(item->database[0] != '\0') == OidIsValid(database))
			return true;
	}
	return false;
}

void
logins_inherit_check_change(Oid database, bool of_server)
{
	Oid			stores = get_database_oid(setting_database, true);
	MemberPeer	peer;
	ListCell   *cell;

	/* a member that joins copies it, and a difference must be able to end */
	if ((OidIsValid(database) && database != stores) ||
		member_get_peers(&peer, 1) == 0 || differs_already(database, of_server))
		return;
	foreach(cell, logins_role_list_managed())
	{
		Oid			role = lfirst_oid(cell);
		char	   *name = GetUserNameFromId(role, false);

		if (logins_privileges_of(name) == 0 || !logins_govern(role) ||
			prefix_catalog_get(role, InvalidOid) != NULL ||
			prefix_catalog_get(role, stores) != NULL)
			continue;
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errreason("cluster_role"),
				 errmsg("cannot change the prefix of role \"%s\" on one member",
						name),
				 errdetail("The role has no prefix of its own, so its keys and locks would differ between the members."),
				 errhint("Give it one with \"pg_quorum role %s --prefix\" or ALTER ROLE, which hold on all members.",
						 name)));
	}
}

void
logins_inherit_check_session(void)
{
	const NamingDifferences *all = get_differences();

	for (int i = 0; i < all->count; i++)
	{
		const NamingDifference *item = &all->items[i];

		if (is_inherited(item) &&
			(strcmp(item->value, setting_prefix) == 0 ||
			 strcmp(item->model_value, setting_prefix) == 0))
			ereport(FATAL,
					(errcode(ERRCODE_CANNOT_CONNECT_NOW),
					 errreason("prefix_mismatch"),
					 errmsg("this session has the prefix \"%s\" from its database or server, but not all members have it",
							setting_prefix),
					 errhint("Use another member.  \"pg_quorum doctor\" or quorum.diagnose() names the step.")));
	}
}
