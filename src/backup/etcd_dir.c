/*-------------------------------------------------------------------------
 *
 * etcd_dir.c
 *	  Reads the data directory of etcd.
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

#include "lib/stringinfo.h"
#include "nodes/value.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "backup/etcd_dir.h"
#include "backup/replay.h"
#include "backup/roster.h"
#include "backup/schema.h"
#include "backup/v2_keys.h"
#include "settings/settings.h"
#include "util/bytes.h"
#include "util/progress.h"
#include "store/command.h"
#include "store/copy/copy.h"

/* The names of segments and .snap files: "%016x-%016x", and a suffix */
#define NAME_DIGITS		16
#define NAME_BYTES		(2 * NAME_DIGITS + 1)

#define OWN_FILES		"/proc/self/fd/"

/* So much of a key is shown, and a trial names so many keys */
#define SHOWN_BYTES		48
#define SHOWN_KEYS		10

/* How often a trial may read a directory that fails in ever new ways */
#define MAX_READS		5

typedef struct OpenDir
{
	EtcdDir		dir;
	MemoryContext context;
	MemoryContextCallback on_delete;
	char	   *database;		/* its path */
	int			fd;				/* of the database; -1: not open */
	Load	   *load;
	uint64		import;
	int64		planned;		/* the revision that the load gives the store */
	CopyState	state;			/* of the load */
	List	   *obstacles;		/* dir.unloadable is the first */
	char	   *v2_keys;		/* what to say of them, or NULL */
	bool		nospace;
	EtcdTrial  *trial;			/* NULL: the load is real */
	List	   *bad_keys;		/* String *: what the trial says of them */
} OpenDir;

/* A name in quotes, for messages in any encoding */
static char *
shown(ProtobufCBinaryData name)
{
	StringInfoData text;

	initStringInfo(&text);
	for (size_t i = 0; i < Min(name.len, SHOWN_BYTES); i++)
		appendStringInfo(&text, name.data[i] >= ' ' && name.data[i] <= '~' ?
						 "%c" : "\\x%02x", name.data[i]);
	return psprintf("\"%s%s\"", text.data, name.len > SHOWN_BYTES ? "..." : "");
}

/*
 * The launcher can lend a file that this user may not open, as a link to an
 * inherited descriptor.  Linux would check the permissions again.
 */
static int
open_file(const char *path)
{
	char		target[MAXPGPATH] = {0};
	char	   *end;

	if (readlink(path, target, sizeof(target) - 1) > 0 &&
		strncmp(target, OWN_FILES, strlen(OWN_FILES)) == 0)
	{
		long		fd = strtol(target + strlen(OWN_FILES), &end, 10);

		if (*end == '\0')
			return fcntl((int) fd, F_DUPFD_CLOEXEC, 0);
	}
	return BasicOpenFile(path, O_RDONLY | O_CLOEXEC);
}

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

	self->fd = open_file(self->database);
	if (self->fd < 0 || fstat(self->fd, &st) != 0)
		return cannot_read(self->database);
	if (self->trial == NULL && flock(self->fd, LOCK_SH | LOCK_NB) != 0)
		return errno != EWOULDBLOCK ? cannot_read(self->database) :
			psprintf("\"%s\" is in use by a running etcd.  Stop it first.",
					 self->database);
	self->dir.size = st.st_size;
	self->load = load_open(st.st_size, read_database, self, &wrong);
	if (wrong != NULL)
		return damaged(self->database, wrong);
	if (self->trial != NULL)
		bolt_reader_follow(load_reader(self->load));
	return NULL;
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

/* Read a whole file into palloc'd memory.  Returns NULL, or what is wrong. */
static const char *
read_file(const char *path, ProtobufCBinaryData *bytes)
{
	int			fd = open_file(path);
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

static char *
describe_v2_keys(const char *example)
{
	if (example == NULL)
		return NULL;
	return psprintf("Clients have written keys with the v2 API, such as %s.  pg_quorum does not serve that API, and does not take them over.%s",
					shown(bytes_of_string(example)),
					!setting_etcd_enable_v2 ? "" :
					"  Move these clients to the v3 API (Patroni: \"etcd3\" in place of \"etcd\"), then turn pg_quorum.etcd_enable_v2 off.");
}

/*
 * etcd keeps the label for ever, but its first election ends the first term.
 * The label's index is always outdated here.
 */
static bool
is_own_backup(OpenDir *self)
{
	Label		label;

	(void) load_label(self->load, &label);
	return label.cluster_id != 0 && label.revision == self->dir.revision &&
		self->dir.last_term <= 1;
}

/*
 * Read the database, the snapshot and the WAL.  Returns NULL, or what is
 * wrong.
 */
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
	dir->is_own_backup = is_own_backup(self);
	self->obstacles = replay_wal(self->load, wal, &self->nospace);
	dir->unloadable = self->obstacles != NIL ? linitial(self->obstacles) : NULL;
	self->v2_keys = describe_v2_keys(v2_keys_find(snapshot, wal));
	dir->nrequests = load_count_requests(self->load);
	wrong = roster_read(snapshot, wal, load_reader(self->load), &dir->members);
	return wrong != NULL ? damaged(psprintf("%s/member", path), wrong) : NULL;
}

static OpenDir *
open_directory(const char *path, EtcdTrial *trial, const char **wrong)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum etcd directory",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	OpenDir    *self = palloc0(sizeof(OpenDir));

	self->context = context;
	self->database = psprintf("%s/member/snap/db", path);
	self->fd = -1;
	self->trial = trial;
	self->on_delete.func = close_database;
	self->on_delete.arg = self;
	MemoryContextRegisterResetCallback(context, &self->on_delete);
	*wrong = read_directory(self, path);
	MemoryContextSwitchTo(old_context);
	if (*wrong == NULL)
		return self;
	*wrong = pstrdup(*wrong);
	MemoryContextDelete(context);
	return NULL;
}

/* Keys that etcd has not served either are no reason to refuse. */
EtcdDir *
etcd_dir_open(const char *path, const char **wrong)
{
	OpenDir    *self = open_directory(path, NULL, wrong);

	if (self == NULL)
		return NULL;
	if (self->v2_keys != NULL && setting_etcd_enable_v2)
	{
		*wrong = pstrdup(self->v2_keys);
		etcd_dir_close(&self->dir);
		return NULL;
	}
	if (self->v2_keys != NULL)
		ereport(WARNING,
				(errmsg("keys of the v2 API stay behind in the files of etcd"),
				 errdetail_internal("%s", self->v2_keys)));
	return &self->dir;
}

void
etcd_dir_begin(EtcdDir *dir, uint64 import, int64 revision)
{
	OpenDir    *self = (OpenDir *) dir;

	(void) load_start(self->load);
	memset(&self->state, 0, sizeof(self->state));
	self->import = import;
	self->planned = revision;
	dir->keys = 0;
}

static void
note_bad_key(OpenDir *self, const Quorum__CopyKey *key, const char *wrong)
{
	String	   *text = makeString(psprintf("\"%s\" cannot be loaded.  %s  The key is %s.",
										   self->database, wrong,
										   shown(key->key)));
	MemoryContext old_context = MemoryContextSwitchTo(self->context);

	if (list_length(self->bad_keys) <= SHOWN_KEYS &&
		!list_member(self->bad_keys, text))
		self->bad_keys = lappend(self->bad_keys,
								 makeString(pstrdup(strVal(text))));
	MemoryContextSwitchTo(old_context);
}

/*
 * A trial goes on without the keys that are refused, and without those that
 * etcd has written since the header was read.
 */
static void
sift_keys(OpenDir *self, Quorum__CopyChunk *chunk)
{
	CopyState	state = self->state;
	size_t		kept = 0;

	for (size_t i = 0; i < chunk->n_keys; i++)
	{
		Quorum__CopyKey *key = chunk->keys[i];
		Quorum__CopyChunk single = QUORUM__COPY_CHUNK__INIT;
		const char *wrong;

		if (key->mod_revision > state.revision)
			break;
		single.keys = &key;
		single.n_keys = 1;
		copy_number(&state, self->import, &single);
		wrong = copy_admit(&state, &single);
		if (wrong != NULL)
			note_bad_key(self, key, wrong);
		else
			chunk->keys[kept++] = key;
		self->trial->key_bytes += key->key.len;
		self->trial->value_bytes += key->value.len;
	}
	chunk->n_keys = kept;
}

/* Read, number and check the next chunk */
static const char *
next_chunk(OpenDir *self, Quorum__CopyChunk *chunk)
{
	const char *wrong = load_next(self->load, chunk);

	if (wrong != NULL)
		return damaged(self->database, wrong);
	if (self->trial != NULL)
		sift_keys(self, chunk);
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
		request->planned_revision = self->planned;
	quorum__command__init(command);
	command->internal = true;
	command->author = "(restore)";
	command->op_case = QUORUM__COMMAND__OP_IMPORT;
	command->import = request;
	return command;
}

void
etcd_dir_close(EtcdDir *dir)
{
	MemoryContextDelete(((OpenDir *) dir)->context);
}

/* ---------- trials ---------- */

/* A file that etcd is just writing can look damaged, but not twice alike. */
static OpenDir *
open_for_trial(const char *path, EtcdTrial *trial)
{
	const char *wrong = "";

	for (int i = 0; i < MAX_READS; i++)
	{
		const char *before = wrong;
		OpenDir    *self = open_directory(path, trial, &wrong);

		if (self != NULL)
			return self;
		if (strcmp(wrong, before) == 0)
			break;
	}
	trial->problems = list_make1(pstrdup(wrong));
	return NULL;
}

/* Returns why the load would end early, or NULL */
static const char *
discard_commands(EtcdDir *dir)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum etcd trial",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	const Quorum__Command *command;
	const char *wrong;

	etcd_dir_begin(dir, 1, dir->revision);
	do
	{
		MemoryContextReset(context);
		command = etcd_dir_next(dir, &wrong);
		if (command != NULL && store_validate(command, 0, 0) != STORE_OK)
			wrong = "A value in it is too large.  Delete it, and compact the history.";
	} while (wrong == NULL && !command->import->last);
	MemoryContextSwitchTo(old_context);
	return wrong;
}

static const char *
read_version(BoltReader *reader)
{
	BoltItem	item;

	bolt_reader_bucket(reader, BUCKET_CLUSTER);
	while (bolt_reader_next(reader, &item))
	{
		if (bytes_are(item.key, item.key_len, KEY_CLUSTER_VERSION))
			return pnstrdup((const char *) item.value, item.value_len);
	}
	return NULL;
}

static void
add(List **texts, const char *text)
{
	if (text != NULL)
		*texts = lappend(*texts, pstrdup(text));
}

EtcdTrial
etcd_dir_try(const char *path)
{
	EtcdTrial  *trial = palloc0(sizeof(EtcdTrial));
	OpenDir    *self = open_for_trial(path, trial);
	ListCell   *cell;

	if (self == NULL)
		return *trial;
	trial->dir = &self->dir;
	trial->problems = list_copy(self->obstacles);
	add(setting_etcd_enable_v2 ? &trial->problems : &trial->warnings,
		self->v2_keys);
	add(&trial->problems, discard_commands(&self->dir));
	foreach(cell, self->bad_keys)
		add(&trial->problems, foreach_current_index(cell) < SHOWN_KEYS ?
			strVal(lfirst(cell)) : "Further keys cannot be loaded.");
	foreach(cell, load_users_without_password(self->load))
		add(&trial->warnings,
			psprintf("User %s will need a new password.  Or set it again now, while etcd has a --bcrypt-cost of at most 12.",
					 shown(bytes_of_string(lfirst(cell)))));
	if (self->nospace)
		add(&trial->warnings,
			"etcd has the alarm NOSPACE, which ends with the takeover.");
	trial->version = read_version(load_reader(self->load));
	return *trial;
}
