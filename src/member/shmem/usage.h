/*-------------------------------------------------------------------------
 *
 * usage.h
 *	  The applications that use this member, and what each has used.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/usage.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_USAGE_H
#define PGQ_MEMBER_USAGE_H

/*
 * A role in SQL, or a user in etcd's API; the two are one if their names are.
 * The number holds on this member, until its server stops.
 */
typedef uint16 Application;

#define MAX_APPLICATIONS		1024

/* Callers without a name, and those for whose names there is no room */
#define APPLICATION_UNNAMED		0

typedef enum UsageCounter
{
	USAGE_CALLS,
	USAGE_USEC,					/* of work, not of waiting */
	USAGE_REFUSALS,				/* for lack of time, memory or room */
	USAGE_SPACE_REFUSALS,		/* for a quota, or a full disk */
	USAGE_SLOW_CALLS,
	USAGE_COUNTERS
} UsageCounter;

/* The shared memory of the files in member/usage/ */
typedef struct UsageParts
{
	struct RecentShared *recent;
	struct SlowShared *slow;
} UsageParts;

extern UsageParts *usage_parts(void);

extern Size usage_shmem_size(void);
extern void usage_shmem_init(void);

/* These raise no error.  Only the first NAMEDATALEN - 1 bytes of a name count */
extern Application usage_find(const char *name);
extern void usage_add(Application application, UsageCounter counter, uint64 n);
extern uint64 usage_get(Application application, UsageCounter counter);

/* The numbers below this one are in use */
extern int	usage_count(void);

/* "" for APPLICATION_UNNAMED */
extern const char *usage_name(Application application);

/*
 * That of the session's current role; outside of a transaction, the last one.
 * It is in usage_session.c, which the simulator replaces.
 */
extern Application usage_of_session(void);

#endif							/* PGQ_MEMBER_USAGE_H */
