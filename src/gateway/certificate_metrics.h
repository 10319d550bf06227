/*-------------------------------------------------------------------------
 *
 * certificate_metrics.h
 *	  The metrics about the certificates of clients.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/certificate_metrics.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CERTIFICATE_METRICS_H
#define PGQ_GATEWAY_CERTIFICATE_METRICS_H

#include "lib/stringinfo.h"

/* Append them to the text of /metrics */
extern void certificate_metrics(StringInfo text);

#endif							/* PGQ_GATEWAY_CERTIFICATE_METRICS_H */
