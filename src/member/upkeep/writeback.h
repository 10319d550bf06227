/*-------------------------------------------------------------------------
 *
 * writeback.h
 *	  Making the kernel write the store's changed pages.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/writeback.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WRITEBACK_H
#define PGQ_MEMBER_WRITEBACK_H

extern bool writeback_start(const char *path);

#endif							/* PGQ_MEMBER_WRITEBACK_H */
