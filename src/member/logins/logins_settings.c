/*-------------------------------------------------------------------------
 *
 * logins_settings.c
 *	  Gives the role of a login the same settings on all members.
 *
 * Whoever can act as a member can write any login, and a role's settings take
 * effect with a superuser's authority.  So a member takes only those that any
 * session could set for itself.  That excludes the names of other libraries,
 * which may turn out to be privileged when the library is loaded.
 *
 * A setting that is reset stays in the login, for members that are away.  One
 * that was only found on a member does not replace the value of another.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_database.h"
#include "catalog/pg_db_role_setting.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc_tables.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/varlena.h"

#include "member/requests/client.h"
#include "member/shmem/open_store.h"
#include "member/logins/logins.h"
#include "member/logins/logins_settings.h"
#include "store/read/meta.h"
#include "util/compat.h"
#include "util/reason.h"

#define OWN_NAMES		"pg_quorum."

bool
logins_setting_is_shared(const char *name)
{
	int			count;
	struct config_generic **all = pgq_guc_variables(&count);

	if (strchr(name, '.') != NULL &&
		pg_strncasecmp(name, OWN_NAMES, strlen(OWN_NAMES)) != 0)
		return false;
	for (int i = 0; i < count; i++)
	{
		/* the hidden ones, such as "role", are no ordinary settings */
		if (pg_strcasecmp(all[i]->name, name) == 0)
			return all[i]->context == PGC_USERSET &&
				(all[i]->flags & GUC_NO_SHOW_ALL) == 0;
	}
	return false;
}

static Quorum__RoleSetting *
make_setting(const char *database, const char *name, const char *value)
{
	Quorum__RoleSetting *setting = palloc(sizeof(*setting));

	quorum__role_setting__init(setting);
	setting->database = pstrdup(database);
	setting->name = pstrdup(name);
	setting->origin = value != NULL ? PREFIX_SET : PREFIX_RESET;
	if (value != NULL)
		setting->value = pstrdup(value);
	return setting;
}

/* "" for InvalidOid; NULL if it was dropped meanwhile */
static const char *
name_of_database(Oid database)
{
	return OidIsValid(database) ? get_database_name(database) : "";
}

/* Append the shared settings in a row of pg_db_role_setting */
static List *
add_row(List *settings, Relation catalog, HeapTuple row)
{
	const char *database =
		name_of_database(((Form_pg_db_role_setting) GETSTRUCT(row))->setdatabase);
	bool		isnull;
	Datum		item = heap_getattr(row, Anum_pg_db_role_setting_setconfig,
									RelationGetDescr(catalog), &isnull);
	ArrayIterator items;

	if (isnull || database == NULL)
		return settings;
	items = array_create_iterator(DatumGetArrayTypeP(item), 0, NULL);
	while (array_iterate(items, &item, &isnull))
	{
		char	   *name = isnull ? "" : TextDatumGetCString(item);
		char	   *equals = strchr(name, '=');

		if (equals == NULL)
			continue;
		*equals = '\0';
		if (logins_setting_is_shared(name))
			settings = lappend(settings,
							   make_setting(database, name, equals + 1));
	}
	array_free_iterator(items);
	return settings;
}

/* The shared settings that a role has here, as Quorum__RoleSetting * */
static List *
read_catalog(Oid role)
{
	Relation	catalog = table_open(DbRoleSettingRelationId, AccessShareLock);
	List	   *settings = NIL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	row;

	ScanKeyInit(&key, Anum_pg_db_role_setting_setrole, BTEqualStrategyNumber,
				F_OIDEQ, ObjectIdGetDatum(role));
	scan = systable_beginscan(catalog, InvalidOid, false, NULL, 1, &key);
	while ((row = systable_getnext(scan)) != NULL)
		settings = add_row(settings, catalog, row);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return settings;
}

static List *
settings_of(const Quorum__Login *login)
{
	List	   *settings = NIL;

	for (size_t i = 0; i < login->n_settings; i++)
		settings = lappend(settings, login->settings[i]);
	return settings;
}

static Quorum__RoleSetting *
find_setting(List *settings, const char *database, const char *name)
{
	ListCell   *cell;

	foreach(cell, settings)
	{
		Quorum__RoleSetting *setting = lfirst(cell);

		if (strcmp(setting->database, database) == 0 &&
			(name[0] == '\0' || pg_strcasecmp(setting->name, name) == 0))
			return setting;
	}
	return NULL;
}

bool
logins_settings_exist(Oid role, Oid database)
{
	const char *name = name_of_database(database);

	return name != NULL && find_setting(read_catalog(role), name, "") != NULL;
}

/* PostgreSQL quotes each element of a list such as search_path again */
static List *
arguments_for(const Quorum__RoleSetting *setting)
{
	List	   *words = NIL;
	List	   *arguments = NIL;
	ListCell   *cell;

	if ((GetConfigOptionFlags(setting->name, false) & GUC_LIST_QUOTE) == 0 ||
		!SplitGUCList(pstrdup(setting->value), ',', &words) || words == NIL)
		words = list_make1(setting->value);
	foreach(cell, words)
	{
		A_Const    *argument = makeNode(A_Const);

		argument->val.sval = *makeString(lfirst(cell));
		argument->location = -1;
		arguments = lappend(arguments, argument);
	}
	return arguments;
}

/* By the arguments, since FROM CURRENT keeps the spelling of a list */
static bool
has_value(const Quorum__RoleSetting *here, const Quorum__RoleSetting *wanted)
{
	return equal(arguments_for(here), arguments_for(wanted));
}

static void
write_catalog(Oid role, const Quorum__RoleSetting *setting)
{
	Oid			database = get_database_oid(setting->database, true);
	VariableSetStmt *set = makeNode(VariableSetStmt);

	if (!logins_setting_is_shared(setting->name))
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_OBJECT),
				 errreason("not_supported"),
				 errmsg("this member does not take the setting \"%s\" from the cluster",
						setting->name),
				 errhint("Reset it with ALTER ROLE on a member that has it.")));
	if (OidIsValid(database))
		shdepLockAndCheckObject(DatabaseRelationId, database);
	set->name = setting->name;
	set->kind = setting->origin == PREFIX_RESET ? VAR_RESET : VAR_SET_VALUE;
	if (set->kind == VAR_SET_VALUE)
		set->args = arguments_for(setting);
	AlterSetting(database, role, set);
	CommandCounterIncrement();
}

/* The settings of the login that its role lacks, in databases that exist */
static List *
list_unapplied(const Quorum__Login *login)
{
	Oid			role = get_role_oid(login->name, true);
	List	   *unapplied = NIL;
	List	   *own;

	if (login->n_settings == 0 || !OidIsValid(role))
		return NIL;
	own = read_catalog(role);
	for (size_t i = 0; i < login->n_settings; i++)
	{
		Quorum__RoleSetting *wanted = login->settings[i];
		const Quorum__RoleSetting *here = find_setting(own, wanted->database,
													   wanted->name);

		if (wanted->database[0] != '\0' &&
			!OidIsValid(get_database_oid(wanted->database, true)))
			continue;
		if (wanted->origin == PREFIX_RESET ? here != NULL :
			here == NULL ||
			(wanted->origin == PREFIX_SET && !has_value(here, wanted)))
			unapplied = lappend(unapplied, wanted);
	}
	return unapplied;
}

void
logins_settings_apply(const Quorum__Login *login)
{
	ListCell   *cell;

	foreach(cell, list_unapplied(login))
		write_catalog(get_role_oid(login->name, false), lfirst(cell));
}

bool
logins_settings_are_applied(const Quorum__Login *login)
{
	return list_unapplied(login) == NIL;
}

/* The meta first, so that a later change of the logins is noticed */
static List *
read_logins(const Quorum__StoreMeta **meta)
{
	Relation	store = member_open_store();
	List	   *logins;

	*meta = store_read_meta(store);
	logins = policy_read_logins(store);
	relation_close(store, AccessShareLock);
	return logins;
}

/* Give the login these settings.  False if logins have changed after meta. */
static bool
replicate(Quorum__Login *login, List *settings, const Quorum__StoreMeta *meta)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	int			error;

	login->n_settings = list_length(settings);
	login->settings = palloc(login->n_settings * sizeof(Quorum__RoleSetting *));
	for (int i = 0; i < list_length(settings); i++)
		login->settings[i] = list_nth(settings, i);
	login->n_prefixes = 0;		/* they stay */
	login->unchanged_since = meta->applied_index;

	/* PostgreSQL's privileges decide, not those of the store */
	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_LOGIN;
	command.login = login;
	error = (int) member_execute(&command)->error;
	if (error != STORE_OK && error != STORE_GUARD_FAILED)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("wrong_state"),
				 errmsg("the cluster has refused the settings of role \"%s\"",
						login->name),
				 errhint("Look for alarms in quorum.status.")));
	return error == STORE_OK;
}

/* The stored settings, but those of this database and name as they are here */
static List *
with_own_values(List *stored, List *here, const char *database,
				const char *name)
{
	ListCell   *cell;

	if (name[0] != '\0' && find_setting(stored, database, name) == NULL)
		stored = lappend(stored, make_setting(database, name, NULL));
	foreach(cell, stored)
	{
		Quorum__RoleSetting *setting = lfirst(cell);
		const Quorum__RoleSetting *own;

		if (find_setting(list_make1(setting), database, name) == NULL)
			continue;
		own = find_setting(here, database, setting->name);
		lfirst(cell) = make_setting(database, setting->name,
									own != NULL ? own->value : NULL);
	}
	return stored;
}

bool
logins_settings_store(Oid role, Oid database, const char *name)
{
	const char *dbname = name_of_database(database);

	for (;;)
	{
		const Quorum__StoreMeta *meta;
		Quorum__Login *login = policy_find_login(read_logins(&meta),
												 GetUserNameFromId(role, false));
		List	   *settings;

		if (dbname == NULL || login == NULL ||
			login->privileges == LOGIN_DROPPED)
			return true;
		settings = with_own_values(settings_of(login), read_catalog(role),
								   dbname, name);
		if (settings == NIL)
			return true;
		if (meta->format < APPLICATION_CLUSTER_VERSION)
			return false;
		if (replicate(login, settings, meta))
			return true;
		CHECK_FOR_INTERRUPTS();
	}
}

/* A change of the logins runs the worker again, so one offer is enough */
void
logins_settings_offer(void)
{
	const Quorum__StoreMeta *meta;
	ListCell   *cell;

	foreach(cell, read_logins(&meta))
	{
		Quorum__Login *login = lfirst(cell);
		Oid			role = get_role_oid(login->name, true);
		List	   *settings = settings_of(login);
		ListCell   *own;

		if (meta->format < APPLICATION_CLUSTER_VERSION ||
			login->privileges == LOGIN_DROPPED || !logins_manage(role))
			continue;
		foreach(own, read_catalog(role))
		{
			Quorum__RoleSetting *found = lfirst(own);

			found->origin = PREFIX_FOUND;
			if (find_setting(settings, found->database, found->name) == NULL)
				settings = lappend(settings, found);
		}
		if ((size_t) list_length(settings) == login->n_settings)
			continue;
		if (replicate(login, settings, meta))
			ereport(LOG,
					(errmsg("passed settings of role \"%s\" on to the cluster",
							login->name)));
		return;
	}
}
