/*-------------------------------------------------------------------------
 *
 * stored.h
 *	  What each application has in the store, for any process.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/stored.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STORED_H
#define PGQ_MEMBER_STORED_H

#include "nodes/pg_list.h"

/* So many of the largest are listed */
#define STORED_ROLES			1024
#define STORED_PREFIXES			64

#define STORED_PREFIX_BYTES		64

/*
 * The keys below the prefixes of a role, whoever has written them; or keys that
 * are below no role's prefix and begin alike.  Roles may share keys.
 */
typedef struct StoredRow
{
	char		role[NAMEDATALEN];	/* "": none */
	char		prefix[STORED_PREFIX_BYTES];	/* any bytes; a role's first */
	int			prefix_len;
	int64		keys;
	int64		bytes;			/* with the history that is not removed yet */
	int64		quota;			/* 0: none */
	bool		fills;			/* space is short, and its growth is a cause */
} StoredRow;

/* For member/shmem.c */
extern Size stored_shmem_size(void);
extern void stored_shmem_init(void);

/*
 * StoredRow *, palloc'd, the largest first, as of a moment ago.  *complete is
 * false while the member counts, as after its start, an import or a new prefix.
 * Then rows may be missing or too small.
 */
extern List *stored_list(bool *complete);

/* The raft worker replaces the list */
extern void stored_publish(const List *rows, bool complete);

#endif							/* PGQ_MEMBER_STORED_H */
