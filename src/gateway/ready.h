/*-------------------------------------------------------------------------
 *
 * ready.h
 *	  Says when this member is ready, and when it never will be.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/ready.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_READY_H
#define PGQ_GATEWAY_READY_H

/*
 * Announces that the member is ready, once in a process.  Called after
 * publish_turn().  Returns after how many milliseconds it wants to be called
 * again, or -1.
 */
extern long ready_turn(void);

/* Tells the launcher if the gateway could not start as configured */
extern void ready_check_gateway(void);

/* Tells the launcher if the member takes no part until somebody acts */
extern void ready_check_member(void);

#endif							/* PGQ_GATEWAY_READY_H */
