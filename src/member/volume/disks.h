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

/* For the flusher; store is the path of the store's file, or empty */
extern void disks_measure(const char *store);

#endif							/* PGQ_MEMBER_DISKS_H */
