/*-------------------------------------------------------------------------
 *
 * coroutine.h
 *	  A function that can pause, and continue later.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/coroutine.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_COROUTINE_H
#define PGQ_COROUTINE_H

typedef struct Coroutine Coroutine;

/* It ends with the current memory context, also while it is paused */
extern Coroutine *coroutine_create(void (*function) (void));

/*
 * Call the function, or continue it if it is paused.  Returns true when it has
 * returned, and false when it pauses.  Its errors are raised here; it cannot be
 * run again then.
 */
extern bool coroutine_run(Coroutine *coroutine);

/* Only the function, or one that it calls, and with no LWLock held */
extern void coroutine_pause(Coroutine *coroutine);

#endif							/* PGQ_COROUTINE_H */
