/*-------------------------------------------------------------------------
 *
 * services.h
 *	  The method tables of etcd's services.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/services.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_SERVICES_H
#define PGQ_GATEWAY_SERVICES_H

#include "gateway/call/call.h"

/* One table for each service; the last entry has a NULL path */
extern const Method kv_methods[];
extern const Method watch_methods[];
extern const Method lease_methods[];
extern const Method cluster_methods[];
extern const Method maintenance_methods[];
extern const Method auth_methods[];
extern const Method lock_methods[];
extern const Method election_methods[];
extern const Method health_methods[];
extern const Method diagnose_methods[];
extern const Method history_methods[];

#endif							/* PGQ_GATEWAY_SERVICES_H */
