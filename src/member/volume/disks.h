/*-------------------------------------------------------------------------
 *
 * disks.h
 *	  Measuring the volumes of a member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/disks.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DISKS_H
#define PGQ_MEMBER_DISKS_H

#include "room/room.h"

/* The volume of a folder */
extern Volume disk_measure(const char *path);

/* The sizes of an empty member on this volume, with this process's settings */
extern Sizes disk_sizes(Volume volume);

/* What room_plan() makes of them */
extern Room disk_room(Volume volume);

/* For the flusher; store is the folder of the store's file, or empty */
extern void disks_measure(const char *store);

#endif							/* PGQ_MEMBER_DISKS_H */
