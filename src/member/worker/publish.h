/*-------------------------------------------------------------------------
 *
 * publish.h
 *	  Publishing the member's status in shared memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/publish.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PUBLISH_H
#define PGQ_MEMBER_PUBLISH_H

#define REASON_LOCKED_OUT \
	"Another session has locked \"quorum.mvcc\" or \"quorum.raft_log\" exclusively."
#define REASON_FLUSH_HANGS		"A flush of the WAL takes too long."

extern void publish_applied(void);
extern void publish_status(void);

#endif							/* PGQ_MEMBER_PUBLISH_H */
