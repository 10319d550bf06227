/*-------------------------------------------------------------------------
 *
 * lease_table.h
 *	  The state of the lessor.  Private to this folder.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/lease_table.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LEASE_TABLE_H
#define PGQ_MEMBER_LEASE_TABLE_H

#include "datatype/timestamp.h"

#include "member/leases/lessor.h"
#include "member/state/worker_state.h"
#include "store/leases/lease_read.h"

typedef enum LeaseState
{
	LEASE_ABSENT,				/* not in the store; an entry may grant it */
	LEASE_HELD,					/* in a slot, which a renewal makes too early */
	LEASE_IDLE,					/* due for a checkpoint */
	LEASE_EXPIRED,				/* can still be renewed */
	LEASE_GIVEN_UP,				/* by its holder */
	LEASE_REVOKING,				/* its revocation was proposed */
	LEASE_STATES
} LeaseState;

typedef struct Lease
{
	/* as applied, except for a checkpoint that was proposed since */
	StoreLease	stored;
	ClockTime	expiry;
	uint64		checkpointed;	/* the last entry proposed as its checkpoint */
	uint64		changing;		/* the last that may grant, extend or end it */
	uint64		adopted;		/* the applied index when it was first read */
	LeaseState	state;
	dlist_node	node;			/* in its slot, or in the list of its state */
} Lease;

/* The commands of the committed entries that follow the applied one */
typedef struct Ahead
{
	MemoryContext context;		/* NULL: none is read */
	List	   *commands;
	uint64		last;			/* the index of the last */
	Size		bytes;
} Ahead;

/* Exists only while this member leads, and for one term */
typedef struct Lessor
{
	MemoryContext context;
	uint64		term;
	uint64		first_index;	/* of its tenure (reports/tenures.c) */
	ClockTime	now;			/* when this turn began */

	/* lease_table.c */
	MemoryContext slab;			/* of the leases */
	struct lease_hash_hash *leases;
	dlist_head	in_state[LEASE_STATES];
	struct HTAB *slots;
	Timers		timers;			/* of the slots */
	bool		loading;		/* the store may have leases that are not here */
	int64		loaded;			/* but none up to this id */
	uint64		noted;			/* the last entry that lessor_note() has seen */
	uint64		wanted;			/* the last that a question waits for */
	dlist_head	changes;		/* by the entries that are not applied yet */
	uint64		importing;		/* the last of them that ends an import; or 0 */

	Ahead		ahead;			/* unchanged.c */

	/* lessor.c */
	uint64		ran_at;			/* its last turn, by staleness_clock() */
	uint64		last_proposed;	/* index of its last entry of any kind */
	uint64		last_checkpoint;	/* index of its entry */
	ClockTime	confirmed;		/* a round that began then has succeeded */
	ReadTicket	round;			/* the one that is under way, or none */
	ClockTime	round_began;
	uint64		batch_last;		/* of the revocations in progress; or 0 */
} Lessor;

/* lease_table.c */
extern void lease_table_create(void);
extern void lease_table_load(void);
extern void lease_table_advance(void);
extern void lease_table_follow(void);
extern Lease *lease_table_find(int64 id, uint64 index, bool *settled);
extern void lease_set_state(Lease *lease, LeaseState state);

/* lessor.c */
extern bool lessor_checkpoint(List *leases, bool full);

/* lease_answer.c */
extern bool lessor_is_confirmed(void);
extern bool lessor_is_current(void);

static inline void
lease_renew(Lease *lease, ClockTime at)
{
	Assert(lease->state != LEASE_GIVEN_UP && lease->state != LEASE_REVOKING);
	lease->expiry = at + lease->stored.ttl * USECS_PER_SEC;
	if (lease->state != LEASE_HELD)
		lease_set_state(lease, LEASE_HELD);
}

#endif							/* PGQ_MEMBER_LEASE_TABLE_H */
