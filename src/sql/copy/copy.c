/*-------------------------------------------------------------------------
 *
 * copy.c
 *	  import(): copies of the store, and snapshot files of etcd.
 *
 * import() reads the chunks from a query that the caller gives, through a
 * cursor and with the caller's privileges.  It runs the query twice.  The
 * first run only checks the copy, so that a damaged copy is refused before
 * anything is written.  The second run sends the chunks to the state machine,
 * which makes them visible all at once when the last chunk arrives.  The
 * second run repeats all checks, in case the query returned different rows.
 *
 * import() recognizes a snapshot file of etcd (src/backup) by its beginning.
 * It then runs the query only once, and reads the file twice instead.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/copy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/pg_type_d.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "backup/load.h"
#include "backup/replay.h"
#include "util/bytes.h"
#include "util/fault.h"
#include "member/member.h"
#include "member/requests/author.h"
#include "proxy/proxy.h"
#include "sql/sql.h"
#include "sql/copy/import.h"
#include "sql/copy/import_access.h"
#include "sql/copy/import_scope.h"
#include "sql/copy/import_watches.h"

#include "store/auth/access.h"
#include "store/read/meta.h"
#include "util/compat.h"
#include "util/reason.h"

/* Rows of the query that are fetched at a time */
#define IMPORT_FETCH_ROWS	4

static void
refuse_copy(const ImportRun *run, const char *reason)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
			 errreason("import_damaged"),
			 errmsg("copy is damaged"),
			 errdetail("At row %llu: %s", (unsigned long long) run->state.next +
					   1, reason),
			 errhint("Nothing was imported.  The rows of the query must be those of one quorum.export(), in its order.")));
}

static void
refuse_file(const char *reason)
{
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
			 errreason("import_damaged"),
			 errmsg("snapshot file is damaged"),
			 errdetail_internal("%s", reason),
			 errhint("Nothing was imported.  The rows of the query must be the bytes of the file, in their order.")));
}

static void
fill_discard(Quorum__Command *command, Quorum__ImportRequest *request,
			 uint64 import)
{
	quorum__command__init(command);
	quorum__import_request__init(request);
	request->copy = import;
	request->discard = true;
	command->op_case = QUORUM__COMMAND__OP_IMPORT;
	command->import = request;
}

/*
 * import_discard() -- see import.h.
 */
void
import_discard(uint64 import)
{
	Quorum__Command command;
	Quorum__ImportRequest request;

	fill_discard(&command, &request, import);
	(void) sql_execute(&command);
}

/*
 * import_discard_detached() -- see import.h.
 */
void
import_discard_detached(uint64 import)
{
	Quorum__Command command;
	Quorum__ImportRequest request;

	fill_discard(&command, &request, import);
	command.internal = true;	/* import() has checked the caller */
	(void) member_execute_detached(&command);
}

/*
 * Send a chunk to the state machine.  If it refuses the chunk, discard the
 * import and raise the error.  bytes is the packed chunk, or NULL.
 */
static void
send_chunk(ImportRun *run, Quorum__CopyChunk *chunk, char *bytes, size_t len)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__ImportRequest request = QUORUM__IMPORT_REQUEST__INIT;
	Quorum__Result *result;
	ImportUsers *before = NULL;

	FAULT_POINT("import_chunk");
	if (run->renumbers)
		renumber_chunk(run->numbers, chunk);
	if (run->renumbers || bytes == NULL)
	{
		uint32		packed_len;

		bytes = copy_pack(chunk, &packed_len);
		len = packed_len;
	}
	request.copy = run->import;
	request.number = chunk->number;
	request.items.data = (uint8_t *) bytes;
	request.items.len = len;
	request.last = chunk->trailer != NULL;
	if (chunk->header != NULL)
	{
		request.planned_revision = run->planned;
		request.keys_only = run->keys_only;
	}
	if (request.last)
	{
		request.revision = run->revision;
		request.replace = run->replace;
		command.author = psprintf("(restore) by %s", session_author());
		before = import_read_users();
	}
	command.op_case = QUORUM__COMMAND__OP_IMPORT;
	command.import = &request;
	result = sql_try_execute(&command);
	if (result->error != STORE_OK)
	{
		if (result->error != STORE_IMPORT_OVERTAKEN)
			import_discard(run->import);
		sql_raise((StoreError) result->error, result->revision,
				  result->compacted_revision);
	}
	run->result = result->revision;
	if (request.last)
	{
		/*
		 * for cli/PgQuorum/Backup/Import.pm: an error from here on undoes
		 * nothing
		 */
		ereport(DEBUG1, (errmsg_internal("import has replaced the store")));
		if (run->keys_only)
			import_report_parts(run);
		else
			import_report_users(before);
	}
}

/* Check the next chunk, and advance the state; ERROR if it is damaged */
static void
accept_chunk(ImportRun *run, const Quorum__CopyChunk *chunk)
{
	CopyState	next = run->state;
	const char *wrong;

	for (size_t i = 0; i < chunk->n_keys; i++)
	{
		if (chunk->keys[i]->key.len > STORE_MAX_KEY_BYTES)
			sql_raise(STORE_KEY_TOO_LARGE, 0, 0);
	}
	wrong = copy_admit(&next, chunk);
	if (wrong != NULL)
		refuse_copy(run, wrong);
	if (chunk->trailer != NULL && run->source == 0 &&
		(chunk->trailer->digest.len != sizeof(run->digest) ||
		 memcmp(chunk->trailer->digest.data, run->digest,
				sizeof(run->digest)) != 0))
		refuse_copy(run, "The digest does not match.");
	run->state = next;
	import_note_parts(run, chunk);
	import_check_parts(run);
	if (run->import == 0 && run->revision == IMPORT_BUMP)
		renumber_note(run->numbers, chunk);

	/*
	 * cli/PgQuorum/Backup/Import.pm reads these, which come before the chunk is
	 * sent
	 */
	if (run->import == 0)
		ereport(DEBUG1, (errmsg_internal("import checks chunk " UINT64_FORMAT,
										 (uint64) next.next)));
	else
		ereport(DEBUG1,
				(errmsg_internal("import sends chunk " UINT64_FORMAT " of "
								 UINT64_FORMAT, (uint64) next.next,
								 run->chunks)));
}

/*
 * import_take() -- see import.h.
 */
void
import_take(ImportRun *run, char *bytes, size_t len)
{
	MemoryContext old_context = MemoryContextSwitchTo(run->chunk_context);
	Quorum__CopyChunk chunk;
	const char *wrong = load_unpack_chunk(bytes_of(bytes, len), &chunk);

	if (wrong != NULL)
		refuse_copy(run, wrong);
	accept_chunk(run, &chunk);
	if (chunk.trailer == NULL)
		copy_digest(run->digest, bytes, len);
	if (run->import != 0)
		send_chunk(run, &chunk, bytes, len);
	MemoryContextSwitchTo(old_context);
	MemoryContextReset(run->chunk_context);
}

/*
 * import_give() -- see import.h.
 */
void
import_give(ImportRun *run, Quorum__CopyChunk *chunk)
{
	MemoryContext old_context = MemoryContextSwitchTo(run->chunk_context);

	if (run->source == 0)
	{
		if (!pg_strong_random(&run->source, sizeof(run->source)))
			ereport(ERROR,
					(errcode(ERRCODE_INTERNAL_ERROR),
					 errmsg("could not generate a random number")));
		run->source |= 1;		/* not 0 */
	}
	copy_number(&run->state, run->source, chunk);
	accept_chunk(run, chunk);
	if (run->import != 0)
		send_chunk(run, chunk, NULL, 0);
	MemoryContextSwitchTo(old_context);
	MemoryContextReset(run->chunk_context);
}

/* Process the contents of a file of etcd; ERROR if it is damaged */
static void
give_file(ImportRun *run, Load *load)
{
	const char *wrong = load_start(load);

	while (wrong == NULL && !run->state.complete)
	{
		MemoryContext old_context = MemoryContextSwitchTo(run->chunk_context);
		Quorum__CopyChunk chunk;

		CHECK_FOR_INTERRUPTS();
		wrong = load_next(load, &chunk);
		MemoryContextSwitchTo(old_context);
		if (wrong == NULL)
			import_give(run, &chunk);
	}
	if (wrong != NULL)
		refuse_file(wrong);
}

/*
 * Process a row of the query.  The first one tells whether they are chunks of a
 * copy, or the bytes of a file of etcd, which are added to *load.  Segments of
 * etcd's WAL can come before those.
 */
static void
take_row(ImportRun *run, Datum datum, Load **load)
{
	MemoryContext old_context = MemoryContextSwitchTo(run->chunk_context);
	bytea	   *value = DatumGetByteaPP(datum);
	char	   *bytes = VARDATA_ANY(value);
	size_t		len = VARSIZE_ANY_EXHDR(value);

	MemoryContextSwitchTo(old_context);
	if (*load == NULL && run->state.next == 0 && run->import == 0)
	{
		if (bytes_begin_with(bytes, len, REPLAY_SEGMENT_MAGIC))
		{
			ProtobufCBinaryData *segment = palloc(sizeof(*segment));

			*segment = bytes_copy(bytes, len);
			run->segments = lappend(run->segments, segment);
			MemoryContextReset(run->chunk_context);
			return;
		}
		*load = load_begin(bytes, len);
	}
	if (run->segments != NIL && *load == NULL)
		refuse_copy(run, "A database of etcd must follow the segments of its WAL.");
	if (*load == NULL)
		import_take(run, bytes, len);
	else
	{
		load_add(*load, bytes, len);
		MemoryContextReset(run->chunk_context);
	}
}

/*
 * Read and process the whole copy; ERROR if it is damaged.  If the rows are a
 * file of etcd, only returns it.
 */
static Load *
run_query(ImportRun *run, const char *query)
{
	MemoryContext context = CurrentMemoryContext;
	Load	   *load = NULL;
	SPIPlanPtr	plan;
	Portal		portal;
	uint64		i;

	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
	plan = SPI_prepare_cursor(query, 0, NULL, 0);
	if (plan == NULL)
		elog(ERROR, "could not prepare a query: %s",
			 SPI_result_code_string(SPI_result));
	if (!SPI_is_cursor_plan(plan))
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("query must be one that returns rows"),
				 errhint("For example: SELECT chunk FROM copy ORDER BY n")));
	portal = SPI_cursor_open(NULL, plan, NULL, NULL, true);
	if (portal->tupDesc == NULL || portal->tupDesc->natts != 1 ||
		SPI_gettypeid(portal->tupDesc, 1) != BYTEAOID)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("query must return one column of type bytea")));

	for (;;)
	{
		MemoryContext old_context;

		SPI_cursor_fetch(portal, true, IMPORT_FETCH_ROWS);
		if (SPI_processed == 0)
			break;
		for (i = 0; i < SPI_processed; i++)
		{
			SPITupleTable *rows = SPI_tuptable;
			uint64		nrows = SPI_processed;
			bool		isnull;
			Datum		datum = SPI_getbinval(rows->vals[i], rows->tupdesc, 1,
											  &isnull);

			if (isnull)
				refuse_copy(run, "It is null.");
			old_context = MemoryContextSwitchTo(context);
			take_row(run, datum, &load);
			MemoryContextSwitchTo(old_context);
			SPI_tuptable = rows;
			SPI_processed = nrows;
		}
		SPI_freetuptable(SPI_tuptable);
		CHECK_FOR_INTERRUPTS();
	}
	SPI_cursor_close(portal);
	if (load == NULL && !run->state.complete)
		refuse_copy(run, "It ends before the last chunk.");
	SPI_finish();
	return load;
}

/* Parse revision: "keep", "bump" or a number */
static int64
arg_revision(FunctionCallInfo fcinfo, int argno)
{
	char	   *word;
	char	   *end;
	long long	number;

	if (PG_ARGISNULL(argno))
		return IMPORT_BUMP;
	word = text_to_cstring(PG_GETARG_TEXT_PP(argno));
	if (strcmp(word, "keep") == 0)
		return IMPORT_KEEP;
	if (strcmp(word, "bump") == 0)
		return IMPORT_BUMP;
	errno = 0;
	number = strtoll(word, &end, 10);
	if (errno != 0 || end == word || *end != '\0' || number <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("unrecognized value \"%s\" for revision", word),
				 errhint("Valid values are \"keep\", \"bump\" and a revision.")));
	return number;
}

/*
 * import_create() -- see import.h.
 */
ImportRun *
import_create(FunctionCallInfo fcinfo, int argno, int everything_argno)
{
	ImportRun  *run = palloc0(sizeof(ImportRun));

	run->revision = arg_revision(fcinfo, argno);
	run->replace = sql_arg_bool(fcinfo, argno + 1);
	run->everything = PG_NARGS() > everything_argno &&
		sql_arg_bool(fcinfo, everything_argno);
	run->numbers = renumber_create();
	run->chunk_context = AllocSetContextCreate(CurrentMemoryContext,
											   "quorum import",
											   ALLOCSET_DEFAULT_SIZES);
	return run;
}

/*
 * import_start() -- see import.h.
 */
void
import_start(ImportRun *run)
{
	run->chunks = run->state.next;
	memset(&run->state, 0, sizeof(run->state));
	memset(run->digest, 0, sizeof(run->digest));
	if (!pg_strong_random(&run->import, sizeof(run->import)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("could not generate a random number")));
	run->import |= 1;			/* not 0 */
}

/* Import a file of etcd that has been checked */
static void
import_file(ImportRun *run, Load *load)
{
	PG_TRY();
	{
		give_file(run, load);
	}
	PG_CATCH();
	{
		import_discard_detached(run->import);
		PG_RE_THROW();
	}
	PG_END_TRY();
	if (load_lost_passwords(load) > 0 && !run->keys_only)
		ereport(NOTICE,
				(errmsg_plural("%d user was imported without a password",
							   "%d users were imported without their passwords",
							   load_lost_passwords(load),
							   load_lost_passwords(load)),
				 errdetail("The file has no hash for them that this store accepts."),
				 errhint("Set them with quorum.user_change_password().")));
}

/* Add the writes that only the segments of etcd's WAL have to its database */
static void
add_wal(ImportRun *run, Load *load)
{
	const char *wrong = load_start(load);

	if (wrong != NULL)
		refuse_file(wrong);
	wrong = replay_segments(load, run->segments);
	if (wrong != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_BINARY_REPRESENTATION),
				 errreason("import_damaged"),
				 errmsg("data directory of etcd cannot be imported"),
				 errdetail_internal("%s", wrong)));
}

static bool
awaits_contents(void)
{
	Relation	store = member_open_store();
	bool		awaits = store_read_meta(store)->awaits_contents;

	sql_end_read(store);
	return awaits;
}

/* After the check of a copy.  Returns whether it is a new cluster's first. */
static bool
begin_sending(ImportRun *run, List *policy)
{
	bool		is_first;

	import_choose_scope(run);
	import_check(run);
	run->has_access |= import_has_logins(policy);
	import_check_parts(run);
	is_first = awaits_contents();
	if (!run->keys_only)
		import_check_logins(policy, is_first);
	import_check_watches(policy, is_first);

	/* an import that has ended is not repeated, so a new cluster does it now */
	if (is_first)
	{
		import_first_policy(policy);
		import_first_watches(policy, run->planned);
	}
	import_start(run);
	return is_first;
}

/* After the last chunk of any other copy */
static void
end_sending(const ImportRun *run, List *policy, bool with_logins)
{
	FAULT_POINT("import_policy");
	if (!run->keys_only)
		import_logins(policy, with_logins, run->state.auth_enabled);
}

/*
 * import_load() -- see import.h.
 */
void
import_load(ImportRun *run, Load *load)
{
	List	   *policy = NIL;
	bool		with_logins = false;
	const char *wrong;
	bool		is_first;

	if (run->segments != NIL)
		add_wal(run, load);
	give_file(run, load);
	wrong = load_policy(load, &policy, &with_logins);
	if (wrong != NULL)
		refuse_file(wrong);

	is_first = begin_sending(run, policy);
	import_file(run, load);
	if (!is_first)
	{
		end_sending(run, policy, with_logins);
		import_watches(policy, run->result);
	}
}

/* import(query, revision, replace, everything) */
PG_FUNCTION_INFO_V1(quorum_import);
Datum
quorum_import(PG_FUNCTION_ARGS)
{
	ImportRun  *run;
	Load	   *load;
	char	   *query;

	sql_require_writable("import");
	sql_require_admin();
	sql_require_argument(fcinfo, 0, "query");
	query = text_to_cstring(PG_GETARG_TEXT_PP(0));
	run = import_create(fcinfo, 1, 3);

	load = run_query(run, query);
	if (load != NULL)
	{
		import_load(run, load);
		load_end(load);
	}
	else
	{
		bool		is_first = begin_sending(run, NIL);

		(void) run_query(run, query);
		if (!is_first)
			end_sending(run, NIL, false);
	}
	PG_RETURN_INT64(run->result);
}

/* discard_import(): false if there was no unfinished import */
PG_FUNCTION_INFO_V1(quorum_discard_import);
Datum
quorum_discard_import(PG_FUNCTION_ARGS)
{
	Quorum__StoreMeta *meta;
	Relation	store;

	sql_require_writable("discard_import");
	store = sql_begin_import_read(false);
	meta = store_read_meta(store);
	sql_end_read(store);
	if (meta->import == NULL)
		PG_RETURN_BOOL(false);

	import_discard(meta->import->copy);
	PG_RETURN_BOOL(true);
}
