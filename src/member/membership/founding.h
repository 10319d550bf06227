/*-------------------------------------------------------------------------
 *
 * founding.h
 *	  The first start of a cluster: when its first leader may be elected.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/founding.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_FOUNDING_H
#define PGQ_MEMBER_FOUNDING_H

#include "nodes/pg_list.h"

#include "peer.pb-c.h"

/* The term with which all founding members begin; no member leads in it */
#define FOUNDING_TERM			1

/* What a founding member begins with */
typedef struct Founding
{
	uint64		cluster_id;
	uint64		member_id;
	List	   *members;		/* of Quorum__Member * */
	Quorum__Origin origin;
} Founding;

/*
 * All functions are for the raft worker, in a turn.
 */

/* Does this founding member have no data of a founded cluster? */
extern bool founding_pending(void);

/* The origin of a cluster that begins with this version and default settings */
extern void founding_init_origin(Quorum__Origin *origin,
								 uint32 cluster_version);

/* How two origins differ, as "they ..."; NULL if not.  Both may be NULL. */
extern const char *founding_difference(const Quorum__Origin *own,
									   const Quorum__Origin *other);

/*
 * Change between ids from the names and from the addresses, if a peer requires
 * that.  True: the worker starts over.
 */
extern bool founding_change_ids(void);

/* Instead of a tick of the core, in PHASE_FOUNDING */
extern void founding_tick(void);
/* Take a batch of another member; false: ignore the rest of it */
extern bool founding_take(uint64 from, const Quorum__PeerBatch *batch);

#endif							/* PGQ_MEMBER_FOUNDING_H */
