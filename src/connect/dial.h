/*-------------------------------------------------------------------------
 *
 * dial.h
 *	  Making a libpq connection without blocking.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/connect/dial.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_CONNECT_DIAL_H
#define PGQ_CONNECT_DIAL_H

#include "libpq-fe.h"

/* An attempt to connect */
typedef struct Dial Dial;

typedef enum DialState
{
	DIAL_WAITING,				/* nothing has changed */
	DIAL_ADVANCED,				/* its socket may be another one now, even
								 * with the same number */
	DIAL_CONNECTED,
	DIAL_FAILED
} DialState;

/* How far an attempt has come with the address that it tries */
typedef enum DialStage
{
	DIAL_STAGE_NONE,
	DIAL_STAGE_REACHED,			/* the machine has accepted the connection */
	DIAL_STAGE_HEARD,			/* the server has sent something */
	DIAL_STAGE_LOGGED_IN
} DialStage;

/* Why an attempt has failed */
typedef struct DialFailure
{
	const char *message;		/* on one line */
	char		sqlstate[6];	/* empty unless a server has refused */
	bool		needs_password;
	bool		bad_tls;		/* a server answers, but TLS is not agreed on */
	bool		other_name;		/* it is trusted, but not for this address */
} DialFailure;

/*
 * Begin to connect.  The first three arguments are those of
 * PQconnectStartParams(), and are copied.  Each lookup of a name and each
 * address gets timeout_ms.
 *
 * The attempt ends with CurrentMemoryContext at the latest, so an ERROR leaves
 * no socket open.
 */
extern Dial *dial_start(const char *const *keywords, const char *const *values,
						bool expand_dbname, int timeout_ms);

/* Go on as far as possible without waiting.  May be called at any time. */
extern DialState dial_step(Dial *dial);

/*
 * What to wait for before the next step: WL_SOCKET_ events of a socket.  There
 * is no socket during a lookup.  So call dial_step() at intervals too.
 */
extern pgsocket dial_socket(const Dial *dial);
extern int	dial_events(const Dial *dial);

/*
 * Take steps and wait until the attempt has ended or max_ms have passed (-1: no
 * limit).  Processes interrupts.  For processes without an event loop.
 */
extern DialState dial_wait(Dial *dial, long max_ms, uint32 wait_event);

/* As of the last step */
extern DialStage dial_stage(const Dial *dial);

/* After DIAL_FAILED; valid until dial_end() */
extern const DialFailure *dial_failure(const Dial *dial);

/*
 * End and free the attempt.  After DIAL_CONNECTED, returns the connection, in
 * nonblocking mode, for dial_close().  Otherwise returns NULL.
 */
extern PGconn *dial_end(Dial *dial);

/* PQfinish(), and the socket no longer counts as an open file; NULL is fine */
extern void dial_close(PGconn *conn);

#endif							/* PGQ_CONNECT_DIAL_H */
