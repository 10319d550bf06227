/*-------------------------------------------------------------------------
 *
 * contender.h
 *	  One call that puts a key into a queue, and waits until it is admitted.
 *
 * A contender sends nothing, never waits, and has no clock.  Its driver looks
 * at "step", does what that says, and tells the contender the outcome.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/contender.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_QUEUE_CONTENDER_H
#define PGQ_QUEUE_CONTENDER_H

#include "util/clock.h"
#include "queue/cache.h"
#include "queue/key_txn.h"
#include "queue/scan.h"

/* The order matters: first the steps with a command, last those that end. */
typedef enum ContenderStep
{
	/* Execute contender_command(), then call contender_executed(). */
	CONTENDER_ENTER,
	CONTENDER_SET_VALUE,
	/* The same.  If its outcome is unknown, it may be repeated at any time. */
	CONTENDER_LEAVE,

	/* Call contender_read(). */
	CONTENDER_READ,

	/*
	 * Call contender_resume() when, after scan.seen.revision, the own key is
	 * deleted, or "departures" older keys.  A lock need not be looked at
	 * before scan.seen.last is deleted.  To resume too early does no harm.
	 */
	CONTENDER_WAIT,

	/* Pass a read barrier, then call contender_resume(). */
	CONTENDER_BARRIER,

	/* Tell the client, and call contender_acknowledge(). */
	CONTENDER_WON,

	/* The contender has ended: */
	CONTENDER_HELD,				/* its client holds the lock */
	CONTENDER_LOST,				/* somebody has deleted its key */
	CONTENDER_REFUSED,			/* it has not entered */
	CONTENDER_LEFT				/* it has given up */
} ContenderStep;

/* What contender_command() returns points into this */
typedef struct ContenderCommand
{
	KeyTxn		write;
	Etcdserverpb__RangeRequest get;
	Quorum__LeasedPutRequest put;
	Quorum__LeasedDeleteRequest deletion;
	Quorum__QueueLeave leave;
} ContenderCommand;

typedef struct Contender
{
	/* Set by contender_init() */
	ProtobufCBinaryData prefix; /* the name and a slash */
	ProtobufCBinaryData key;
	int64		lease;

	/* What the driver may change before contender_begin() */
	ProtobufCBinaryData value;
	int64		capacity;		/* 1 at first, like permits */
	int64		permits;
	/* if not 0, the lease comes and goes with the key, and has this TTL in s */
	int64		ttl;
	bool		shared;			/* other calls can use the same key */
	bool		only_if_empty;	/* do not enter behind other keys */
	bool		sets_value;		/* also that of a key that exists */
	QueueCache *cache;			/* spares scans while there is room; or NULL */
	/* create revision of the key; if set at first, that key is taken over */
	int64		token;

	/* The driver's own: with a ttl, when it has last sent a renewal */
	ClockTime	renewed;

	ContenderStep step;
	uint32		departures;		/* for CONTENDER_WAIT */
	QueueScan	scan;
	int64		entered_at;		/* revision after the entry; until then before */
	int64		revision;		/* of its last read */
	bool		owns;			/* to give up means to leave */
	bool		has_value;		/* the key needs no other value */
	bool		waited;
	bool		admitted;		/* a read has found room for the key */
} Contender;

/*
 * Set up a contender for the key of this lease in the queue with this prefix.
 * The prefix and the value must stay valid.  The contender allocates in the
 * memory context that is current here and in contender_begin(), and frees
 * nothing at its end.
 */
extern void contender_init(Contender *c, ProtobufCBinaryData prefix,
						   int64 lease);

/* Go to the first step.  A contender that has ended can begin again. */
extern void contender_begin(Contender *c, Relation store);

/*
 * The command of the present step.  Unless it is internal, the driver names
 * the caller in it.  Raises no error except for lack of memory.
 */
extern Quorum__Command *contender_command(const Contender *c,
										  ContenderCommand *space);

/*
 * The command was applied, or with NULL: it was certainly not carried out.
 * Returns the error that the driver is to report, after which it gives up.
 */
extern StoreError contender_executed(Contender *c,
									 const Quorum__Result *result);

/*
 * Read this member's state, for about usec microseconds.  The step may stay
 * the same.  Returns an error as contender_executed() does.
 */
extern StoreError contender_read(Contender *c, Relation store,
								 const StoreCaller *caller, int usec);

/* The wait or the read barrier is over: go on with CONTENDER_READ. */
extern void contender_resume(Contender *c);

/* The client was told that it has won, so the key is no longer given up. */
extern void contender_acknowledge(Contender *c);

/*
 * Stop contending, at any step.  At CONTENDER_ENTER, the outcome of the command
 * counts as unknown.  Returns whether the step is CONTENDER_LEAVE now.  That
 * command must not get into the log before the one that enters.
 *
 * After it, the contender goes on with CONTENDER_READ if its key was spared.
 * A driver that has no client any more need not follow it there.
 */
extern bool contender_give_up(Contender *c);

#endif							/* PGQ_QUEUE_CONTENDER_H */
