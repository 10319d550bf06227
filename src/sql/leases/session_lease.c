/*-------------------------------------------------------------------------
 *
 * session_lease.c
 *	  The SQL function that ends the session's own lease.
 *
 * The lease belongs to the session, not to the transaction: ROLLBACK does not
 * end it.  session_lease() is in sql/locks/, since it can adopt locks.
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
#include "sql/leases/give_up.h"
#include "sql/sql.h"

/* end_session_lease(): false if the session had no lease */
SQL_FUNCTION(quorum_end_session_lease)
{
	sql_require_writable("end_session_lease");
	if (give_up_must_wait())
		PG_RETURN_BOOL(give_up_session_lease());
	PG_RETURN_BOOL(member_end_session_lease());
}
