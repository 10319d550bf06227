/*-------------------------------------------------------------------------
 *
 * damage.h
 *	  Telling the host of damage in the two relations.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/damage.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORAGE_DAMAGE_H
#define PGQ_STORAGE_DAMAGE_H

#include "storage/block.h"
#include "storage/buf.h"
#include "utils/relcache.h"

typedef enum DamageKind
{
	DAMAGE_READ_ERROR,			/* the operating system reports one */
	DAMAGE_PAGE,				/* it shows in a page by itself */
	DAMAGE_CONTENTS				/* pages or items do not fit together */
} DamageKind;

/*
 * Called by the process that meets damage, usually while it reports the error.
 * The block may be InvalidBlockNumber.  Must not fail.
 */
typedef void (*DamageHook) (bool in_log, BlockNumber block, DamageKind kind);
extern DamageHook storage_damage_hook;

/* Call the hook.  Here and below, rel may be NULL for the tree. */
extern void storage_note_damage(Relation rel, BlockNumber block,
								DamageKind kind);

/* The same within ereport(), in the place of errcode() */
extern int	errdamage_at(Relation rel, BlockNumber block, DamageKind kind);

#define errdamage(rel)	errdamage_at((rel), InvalidBlockNumber, DAMAGE_CONTENTS)

/* Has this process met damage, and has the error about it this SQLSTATE? */
extern bool storage_error_is_damage(int sqlstate);

/* ReadBuffer() and RelationGetNumberOfBlocks(), which call the hook */
extern Buffer storage_read(Relation rel, BlockNumber block);
extern Buffer storage_read_ring(Relation rel, BlockNumber block,
								BufferAccessStrategy ring);
extern BlockNumber storage_blocks(Relation rel);

/*
 * Run a function that reads a relation, in a subtransaction.  Returns NULL, or
 * the message of the error that it has raised because of damage.
 */
typedef void (*StorageReader) (Relation rel, void *arg);
extern const char *storage_try(Relation rel, StorageReader reader, void *arg);

#endif							/* PGQ_STORAGE_DAMAGE_H */
