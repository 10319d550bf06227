/*-------------------------------------------------------------------------
 *
 * tls.h
 *	  TLS for client connections.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/tls.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_TLS_H
#define PGQ_GATEWAY_TLS_H

#include "command.pb-c.h"
#include "member/shmem/clients.h"

typedef struct Tls Tls;

typedef enum TlsResult
{
	TLS_DONE,
	TLS_WANTS_READ,
	TLS_WANTS_WRITE,
	TLS_CLOSED,					/* the client has closed its side */
	TLS_FAILED
} TlsResult;

/*
 * Load the certificate, key and CA files that the settings name.  If that
 * fails, returns false and logs why; what was loaded before remains in use.
 */
extern bool tls_load(void);
extern bool tls_is_loaded(void);

/* The same if one of the files has changed since.  True if they were loaded */
extern bool tls_follow_files(void);

/*
 * Why clients may refuse the certificate, or "".  Logs a line when that
 * changes.  Call it from time to time, because certificates expire.
 */
extern const char *tls_problem(void);

/*
 * Begin a handshake in memory with the files that are loaded; an old client
 * has the lowest version that is allowed.  Returns why it fails, or NULL.
 */
extern const char *tls_trial(bool as_old_client);

/* Refuse handshakes by these revocations and records; the caller keeps them */
extern void tls_set_revocations(List *list, const Quorum__Registry *records);

/* Would they refuse the certificate that this client has shown? */
extern bool tls_is_revoked(const Tls *tls);

/* After the handshake: clients_enter(), or 0 if it has shown no certificate */
extern ClientTicket tls_count_client(const Tls *tls);

extern Tls *tls_new(int fd);
extern void tls_free(Tls *tls);
extern TlsResult tls_handshake(Tls *tls);
extern bool tls_is_h2(const Tls *tls);	/* HTTP/2 was agreed on by ALPN */
extern char *tls_peer_user(const Tls *tls); /* malloc'd */
extern TlsResult tls_read(Tls *tls, uint8 *data, size_t size, size_t *len);
extern TlsResult tls_write(Tls *tls, const uint8 *data, size_t size,
						   size_t *len);

/* Memory that OpenSSL holds for the connection, in bytes */
extern size_t tls_memory(const Tls *tls);
extern void tls_goodbye(Tls *tls);

#endif							/* PGQ_GATEWAY_TLS_H */
