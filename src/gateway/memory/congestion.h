/*-------------------------------------------------------------------------
 *
 * congestion.h
 *	  When a stream of messages has to pause.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/memory/congestion.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CONGESTION_H
#define PGQ_GATEWAY_CONGESTION_H

#include "gateway/transport/protocol.h"

/* With ample memory, a stream pauses when this much is queued */
#define HIGH_WATER_BYTES	((size_t) 1024 * 1024)

/* Must the handler add no more messages until its drained() is called? */
extern bool congestion_check(Stream *stream);

/* The protocol has finished with the stream */
extern void congestion_forget(Stream *stream);

/* Let the streams go on that wait for memory, if there is some */
extern void congestion_resume(void);

#endif							/* PGQ_GATEWAY_CONGESTION_H */
