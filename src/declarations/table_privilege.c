/*-------------------------------------------------------------------------
 *
 * table_privilege.c
 *	  Privileges on the tables that have keys.
 *
 * The roles pg_read_all_data and pg_write_all_data are given for the tables of
 * one server.  quorum.keys, quorum.mvcc and quorum.raft_log have the keys of
 * all applications of a cluster, so only a grant opens them.  The views need no
 * such check: they call functions, which these roles may not execute.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/declarations/table_privilege.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/dependency.h"
#include "catalog/pg_class.h"
#include "commands/extension.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "declarations/table_privilege.h"
#include "util/compat.h"

/* What a statement needs of one relation */
#if PG_VERSION_NUM >= 160000
typedef RTEPermissionInfo Need;
#else
typedef RangeTblEntry Need;
#endif

static ExecutorCheckPerms_hook_type next_check;

/* Relations that have no keys, so that their statements need no catalog */
static Oid	ordinary[256];

bool
table_is_granted(Oid table, Oid role, AclMode privilege)
{
	HeapTuple	row = SearchSysCache1(RELOID, ObjectIdGetDatum(table));
	Oid			owner;
	Datum		acl;
	bool		isnull;
	bool		granted;

	if (!HeapTupleIsValid(row))
		return false;
	owner = ((Form_pg_class) GETSTRUCT(row))->relowner;
	acl = SysCacheGetAttr(RELOID, row, Anum_pg_class_relacl, &isnull);
	granted = superuser_arg(role) ||
		aclmask(isnull ? acldefault(OBJECT_TABLE, owner) : DatumGetAclP(acl),
				role, owner, privilege, ACLMASK_ANY) != 0;
	ReleaseSysCache(row);
	return granted;
}

/* As in PostgreSQL, a statement that names no column needs any one */
static bool
columns_are_granted(Oid table, Oid role, AclMode privilege,
					const Bitmapset *columns)
{
	int			bit = -1;

	if (bms_is_empty(columns))
		return pg_attribute_aclcheck_all(table, role, privilege,
										 ACLMASK_ANY) == ACLCHECK_OK;
	while ((bit = bms_next_member(columns, bit)) >= 0)
	{
		int			column = bit + FirstLowInvalidHeapAttributeNumber;
		AclResult	result = column == InvalidAttrNumber ?
			pg_attribute_aclcheck_all(table, role, privilege, ACLMASK_ALL) :
			pg_attribute_aclcheck(table, (AttrNumber) column, role, privilege);

		if (result != ACLCHECK_OK)
			return false;
	}
	return true;
}

static bool
lacks(const Need *need, Oid role, AclMode privilege, const Bitmapset *columns)
{
	return (need->requiredPerms & privilege) != 0 &&
		!table_is_granted(need->relid, role, privilege) &&
		(privilege == ACL_DELETE ||
		 !columns_are_granted(need->relid, role, privilege, columns));
}

static bool
has_key_table_name(Oid table)
{
	const char *name = get_rel_name(table);

	return name != NULL &&
		(strcmp(name, "keys") == 0 || strcmp(name, "mvcc") == 0 ||
		 strcmp(name, "raft_log") == 0);
}

static bool
is_of_extension(Oid table)
{
	Oid			extension = getExtensionOfObject(RelationRelationId, table);

	return OidIsValid(extension) &&
		extension == get_extension_oid("pg_quorum", true);
}

/* PostgreSQL has permitted it.  Was that without the roles for all tables? */
static pg_noinline bool
is_permitted(const Need *need, bool report)
{
	Oid			role = OidIsValid(need->checkAsUser) ? need->checkAsUser :
		GetUserId();

	if (!has_key_table_name(need->relid))
	{
		ordinary[need->relid % lengthof(ordinary)] = need->relid;
		return true;
	}
	if (!lacks(need, role, ACL_SELECT, need->selectedCols) &&
		!lacks(need, role, ACL_INSERT, need->insertedCols) &&
		!lacks(need, role, ACL_UPDATE, need->updatedCols) &&
		!lacks(need, role, ACL_DELETE, NULL))
		return true;
	if (!is_of_extension(need->relid))
		return true;
	if (report)
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied for table %s",
						get_rel_name(need->relid)),
				 errdetail("The roles pg_read_all_data and pg_write_all_data give no access to keys."),
				 errhint("Grant quorum_reader or quorum_writer, or privileges on this table.")));
	return false;
}

static bool
check_statement(List *range_table PGQ_SINCE_16(List *permissions), bool report)
{
#if PG_VERSION_NUM >= 160000
	const List *needs = permissions;
#else
	const List *needs = range_table;
#endif

	for (int i = 0; i < list_length(needs); i++)
	{
		const Need *need = list_nth(needs, i);

		if (need->requiredPerms != 0 &&
			ordinary[need->relid % lengthof(ordinary)] != need->relid &&
			!is_permitted(need, report))
			return false;
	}
	return next_check == NULL ||
		next_check(range_table PGQ_SINCE_16(permissions), report);
}

/* RelcacheCallbackFunction: the OID of a dropped table can be used again */
static void
forget_ordinary(Datum arg, Oid table)
{
	if (OidIsValid(table))
		ordinary[table % lengthof(ordinary)] = InvalidOid;
	else
		memset(ordinary, 0, sizeof(ordinary));
}

void
table_privilege_install_hook(void)
{
	CacheRegisterRelcacheCallback(forget_ordinary, (Datum) 0);
	next_check = ExecutorCheckPerms_hook;
	ExecutorCheckPerms_hook = check_statement;
}
