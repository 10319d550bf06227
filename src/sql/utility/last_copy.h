/*-------------------------------------------------------------------------
 *
 * last_copy.h
 *	  Refuses to drop a store of which no other copy is known.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/utility/last_copy.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_LAST_COPY_H
#define PGQ_SQL_LAST_COPY_H

#include "utils/relcache.h"

/* Is this the database whose store the member of this server keeps? */
extern bool last_copy_may_be_here(void);

/* Has this store ever had a key, a user or a role? */
extern bool last_copy_is_used(Relation store);

/* Does this store list at most one member that has a copy? */
extern bool last_copy_is_alone(Relation store);

/* From now on, no statement drops the last copy by way of its table */
extern void last_copy_install_hook(void);

/* ERROR 55000 if DROP DATABASE of the store's database would drop it */
extern void last_copy_check_database(void);

#endif							/* PGQ_SQL_LAST_COPY_H */
