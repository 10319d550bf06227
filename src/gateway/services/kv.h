/*-------------------------------------------------------------------------
 *
 * kv.h
 *	  Declarations shared by the files of the KV service.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/kv.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_KV_H
#define PGQ_GATEWAY_KV_H

#include "gateway/call/call.h"

/* Time for one slice of a long read, in microseconds */
#define KV_SLICE_USEC			250

/* range.c: Range and RangeStream */
extern void range_message(Call *call, const ProtobufCMessage *message);
extern void range_stream_message(Call *call, const ProtobufCMessage *message);
extern void range_stream_drained(Call *call);
extern void range_ended(Call *call);

/* txn.c: Txn */
extern void txn_message(Call *call, const ProtobufCMessage *message);
extern void txn_ended(Call *call);

#endif							/* PGQ_GATEWAY_KV_H */
