/*-------------------------------------------------------------------------
 *
 * flush.h
 *	  Making the log's writes durable.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/flush.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_FLUSH_H
#define PGQ_MEMBER_FLUSH_H

extern struct Flush *flush_create(void);

/* Make all that is written durable, here or by the flusher.  In a turn */
extern void flush_run(void);
extern bool flush_is_due(void);
extern bool flush_delays_apply(void);
extern bool flush_hangs_alone(void);
extern void flush_write_back(void);
extern void flush_report_stretch(void);

#endif							/* PGQ_MEMBER_FLUSH_H */
