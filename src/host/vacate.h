/*-------------------------------------------------------------------------
 *
 * vacate.h
 *	  Leaves the store's database to commands that need it for themselves.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/vacate.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_VACATE_H
#define PGQ_VACATE_H

#include "libpq/libpq-be.h"
#include "nodes/nodes.h"

/*
 * Called before a utility statement runs.  Returns true if it renames the
 * store's database; call vacate_warn_of_rename() when it has.
 */
extern bool vacate_for(Node *stmt, bool top_level);
extern void vacate_warn_of_rename(void);

/* FATAL for another member while the database is locked */
extern void vacate_check_login(const Port *port);

#endif							/* PGQ_VACATE_H */
