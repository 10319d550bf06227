/*-------------------------------------------------------------------------
 *
 * check.h
 *	  Declarations shared by the verification of log and tree.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/check.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_CHECK_H
#define PGQ_CHECK_H

#include "storage.h"
#include "storage/truncate.h"
#include "storage/damage.h"

typedef struct CheckState
{
	Relation	rel;
	StorageReport report;
	void	   *arg;
	BlockNumber end;			/* number of blocks that may be in use */
	uint8	   *seen;			/* one bit for each of them: was it found? */
	StorageEnd	end_of;			/* set once the meta page is verified */
} CheckState;

extern void check_finding(CheckState *check, BlockNumber block,
						  const char *format,...) pg_attribute_printf(3, 4);
extern void check_begin_blocks(CheckState *check, BlockNumber end);
extern bool check_mark(CheckState *check, BlockNumber block);
extern void check_unmarked(CheckState *check, BlockNumber first);
extern bool check_read(CheckState *check, BlockNumber block, char *page);

extern void tree_check(CheckState *check);
extern void logring_check(CheckState *check);

/* What can be verified while the writer works (scrub.c) */
extern BlockNumber tree_used_blocks(Relation rel);
extern void tree_check_page(CheckState *check, BlockNumber block, char *page);
extern void tree_check_link(Relation rel, char *page,
							BufferAccessStrategy ring);
extern void logring_check_blocks(CheckState *check, BlockNumber first,
								 BlockNumber end, BufferAccessStrategy ring);

#endif							/* PGQ_CHECK_H */
