/*-------------------------------------------------------------------------
 *
 * reserve.h
 *	  Keeps connections of this server free for the other members.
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

/* FATAL for a client that would take a connection which a member needs */
extern void reserve_check_login(const Port *port);

/*
 * For a connection to this server that was opened as a superuser, on behalf of
 * a role: ERROR 53300 if a login of that role would have been refused.  With
 * InvalidOid, no reserved connection may be taken, and no catalog is read.
 */
extern void reserve_check_on_behalf(Oid role);

#endif							/* PGQ_MEMBER_RESERVE_H */
