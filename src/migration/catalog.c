/*-------------------------------------------------------------------------
 *
 * catalog.c
 *	  What the library does with the SQL of earlier releases, until its update.
 *
 * A package replaces the library before ALTER EXTENSION changes the catalog.
 * The steps from version to version are the scripts in control/.  Until they
 * have run:
 *
 * SQL	releases		the library
 * 1.0	1.0.0, 1.0.1	takes part in Raft, and refuses the calls of clients
 * 1.1	1.1.0			the same
 * 1.2	1.2.0 to 1.4.0	serves all calls, for a rolling upgrade
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/catalog.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/catcache.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "migration/catalog.h"
#include "util/compat.h"

/* The symbols that work with SQL 1.0 and 1.1 */
static const char *const needed_symbols[] = {
	/* for the member and its peers */
	"quorum_log_handler(", "quorum_tree_handler(", "quorum_raft_stream(",
	"quorum_peer_hash(",

	/* for the administrator, who must see the member's state */
	"quorum_get_status(", "quorum_get_members(", "quorum_get_alarms(",
	"quorum_diagnose(",

	/* for pg_dump and logical replication */
	"quorum_compare_in(", "quorum_compare_out(", "quorum_op_in(",
	"quorum_op_out(", "quorum_skip_replicated_row("
};

#define STATUS_COLUMNS \
	"text, text, text, text, text, int8, int8, int8, int8, int8, int8, int8, int8, _text, text, text, text"
#define SHORT_COUNT(arguments) \
	{"quorum_count_short(" arguments ") int8", \
	 "quorum_count_form(" arguments ") int8"}

static const struct
{
	const char *former;
	const char *present;
}			former_declarations[] = {

	/* 1.0.0; a row is formed from as many values as it has columns */
	{"quorum_get_status() (" STATUS_COLUMNS ")",
	"quorum_get_status() (" STATUS_COLUMNS ", int8, int8)"},

	/* SQL 1.2 */
	{"quorum_import(text, text, bool) int8",
	"quorum_import(text, text, bool, bool) int8"},
	{"quorum_import_from_etcd(text, text, text, text, bool, text, text, text) int8",
	"quorum_import_from_etcd(text, text, text, text, bool, text, text, text, bool) int8"},
	SHORT_COUNT("any, bool, int8, bool, interval"),
	SHORT_COUNT("text, bool, int8, bool, interval"),
	SHORT_COUNT("text, bool, interval"),
	SHORT_COUNT("text, int8, bool, interval"),
	SHORT_COUNT("text, interval")
};

static bool
is_version(const char *version, const char *wanted)
{
	return version != NULL && strcmp(version, wanted) == 0;
}

bool
catalog_is_outdated(const char *version)
{
	return is_version(version, "1.0") || is_version(version, "1.1");
}

bool
catalog_needs_function(const char *declaration)
{
	for (size_t i = 0; i < lengthof(needed_symbols); i++)
	{
		if (strncmp(declaration, needed_symbols[i],
					strlen(needed_symbols[i])) == 0)
			return true;
	}
	return false;
}

const char *
catalog_present_declaration(const char *declaration)
{
	for (size_t i = 0; i < lengthof(former_declarations); i++)
	{
		if (strcmp(declaration, former_declarations[i].former) == 0)
			return former_declarations[i].present;
	}
	return declaration;
}

/* SQL 1.2 declares count_keys() so */
bool
catalog_shares_count_symbol(Oid function)
{
	return strcmp(get_func_name(function), "count_keys") == 0;
}

/* May the current role execute a form of this function with such a key? */
static bool
may_execute(const char *name, Oid key)
{
	Oid			schema = get_namespace_oid("quorum", false);
	CatCList   *forms = SearchSysCacheList1(PROCNAMEARGSNSP,
											CStringGetDatum(name));
	bool		permitted = false;

	for (int i = 0; i < forms->n_members; i++)
	{
		Form_pg_proc form = (Form_pg_proc) GETSTRUCT(&forms->members[i]->tuple);

		if (form->pronamespace == schema && form->pronargs > 0 &&
			form->proargtypes.values[0] == key)
			permitted |= pgq_may_execute(form->oid, GetUserId());
	}
	ReleaseSysCacheList(forms);
	return permitted;
}

/*
 * In SQL 1.2 each form has privileges of its own, and a role that was granted
 * only a short form must keep it.  But up to 1.4.0, a GRANT of the full form was
 * copied to the others, among them that for "any" and count_keys().  A REVOKE
 * leaves these copies behind, so a role that has both needs the full form.
 */
bool
catalog_grants_count_forms(const char *version)
{
	return is_version(version, "1.2") &&
		!(may_execute("count", ANYOID) &&
		  (may_execute("count_keys", TEXTOID) ||
		   may_execute("count_keys", BYTEAOID)));
}
