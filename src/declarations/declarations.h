/*-------------------------------------------------------------------------
 *
 * declarations.h
 *	  The library runs only functions whose declarations it knows.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/declarations/declarations.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_DECLARATIONS_H
#define PGQ_DECLARATIONS_H

/* Version of the SQL interface, as in control/pg_quorum.control */
#define SQL_VERSION		"2.0"

/* What a function is: one of the first six, and any of the others */
typedef enum FunctionTrait
{
	FN_LOCAL = 0,				/* a proxy does not pass its call on */
	FN_READ = 1 << 0,			/* its result does not count at the commit */
	FN_FENCE = 1 << 1,			/* a read whose result does */
	FN_STREAM = 1 << 2,			/* sends events until it is cancelled */
	FN_WRITE = 1 << 3,
	FN_SESSION = 1 << 4,		/* a write that is bound to the session */

	FN_ONCE = 1 << 5,			/* a condition executes it only once */
	FN_LONG = 1 << 6,			/* waits, or can read very much */
	FN_AWAITS_LOCK = 1 << 7,	/* waits in a queue */
	FN_AWAITS_LEADERSHIP = 1 << 8,
	FN_AWAITS_SEMAPHORE = 1 << 9,
	FN_MAKES_LEASE = 1 << 10,	/* of the session, if it has none */
	FN_TAKES_TTL = 1 << 11,		/* of that lease, as its first argument */
	FN_ENDS_LEASE = 1 << 12,
	FN_EVENTS = 1 << 13,		/* returns events, as a watch does */
	FN_KEYS = 1 << 14,			/* a write that belongs to its transaction */
	FN_LOCKS_ROW = 1 << 15,		/* and takes row locks if it is pending */
	FN_GIVES_UP = 1 << 16		/* a lock or a lease, after pending writes */
} FunctionTrait;

typedef struct Declaration
{
	const char *line;			/* NULL ends the list */
	int			traits;
} Declaration;

extern const Declaration declarations[];

/*
 * The traits of a function; none if it is not of this library.  ERROR 55000 if
 * it is, and its declaration is unknown or its extension outdated.
 */
extern int	function_traits(Oid function);

/*
 * From now on, a function of this library with any other declaration raises
 * ERROR 55000.  Can raise it too, so _PG_init() calls this before all else.
 */
extern void declarations_install(void);

/* The version of the extension in this database, or NULL */
extern char *declarations_installed_version(void);

#endif							/* PGQ_DECLARATIONS_H */
