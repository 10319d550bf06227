/*-------------------------------------------------------------------------
 *
 * session.h
 *	  Watches of this session, and their changes in a transaction.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/session.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_SESSION_H
#define PGQ_NOTIFY_SESSION_H

#include "sql/notify/registry.h"

/* Create a watch that takes effect when the transaction commits */
extern void session_add_watch(const WatchSpec *spec, const char *channel,
							  bool named, Oid store);

/* End this session's watch on a channel when the transaction commits */
extern bool session_drop_watch(const char *channel);

/* End a named watch when the transaction commits */
extern void session_drop_named(const char *channel);

extern void permit_require(Relation tree, const WatchRange *range);
extern bool permit_role(Relation tree, Oid role, const WatchRange *range);
extern void permit_look(WatchSource *source, Relation tree);
extern void permit_require_payload(bool auth_enabled, WatchPayload payload);

/* The revision after which a new watch receives events, and the store */
extern int64 session_watch_start(int64 start_revision, WatchSpec *spec,
								 bool named, Oid *store);

#endif							/* PGQ_NOTIFY_SESSION_H */
