/*-------------------------------------------------------------------------
 *
 * revoked.h
 *	  Keeps clients with revoked certificates out of the gateway.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/revoked.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_REVOKED_H
#define PGQ_GATEWAY_REVOKED_H

/* Begin with the revocations that the instance remembers */
extern void revoked_init(void);

/*
 * Take those of the open store, and close the connections that they end.  False
 * if the store could not be read, which has ended the transaction.
 */
extern bool revoked_follow_store(void);

/*
 * Has a client connected since then?  Its handshake is in the next turn, and would
 * fail for a certificate that is newer than the records in use.
 */
extern bool revoked_is_due(void);

#endif							/* PGQ_GATEWAY_REVOKED_H */
