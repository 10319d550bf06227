/*-------------------------------------------------------------------------
 *
 * logins_file.h
 *	  What this instance remembers of the cluster's logins, outside the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_file.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_LOGINS_FILE_H
#define PGQ_MEMBER_LOGINS_FILE_H

#include "nodes/pg_list.h"

#include "command.pb-c.h"

typedef struct LoginsFile
{
	List	   *revocations;	/* as from policy_read_revocations() */
	List	   *roles;			/* OIDs of those that have followed a login */
	bool		damaged;		/* the lists may lack something */

	/* is written with them, into a file of its own; NULL: that stays */
	const Quorum__Registry *registry;
} LoginsFile;

extern bool logins_file_exists(void);

/* In any process, also outside a transaction.  Empty if there is no file. */
extern LoginsFile logins_file_read(void);

/* Has the file these contents? */
extern bool logins_file_is(const LoginsFile *contents);

/* Replace it durably unless it has.  The caller holds logins_lock(). */
extern void logins_file_write(const LoginsFile *contents);

#endif							/* PGQ_MEMBER_LOGINS_FILE_H */
