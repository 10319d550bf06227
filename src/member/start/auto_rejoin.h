/*-------------------------------------------------------------------------
 *
 * auto_rejoin.h
 *	  When a quarantined instance gives up its id by itself.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/auto_rejoin.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_AUTO_REJOIN_H
#define PGQ_MEMBER_AUTO_REJOIN_H

/*
 * Is it time to do what quorum.rejoin() does?  For the raft worker, once in each
 * turn: it consumes the note that the cluster has called this instance.
 */
extern bool auto_rejoin_is_due(void);

#endif							/* PGQ_MEMBER_AUTO_REJOIN_H */
