/*-------------------------------------------------------------------------
 *
 * import.h
 *	  Import a copy into the store, chunk by chunk.
 *
 * Private to src/sql/.  copy.c and import_plan.c implement these functions;
 * import() and import_from_etcd() use them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_IMPORT_H
#define PGQ_SQL_IMPORT_H

#include "backup/load.h"
#include "fmgr.h"
#include "sql/copy/renumber.h"
#include "store/copy/copy.h"

/* An import in progress */
typedef struct ImportRun
{
	CopyState	state;			/* what copy_accept() has checked */
	uint8		digest[PG_SHA256_DIGEST_LENGTH];	/* of the chunks so far */
	MemoryContext chunk_context;	/* reset after each chunk */
	uint64		import;			/* random id of the import; 0: only check */
	uint64		source;			/* id of the copy that import_give() makes */
	int64		revision;		/* IMPORT_KEEP, IMPORT_BUMP or a number */
	int64		planned;		/* the revision that this stands for */
	Renumbering *numbers;		/* the revisions that the check has found */
	bool		renumbers;		/* the chunks are sent with their new numbers */
	bool		replace;		/* argument: replace a non-empty store */
	bool		everything;		/* argument: also access and leases */
	bool		keys_only;		/* see import_scope.c */
	bool		source_runs;	/* the copy is of an etcd that has clients */
	bool		has_access;		/* the copy has users, roles or logins */
	bool		has_leases;
	bool		has_requests;	/* from etcd's WAL */
	int64		result;			/* the store's revision after the import */
	uint64		chunks;			/* how many the check has found */
	List	   *segments;		/* of etcd's WAL, see replay_segments() */
} ImportRun;

/*
 * Allocate an import that only checks the chunks.  The arguments revision and
 * replace are read from argno and argno + 1, and everything from its own.
 */
extern ImportRun *import_create(FunctionCallInfo fcinfo, int argno,
								int everything_argno);

/* Start over, and from now on also send the chunks to the state machine */
extern void import_start(ImportRun *run);

/*
 * Raise the error with which the state machine would refuse the import, as far
 * as that is known before any chunk is sent.  Plans the store's revision.
 */
extern void import_check(ImportRun *run);

/*
 * For a copy of which only state.revision is known: must its chunks be checked
 * before import_check()?
 */
extern bool import_needs_survey(const ImportRun *run);

/*
 * Process the next chunk; ERROR 22P03 if it is damaged or out of order.
 * Resets run->chunk_context, which may contain the bytes.
 */
extern void import_take(ImportRun *run, char *bytes, size_t len);

/*
 * Number a chunk, and process it as import_take() does.  The trailer is filled
 * in.  It needs no digest, since these chunks were never stored.
 */
extern void import_give(ImportRun *run, Quorum__CopyChunk *chunk);

/* Discard the chunks that the state machine has received */
extern void import_discard(uint64 import);

/*
 * Like import_discard(), for use while an error is handled: it does not wait,
 * and it may fail.  If it fails, the next import discards the chunks.
 */
extern void import_discard_detached(uint64 import);

/* Check and import a file of etcd; ERROR if it is damaged */
extern void import_load(ImportRun *run, Load *load);

#endif							/* PGQ_SQL_IMPORT_H */
