/*-------------------------------------------------------------------------
 *
 * recorder.c
 *	  Records the time and the author of each revision, in the writer.
 *
 * The newest records are in the meta, which each batch writes anyway.  So only
 * one revision in some dozens costs a further page.
 *
 * Where a block ends depends only on the entries, so applying them again writes
 * the same items.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/provenance/recorder.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/provenance/block.h"
#include "store/provenance/recorder.h"

/* The author of a command that a member has made by itself */
#define AUTHOR_MEMBER			"(pg_quorum)"

typedef struct FullBlock
{
	int64		end;
	ProtobufCBinaryData bytes;
} FullBlock;

struct Recorder
{
	ProvenanceBlock open;
	ProvenanceBlock imported;
	MemoryContext full_context;
	List	   *full;			/* of FullBlock *; not written yet */

	/* the current entry */
	const Quorum__Command *command; /* NULL: it has no time */
	int64		began_at;		/* the revision before it */
	bool		is_anonymous;	/* its revisions were made in another cluster */
	bool		ends_history;	/* so its time need not follow earlier ones */
};

void
recorder_open(Store *store, Relation tree)
{
	Recorder   *recorder = MemoryContextAllocZero(store->context, sizeof(Recorder));
	TreeChange	removal = {.remove = true};
	TreeItem	item;

	recorder->full_context = AllocSetContextCreate(store->context,
												   "quorum provenance",
												   ALLOCSET_SMALL_SIZES);
	if (!block_load(&recorder->open, store->meta->provenance))
		elog(ERROR, "could not decode the times of the latest revisions");
	store->recorder = recorder;

	number_tree_key(&removal.key, SPACE_PROVENANCE, store->meta->revision + 1, 0);
	while (tree_lookup(tree, TREE_MAIN, &removal.key, false, &item) &&
		   item.key.space == SPACE_PROVENANCE)
	{
		removal.key.major = item.key.major;
		tree_apply(tree, TREE_MAIN, &removal, 1, NULL, 0);
	}
}

static void
close_block(Recorder *recorder, int64 end)
{
	MemoryContext old = MemoryContextSwitchTo(recorder->full_context);
	FullBlock  *full = palloc(sizeof(FullBlock));

	full->end = end;
	full->bytes = bytes_copy(recorder->open.bytes, recorder->open.len);
	recorder->full = lappend(recorder->full, full);
	MemoryContextSwitchTo(old);
	block_reset(&recorder->open);
}

static void
add(Store *store, const Provenance *record)
{
	Recorder   *recorder = store->recorder;

	if (!block_add(&recorder->open, record))
	{
		close_block(recorder, record->revision);
		(void) block_add(&recorder->open, record);
	}
	store->meta->provenance = block_bytes(&recorder->open);
}

/* ---------- entries ---------- */

static bool
is_recording(const Store *store)
{
	return store->recorder != NULL && store->recorder->command != NULL &&
		!entry_rules(store->meta)->lacks_provenance;
}

static const char *
author_of(const Quorum__Command *command)
{
	if (command->author[0] != '\0')
		return command->author;
	if (command->user[0] != '\0')
		return command->user;
	return command->role[0] != '\0' ? command->role : AUTHOR_MEMBER;
}

static void
add_of_entry(Store *store, int64 revision, const char *author)
{
	const Recorder *recorder = store->recorder;
	const Provenance *last = block_last(&recorder->open);
	Provenance	record = {revision, recorder->command->time, bytes_of_string(author)};

	if (last != NULL && !recorder->ends_history)
		record.time = Max(record.time, last->time);
	add(store, &record);
}

/* The first record says since when the revision before all others has existed */
static void
add_first(Store *store)
{
	if (store->recorder->open.nrecords == 0)
		add_of_entry(store, store->recorder->began_at, "");
}

void
recorder_begin_entry(Store *store, const Quorum__Command *command)
{
	Recorder   *recorder = store->recorder;

	if (recorder == NULL)
		return;
	recorder->command = command != NULL && command->time != 0 &&
		IS_VALID_TIMESTAMP(command->time) ? command : NULL;
	recorder->began_at = store->meta->revision;
	recorder->is_anonymous = recorder->ends_history = false;
}

void
recorder_end_entry(Store *store)
{
	if (is_recording(store) && !store->meta->awaits_contents)
		add_first(store);
}

void
recorder_note(Store *store, int64 revision)
{
	Recorder   *recorder = store->recorder;

	if (!is_recording(store))
		return;
	if (!recorder->is_anonymous)
	{
		if (!recorder->ends_history)
			add_first(store);
		add_of_entry(store, revision, author_of(recorder->command));
	}
	else if (recorder->open.nrecords == 0 ||
			 block_last(&recorder->open)->revision < revision)
		add_of_entry(store, revision, "");
}

/* ---------- imports ---------- */

void
recorder_begin_import(Store *store, bool keeps_revisions)
{
	Recorder   *recorder = store->recorder;

	/* the copy's history may go back before this empty store was made */
	if (is_recording(store) && store->meta->revision == 1)
	{
		block_reset(&recorder->open);
		recorder->began_at = 0;
	}
	recorder->is_anonymous = keeps_revisions;
	recorder->ends_history = !keeps_revisions;
}

void
recorder_import(Store *store, ProtobufCBinaryData block, int64 shift, int64 until)
{
	Recorder   *recorder = store->recorder;

	if (!is_recording(store) || !block_load(&recorder->imported, block))
		return;
	for (int i = 0; i < recorder->imported.nrecords; i++)
	{
		Provenance	record = recorder->imported.records[i];
		const Provenance *last = block_last(&recorder->open);

		/* the sum could overflow, since a copy can contain anything */
		if (record.revision <= recorder->began_at - shift ||
			record.revision > until - shift)
			continue;
		record.revision += shift;
		/* this restore takes the place of an earlier one */
		if (!recorder->ends_history || last == NULL || last->revision < record.revision)
			add(store, &record);
	}
}

/* ---------- writing ---------- */

void
recorder_write(Store *store, ChangeSlice *slice)
{
	ListCell   *cell;

	foreach(cell, store->recorder->full)
	{
		const FullBlock *full = lfirst(cell);
		TreeChange *change = next_change(slice);

		number_tree_key(&change->key, SPACE_PROVENANCE, full->end, 0);
		change->remove = false;
		change->value = (const char *) full->bytes.data;
		change->value_len = full->bytes.len;
	}
}

void
recorder_written(Store *store)
{
	if (store->recorder->full == NIL)
		return;
	store->recorder->full = NIL;
	MemoryContextReset(store->recorder->full_context);
}
