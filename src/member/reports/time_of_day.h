/*-------------------------------------------------------------------------
 *
 * time_of_day.h
 *	  Comparing the members' time of day.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/time_of_day.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TIME_OF_DAY_H
#define PGQ_MEMBER_TIME_OF_DAY_H

#include "datatype/timestamp.h"

#include "peer.pb-c.h"

extern void time_of_day_receive(uint64 from, const Quorum__PeerBatch *batch);

/* This member's time of day, unless most members have quite another one */
extern TimestampTz time_of_day_agreed(void);

/*
 * Is this member's time of day wrong?  If so, says so in *reason, and logs it
 * once.  *reason is unchanged otherwise
 */
extern void time_of_day_check(char *reason, size_t size);

#endif							/* PGQ_MEMBER_TIME_OF_DAY_H */
