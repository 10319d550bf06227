/*-------------------------------------------------------------------------
 *
 * test_progress.c
 *	  A worker that changes pages shows the watchdog that it lives.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/test_progress.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "build_requests.h"
#include "directed.h"
#include "util/compat.h"
#include "util/progress.h"

#define TABLE	"store_test_table"

/* Count the steps of this session, for the rest of it, as those of a worker */
static const Progress *
watch_this_session(void)
{
	static BackgroundWorker entry;

	all_progress = MemoryContextAllocZero(TopMemoryContext,
										  progress_shmem_size());
	MyBgworkerEntry = &entry;
	progress_begin();
	MyBgworkerEntry = NULL;
	return &all_progress[pgq_my_procno()];
}

/* A job can change pages for longer than pg_quorum.stall_timeout. */
void
test_progress(void)
{
	World	   *world = world_create("progress", TABLE, 0);
	const Progress *progress = watch_this_session();
	uint32		steps = progress->steps;

	world_apply(world, put_command("a", "1"));
	expect(progress->steps > steps);
	world_destroy(world);
}
