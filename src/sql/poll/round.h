/*-------------------------------------------------------------------------
 *
 * round.h
 *	  The steps by which a member serves the items of a poll.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/round.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_ROUND_H
#define PGQ_POLL_ROUND_H

#include "sql/poll/items.h"

/*
 * Answer as many items as there is time for, and fill poll->awaited.  Returns
 * the revision of the answers, or 0 if the leader was not reached.
 */
extern int64 round_serve(Poll *poll);

#endif							/* PGQ_POLL_ROUND_H */
