/*-------------------------------------------------------------------------
 *
 * reason.h
 *	  The reason of an error: a word by which programs tell it from others.
 *
 * Many errors share an SQLSTATE, and a message can be reworded.  A reason
 * never changes once it is released.  docs/reference/errors.md lists them.
 *
 * It travels in the field for the name of a constraint, which drivers and
 * PL/pgSQL can read, and which psql and the log do not show by default.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/reason.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_REASON_H
#define PGQ_REASON_H

/*
 * For use in ereport(), at most once.  The word is in snake_case, or NULL for
 * none.  Without this call, reason.c derives a reason from the SQLSTATE.
 */
#define errreason(word) err_generic_string(PG_DIAG_CONSTRAINT_NAME, (word))

/* Is told the SQLSTATE of each report of this library.  It must not fail. */
extern void (*reason_report_hook) (int sqlstate);

#endif							/* PGQ_REASON_H */
