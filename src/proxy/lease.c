/*-------------------------------------------------------------------------
 *
 * lease.c
 *	  The lease and the locks of a proxy's session.
 *
 * The member's session reports them (member/leases/session_report.h), so this
 * session can end when it has lost a lock, as one on a member does.
 *
 * The lease is "kept": keeper.c renews and revokes it, so it outlasts the
 * connection, and the next member's session adopts it.  That is not so in a
 * member's other databases, which stop with their member, nor with a member
 * that sends no reports.  There the locks end with the connection.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <poll.h>

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "storage/ipc.h"

#include "member/leases/client_watch.h"
#include "member/leases/session_keeper.h"
#include "member/leases/session_lease.h"
#include "member/leases/session_locks.h"
#include "member/leases/session_report.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"

/* A commit asks the member if the last renewal is older than this, in ms */
#define CONFIRMED_MS			(3 * PROXY_RENEW_MS)

/* Stands for all locks on a member that sends no reports */
#define UNREPORTED_TOKEN		PG_INT64_MAX

static bool watched = false;	/* see client_watch_lease() */
static bool used = false;		/* the connection has a lease or locks */
static int64 lease_id = 0;		/* as reported */
static int64 lease_ttl;
static bool kept = false;
static bool orphaned = false;	/* kept, and no member's session has it */
static Gauge *known_until = NULL;
static volatile pgsocket bound_socket = PGINVALID_SOCKET;	/* unless kept */
static int64 sent_at;			/* of the present statement, in ms */

/* The lease may have a key in a queue that the session does not hold */
static bool call_is_open = false;	/* or has failed */
static bool unlock_is_due = false;	/* at the end of the transaction */

static int64 taken_in_call = 0; /* the token that the open call has obtained */
static int	unreported = 0;		/* the locks behind UNREPORTED_TOKEN */

/* ---------- the beginning and the end ---------- */

void
proxy_lease_ended(void)
{
	(void) member_end_session_lease();
	session_locks_watch((LockWatch) {0});
	client_watch_lease(0, NULL);
	watched = used = kept = orphaned = call_is_open = unlock_is_due = false;
	lease_id = taken_in_call = 0;
	known_until = NULL;
}

static void
lose(LockLoss cause)
{
	session_locks_lose(cause);
	proxy_lease_ended();
}

/* The keeper would revoke the lease too, but only one at a time */
void
proxy_lease_leave(void)
{
	PGconn	   *conn = proxy_connection.conn;

	if (kept && !orphaned && PQtransactionStatus(conn) == PQTRANS_IDLE)
		(void) PQsendQuery(conn, "SELECT quorum.end_session_lease()");
	proxy_lease_ended();
}

static void
leave_at_exit(int code, Datum arg)
{
	proxy_lease_leave();
}

/* As on the member, the first TTL counts */
void
proxy_lease_expected(int64 ttl)
{
	static bool registered = false;

	if (!proxy_loopback)
		member_reserve_session_lease();
	if (!registered)
		before_shmem_exit(leave_at_exit, (Datum) 0);
	registered = true;
	if (!watched)
		client_watch_lease(ttl, NULL);
	watched = true;
}

bool
proxy_has_lease(void)
{
	return used;
}

/* ---------- what the member tells ---------- */

/* For LockWatch */
static bool
has_hung_up(void)
{
	struct pollfd member = {.fd = bound_socket, .events = POLLRDHUP};

	return poll(&member, 1, 0) == 1;
}

static void
add_lock(int64 token)
{
	if (session_locks_count() == 0)
	{
		/* in another database, this is the entry of the member's session */
		SessionLease *entry = lease_id != 0 ? session_lease_find(lease_id) :
			NULL;

		known_until = entry != NULL ? &entry->known_until : NULL;
		bound_socket = PQsocket(proxy_connection.conn);
		session_locks_watch((LockWatch) {NULL, known_until,
							kept ? NULL : has_hung_up});
	}
	session_locks_add(token);
}

static void
take_lease(int64 id, int64 ttl)
{
	lease_id = id;
	lease_ttl = ttl;
	kept = !proxy_loopback;
	if (kept)
		member_adopt_session_lease(id, ttl, sent_at);
}

void
proxy_lease_take_report(const char *text)
{
	char		kind;
	long long	first;
	long long	second;

	if (sscanf(text, "%c %lld %lld", &kind, &first, &second) != 3)
		return;
	if (kind == REPORT_LEASE)
		take_lease(first, second);
	else if (kind == REPORT_TAKEN && !session_locks_have(first))
	{
		taken_in_call = first;
		add_lock(first);
	}
	else if (kind == REPORT_RELEASED)
	{
		unlock_is_due = true;
		session_locks_remove(first);
	}
	else if (kind == REPORT_ENDED)
		proxy_lease_ended();
	else if (kind == REPORT_LOST)
		lose(first > LOSS_NONE && first < LOSS_CONNECTION ? (LockLoss) first :
			 LOSS_LEASE_GONE);
}

void
proxy_lease_count_unreported(int change)
{
	if (!session_locks_have(UNREPORTED_TOKEN))
		unreported = 0;
	unreported += change;
	if (unreported > 0)
		add_lock(UNREPORTED_TOKEN);
	else
		session_locks_remove(UNREPORTED_TOKEN);
}

/* ---------- calls ---------- */

void
proxy_lease_before(ProxyStatement kind)
{
	sent_at = clock_now_ms();
	if (kind >= PROXY_WRITE)
		session_locks_check();
	if (kind >= PROXY_SESSION)
	{
		call_is_open = true;
		taken_in_call = 0;
	}
}

void
proxy_lease_used(void)
{
	used = true;
	call_is_open = false;
	unlock_is_due &= proxy_in_transaction();
	taken_in_call = 0;
}

void
proxy_lease_disconnected(void)
{
	/* the client is not told that it has got this lock */
	session_locks_remove(taken_in_call);
	taken_in_call = 0;
	used = false;
	orphaned = kept;
	if (!kept)
	{
		session_locks_lose(LOSS_CONNECTION);
		session_locks_forget();
		lease_id = 0;
	}
}

bool
proxy_lease_needs_sweep(void)
{
	return orphaned && (call_is_open || unlock_is_due);
}

/*
 * A lease can have keys below several prefixes.  Not every login may set one.
 */
static const char *const without_prefix =
"SELECT set_config(name, reset_val, true) FROM pg_settings"
" WHERE name = '" PREFIX_SETTING "' AND setting <> reset_val; "
"SELECT set_config('" PROXY_PREFIX_SETTING "', '', true)"
" WHERE current_setting('" PROXY_PREFIX_SETTING "', true) <> ''; ";

char *
proxy_lease_adoption(void)
{
	StringInfoData sql;

	if (likely(!orphaned))
		return NULL;
	if (!proxy_connection.reports)
	{
		session_locks_lose(LOSS_CONNECTION);
		session_locks_check();
		(void) member_end_session_lease();
		kept = orphaned = watched = false;
		lease_id = 0;
		return NULL;
	}
	sent_at = clock_now_ms();
	initStringInfo(&sql);
	appendStringInfoString(&sql, without_prefix);
	appendStringInfo(&sql, "SET LOCAL " PROXY_LEASE_SETTING " = '"
					 PROXY_LEASE_KEPT " " INT64_FORMAT " %d",
					 lease_id, proxy_lease_needs_sweep());
	for (int i = 0; i < session_locks_count(); i++)
		appendStringInfo(&sql, " " INT64_FORMAT, session_locks_token(i));
	appendStringInfoString(&sql, "'; SELECT quorum.session_lease()");
	return sql.data;
}

void
proxy_lease_adopted(void)
{
	session_locks_check();
	orphaned = call_is_open = unlock_is_due = false;
	used = kept;
}

bool
proxy_lease_take_back(void)
{
	if (!kept || proxy_in_transaction())
		return false;
	proxy_lease_disconnected();
	if (!proxy_execute_quietly(proxy_lease_adoption()))
		return false;
	proxy_lease_adopted();
	return true;
}

/* ---------- the end of a transaction ---------- */

/* Could somebody have freed a lock by force, without this server knowing? */
static bool
is_out_of_touch(void)
{
	if (proxy_loopback)
		return session_locks_member_lags();
	if (known_until == NULL)
		return false;
	return orphaned || clock_now_ms() - CONFIRMED_MS >
		(int64) gauge_get(known_until) - lease_ttl * 1000;
}

/* If the member's session has a transaction, its COMMIT checks the locks */
void
proxy_lease_check_commit(void)
{
	if (likely(session_locks_count() == 0))
		return;
	proxy_check_connection();
	session_locks_check();
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()) &&
		!proxy_in_transaction() && is_out_of_touch())
	{
		proxy_execute("SELECT quorum.read_barrier()", 0, NULL, PROXY_FENCE,
					  NULL, NULL);
		session_locks_check();
	}
}

/*
 * After a call has failed, the member takes its key out of the queue.  If the
 * member cannot, the keeper must not keep that key alive.  A session that holds
 * other locks keeps the lease, and the next adoption removes the key.
 */
void
proxy_lease_end_transaction(void)
{
	if (likely(!call_is_open && !unlock_is_due) || proc_exit_inprogress)
		return;
	taken_in_call = 0;
	if (kept && !orphaned && call_is_open && !proxy_member_serves())
		proxy_leave_member();
	if (!orphaned)
		call_is_open = unlock_is_due = false;
	else if (session_locks_count() == 0)
		proxy_lease_ended();
}
