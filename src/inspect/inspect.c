/*-------------------------------------------------------------------------
 *
 * inspect.c
 *	  The program pg_quorum_inspect, which reads a backup for the command.
 *
 * Its first argument is an action, and its standard input is the backup.  README.md
 * describes the actions and their output.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/inspect/inspect.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <grp.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/load.h"
#include "backup/schema.h"
#include "inspect/changes.h"
#include "inspect/rows.h"
#include "inspect/runtime.h"
#include "inspect/summary.h"
#include "store/copy/copy.h"
#include "util/bytes.h"

/* The progress is printed after so many bytes. */
#define PROGRESS_BYTES		(4 * 1024 * 1024)

/* The user and the group that own nothing */
#define NOBODY				65534

static uint64 file_size;

/* The second argument, which only the action "changes" has */
static const char *prefix_argument;

/* Count bytes that have been read.  A check can read some of them twice. */
static void
note_progress(size_t len)
{
	static uint64 done;

	/* the rows of "changes" go to COPY, which takes no other lines */
	if (prefix_argument == NULL &&
		done / PROGRESS_BYTES != (done + len) / PROGRESS_BYTES)
	{
		printf("progress\t%llu\n", (unsigned long long) done + len);
		fflush(stdout);
	}
	done += len;
}

/* BoltInput for the standard input */
static void
read_input(uint64 offset, void *bytes, size_t len, void *arg)
{
	/* a short read does not set errno */
	errno = EIO;
	if (pread(STDIN_FILENO, bytes, len, (off_t) offset) != (ssize_t) len)
		quit_unreadable();
	note_progress(len);
}

static bool
begins_like(bool (*recognizes) (const void *bytes, size_t len))
{
	uint8		head[Max(LOAD_HEAD_BYTES, ROWS_HEAD_BYTES)];
	size_t		len = Min(file_size, sizeof(head));

	read_input(0, head, len, NULL);
	return recognizes(head, len);
}

static void
print_kind(void)
{
	const char *kind = "other";
	ProtobufCBinaryData row;

	if (begins_like(load_recognizes))
		kind = "snapshot";
	else if (begins_like(rows_recognize))
		kind = rows_next(&row) && load_recognizes(row.data, row.len) ?
			"pieces" : "copy";
	printf("kind\t%s\n", kind);
}

static void
require_snapshot(void)
{
	/* a file without a whole beginning is taken for one that is cut short */
	if (file_size >= LOAD_HEAD_BYTES && !begins_like(load_recognizes))
		quit(EXIT_DAMAGED,
			 "is not a snapshot of etcd, nor a copy of quorum.export()");
}

static Load *
open_snapshot(void)
{
	const char *wrong;
	Load	   *load;

	require_snapshot();
	load = load_open_snapshot(file_size, read_input, NULL, &wrong);
	quit_if_damaged(wrong);
	return load;
}

static void
describe_snapshot(void)
{
	summarize_snapshot(open_snapshot(), true);
}

static void
check_snapshot(bool counts_keys)
{
	const char *wrong;

	require_snapshot();
	wrong = load_check_digest(file_size, read_input, NULL);
	if (wrong == load_incomplete)
		quit(EXIT_DAMAGED, "is not a complete snapshot: it has %llu bytes",
			 (unsigned long long) file_size);
	quit_if_damaged(wrong);
	printf("has_digest\t%d\n", file_size % SNAPSHOT_BLOCK_BYTES != 0);
	summarize_snapshot(open_snapshot(), counts_keys);
}

/* Check and print the next row of a copy */
static void
accept_row(CopyState *state, uint8 *digest, ProtobufCBinaryData row)
{
	MemoryContext old = MemoryContextSwitchTo(chunk_context);
	unsigned long long number = state->next + 1;
	Quorum__CopyChunk chunk;
	const char *wrong = load_unpack_chunk(row, &chunk);

	if (wrong == NULL)
		wrong = copy_admit(state, &chunk);
	if (wrong == NULL && chunk.trailer != NULL &&
		!bytes_same(chunk.trailer->digest,
					bytes_of(digest, PG_SHA256_DIGEST_LENGTH)))
		wrong = "Its digest does not match its contents.";
	if (wrong != NULL && rows_may_be_cut())
		rows_quit_incomplete();
	if (wrong != NULL)
		quit_if_damaged(psprintf("At row %llu: %s", number, wrong));

	copy_digest(digest, (const char *) row.data, row.len);
	(void) summarize_chunk(&chunk);
	MemoryContextSwitchTo(old);
	reset_chunk_context();
}

static void
check_copy(void)
{
	CopyState	state = {0};
	uint8		digest[PG_SHA256_DIGEST_LENGTH] = {0};
	ProtobufCBinaryData row;
	off_t		position = 0;

	while (rows_next(&row))
	{
		accept_row(&state, digest, row);
		note_progress(ftello(stdin) - position);
		position = ftello(stdin);
	}
	if (!state.complete)
		rows_quit_incomplete();
	printf("has_digest\t1\n");
}

static void
check_backup(void)
{
	if (begins_like(rows_recognize))
		check_copy();
	else
		check_snapshot(true);
}

static void
verify_backup(void)
{
	if (begins_like(rows_recognize))
		check_copy();
	else
		check_snapshot(false);
}

static void
print_changes(void)
{
	ProtobufCBinaryData prefix = bytes_of_string(prefix_argument);

	if (begins_like(rows_recognize))
		changes_of_copy(prefix);
	else
		changes_of_snapshot(open_snapshot(), prefix);
}

/* A store is described whatever an import would think of its contents. */
static void
describe_first_rows(void)
{
	ProtobufCBinaryData row;
	bool		is_complete = false;

	while (rows_next(&row))
	{
		Quorum__CopyChunk chunk;

		quit_if_damaged(load_unpack_chunk(row, &chunk));
		is_complete = !summarize_chunk(&chunk);
	}
	printf("is_complete\t%d\n", is_complete);
}

static void
print_position(void)
{
	const char *wrong;
	Load	   *load = load_open(file_size, read_input, NULL, &wrong);
	Label		label;

	quit_if_damaged(wrong);
	printf("index\t%llu\n",
		   (unsigned long long) load_number(load, BUCKET_META, KEY_INDEX));
	if (load_label(load, &label))
		printf("label\t%016llx%016llx%016llx%016llx\n",
			   (unsigned long long) label.cluster_id,
			   (unsigned long long) label.index,
			   (unsigned long long) label.revision,
			   (unsigned long long) label.keys);
	quit_if_damaged(bolt_reader_wrong(load_reader(load)));
}

static void
write_bytes(void)
{
	ProtobufCBinaryData row;

	while (rows_next(&row))
		fwrite(row.data, 1, row.len, stdout);
}

static void
write_text(void)
{
	ProtobufCBinaryData row;

	while (rows_next(&row))
	{
		rows_print_bytea(row);
		putchar('\n');
	}
}

static const struct
{
	const char *name;
	void		(*run) (void);
	bool		takes_prefix;
}			actions[] = {
	{"kind", print_kind, false},
	{"check", check_backup, false},
	{"verify", verify_backup, false},
	{"changes", print_changes, true},
	{"describe", describe_snapshot, false},
	{"first-rows", describe_first_rows, false},
	{"position", print_position, false},
	{"bytes", write_bytes, false},
	{"text", write_text, false}
};

/*
 * A backup can come from anywhere, so no parser runs as root.  The root of a
 * user namespace may have no other ids, and that of a container no right to
 * change them.  These stay what they are.
 */
static void
give_up_root(void)
{
	if (geteuid() != 0)
		return;
	(void) setgroups(0, NULL);
	if ((setgid(NOBODY) != 0 || setuid(NOBODY) != 0) &&
		errno != EINVAL && errno != EPERM)
		quit(EXIT_TROUBLE, "could not give up root: %s", strerror(errno));
}

int
main(int argc, char **argv)
{
	struct stat st;

	/*
	 * A signal to the process group is for the command, which would take this
	 * program's death for a failure.  The program ends with its output's
	 * pipe.
	 */
	signal(SIGHUP, SIG_IGN);
	signal(SIGINT, SIG_IGN);
	signal(SIGTERM, SIG_IGN);

	give_up_root();
	if (fstat(STDIN_FILENO, &st) != 0 ||
		(S_ISREG(st.st_mode) && lseek(STDIN_FILENO, 0, SEEK_SET) != 0))
		quit_unreadable();
	file_size = S_ISREG(st.st_mode) ? st.st_size : 0;

	for (size_t i = 0; i < lengthof(actions); i++)
	{
		if (argc != 2 + actions[i].takes_prefix ||
			strcmp(argv[1], actions[i].name) != 0)
			continue;
		prefix_argument = argv[2];
		actions[i].run();
		if (fflush(stdout) != 0 || ferror(stdout))
			quit(EXIT_TROUBLE, "could not write: %s", strerror(errno));
		return 0;
	}
	quit(EXIT_TROUBLE,
		 "this program is a part of pg_quorum; to check a backup, run \"pg_quorum restore --check FILE\"");
}
