/*-------------------------------------------------------------------------
 *
 * permission.h
 *	  The permissions of a user's roles, as intervals of keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/permission.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_PERMISSION_H
#define PGQ_STORE_PERMISSION_H

#include "store/auth/access.h"
#include "store/mvcc/encoding.h"

/* The keys from start to before end, or all keys from start on if open */
typedef struct KeyInterval
{
	const char *start;
	uint32		start_len;
	const char *end;
	uint32		end_len;
	bool		open;			/* there is no end */
} KeyInterval;

/* Sorted intervals that neither overlap nor touch */
typedef struct IntervalSet
{
	KeyInterval *intervals;
	int			n;
} IntervalSet;

struct StorePermissions
{
	bool		everything;		/* the user has the role root */
	bool		follows_login;
	uint64		admitted_at;	/* see Application in authpb.proto */
	uint64		changed_at;		/* likewise */
	bool		only_reads;		/* not even a lease without keys is its own */
	bool		is_for_sql;		/* likewise */
	bool		is_suspended;	/* it waits for its login */
	IntervalSet allowed[2];		/* indexed by StoreAccess */
};

extern bool permission_range_is_valid(const char *key, uint32 key_len,
									  const char *range_end,
									  uint32 range_end_len);
extern StorePermissions *permissions_make(Authpb__Role *const *roles,
										  int nroles);
extern bool permissions_cover(const StorePermissions *wide,
							  const StorePermissions *narrow);
extern const KeyInterval *permission_around(const StorePermissions *permissions,
											StoreAccess access,
											const char *key, uint32 key_len);

#endif							/* PGQ_STORE_PERMISSION_H */
