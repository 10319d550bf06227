/*-------------------------------------------------------------------------
 *
 * listen.h
 *	  The sockets on which the gateway accepts clients.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/listen.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_LISTEN_H
#define PGQ_GATEWAY_LISTEN_H

extern void listen_init(void);
extern bool listen_wants_tls(void);

/*
 * Open all sockets that are not open yet, and close those that the settings no
 * longer allow.  A timer tries again after a failure, and follows host names.
 */
extern void listen_open(void);

/*
 * During a move, the machine may lack the member's new host.  Serve the URLs
 * with that host which are not open at the former one; "" ends that.
 */
extern void listen_stand_in(const char *host, const char *former);
extern void listen_close(void);
extern void listen_describe(char *text, size_t size);
extern const char *listen_problem(void);

#endif							/* PGQ_GATEWAY_LISTEN_H */
