/*-------------------------------------------------------------------------
 *
 * flusher.h
 *	  The flusher, a background worker for slow disk operations.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/upkeep/flusher.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_FLUSHER_H
#define PGQ_MEMBER_FLUSHER_H

PGDLLEXPORT extern void member_flusher_main(Datum arg);

#endif							/* PGQ_MEMBER_FLUSHER_H */
