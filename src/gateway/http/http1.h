/*-------------------------------------------------------------------------
 *
 * http1.h
 *	  HTTP/1.1 for client connections.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http1.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_HTTP1_H
#define PGQ_GATEWAY_HTTP1_H

#include "gateway/transport/protocol.h"

extern const Protocol http1_protocol;

/* The reason phrase of a status */
extern const char *http_status_text(int status);

#endif							/* PGQ_GATEWAY_HTTP1_H */
