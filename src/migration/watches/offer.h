/*-------------------------------------------------------------------------
 *
 * offer.h
 *	  Passes a member's own named watches on to the cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/watches/offer.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MIGRATION_OFFER_H
#define PGQ_MIGRATION_OFFER_H

/*
 * For a member's notifier, outside of a transaction.  Does not wait, and raises
 * no error.  Returns false if it must be called again a little later.
 */
extern bool named_offer_rows(void);

#endif							/* PGQ_MIGRATION_OFFER_H */
