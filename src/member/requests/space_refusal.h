/*-------------------------------------------------------------------------
 *
 * space_refusal.h
 *	  Why there is no space for a command.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/space_refusal.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SPACE_REFUSAL_H
#define PGQ_MEMBER_SPACE_REFUSAL_H

#include "member/shmem/stored.h"

typedef enum SpaceCause
{
	SPACE_QUOTA_OF_STORE,		/* the alarm NOSPACE is on */
	SPACE_QUOTA_OF_ROLE,
	SPACE_SHARE_OF_PREFIX,
	SPACE_ONLY_SMALL_WRITES,
	SPACE_SHARE_OF_LEASES
} SpaceCause;

/* The result in a slot whose outcome is MEMBER_CALL_NO_SPACE */
typedef struct SpaceRefusal
{
	SpaceCause	cause;
	StoredRow	holder;			/* for leases, "keys" is their number */
	int64		ttl;			/* of the lease that was wanted */
} SpaceRefusal;

extern void space_refusal_report(int elevel, const SpaceRefusal *refusal);

#endif							/* PGQ_MEMBER_SPACE_REFUSAL_H */
