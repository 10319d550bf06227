/*-------------------------------------------------------------------------
 *
 * declarations.h
 *	  The library runs only functions whose declarations it knows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/declarations.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_DECLARATIONS_H
#define PGQ_SQL_DECLARATIONS_H

/* Both lists end with NULL */
extern const char *const sql_declarations[];
extern const char *const sql_first_declarations[];

/*
 * From now on, a function of this library with any other declaration raises
 * ERROR 55000.  Can raise it too, so _PG_init() calls this before all else.
 */
extern void sql_install_declaration_check(void);

#endif							/* PGQ_SQL_DECLARATIONS_H */
