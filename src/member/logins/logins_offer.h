/*-------------------------------------------------------------------------
 *
 * logins_offer.h
 *	  Puts the certificates on record that only this member knows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_offer.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_OFFER_H
#define PGQ_MEMBER_LOGINS_OFFER_H

#include "command.pb-c.h"

/*
 * For the raft worker: a number that changes when there may be something new
 * to offer.  0 if there is nothing.
 */
extern uint32 logins_offer_reason(const Quorum__StoreMeta *meta);

/* In a transaction.  With something to offer, errors as of member_execute(). */
extern void logins_offer_certificates(void);

#endif							/* PGQ_MEMBER_LOGINS_OFFER_H */
