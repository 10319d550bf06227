/*-------------------------------------------------------------------------
 *
 * history.h
 *	  The history of a test: calls, their times and their results.
 *
 * A history is a text file.  Its fields are separated by tabs; "-" stands for
 * an absent value.  The first field is the type of the line:
 *
 *	O client member kind key invoked returned outcome value expect result
 *			revision (all in one line)
 *		One call.
 *		kind: put, get, cas or delete.
 *		invoked, returned: nanoseconds of one monotonic clock.
 *		outcome: ok, fail (certainly without effect) or unknown.
 *		value: the value to write; no two calls write the same one.
 *		expect: with cas, the value that must be there; "-": the key must be
 *			absent.
 *		result: with get the value read, with cas t or f, with delete the
 *			number of keys deleted.
 *		revision: with put its revision, with get the mod_revision of the
 *			value; otherwise 0.
 *	H member key type value revision
 *		One change, PUT or DELETE, as a member reports it after the test.
 *	E member
 *		The member has reported all its changes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/history.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef HISTORY_H
#define HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

/* Values are numbered.  The state of a key is the number of its value. */
#define VALUE_ABSENT	0
#define VALUE_NONE		(-1)

/* The return time of a call whose outcome is unknown */
#define TIME_NEVER		INT64_MAX

typedef enum OpKind
{
	OP_PUT,
	OP_GET,
	OP_CAS,
	OP_DELETE
} OpKind;

typedef enum Outcome
{
	OUTCOME_OK,
	OUTCOME_FAIL,
	OUTCOME_UNKNOWN
} Outcome;

typedef struct Op
{
	OpKind		kind;
	Outcome		outcome;
	int			client;
	int			key;			/* index into History.keys */
	int64_t		invoked;
	int64_t		returned;		/* TIME_NEVER if the outcome is unknown */
	int			value;			/* written, or VALUE_NONE */
	int			expect;			/* with cas: value or VALUE_ABSENT */
	int			result;			/* get: value; cas: 0 or 1; delete: count */
	int64_t		revision;		/* 0 if not known */
	int			line;			/* line number in the file */
} Op;

/* A change that a member reports */
typedef struct Change
{
	int			member;
	int			key;
	bool		is_delete;
	int			value;
	int64_t		revision;
	int			line;
} Change;

/* A value, and the only call that wrote it */
typedef struct Value
{
	char	   *text;
	int			writer;			/* index into History.ops, or -1 */
	int64_t		revision;		/* from any call or change; 0: not known */
} Value;

/* Numbers strings, from 0 */
typedef struct StringTable
{
	char	  **names;
	int			nnames;
	int			size;
	int		   *slots;			/* open hash table of number + 1 */
	int			nslots;
} StringTable;

typedef struct History
{
	Op		   *ops;
	int			nops;
	Change	   *changes;
	int			nchanges;
	StringTable keys;
	StringTable members;
	StringTable value_names;
	Value	   *values;			/* by number; [0] stands for "absent" */
	bool	   *complete;		/* by member: it reported all changes */
} History;

/* Read a history; exits with status 2 if the file is malformed */
extern void history_read(History *history, FILE *file, const char *name);
extern const char *history_value(const History *history, int value);
extern void history_print_op(const History *history, const Op *op, FILE *out);

/* Is a key linearizable?  UNDECIDED: the search was given up */
typedef enum Verdict
{
	VERDICT_LINEARIZABLE,
	VERDICT_VIOLATION,
	VERDICT_UNDECIDED
} Verdict;

typedef struct SearchResult
{
	Verdict		verdict;
	int			blocked;		/* call that cannot be explained, or -1 */
	int			state;			/* state of the key before that call */
	uint64_t	visited;		/* number of steps */
} SearchResult;

/* Search the calls on one key; see search.c */
extern SearchResult search_key(const Op *ops, int nops, const Value *values,
							   uint64_t max_visited);

#endif							/* HISTORY_H */
