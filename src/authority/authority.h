/*-------------------------------------------------------------------------
 *
 * authority.h
 *	  The certificates of a member that the command has made.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/authority/authority.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_AUTHORITY_H
#define PGQ_AUTHORITY_H

#include <openssl/x509.h>

#include "libpq/libpq-be.h"
#include "nodes/pg_list.h"

/* renewal.c */

/* Renew what is due, if it is time to look.  A failure is logged. */
extern void authority_renew(void);

/* Why a renewal that is due cannot succeed, or NULL */
extern const char *authority_renewal_obstacle(void);

/*
 * Whole days until the end of a certificate, negative after it.  An extension
 * that only the members know does not count.
 */
extern int	authority_days_left(const X509 *certificate);

/* change.c */

/* The values of the notes with this word in ca.key, as strings */
extern List *authority_notes(const char *word);

/* FATAL if the authority of a client's certificate has been ended */
extern void authority_check_login(const Port *port);

#endif							/* PGQ_AUTHORITY_H */
