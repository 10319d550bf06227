/*-------------------------------------------------------------------------
 *
 * search.h
 *	  Looking for clusters that share a past with this one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/search.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LINEAGE_SEARCH_H
#define PGQ_MEMBER_LINEAGE_SEARCH_H

#include "member/lineage/inquiry.h"
#include "member/links/peers.h"
#include "member/network/network.h"

/* An address at which a relative may be */
typedef struct Place
{
	char		name[MEMBER_NAME_LEN];	/* of the member that was there */
	char	   *address;
	bool		former;			/* an ancestor had a member there */
	bool		is_suspect;		/* a link has met another cluster there */

	/* the inquiry */
	Outgoing   *out;			/* NULL between two */
	ClockTime	sent_at;		/* 0: not yet */
	uint8		challenge[CHALLENGE_BYTES];
	ClockTime	next_at;

	/* the outcome of the last one */
	ClockTime	ended_at;		/* 0: none has ended */
	Relative	found;
	ClockTime	found_since;
	bool		counts;			/* it is not just the original of this copy */
	bool		supersedes;		/* a successor, at the address of a member */
	bool		outlived;		/* see supersede.c */
} Place;

typedef struct Search
{
	List	   *past;			/* see inquiry.h; NIL until it is read */
	List	   *places;
	ClockTime	began_at;
} Search;

/* For the raft worker; these three need the relations */
extern void search_tick(void);
extern void search_poll(void);
extern const char *search_answer(const Quorum__Inquiry *inquiry);

/* Close the connections; the inquiries are repeated later */
extern void search_hang_up(void);

/*
 * The relative that precedes all others that were found; uid 0: none.  The
 * relation is CONTACT_CERTIFICATE then if a server may be one, but cannot be
 * asked.
 */
extern const Relative *search_foremost(void);

/* reach_contact(), with the relation of another cluster */
extern Contact search_contact(Peer *peer);

#endif							/* PGQ_MEMBER_LINEAGE_SEARCH_H */
