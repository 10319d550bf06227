/*-------------------------------------------------------------------------
 *
 * etcd_dir.c
 *	  Reads the data directory of an etcd that does not run.
 *
 * The name of a segment of the WAL has its number, and the index that the next
 * entry had when it was begun.  So the segments before the database's last entry
 * and before the newest .snap file need not be read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/etcd_dir.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/fd.h"
#include "utils/memutils.h"

#include "backup/etcd_dir.h"
#include "backup/replay.h"
#include "backup/roster.h"
#include "util/progress.h"
#include "store/copy/copy.h"

/* The names of segments and .snap files: "%016x-%016x", and a suffix */
#define NAME_DIGITS		16
#define NAME_BYTES		(2 * NAME_DIGITS + 1)

typedef struct OpenDir
{
	EtcdDir		dir;
	MemoryContext context;
	MemoryContextCallback on_delete;
	char	   *database;		/* its path */
	int			fd;				/* of the database; -1: not open */
	Load	   *load;
	uint64		import;
	CopyState	state;			/* of the load */
} OpenDir;

static const char *
cannot_read(const char *path)
{
	return psprintf("Could not read \"%s\": %m.", path);
}

static const char *
damaged(const char *path, const char *how)
{
	return psprintf("\"%s\" is damaged.  %s  Replace this member, or restore a snapshot.",
					path, how);
}

/* Returns false and sets errno if it cannot */
static bool
read_at(int fd, uint64 offset, char *bytes, size_t len)
{
	progress_note();
	while (len > 0)
	{
		ssize_t		n = pread(fd, bytes, len, (off_t) offset);

		if (n == 0)
			errno = EIO;
		if (n <= 0)
			return false;
		bytes += n;
		offset += n;
		len -= n;
	}
	return true;
}

static void
read_database(uint64 offset, void *bytes, size_t len, void *arg)
{
	OpenDir    *self = arg;

	if (!read_at(self->fd, offset, bytes, len))
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read file \"%s\": %m", self->database)));
}

static void
close_database(void *arg)
{
	OpenDir    *self = arg;

	if (self->fd >= 0)
		close(self->fd);
}

/* etcd has an exclusive lock on its database for as long as it runs. */
static const char *
open_database(OpenDir *self)
{
	struct stat st;
	const char *wrong = NULL;

	self->fd = BasicOpenFile(self->database, O_RDONLY | O_CLOEXEC);
	if (self->fd < 0 || fstat(self->fd, &st) != 0)
		return cannot_read(self->database);
	if (flock(self->fd, LOCK_SH | LOCK_NB) != 0)
		return errno != EWOULDBLOCK ? cannot_read(self->database) :
			psprintf("\"%s\" is in use by a running etcd.  Stop it first.",
					 self->database);
	self->dir.size = st.st_size;
	self->load = load_open(st.st_size, read_database, self, &wrong);
	return wrong != NULL ? damaged(self->database, wrong) : NULL;
}

static bool
is_numbered(const char *name, const char *suffix)
{
	static const char digits[] = "0123456789abcdef";

	return strlen(name) > NAME_BYTES && strspn(name, digits) == NAME_DIGITS &&
		strspn(name + NAME_DIGITS + 1, digits) == NAME_DIGITS &&
		strcmp(name + NAME_BYTES, suffix) == 0;
}

static int
name_cmp(const ListCell *a, const ListCell *b)
{
	return strcmp(lfirst(a), lfirst(b));
}

/* The names of the numbered files with this suffix, in their order */
static const char *
list_files(const char *folder, const char *suffix, List **names)
{
	DIR		   *listing = opendir(folder);
	struct dirent *file;
	int			error;

	*names = NIL;
	if (listing == NULL)
		return cannot_read(folder);
	while (errno = 0, (file = readdir(listing)) != NULL)
	{
		if (is_numbered(file->d_name, suffix))
			*names = lappend(*names, pstrdup(file->d_name));
	}
	error = errno;
	closedir(listing);
	errno = error;
	if (errno != 0)
		return cannot_read(folder);
	list_sort(*names, name_cmp);
	return NULL;
}

/* The names of the segments from the one with this entry on */
static const char *
list_segments(const char *folder, uint64 index, List **names)
{
	const char *wrong = list_files(folder, ".wal", names);

	if (wrong != NULL)
		return wrong;
	if (*names == NIL)
		return psprintf("\"%s\" has no WAL of etcd.", folder);
	for (int i = list_length(*names) - 1; i > 0; i--)
	{
		const char *name = list_nth(*names, i);

		if (strtoull(name + NAME_DIGITS + 1, NULL, 16) <= index)
		{
			*names = list_copy_tail(*names, i);
			break;
		}
	}
	return NULL;
}

static const char *
read_file(const char *path, ProtobufCBinaryData *bytes)
{
	int			fd = BasicOpenFile(path, O_RDONLY | O_CLOEXEC);
	struct stat st;
	const char *wrong = NULL;

	*bytes = (ProtobufCBinaryData) {0};
	if (fd < 0)
		return cannot_read(path);
	if (fstat(fd, &st) == 0)
	{
		bytes->len = st.st_size;
		bytes->data = palloc_extended(bytes->len,
									  MCXT_ALLOC_HUGE | MCXT_ALLOC_NO_OOM);
	}
	if (bytes->data == NULL ||
		!read_at(fd, 0, (char *) bytes->data, bytes->len))
		wrong = cannot_read(path);
	close(fd);
	return wrong;
}

/* The newest .snap file, or NULL.  As in etcd, a torn one is passed over. */
static const char *
read_snapshot(const char *folder, Etcdwal__RaftSnapshot **snapshot)
{
	List	   *names;
	const char *wrong = list_files(folder, ".snap", &names);

	*snapshot = NULL;
	while (wrong == NULL && *snapshot == NULL && names != NIL)
	{
		ProtobufCBinaryData bytes;

		wrong = read_file(psprintf("%s/%s", folder, (char *) llast(names)),
						  &bytes);
		if (wrong != NULL)
			break;
		*snapshot = wal_unpack_snapshot(bytes);
		pfree(bytes.data);
		names = list_delete_last(names);
	}
	return wrong;
}

/* A missing segment shows in the checksum of the next. */
static const char *
read_segment(EtcdWal *wal, const char *path, bool last)
{
	ProtobufCBinaryData bytes;
	const char *wrong = read_file(path, &bytes);

	if (wrong != NULL)
		return wrong;
	wrong = wal_read_segment(wal, bytes.data, bytes.len, last);
	pfree(bytes.data);
	return wrong != NULL ? damaged(path, wrong) : NULL;
}

static const char *
read_wal(EtcdWal *wal, const char *folder, uint64 snapshot_index)
{
	List	   *names;
	const char *wrong =
		list_segments(folder, Min(wal->applied_index, snapshot_index), &names);

	for (int i = 0; wrong == NULL && i < list_length(names); i++)
		wrong = read_segment(wal, psprintf("%s/%s", folder,
										   (char *) list_nth(names, i)),
							 i == list_length(names) - 1);
	return wrong;
}

static const char *
read_directory(OpenDir *self, const char *path)
{
	EtcdDir    *dir = &self->dir;
	const char *wrong = open_database(self);
	Etcdwal__RaftSnapshot *snapshot = NULL;
	EtcdWal    *wal;

	if (wrong == NULL)
		wrong = read_snapshot(psprintf("%s/member/snap", path), &snapshot);
	if (wrong != NULL)
		return wrong;
	wal = replay_begin(self->load);
	wrong = load_revision(self->load, &dir->revision);
	if (wrong != NULL)
		return damaged(self->database, wrong);
	wrong = read_wal(wal, psprintf("%s/member/wal", path),
					 snapshot != NULL ? snapshot->metadata->index : 0);
	if (wrong != NULL)
		return wrong;

	dir->cluster_id = wal->cluster_id;
	dir->member_id = wal->member_id;
	dir->term = wal->term;
	dir->applied_index = wal->applied_index;
	wal_last(wal, &dir->last_index, &dir->last_term);
	dir->unloadable = replay_wal(self->load, wal);
	dir->nrequests = load_count_requests(self->load);
	wrong = roster_read(snapshot, wal, load_reader(self->load), &dir->members);
	return wrong != NULL ? damaged(psprintf("%s/member", path), wrong) : NULL;
}

EtcdDir *
etcd_dir_open(const char *path, const char **wrong)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum etcd directory",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	OpenDir    *self = palloc0(sizeof(OpenDir));

	self->context = context;
	self->database = psprintf("%s/member/snap/db", path);
	self->fd = -1;
	self->on_delete.func = close_database;
	self->on_delete.arg = self;
	MemoryContextRegisterResetCallback(context, &self->on_delete);
	*wrong = read_directory(self, path);
	MemoryContextSwitchTo(old_context);
	if (*wrong == NULL)
		return &self->dir;
	*wrong = pstrdup(*wrong);
	MemoryContextDelete(context);
	return NULL;
}

void
etcd_dir_begin(EtcdDir *dir, uint64 import)
{
	OpenDir    *self = (OpenDir *) dir;

	(void) load_start(self->load);
	memset(&self->state, 0, sizeof(self->state));
	self->import = import;
	dir->keys = 0;
}

/* Read, number and check the next chunk */
static const char *
next_chunk(OpenDir *self, Quorum__CopyChunk *chunk)
{
	const char *wrong = load_next(self->load, chunk);

	if (wrong != NULL)
		return damaged(self->database, wrong);
	copy_number(&self->state, self->import, chunk);
	wrong = copy_admit(&self->state, chunk);
	if (wrong != NULL)
		return psprintf("\"%s\" cannot be loaded.  %s", self->database, wrong);
	self->dir.keys = self->state.keys;
	self->dir.lost_passwords = load_lost_passwords(self->load);
	return NULL;
}

Quorum__Command *
etcd_dir_next(EtcdDir *dir, const char **wrong)
{
	OpenDir    *self = (OpenDir *) dir;
	Quorum__Command *command = palloc(sizeof(*command));
	Quorum__ImportRequest *request = palloc(sizeof(*request));
	Quorum__CopyChunk chunk;
	uint32		len;

	*wrong = next_chunk(self, &chunk);
	if (*wrong != NULL)
		return NULL;
	quorum__import_request__init(request);
	request->copy = self->import;
	request->number = chunk.number;
	request->items.data = (uint8_t *) copy_pack(&chunk, &len);
	request->items.len = len;
	request->last = chunk.trailer != NULL;
	if (chunk.header != NULL)
		request->planned_revision = dir->revision;
	quorum__command__init(command);
	command->internal = true;
	command->op_case = QUORUM__COMMAND__OP_IMPORT;
	command->import = request;
	return command;
}

void
etcd_dir_close(EtcdDir *dir)
{
	MemoryContextDelete(((OpenDir *) dir)->context);
}
