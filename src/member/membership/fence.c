/*-------------------------------------------------------------------------
 *
 * fence.c
 *	  A file that detects copies of the data directory.
 *
 * The log's meta page says which member this instance is.  Base backups, file
 * copies, promoted standbys and rewound servers all contain this page too,
 * perhaps in an older state.  They must not act as that member.
 *
 * But the files of a copy are new, or have had their contents replaced by
 * those of another server.  So the file pg_quorum.identity contains its own
 * inode number and creation time.  It also contains a random number, which
 * must be the same as in the log's meta page.  Each start of the member makes
 * the file anew, with another number.  So an old copy does not fit, even if it
 * was written over the files that were there.
 *
 * A backup of a running server has the file of the current start, and tools
 * that copy only what differs would leave it alone.  So the file changes while
 * the member writes (fence_advance()).  Tools that write into the existing file
 * leave backup_label or a signal file, and the postmaster notes in the file
 * that it has seen one.  A server without this library only renames the label
 * to backup_label.old.  That may be years old, so the file has the checksum of
 * the one that was there when the member started.
 *
 * A plain copy that is written into the existing files leaves no label.  But it
 * leaves the file's extended attributes of other names than its own.  So the
 * name of one says how far the WAL was flushed.  No crash makes recovery end
 * before that, whichever of these names has reached the disk.
 *
 * Times of change prove nothing: chown and chmod set them too.
 *
 * pg_resetwal discards WAL that was flushed but not replayed, and with it what
 * the member has promised.  It leaves a control file that no server writes:
 * wal_level is minimal, but max_wal_senders is not 0.  The postmaster looks for
 * that before recovery, and notes it in the file.
 *
 * If a whole volume is reset to an earlier snapshot while the server is
 * stopped, this looks like a crash.  The other members can notice it only if
 * they have heard from the member since (trust/instances.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/fence.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "port/pg_crc32c.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "utils/wait_event.h"

#include "util/clock.h"
#include "member/membership/fence.h"
#include "member/process/launcher.h"
#include "member/state/timeouts.h"

#define FENCE_FILE		"pg_quorum.identity"
#define FENCE_TMP_FILE	"pg_quorum.identity.tmp"

/* Numbers that the postmaster writes in the place of the member's */
#define FENCE_WAL_RESET	0
#define FENCE_RESTORED	1

/* The last line is replaced in place, so those before it have a fixed width */
#define FENCE_LINES		"fence %016llx\ninode %020llu\nbirth %020llu\nlabel %08x\n"
#define ADVANCE_OFFSET	92
#define CLOSED_WORD		"end"	/* in place of "wal" */
#define ADVANCE_LINE	"wal %016llx\n"

/*
 * The name of the attribute is followed by the position.  Its value is where
 * the recovery of the server that has set it had ended.
 */
#define FLUSHED_PREFIX	"user.flushed."
#define NAMES_SIZE		1024

#define REASON_RESTORED \
	"The server has recovered from a backup or run as a standby: votes and acknowledged writes may be lost."

/*
 * Get inode number and creation time of a file.  The time is 0 if the file
 * system does not support it.
 */
static void
file_marks(const char *path, unsigned long long *inode,
		   unsigned long long *birth)
{
	struct statx stx;

	if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_INO | STATX_BTIME,
			  &stx) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not stat file \"%s\": %m", path)));
	*inode = stx.stx_ino;
	*birth = (stx.stx_mask & STATX_BTIME) ?
		(unsigned long long) stx.stx_btime.tv_sec * 1000000000ULL +
			stx.stx_btime.tv_nsec : 0;
}

/* Is the file another one than that which had these marks? */
static bool
is_copy(unsigned long long inode, unsigned long long birth)
{
	unsigned long long own_inode;
	unsigned long long own_birth;

	file_marks(FENCE_FILE, &own_inode, &own_birth);
	/* file systems can learn to tell the creation time with a new kernel */
	return inode != own_inode || (birth != own_birth && birth != 0);
}

/*
 * The checksum of backup_label.old; 0 if there is none.  The beginning of a
 * label has the position in the WAL and the time, which tell backups apart.
 */
static uint32
old_label_checksum(void)
{
	FILE	   *file = AllocateFile(BACKUP_LABEL_OLD, PG_BINARY_R);
	char		text[1024];
	size_t		len;
	pg_crc32c	crc;

	if (file == NULL && errno == ENOENT)
		return 0;
	if (file == NULL)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not open file \"%s\": %m", BACKUP_LABEL_OLD)));
	len = fread(text, 1, sizeof(text), file);
	FreeFile(file);
	INIT_CRC32C(crc);
	COMP_CRC32C(crc, text, len);
	FIN_CRC32C(crc);
	return crc;
}

/*
 * Create or replace the file, durably.
 */
static void
write_file(uint64 fence)
{
	char		text[128];
	unsigned long long inode;
	unsigned long long birth;
	int			fd;
	int			len;

	/* renaming a file changes neither its inode number nor its creation time */
	(void) unlink(FENCE_TMP_FILE);
	fd = OpenTransientFile(FENCE_TMP_FILE,
						   O_CREAT | O_EXCL | O_RDWR | PG_BINARY);
	if (fd < 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not create file \"%s\": %m", FENCE_TMP_FILE)));
	file_marks(FENCE_TMP_FILE, &inode, &birth);
	len = snprintf(text, sizeof(text), FENCE_LINES ADVANCE_LINE,
				   (unsigned long long) fence, inode, birth,
				   old_label_checksum(), 0ULL);
	if (write(fd, text, len) != len)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", FENCE_TMP_FILE)));
	if (CloseTransientFile(fd) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not close file \"%s\": %m", FENCE_TMP_FILE)));
	pgstat_report_wait_start(WAIT_EVENT_DATA_FILE_SYNC);
	(void) durable_rename(FENCE_TMP_FILE, FENCE_FILE, ERROR);
	pgstat_report_wait_end();
}

/*
 * fence_create() -- create or replace the file for this number, durably.
 */
void
fence_create(uint64 fence)
{
	write_file(fence);
}

/* The position in the name of an attribute; 0 if it is not one of ours */
static XLogRecPtr
flushed_position(const char *name)
{
	unsigned long long lsn;

	return sscanf(name, FLUSHED_PREFIX "%llx", &lsn) == 1 ? lsn : 0;
}

/* Replace the attribute.  Not every file system has them. */
static void
note_flushed(int fd, XLogRecPtr lsn)
{
	XLogRecPtr	recovered = GetXLogReplayRecPtr(NULL);
	char		names[NAMES_SIZE];
	ssize_t		len = flistxattr(fd, names, sizeof(names));

	/* first, because two would not fit into an inode of ext4 */
	for (ssize_t at = 0; at < len; at += (ssize_t) strlen(names + at) + 1)
	{
		if (flushed_position(names + at) != 0)
			(void) fremovexattr(fd, names + at);
	}

	/* without fsync, a loss of power would look like a copy */
	if (!enableFsync)
		return;
	snprintf(names, sizeof(names), FLUSHED_PREFIX "%llx",
			 (unsigned long long) lsn);
	(void) fsetxattr(fd, names, &recovered, sizeof(recovered), 0);
}

/* Has this server's recovery ended before WAL that an earlier one flushed? */
static bool
lacks_flushed_wal(void)
{
	XLogRecPtr	recovered = GetXLogReplayRecPtr(NULL);
	char		names[NAMES_SIZE];
	ssize_t		len;

	if (recovered == InvalidXLogRecPtr)
		return false;
	len = listxattr(FENCE_FILE, names, sizeof(names));
	for (ssize_t at = 0; at < len; at += (ssize_t) strlen(names + at) + 1)
	{
		XLogRecPtr	recovered_then;

		if (flushed_position(names + at) > recovered &&
			getxattr(FENCE_FILE, names + at, &recovered_then,
					 sizeof(recovered_then)) == sizeof(recovered_then) &&
			recovered_then != recovered)
			return true;
	}
	return false;
}

/*
 * fence_advance() -- the member has flushed WAL up to here, which is the end of
 * a record: make the file differ from all earlier copies of it.
 *
 * If this is lost, a copy may merely go unnoticed.  So it need not be durable,
 * and a failure is no reason to stop.
 */
void
fence_advance(XLogRecPtr lsn)
{
	static ClockTime advanced_at;
	ClockTime	now = clock_now();
	char		line[32];
	int			len;
	int			fd;

	if (!clock_exceeds(advanced_at, now, FENCE_EVERY_MS))
		return;
	advanced_at = now;
	len = snprintf(line, sizeof(line), ADVANCE_LINE, (unsigned long long) lsn);
	pgstat_report_wait_start(WAIT_EVENT_DATA_FILE_WRITE);
	fd = BasicOpenFile(FENCE_FILE, O_WRONLY | PG_BINARY);
	if (fd < 0 || pwrite(fd, line, len, ADVANCE_OFFSET) != len)
		elog(DEBUG1, "could not write file \"%s\": %m", FENCE_FILE);
	if (fd >= 0)
	{
		note_flushed(fd, lsn);
		close(fd);
	}
	pgstat_report_wait_end();
}

/*
 * Is the server about to recover from a backup or an archive, or was it stopped
 * while it did?  A stop during crash recovery leaves the same state, but no
 * minimum recovery point.
 */
static bool
is_restored(const ControlFileData *control)
{
	return access(BACKUP_LABEL_FILE, F_OK) == 0 ||
		access(RECOVERY_SIGNAL_FILE, F_OK) == 0 ||
		access(STANDBY_SIGNAL_FILE, F_OK) == 0 ||
		control->backupStartPoint != InvalidXLogRecPtr ||
		control->state == DB_IN_ARCHIVE_RECOVERY ||
		(control->state == DB_SHUTDOWNED_IN_RECOVERY &&
		 control->minRecoveryPoint != InvalidXLogRecPtr);
}

/*
 * fence_exists() -- has a member been started in this data directory?
 */
bool
fence_exists(void)
{
	return access(FENCE_FILE, F_OK) == 0;
}

/*
 * The postmaster has ended after its workers, so this start of the member will
 * promise nothing more.  A copy cannot say that of its original.  If the note
 * is lost, copies merely stay in quarantine.
 */
static void
close_fence(int code, Datum arg)
{
	FILE	   *file = code == 0 ? fopen(FENCE_FILE, "r+") : NULL;
	unsigned long long inode;
	unsigned long long birth;

	if (file == NULL)
		return;
	if (fscanf(file, "fence %*x inode %llu birth %llu", &inode, &birth) == 2 &&
		!is_copy(inode, birth) && fseek(file, ADVANCE_OFFSET, SEEK_SET) == 0)
		(void) fputs(CLOSED_WORD, file);
	(void) fclose(file);
}

bool
fence_was_closed(void)
{
	char		word[sizeof(CLOSED_WORD)] = "";
	int			fd = BasicOpenFile(FENCE_FILE, O_RDONLY | PG_BINARY);
	ssize_t		len;

	if (fd < 0)
		return false;
	len = pread(fd, word, sizeof(word) - 1, ADVANCE_OFFSET);
	close(fd);
	return len > 0 && strcmp(word, CLOSED_WORD) == 0;
}

/* The note is newer than the other files if a copying has overlapped a stop */
static void
reopen_fence(void)
{
	int			fd = BasicOpenFile(FENCE_FILE, O_WRONLY | PG_BINARY);

	if (fd < 0 ||
		pwrite(fd, ADVANCE_LINE, strlen(CLOSED_WORD), ADVANCE_OFFSET) < 0 ||
		pg_fsync(fd) != 0)
		ereport(FATAL,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", FENCE_FILE)));
	close(fd);
}

/*
 * fence_preload() -- if the WAL was reset or a backup was restored since the
 * server last ran, note that in the file.
 *
 * Called in the postmaster, before recovery overwrites the control file.
 */
void
fence_preload(void)
{
	ControlFileData *control;
	bool		crc_ok;

	if (IsPostmasterEnvironment && launcher_is_present())
		on_proc_exit(close_fence, (Datum) 0);
	if (!fence_exists())
		return;
	control = get_controlfile(DataDir, &crc_ok);
	if (crc_ok && control->wal_level == WAL_LEVEL_MINIMAL &&
		control->max_wal_senders > 0)
		write_file(FENCE_WAL_RESET);
	else if (crc_ok && is_restored(control))
		write_file(FENCE_RESTORED);
	else if (crc_ok && control->state != DB_SHUTDOWNED && fence_was_closed())
		reopen_fence();
	pfree(control);
}

/*
 * fence_check() -- is the file there, is it no copy, and does it have one of
 * these two numbers?
 *
 * If so, sets *found to the number.  Else sets *reason to a full sentence.
 */
FenceState
fence_check(uint64 fence, uint64 fence_before, uint64 *found,
			const char **reason)
{
	FILE	   *file;
	unsigned long long number;
	unsigned long long inode;
	unsigned long long birth;
	uint32		own_label = old_label_checksum();
	unsigned int label = own_label; /* if the file has no such line */
	int			n;

	file = AllocateFile(FENCE_FILE, PG_BINARY_R);
	if (file == NULL)
	{
		*reason = "The file pg_quorum.identity is missing: this data directory is a copy, or was restored from one.";
		return FENCE_BROKEN;
	}
	n = fscanf(file, "fence %llx\ninode %llu\nbirth %llu\nlabel %x", &number,
			   &inode, &birth, &label);
	FreeFile(file);
	if (n < 3)
		*reason = "The file pg_quorum.identity is damaged.";
	else if (number == FENCE_RESTORED || (own_label != 0 && own_label != label))
		*reason = REASON_RESTORED;
	else if (number == FENCE_WAL_RESET)
		*reason = "The WAL of this server was reset with pg_resetwal: votes and acknowledged writes may be lost.";
	else if (number != fence && number != fence_before)
		*reason = "The file pg_quorum.identity and the log belong to different members: this data directory was rewound or restored in part.";
	else if (is_copy(inode, birth))
	{
		*reason = "The file pg_quorum.identity is a copy: this data directory was copied or restored from a backup.";
		return FENCE_COPIED;
	}
	else if (lacks_flushed_wal())
	{
		*reason = "The WAL lacks what this member had flushed: an older copy was written over its files, or its disk has lost writes.";
		return FENCE_COPIED;
	}
	else
	{
		*found = number;
		return FENCE_INTACT;
	}
	return FENCE_BROKEN;
}
