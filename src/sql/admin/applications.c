/*-------------------------------------------------------------------------
 *
 * applications.c
 *	  The rows of the view quorum.applications.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/applications.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "health/applications.h"
#include "proxy/proxy.h"
#include "sql/sql.h"

static void
add_ms(SqlRow *row, uint64 usec)
{
	row_add(row, Float8GetDatum((double) usec / 1000));
}

static void
add_application(SqlRowSink *sink, const ApplicationRow *application)
{
	SqlRow		row = {0};

	row_add_text(&row, application->name[0] != '\0' ? application->text : NULL);
	row_add_text(&row, application->prefix);
	row_add_if(&row, application->is_measured, Int64GetDatum(application->keys));
	row_add_if(&row, application->is_measured, Int64GetDatum(application->bytes));
	row_add_if(&row, application->quota > 0, Int64GetDatum(application->quota));
	row_add_int64(&row, application->calls);
	add_ms(&row, application->usec);
	row_add_int64(&row, application->overloads + application->space_refusals);
	row_add_int64(&row, application->slow_calls);
	row_add_int64(&row, application->recent.calls);
	add_ms(&row, application->recent.usec);
	row_add_int64(&row, application->recent.refusals);
	row_add_text(&row, application->busiest_member);
	sql_sink_row(sink, row.values, row.isnull);
}

SQL_FUNCTION(quorum_get_applications)
{
	SqlRowSink	sink;
	Relation	store;
	List	   *rows;

	sql_require_member();
	store = sql_open_store_if_any(true);
	rows = applications_list(store, applications_viewer());
	if (store != NULL)
		sql_end_read(store);
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	for (int i = 0; i < list_length(rows); i++)
		add_application(&sink, list_nth(rows, i));
	sql_sink_end(&sink);
	return (Datum) 0;
}
