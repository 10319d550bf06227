/*-------------------------------------------------------------------------
 *
 * confine.h
 *	  Limits a session of quorum_peer that may be anybody's.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/confine.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CONFINE_H
#define PGQ_MEMBER_CONFINE_H

#include "libpq/libpq-be.h"

/* For each client that pg_hba.conf has accepted; may raise FATAL */
extern void confine_login(Port *port);

/* The same for one that has shown the key of a removed member */
extern void confine_removed(Port *port);

/* Is this such a session? */
extern bool confine_is_removed(void);

#endif							/* PGQ_MEMBER_CONFINE_H */
