/*-------------------------------------------------------------------------
 *
 * wire.h
 *	  The socket of a link, and the raft workers' own TLS session on it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/wire.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_WIRE_H
#define PGQ_MEMBER_WIRE_H

/* A frame begins with its type, and a length that includes the length itself */
#define WIRE_FRAME_HEAD			5

/* The backend offers the switch in a ParameterStatus message with this name */
#define WIRE_OFFER				"pg_quorum.tls_session"

/* The sender takes the offer with a CopyFail message with this text */
#define WIRE_SWITCH				"switch to the TLS session of the workers"

/* What both ends derive from PostgreSQL's TLS session */
typedef struct WireKey
{
	uint8		secret[48];
	char		name[33];		/* of that session; tells nothing about secret */
} WireKey;

typedef struct Wire Wire;

typedef enum WireState
{
	WIRE_OPENING,				/* in the handshake */
	WIRE_OPEN,
	WIRE_CLOSED,				/* the connection has ended */
	WIRE_BROKEN					/* TLS has failed: see wire_problem() */
} WireState;

/*
 * Derive the key from a TLS session: OpenSSL's SSL, or NULL.  Returns false if
 * that is not possible.  The caller must wipe the key.
 */
extern bool wire_derive_key(void *session, WireKey *key);

/*
 * A sender adds up the TLS records of its messages.  When they are many, such a
 * session goes on to its next key.  No write may be pending.  False: it failed.
 */
extern int64 wire_records_of(uint32 len);
extern bool wire_renew_key_if_due(void *session, int64 *records);

/*
 * Make one end of a link, in the current memory context.  A receiver without a
 * key reads plain bytes.  The socket still belongs to the caller.
 */
extern Wire *wire_for_sender(pgsocket fd, const WireKey *key);
extern Wire *wire_for_receiver(pgsocket fd, const WireKey *key);
extern void wire_free(Wire *wire);

extern WireState wire_state(const Wire *wire);

/* Why a connection has ended, in words */
extern const char *wire_problem(const Wire *wire);

/*
 * The socket may have input: go on with the handshake, and let wire_read() take
 * about so many bytes from the socket.  No function waits.
 */
extern void wire_poll(Wire *wire, size_t limit);

/*
 * Returns the number of bytes, or 0 if there are no more for now.  Must be
 * called until then, because the socket does not show what is buffered here.
 */
extern size_t wire_read(Wire *wire, char *bytes, size_t size);

/* Add a CopyData message to the output */
extern void wire_put(Wire *wire, const char *bytes, uint32 len);

/* Send the output.  As PQflush(): 0 if all is sent, 1 if not, -1 on failure. */
extern int	wire_flush(Wire *wire);

#endif							/* PGQ_MEMBER_WIRE_H */
