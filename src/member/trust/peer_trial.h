/*-------------------------------------------------------------------------
 *
 * peer_trial.h
 *	  Tries the TLS files for peers, by a connection of a member to itself.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/peer_trial.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PEER_TRIAL_H
#define PGQ_MEMBER_PEER_TRIAL_H

typedef enum PeerVerdict
{
	PEER_TRIAL_WORKS,
	PEER_TRIAL_UNDECIDED,		/* it may work with the others all the same */
	PEER_TRIAL_OUT_OF_DATE,		/* it fails at this machine's time of day */
	PEER_TRIAL_FAILS
} PeerVerdict;

typedef struct PeerTrial
{
	PeerVerdict verdict;
	const char *cause;			/* sentences that name the file; NULL if it
								 * works */
} PeerTrial;

/*
 * Could others connect to this member, which has this address, and it to them?
 * Uses only the loopback, and takes some milliseconds.  For processes that
 * follow etcd_rules.h, and serve no client of PostgreSQL.
 */
extern PeerTrial peer_trial(const char *conninfo);

#endif							/* PGQ_MEMBER_PEER_TRIAL_H */
