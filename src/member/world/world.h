/*-------------------------------------------------------------------------
 *
 * world.h
 *	  What a member needs from the server in which it runs.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/world/world.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WORLD_H
#define PGQ_MEMBER_WORLD_H

#include "access/xlogdefs.h"
#include "utils/dsa.h"

/* Fill with strong random bytes, or ERROR */
extern void world_random(void *bytes, size_t len);

/* Never 0 */
extern uint64 world_random_number(void);

/*
 * Make the WAL durable up to a position, or all that this process has written
 */
extern void world_flush(XLogRecPtr lsn);
extern void world_flush_all(void);

/* The position of the next record */
extern XLogRecPtr world_wal_end(void);

/* The position up to which the WAL is durable */
extern XLogRecPtr world_flushed(void);

/* How much the next flush may have to write */
extern uint64 world_bytes_to_flush(void);

/* These change when the data is moved to another server, or is restored */
extern uint64 world_system_identifier(void);
extern uint32 world_timeline(void);

/* The area in shared memory that has only this place; attaches at first use */
extern void world_dsa_create(void *place, Size size);
extern dsa_area *world_dsa(void *place);

#endif							/* PGQ_MEMBER_WORLD_H */
