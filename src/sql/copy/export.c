/*-------------------------------------------------------------------------
 *
 * export.c
 *	  export(): a copy of the store, or a snapshot file of etcd (src/backup).
 *
 * export() returns one chunk for each call.  In a select list, or in COPY
 * (SELECT quorum.export()) TO, it therefore needs memory for only one chunk.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/export.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "backup/save.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/copy/export.h"
#include "sql/sql.h"
#include "store/auth/access.h"
#include "store/copy/copy.h"
#include "store/copy/export_lock.h"
#include "store/read/meta.h"
#include "util/compat.h"

/* The state of one export */
struct ExportRun
{
	StoreExport *copy;			/* NULL: a file of etcd */
	Save	   *save;
	StringInfoData bytes;		/* of that file, not returned yet */
	bool		done;
	uint32		generation;		/* store generation at the start */
};

/* A chunk of a file of etcd has about this many bytes */
#define FILE_CHUNK_BYTES	(256 * 1024)

/* Check for a replaced store after this time */
#define SAVE_STEP_USEC		100000

/* Parse format: "copy" or "etcd" */
static bool
arg_is_etcd(FunctionCallInfo fcinfo, int argno)
{
	char	   *word;

	if (PG_ARGISNULL(argno))
		return false;
	word = text_to_cstring(PG_GETARG_TEXT_PP(argno));
	if (strcmp(word, "copy") != 0 && strcmp(word, "etcd") != 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("unrecognized value \"%s\" for format", word),
				 errhint("Valid values are \"copy\" and \"etcd\".")));
	return strcmp(word, "etcd") == 0;
}

static void
collect_bytes(const void *bytes, size_t len, void *arg)
{
	appendBinaryStringInfo(&((ExportRun *) arg)->bytes, bytes, len);
}

ExportRun *
export_begin(bool serializable, bool etcd)
{
	ExportRun  *run = palloc0(sizeof(ExportRun));
	StoreError	error;
	Relation	store;

	store = sql_begin_read(serializable);

	/* the real cluster may be elsewhere, and its backup must not be replaced */
	if (!serializable && member_awaits_second(store))
		sql_raise(STORE_AWAITS_SECOND, 0, 0);
	error = store_check_admin(store, sql_caller(store));
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
	run->generation = store_generation(store);
	store_lock_versions(store);
	if (etcd)
	{
		initStringInfo(&run->bytes);
		run->save = save_begin(store, superuser(), collect_bytes, run);
	}
	else
		run->copy = store_export_begin(store, member_stored_cluster_id(),
									   SQL_VERSION);
	sql_end_read(store);
	return run;
}

/* The next chunk, palloc'd; NULL after the last */
static char *
next_chunk(ExportRun *run, Relation store, uint32 *len)
{
	char	   *chunk;

	if (run->copy != NULL)
		return store_export_next(run->copy, store, len);
	while (!run->done && run->bytes.len < FILE_CHUNK_BYTES &&
		   store_generation(store) == run->generation)
		run->done = save_step(run->save, store, SAVE_STEP_USEC);
	if (run->bytes.len == 0)
		return NULL;
	*len = run->bytes.len;
	chunk = MemoryContextAllocHuge(CurrentMemoryContext, *len);
	memcpy(chunk, run->bytes.data, *len);
	resetStringInfo(&run->bytes);
	return chunk;
}

bytea *
export_next(ExportRun *run)
{
	Relation	store = member_open_store();
	uint32		len;
	char	   *bytes = next_chunk(run, store, &len);
	bytea	   *chunk;

	if (store_generation(store) != run->generation)
		sql_raise(STORE_REPLACED, 0, 0);
	sql_end_read(store);
	if (bytes == NULL)
		return NULL;

	if ((Size) len + VARHDRSZ > MaxAllocSize)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("a value is too long to be exported")));
	chunk = palloc(len + VARHDRSZ);
	SET_VARSIZE(chunk, len + VARHDRSZ);
	memcpy(VARDATA(chunk), bytes, len);
	pfree(bytes);
	return chunk;
}

/* export(serializable, format) */
SQL_FUNCTION(quorum_export)
{
	FuncCallContext *funcctx;
	bytea	   *chunk;

	if (SRF_IS_FIRSTCALL())
	{
		MemoryContext old_context;

		funcctx = SRF_FIRSTCALL_INIT();
		old_context = MemoryContextSwitchTo(funcctx->multi_call_memory_ctx);
		funcctx->user_fctx = export_begin(sql_arg_bool(fcinfo, 0),
										  arg_is_etcd(fcinfo, 1));
		MemoryContextSwitchTo(old_context);
	}
	funcctx = SRF_PERCALL_SETUP();
	chunk = export_next(funcctx->user_fctx);
	if (chunk == NULL)
		SRF_RETURN_DONE(funcctx);
	SRF_RETURN_NEXT(funcctx, PointerGetDatum(chunk));
}
