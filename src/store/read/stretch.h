/*-------------------------------------------------------------------------
 *
 * stretch.h
 *	  Dividing a range of keys from its end, to read it in descending order.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/read/stretch.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_STRETCH_H
#define PGQ_STORE_STRETCH_H

#include "store/store.h"

/*
 * Where the last stretch of a range of several keys begins: about one page of
 * the tree before its end, or at the request's key.  Checks no permissions.
 */
extern ProtobufCBinaryData store_last_stretch(Relation tree,
											  const Etcdserverpb__RangeRequest *request);

#endif							/* PGQ_STORE_STRETCH_H */
