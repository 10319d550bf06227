/*-------------------------------------------------------------------------
 *
 * import_access.c
 *	  What an import of everything changes about who has access.
 *
 * Users are contents of the store, and are replaced.  Logins belong to the
 * cluster: what its operator has made, changed or dropped stays so.  The other
 * logins follow the last file, so the right file undoes a wrong one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import_access.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "member/member.h"
#include "member/logins/logins.h"
#include "sql/change_login.h"
#include "sql/copy/import_access.h"
#include "sql/sql.h"
#include "store/auth/auth.h"
#include "store/copy/copy.h"
#include "store/policy.h"
#include "store/read/meta.h"
#include "util/reason.h"

struct ImportUsers
{
	Quorum__StoreMeta *meta;
	StoreAuthItem *items;
	int			count;
};

/* The logins of the cluster at one time */
typedef struct ClusterLogins
{
	Quorum__StoreMeta *meta;
	List	   *logins;
} ClusterLogins;

static ClusterLogins
read_logins(void)
{
	Relation	store = sql_begin_import_read(true);
	ClusterLogins cluster;

	cluster.meta = store_read_meta(store);
	cluster.logins = policy_read_logins(store);
	sql_end_read(store);
	return cluster;
}

/* A login of a file, without what only a command may have */
static Quorum__Login *
login_in(const Quorum__Command *command)
{
	if (command->op_case != QUORUM__COMMAND__OP_LOGIN)
		return NULL;
	command->login->imported = false;
	command->login->revocation = 0;
	command->login->unchanged_since = 0;
	return command->login;
}

bool
import_has_logins(List *commands)
{
	ListCell   *cell;

	foreach(cell, commands)
	{
		const Quorum__Login *login = login_in(lfirst(cell));

		if (login != NULL && login->privileges != LOGIN_DROPPED)
			return true;
	}
	return false;
}

/*
 * The name of the login that a command of a file would add or revoke, or NULL
 */
static const char *
changed_name(const Quorum__Command *command, List *known, bool is_first)
{
	const Quorum__Login *login = login_in(command);

	if (command->op_case == QUORUM__COMMAND__OP_REVOCATION && is_first)
		return command->revocation->name;
	if (login != NULL && policy_find_login(known, login->name) == NULL &&
		(login->privileges != LOGIN_DROPPED || is_first))
		return login->name;
	return NULL;
}

/* A member of the release before would not follow all of such a login */
static void
require_version_for(const Quorum__Login *login, const Quorum__StoreMeta *meta)
{
	if (login != NULL && meta->format < APPLICATION_CLUSTER_VERSION &&
		(login->n_settings > 0 || login->uses_second_name || login->quota != 0 ||
		 login->next_verifier[0] != '\0'))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("import_scope"),
				 errmsg("role \"%s\" cannot be imported until all members are upgraded",
						login->name),
				 errdetail("The cluster version is %u.", meta->format)));
}

void
import_check_logins(List *commands, bool is_first)
{
	ClusterLogins cluster = read_logins();
	ListCell   *cell;

	foreach(cell, commands)
	{
		const char *name = changed_name(lfirst(cell), cluster.logins, is_first);

		require_version_for(login_in(lfirst(cell)), cluster.meta);
		if (name != NULL && !superuser())
			ereport(ERROR,
					(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
					 errmsg("must be superuser to import role \"%s\"", name),
					 errhint("Import as a superuser, or an export without such roles.")));
	}
}

void
import_first_policy(List *commands)
{
	ClusterLogins cluster = read_logins();
	ListCell   *cell;

	foreach(cell, commands)
	{
		Quorum__Command *command = lfirst(cell);
		Quorum__Login *login = login_in(command);

		if (command->op_case == QUORUM__COMMAND__OP_RETENTION)
			(void) sql_execute(sql_command(&command->retention->base));
		else if (command->op_case == QUORUM__COMMAND__OP_REVOCATION)
			(void) sql_execute(sql_command(&command->revocation->base));
		else if (login != NULL &&
				 policy_find_login(cluster.logins, login->name) == NULL)
			(void) sql_execute(sql_command(&login->base));
	}
}

static bool
are_alike(const Quorum__Login *a, const Quorum__Login *b)
{
	return a->privileges == b->privileges && a->quota == b->quota &&
		strcmp(a->verifier, b->verifier) == 0 &&
		strcmp(a->next_verifier, b->next_verifier) == 0 &&
		a->uses_second_name == b->uses_second_name;
}

/* The wanted login as a command that leaves no prefix of the known one */
static Quorum__Command *
replacement(const Quorum__Login *wanted, const Quorum__Login *known)
{
	Quorum__Login *login = palloc(sizeof(*login));

	*login = *wanted;
	login->prefixes = palloc((wanted->n_prefixes + known->n_prefixes) *
							 sizeof(Quorum__RolePrefix *));
	for (size_t i = 0; i < wanted->n_prefixes; i++)
		login->prefixes[i] = wanted->prefixes[i];
	for (size_t i = 0; i < known->n_prefixes; i++)
	{
		known->prefixes[i]->origin = PREFIX_RESET;
		if (policy_find_prefix(wanted, known->prefixes[i]->database) == NULL)
			login->prefixes[login->n_prefixes++] = known->prefixes[i];
	}
	return sql_command(&login->base);
}

static void
report_kept(const Quorum__Login *known, const Quorum__Login *wanted)
{
	ereport(NOTICE,
			(known->privileges == LOGIN_DROPPED ?
			 errmsg("role \"%s\" is in the backup, but stays dropped",
					known->name) :
			 wanted->privileges == LOGIN_DROPPED ?
			 errmsg("role \"%s\" is not in the backup, but stays",
					known->name) :
			 errmsg("role \"%s\" keeps its present password and privileges",
					known->name)));
}

/* Make a login so, unless it is the operator's.  False: try again. */
static bool
try_login(const Quorum__Login *wanted, bool is_strict)
{
	ClusterLogins cluster = read_logins();
	Quorum__Login *known = policy_find_login(cluster.logins, wanted->name);
	Quorum__Login none = QUORUM__LOGIN__INIT;
	Quorum__UserForLogin *user = NULL;
	Quorum__Command *command;

	if (known != NULL && are_alike(known, wanted))
		return true;
	if (known != NULL && !(known->imported && superuser()))
	{
		/*
		 * the copy has brought its user, whose permissions a new role would
		 * get
		 */
		if (known->privileges == LOGIN_DROPPED &&
			!sql_change_login(known, NULL, cluster.meta))
			return false;
		if (superuser())
			report_kept(known, wanted);
		return true;
	}
	command = replacement(wanted, known != NULL ? known : &none);
	command->login->imported = true;
	/* with etcd's authentication, the backup has the users that were meant */
	if (cluster.meta->is_closed && !is_strict &&
		wanted->privileges != LOGIN_DROPPED)
		user = sql_user_for_login();
	if (!sql_change_login(command->login, user, cluster.meta))
		return false;
	if (wanted->privileges == LOGIN_DROPPED)
		ereport(NOTICE,
				(errmsg("dropped role \"%s\", which came from another backup",
						wanted->name),
				 errdetail("Certificates that were made for this name are not revoked.")));
	else
		ereport(NOTICE,
				(errmsg("role \"%s\" of the backup can now log in, as %s",
						wanted->name,
						logins_privileges_name(wanted->privileges))));
	return true;
}

void
import_logins(List *commands, bool with_logins, bool is_strict)
{
	List	   *wanted = NIL;
	ListCell   *cell;

	foreach(cell, commands)
	{
		Quorum__Login *login = login_in(lfirst(cell));

		if (login != NULL && login->privileges != LOGIN_DROPPED)
			wanted = lappend(wanted, login);
	}
	foreach(cell, read_logins().logins)
	{
		const Quorum__Login *known = lfirst(cell);
		Quorum__Login *dropped = palloc(sizeof(*dropped));

		if (known->privileges == LOGIN_DROPPED ||
			policy_find_login(wanted, known->name) != NULL)
			continue;
		quorum__login__init(dropped);
		dropped->name = known->name;
		if (with_logins && superuser())
			wanted = lcons(dropped, wanted);
		else if (known->imported)
			ereport(NOTICE,
					(errmsg("role \"%s\" came from another backup, and stays",
							known->name)));
	}
	foreach(cell, wanted)
	{
		while (!try_login(lfirst(cell), is_strict))
			CHECK_FOR_INTERRUPTS();
	}
}

ImportUsers *
import_read_users(void)
{
	ImportUsers *users = palloc(sizeof(*users));
	Relation	store = member_open_store();

	users->meta = store_read_state(store, &users->items, &users->count);
	sql_end_read(store);
	return users;
}

static bool
has_user(const ImportUsers *users, const char *name)
{
	for (int i = 0; i < users->count; i++)
	{
		if (users->items[i].key.space == SPACE_USER &&
			strcmp(users->items[i].key.data, name) == 0)
			return true;
	}
	return false;
}

/* Such a user gets in only with its login, which has a notice of its own */
static bool
follows_login(const StoreAuthItem *item)
{
	return ((Authpb__User *) auth_unpack(&authpb__user__descriptor, item->value,
										 item->value_len))->application != NULL;
}

/* The name of a user can have any bytes */
static char *
printable(const char *name)
{
	char	   *copy = pstrdup(name);

	for (char *c = copy; *c != '\0'; c++)
	{
		if (*c < ' ' || *c > '~')
			*c = '?';
	}
	return copy;
}

void
import_report_users(const ImportUsers *before)
{
	const ImportUsers *after;

	/* until now, nobody was kept out, or nobody was served */
	if (!store_checks_callers(before->meta) || before->meta->awaits_contents)
		return;
	after = import_read_users();
	if (!store_checks_callers(after->meta))
	{
		ereport(WARNING,
				(errmsg("the import has switched authentication off"),
				 errdetail("Permissions on keys are no longer checked.")));
		return;
	}
	for (int i = 0; i < after->count; i++)
	{
		const TreeKey *key = &after->items[i].key;

		if (key->space == SPACE_USER && !has_user(before, key->data) &&
			!follows_login(&after->items[i]))
			ereport(NOTICE,
					(errmsg("user \"%s\" of the backup can now log in",
							printable(key->data))));
	}
}
