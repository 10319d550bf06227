/*-------------------------------------------------------------------------
 *
 * refusing.h
 *	  The states in which this member refuses clients, for the metrics.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/refusing.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_REFUSING_H
#define PGQ_GATEWAY_REFUSING_H

#include "member/shmem/status.h"

/* docs/reference/metrics.md explains them, and monitoring/ has their alerts */
typedef enum Refusing
{
	/* the member itself */
	REFUSING_NOT_RUNNING,
	REFUSING_FOUNDING,
	REFUSING_JOINING,
	REFUSING_NOT_LOADED,
	REFUSING_LEARNER,
	REFUSING_BEHIND,
	REFUSING_QUARANTINED,
	REFUSING_REMOVED,
	REFUSING_DAMAGED,
	REFUSING_WORKER_HANGS,
	REFUSING_FLUSH_HANGS,
	REFUSING_LOCKED,
	REFUSING_DISK_FULL,
	REFUSING_CERTIFICATE,
	REFUSING_OTHER,

	/* the whole cluster */
	REFUSING_DISKS_LOW,
	REFUSING_ALARM_NOSPACE,
	REFUSING_ALARM_CORRUPT,

	/* one way to the member */
	REFUSING_SQL_CONNECTIONS,
	REFUSING_GATEWAY_LISTENER,
	REFUSING_GATEWAY_CERTIFICATE,
	REFUSING_GATEWAY_TOKENS,
	REFUSING_COUNT
} Refusing;

/* Its value of the label "cause" */
extern const char *refusing_name(Refusing state);

/* Sets each element to whether the member is in that state now */
extern void refusing_find(const MemberStatus *status,
						  bool present[REFUSING_COUNT]);

#endif							/* PGQ_GATEWAY_REFUSING_H */
