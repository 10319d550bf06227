/*-------------------------------------------------------------------------
 *
 * bad_pages.h
 *	  Pages that a disk has lost, and how a server finds them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/bad_pages.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_BAD_PAGES_H
#define PGQ_SIM_BAD_PAGES_H

#include "disk.h"

/* Make a page of a running server unreadable; never the first of a file */
extern void bad_pages_spoil_one(SimServer *server);

/* Crash a server, fill the first page of a file with zeroes, and start it */
extern void bad_pages_lose_first(SimServer *server, StorageKind kind);

/* Has the disk of this server a bad page, whether it knows of it or not? */
extern bool bad_pages_exist(const SimServer *server);

/* The disk can read its pages again.  None of them may be a first page. */
extern void bad_pages_recover(SimServer *server);

/* A process reads a page.  If that is bad, the raft worker gets an ERROR. */
extern void bad_pages_read(SimFile *file, BlockNumber block);

/* A page is written, and so is sound again */
extern void bad_pages_written(SimFile *file, BlockNumber block);

/* A server starts: load its note of damage, and start its scrubber */
extern void bad_pages_start_server(SimServer *server);

#endif							/* PGQ_SIM_BAD_PAGES_H */
