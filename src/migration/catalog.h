/*-------------------------------------------------------------------------
 *
 * catalog.h
 *	  What the library does with the SQL of earlier releases, until its update.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/catalog.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MIGRATION_CATALOG_H
#define PGQ_MIGRATION_CATALOG_H

/*
 * Is this version of the extension good only for Raft and for ALTER EXTENSION
 * UPDATE?  False for NULL.
 */
extern bool catalog_is_outdated(const char *version);

/* Does the function of this line of declarations.c work in such a version? */
extern bool catalog_needs_function(const char *declaration);

/* The line of declarations.c that serves a declaration; often the same */
extern const char *catalog_present_declaration(const char *declaration);

/* Has this function the symbol of the full count(), but is another form? */
extern bool catalog_shares_count_symbol(Oid function);

/*
 * May the current role call a form of count() on the strength of EXECUTE on
 * that form alone?
 */
extern bool catalog_grants_count_forms(const char *version);

#endif							/* PGQ_MIGRATION_CATALOG_H */
