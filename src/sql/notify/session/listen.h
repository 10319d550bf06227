/*-------------------------------------------------------------------------
 *
 * listen.h
 *	  A session that listens to a named watch, or to another session's.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/session/listen.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SESSION_LISTEN_H
#define PGQ_SESSION_LISTEN_H

#include "sql/notify/session/send.h"

typedef struct Listener Listener;

/* Could a watch ever have this channel? */
extern bool listener_is_needed(const char *channel);

/*
 * At LISTEN, with the current role and prefix.  ERROR 42501 if the channel is
 * that of a watch whose keys they may not read.  The result lasts as long
 * as the transaction.
 */
extern Listener *listener_create(const char *channel);

/* At its commit.  Returns a copy, which lasts until listener_end(). */
extern Listener *listener_begin(const Listener *created);
extern void listener_end(Listener *listener);

/* Was it told that it may not read the keys?  Another LISTEN tries again. */
extern bool listener_is_denied(const Listener *listener);

/*
 * In a transaction, after its beginning and after each change of the registry's
 * definitions, which the store had at this revision
 */
extern void listener_look_again(Listener *listener, int64 changed_at);

/* As SendHooks.ended */
extern void listener_watch_ended(Listener *listener, CursorStatus why,
								 int64 compacted);

#endif							/* PGQ_SESSION_LISTEN_H */
