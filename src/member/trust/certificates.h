/*-------------------------------------------------------------------------
 *
 * certificates.h
 *	  Noticing that a certificate for the links has expired.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/certificates.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CERTIFICATES_H
#define PGQ_MEMBER_CERTIFICATES_H

/* Check the certificates if that is due, and log a change.  In a turn */
extern void certificates_tick(void);

/* What the last check has found, as a sentence; "" if all is well */
extern const char *certificates_problem(void);

#endif							/* PGQ_MEMBER_CERTIFICATES_H */
