/*-------------------------------------------------------------------------
 *
 * require_leader.h
 *	  The login that needs a leader: pg_quorum.require_leader.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/require_leader.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_HOST_REQUIRE_LEADER_H
#define PGQ_HOST_REQUIRE_LEADER_H

#include "libpq/libpq-be.h"

/*
 * FATAL 57P03 if the client asks for a leader, and this member has none.  With
 * "always", also arranges for the session to end at the member's next lapse.
 */
extern void require_leader_check_login(const Port *port);

#endif							/* PGQ_HOST_REQUIRE_LEADER_H */
