/*-------------------------------------------------------------------------
 *
 * confine.h
 *	  Limits a session of quorum_peer that nobody has authenticated.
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

#endif							/* PGQ_MEMBER_CONFINE_H */
