/*-------------------------------------------------------------------------
 *
 * annex.c
 *	  Shared memory for subscriptions that are too long for a mailbox.
 *
 * The area never grows, so a full /dev/shm causes no error, and the notifier's
 * copies have a limit too.  Its pages take memory only once they are used.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/wake/annex.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "utils/dsa.h"
#include "utils/memutils.h"

#include "sql/notify/wake/annex.h"

#include "util/compat.h"

/* About 150,000 locks with short names */
#define ANNEX_BYTES				((Size) 16 * 1024 * 1024)

static void *place = NULL;
static dsa_area *area = NULL;
static dsa_pointer piece = InvalidDsaPointer;

Size
annex_shmem_size(void)
{
	return ANNEX_BYTES;
}

/* Called with AddinShmemInitLock held */
void
annex_shmem_init(void)
{
	bool		found;
	dsa_area   *created;

	place = ShmemInitStruct("pg_quorum subscriptions", ANNEX_BYTES, &found);
	if (found)
		return;
	created = dsa_create_in_place(place, ANNEX_BYTES,
								  pgq_new_lock_tranche("pg_quorum annex"),
								  NULL);
	dsa_pin(created);
	dsa_set_size_limit(created, ANNEX_BYTES);
	dsa_detach(created);
}

char *
annex_allocate(Size len)
{
	Assert(!DsaPointerIsValid(piece));
	if (area == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		area = dsa_attach_in_place(place, NULL);
		dsa_pin_mapping(area);
		MemoryContextSwitchTo(old);
	}
	piece = dsa_allocate_extended(area, len, DSA_ALLOC_NO_OOM);
	return dsa_get_address(area, piece);
}

void
annex_free(void)
{
	if (DsaPointerIsValid(piece))
		dsa_free(area, piece);
	piece = InvalidDsaPointer;
}
