/*-------------------------------------------------------------------------
 *
 * reads.h
 *	  The reads on which the writes of a SQL transaction depend.
 *
 * The top of reads.c explains the words "statement", "pending" and "proxy".
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/transaction/reads.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_READS_READS_H
#define PGQ_READS_READS_H

#include "access/xact.h"

#include "reads.pb-c.h"
#include "transaction/spans.h"
#include "settings/settings.h"

/* Other folders only read it.  Its lists live in "context". */
typedef struct ReadSet
{
	MemoryContext context;		/* NULL: the transaction has nothing of this */
	List	   *reads;
	int			shorten_at;		/* shorten that list beyond this length */
	int64	   *own;			/* revisions that it has made, ascending */
	int			nown;
	int			max_own;
	List	   *statements;		/* subtransactions of the running changes */
	int			conflicts;		/* of changes, since one has succeeded */
	int64		nreads;			/* that were ever noted */
	int64		nwrites;		/* grows with each call that writes */
	int64		snapshot;		/* see snapshot.h; 0 if there is none */
	bool		check;			/* at the commit, even without writes */

	/* the immediate writes that depended on reads of the transaction */
	int			nguarded;
	int			nshortened;		/* reads that were left after one of these */
	bool		hull_failed;	/* see execute_guarded() */
	int64		wrote;			/* the revision of the last one */

	bool		of_proxy;		/* on a member: a proxy has sent all this */
	bool		recording;		/* and wants to know what the call reads */
	bool		in_statement;	/* it runs a change of quorum.keys */
	bool		repeatable;		/* it is above READ COMMITTED */
	List	   *asked;			/* it wants the keys of these
								 * Quorum__Revisions */

	bool		exported;		/* on a proxy: it has sent reads */
	bool		awaits_snapshot;	/* the running call was sent without one */
	List	   *changed;		/* the answer to reads_export_question() */
} ReadSet;

extern ReadSet read_set;

/* Has this transaction a read set, or may a proxy have sent one? */
static inline bool
reads_in_use(void)
{
	return unlikely(read_set.context != NULL || setting_read_set_is_new);
}

/* For the transaction callback, if reads_in_use() */
extern void reads_end_transaction(XactEvent event);

/* Before keys are written: ERROR 40001 if SERIALIZABLE forbids that by now */
extern void serializable_check_write(void);

/* Forget the statements and the reads that an aborted subtransaction owns */
extern void reads_abort_subtransaction(SubTransactionId id);

/* The set of this transaction, or the one that a proxy has sent */
extern const ReadSet *reads_current(void);

/* Would a read that is made now be a condition of writes? */
extern bool reads_count(void);

/* Note a read of a range of etcd, if reads_count() */
extern void reads_note(ProtobufCBinaryData key, ProtobufCBinaryData range_end,
					   int64 revision);

/* The same for a span, if the caller knows that it counts */
extern void reads_note_span(Quorum__Span span, int64 revision);

/* If set, it is told of each such read, also of those that a member reports */
extern void (*reads_observer) (Quorum__Span span);

/* Note a row of FOR UPDATE or its like */
extern void reads_note_locked(ProtobufCBinaryData key, int64 revision);

/*
 * Note the span of a scan, which may stop early.  reads_close() then tells the
 * last key that was used; an empty one leaves the whole span.
 */
extern Read *reads_open(Quorum__Span span, int64 revision);
extern void reads_close(Read *read, ProtobufCBinaryData last, bool descending);

/* Around a change of quorum.keys; "pending": its writes wait for the commit */
extern void reads_begin_statement(void);
extern void reads_end_statement(bool pending);

/* A statement's outcome.  A conflict drops the reads at its depth or deeper. */
extern void reads_note_conflict(int depth);
extern void reads_note_success(void);

/* Is a change of quorum.keys running, here or on the proxy? */
static inline bool
reads_in_statement(void)
{
	return read_set.in_statement || read_set.statements != NIL;
}

/* Does nothing but that statement depend on the reads so far? */
extern bool reads_only_of_statement(void);

/* The transaction is about to write keys, whether or not it has read any */
extern void reads_note_write(void);

/* This transaction has made a revision, with which no read conflicts */
extern void reads_note_own(int64 revision);
extern bool reads_is_own(int64 revision);
extern bool reads_has_written_after(int64 revision);

/* Has the transaction read this key before another changed it at this revision? */
extern bool reads_miss_change(ProtobufCBinaryData key, int64 mod_revision);

/* A write has shown that all reads still held at this revision */
extern void reads_held_until(int64 revision);

/* Drop the reads with this span and revision */
extern void reads_forget(const Read *read);

/* Is there a read with this scope, or a wider one? */
extern bool reads_exist(ReadScope scope);

/* Must the commit check the reads even if it writes no key? */
extern bool reads_decide_commit(void);
extern void reads_check_at_commit(void);

/*
 * At PRE_COMMIT: let reads_decide_commit() hold for the sake of locked rows.
 * Drops the other reads if nothing depends on them.
 */
extern void reads_check_locks_at_commit(bool writes_keys);

/*
 * exchange.c: a proxy passes reads_export() in this setting, and gives the
 * member's messages with this SQLSTATE to reads_take_report().  "same_roles":
 * both are on one server.  "of_call": the member executes the call of a user.
 */
#define READS_SETTING		"pg_quorum.read_set"
#define ERRCODE_READ_REPORT	MAKE_SQLSTATE('0', '0', 'Q', 'R', 'R')

extern char *reads_export(bool with_reads, bool check, bool same_roles);
extern void reads_take_report(const char *text, bool of_call);

/*
 * A set that asks for the keys which these revisions have changed.  The member
 * passes them to reads_answer_proxy(), and they arrive in read_set.changed.
 */
extern char *reads_export_question(const List *revisions, bool same_roles);
extern void reads_answer_proxy(const List *changed);

/* Tell the proxy the revisions of its commit, for open_commit_applied() */
extern void reads_report_commit(int64 after, int64 until);

/* Drop a set that a proxy has sent, and begin one of this transaction's own */
extern void reads_leave_proxy(void);

#endif							/* PGQ_READS_READS_H */
