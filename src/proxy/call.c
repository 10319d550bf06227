/*-------------------------------------------------------------------------
 *
 * call.c
 *	  Passes the call of a SQL function on to a member.
 *
 * The member has the same extension, so the call is the same there: its name,
 * its arguments and its result.  Values travel as text, because the composite
 * types of the extension have different OIDs in each database.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/call.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "access/htup_details.h"
#include "access/transam.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/float.h"
#include "utils/guc.h"
#include "utils/hsearch.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"
#include "utils/tuplestore.h"
#include "utils/typcache.h"

#include "util/as_text.h"
#include "declarations/declarations.h"
#include "transaction/local_commit.h"
#include "member/leases/client_watch.h"
#include "member/leases/session_lease.h"
#include "member/leases/session_locks.h"
#include "member/process/procedure.h"
#include "member/process/statement_snapshot.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "store/store.h"

#include "member/process/sent_write.h"
#include "transaction/lone.h"
#include "transaction/snapshot.h"
#include "util/compat.h"
#include "util/read_only.h"
#include "util/reason.h"

/* What is known about a function */
typedef struct ProxyFunction
{
	MemoryContext context;		/* contains all of this */
	TransactionId xmin;			/* the version of its row in pg_proc */
	ItemPointerData tid;
	uint64		row_version;	/* see row_type_version() */
	char	   *name;			/* for messages */
	char	   *sql;
	ProxyPrepared prepared;
	ProxyPrepared with_reads;	/* see proxy_with_read_set() */
	int			traits;
	ProxyStatement kind;
	const char *awaited;		/* see ProxyRequest */
	bool		brief;			/* the request timeout limits its duration */
	FmgrInfo   *outputs;		/* of the arguments; empty for anyelement */
	bool		procedure;
	bool		scalar;
	Oid			result_type;
	FmgrInfo	input;
	Oid			input_param;
	TupleDesc	desc;			/* of a row; NULL for a scalar */
	AttInMetadata *columns;
} ProxyFunction;

typedef struct ProxyFunctionEntry
{
	Oid			oid;			/* hash key */
	ProxyFunction *function;	/* can be NULL */
} ProxyFunctionEntry;

static ProxyStatement
statement_kind(int traits, bool procedure)
{
	if (traits & FN_STREAM)
		return PROXY_STREAM;
	if (procedure)
		return PROXY_PROCEDURE;
	if (traits & FN_FENCE)
		return PROXY_FENCE;
	if (traits & FN_READ)
		return PROXY_READ;
	return traits & FN_SESSION ? PROXY_SESSION : PROXY_WRITE;
}

/* What a function waits for in a queue; NULL if it does not */
static const char *
awaited_by(int traits)
{
	if (traits & FN_AWAITS_LOCK)
		return "lock";
	if (traits & FN_AWAITS_LEADERSHIP)
		return "leadership";
	if (traits & FN_AWAITS_SEMAPHORE)
		return "semaphore";
	return NULL;
}

/*
 * The type that a parameter or column has in a statement.  A prepared statement
 * keeps these types, but those of the extension end when it is dropped.
 */
static const char *
lasting_type(Oid type)
{
	return type < FirstGenbkiObjectId ? format_type_be_qualified(type) : "text";
}

/*
 * The statement for a call.  It names its columns and their types, so that its
 * result stays the same if the member's extension is updated.
 */
static char *
statement_text(const ProxyFunction *function, const char *call)
{
	StringInfoData sql;
	int			i;

	if (function->procedure)
		return psprintf("CALL %s", call);
	if (function->scalar)
		return psprintf("SELECT %s::%s", call,
						lasting_type(function->result_type));

	initStringInfo(&sql);
	for (i = 0; i < function->desc->natts; i++)
	{
		Form_pg_attribute column = TupleDescAttr(function->desc, i);

		appendStringInfoString(&sql, i == 0 ? "SELECT " : ", ");
		if (column->attisdropped)
			appendStringInfoString(&sql, "NULL");
		else
			appendStringInfo(&sql, "%s::%s",
							 quote_identifier(NameStr(column->attname)),
							 lasting_type(column->atttypid));
	}
	appendStringInfo(&sql, " FROM %s", call);
	return sql.data;
}

/* Changes when the composite type is altered that the function returns */
static uint64
row_type_version(const ProxyFunction *function)
{
	if (function->scalar || function->result_type == RECORDOID)
		return 0;
	return assign_record_type_identifier(function->result_type, -1);
}

/* Describe the function with this row of pg_proc, in a new memory context */
static ProxyFunction *
describe(FunctionCallInfo fcinfo, HeapTuple tuple)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum proxy function",
												  ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	ProxyFunction *function = palloc0(sizeof(ProxyFunction));
	Form_pg_proc form = (Form_pg_proc) GETSTRUCT(tuple);
	const char *name = NameStr(form->proname);
	StringInfoData call;
	int			i;

	function->context = context;
	function->xmin = HeapTupleHeaderGetRawXmin(tuple->t_data);
	function->tid = tuple->t_self;
	function->procedure = form->prokind == PROKIND_PROCEDURE;
	function->traits = function_traits(form->oid);
	function->kind = statement_kind(function->traits, function->procedure);
	function->awaited = awaited_by(function->traits);
	function->brief = !function->procedure && function->awaited == NULL &&
		!(function->traits & FN_LONG);
	function->outputs = palloc0(fcinfo->nargs * sizeof(FmgrInfo));

	initStringInfo(&call);
	appendStringInfo(&call, "quorum.%s(", name);
	for (i = 0; i < fcinfo->nargs; i++)
	{
		Oid			type = form->proargtypes.values[i];
		Oid			output;
		bool		is_varlena;

		if (type == ANYELEMENTOID)
			type = TEXTOID;
		else
		{
			getTypeOutputInfo(type, &output, &is_varlena);
			fmgr_info_cxt(output, &function->outputs[i], CurrentMemoryContext);
		}
		appendStringInfo(&call, "%s$%d::%s", i > 0 ? ", " : "", i + 1,
						 lasting_type(type));
		if (type >= FirstGenbkiObjectId)
			appendStringInfo(&call, "::%s", format_type_be_qualified(type));
	}
	appendStringInfoChar(&call, ')');
	function->name = psprintf("quorum.%s()", name);

	if (get_call_result_type(fcinfo, &function->result_type,
							 &function->desc) == TYPEFUNC_COMPOSITE)
	{
		function->desc = BlessTupleDesc(CreateTupleDescCopy(function->desc));
		function->columns = TupleDescGetAttInMetadata(function->desc);
	}
	else
	{
		Oid			input;

		function->scalar = true;
		getTypeInputInfo(function->result_type, &input,
						 &function->input_param);
		fmgr_info_cxt(input, &function->input, CurrentMemoryContext);
	}
	function->row_version = row_type_version(function);
	function->sql = statement_text(function, call.data);
	MemoryContextSwitchTo(old);
	return function;
}

/*
 * The function that is being called.  The session describes it once, and again
 * if its declaration changes.  Valid until the end of the transaction.
 */
static ProxyFunction *
find_function(FunctionCallInfo fcinfo)
{
	static HTAB *functions = NULL;
	Oid			oid = fcinfo->flinfo->fn_oid;
	HeapTuple	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(oid));
	ProxyFunctionEntry *entry;
	ProxyFunction *function;
	bool		found;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", oid);
	if (functions == NULL)
	{
		HASHCTL		control;

		control.keysize = sizeof(Oid);
		control.entrysize = sizeof(ProxyFunctionEntry);
		functions = hash_create("pg_quorum proxy functions", 16, &control,
								HASH_ELEM | HASH_BLOBS);
	}
	entry = hash_search(functions, &oid, HASH_ENTER, &found);
	if (!found)
		entry->function = NULL;
	function = entry->function;
	if (function == NULL ||
		function->xmin != HeapTupleHeaderGetRawXmin(tuple->t_data) ||
		!ItemPointerEquals(&function->tid, &tuple->t_self) ||
		function->row_version != row_type_version(function))
	{
		ProxyFunction *outdated = function;

		function = describe(fcinfo, tuple);
		MemoryContextSetParent(function->context, TopMemoryContext);
		entry->function = function;
		if (outdated != NULL)
		{
			/* as after GRANT; statements must not pile up on the member */
			if (strcmp(outdated->sql, function->sql) == 0)
			{
				function->prepared = outdated->prepared;
				function->with_reads = outdated->with_reads;
			}
			MemoryContextSetParent(outdated->context, TopTransactionContext);
		}
	}
	ReleaseSysCache(tuple);
	return function;
}

/* Where the rows of a call go */
typedef struct ProxyRows
{
	const ProxyFunction *function;
	Tuplestorestate *store;		/* of a set; NULL for a single result */
	TupleDesc	store_desc;
	MemoryContext row_context;
	MemoryContext result_context;
	Datum		value;			/* a single result */
	bool		isnull;
} ProxyRows;

static Datum
scalar_value(const ProxyFunction *function, char *text)
{
	return InputFunctionCall((FmgrInfo *) &function->input, text,
							 function->input_param, -1);
}

/* ProxyResultVisit */
static void
add_rows(const PGresult *result, void *arg)
{
	ProxyRows  *rows = arg;
	const ProxyFunction *function = rows->function;
	int			ncolumns = PQnfields(result);
	int			row;
	int			i;

	if (result == NULL)
	{
		rows->isnull = true;
		if (rows->store != NULL)
			tuplestore_clear(rows->store);
		return;
	}
	for (row = 0; row < PQntuples(result); row++)
	{
		MemoryContext old = MemoryContextSwitchTo(rows->store != NULL ?
												  rows->row_context :
												  rows->result_context);
		char	  **texts = palloc((ncolumns + 1) * sizeof(char *));
		bool		all_null = true;

		for (i = 0; i < ncolumns; i++)
		{
			texts[i] = PQgetisnull(result, row, i) ? NULL :
				PQgetvalue(result, row, i);
			all_null = all_null && texts[i] == NULL;
		}
		if (function->scalar)
		{
			rows->isnull = texts[0] == NULL;
			rows->value = rows->isnull ? (Datum) 0 :
				scalar_value(function, texts[0]);
			if (rows->store != NULL)
				tuplestore_putvalues(rows->store, rows->store_desc,
									 &rows->value, &rows->isnull);
		}
		else
		{
			HeapTuple	tuple;

			if (ncolumns != function->desc->natts)
				ereport(ERROR,
						(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
						 errreason("version_mismatch"),
						 errmsg("the member has another version of pg_quorum"),
						 errhint("Update the extension on all instances.")));
			tuple = BuildTupleFromCStrings(function->columns, texts);
			if (rows->store != NULL)
				tuplestore_puttuple(rows->store, tuple);
			else
			{
				/* a null row arrives as a row of nulls */
				rows->isnull = all_null && !function->procedure;
				rows->value = HeapTupleGetDatum(tuple);
			}
		}
		MemoryContextSwitchTo(old);
		if (rows->store != NULL)
			MemoryContextReset(rows->row_context);
	}
}

/*
 * Write values as the member's session expects them.  Returns the level for
 * AtEOXact_GUC(), or 0 if this session does so already.
 */
static int
set_member_formats(void)
{
	int			nest;

	if (DateStyle == USE_ISO_DATES && IntervalStyle == INTSTYLE_POSTGRES &&
		extra_float_digits > 0)
		return 0;
	nest = NewGUCNestLevel();
	(void) set_config_option("datestyle", "ISO", PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	(void) set_config_option("intervalstyle", "postgres", PGC_USERSET,
							 PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
	(void) set_config_option("extra_float_digits", "3", PGC_USERSET,
							 PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
	return nest;
}

/* The arguments as text, in the formats that the member's session expects */
static const char **
argument_texts(FunctionCallInfo fcinfo, ProxyFunction *function)
{
	const char **texts = palloc0((fcinfo->nargs + 1) * sizeof(char *));
	int			nest;
	int			i;

	/* the store keeps these as text, in the formats of this session */
	for (i = 0; i < fcinfo->nargs; i++)
	{
		if (!OidIsValid(function->outputs[i].fn_oid) && !PG_ARGISNULL(i))
			texts[i] = text_to_cstring(argument_as_text(fcinfo, i));
	}

	nest = set_member_formats();
	for (i = 0; i < fcinfo->nargs; i++)
	{
		if (OidIsValid(function->outputs[i].fn_oid) && !PG_ARGISNULL(i))
			texts[i] = OutputFunctionCall(&function->outputs[i],
										  PG_GETARG_DATUM(i));
	}
	if (nest > 0)
		AtEOXact_GUC(true, nest);
	return texts;
}

/* A call that can make the session's lease begins: watch the client from now */
static void
expect_lease(FunctionCallInfo fcinfo, const ProxyFunction *function)
{
	double		ttl = SESSION_LEASE_TTL;

	if ((function->traits & FN_TAKES_TTL) && !PG_ARGISNULL(0))
		ttl = DatumGetFloat8(DirectFunctionCall2(interval_part,
												 CStringGetTextDatum("epoch"),
												 PG_GETARG_DATUM(0)));
	/* the member refuses any other */
	if (ttl > 0 && ttl <= STORE_MAX_LEASE_TTL)
		proxy_lease_expected((int64) ceil(ttl));
}

/* Decide what a call leaves to the commit, as sql_write_mode() does */
static void
tie_to_transaction(FunctionCallInfo fcinfo, int traits, ProxyRequest *request)
{
	bool		writes = request->kind == PROXY_WRITE;

	if (!proxy_in_transaction() && is_lone(fcinfo->flinfo->fn_expr))
	{
		if (writes)
			sent_write_expect();
	}
	else if (traits & FN_FENCE)
		request->join = JOIN_FENCE;
	else if (setting_commit_mode == COMMIT_IMMEDIATE)
		return;
	else if (writes)
	{
		request->join = JOIN_WRITES;
		if (traits & FN_LOCKS_ROW)
			proxy_expect_row_locks();
	}
	else if (!XactReadOnly)
		request->join = JOIN_CONDITIONS;
}

/*
 * An unlock has failed, and no member has reported that it has taken it over.
 * The keeper would renew the lock for as long as the session lives, and only a
 * member knows which of the session's locks has this name.
 */
static void
abandon_locks(void)
{
	if (geterrcode() == ERRCODE_CANNOT_CONNECT_NOW ||
		geterrcode() == ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN)
		session_locks_lose(LOSS_LEASE_ABANDONED);
}

/* Run a call that gives up a lock or a lease */
static void
run_give_up(const ProxyRequest *request)
{
	int			held = session_locks_count();

	PG_TRY();
	{
		proxy_expect_give_up();
		proxy_run(request);
	}
	PG_CATCH();
	{
		if (request->kind == PROXY_SESSION && session_locks_count() == held)
			abandon_locks();
		PG_RE_THROW();
	}
	PG_END_TRY();
}

static void
call_function(FunctionCallInfo fcinfo, ProxyFunction *function,
			  ProxyStatement kind, ProxyRows *rows)
{
	const char **texts = argument_texts(fcinfo, function);
	ProxyRequest request = {function->sql, &function->prepared, fcinfo->nargs,
		texts, kind, add_rows, rows, function->brief, function->awaited,
	false, false, JOIN_NOTHING, false};

	if (function->traits & (FN_KEYS | FN_FENCE))
		tie_to_transaction(fcinfo, function->traits, &request);

	texts[fcinfo->nargs] = proxy_read_set_for(&request);
	if (texts[fcinfo->nargs] != NULL)
	{
		request.sql = proxy_with_read_set(function->sql, ++request.nparams);
		request.prepared = &function->with_reads;
	}
	client_watch_wait(function->awaited != NULL &&
					  !(function->traits & FN_MAKES_LEASE));
	if (function->traits & FN_EVENTS)
		statement_snapshot_drop(fcinfo);
	PG_TRY();
	{
		proxy_takes_reports = true;
		if (function->traits & FN_GIVES_UP)
			run_give_up(&request);
		else
			proxy_run(&request);
	}
	PG_FINALLY();
	{
		proxy_takes_reports = false;
		proxy_begin_waits(NULL);
		client_watch_wait(false);
	}
	PG_END_TRY();
	if (function->traits & FN_EVENTS)
		statement_snapshot_renew(fcinfo);
	/* an error would hide a write that has been made */
	if (kind < PROXY_WRITE || request.join == JOIN_WRITES)
		snapshot_verify();
}

/*
 * A procedure commits first, as on a member, so that it holds no snapshot in
 * the application's database while it waits.  It is not prepared: CALL cannot
 * name its columns, and has no plan to keep.
 */
static void
call_procedure(FunctionCallInfo fcinfo, ProxyFunction *function,
			   ProxyRows *rows)
{
	const char **texts;
	ProtobufCBinaryData prefix;

	SPI_connect_ext(SPI_OPT_NONATOMIC);
	texts = argument_texts(fcinfo, function);
	prefix = prefix_current();
	proxy_stream_function = fcinfo->flinfo->fn_oid;
	procedure_commit();
	prefix_require_same(prefix);
	proxy_execute(function->sql, fcinfo->nargs, texts, function->kind, add_rows,
				  rows);
	procedure_resume();
	SPI_finish();
}

/* A member that sends no reports shows in its results what the session holds */
static void
follow_locks(const ProxyFunction *function, const ProxyRows *rows)
{
	if (function->traits & FN_ENDS_LEASE)
		proxy_lease_ended();
	if (function->kind < PROXY_SESSION || rows->isnull ||
		(function->traits & FN_TAKES_TTL))
		return;
	if (function->traits & FN_MAKES_LEASE)
		proxy_lease_count_unreported(1);
	else if (function->result_type == BOOLOID && DatumGetBool(rows->value))
		proxy_lease_count_unreported(-1);
}

/*
 * proxy_call() -- see proxy.h.
 */
Datum
proxy_call(FunctionCallInfo fcinfo, bool only_reads)
{
	ProxyStatement kind;
	ProxyFunction *function;
	ReturnSetInfo *rsinfo = (ReturnSetInfo *) fcinfo->resultinfo;
	ProxyRows	rows = {0};

	/*
	 * A trigger could call a procedure again while it commits.  Refuse that
	 * before find_function() can free the description that is in use.
	 */
	if (procedure_is_called(fcinfo))
		procedure_require_nonatomic(fcinfo);
	function = find_function(fcinfo);
	kind = only_reads ? PROXY_FENCE : function->kind;
	if (kind >= PROXY_WRITE)
		refuse_if_read_only(function->name);
	rows.function = function;
	rows.isnull = true;
	rows.result_context = CurrentMemoryContext;
	if (fcinfo->flinfo->fn_retset)
	{
		InitMaterializedSRF(fcinfo, function->scalar ?
							MAT_SRF_USE_EXPECTED_DESC : 0);
		rows.store = rsinfo->setResult;
		rows.store_desc = rsinfo->setDesc;
		rows.row_context = AllocSetContextCreate(CurrentMemoryContext,
												 "pg_quorum proxy row",
												 ALLOCSET_DEFAULT_SIZES);
	}
	if (function->traits & FN_MAKES_LEASE)
		expect_lease(fcinfo, function);
	if (function->procedure)
		call_procedure(fcinfo, function, &rows);
	else
		call_function(fcinfo, function, kind, &rows);
	if ((function->traits & FN_EVENTS) && tuplestore_tuple_count(rows.store) > 0)
		local_commit_await();
	if (unlikely(!proxy_connection.reports))
		follow_locks(function, &rows);
	if (rows.store != NULL)
		return (Datum) 0;
	fcinfo->isnull = rows.isnull;
	return rows.value;
}

void
proxy_refuse(void)
{
	if (unlikely(proxy_loopback))
		proxy_refuse_database();
	if (unlikely(proxy_is_on()))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("this is not possible on a proxy"),
				 errdetail("\"pg_quorum.proxy_for\" is set, so this instance is not a member of the cluster."),
				 errhint("Connect to a member.")));
	/* a supported proxy sets it before its first call */
	if (unlikely(proxy_is_client()) && setting_proxy_lock_timeout < 0)
		proxy_refuse_client();
}
