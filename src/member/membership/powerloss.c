/*-------------------------------------------------------------------------
 *
 * powerloss.c
 *	  Noticing that a loss of power may have undone what this member promised.
 *
 * While fsync is off, the kernel may keep everything that PostgreSQL writes in
 * its cache only.  While full_page_writes is off, a page that was being written
 * may be torn, and the WAL cannot repair it.  A crash of the server does no
 * harm, but after a loss of power or a crash of the kernel, votes and
 * acknowledged writes may be missing.
 *
 * Turning the settings on again does not end this.  A checkpoint does not sync
 * the files that were written before, and a session that executes a long
 * command keeps the old settings until it ends.  Everything is on disk after a
 * clean shutdown of the server that is followed by a sync of its file systems.
 *
 * So the file pg_quorum.unsafe lists the boots of the kernel during which a
 * setting was off.  The postmaster or the raft worker adds the current boot as
 * soon as it sees that.  After a clean shutdown the postmaster syncs the file
 * systems and removes the current boot again.  A member that finds another boot
 * in the file may have lost writes, and is quarantined (identity.c).
 *
 * If power fails in the moment between a reload that turns a setting off and
 * the writing of the file, nothing notices that.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/powerloss.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "utils/wait_event.h"

#include "util/fault.h"
#include "member/membership/fence.h"
#include "member/membership/powerloss.h"
#include "util/reason.h"

#define UNSAFE_FILE		"pg_quorum.unsafe"
#define UNSAFE_TMP_FILE	"pg_quorum.unsafe.tmp"
#define BOOT_ID_FILE	"/proc/sys/kernel/random/boot_id"

/*
 * powerloss_unsafe_setting() -- see powerloss.h.
 */
const char *
powerloss_unsafe_setting(void)
{
	if (!enableFsync)
		return "fsync";
	return fullPageWrites ? NULL : "full_page_writes";
}

/* ---------- the file ---------- */

/* Read all words of a file; NIL if it does not exist */
static List *
read_words(const char *path)
{
	FILE	   *file = AllocateFile(path, PG_BINARY_R);
	List	   *words = NIL;
	char		word[37];		/* a UUID */

	if (file == NULL)
	{
		if (errno == ENOENT)
			return NIL;
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not open file \"%s\": %m", path)));
	}
	while (fscanf(file, "%36s", word) == 1)
		words = lappend(words, pstrdup(word));
	FreeFile(file);
	return words;
}

/*
 * A word that identifies the current boot of the kernel
 */
static const char *
current_boot(void)
{
	List	   *words;

	if (FAULT_WANTED("rebooted"))
		return "another-boot";
	words = read_words(BOOT_ID_FILE);
	if (words == NIL)
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_FILE),
				 errreason("system_error"),
				 errmsg("file \"%s\" is missing or empty", BOOT_ID_FILE)));
	return linitial(words);
}

/* The boots in the file except the current one; is that one there too? */
static List *
other_boots(bool *current)
{
	List	   *others = NIL;
	ListCell   *lc;

	*current = false;
	foreach(lc, read_words(UNSAFE_FILE))
	{
		if (strcmp(lfirst(lc), current_boot()) == 0)
			*current = true;
		else
			others = lappend(others, lfirst(lc));
	}
	return others;
}

static void
fail(const char *action, const char *path)
{
	ereport(ERROR,
			(errcode_for_file_access(),
			 errmsg("could not %s file \"%s\": %m", action, path)));
}

/*
 * Sync a file or the data directory.  PostgreSQL's functions do nothing while
 * fsync is off.
 */
static void
sync_always(const char *path)
{
	int			fd = OpenTransientFile(path, O_RDONLY | PG_BINARY);

	if (fd < 0)
		fail("open", path);
	pgstat_report_wait_start(WAIT_EVENT_DATA_FILE_SYNC);
	if (fsync(fd) != 0)
		fail("fsync", path);
	pgstat_report_wait_end();
	CloseTransientFile(fd);
}

/* Replace the file durably; without any boots it is removed */
static void
write_boots(const List *others, bool current)
{
	FILE	   *file;
	const ListCell *lc;

	if (others == NIL && !current)
	{
		if (unlink(UNSAFE_FILE) != 0 && errno != ENOENT)
			fail("remove", UNSAFE_FILE);
		sync_always(".");
		return;
	}
	file = AllocateFile(UNSAFE_TMP_FILE, PG_BINARY_W);
	if (file == NULL)
		fail("create", UNSAFE_TMP_FILE);
	foreach(lc, others)
		fprintf(file, "%s\n", (const char *) lfirst(lc));
	if (current)
		fprintf(file, "%s\n", current_boot());
	if (ferror(file) || FreeFile(file) != 0)
		fail("write", UNSAFE_TMP_FILE);
	sync_always(UNSAFE_TMP_FILE);
	if (rename(UNSAFE_TMP_FILE, UNSAFE_FILE) != 0)
		fail("rename", UNSAFE_TMP_FILE);
	sync_always(".");
}

/*
 * powerloss_note() -- if a setting is off, record it before the server relies
 * on writes that may not survive.
 */
void
powerloss_note(void)
{
	const char *setting = powerloss_unsafe_setting();
	List	   *others;
	bool		current;

	if (setting == NULL)
		return;
	others = other_boots(&current);
	if (current)
		return;
	write_boots(others, true);
	ereport(LOG,
			(errmsg("a loss of power can undo votes and acknowledged writes of this member"),
			 errdetail("%s is off.", setting),
			 errhint("Set %s = on, and then restart the server.", setting)));
}

/*
 * powerloss_check() -- see powerloss.h.
 */
const char *
powerloss_check(void)
{
	bool		current;

	if (other_boots(&current) == NIL)
		return NULL;
	return "The machine was restarted without a clean shutdown of this server, after fsync or full_page_writes had been off: votes and acknowledged writes may be lost.";
}

/*
 * powerloss_forgive() -- see powerloss.h.  What is written from now on can
 * still be lost if a setting was off since the machine was started.
 */
void
powerloss_forgive(void)
{
	bool		current;

	if (other_boots(&current) != NIL)
		write_boots(NIL, current);
}

/* ---------- the postmaster ---------- */

/*
 * Write everything to disk that the kernel has in its cache for the file system
 * of this path.
 */
static void
sync_file_system(const char *path)
{
	int			fd = OpenTransientFile(path, O_RDONLY | PG_BINARY);

	if (fd < 0)
		fail("open", path);
	if (syncfs(fd) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not sync the file system of \"%s\": %m", path)));
	CloseTransientFile(fd);
}

static void
sync_data(void)
{
	DIR		   *dir = AllocateDir("pg_tblspc");
	struct dirent *entry;

	while ((entry = ReadDir(dir, "pg_tblspc")) != NULL)
	{
		char		path[MAXPGPATH];

		if (entry->d_name[0] == '.')
			continue;
		snprintf(path, sizeof(path), "pg_tblspc/%s", entry->d_name);
		sync_file_system(path);
	}
	FreeDir(dir);
	sync_file_system("pg_wal");
	sync_file_system(".");
}

/*
 * The server has ended.  If it was shut down cleanly, a loss of power does no
 * harm as soon as everything is on disk.
 *
 * An error here ends the function, and the file stays as it is.
 */
static void
server_has_ended(int code, Datum arg)
{
	List	   *others;
	bool		current;
	bool		crc_ok;
	ControlFileData *control;

	if (access(UNSAFE_FILE, F_OK) != 0)
		return;
	others = other_boots(&current);
	control = get_controlfile(DataDir, &crc_ok);
	if (!current || !crc_ok || control->state != DB_SHUTDOWNED)
		return;
	sync_data();
	write_boots(others, false);
}

/*
 * powerloss_preload() -- see powerloss.h.
 */
void
powerloss_preload(void)
{
	/* a new instance is set up in single-user mode, and has promised nothing */
	if (!IsPostmasterEnvironment && !fence_exists())
		return;
	powerloss_note();
	on_proc_exit(server_has_ended, (Datum) 0);
}
