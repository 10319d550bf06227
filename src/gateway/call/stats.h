/*-------------------------------------------------------------------------
 *
 * stats.h
 *	  Counters of calls, for the metrics page.
 *
 * The counters are local to the gateway worker, and start from zero when it
 * starts.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/stats.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CALL_STATS_H
#define PGQ_GATEWAY_CALL_STATS_H

#include "gateway/call/call.h"
#include "member/shmem/stats.h"

#define GRPC_CODES		17

typedef struct CallStats
{
	uint64		bytes_in;		/* bytes of messages received, as gRPC or JSON:
								 * etcd's client_grpc_received_bytes */
	uint64		bytes_out;		/* the same for messages sent:
								 * client_grpc_sent_bytes */
	uint32		calls;			/* calls under way */
} CallStats;

extern CallStats call_stats;

typedef struct MethodStats
{
	uint64		started;
	uint64		messages_in;
	uint64		messages_out;
	uint64		handled[GRPC_CODES];	/* ended calls, by status code */
	StatsHistogram times[2][2]; /* of these, by Call.only_reads and success */
} MethodStats;

/* Calls of clients that use the same version of the API */
#define CLIENT_VERSION_LEN		16
#define CLIENT_VERSIONS_MAX		32

typedef struct ClientVersion
{
	char		name[CLIENT_VERSION_LEN];
	uint64		unary;
	uint64		streams;
} ClientVersion;

extern ClientVersion *client_version_find(const char *value, size_t len);
/* From 0 on; NULL after the last one */
extern const ClientVersion *client_version_at(int number);

/* All methods; number is from 0 to method_count() - 1 */
extern int	method_count(void);
extern const Method *method_at(int number);
extern MethodStats *method_stats(const Method *method);

#endif							/* PGQ_GATEWAY_CALL_STATS_H */
