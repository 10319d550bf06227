/*-------------------------------------------------------------------------
 *
 * launcher.h
 *	  What the server and "pg_quorum etcd" tell each other.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/launcher.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LAUNCHER_H
#define PGQ_MEMBER_LAUNCHER_H

#include "datatype/timestamp.h"

/* Does "pg_quorum etcd" run this server? */
extern bool launcher_is_present(void);

/* Would the launcher give this data up, to join as a new member? */
extern bool launcher_may_replace(void);

/* Send a word and its cause, which may be empty, if there is a launcher */
extern void launcher_tell(const char *word, const char *cause);

/* When the launcher first started the server; without one, PgStartTime */
extern TimestampTz launcher_start_time(void);

/* The launcher's parent: 0 if that is outside of the container, -1 if none */
extern pid_t launcher_supervisor(void);

#endif							/* PGQ_MEMBER_LAUNCHER_H */
