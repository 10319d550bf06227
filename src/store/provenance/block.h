/*-------------------------------------------------------------------------
 *
 * block.h
 *	  The times and authors of some revisions, packed together.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/provenance/block.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_PROVENANCE_BLOCK_H
#define PGQ_STORE_PROVENANCE_BLOCK_H

#include "datatype/timestamp.h"

#include "util/bytes.h"

/* Longer names of authors are cut */
#define PROVENANCE_MAX_AUTHOR	200

/* When a revision was made, and by whom */
typedef struct Provenance
{
	int64		revision;
	TimestampTz time;
	/* If this is empty, the revision is only known to be no younger. */
	ProtobufCBinaryData author;
} Provenance;

/*
 * A block is full with so many records or bytes.  Even then it takes the second
 * record of a revision, so that no revision is in two blocks.
 */
#define BLOCK_FULL_RECORDS		64
#define BLOCK_FULL_BYTES		768
#define BLOCK_MAX_RECORDS		(BLOCK_FULL_RECORDS + 1)
#define BLOCK_MAX_BYTES			(BLOCK_FULL_BYTES + 2 * (22 + PROVENANCE_MAX_AUTHOR))

/* The authors of the records point into the block, so it cannot be copied. */
typedef struct ProvenanceBlock
{
	int			nrecords;
	int			nauthors;
	uint32		len;
	Provenance	records[BLOCK_MAX_RECORDS];
	ProtobufCBinaryData authors[BLOCK_MAX_RECORDS];
	uint8		bytes[BLOCK_MAX_BYTES];
} ProvenanceBlock;

static inline void
block_reset(ProvenanceBlock *block)
{
	block->nrecords = block->nauthors = block->len = 0;
}

/* NULL if the block is empty */
static inline const Provenance *
block_last(const ProvenanceBlock *block)
{
	return block->nrecords > 0 ? &block->records[block->nrecords - 1] : NULL;
}

static inline ProtobufCBinaryData
block_bytes(const ProvenanceBlock *block)
{
	return bytes_of(block->bytes, block->len);
}

/*
 * Returns false if the block is full.  Ignores a record that is out of order,
 * or the third of its revision.
 */
extern bool block_add(ProvenanceBlock *block, const Provenance *record);

/* Returns false if the bytes, which may be anything, are no block */
extern bool block_load(ProvenanceBlock *block, ProtobufCBinaryData bytes);

/* The same, but the block gets only the first record */
extern bool block_load_first(ProvenanceBlock *block, ProtobufCBinaryData bytes);

#endif							/* PGQ_STORE_PROVENANCE_BLOCK_H */
