/*-------------------------------------------------------------------------
 *
 * row_mode.h
 *	  What a session wants of a row of quorum.keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/row_mode.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ROW_MODE_H
#define PGQ_MEMBER_ROW_MODE_H

/* Each includes the one before.  Members send these numbers. */
typedef enum RowMode
{
	ROW_AWAIT = 0,				/* waits for ROW_WRITE, and keeps nobody out */
	ROW_SHARE = 1,
	ROW_LOCK = 2,				/* exclusive, but the row stays as it is */
	ROW_WRITE = 3
} RowMode;

#endif							/* PGQ_MEMBER_ROW_MODE_H */
