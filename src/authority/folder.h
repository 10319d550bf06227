/*-------------------------------------------------------------------------
 *
 * folder.h
 *	  The folder "tls" of a member that the command has made.
 *
 * All that these functions return, and the lock, lasts as long as the current
 * memory context.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/authority/folder.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_AUTHORITY_FOLDER_H
#define PGQ_AUTHORITY_FOLDER_H

#include <openssl/x509.h>

#include "nodes/pg_list.h"

/* How the name of each authority that the command has made begins */
#define AUTHORITY_SUBJECT	"/CN=pg_quorum cluster"

/* The whole name in the certificate of each member */
#define MEMBER_SUBJECT		"/CN=quorum_peer"

typedef enum TlsFile
{
	AUTHORITY_KEY,
	AUTHORITY_CERTIFICATES,
	MEMBER_KEY,
	MEMBER_CERTIFICATES
} TlsFile;

#define TLS_FILES		(MEMBER_CERTIFICATES + 1)

/* Has the command made this member, and does the server use its files? */
extern bool folder_is_used(void);

/* The text of a file; "" if it cannot be read */
extern char *folder_read(TlsFile file);

/* Why no file could be replaced, or NULL */
extern const char *folder_obstacle(void);

/* Is the file a symbolic link, which only an operator makes? */
extern bool folder_is_link(TlsFile file);

/*
 * Keep the command and other processes from changing the files, and finish an
 * interrupted change.  False if another has the lock.  Can raise ERROR.
 */
extern bool folder_try_lock(void);

/*
 * With the lock: replace the files whose text is not NULL, all or none, and
 * have the server load them.  Can raise ERROR.
 */
extern void folder_replace(char *const texts[TLS_FILES]);

/* The X509 * in a text, its key or NULL, and certificates as text */
extern List *pem_certificates(const char *pem);
extern EVP_PKEY *pem_key(const char *pem);
extern char *pem_text(List *certificates);

#endif							/* PGQ_AUTHORITY_FOLDER_H */
