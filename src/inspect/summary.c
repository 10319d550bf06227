/*-------------------------------------------------------------------------
 *
 * summary.c
 *	  Prints what a backup contains.
 *
 * The summary is made of the chunks that an import would get, so it is the same
 * for a snapshot file, an export and a member's store with the same contents.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/inspect/summary.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <search.h>

#include "authpb.pb-c.h"
#include "backup/schema.h"
#include "inspect/runtime.h"
#include "inspect/summary.h"
#include "util/bytes.h"
#include "util/pbmem.h"

/* The keys that exist after the changes so far */
typedef struct LiveKeys
{
	void	   *tree;			/* of tsearch(), with ProtobufCBinaryData * */
	uint64		count;
} LiveKeys;

static void
print_number(const char *word, uint64 number)
{
	printf("%s\t%llu\n", word, (unsigned long long) number);
}

/* Names and values can have any bytes, so their columns are hexadecimal. */
static void
print_column(ProtobufCBinaryData bytes)
{
	putchar('\t');
	for (size_t i = 0; i < bytes.len; i++)
		printf("%02x", bytes.data[i]);
}

static void
print_entry(const char *word, ProtobufCBinaryData name,
			ProtobufCBinaryData value)
{
	fputs(word, stdout);
	print_column(name);
	print_column(value);
	putchar('\n');
}

static void
print_user(const Quorum__CopyAuth *auth)
{
	Authpb__User *user = (Authpb__User *)
		pb_unpack(&authpb__user__descriptor, auth->value.data, auth->value.len);

	if (user == NULL)
		quit(EXIT_DAMAGED, "is damaged: a user in it is not valid");
	fputs("users", stdout);
	print_column(auth->name);
	print_column(user->password);
	for (size_t i = 0; i < user->n_roles; i++)
		print_column(bytes_of_string(user->roles[i]));
	putchar('\n');
	if (user->options != NULL && user->options->no_password)
		print_entry("certified", auth->name, bytes_of_string("1"));
}

bool
summarize_chunk(const Quorum__CopyChunk *chunk)
{
	const Quorum__CopyHeader *header = chunk->header;

	if (header != NULL)
	{
		print_number("revision", header->revision);
		print_number("auth", header->auth_enabled);
		if (header->cluster_id != 0)
			printf("cluster\t%016llx\n",
				   (unsigned long long) header->cluster_id);
		if (!header->history)
			print_number("keys", header->keys);
	}
	for (size_t i = 0; i < chunk->n_auth; i++)
	{
		const Quorum__CopyAuth *auth = chunk->auth[i];

		if (auth->kind == QUORUM__COPY_AUTH__KIND__USER)
			print_user(auth);
		else if (auth->kind == QUORUM__COPY_AUTH__KIND__ROLE)
			print_entry("roles", auth->name, auth->value);
		else if (auth->kind == QUORUM__COPY_AUTH__KIND__USER_MAP)
			print_entry("mapped", auth->name, auth->value);
	}
	return header != NULL || chunk->n_auth > 0;
}

static int
compare_keys(const void *a, const void *b)
{
	return bytes_order(*(const ProtobufCBinaryData *) a,
					   *(const ProtobufCBinaryData *) b);
}

static void
note_change(LiveKeys *live, const Quorum__CopyKey *change)
{
	void	  **node = tfind(&change->key, &live->tree, compare_keys);
	ProtobufCBinaryData *key;

	if (change->deleted && node != NULL)
	{
		key = *node;
		(void) tdelete(key, &live->tree, compare_keys);
		free(key);
		live->count--;
	}
	else if (!change->deleted && node == NULL)
	{
		key = malloc(sizeof(*key) + change->key.len);
		if (key == NULL)
			quit(EXIT_TROUBLE, "out of memory");
		*key = bytes_of(memcpy(key + 1, change->key.data, change->key.len),
						change->key.len);
		if (tsearch(key, &live->tree, compare_keys) == NULL)
			quit(EXIT_TROUBLE, "out of memory");
		live->count++;
	}
}

/*
 * Print the chunks up to the last role or user.  With "live", also follow the
 * whole history there.
 */
static void
summarize_chunks(Load *load, LiveKeys *live)
{
	MemoryContext old = MemoryContextSwitchTo(chunk_context);
	bool		goes_on = true;

	while (goes_on)
	{
		Quorum__CopyChunk chunk;

		quit_if_damaged(load_next(load, &chunk));
		goes_on = summarize_chunk(&chunk) ||
			(live != NULL && chunk.trailer == NULL);
		for (size_t i = 0; live != NULL && i < chunk.n_keys; i++)
			note_change(live, chunk.keys[i]);
		reset_chunk_context();
	}
	MemoryContextSwitchTo(old);
}

static void
print_logins(Load *load)
{
	static const char *const names[] = {
		[QUORUM__LOGIN__PRIVILEGES__READER] = "reader",
		[QUORUM__LOGIN__PRIVILEGES__WRITER] = "writer",
		[QUORUM__LOGIN__PRIVILEGES__ADMIN] = "admin"
	};
	List	   *commands;
	bool		with_logins;
	ListCell   *cell;

	quit_if_damaged(load_commands(load, &commands, &with_logins));
	foreach(cell, commands)
	{
		const Quorum__Command *command = lfirst(cell);
		size_t		privileges;

		if (command->op_case != QUORUM__COMMAND__OP_LOGIN)
			continue;
		/* a login that was dropped has none */
		privileges = command->login->privileges;
		if (privileges < lengthof(names) && names[privileges] != NULL)
			print_entry("logins", bytes_of_string(command->login->name),
						bytes_of_string(names[privileges]));
	}
}

/* An import does not read this bucket, so damage in it refuses no file. */
static void
print_members(BoltReader *reader)
{
	BoltItem	item;

	bolt_reader_bucket(reader, BUCKET_MEMBERS);
	while (bolt_reader_next(reader, &item))
		print_entry("members", bytes_of(item.key, item.key_len),
					bytes_of(item.value, item.value_len));
}

static void
summarize_database(Load *load, bool counts_keys)
{
	Label		label;
	int64		revision;

	quit_if_damaged(load_revision(load, &revision));
	print_number("index", load_number(load, BUCKET_META, KEY_INDEX));
	print_logins(load);
	if (load_label(load, &label) && label.revision == revision)
	{
		printf("cluster\t%016llx\n", (unsigned long long) label.cluster_id);
		print_number("keys", label.keys);
		summarize_chunks(load, NULL);
	}
	else if (!counts_keys)
		summarize_chunks(load, NULL);
	else
	{
		LiveKeys	live = {0};

		summarize_chunks(load, &live);
		print_number("keys", live.count);
	}
	print_members(load_reader(load));
}

void
summarize_snapshot(Load *load, bool counts_keys)
{
	if (load_reader(load) != NULL)
		summarize_database(load, counts_keys);
	else
		summarize_chunks(load, NULL);
}
