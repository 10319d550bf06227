/*-------------------------------------------------------------------------
 *
 * blocking.h
 *	  In test builds, ends a worker that blocks on the network.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/blocking.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BLOCKING_H
#define PGQ_BLOCKING_H

/* Watch this worker from now on.  Does nothing in an ordinary build. */
extern void blocking_forbid(void);

#endif							/* PGQ_BLOCKING_H */
