/*-------------------------------------------------------------------------
 *
 * session.h
 *	  The channels of this session, and their changes in a transaction.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/session/session.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SESSION_SESSION_H
#define PGQ_SESSION_SESSION_H

/* Has the name the form of those that quorum.watch() chooses? */
extern bool session_may_have_channel(const char *channel);

#endif							/* PGQ_SESSION_SESSION_H */
