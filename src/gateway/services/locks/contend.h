/*-------------------------------------------------------------------------
 *
 * contend.h
 *	  Queues of keys for Lock and Campaign.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/locks/contend.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CONTEND_H
#define PGQ_GATEWAY_CONTEND_H

#include "gateway/call/call.h"
#include "queue/contender.h"

/*
 * How a service differs.  won() is called once, with the store open, when the
 * place is the first in its queue.  It has to reply; "revision" is for the
 * header.
 */
typedef struct Contest
{
	/* error text if the key is deleted before its turn */
	const char *lost;
	bool		sets_value;		/* if the key exists already, set its value */
	void		(*won) (Call *call, const Contender *place, int64 revision);
} Contest;

/*
 * Joins the queue of a name and waits to be the first.  The key is attached
 * to the lease; if it is 0, the call gets a lease of its own.  If the call
 * ends before it has won, it leaves the queue.
 *
 * Must be called in Method.message.  From then on, the state of the call
 * belongs to contend.c.
 */
extern void contend(Call *call, const Contest *contest,
					ProtobufCBinaryData name, int64 lease,
					ProtobufCBinaryData value);

/* Method.ended of calls that called contend() */
extern void contend_ended(Call *call);

/*
 * Adds the caller's name to a command and validates it.  If that fails, ends
 * the call and returns false.
 */
extern bool contend_name_command(Call *call, Quorum__Command *command);

#endif							/* PGQ_GATEWAY_CONTEND_H */
