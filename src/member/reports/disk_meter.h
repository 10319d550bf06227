/*-------------------------------------------------------------------------
 *
 * disk_meter.h
 *	  How fast the disk of this member flushes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/disk_meter.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DISK_METER_H
#define PGQ_MEMBER_DISK_METER_H

/* How a flush compares with the election timeout, from good to bad */
typedef enum FlushGrade
{
	FLUSH_PROMPT,				/* a member can win an election with it */
	FLUSH_LATE,
	FLUSH_HUNG					/* a leader hands over because of it */
} FlushGrade;

extern FlushGrade flush_grade(uint32 ms);

extern struct DiskMeter *disk_meter_create(void);

/* For worker/flush.c: a flush has ended after so long */
extern void disk_meter_note_flush(uint64 usec);

/* Likewise, in each turn: a flush has been under way for so long; 0: none is */
extern void disk_meter_note_wait(uint64 usec);

/* The figures: of the flush under way, or 0 */
extern long disk_present_flush_ms(void);

/* Of the last one that has ended */
extern uint64 disk_last_flush_usec(void);

/* Of a usual one, for people.  Worker has the longest recent one. */
extern double disk_usual_flush_ms(void);

/* The verdicts: is it slow, as the status, the log and the reports say? */
extern bool disk_is_slow(void);

/* Is the flush under way FLUSH_HUNG? */
extern bool disk_hangs(void);

/* Is the next flush likely to end within this time? */
extern bool disk_flushes_within(int64 usec);

#endif							/* PGQ_MEMBER_DISK_METER_H */
