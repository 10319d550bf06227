/*-------------------------------------------------------------------------
 *
 * entries.h
 *	  The newest log entries, in the worker's memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/entries.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_ENTRIES_H
#define PGQ_MEMBER_ENTRIES_H

#include "storage/storage.h"

extern struct Entries *entries_create(void);
extern void entries_append(uint64 index, uint64 term, uint8 type,
						   const char *data, uint32 size);
extern const LogEntry *entries_get(uint64 index);
extern Size entries_window(void);
extern void entries_trim(void);
extern void entries_clear(void);

#endif							/* PGQ_MEMBER_ENTRIES_H */
