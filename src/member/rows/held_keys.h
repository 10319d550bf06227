/*-------------------------------------------------------------------------
 *
 * held_keys.h
 *	  Which rows the lasting claims of this session have.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/rows/held_keys.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_HELD_KEYS_H
#define PGQ_MEMBER_HELD_KEYS_H

#include "member/rows/row_locks.h"

/* Note the rows of the lasting claim that was granted last */
extern void held_keys_add(const RowLockList *rows);

/*
 * Do the lasting claims have all these rows, in these modes or stronger ones?
 */
extern bool held_keys_cover(const RowLockList *rows);

#endif							/* PGQ_MEMBER_HELD_KEYS_H */
