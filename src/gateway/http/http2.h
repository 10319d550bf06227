/*-------------------------------------------------------------------------
 *
 * http2.h
 *	  HTTP/2 for client connections.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/http2.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_HTTP2_H
#define PGQ_GATEWAY_HTTP2_H

#include "gateway/transport/protocol.h"

extern const Protocol http2_protocol;

#endif							/* PGQ_GATEWAY_HTTP2_H */
