/*-------------------------------------------------------------------------
 *
 * own_schema.c
 *	  Lets CREATE SCHEMA quorum pass where the extension has made that schema.
 *
 * Rails lists each schema of a database in schema.rb, and creates them before
 * the extensions.  That would fail in a database that has the extension from
 * its template.  The other order is handled by the extension's script.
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

PlannedStmt *
own_schema_excuse(PlannedStmt *statement)
{
	CreateSchemaStmt *create = (CreateSchemaStmt *) statement->utilityStmt;

	if (create->authrole != NULL || create->schemaElts != NIL ||
		strcmp(create->schemaname, "quorum") != 0 || !extension_has_schema())
		return statement;
	statement = copyObject(statement);
	castNode(CreateSchemaStmt, statement->utilityStmt)->if_not_exists = true;
	return statement;
}
