/*-------------------------------------------------------------------------
 *
 * damage.c
 *	  Telling the host of damage in the two relations.
 *
 * The host hears of damage where the error is raised, since a caller may catch
 * it.  The SQLSTATE alone would not do: other tables and the alarm CORRUPT have
 * the same.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/damage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "storage/damage.h"
#include "util/subxact.h"

typedef struct Place
{
	Relation	rel;
	BlockNumber block;
} Place;

typedef struct Reading
{
	Relation	rel;
	StorageReader reader;
	void	   *arg;
} Reading;

DamageHook	storage_damage_hook = NULL;

/* Of the last error about damage; 0: there was none */
static int	damage_sqlstate = 0;

void
storage_note_damage(Relation rel, BlockNumber block, DamageKind kind)
{
	bool		in_log = rel != NULL &&
		strcmp(RelationGetRelationName(rel), "raft_log") == 0;

	if (storage_damage_hook != NULL)
		storage_damage_hook(in_log, block, kind);
}

int
errdamage_at(Relation rel, BlockNumber block, DamageKind kind)
{
	storage_note_damage(rel, block, kind);
	damage_sqlstate = ERRCODE_DATA_CORRUPTED;
	return errcode(damage_sqlstate);
}

bool
storage_error_is_damage(int sqlstate)
{
	return sqlstate != 0 && sqlstate == damage_sqlstate;
}

/* An error context callback.  It also sees warnings about ignored damage. */
static void
read_failed(void *arg)
{
	const Place *place = arg;
	int			sqlstate = geterrcode();

	if (sqlstate != ERRCODE_DATA_CORRUPTED && sqlstate != ERRCODE_IO_ERROR &&
		sqlstate != ERRCODE_UNDEFINED_FILE)
		return;
	damage_sqlstate = sqlstate;
	storage_note_damage(place->rel, place->block,
						sqlstate == ERRCODE_IO_ERROR ? DAMAGE_READ_ERROR :
						DAMAGE_PAGE);
}

Buffer
storage_read_ring(Relation rel, BlockNumber block, BufferAccessStrategy ring)
{
	Place		place = {rel, block};
	ErrorContextCallback callback = {error_context_stack, read_failed, &place};
	Buffer		buffer;

	error_context_stack = &callback;
	buffer = ReadBufferExtended(rel, MAIN_FORKNUM, block, RBM_NORMAL, ring);
	error_context_stack = callback.previous;
	return buffer;
}

Buffer
storage_read(Relation rel, BlockNumber block)
{
	return storage_read_ring(rel, block, NULL);
}

BlockNumber
storage_blocks(Relation rel)
{
	Place		place = {rel, InvalidBlockNumber};
	ErrorContextCallback callback = {error_context_stack, read_failed, &place};
	BlockNumber blocks;

	error_context_stack = &callback;
	blocks = RelationGetNumberOfBlocks(rel);
	error_context_stack = callback.previous;
	return blocks;
}

static void
call_reader(void *arg)
{
	const Reading *reading = arg;

	reading->reader(reading->rel, reading->arg);
}

static bool
is_damage(const ErrorData *error)
{
	return storage_error_is_damage(error->sqlerrcode);
}

const char *
storage_try(Relation rel, StorageReader reader, void *arg)
{
	Reading		reading = {rel, reader, arg};
	ErrorData  *error = subxact_try(call_reader, &reading, is_damage);

	return error != NULL ? error->message : NULL;
}
