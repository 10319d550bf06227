/*-------------------------------------------------------------------------
 *
 * cipher_suites.h
 *	  Parses pg_quorum.cipher_suites.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/cipher_suites.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_CIPHER_SUITES_H
#define PGQ_CIPHER_SUITES_H

/* Enough for all suites together */
#define CIPHER_LIST_BYTES	1024

/*
 * Translate a list of Go's names into a cipher list of OpenSSL.  Suites of TLS
 * 1.3 and those that OpenSSL lacks are left out, so the result can be empty.
 * Returns NULL, or what is wrong as a sentence (palloc'd).
 */
extern const char *cipher_suites_parse(const char *text,
									   char ciphers[CIPHER_LIST_BYTES]);

#endif							/* PGQ_CIPHER_SUITES_H */
