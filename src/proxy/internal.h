/*-------------------------------------------------------------------------
 *
 * internal.h
 *	  What the files of this folder share.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/internal.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_PROXY_INTERNAL_H
#define PGQ_PROXY_INTERNAL_H

#include "access/xact.h"
#include "nodes/pg_list.h"

#include "util/clock.h"
#include "proxy/connection.h"

/* Time for a short statement, and for one that was cancelled to end, in ms */
#define PROXY_SHORT_MS			5000

/* Time by which a healthy member can be later than expected, in ms */
#define PROXY_SLACK_MS			250

/* Longest interval at which the keeper renews a lease, in ms */
#define PROXY_RENEW_MS			1000

/* ---------- statement.c ---------- */

/* What a statement leaves to the commit of the member's transaction */
typedef enum ProxyJoin
{
	JOIN_NOTHING,				/* so it begins none */
	JOIN_CONDITIONS,			/* on which the transaction's changes depend */
	JOIN_FENCE,					/* a token, which counts even without changes */
	JOIN_WRITES
} ProxyJoin;

/* A statement, and what is known about it; see proxy_execute_prepared() */
typedef struct ProxyRequest
{
	const char *sql;
	ProxyPrepared *prepared;
	int			nparams;
	const char *const *values;
	ProxyStatement kind;
	ProxyResultVisit visit;
	void	   *arg;
	bool		brief;			/* the member's request timeout limits it */
	const char *awaited;		/* see proxy_begin_waits() */
	bool		binary;			/* the format of its rows, if it is prepared */
	bool		of_relay;		/* it serves sessions with any prefix */
	ProxyJoin	join;
	bool		of_watches;		/* see proxy_session_reset() */
} ProxyRequest;

/*
 * Execute a request on a member, and try others if that fails.  ERROR if none
 * can, or if the outcome is unknown and the request must not be repeated.
 */
extern void proxy_run(const ProxyRequest *request);

/*
 * read_set.c
 *
 * proxy_with_read_set() gives a SELECT one more parameter.  Its value is
 * proxy_read_set_for(), which returns NULL if the call needs none.
 * proxy_send_read_set() is for the end of the member's transaction.
 */
extern char *proxy_with_read_set(const char *select, int parameter);
extern const char *proxy_read_set_for(const ProxyRequest *request);
extern void proxy_send_read_set(bool check);

/* During a user's call; the proxy's own statements must not change the set */
extern bool proxy_takes_reports;

/*
 * Execute statements without results.  Raises no errors of the member; returns
 * false if it failed, and then the connection may be in any state.
 */
extern bool proxy_execute_quietly(const char *sql);

/* Can the member serve anybody?  Its session must not be in a transaction. */
extern bool proxy_member_serves(void);

/*
 * Commit the member's transaction, and raise its errors.  chain begins
 * another.
 */
extern void proxy_commit(bool chain);

/* ---------- for_update.c ---------- */

/* May this transaction have any? */
extern bool proxy_has_locked_rows;

/*
 * Before each statement: pass on lock_timeout, and raise 40001 for a write if
 * the locks were lost.  Returns false if the connection has failed.
 */
extern bool proxy_ready_row_locks(ProxyStatement kind);

/* During a statement: if the member waits for a row lock, look for deadlocks */
extern void proxy_attend_row_lock_wait(void);

/* Before the commit: ERROR unless the locks have been held until now */
extern void proxy_check_row_locks(XactEvent event);

/* This subtransaction has aborted, or the transaction has ended */
extern void proxy_unlock_rows(SubTransactionId id);

/* ---------- transaction.c ---------- */

/*
 * Before a statement: begin a transaction on the member if it needs one, and
 * bring the savepoints of an existing one up to date
 */
extern void proxy_join_transaction(ProxyJoin join);

/* Before a call that gives up a lock or a lease */
extern void proxy_expect_give_up(void);

/* ERROR 57P03 if the member's transaction has ended with its connection */
extern void proxy_require_transaction(void);

/* Must be called when the connection is given up */
extern void proxy_transaction_lost(void);

/* ---------- connection.c ---------- */

typedef struct ProxyConnection
{
	PGconn	   *conn;			/* NULL: there is none */
	int			member;			/* in proxy_members() */
	ClockTime	dialed_at;		/* when the attempt to connect began */
	int			own_timeout;	/* the member's pg_quorum.request_timeout */
	int			timeout;		/* the one that was set there; -1: unknown */
	bool		in_doubt;		/* the member may be unable to serve anybody */
	bool		leaderless;		/* it has said so at the login */
	bool		reports;		/* it tells of the session's lease and locks */
	bool		ended;			/* it has sent a FATAL error */
} ProxyConnection;

extern ProxyConnection proxy_connection;

/* Make sure that there is a connection, or raise ERROR 57P03 or 55000 */
extern void proxy_connect(void);

/* Give it up if it has ended since its last use.  Does not wait. */
extern void proxy_check_connection(void);

/* Different for each connection, and 0 if there is none */
extern uint64 proxy_connection_number(void);

/* Is the member's session in a transaction? */
extern bool proxy_is_open(void);

/* Would the session lose nothing with its connection? */
extern bool proxy_can_move(void);

/* Has a session found its member silent, while another may answer? */
extern bool proxy_member_is_given_up(void);

/* ---------- roster.c ---------- */

/* The conninfos of the members.  Valid until proxy_update_members(). */
extern List *proxy_members(void);

/* The proxy_find_place() of one of them */
extern int	proxy_member_place(int member);

/* Between statements: take a new setting, and what the scout has learned */
extern void proxy_update_members(void);

/* The "host=H port=P" of each server that a conninfo names */
extern List *proxy_addresses_of(const char *conninfo);
extern char *proxy_address(const char *host, const char *port);

/* For the scout: the cluster has members with these addresses now */
extern void proxy_remember_members(List *addresses);

/* Their part of proxy_shmem_size() and proxy_shmem_init() */
extern Size proxy_roster_size(void);
extern void proxy_roster_init(void);

/* ---------- members.c; a member is an index into proxy_members() ---------- */

/* So many members have a place of their own in shared memory */
#define PROXY_PLACES			64

/* The number of the place for this conninfo, the same in all processes */
extern int	proxy_find_place(const char *conninfo);

/* It has held up a login in vain.  New connections avoid the member. */
extern void proxy_note_unreachable(int member);

/* The member hangs as a whole, so its present connections are useless too */
extern void proxy_note_silent(int member);

/* It has shown that it takes part; and that by serving an urgent call */
extern void proxy_note_alive(int member, ClockTime asked_at);
extern void proxy_note_served(int member, ClockTime asked_at);

/*
 * When an avoided member has failed.  0 if the caller is to try it: it is not
 * avoided, or it is the caller's turn to see whether it is back.
 */
extern ClockTime proxy_avoided_since(int member);

/* Has it failed, and not shown since then that it takes part? */
extern bool proxy_has_failed(int member);

/* Was it found silent after this time, while another is not avoided? */
extern bool proxy_should_leave(int member, ClockTime connected_at);

/* Has it served no urgent call for unusually long, counting from this time? */
extern bool proxy_is_late(int member, ClockTime since);

/* May this session compare it with the others?  No other does for so long. */
extern bool proxy_claim_comparison(int member, int for_ms);
extern void proxy_defer_comparison(int member, ClockTime until);

/* Their part of proxy_shmem_size() and proxy_shmem_init() */
extern Size proxy_members_size(void);
extern void proxy_members_init(void);

/* ---------- compare.c ---------- */

typedef enum ComparisonState
{
	COMPARISON_NONE,			/* there is none, or it has just ended */
	COMPARISON_OPEN,
	COMPARISON_LED				/* another member is ahead, so it ends soon */
} ComparisonState;

/*
 * Begin to compare the session's member with the others, unless some session has
 * just done so.  The steps never wait, and may call proxy_note_silent().  The
 * caller must end it, also after an error.
 */
extern void proxy_begin_comparison(void);
extern ComparisonState proxy_step_comparison(void);
extern void proxy_end_comparison(void);

/* ---------- urgent.c ---------- */

/* For each wait: the time that it may sleep, and whether it is to end */
extern long proxy_urgent_sleep_ms(long sleep_ms);
extern bool proxy_urgent_gives_up(ClockTime silent_since);

/*
 * The same for any other brief call; may_leave is that of its ProxyLimit.  The
 * caller of the wait must call proxy_end_overdue(), also after an error.
 */
extern bool proxy_overdue_gives_up(ClockTime silent_since, bool may_leave);
extern void proxy_end_overdue(void);

/* ---------- loopback.c ---------- */

/* How a member's other database reaches that of the store; palloc'd */
extern char *proxy_loopback_conninfo(void);

/*
 * After that connection was opened: ERROR 42501 if the session's login may not
 * connect to that database, and 53300 if it has taken a reserved slot
 */
extern void proxy_loopback_admit(void);

/* ---------- release.c ---------- */

/* A query for one boolean: is the server's release before the oldest peer's? */
extern const char *const proxy_unsupported_query;

/* Report with SQLSTATE 55000 that this peer must be upgraded, and how */
extern void proxy_report_unsupported(int level, const char *peer);

/* ---------- session.c ---------- */

/* What the greeting tells of the login on a member */
typedef struct ProxyLogin
{
	const char *prefix;			/* can have placeholders */
	const char *database;
	bool		may_set_prefix;
	bool		knows_proxies;	/* the member has the settings of client.c */
} ProxyLogin;

/* For the greeting: an expression that tells the member who calls */
extern char *proxy_session_introduction(void);

/* The greeting with that expression has succeeded */
extern void proxy_session_begins(const ProxyLogin *login);

/* For prefix_hook.  Connects if the session has not done so yet. */
extern ProtobufCBinaryData proxy_whole_prefix(ProtobufCBinaryData own);

/* Their part of proxy_shmem_size() and proxy_shmem_init() */
extern Size proxy_session_size(void);
extern void proxy_session_init(void);

/*
 * The statements that the member must execute before a call; NULL if there are
 * none.  Call proxy_session_changed() when they have succeeded.
 */
extern char *proxy_session_change(void);
extern void proxy_session_changed(void);

/*
 * The same before the events of watches are read.  Each watch has been checked
 * with the role and prefix that made it, and the session may have others now.
 */
extern char *proxy_session_reset(void);
extern void proxy_session_was_reset(void);

/* ---------- database.c ---------- */

/* ERROR 55000 unless this database may use the keys of the session's prefix */
extern void proxy_require_database(void);

/* A member was reached, so the setting is no mistake; see proxy_mark.c */
extern void proxy_ensure_mark(void);

/* ---------- client.c ---------- */

/* With this name a proxy's session logs in; a space and the caller may follow */
#define PROXY_APPLICATION		"pg_quorum proxy"

/* Who calls on the proxy, and the prefix of that session */
#define PROXY_CALLER_SETTING	"pg_quorum.proxy_caller"
#define PROXY_PREFIX_SETTING	"pg_quorum.proxy_prefix"

/* Called at each login on a member */
extern void proxy_client_note_login(void);

/* ---------- lease.c ---------- */

/* The next call can give the member's session a lease with this TTL in s */
extern void proxy_lease_expected(int64 ttl);

/* Before each attempt at a statement.  FATAL for a write if a lock is lost. */
extern void proxy_lease_before(ProxyStatement kind);

/* A call has succeeded after which that session can have a lease or locks */
extern void proxy_lease_used(void);
extern bool proxy_has_lease(void);

/* A message with ERRCODE_LEASE_REPORT.  Raises no error. */
extern void proxy_lease_take_report(const char *text);

/* On a member that sends no reports, a call has taken or released a lock */
extern void proxy_lease_count_unreported(int change);

/* The member's session has given up its lease */
extern void proxy_lease_ended(void);

/* This session gives it up, and is about to close the connection */
extern void proxy_lease_leave(void);

/* Must be called when the connection is given up */
extern void proxy_lease_disconnected(void);

/*
 * The statements that give a new connection the session's lease and locks; NULL
 * if there are none.  Call proxy_lease_adopted() when they have succeeded.
 */
extern char *proxy_lease_adoption(void);
extern void proxy_lease_adopted(void);

/* Can a key be left in a queue, which only an adoption would remove? */
extern bool proxy_lease_needs_sweep(void);

/*
 * Release what a cancelled call has obtained.  Returns false if the connection
 * must be given up for that.
 */
extern bool proxy_lease_take_back(void);

/* Before the commit: FATAL if a lock is lost, and ERROR if nobody can tell */
extern void proxy_lease_check_commit(void);

/* After the commit or the abort */
extern void proxy_lease_end_transaction(void);

/* ---------- wait.c ---------- */

/* When to give up on the member, apart from when it hangs as a whole */
typedef struct ProxyLimit
{
	ClockTime	deadline;
	int			silence_ms;		/* without any traffic; 0: no limit */
	bool		may_leave;		/* another member could answer in its place */
} ProxyLimit;

/* The limit for a short statement, and that for any other one */
extern ProxyLimit proxy_short_limit(void);
extern ProxyLimit proxy_limit(bool brief);

/*
 * A call begins.  If it waits in a queue, it gives way to a session that waits
 * for this transaction: awaited is for procedure_give_way(), or NULL.
 */
extern void proxy_begin_waits(const char *awaited);

/* The procedure whose events are being passed on; a REVOKE must end that */
extern Oid	proxy_stream_function;

/* Until the next call, waits go on although the client has gone */
extern void proxy_ignore_client(void);

typedef enum LoginRefusal
{
	LOGIN_NOT_REFUSED,
	LOGIN_DENIED,
	LOGIN_NO_ROOM
} LoginRefusal;

/*
 * Finish an attempt to connect.  NULL if it fails; then *problem tells why, and
 * *refusal is set if the member has refused the login.
 */
struct Dial;
extern PGconn *proxy_await_connection(struct Dial *dial, char **problem,
									  LoginRefusal *refusal);

/*
 * The next result of a statement.  NULL at the end, if the connection failed,
 * or at the limit.  Then proxy_is_complete() tells whether all has come.
 */
extern PGresult *proxy_next_result(ProxyLimit limit);
extern bool proxy_is_complete(void);

/*
 * Execute short statements.  Returns NULL if that fails, and otherwise the last
 * result, which the caller clears.
 */
extern PGresult *proxy_ask(const char *sql);

/* Must be called before the connection is closed */
extern void proxy_end_waits(void);
extern uint32 proxy_wait_event(void);

/* ---------- probe.c ---------- */

/* Begin a further login to a member, which is only to test it */
extern struct Dial *proxy_dial_probe(int member);

/* A call has heard nothing since then.  Does the member hang?  Can wait. */
extern bool proxy_member_hangs(ClockTime silent_since);

/* Their part of proxy_shmem_size() and proxy_shmem_init() */
extern Size proxy_probes_size(void);
extern void proxy_probes_init(void);

/* ---------- cancel.c ---------- */

/* Ask the member to cancel the statement.  False if it does not answer. */
extern bool proxy_cancel(void);

/* ---------- messages.c ---------- */

/* Has the member ended the session?  Then a statement's fate is unknown. */
extern bool proxy_is_fatal(const PGresult *result);

/* Did the member refuse the statement because it cannot serve anybody now? */
extern bool proxy_is_unable(const PGresult *result);

/* May a write have been made in spite of this error? */
extern bool proxy_leaves_outcome_open(const PGresult *result);

/* Did it do so after waiting in vain for a leader with a quorum? */
extern bool proxy_has_waited_for_leader(const PGresult *result);

/* PQnoticeReceiver: pass it on to the client of this session */
extern void proxy_pass_notice(void *arg, const PGresult *result);

/* Raise an error of the member as one of this session; frees the result */
extern void proxy_raise(PGresult *result);

#endif							/* PGQ_PROXY_INTERNAL_H */
