/*-------------------------------------------------------------------------
 *
 * contend.h
 *	  Queues of keys for Lock and Campaign.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/contend.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CONTEND_H
#define PGQ_GATEWAY_CONTEND_H

#include "gateway/call/call.h"
#include "member/requests/calls.h"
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

/* ----------------------------------------------------------------
 *	Shared by the services Lock and Election
 * ----------------------------------------------------------------
 *
 * In etcd these services are clients that run within the server, and the
 * status codes of their errors get lost.  So all errors here have the code
 * UNKNOWN, with etcd's usual texts.
 */
extern void contend_fail(Call *call, const char *text);
extern void contend_fail_store(Call *call, int error);
extern void contend_fail_outcome(Call *call, MemberCallOutcome outcome);

/*
 * Adds the caller's name to a command and validates it.  If that fails, ends
 * the call and returns false.
 */
extern bool contend_name_command(Call *call, Quorum__Command *command);

/* Returns the name and a slash, in the current memory context */
extern ProtobufCBinaryData contend_prefix(ProtobufCBinaryData name);

/*
 * Read the key of a queue that was created first, in slices.  found() gets
 * NULL if the queue is empty, and the revision that was read.  Called with the
 * store open; the prefix must stay valid.
 */
extern void contend_read_first(Call *call, ProtobufCBinaryData prefix,
							   void (*found) (Call *call, Mvccpb__KeyValue *kv,
											  int64 revision));

#endif							/* PGQ_GATEWAY_CONTEND_H */
