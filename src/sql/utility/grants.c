/*-------------------------------------------------------------------------
 *
 * grants.c
 *	  GRANT and REVOKE as they were written for an earlier release.
 *
 * Privileges belong to one form of a function.  When a release adds a form, a
 * call may reach another function than the one that a script grants, and a name
 * without arguments is no longer unique.  The two tables here make up for that.
 * t/upgrades/release_grants.pl finds what they lack.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/grants.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "parser/parse_func.h"
#include "parser/parse_type.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "sql/utility/grants.h"

/* A function in the schema quorum */
typedef struct Signature
{
	const char *name;
	Oid			types[7];		/* up to InvalidOid */
} Signature;

#define COUNT_OPTIONS	BOOLOID, INT8OID, BOOLOID, INTERVALOID
#define FULL(name, key)	{name, {key, key, COUNT_OPTIONS}}
#define NAME_ALONE		(-1)

/* Functions that a release could name with fewer arguments */
static const struct
{
	Signature	function;
	int			arguments;
}			old_names[] = {
	{{"export", {BOOLOID, TEXTOID}}, 0},
	{{"peer_hash", {INT8OID, INT8OID, INT8OID}}, 1},
	{{"leave", {InvalidOid}}, NAME_ALONE},
	{{"new_cluster", {InvalidOid}}, NAME_ALONE},
	{{"rejoin", {InvalidOid}}, NAME_ALONE}
};

/* An heir serves calls for which a release asked for EXECUTE on the original */
static const struct
{
	Signature	original;
	Signature	heir;
}			heirs[] = {
	{FULL("count", TEXTOID), {"count", {ANYOID, COUNT_OPTIONS}}},
	{FULL("count", TEXTOID), {"count", {TEXTOID, COUNT_OPTIONS}}},
	{FULL("count", TEXTOID),
	{"count", {TEXTOID, INT8OID, BOOLOID, INTERVALOID}}},
	{FULL("count", TEXTOID), {"count", {TEXTOID, BOOLOID, INTERVALOID}}},
	{FULL("count", TEXTOID), {"count", {TEXTOID, INTERVALOID}}},
	{FULL("count", TEXTOID), FULL("count_keys", TEXTOID)},
	{FULL("count", BYTEAOID), {"count", {ANYOID, COUNT_OPTIONS}}},
	{FULL("count", BYTEAOID), FULL("count_keys", BYTEAOID)},
	{{"as_text", {BYTEAOID}}, {"recode", {BYTEAOID}}}
};

#define ALL_RIGHTS		(ACL_EXECUTE | ACL_GRANT_OPTION_FOR(ACL_EXECUTE))

/* A row of heirs[] that a statement concerns */
typedef struct Inheritance
{
	Oid			original;
	Oid			heir;
	Acl		   *before;			/* of the original */
	GrantStmt  *statement;
} Inheritance;

/* InvalidOid if this version of the SQL does not have it */
static Oid
find(const Signature *function)
{
	int			n = 0;

	while (OidIsValid(function->types[n]))
		n++;
	return GetSysCacheOid3(PROCNAMEARGSNSP, Anum_pg_proc_oid,
						   CStringGetDatum(function->name),
						   PointerGetDatum(buildoidvector(function->types, n)),
						   ObjectIdGetDatum(get_namespace_oid("quorum", true)));
}

/* Our own scripts and pg_upgrade name each function as it is */
static bool
is_concerned(const GrantStmt *statement)
{
	Oid			extension;

	if (IsBinaryUpgrade || statement->targtype != ACL_TARGET_OBJECT ||
		(statement->objtype != OBJECT_FUNCTION &&
		 statement->objtype != OBJECT_ROUTINE))
		return false;
	extension = get_extension_oid("pg_quorum", true);
	return OidIsValid(extension) &&
		!(creating_extension && CurrentExtensionObject == extension);
}

/* ---------- names ---------- */

static bool
has_old_arguments(ObjectWithArgs *object, const Oid *types, int arguments)
{
	if (arguments != (object->args_unspecified ? NAME_ALONE :
					  list_length(object->objargs)))
		return false;
	for (int i = 0; i < arguments; i++)
	{
		if (LookupTypeNameOid(NULL, list_nth(object->objargs, i), true) !=
			types[i])
			return false;
	}
	return arguments == NAME_ALONE ||
		!OidIsValid(LookupFuncWithArgs(OBJECT_ROUTINE, object, true));
}

static ObjectWithArgs *
present_name(ObjectWithArgs *object)
{
	for (int i = 0; i < (int) lengthof(old_names); i++)
	{
		const Signature *function = &old_names[i].function;
		ObjectWithArgs *full;

		if (strcmp(strVal(llast(object->objname)), function->name) != 0 ||
			!OidIsValid(find(function)) ||
			!has_old_arguments(object, function->types, old_names[i].arguments))
			continue;
		full = makeNode(ObjectWithArgs);
		full->objname = object->objname;
		for (const Oid *type = function->types; OidIsValid(*type); type++)
			full->objargs = lappend(full->objargs,
									makeTypeNameFromOid(*type, -1));
		if (LookupFuncWithArgs(OBJECT_FUNCTION, full, true) == find(function))
			return full;
	}
	return object;
}

/* ---------- privileges ---------- */

static HeapTuple
copy_row(Oid function)
{
	HeapTuple	row = SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(function));

	if (!HeapTupleIsValid(row))
		elog(ERROR, "cache lookup failed for function %u", function);
	return row;
}

static Oid
owner_in(HeapTuple row)
{
	return ((Form_pg_proc) GETSTRUCT(row))->proowner;
}

static Acl *
acl_in(HeapTuple row)
{
	bool		isnull;
	Datum		acl = SysCacheGetAttr(PROCOID, row, Anum_pg_proc_proacl,
									  &isnull);

	return isnull ? acldefault(OBJECT_FUNCTION, owner_in(row)) :
		DatumGetAclPCopy(acl);
}

static void
store_acl(HeapTuple row, Acl *acl)
{
	Relation	catalog = table_open(ProcedureRelationId, RowExclusiveLock);
	int			column = Anum_pg_proc_proacl;
	Datum		value = PointerGetDatum(acl);
	bool		isnull = false;
	Oid		   *old_roles;
	Oid		   *new_roles;
	int			old_count = aclmembers(acl_in(row), &old_roles);
	int			new_count = aclmembers(acl, &new_roles);

	row = heap_modify_tuple_by_cols(row, RelationGetDescr(catalog), 1, &column,
									&value, &isnull);
	CatalogTupleUpdate(catalog, &row->t_self, row);
	updateAclDependencies(ProcedureRelationId,
						  ((Form_pg_proc) GETSTRUCT(row))->oid, 0,
						  owner_in(row),
						  old_count, old_roles, new_count, new_roles);
	table_close(catalog, RowExclusiveLock);
	CommandCounterIncrement();
}

/* ACL_DAT() gives a warning under -Wextra */
static const AclItem *
items_of(const Acl *acl)
{
	return (const AclItem *) ((const char *) acl + ACL_N_SIZE(0));
}

/* What the grantor of an item has given its grantee in this list */
static AclMode
rights_in(const Acl *acl, AclItem item)
{
	for (int i = 0; i < ACL_NUM(acl); i++)
	{
		const AclItem *other = &items_of(acl)[i];

		if (other->ai_grantee == item.ai_grantee &&
			other->ai_grantor == item.ai_grantor)
			return other->ai_privs;
	}
	return ACL_NO_RIGHTS;
}

/* Let the heir follow its originals, for one grantee and grantor */
static void
follow(Oid heir, AclItem item, const GrantStmt *statement)
{
	HeapTuple	row = copy_row(heir);
	Acl		   *acl = acl_in(row);
	AclMode		rights = ACL_NO_RIGHTS;

	if (aclmask(acl, item.ai_grantor, owner_in(row),
				ACL_GRANT_OPTION_FOR(ACL_EXECUTE), ACLMASK_ALL) == 0)
		return;
	for (int i = 0; i < (int) lengthof(heirs); i++)
	{
		Oid			original = find(&heirs[i].original);

		if (find(&heirs[i].heir) == heir && OidIsValid(original))
			rights |= rights_in(acl_in(copy_row(original)), item);
	}
	item.ai_privs = statement->is_grant ? rights : ALL_RIGHTS & ~rights;
	store_acl(row, aclupdate(acl, &item, statement->is_grant ?
							 ACL_MODECHG_ADD : ACL_MODECHG_DEL,
							 owner_in(row), statement->behavior));
}

/*
 * The change is copied, and not the statement repeated, since an heir can have
 * two originals.
 */
static void
pass_on(const Inheritance *inheritance)
{
	const GrantStmt *statement = inheritance->statement;
	HeapTuple	row = copy_row(inheritance->original);
	const Acl  *after = acl_in(row);
	const Acl  *larger = statement->is_grant ? after : inheritance->before;

	for (int i = 0; i < ACL_NUM(larger); i++)
	{
		AclItem		item = items_of(larger)[i];

		if (rights_in(inheritance->before, item) != rights_in(after, item))
			follow(inheritance->heir, item, statement);
	}

	/* the owner may be repeating what release 1.1.0 did not pass on */
	if (!has_privs_of_role(GetUserId(), owner_in(row)))
		return;
	for (int i = 0; i < list_length(statement->grantees); i++)
	{
		RoleSpec   *role = list_nth(statement->grantees, i);
		AclItem		item = {ACL_ID_PUBLIC, owner_in(row), ACL_NO_RIGHTS};

		if (role->roletype != ROLESPEC_PUBLIC)
			item.ai_grantee = get_rolespec_oid(role, false);
		follow(inheritance->heir, item, statement);
	}
}

/* ---------- the statement ---------- */

static bool
names_an_heir(const List *named, Oid original)
{
	for (int i = 0; i < (int) lengthof(heirs); i++)
	{
		if (find(&heirs[i].original) == original &&
			list_member_oid(named, find(&heirs[i].heir)))
			return true;
	}
	return false;
}

List *
grants_prepare(GrantStmt *statement)
{
	List	   *named = NIL;
	List	   *inheritances = NIL;
	ListCell   *cell;

	if (!is_concerned(statement))
		return NIL;
	foreach(cell, statement->objects)
	{
		lfirst(cell) = present_name(lfirst(cell));
		named = lappend_oid(named, LookupFuncWithArgs(statement->objtype,
													  lfirst(cell), false));
	}
	for (int i = 0; i < (int) lengthof(heirs); i++)
	{
		Oid			original = find(&heirs[i].original);
		Oid			heir = find(&heirs[i].heir);
		Inheritance *inheritance;

		if (!list_member_oid(named, original) || !OidIsValid(heir))
			continue;
		/* such a GRANT knows the later forms, and has chosen among them */
		if (statement->is_grant && names_an_heir(named, original))
			continue;
		inheritance = palloc(sizeof(Inheritance));
		*inheritance = (Inheritance) {original, heir,
		acl_in(copy_row(original)), statement};
		inheritances = lappend(inheritances, inheritance);
	}
	return inheritances;
}

void
grants_pass_on(const List *inheritances)
{
	for (int i = 0; i < list_length(inheritances); i++)
		pass_on(list_nth(inheritances, i));
}
