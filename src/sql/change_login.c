/*-------------------------------------------------------------------------
 *
 * change_login.c
 *	  Changes a login without undoing what another session does at that time.
 *
 * A login is a role that the cluster replicates.  The caller reads the store's
 * meta, then the logins, and derives the new one.  The state machine refuses
 * it if logins have changed after that meta; the result is then false, and the
 * caller may begin again.  Other refusals raise an ERROR.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/change_login.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "settings/settings.h"
#include "sql/change_login.h"
#include "sql/sql.h"

Quorum__UserForLogin *
sql_user_for_login(void)
{
	Quorum__UserForLogin *user = palloc(sizeof(*user));

	quorum__user_for_login__init(user);
	user->database = setting_database;
	return user;
}

bool
sql_change_login(Quorum__Login *login, Quorum__UserForLogin *user,
				 const Quorum__StoreMeta *meta)
{
	Quorum__Command *command = sql_command(&login->base);
	Quorum__Result *result;

	login->unchanged_since = meta->applied_index;
	if (meta->format >= APPLICATION_CLUSTER_VERSION)
		command->user_for_login = user;
	result = sql_try_execute(command);
	if (result->error != STORE_OK && result->error != STORE_GUARD_FAILED)
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);
	return result->error == STORE_OK;
}
