/*-------------------------------------------------------------------------
 *
 * spans.h
 *	  Lists of reads, and how they are kept short.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/spans.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_READS_SPANS_H
#define PGQ_READS_SPANS_H

#include "nodes/pg_list.h"

#include "store/guard.h"

/*
 * What depends on a read; each includes the one before.  Proxies send these, up
 * to READ_FOR_ROWS.
 */
typedef enum ReadScope
{
	READ_FOR_STATEMENT = 0,		/* the running change of quorum.keys */
	READ_FOR_KEYS = 1,			/* all later writes of keys */
	READ_FOR_ROWS = 2,			/* the transaction's changes of tables too */
	READ_FOR_COMMIT = 3			/* its COMMIT in any case: a locked row */
} ReadScope;

typedef struct Read
{
	Quorum__Span span;			/* in keys of the store */
	int64		revision;		/* nobody else has changed it up to this one */
	Oid			role;			/* that has read */
	ReadScope	scope;
	SubTransactionId owner;		/* whose abort ends it; can be invalid */
	bool		open;			/* a scan points to it */
	int			depth;			/* running changes that it is a part of */

	/* when it was noted; a merged read has the earliest */
	int64		number;
	SubTransactionId noted_in;
} Read;

/* The span of a range of etcd.  It can point into the arguments. */
extern Quorum__Span span_of_range(ProtobufCBinaryData key,
								  ProtobufCBinaryData range_end);
extern bool span_is_single(const Quorum__Span *span);

/* A Read owns the bytes of its span */
extern Read *read_copy(MemoryContext context, const Read *read);
extern void read_free(Read *read);

/*
 * Drop repeated reads.  If more than "most" are left, merge neighbors, which
 * then include the keys between them.  Changes the list in place, and leaves it
 * in the order of the numbers.
 */
extern List *spans_shorten(List *reads, int most);

/* A guard that covers the reads, and has about so many bytes at most */
extern Quorum__Guard *spans_guard(const List *reads, Size max_bytes);

/* One that covers them with a single span, which points into them */
extern Quorum__Guard *spans_hull(const List *reads);

#endif							/* PGQ_READS_SPANS_H */
