/*-------------------------------------------------------------------------
 *
 * observe.h
 *	  Election.Leader and Election.Observe.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/locks/observe.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_OBSERVE_H
#define PGQ_GATEWAY_OBSERVE_H

#include "gateway/call/call.h"

/* Leader is an Observe that ends with its first answer */
extern void observe_message(Call *call, const ProtobufCMessage *message);
extern void observe_drained(Call *call);
extern void observe_ended(Call *call);

#endif							/* PGQ_GATEWAY_OBSERVE_H */
