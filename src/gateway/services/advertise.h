/*-------------------------------------------------------------------------
 *
 * advertise.h
 *	  The URLs that clients are told to use.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/advertise.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_ADVERTISE_H
#define PGQ_GATEWAY_ADVERTISE_H

#include "address/url.h"

/*
 * Fill urls, which has room for URLS_MAX, with palloc'd texts, and return their
 * number.  conninfo is the address at which the other members reach this one;
 * it may be empty.
 */
extern int	advertised_urls(const char *conninfo, char **urls);

#endif							/* PGQ_GATEWAY_ADVERTISE_H */
