/*-------------------------------------------------------------------------
 *
 * wal_ahead.h
 *	  Making the next file of the WAL before it is needed.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/wal_ahead.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WAL_AHEAD_H
#define PGQ_MEMBER_WAL_AHEAD_H

#include "access/xlog.h"

/*
 * The flusher considers the next file after each stretch of so much WAL.  The
 * raft worker wakes it for that.
 */
#define WAL_STRETCH_BYTES	((uint64) wal_segment_size / 8)

/* At the start of the flusher */
extern void wal_ahead_init(void);

/* In the flusher's loop.  True while a file is being made: call again soon. */
extern bool wal_ahead_run(void);

#endif							/* PGQ_MEMBER_WAL_AHEAD_H */
