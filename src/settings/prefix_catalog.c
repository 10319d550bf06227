/*-------------------------------------------------------------------------
 *
 * prefix_catalog.c
 *	  The prefixes that ALTER ROLE and ALTER DATABASE have stored.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/prefix_catalog.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_db_role_setting.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "settings/prefix.h"
#include "settings/prefix_catalog.h"

#define ASSIGNMENT		PREFIX_SETTING "="

/* The value of quorum.prefix in a row of pg_db_role_setting, or NULL */
static char *
prefix_in(Relation catalog, HeapTuple row)
{
	bool		isnull;
	Datum		value = heap_getattr(row, Anum_pg_db_role_setting_setconfig,
									 RelationGetDescr(catalog), &isnull);
	ArrayIterator settings;
	char	   *prefix = NULL;

	if (isnull)
		return NULL;
	settings = array_create_iterator(DatumGetArrayTypeP(value), 0, NULL);
	while (array_iterate(settings, &value, &isnull))
	{
		char	   *setting = isnull ? "" : TextDatumGetCString(value);

		if (pg_strncasecmp(setting, ASSIGNMENT, strlen(ASSIGNMENT)) == 0)
			prefix = setting + strlen(ASSIGNMENT);
	}
	array_free_iterator(settings);
	return prefix;
}

static List *
scan_prefixes(int nkeys, ScanKey keys)
{
	Relation	catalog = table_open(DbRoleSettingRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog,
										  DbRoleSettingDatidRolidIndexId,
										  nkeys > 0, NULL, nkeys, keys);
	List	   *prefixes = NIL;
	HeapTuple	row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		Form_pg_db_role_setting form = (Form_pg_db_role_setting) GETSTRUCT(row);
		CatalogPrefix *found = palloc(sizeof(*found));

		found->role = form->setrole;
		found->database = form->setdatabase;
		found->prefix = prefix_in(catalog, row);
		/* without the library any value is stored, and sessions ignore it */
		if (found->prefix != NULL && prefix_is_valid(found->prefix))
			prefixes = lappend(prefixes, found);
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return prefixes;
}

List *
prefix_catalog_list(void)
{
	return scan_prefixes(0, NULL);
}

char *
prefix_catalog_get(Oid role, Oid database)
{
	ScanKeyData keys[2];
	List	   *found;

	ScanKeyInit(&keys[0], Anum_pg_db_role_setting_setdatabase,
				BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(database));
	ScanKeyInit(&keys[1], Anum_pg_db_role_setting_setrole,
				BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(role));
	found = scan_prefixes(lengthof(keys), keys);
	return found == NIL ? NULL : ((CatalogPrefix *) linitial(found))->prefix;
}

void
prefix_catalog_set(Oid role, Oid database, char *prefix)
{
	VariableSetStmt *set = makeNode(VariableSetStmt);

	set->name = PREFIX_SETTING;
	set->kind = VAR_RESET;
	if (prefix != NULL)
	{
		A_Const    *value = makeNode(A_Const);

		value->val.sval = *makeString(prefix);
		value->location = -1;
		set->kind = VAR_SET_VALUE;
		set->args = list_make1(value);
	}
	AlterSetting(database, role, set);
	CommandCounterIncrement();
}
