/*-------------------------------------------------------------------------
 *
 * stats.h
 *	  Counters of the transport.
 *
 * The counters are local to the gateway worker, and start from zero when it
 * starts.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/stats.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_TRANSPORT_STATS_H
#define PGQ_GATEWAY_TRANSPORT_STATS_H

typedef struct TransportStats
{
	uint64		wire_in;		/* bytes read from sockets, after TLS
								 * decryption */
	uint64		wire_out;
	uint64		accepted;		/* connections accepted since the start */
	uint64		refused;		/* connections closed at once because there were
								 * too many */
	uint64		dismissed;		/* idle connections closed for others */
	uint64		shed;			/* others, closed for want of memory */
	uint32		connections;	/* open connections */
	uint32		idle;			/* idle ones; see conn_idle.c */
	size_t		buffered;		/* bytes held for clients */
	size_t		idle_bytes;		/* those of idle connections */
	size_t		unfinished;		/* those of requests; see conn_wait() */
	size_t		unread;			/* those of answers that have no claim */
} TransportStats;

extern TransportStats transport_stats;

#endif							/* PGQ_GATEWAY_TRANSPORT_STATS_H */
