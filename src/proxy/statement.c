/*-------------------------------------------------------------------------
 *
 * statement.c
 *	  Executing a statement on a member.
 *
 * If the member fails, the next one is tried.  A statement that was sent and may
 * have been executed is repeated only if it reads.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/statement.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "member/rows/row_locks.h"
#include "util/fault.h"
#include "member/process/session.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "util/pbmem.h"

#include "member/process/sent_write.h"
#include "util/compat.h"
#include "util/reason.h"

typedef enum Outcome
{
	DONE,
	NOT_DONE,					/* certainly */
	UNKNOWN						/* the connection failed */
} Outcome;

/* The error of a member that has waited for a leader in this call; or NULL */
static PGresult *vain_wait = NULL;

static bool
succeeds(const char *sql)
{
	PGresult   *result = proxy_ask(sql);
	bool		done = result != NULL;

	PQclear(result);
	return done;
}

bool
proxy_execute_quietly(const char *sql)
{
	bool		done;

	if (!proxy_has_lease() && !proxy_has_locked_rows)
		return succeeds(sql);

	/* to stop halfway would cost the connection, and the locks with it */
	HOLD_CANCEL_INTERRUPTS();
	done = succeeds(sql);
	RESUME_CANCEL_INTERRUPTS();
	if (InterruptPending)
		SetLatch(MyLatch);		/* the next wait must notice it */
	return done;
}

/* ----------------------------------------------------------------
 *	Interruptions
 * ----------------------------------------------------------------
 */

static bool
is_executing(void)
{
	return PQtransactionStatus(proxy_connection.conn) == PQTRANS_ACTIVE;
}

/*
 * Cancel the member's statement, so that the connection can be used again.
 * Returns the member's error, or NULL if there is none.
 *
 * The statement may have ended before it was cancelled.  If it has obtained a
 * lock, nobody knows, so the lock must be released.
 */
static PGresult *
cancel_statement(ProxyStatement kind)
{
	bool		answers = proxy_cancel();
	ProxyLimit	limit = proxy_short_limit();
	PGresult   *error = NULL;
	PGresult   *result;
	bool		done = false;

	while (answers && (result = proxy_next_result(limit)) != NULL)
	{
		if (PQresultStatus(result) != PGRES_FATAL_ERROR)
			done = true;
		else if (error == NULL && !proxy_is_fatal(result))
		{
			error = result;
			continue;
		}
		PQclear(result);
	}
	if (!answers || !proxy_is_complete())
		proxy_leave_member();
	else if (done && kind >= PROXY_SESSION && !proxy_lease_take_back())
		proxy_disconnect();
	if (!done)
		return error;
	PQclear(error);
	return NULL;
}

/*
 * An error, such as a cancellation, has ended this session's wait for a
 * statement.  Cancel that too, and throw the error again.  If the statement
 * writes, the detail says what a member would say about it.
 */
static void
rethrow_interrupted(ProxyStatement kind, bool writes, MemoryContext context)
{
	const char *detail = "The request was proposed before; it may still be carried out.";
	ErrorData  *edata;
	PGresult   *error;

	MemoryContextSwitchTo(context);
	edata = CopyErrorData();
	FlushErrorState();
	HOLD_INTERRUPTS();
	error = cancel_statement(kind);
	RESUME_INTERRUPTS();
	if (error != NULL)
		detail = PQresultErrorField(error, PG_DIAG_MESSAGE_DETAIL);
	if (writes && detail != NULL && edata->detail == NULL)
	{
		edata->detail = pstrdup(detail);
		/* after a deadlock, a client would simply write again */
		if (edata->sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED)
		{
			edata->sqlerrcode = ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN;
			edata->constraint_name = pstrdup("outcome_unknown");
		}
	}
	PQclear(error);
	ReThrowError(edata);
}

/* ----------------------------------------------------------------
 *	Refusals
 * ----------------------------------------------------------------
 */

bool
proxy_member_serves(void)
{
	return proxy_execute_quietly("SELECT quorum.read_barrier('3s')");
}

/*
 * The member has refused a statement with 57P03.  Should the session stay with
 * it all the same?  To leave releases the session's locks while its client
 * relies on them.  And healthy members refuse statements too, for example
 * because of max_staleness.
 */
static bool
stays_after_refusal(void)
{
	if (!proxy_has_lease() && !row_locks_are_marked())
		return false;
	if (!proxy_in_transaction())
		return proxy_member_serves();
	proxy_connection.in_doubt = true;	/* find out after the transaction */
	return true;
}

/*
 * The member has answered with an error.  Unless that leaves the outcome open,
 * an interrupt that has waited for the answer comes first, and frees the error.
 */
static void
note_failed_write(PGresult *error)
{
	if (!sent_write_exists() || proxy_leaves_outcome_open(error))
		return;
	sent_write_refused();
	PG_TRY();
	{
		CHECK_FOR_INTERRUPTS();
	}
	PG_CATCH();
	{
		PQclear(error);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/*
 * Does the first answer to a write that decides the transaction prove that it
 * was not made?  A member ends its session before such a write, or after it has
 * answered.  One that sends no reports is too old to promise that.
 */
static bool
ends_before_write(const PGresult *first)
{
	return sent_write_exists() && proxy_connection.reports &&
		proxy_is_fatal(first);
}

/* Takes the error of a member that the session is about to leave, or NULL */
static void
note_refusal(PGresult *error)
{
	PQclear(vain_wait);
	vain_wait = NULL;
	if (error != NULL && proxy_has_waited_for_leader(error))
		vain_wait = error;
	else
		PQclear(error);
}

/*
 * After a new connection.  It goes to a member without a leader only if no
 * member has one.  A call that has waited for a leader already must not wait
 * again on each of them.
 */
static void
refuse_second_wait(void)
{
	PGresult   *error = vain_wait;

	if (error == NULL || !proxy_connection.leaderless)
		return;
	vain_wait = NULL;
	proxy_raise(error);
}

/* Returns false if a doubt about the member turns out to be right */
static bool
clear_doubt(void)
{
	if (!proxy_connection.in_doubt || proxy_in_transaction())
		return true;
	proxy_connection.in_doubt = false;
	return proxy_member_serves();
}

/* ----------------------------------------------------------------
 *	COMMIT
 * ----------------------------------------------------------------
 */

static void
execute_commit(const char *sql)
{
	ProxyLimit	limit = proxy_limit(true);
	PGresult   *result;
	PGresult   *next;
	bool		committed;

	sent_write_begin();
	result = PQsendQuery(proxy_connection.conn, sql) ?
		proxy_next_result(limit) : NULL;
	if (result != NULL && ends_before_write(result))
	{
		PQclear(result);
		sent_write_refused();
		proxy_leave_member();
		proxy_require_transaction();
	}
	if (result == NULL || proxy_is_fatal(result) ||
		PQstatus(proxy_connection.conn) != CONNECTION_OK)
	{
		proxy_leave_member();
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
				 errreason("outcome_unknown"),
				 errmsg("connection to the member has been lost"),
				 errdetail("It is unknown whether the writes of this transaction were executed.")));
	}
	while ((next = proxy_next_result(limit)) != NULL)
		PQclear(next);
	if (!proxy_is_complete())
		proxy_leave_member();
	if (PQresultStatus(result) != PGRES_COMMAND_OK)
	{
		note_failed_write(result);
		/* another member does not have the writes, but serves the next ones */
		if (proxy_is_unable(result) && !stays_after_refusal())
			proxy_leave_member();
		proxy_raise(result);
	}
	/* a transaction that has failed answers COMMIT with ROLLBACK */
	committed = strcmp(PQcmdStatus(result), "COMMIT") == 0;
	PQclear(result);
	if (!committed)
		ereport(ERROR,
				(errcode(ERRCODE_TRANSACTION_ROLLBACK),
				 errreason("rolled_back"),
				 errmsg("the member has rolled back the writes of this transaction")));
}

void
proxy_commit(bool chain)
{
	MemoryContext context = CurrentMemoryContext;

	/* the tables must commit with the keys, even if the client has gone */
	proxy_ignore_client();
	PG_TRY();
	{
		execute_commit(chain ? "COMMIT AND CHAIN" : "COMMIT");
	}
	PG_CATCH();
	{
		proxy_end_overdue();
		if (is_executing())
			rethrow_interrupted(PROXY_WRITE, true, context);
		PG_RE_THROW();
	}
	PG_END_TRY();
	proxy_end_overdue();
}

/* ----------------------------------------------------------------
 *	Other statements
 * ----------------------------------------------------------------
 */

/* Visit the results of what was sent.  Errors of the member are raised. */
static Outcome
read_results(ProxyLimit limit, bool last_try, ProxyResultVisit visit, void *arg)
{
	PGresult   *result;
	PGresult   *error = NULL;

	result = proxy_next_result(limit);
	if (result != NULL && ends_before_write(result))
	{
		PQclear(result);
		sent_write_refused();
		return NOT_DONE;
	}
	for (; result != NULL; result = proxy_next_result(limit))
	{
		if (PQresultStatus(result) == PGRES_FATAL_ERROR)
		{
			/* read to the end, so that the connection can be used again */
			PQclear(error);
			error = result;
			continue;
		}
		if (visit != NULL && PQresultStatus(result) != PGRES_COMMAND_OK)
		{
			visit(result, arg);
			FAULT_POINT("proxy_rows");
		}
		PQclear(result);
	}
	if (!proxy_is_complete() || (error != NULL && proxy_is_fatal(error)))
	{
		PQclear(error);
		return UNKNOWN;
	}
	if (error == NULL)
		return DONE;
	note_failed_write(error);
	if (!proxy_is_unable(error) || last_try || stays_after_refusal())
		proxy_raise(error);
	note_refusal(error);
	return NOT_DONE;
}

/*
 * Prepare a statement, unless this connection has it.  Returns false if another
 * member must be tried.  Errors of the member are raised.
 */
static bool
try_prepare(const ProxyRequest *request, bool last_try)
{
	static uint64 names = 0;
	ProxyPrepared *prepared = request->prepared;

	if (prepared == NULL || prepared->connection == proxy_connection_number())
		return true;
	/* an attempt that was interrupted may have taken its name */
	snprintf(prepared->name, sizeof(prepared->name), "q" UINT64_FORMAT,
			 ++names);
	if (!PQsendPrepare(proxy_connection.conn, prepared->name, request->sql, 0,
					   NULL) ||
		read_results(proxy_limit(true), last_try, NULL, NULL) != DONE)
		return false;
	prepared->connection = proxy_connection_number();
	return true;
}

/*
 * Returns false if the statement could not be sent.
 *
 * Even a single row needs single-row mode.  Otherwise libpq drops it if an
 * error follows, and cancel_statement() would not learn of a lock.
 */
static bool
send_statement(const ProxyRequest *request)
{
	PGconn	   *conn = proxy_connection.conn;
	bool		sent;

	if (request->prepared != NULL)
		sent = PQsendQueryPrepared(conn, request->prepared->name,
								   request->nparams, request->values, NULL,
								   NULL, request->binary);
	else
		sent = PQsendQueryParams(conn, request->sql, request->nparams, NULL,
								 request->values, NULL, NULL, 0);
	if (sent)
		(void) PQsetSingleRowMode(conn);
	return sent;
}

/*
 * Pass on pg_quorum.request_timeout.  While it has its default here, the member
 * uses its own.  Returns false if the connection has failed.
 */
static bool
send_request_timeout(void)
{
	if (likely(proxy_connection.timeout == setting_request_timeout))
		return true;
	/* a rollback would undo it */
	proxy_connection.timeout = proxy_is_open() ? -1 : setting_request_timeout;
	if (setting_request_timeout == DEFAULT_REQUEST_TIMEOUT)
		return proxy_execute_quietly("RESET pg_quorum.request_timeout");
	return proxy_execute_quietly(psprintf("SET pg_quorum.request_timeout = %d",
										  setting_request_timeout));
}

/* Pass on the prefix.  Returns false if another member must be tried. */
static bool
send_prefix(const ProxyRequest *request)
{
	char	   *sql = request->of_watches ? proxy_session_reset() :
		request->of_relay ? NULL : proxy_session_change();
	Outcome		outcome = NOT_DONE;

	if (likely(sql == NULL))
		return true;
	/* to stop halfway would cost the connection, and the locks with it */
	HOLD_CANCEL_INTERRUPTS();
	if (PQsendQuery(proxy_connection.conn, sql))
		outcome = read_results(proxy_short_limit(), true, NULL, NULL);
	RESUME_CANCEL_INTERRUPTS();
	if (InterruptPending)
		SetLatch(MyLatch);
	if (outcome == DONE && request->of_watches)
		proxy_session_was_reset();
	else if (outcome == DONE)
		proxy_session_changed();
	return outcome == DONE;
}

/*
 * Give a new connection the session's lease.  A plain read does without, so it
 * needs no quorum.  Returns false if another member must be tried.
 */
static bool
send_lease(const ProxyRequest *request, bool last_try)
{
	char	   *sql;

	if (request->kind == PROXY_READ && request->join == JOIN_NOTHING)
		return true;
	sql = proxy_lease_adoption();
	if (likely(sql == NULL))
		return true;
	if (!PQsendQuery(proxy_connection.conn, sql) ||
		read_results(proxy_limit(true), last_try, NULL, NULL) != DONE)
		return false;
	proxy_lease_adopted();
	return true;
}

/*
 * Make the member's session ready for a statement.  Returns false if another
 * member must be tried.
 */
static bool
ready_session(const ProxyRequest *request, bool last_try)
{
	ProxyStatement kind = request->kind;

	/* a stream cannot move to another member once it was sent */
	if (kind == PROXY_STREAM)
		proxy_connection.in_doubt = true;
	if (!clear_doubt() || !send_request_timeout() ||
		!send_lease(request, last_try) || !proxy_ready_row_locks(kind))
		return false;
	/* before a transaction, so that it lasts; within one, after its savepoint */
	if (!proxy_in_transaction() && !send_prefix(request))
		return false;
	proxy_join_transaction(request->join);
	return send_prefix(request);
}

/* A write is not given up early, since it may yet succeed where it is */
static ProxyLimit
limit_of(const ProxyRequest *request, bool last_try)
{
	ProxyLimit	limit = proxy_limit(request->brief);

	limit.may_leave = request->kind == PROXY_READ && !last_try &&
		proxy_can_move();
	return limit;
}

/* Execute the statement on the present connection */
static Outcome
try_request(const ProxyRequest *request, bool last_try)
{
	MemoryContext context = CurrentMemoryContext;
	volatile Outcome outcome = NOT_DONE;
	volatile bool joined = false;
	volatile bool sent = false;

	PG_TRY();
	{
		joined = ready_session(request, last_try);
		if (joined && try_prepare(request, last_try))
		{
			CHECK_FOR_INTERRUPTS();
			proxy_lease_before(request->kind);
			sent = send_statement(request);
		}
		if (sent && request->kind == PROXY_WRITE)
			sent_write_begin();
		if (sent)
			outcome = read_results(limit_of(request, last_try),
								   last_try || request->kind == PROXY_STREAM,
								   request->visit, request->arg);
	}
	PG_CATCH();
	{
		/* to prepare a statement writes nothing, and obtains no lock */
		ProxyStatement kind = sent ? request->kind : PROXY_READ;

		proxy_end_overdue();
		if (is_executing() && joined)
			rethrow_interrupted(kind, kind == PROXY_WRITE &&
								request->join != JOIN_WRITES, context);
		if (is_executing())
			proxy_disconnect();
		PG_RE_THROW();
	}
	PG_END_TRY();
	proxy_end_overdue();
	return outcome;
}

void
proxy_run(const ProxyRequest *request)
{
	int			tries;
	bool		about_locks = request->kind >= PROXY_SESSION;

	session_refuse_parallel_worker();
	if (!request->of_watches)
		proxy_require_database();
	proxy_begin_waits(request->awaited);
	note_refusal(NULL);
	proxy_update_members();
	tries = list_length(proxy_members()) + 1;
	while (tries-- > 0)
	{
		Outcome		outcome;
		bool		repeatable;

		proxy_check_connection();
		if (proxy_connection.conn != NULL && proxy_can_move() &&
			proxy_member_is_given_up())
			proxy_leave_member();
		proxy_connect();
		refuse_second_wait();
		outcome = try_request(request, tries == 0);
		if (outcome == DONE)
		{
			if (about_locks)
				proxy_lease_used();
			return;
		}

		/*
		 * What waits for the commit has had no effect.  If the member had a
		 * transaction, the next try reports the loss of that.
		 */
		repeatable = request->kind <= PROXY_FENCE ||
			request->join == JOIN_WRITES;
		proxy_leave_member();
		if (request->visit != NULL)
			request->visit(NULL, request->arg);
		/* the client may idle now, while its key holds up a queue */
		if (outcome == UNKNOWN && about_locks && proxy_lease_needs_sweep())
			proxy_execute("SELECT", 0, NULL, PROXY_FENCE, NULL, NULL);
		if (outcome == UNKNOWN && !repeatable)
			ereport(ERROR,
					(errcode(ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN),
					 errreason("outcome_unknown"),
					 errmsg("connection to the member has been lost"),
					 errdetail("It is unknown whether the statement was executed.")));
	}
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errreason("no_member"),
			 errmsg("no member of the cluster could execute the statement")));
}

/*
 * proxy_execute() -- see connection.h.
 */
void
proxy_execute(const char *sql, int nparams, const char *const *values,
			  ProxyStatement kind, ProxyResultVisit visit, void *arg)
{
	proxy_execute_prepared(sql, NULL, nparams, values, kind, visit, arg);
}

/*
 * proxy_execute_prepared() -- see connection.h.
 */
void
proxy_execute_prepared(const char *sql, ProxyPrepared *prepared, int nparams,
					   const char *const *values, ProxyStatement kind,
					   ProxyResultVisit visit, void *arg)
{
	ProxyRequest request = {sql, prepared, nparams, values, kind, visit, arg,
		false, NULL, false, false, JOIN_NOTHING, false};

	proxy_run(&request);
}

/* ProxyResultVisit */
static void
take_pulled(const PGresult *result, void *arg)
{
	if (PQntuples(result) > 0)
		*(ProtobufCMessage **) arg =
			pb_unpack(&quorum__pull_response__descriptor,
					  PQgetvalue(result, 0, 0), PQgetlength(result, 0, 0));
}

Quorum__PullResponse *
proxy_pull(const Quorum__PullRequest *pull)
{
	static ProxyPrepared prepared;
	ProtobufCMessage *response = NULL;
	size_t		len;
	const char *bytes = pb_pack(&pull->base, &len);
	const char *value = proxy_bytea(bytes, len);
	ProxyRequest request = {
		.sql = "SELECT quorum.pull($1::bytea)",
		.prepared = &prepared,
		.nparams = 1,
		.values = &value,
		.kind = PROXY_READ,
		.visit = take_pulled,
		.arg = &response,
		.brief = true,
		.binary = true,
		.of_watches = pull->check == NULL || MyBackendType == B_BG_WORKER
	};

	proxy_run(&request);
	if (response == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_PROTOCOL_VIOLATION),
				 errmsg("result of quorum.pull() is malformed")));
	return (Quorum__PullResponse *) response;
}

/*
 * proxy_take_bigint() -- see connection.h.
 */
void
proxy_take_bigint(const PGresult *result, void *arg)
{
	if (PQntuples(result) > 0)
		*(int64 *) arg = strtoi64(PQgetvalue(result, 0, 0), NULL, 10);
}

const char *
proxy_bytea(const void *bytes, size_t len)
{
	char	   *text = palloc(2 * len + 3);

	text[0] = '\\';
	text[1] = 'x';
	text[2 + hex_encode(bytes, len, text + 2)] = '\0';
	return text;
}
