/*-------------------------------------------------------------------------
 *
 * gateway.h
 *	  The gateway's interface to the rest of the library.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/gateway.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_H
#define PGQ_GATEWAY_H

/*
 * Registers the gateway worker.  Called from _PG_init() when the library is
 * in shared_preload_libraries. Does nothing if there is no URL to listen on.
 */
extern void gateway_register_worker(void);

#endif							/* PGQ_GATEWAY_H */
