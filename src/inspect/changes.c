/*-------------------------------------------------------------------------
 *
 * changes.c
 *	  Prints the changes that a backup has below a prefix.
 *
 * A snapshot file has them in the order of their revisions.  To find the last
 * one of each key would take memory for all keys, so that is left to the server.
 * README.md lists the columns.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/inspect/changes.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "inspect/changes.h"
#include "inspect/rows.h"
#include "inspect/runtime.h"
#include "util/bytes.h"

static void
print_change(const Quorum__CopyKey *change)
{
	static unsigned long long number;

	printf("%llu\t%c\t", ++number, change->deleted ? 't' : 'f');
	rows_print_bytea(change->key);
	putchar('\t');
	if (change->deleted || change->lease != 0)
		fputs("\\N", stdout);
	else
		rows_print_bytea(change->value);
	putchar('\n');
}

/* Frees the chunk.  Returns whether another one follows. */
static bool
print_chunk(const Quorum__CopyChunk *chunk, ProtobufCBinaryData prefix)
{
	/* without them, the state would be one that the store never had */
	if (chunk->n_requests > 0)
		quit(EXIT_DAMAGED, "has writes of etcd's WAL, which only a restore can apply");
	for (size_t i = 0; i < chunk->n_keys; i++)
	{
		if (bytes_have_prefix(chunk->keys[i]->key, prefix))
			print_change(chunk->keys[i]);
	}
	reset_chunk_context();
	return chunk->trailer == NULL;
}

void
changes_of_snapshot(Load *load, ProtobufCBinaryData prefix)
{
	MemoryContext old = MemoryContextSwitchTo(chunk_context);
	Quorum__CopyChunk chunk;

	do
	{
		quit_if_damaged(load_next(load, &chunk));
	} while (print_chunk(&chunk, prefix));
	MemoryContextSwitchTo(old);
}

void
changes_of_copy(ProtobufCBinaryData prefix)
{
	MemoryContext old = MemoryContextSwitchTo(chunk_context);
	Quorum__CopyChunk chunk;
	ProtobufCBinaryData row;

	do
	{
		if (!rows_next(&row))
			rows_quit_incomplete();
		quit_if_damaged(load_unpack_chunk(row, &chunk));
	} while (print_chunk(&chunk, prefix));
	MemoryContextSwitchTo(old);
}
