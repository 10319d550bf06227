/*-------------------------------------------------------------------------
 *
 * for_update.c
 *	  The row locks of a proxy's FOR UPDATE.
 *
 * The member's session may have no transaction that ends with the local one.
 * So it keeps the locks until it is told.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/for_update.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"

#include "member/leases/row_locks.h"
#include "proxy/internal.h"

bool		proxy_has_locked_rows = false;

/* An older extension lacks the function, and an older role its privilege */
static bool
member_locks_rows(void)
{
	static uint64 asked_on = 0;
	static Oid	asked_as;
	static int64 allowed;

	if (asked_on == 0 || asked_on != proxy_connection_number() ||
		asked_as != GetUserId())
	{
		proxy_execute("SELECT count(*) WHERE has_function_privilege(to_regprocedure('quorum.lock_row(bytea, bool, bool)'), 'EXECUTE')",
					  0, NULL, PROXY_READ, proxy_take_bigint, &allowed);
		asked_on = proxy_connection_number();
		asked_as = GetUserId();
	}
	return allowed != 0;
}

bool
proxy_lock_row(ProtobufCBinaryData key, bool shared, bool wait)
{
	static ProxyPrepared prepared;
	const char *values[] = {proxy_bytea(key.data, key.len), shared ? "t" : "f",
	wait ? "t" : "f"};
	int64		claim = 0;

	if (member_locks_rows())
		proxy_execute_prepared("SELECT quorum.lock_row($1, $2, $3)", &prepared,
							   lengthof(values), values, PROXY_READ,
							   proxy_take_bigint, &claim);
	if (claim > 0)
	{
		proxy_has_locked_rows = true;
		row_locks_mark(claim);
	}
	return claim >= 0;
}

/* If this fails, the locks expire */
void
proxy_unlock_rows(SubTransactionId id)
{
	int64		claim = row_locks_unmark(id);
	char		sql[64];

	if (claim == 0 || proxy_connection.conn == NULL)
		return;
	/* the numbers begin anew with each connection */
	if (id == TopSubTransactionId)
		claim = 1;
	snprintf(sql, sizeof(sql), "SELECT quorum.unlock_rows(" INT64_FORMAT ")",
			 claim);
	if (!proxy_execute_quietly(sql) && !proxy_is_complete())
		proxy_disconnect();
}
