/*-------------------------------------------------------------------------
 *
 * session_lease.c
 *	  SQL functions for the session's own lease.
 *
 * The lease belongs to the session, not to the transaction: ROLLBACK does not
 * end it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/leases/session_lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/sql.h"

/*
 * session_lease(ttl): the id of the session's lease, which is granted first if
 * the session has none
 */
SQL_FUNCTION(quorum_session_lease)
{
	sql_require_writable("session_lease");
	sql_require_user();
	PG_RETURN_INT64(member_session_lease(sql_arg_ttl(fcinfo, 0,
													 SESSION_LEASE_TTL)));
}

/* end_session_lease(): false if the session had no lease */
SQL_FUNCTION(quorum_end_session_lease)
{
	sql_require_writable("end_session_lease");
	PG_RETURN_BOOL(member_end_session_lease());
}
