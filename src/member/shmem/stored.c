/*-------------------------------------------------------------------------
 *
 * stored.c
 *	  What each application has in the store, for any process.
 *
 * The list is too long to copy under a spinlock.  So the raft worker fills a
 * second one and switches to it, and a reader that it has overtaken begins again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/stored.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/shmem/shared.h"
#include "member/shmem/stored.h"

typedef struct StoredList
{
	bool		complete;
	int			count;
	StoredRow	rows[STORED_ROLES + STORED_PREFIXES];
} StoredList;

typedef struct StoredLists
{
	slock_t		mutex;
	uint64		version;		/* its last bit chooses the list */
	StoredList	lists[2];
} StoredLists;

Size
stored_shmem_size(void)
{
	return sizeof(StoredLists);
}

void
stored_shmem_init(void)
{
	bool		found;
	StoredLists *stored = ShmemInitStruct("pg_quorum stored bytes",
										  sizeof(StoredLists), &found);

	member_shared->stored = stored;
	if (found)
		return;
	SpinLockInit(&stored->mutex);
	stored->version = 0;
	stored->lists[0].complete = false;
	stored->lists[0].count = 0;
}

List *
stored_list(bool *complete)
{
	StoredLists *stored = member_shared->stored;
	List	   *rows = NIL;
	uint64		seen = 0;

	for (;;)
	{
		StoredRow  *row = palloc(sizeof(StoredRow));
		const StoredList *list;
		int			at;
		bool		has_more;

		SpinLockAcquire(&stored->mutex);
		if (stored->version != seen)
			rows = NIL;
		seen = stored->version;
		list = &stored->lists[seen % 2];
		at = list_length(rows);
		has_more = at < list->count;
		if (has_more)
			*row = list->rows[at];
		*complete = list->complete;
		SpinLockRelease(&stored->mutex);
		if (!has_more)
			return rows;
		rows = lappend(rows, row);
	}
}

void
stored_publish(const List *rows, bool complete)
{
	StoredLists *stored = member_shared->stored;
	StoredList *list = &stored->lists[(stored->version + 1) % 2];

	list->complete = complete;
	list->count = Min(list_length(rows), (int) lengthof(list->rows));
	for (int i = 0; i < list->count; i++)
		list->rows[i] = *(const StoredRow *) list_nth(rows, i);
	SpinLockAcquire(&stored->mutex);
	stored->version++;
	SpinLockRelease(&stored->mutex);
}
