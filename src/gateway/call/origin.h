/*-------------------------------------------------------------------------
 *
 * origin.h
 *	  Which web pages may send requests, and to which host names.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/origin.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_ORIGIN_H
#define PGQ_GATEWAY_ORIGIN_H

/*
 * Does pg_quorum.cors allow requests from pages of this origin?  It is the
 * value of the header Origin, such as "https://tools.example:8443".
 */
extern bool origin_is_allowed(const char *origin, size_t len);

/*
 * Does pg_quorum.host_whitelist allow requests to this host?  It is the value
 * of the header Host, with or without a port.
 */
extern bool host_is_allowed(const char *host, size_t len);

/* Where the console's files are served */
#define CONSOLE_PATH	"/console/"

extern bool origin_is_own(const char *origin, const char *host, bool encrypted);
extern bool console_may_request(const char *path);

#endif							/* PGQ_GATEWAY_ORIGIN_H */
