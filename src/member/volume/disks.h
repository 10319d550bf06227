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

/* In bytes */
typedef struct Disk
{
	uint64		free;
	uint64		reserve;
} Disk;

/* The volume of a folder.  If it cannot be measured, nothing is required. */
extern Disk disk_measure(const char *path);

/* For the flusher; store is the folder of the store's file, or empty */
extern void disks_measure(const char *store);

#endif							/* PGQ_MEMBER_DISKS_H */
