/*-------------------------------------------------------------------------
 *
 * client.h
 *	  Requests of a client backend, which has one at a time and waits for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/client.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CLIENT_H
#define PGQ_MEMBER_CLIENT_H

#include "command.pb-c.h"

/*
 * Propose a command and wait until this member has applied it.  The result is
 * palloc'd in the current context.
 *
 * A follower forwards the command to the leader.  If the leader changes and
 * the command is known not to be in the log, it is proposed again until the
 * timeout; it is never carried out twice.  Raises:
 *	 57P03 no leader or no quorum within the timeout, or this member does not
 *		   take part in the cluster; not carried out
 *	 08007 outcome unknown (timeout after it was proposed, worker lost)
 *	 55000 no extension
 *	 54000 larger than the limits
 *	 25006 in recovery or in a read-only transaction
 * After sent_write_expect(), an interrupt waits for the answer.  Otherwise, if
 * the query is cancelled after the command was proposed, the error is the usual
 * 57014, and its detail says that the command may still be carried out.
 */
extern Quorum__Result *member_execute(Quorum__Command *command);

/*
 * The same for writes that the transaction made while it was allowed to.  It
 * may have become read-only since.
 */
extern Quorum__Result *member_execute_permitted(Quorum__Command *command);

/*
 * Hand a command to the worker without waiting for its result.  Raises no
 * error, so an error handler can call it to revert a command that has failed:
 * that is earlier in the log, or not in it at all.  The worker repeats the
 * command until it is applied, so it must be harmless if carried out twice.
 * Returns false if an earlier one is still in progress, or if shared memory is
 * used up.
 */
extern bool member_execute_detached(Quorum__Command *command);

/*
 * Wait until the worker has carried out this session's detached command, as its
 * next request would.  Raises 57P03 after the timeout.
 */
extern void member_await_detached(void);

/* The same, but returns false in place of that error */
extern bool member_try_await_detached(int timeout_ms);

/*
 * Wait until this member has applied everything that was committed when the
 * call began (read index; thesis, section 6.4).  timeout_ms < 0 means
 * pg_quorum.request_timeout.  Raises 57P03 if there is no quorum in time, or if
 * this member does not take part in the cluster.
 */
extern void member_read_barrier(int timeout_ms);

/* The same, but returns false in place of that error */
extern bool member_try_read_barrier(int timeout_ms);

/*
 * Raise 57P03 if this member is quarantined or was removed.  For callers that
 * wait for a change of the store, which would not come.
 */
extern void member_refuse_quarantined(void);

/* Has any request of this instance's clients no answer yet? */
extern bool member_has_requests(void);

/* Number of commands of this instance's clients that have no answer yet */
extern int	member_pending_commands(void);

/* Has the session with this process number such a command? */
extern bool member_session_writes(int procno);

/*
 * Questions to the leader (questions.c)
 *
 * These are for information that only the leader has and for decisions that
 * only the leader can take, if they need no log entry.  Each kind defines the
 * encoding of its question and answer.
 */
typedef enum QuestionKind
{
	QUESTION_LEASE_KEEPALIVE = 1,
	QUESTION_LEASE_TTL = 2,
	QUESTION_LEASE_EXPIRE = 3,
	QUESTION_MOVE_LEADER = 4,
	QUESTION_MEMBER_CHANGE = 5,
	QUESTION_UNLOCK_ROWS = 7,
	QUESTION_ROLL_CALL = 8,
	QUESTION_HOLD_ROWS = 9,
	QUESTION_RENEW_ROWS = 10,
	QUESTION_RECLAIM_ROWS = 11,
	QUESTION_UNCHANGED = 12
} QuestionKind;

#define QUESTION_KINDS			(QUESTION_UNCHANGED + 1)

/*
 * Largest question or answer; small, since heartbeats use the same connection.
 */
#define QUESTION_MAX_BYTES		(64 * 1024)

/*
 * Ask the leader, which may be this member.  The answer is palloc'd.
 * timeout_ms < 0 means pg_quorum.request_timeout.
 *
 * The question is sent again after a change of leader or the loss of a
 * connection, so the leader may receive it more than once.  Raises:
 *	 57P03 no answer in time (08007 for QUESTION_MEMBER_CHANGE), or this member
 *		   does not take part in the cluster
 *	 0A000 the leader's version does not know this kind of question
 *	 54000 the question is too long
 *	 55000 as member_execute()
 * For QUESTION_MEMBER_CHANGE the result is NULL if this member was removed
 * from the cluster while it waited.
 */
extern char *member_ask_leader(QuestionKind kind, const char *question,
							   uint32 len, int timeout_ms, uint32 *answer_len);

/*
 * Right after member_ask_leader(): does this member's store have all that was
 * committed before the question, and all that the answer rests on?  Then the
 * caller needs no read barrier.
 */
extern bool member_answer_was_barrier(void);

/*
 * Ask an empty question whose failure is no error: the answer is then empty.
 * Returns false if the time is up.
 */
extern bool member_try_leader(QuestionKind kind, int timeout_ms, char **answer,
							  uint32 *answer_len);

/*
 * A detached question, whose answer nobody needs.  It is lost if a detached
 * command is in progress, or if another detached request follows too soon.
 */
extern void member_tell_leader(QuestionKind kind, const char *question,
							   uint32 len);

/* Implementation of quorum.rejoin(), join_cluster() and new_cluster() */
extern void member_rejoin(bool any_cluster);
extern void member_join_cluster(const char *address);
extern void member_new_cluster(int64 skip_revisions);

/*
 * A session's first request registers an exit callback.  That must not happen
 * within PG_ENSURE_ERROR_CLEANUP, so call this function before such a block.
 */
extern void member_prepare_requests(void);

#endif							/* PGQ_MEMBER_CLIENT_H */
