/*-------------------------------------------------------------------------
 *
 * sql.h
 *	  Shared functions of the SQL interface.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/sql.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_H
#define PGQ_SQL_H

#include "fmgr.h"
#include "funcapi.h"
#include "utils/jsonb.h"

#include "command.pb-c.h"
#include "declarations/declarations.h"
#include "storage/storage.h"
#include "store/read/range.h"
#include "transaction/lone.h"

/* SQL types of keys and values */
typedef enum SqlForm
{
	SQL_TEXT,					/* text in the database encoding */
	SQL_BYTES,					/* bytea */
	SQL_ANY						/* any type, as text; only for values to write */
} SqlForm;

/* Define the entry points of a function for text and bytea keys */
#define KEY_FORMS(name) \
SQL_FUNCTION(quorum_##name##_text) \
{ return name##_form(fcinfo, SQL_TEXT); } \
SQL_FUNCTION(quorum_##name##_bytea) \
{ return name##_form(fcinfo, SQL_BYTES); }

/* The same for one that also takes a value of any type */
#define KEY_VALUE_FORMS(name) \
SQL_FUNCTION(quorum_##name##_text) \
{ return name##_form(fcinfo, SQL_TEXT, SQL_TEXT); } \
SQL_FUNCTION(quorum_##name##_text_any) \
{ return name##_form(fcinfo, SQL_TEXT, SQL_ANY); } \
SQL_FUNCTION(quorum_##name##_bytea) \
{ return name##_form(fcinfo, SQL_BYTES, SQL_BYTES); } \
SQL_FUNCTION(quorum_##name##_bytea_any) \
{ return name##_form(fcinfo, SQL_BYTES, SQL_ANY); }

/* ----------------------------------------------------------------
 *	Arguments (arguments.c)
 * ----------------------------------------------------------------
 *
 * A NULL in an optional argument stands for its default.  Returned bytes point
 * into the argument, or into a detoasted copy in the current memory context.
 */

/* ERROR 22023 if the argument called name is NULL */
extern void sql_require_argument(FunctionCallInfo fcinfo, int argno,
								 const char *name);

extern ProtobufCBinaryData sql_arg_key(FunctionCallInfo fcinfo, int argno);
extern ProtobufCBinaryData sql_arg_value(FunctionCallInfo fcinfo, int argno,
										 SqlForm form);
extern bool sql_arg_bool(FunctionCallInfo fcinfo, int argno);
extern int64 sql_arg_int64(FunctionCallInfo fcinfo, int argno);

/* like sql_arg_int64(), but ERROR 22023 if the number is negative */
extern int64 sql_arg_count(FunctionCallInfo fcinfo, int argno,
						   const char *name);

/* palloc'd; NULL if the argument is */
extern char *sql_arg_string(FunctionCallInfo fcinfo, int argno);

/*
 * A range as in etcd, where an empty range_end means the key alone: key at
 * key_argno, range_end at end_argno, prefix at end_argno + 1
 */
extern void sql_arg_range(FunctionCallInfo fcinfo, int key_argno, int end_argno,
						  ProtobufCBinaryData *key,
						  ProtobufCBinaryData *range_end);

/* an interval in milliseconds, -1 if NULL; ERROR 22023 if negative */
extern int	sql_arg_timeout(FunctionCallInfo fcinfo, int argno);

/* an interval in seconds, rounded up, so that no lease lives too short */
extern int64 sql_interval_seconds(const Interval *interval);

/*
 * The TTL of a lease in seconds, at least the smallest that a lease can have;
 * ERROR 22023 if not positive
 */
extern int64 sql_arg_ttl(FunctionCallInfo fcinfo, int argno,
						 int64 default_ttl);

/*
 * the interval max_staleness in microseconds, -1 if NULL; ERROR 22023 if it is
 * negative, or if serializable is true as well
 */
extern int64 sql_arg_max_staleness(FunctionCallInfo fcinfo, int argno,
								   bool serializable);

/*
 * The ten options of range() and op_range(), from first_argno on: revision,
 * max_rows, sort_by, descending, keys_only, min_mod_revision,
 * max_mod_revision, min_create_revision, max_create_revision, serializable
 */
extern void sql_arg_range_options(FunctionCallInfo fcinfo, int first_argno,
								  Etcdserverpb__RangeRequest *request);

/* ----------------------------------------------------------------
 *	Datums and rows (rows.c)
 * ----------------------------------------------------------------
 */

/* bytes as text or bytea; ERROR 22021 if they are not valid text */
extern Datum sql_bytes_datum(const ProtobufCBinaryData *bytes, SqlForm form);

/* the composite type that the function returns, cached in its FmgrInfo */
extern TupleDesc sql_result_desc(FunctionCallInfo fcinfo);

/* A row that is filled column by column; begins as {0} */
typedef struct SqlRow
{
	int			n;
	Datum		values[20];
	bool		isnull[20];
} SqlRow;

/* Null unless the value is known */
extern void row_add_if(SqlRow *row, bool known, Datum value);

#define row_add(row, value)		row_add_if(row, true, value)
#define row_add_int64(row, n)	row_add(row, Int64GetDatum((int64) (n)))

/* Null for NULL */
extern void row_add_text(SqlRow *row, const char *text);

/* The row as the function's result */
extern Datum row_result(FunctionCallInfo fcinfo, SqlRow *row);

/* An array of the texts in a list of char * */
extern Datum sql_text_array(const List *texts);

/* An id in 16 hexadecimal digits, as etcd prints it; NULL for 0 */
extern char *sql_id_text(uint64 id);

/*
 * What users see as the revision of a pending write, for which the store has 0.
 * As arguments, 0 and NULL would mean the default, whereas this is refused.  It
 * is far from 0, so that the common "revision + 1" is refused too.
 */
#define SQL_NO_REVISION		(-1000000)

static inline int64
sql_shown_revision(int64 revision)
{
	return revision == 0 ? SQL_NO_REVISION : revision;
}

/* ERROR 22023 if the argument with this name is negative */
extern void sql_refuse_no_revision(int64 revision, const char *name);

/* Columns of quorum.kv and quorum.kv_bytes */
#define SQL_KV_COLUMNS		6
extern void sql_kv_values(const Mvccpb__KeyValue *kv, SqlForm form,
						  bool keys_only, Datum *values, bool *isnull);
extern Datum sql_kv_datum(FunctionCallInfo fcinfo, const Mvccpb__KeyValue *kv,
						  SqlForm form);

/* Columns of quorum.event and quorum.event_bytes */
#define SQL_EVENT_COLUMNS	8
extern void sql_event_values(const Mvccpb__Event *event, SqlForm form,
							 Datum *values, bool *isnull);

/*
 * Collects the rows of a set-returning function in a tuplestore, which is
 * written to disk beyond work_mem.  row_context is reset after each row.
 */
typedef struct SqlRowSink
{
	ReturnSetInfo *rsinfo;
	MemoryContext row_context;
	SqlForm		form;
	bool		keys_only;
	int64		rows;			/* rows added so far */
} SqlRowSink;

extern void sql_sink_begin(SqlRowSink *sink, FunctionCallInfo fcinfo,
						   SqlForm form);
/* for a function that returns a set of a scalar type */
extern void sql_sink_begin_scalar(SqlRowSink *sink, FunctionCallInfo fcinfo,
								  SqlForm form);
extern void sql_sink_row(SqlRowSink *sink, Datum *values, bool *isnull);
extern void sql_sink_end(SqlRowSink *sink);

/* StoreKvVisit and StoreEventVisit that add a row; arg is the SqlRowSink */
extern bool sql_sink_kv(const Mvccpb__KeyValue *kv, void *arg);
extern bool sql_sink_event(const Mvccpb__Event *event, void *arg);

/* ----------------------------------------------------------------
 *	Errors (errors.c)
 * ----------------------------------------------------------------
 */

/*
 * Raise the SQL error for a refusal; error must not be STORE_OK.  The
 * revisions appear in the detail of errors about revisions.
 */
extern void sql_raise(StoreError error, int64 revision,
					  int64 compacted_revision);

/* The same with the judge's cause, which may be empty, as the detail */
extern void sql_raise_because(StoreError error, const char *cause);

/*
 * Run the body of a function that has been given a secret (auth.c).  From here
 * on, pg_stat_activity and the log show another statement.  Errors raised in
 * the body have no context, since that would quote the statement of a calling
 * function, or the parameters of a prepared statement.
 */
extern Datum sql_call_with_secret(PGFunction body, FunctionCallInfo fcinfo,
								  const char *shown);

/*
 * SQL_FUNCTION() for a function that can be given a secret.  The statement is
 * hidden on a proxy too.
 */
#define SQL_FUNCTION_WITH_SECRET(name, shown) \
static Datum name##_hidden(PG_FUNCTION_ARGS); \
PG_FUNCTION_INFO_V1(name); \
Datum \
name(PG_FUNCTION_ARGS) \
{ \
	return sql_call_with_secret(name##_hidden, fcinfo, shown); \
} \
PROXY_FUNCTION(static, name##_hidden)

static inline void
sql_check(StoreError error, const StoreRangeInfo *info)
{
	if (unlikely(error != STORE_OK))
		sql_raise(error, info->revision, info->compacted_revision);
}

/* ----------------------------------------------------------------
 *	Access (access.c)
 * ----------------------------------------------------------------
 */

/*
 * ERROR unless the library is preloaded and serves this database, and this
 * instance is a member.  Also ERROR in a parallel worker.
 */
extern void sql_require_member(void);

/*
 * Open the store; NULL if it does not exist or is not yet formatted.  With
 * nowait, also NULL if it is locked.  Close it with sql_end_read().
 */
extern Relation sql_open_store_if_any(bool nowait);

/* The command for a request of a type that only one kind of command has */
extern Quorum__Command *sql_command(ProtobufCMessage *request);

/*
 * sql_require_member(), and ERROR 25006 in a read-only transaction or on a
 * standby.  function is the SQL function's name without its schema.
 */
extern void sql_require_writable(const char *function);

/* The same for functions that a proxy executes itself */
extern void sql_require_local_write(const char *function);

/*
 * Open the store for a read.  Unless serializable, wait for a read barrier
 * first.  sql_end_read() closes the store and releases its lock immediately,
 * not at the end of the transaction.
 */
extern Relation sql_begin_read(bool serializable);

/* The same, but also for a store that awaits its contents */
extern Relation sql_begin_import_read(bool serializable);

/* ERROR 57P03 if it does; for calls that only ask the leader */
extern void sql_require_contents(void);

/*
 * Like sql_begin_read(), with a bound on staleness in microseconds (-1: none).
 * With a bound it does not wait: ERROR 57P03 if the state may be older.
 */
extern Relation sql_begin_bounded_read(bool serializable, int64 max_staleness);
extern void sql_end_read(Relation store);

/*
 * Check a command against the configured limits, execute it, and raise an
 * error if the state machine refuses it.  The result is palloc'd.
 */
extern Quorum__Result *sql_execute(Quorum__Command *command);

/*
 * Like sql_execute(), but a refusal of the state machine is returned in
 * result->error.
 */
extern Quorum__Result *sql_try_execute(Quorum__Command *command);

/* ----------------------------------------------------------------
 * The caller of a read or command (caller.c)
 * ----------------------------------------------------------------
 *
 * Superusers and members of the role that owns the extension act as the
 * store's user root.  The store maps every other role to a user.
 */

/* the current role, for reads of the open store; valid until the next call */
extern const StoreCaller *sql_caller(Relation store);

/* like sql_caller(), for another role */
extern const StoreCaller *sql_caller_of_role(Relation store, Oid role);

/*
 * Add the caller to a command, unless authentication was off when this session
 * last looked.  It may have been turned on since.  Therefore, if a command is
 * refused with STORE_USER_EMPTY, call sql_name_caller_now().  It returns true
 * if the command had no caller and has one now; the command must then be sent
 * again.  sql_execute() does all of this.
 */
extern void sql_name_caller(Quorum__Command *command);
extern bool sql_name_caller_now(Quorum__Command *command);

/*
 * ERROR 42501 if authentication is on and the current role does not have the
 * store's role root.  For operations that are not commands in the log.
 */
extern void sql_require_admin(void);

/*
 * ERROR 42501 if authentication is on and the current role is not a user of
 * the store.  For operations that need no permission on keys and are not
 * commands in the log.
 */
extern void sql_require_user(void);
/* ... or may not write all keys that are attached to these leases */
extern void sql_require_leases(const int64 *ids, int n);

/* permission checks for SELECT on quorum.mvcc and quorum.raft_log */
extern void *sql_scan_begin(Relation rel, StorageKind kind);
extern bool sql_scan_permits(void *access, const TreeItem *item);

/* ----------------------------------------------------------------
 *	Transactions (txn.c, txn_types.c)
 * ----------------------------------------------------------------
 */

/* Parse the operator of a comparison: = <> != < > */
extern Etcdserverpb__Compare__CompareResult
sql_compare_operator(const char *name);

/* Let a comparison be about a number: any target but VALUE */
extern void sql_compare_number(Etcdserverpb__Compare *compare,
							   Etcdserverpb__Compare__CompareTarget target,
							   int64 number);

/*
 * Execute a transaction: on this member's store if it only reads, otherwise
 * through the log, or as pending.h describes.  ERROR if it is refused.
 */
extern Quorum__Result *sql_run_txn(WriteMode mode,
								   Etcdserverpb__TxnRequest *request);

/*
 * Fill a request from three arrays: comparisons, operations on success and
 * operations on failure.  A NULL array is empty.
 */
extern void sql_arg_txn(FunctionCallInfo fcinfo, int first_argno,
						Etcdserverpb__TxnRequest *request);

/* ----------------------------------------------------------------
 *	Leases (leases.c)
 * ----------------------------------------------------------------
 */

/* Grant a lease of ttl seconds, and return its id; a random one if id is 0 */
extern int64 sql_grant_lease(int64 id, int64 ttl);

/* ----------------------------------------------------------------
 *	quorum.raft_log (raft_log.c)
 * ----------------------------------------------------------------
 */

/* StorageLogRow: fills (index, term, type, size, request) */
extern bool sql_raft_log_row(TupleDesc desc, const LogEntry *entry,
							 Datum *values, bool *isnull);

/*
 * ERROR 42501 unless the current role has the privileges of quorum_peer
 * (cluster.c)
 */
extern void sql_require_peer(void);

/* ----------------------------------------------------------------
 *	Logical replication (publication.c)
 * ----------------------------------------------------------------
 */

/* After CREATE PUBLICATION ... FOR ALL TABLES */
extern void sql_note_publication(void);

/* ----------------------------------------------------------------
 *	Locks on the extension's tables (lock_table.c)
 * ----------------------------------------------------------------
 */

/*
 * ERROR 42501 if this utility statement would lock them without the right.
 * Returns the statement to execute, which can be a copy.
 */
extern struct PlannedStmt *sql_check_table_locks(struct PlannedStmt *statement);

/* count_forms.c: give a type to the parameter in count($1) */
extern void sql_install_count_hook(void);

/* keys_plan.c: tell the planner that the keys of quorum.keys are unique */
extern void sql_install_keys_hook(void);

/* ----------------------------------------------------------------
 *	Operation (operation.c)
 * ----------------------------------------------------------------
 */

/* The name of an Etcdserverpb__AlarmType */
extern const char *sql_alarm_name(int alarm);

/* The name of a member in a list of Quorum__Member; NULL if it is not there */
extern const char *sql_member_name(List *members, uint64 id);
extern char *sql_arg_conninfo(FunctionCallInfo fcinfo, int argno);

#endif							/* PGQ_SQL_H */
