/*-------------------------------------------------------------------------
 *
 * read_only.h
 *	  Refuses a write in a read-only transaction or on a standby.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/read_only.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_READ_ONLY_H
#define PGQ_READ_ONLY_H

/* Both raise ERROR 25006, which names the command, such as "quorum.put()". */
extern void refuse_if_read_only(const char *command);
extern void refuse_during_recovery(const char *command);

#endif							/* PGQ_READ_ONLY_H */
