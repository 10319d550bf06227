/*-------------------------------------------------------------------------
 *
 * reserve.h
 *	  Keeps connections of this server free for those who have none yet.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/reserve.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_RESERVE_H
#define PGQ_MEMBER_RESERVE_H

#include "libpq/libpq-be.h"

extern Size reserve_shmem_size(void);
extern void reserve_shmem_init(void);

/* The sessions of this server, without those of other members */
extern int	reserve_clients(void);

/* How many sessions applications can have in all */
extern int	reserve_room(void);

/* A value of max_connections that leaves them at least this room */
extern int	reserve_connections_for(int room);

/*
 * Count the session.  FATAL if it would take a connection that is kept free.
 * caller tells the roles of a proxy apart, and is NULL for other clients.
 */
extern void reserve_check_login(const Port *port, const char *caller);

/* With this session, is its role still well below its share? */
extern bool reserve_is_ample(void);

/*
 * For a connection to this server that was opened as a superuser, on behalf of
 * a role: ERROR 53300 if a login of that role would have been refused.  With
 * InvalidOid, no reserved connection may be taken, and no catalog is read.
 */
extern void reserve_check_on_behalf(Oid role);

#endif							/* PGQ_MEMBER_RESERVE_H */
