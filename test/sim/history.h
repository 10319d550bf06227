/*-------------------------------------------------------------------------
 *
 * history.h
 *	  The history of the cluster: all changes of keys, by revision.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/history.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_HISTORY_H
#define PGQ_SIM_HISTORY_H

#include "sim.h"

#define HISTORY_KEY_LEN		48

typedef struct Change
{
	const char *key;
	int64		revision;
	int64		sub;
	bool		deleted;
	int64		create_revision;
	int64		lease;
	uint32		value_len;
	uint64		value_head;		/* its first bytes */
	const struct Change *before;	/* of the same key, or NULL */
	const struct Change *next;	/* in the history, or NULL */
} Change;

extern void history_begin(void);

/*
 * Look at the store of the present server.  Its new revisions are compared with
 * the history, or added to it if no member has had them before.
 */
extern void history_look(void);

/* The last revision that any member has had */
extern int64 history_revision(void);

/* The first change of this revision or of a later one; NULL if there is none */
extern const Change *history_from(int64 revision);

/* The last change of a key up to a revision; NULL if it does not exist then */
extern const Change *history_get(const char *key, int64 revision);

/* Check that an event is this change, which may be NULL */
extern void history_check_event(const Mvccpb__Event *event,
								const Change *change);

/*
 * Read the keys that begin with a letter (0: all keys) from the present server,
 * at a revision (0: its last), and check them.  Returns the revision that was
 * read; 0 if the store refuses.
 */
extern int64 history_check_read(char letter, int64 revision);

/* Does this event tell of this change, which may be NULL? */
extern bool history_is_event(const Mvccpb__Event *event, const Change *change);

/*
 * May the present server have dropped this change?  Of the compacted revision, a
 * store keeps only the last change of each key.  False for NULL.
 */
extern bool history_may_be_compacted(const Change *change);

#endif							/* PGQ_SIM_HISTORY_H */
