/*-------------------------------------------------------------------------
 *
 * compaction.h
 *	  The pace of the physical compaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/compaction.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_COMPACTION_H
#define PGQ_MEMBER_COMPACTION_H

extern struct CompactionPace *compaction_create(void);
extern void compaction_run(void);	/* in a turn */
extern bool compaction_is_alone(void);
extern int64 compaction_rest(int64 work, int64 written, bool hurry);

/*
 * Keep this member from physically removing compacted revisions, until
 * member_release_history() has been called as many times.  This is for a
 * process that reads one state of the store for longer than a transaction.
 * Only the gateway (the process that called member_calls_attach()) may use it;
 * its end also releases the history.
 *
 * A removal that is in progress during the call may still finish; see
 * store_export_begin_held().
 */
extern void member_hold_history(void);
extern void member_release_history(void);

#endif							/* PGQ_MEMBER_COMPACTION_H */
