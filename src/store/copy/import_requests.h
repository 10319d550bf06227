/*-------------------------------------------------------------------------
 *
 * import_requests.h
 *	  Applies the writes that etcd's WAL has and its database lacks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/import_requests.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_IMPORT_REQUESTS_H
#define PGQ_STORE_IMPORT_REQUESTS_H

#include "store/store_int.h"

extern void import_apply_requests(Store *store);

#endif							/* PGQ_STORE_IMPORT_REQUESTS_H */
