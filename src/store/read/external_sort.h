/*-------------------------------------------------------------------------
 *
 * external_sort.h
 *	  Sorts a range that does not fit into memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/external_sort.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_EXTERNAL_SORT_H
#define PGQ_STORE_EXTERNAL_SORT_H

#include "store/mvcc/encoding.h"

/* It uses work_mem and temporary files, and must end within its transaction */
typedef struct ExternalSort ExternalSort;

/* In the order of a valid request; equal versions are ordered by key */
extern ExternalSort *external_sort_begin(const Etcdserverpb__RangeRequest *request);
extern void external_sort_add(ExternalSort *sort, const KeyVersion *version);
extern void external_sort_perform(ExternalSort *sort);

/* The version is valid until the next call */
extern bool external_sort_next(ExternalSort *sort, KeyVersion *version);
extern void external_sort_end(ExternalSort *sort);

#endif							/* PGQ_STORE_EXTERNAL_SORT_H */
