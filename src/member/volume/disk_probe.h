/*-------------------------------------------------------------------------
 *
 * disk_probe.h
 *	  Finding out whether the disks answer, without waiting for them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/volume/disk_probe.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DISK_PROBE_H
#define PGQ_MEMBER_DISK_PROBE_H

/*
 * Has the last probe waited for half a second or more, and not ended yet?  If
 * none is under way, this begins one.
 */
extern bool disk_probe_is_late(void);

#endif							/* PGQ_MEMBER_DISK_PROBE_H */
