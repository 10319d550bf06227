/*-------------------------------------------------------------------------
 *
 * defaults.c
 *	  The defaults of PostgreSQL that pg_quorum changes.
 *
 * The command does not write them into the settings, because members that a
 * release has made need them too.  What the operator has set stays.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/defaults.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/stat.h>

#include "common/file_perm.h"
#include "utils/guc.h"

#include "host/defaults.h"
#include "settings/tool.h"

static void
set_default(const char *name, const char *value)
{
	SetConfigOption(name, value, PGC_POSTMASTER, PGC_S_DYNAMIC_DEFAULT);
}

/*
 * If the group may write to the data directory (src/shim/shim.c), the next
 * server may be that of another user.  It needs the new files too.
 */
static void
share_new_files(void)
{
	struct stat st;

	if (stat(".", &st) != 0 || (st.st_mode & S_IWGRP) == 0)
		return;
	pg_file_create_mode |= S_IRGRP | S_IWGRP;
	pg_dir_create_mode |= S_IRWXG;
	pg_mode_mask = S_IRWXO;
	umask(pg_mode_mask);
}

void
defaults_change(void)
{
	/*
	 * The cumulative statistics need a dynamic segment even in an empty
	 * instance.  If /dev/shm has no room for it, PostgreSQL leaves an entry
	 * without a body, at which the next process crashes.  This memory costs
	 * nothing until it is used.
	 */
	set_default("min_dynamic_shared_memory", "8MB");

	/*
	 * A container can map huge pages that it may not use, and gets SIGBUS at
	 * the first access.  They would also pin the unused part of the queue.
	 */
	if (tool_owns_instance())
		set_default("huge_pages", "off");

	share_new_files();
}
