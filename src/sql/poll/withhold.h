/*-------------------------------------------------------------------------
 *
 * withhold.h
 *	  Keeps events from a poll's response until their rows are visible.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/withhold.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_POLL_WITHHOLD_H
#define PGQ_POLL_WITHHOLD_H

#include "poll.pb-c.h"
#include "util/clock.h"

/*
 * Take the events out of the response to a request with items whose SQL
 * transactions are still committing on this server.  The member was asked after
 * the time "began".  Returns whether the response has changed.
 */
extern bool poll_withhold_events(const Quorum__PollRequest *request,
								 Quorum__PollResponse *response,
								 ClockTime began);

#endif							/* PGQ_POLL_WITHHOLD_H */
