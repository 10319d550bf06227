/*-------------------------------------------------------------------------
 *
 * run.h
 *	  Running calls, for the event loop of the gateway worker.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/run.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_RUN_H
#define PGQ_GATEWAY_RUN_H

#include "gateway/call/call.h"
#include "gateway/call/page.h"

/*
 * Called once in a process, before the first connection.  services is a list
 * of method tables that ends with NULL.  Installs the transport's
 * StreamHandler.
 */
extern void calls_init(const Method *const *services, const PageService *pages);

/* New calls wait while this function returns true.  Follows calls_init(). */
extern void calls_await_listing(bool (*is_awaited) (void));

extern bool calls_runnable(void);

/*
 * Run runnable calls for a while, in a transaction with the store open.
 * False: the store is not available any more.
 */
extern bool calls_run(void);

/*
 * The store is not available: run only the calls that do not need it, and end
 * those that have waited too long.  Called in a transaction.
 */
extern void calls_wait(void);

/*
 * Let the calls that this member could not serve yet try again, if it is time.
 * Returns in how many ms it is; -1: there are none.
 */
extern long calls_retry(void);

/*
 * Clean up after calls that have ended.  Not to be called within a Method's
 * function.
 */
extern void calls_reap(void);

#endif							/* PGQ_GATEWAY_RUN_H */
