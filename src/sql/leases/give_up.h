/*-------------------------------------------------------------------------
 *
 * give_up.h
 *	  Locks and leases that go when the SQL transaction has ended.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/leases/give_up.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_GIVE_UP_H
#define PGQ_SQL_GIVE_UP_H

#include "queue/contender.h"

/* Has this transaction, or the proxy's, work that others must see first? */
extern bool give_up_must_wait(void);

/*
 * For such a transaction.  Each gives something up at the end of the
 * transaction, whatever becomes of subtransactions.  ERROR now if the caller
 * may not do so, or if a lease does not exist.
 */
extern void give_up_session_key(const Contender *place);
extern void give_up_leased_key(const Contender *place);
extern void give_up_lease(int64 lease);

/* The same for the session's lease; returns false if there is none */
extern bool give_up_session_lease(void);

/*
 * Have the raft worker delete a key of the session, however long that takes.
 * Raises no error, so an error handler can call it.
 */
extern void give_up_detached(const Contender *place);

/* Has this transaction given up the key or its lease?  Token 0 matches any. */
extern bool give_up_has(const Contender *place);

/* The transaction has taken the lock again, so the key stays. */
extern void give_up_take_back(const Contender *place);

/* ERROR 55000 if this transaction has given up the lease */
extern void give_up_refuse_lease(int64 lease);

/*
 * For a call that finds no room: ERROR 55000 if it waits for this transaction
 */
extern void give_up_refuse_queue(ProtobufCBinaryData prefix);

/*
 * For a call that waits: ERROR 40P01 if somebody waits for a lock that this
 * transaction has given up.  what is as for procedure_give_way().
 */
extern void give_up_give_way(const char *what);

#endif							/* PGQ_SQL_GIVE_UP_H */
