/*-------------------------------------------------------------------------
 *
 * own_schema.c
 *	  Lets CREATE SCHEMA pass for the schema of one of our installed extensions.
 *
 * Rails lists each schema of a database in schema.rb, and creates them before
 * the extensions.  That would fail in a database that has the extension from
 * its template.  The other order is handled by the extension's script.
 *
 * A dump creates the schemas of the command's extensions too, which each member
 * has already.  They cannot belong to the extensions that they contain.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/own_schema.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_namespace.h"
#include "commands/extension.h"
#include "nodes/parsenodes.h"

#include "sql/utility/own_schema.h"

static bool
extension_has_schema(void)
{
	Oid			extension = get_extension_oid("pg_quorum", true);
	Oid			schema = get_namespace_oid("quorum", true);

	return OidIsValid(extension) && OidIsValid(schema) &&
		getExtensionOfObject(NamespaceRelationId, schema) == extension;
}

static bool
is_own_schema(const char *name)
{
	if (strcmp(name, "quorum_move") == 0)
		return OidIsValid(get_extension_oid("pg_quorum_peer", true));
	if (strcmp(name, "quorum_join") == 0)
		return OidIsValid(get_extension_oid("pg_quorum_join", true));
	return strcmp(name, "quorum") == 0 && extension_has_schema();
}

PlannedStmt *
own_schema_excuse(PlannedStmt *statement)
{
	CreateSchemaStmt *create = (CreateSchemaStmt *) statement->utilityStmt;

	if (create->authrole != NULL || create->schemaElts != NIL ||
		!is_own_schema(create->schemaname))
		return statement;
	statement = copyObject(statement);
	castNode(CreateSchemaStmt, statement->utilityStmt)->if_not_exists = true;
	return statement;
}
