/*-------------------------------------------------------------------------
 *
 * serve.h
 *	  The order in which a member serves the items of a poll.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/serve.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_SERVE_H
#define PGQ_POLL_SERVE_H

#include "sql/poll/items.h"

/*
 * Answer as many items as there is time for, and fill poll->awaited.  Returns
 * the revision of the answers, or 0 if the Raft leader has not answered in time.
 * Raises the errors that concern no single item, such as 57P03 without a quorum.
 */
extern int64 poll_serve_items(Poll *poll);

#endif							/* PGQ_POLL_SERVE_H */
