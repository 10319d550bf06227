/*-------------------------------------------------------------------------
 *
 * quarantine.h
 *	  How a quarantine can end, in the same words for the log and for clients.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/state/quarantine.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_QUARANTINE_H
#define PGQ_MEMBER_QUARANTINE_H

#include "member/shmem/status.h"

/*
 * For ereport() in any process: the hint for a quarantine with this cause.  It
 * follows a message or detail that says what is wrong.
 */
extern int	quarantine_errhint(MemberCause cause);

#endif							/* PGQ_MEMBER_QUARANTINE_H */
