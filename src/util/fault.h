/*-------------------------------------------------------------------------
 *
 * fault.h
 *	  Fault points: places where a test can make a process fail.
 *
 * They exist only in builds with FAULT_POINTS=1, which defines
 * USE_FAULT_POINTS.  Otherwise they compile to nothing.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/fault.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_FAULT_H
#define PGQ_FAULT_H

#ifdef USE_FAULT_POINTS
extern void fault_init(void);
extern void fault_point(const char *name);
extern bool fault_wanted(const char *name);
#define FAULT_POINT(name)	fault_point(name)
#define FAULT_WANTED(name)	fault_wanted(name)
#else
#define fault_init()		((void) 0)
#define FAULT_POINT(name)	((void) 0)
#define FAULT_WANTED(name)	false
#endif

#endif							/* PGQ_FAULT_H */
