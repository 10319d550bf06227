/*-------------------------------------------------------------------------
 *
 * pem.h
 *	  Why a file with certificates or a key cannot be read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/pem.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_PEM_H
#define PGQ_GATEWAY_PEM_H

/* The cause in plain words, or NULL if the form of the file is not to blame */
extern const char *pem_problem(const char *file);

#endif							/* PGQ_GATEWAY_PEM_H */
