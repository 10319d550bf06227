/*-------------------------------------------------------------------------
 *
 * block.c
 *	  The times and authors of some revisions, packed together.
 *
 * A block is a series of records, in the order of their revisions.  A record
 * has three varints:
 *
 * 	the revision, less that of the record before
 * 	the time, less that of the record before, in protobuf's zigzag form
 * 	the number of the author, in the order of appearance in this block
 *
 * The first use of a number is followed by a length byte and the name.  So a
 * block needs nothing outside of it, and can be copied or removed by itself.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/provenance/block.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/provenance/block.h"

/* Readers compute the next revision, and take the highest number for "no end" */
#define MAX_REVISION			(PG_INT64_MAX - 2)

static const Provenance before_first = {0};

static const Provenance *
previous(const ProvenanceBlock *block)
{
	return block->nrecords > 0 ? block_last(block) : &before_first;
}

static bool
may_follow(const ProvenanceBlock *block, int64 revision)
{
	int			n = block->nrecords;

	return revision > previous(block)->revision ||
		(n > 0 && revision == block->records[n - 1].revision &&
		 (n == 1 || revision != block->records[n - 2].revision));
}

static bool
has_room(const ProvenanceBlock *block, int64 revision)
{
	return (block->nrecords < BLOCK_FULL_RECORDS && block->len < BLOCK_FULL_BYTES) ||
		revision == previous(block)->revision;
}

static int
find_author(const ProvenanceBlock *block, ProtobufCBinaryData author)
{
	int			number = 0;

	while (number < block->nauthors && !bytes_same(block->authors[number], author))
		number++;
	return number;
}

bool
block_add(ProvenanceBlock *block, const Provenance *record)
{
	const Provenance *last = previous(block);
	uint64		later = (uint64) record->time - (uint64) last->time;
	ProtobufCBinaryData author = record->author;
	uint8	   *p = block->bytes + block->len;
	int			number;

	if (!may_follow(block, record->revision))
		return true;
	if (!has_room(block, record->revision))
		return false;
	author.len = Min(author.len, PROVENANCE_MAX_AUTHOR);
	number = find_author(block, author);

	p += varint_put(p, record->revision - last->revision);
	p += varint_put(p, (later << 1) ^ -(later >> 63));
	p += varint_put(p, number);
	if (number == block->nauthors)
	{
		*p++ = (uint8) author.len;
		block->authors[block->nauthors++] =
			bytes_of(memcpy(p, author.data, author.len), author.len);
		p += author.len;
	}
	block->len = p - block->bytes;
	block->records[block->nrecords++] =
		(Provenance) {record->revision, record->time, block->authors[number]};
	return true;
}

/* Returns what follows the record, or NULL if it is not valid */
static const uint8 *
load_record(ProvenanceBlock *block, const uint8 *p, const uint8 *end)
{
	Provenance	record = *previous(block);
	uint64		higher;
	uint64		later;
	uint64		number;

	if ((p = varint_get(p, end, &higher)) == NULL ||
		(p = varint_get(p, end, &later)) == NULL ||
		(p = varint_get(p, end, &number)) == NULL ||
		higher > (uint64) (MAX_REVISION - record.revision) ||
		number > (uint64) block->nauthors)
		return NULL;
	record.revision += (int64) higher;
	record.time = (int64) ((uint64) record.time + ((later >> 1) ^ -(later & 1)));
	if (!may_follow(block, record.revision) || !has_room(block, record.revision) ||
		!IS_VALID_TIMESTAMP(record.time))
		return NULL;
	if (number == (uint64) block->nauthors)
	{
		if (p == end || *p > PROVENANCE_MAX_AUTHOR || *p >= end - p)
			return NULL;
		block->authors[block->nauthors++] = bytes_of(p + 1, *p);
		p += 1 + *p;
	}
	record.author = block->authors[number];
	block->records[block->nrecords++] = record;
	block->len = p - block->bytes;
	return p;
}

static bool
load_records(ProvenanceBlock *block, ProtobufCBinaryData bytes, int most)
{
	const uint8 *p = block->bytes;

	block_reset(block);
	if (bytes.len > BLOCK_MAX_BYTES)
		return false;
	if (bytes.len > 0)
		memcpy(block->bytes, bytes.data, bytes.len);
	while (p != NULL && p < block->bytes + bytes.len && block->nrecords < most)
		p = load_record(block, p, block->bytes + bytes.len);
	return p != NULL;
}

bool
block_load(ProvenanceBlock *block, ProtobufCBinaryData bytes)
{
	return load_records(block, bytes, PG_INT32_MAX);
}

bool
block_load_first(ProvenanceBlock *block, ProtobufCBinaryData bytes)
{
	return load_records(block, bytes, 1);
}
