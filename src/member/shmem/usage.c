/*-------------------------------------------------------------------------
 *
 * usage.c
 *	  The applications that use this member, and what each has used.
 *
 * An entry is never removed and its name never changes, so a process that has
 * got its number needs no lock to use it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/usage.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "storage/shmem.h"

#include "member/shmem/shared.h"
#include "member/shmem/usage.h"

/* Half of them stay empty, so each search ends */
#define BUCKETS					(2 * MAX_APPLICATIONS)

typedef struct UsageEntry
{
	char		name[NAMEDATALEN];
	Gauge		counters[USAGE_COUNTERS];
} UsageEntry;

typedef struct UsageTable
{
	slock_t		mutex;			/* for the next two */
	int			count;
	Application buckets[BUCKETS];	/* APPLICATION_UNNAMED: empty */
	UsageParts	parts;
	UsageEntry	entries[MAX_APPLICATIONS];
} UsageTable;

Size
usage_shmem_size(void)
{
	return sizeof(UsageTable);
}

void
usage_shmem_init(void)
{
	bool		found;
	UsageTable *table = ShmemInitStruct("pg_quorum applications",
										sizeof(UsageTable), &found);

	member_shared->usage = table;
	if (found)
		return;
	memset(table, 0, sizeof(UsageTable));
	SpinLockInit(&table->mutex);
	table->count = APPLICATION_UNNAMED + 1;
	for (int i = 0; i < MAX_APPLICATIONS; i++)
		for (int k = 0; k < USAGE_COUNTERS; k++)
			gauge_init(&table->entries[i].counters[k], 0);
}

UsageParts *
usage_parts(void)
{
	return &member_shared->usage->parts;
}

Application
usage_find(const char *name)
{
	UsageTable *table = member_shared->usage;
	Size		len = strnlen(name, NAMEDATALEN - 1);
	uint32		bucket;
	Application found;

	if (len == 0)
		return APPLICATION_UNNAMED;
	bucket = hash_bytes((const unsigned char *) name, len) % BUCKETS;
	SpinLockAcquire(&table->mutex);
	while ((found = table->buckets[bucket]) != APPLICATION_UNNAMED &&
		   strncmp(table->entries[found].name, name, NAMEDATALEN - 1) != 0)
		bucket = (bucket + 1) % BUCKETS;
	if (found == APPLICATION_UNNAMED && table->count < MAX_APPLICATIONS)
	{
		found = table->buckets[bucket] = table->count++;
		memcpy(table->entries[found].name, name, len);
	}
	SpinLockRelease(&table->mutex);
	return found;
}

void
usage_add(Application application, UsageCounter counter, uint64 n)
{
	(void) gauge_add(&member_shared->usage->entries[application].counters[counter],
					 n);
}

uint64
usage_get(Application application, UsageCounter counter)
{
	return gauge_get(&member_shared->usage->entries[application].counters[counter]);
}

int
usage_count(void)
{
	UsageTable *table = member_shared->usage;
	int			count;

	SpinLockAcquire(&table->mutex);
	count = table->count;
	SpinLockRelease(&table->mutex);
	return count;
}

const char *
usage_name(Application application)
{
	return member_shared->usage->entries[application].name;
}
