/*-------------------------------------------------------------------------
 *
 * application_metrics.h
 *	  The metrics of applications.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/application_metrics.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_APPLICATION_METRICS_H
#define PGQ_APPLICATION_METRICS_H

#include "lib/stringinfo.h"
#include "utils/relcache.h"

/* store can be NULL */
extern void application_metrics(StringInfo text, Relation store);

#endif							/* PGQ_APPLICATION_METRICS_H */
