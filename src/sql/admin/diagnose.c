/*-------------------------------------------------------------------------
 *
 * diagnose.c
 *	  quorum.diagnose(): the diagnosis of src/health.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/diagnose.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/fmgrprotos.h"

#include "health/applications.h"
#include "health/health.h"
#include "proxy/proxy.h"
#include "sql/sql.h"

SQL_FUNCTION(quorum_diagnose)
{
	Relation	store;
	char	   *json;

	sql_require_member();
	store = sql_open_store_if_any(true);
	json = health_diagnose(store, true, applications_viewer());
	if (store != NULL)
		sql_end_read(store);
	return DirectFunctionCall1(jsonb_in, CStringGetDatum(json));
}
