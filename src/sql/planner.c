/*-------------------------------------------------------------------------
 *
 * planner.c
 *	  The planner hook: what happens before and after a query is planned.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/planner.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "optimizer/planner.h"

#include "proxy/proxy.h"
#include "sql.h"
#include "sql/keys.h"
#include "sql/read_once.h"

#include "compat.h"

static planner_hook_type previous_hook;

static PlannedStmt *
plan_query(Query *query, const char *text, int options, ParamListInfo params
		   PGQ_SINCE_19(struct ExplainState *es))
{
	planner_hook_type plan = previous_hook ? previous_hook : standard_planner;
	PlannedStmt *statement;
	bool		read_ahead;

	/* the planner destroys the query */
	read_ahead = proxy_is_on() && keys_may_read_ahead(query);
	read_once_in_conditions(query);
	statement = plan(query, text, options, params PGQ_SINCE_19(es));
	if (read_ahead)
		keys_add_read_ahead(statement);
	return statement;
}

/*
 * sql_install_planner_hook() -- see sql.h.
 */
void
sql_install_planner_hook(void)
{
	previous_hook = planner_hook;
	planner_hook = plan_query;
}
