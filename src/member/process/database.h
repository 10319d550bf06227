/*-------------------------------------------------------------------------
 *
 * database.h
 *	  Waiting until the database of the store exists.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/database.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DATABASE_H
#define PGQ_MEMBER_DATABASE_H

/* Wait until the database pg_quorum.database exists */
extern void database_await(void);

/* Called by the flusher whenever it is woken: answer waiting workers */
extern void database_answer(void);

/* Does a command need the database for itself at present? */
extern bool database_is_vacated(void);

#endif							/* PGQ_MEMBER_DATABASE_H */
