/*-------------------------------------------------------------------------
 *
 * targets.h
 *	  The addresses at which this member looks for related clusters.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/targets.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_TARGETS_H
#define PGQ_MEMBER_LINEAGE_TARGETS_H

#include "member/lineage/inquiry.h"
#include "member/links/peers.h"
#include "member/network/network.h"

/* An address at which a member of a related cluster may be */
typedef struct Target
{
	char		name[MEMBER_NAME_LEN];	/* of the member that was there */
	char	   *address;
	bool		of_former_member;	/* an ancestor had a member there */
	bool		link_met_other_cluster; /* a peer should be there, but the
										 * link to it has met another cluster */

	/* the present inquiry */
	Outgoing   *connection;		/* NULL between two inquiries */
	ClockTime	sent_at;		/* 0: not yet */
	uint8		challenge[CHALLENGE_BYTES];
	ClockTime	next_at;		/* when the next one is due */

	/* the result of the last one */
	ClockTime	ended_at;		/* 0: none has ended */
	Relative	found;			/* zeros: nothing */
	ClockTime	found_since;
	bool		is_reported;	/* false if this cluster is a copy for tests,
								 * and has merely found its original */
	bool		supersedes;		/* a successor, at the address of a peer */
	bool		outlived;		/* this cluster has had a quorum since */
	ClockTime	precedes_since; /* in all answers since then; 0: it does not */
} Target;

/* worker->search */
typedef struct Search
{
	List	   *lineage;		/* see inquiry.h; NIL until it is read */
	List	   *targets;		/* of Target * */
	ClockTime	began_at;
	Relative	yields_to;		/* zeros: this cluster goes on (yield.c) */
	ClockTime	yields_since;
} Search;

/*
 * All functions are for the raft worker.
 */

/*
 * Is this member in a state to look for relatives, and to answer them?  The
 * first time that it is, this reads the lineage and adds the addresses of former
 * members.  In a turn.
 */
extern bool targets_prepare(void);

/* NULL if there is no target with this address */
extern Target *targets_find(const char *address);

/* Add a target, unless the address is empty or is that of one already */
extern void targets_add(const char *name, const char *address,
						bool of_former_member);

/* The peer to which this member has links at this target's address, or NULL */
extern Peer *target_peer(const Target *target);

#endif							/* PGQ_MEMBER_LINEAGE_TARGETS_H */
