/*-------------------------------------------------------------------------
 *
 * metrics.h
 *	  The page /metrics, and the counters that only it needs.
 *
 * The transport counts calls, messages and bytes; the member counts the rest.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/metrics.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_METRICS_H
#define PGQ_GATEWAY_METRICS_H

/* Health checks by their result, counted by pages.c */
extern uint64 metrics_health_passed;
extern uint64 metrics_health_failed;

/*
 * Returns the text of /metrics, palloc'd.  Must be called inside the turn's
 * transaction.
 */
extern char *metrics_text(bool with_applications);

#endif							/* PGQ_GATEWAY_METRICS_H */
