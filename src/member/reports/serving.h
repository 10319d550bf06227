/*-------------------------------------------------------------------------
 *
 * serving.h
 *	  Whether this member can serve its clients now.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/serving.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SERVING_H
#define PGQ_MEMBER_SERVING_H

#include "util/clock.h"

typedef enum Serving
{
	SERVING,
	SERVING_SOON,				/* it starts, or a leader is being elected:
								 * clients should wait */

	/* A lapse: clients should go to another member */
	LAPSE_NO_LEADER,
	LAPSE_UNANSWERED,			/* it knows a leader, but gets no answers */
	LAPSE_BEHIND,				/* it gets answers, but lacks changes */
	LAPSE_LOW_VERSION			/* a learner below CLUSTER_VERSION_SERVED */
} Serving;

static inline bool
serving_is_lapse(Serving serving)
{
	return serving >= LAPSE_NO_LEADER;
}

/* ---------- for all processes ---------- */

extern Serving member_serving(void);

/*
 * Do this member's commands and questions get to a leader, however far behind
 * its state is?  Then its lapse must cost no client a lease.
 */
extern bool member_reaches_leader(void);

/* The cause of a lapse, as a sentence */
extern const char *serving_describe(Serving lapse);

/*
 * Should clients renew their leases elsewhere?  None of their renewals has been
 * answered since that time.  They cannot wait for a lapse, since a lease may
 * last only a few seconds.
 */
extern bool member_fails_renewals(ClockTime unanswered_since);

/* The lapses since the server's start, including one that lasts */
extern uint64 member_lapses(void);

/* How many have followed each other closely, if the last one was lately */
extern uint32 member_recent_lapses(void);

/* ---------- for the raft worker ---------- */

extern struct Confirmations *serving_create(void);

/*
 * The leader has still led after this time of staleness_clock(), and had
 * applied the log at most up to this index then.
 */
extern void serving_note(uint64 index, uint64 time);

/* In each turn, after entries were applied */
extern void serving_turn(void);

#endif							/* PGQ_MEMBER_SERVING_H */
