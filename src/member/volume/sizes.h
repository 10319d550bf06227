/*-------------------------------------------------------------------------
 *
 * sizes.h
 *	  The latest sizes of this member, for all of its processes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/sizes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SIZES_H
#define PGQ_MEMBER_SIZES_H

#include "room/room.h"

extern void sizes_set_disks(const DiskSizes *disks);	/* by the flusher */
extern void sizes_set_member(const MemberSizes *member);	/* by the raft worker */
extern Sizes sizes_get(void);

/* What room_plan() makes of them */
extern Room sizes_room(void);

#endif							/* PGQ_MEMBER_SIZES_H */
