/*-------------------------------------------------------------------------
 *
 * overflow.c
 *	  Shared memory for subscriptions that are too long for a mailbox.
 *
 * The area never grows, so a full /dev/shm causes no error, and the notifier's
 * copies have a limit too.  Its pages take memory only once they are used.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/overflow.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "utils/dsa.h"
#include "utils/memutils.h"

#include "sql/notify/wake/overflow.h"

#include "util/compat.h"

/* Enough for about 150,000 locks with short names */
#define OVERFLOW_BYTES			((Size) 16 * 1024 * 1024)

static void *area_memory = NULL;

/* Of this session: the area once it has attached, and its chunk */
static dsa_area *area = NULL;
static dsa_pointer chunk = InvalidDsaPointer;

Size
overflow_shmem_size(void)
{
	return OVERFLOW_BYTES;
}

/* Called with AddinShmemInitLock held */
void
overflow_shmem_init(void)
{
	bool		found;
	int			tranche;
	dsa_area   *created;

	area_memory = ShmemInitStruct("pg_quorum subscriptions", OVERFLOW_BYTES,
								  &found);
	if (found)
		return;

	/* pg_stat_activity shows this name, so it stays as released */
	tranche = pgq_new_lock_tranche("pg_quorum annex");
	created = dsa_create_in_place(area_memory, OVERFLOW_BYTES, tranche, NULL);
	dsa_pin(created);
	dsa_set_size_limit(created, OVERFLOW_BYTES);
	dsa_detach(created);
}

char *
overflow_allocate(Size len)
{
	Assert(!DsaPointerIsValid(chunk));
	if (area == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		area = dsa_attach_in_place(area_memory, NULL);
		dsa_pin_mapping(area);
		MemoryContextSwitchTo(old);
	}
	chunk = dsa_allocate_extended(area, len, DSA_ALLOC_NO_OOM);
	return dsa_get_address(area, chunk);
}

void
overflow_free(void)
{
	if (DsaPointerIsValid(chunk))
		dsa_free(area, chunk);
	chunk = InvalidDsaPointer;
}
