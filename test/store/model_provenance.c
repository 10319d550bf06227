/*-------------------------------------------------------------------------
 *
 * model_provenance.c
 *	  The times and authors of revisions, in the model: one list of all.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/model_provenance.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "model_int.h"
#include "store/provenance/block.h"

const ModelRecord *
model_record(Model *model, int64 revision, bool last)
{
	const ModelRecord *found = NULL;
	ListCell   *cell;

	foreach(cell, model->records)
	{
		const ModelRecord *record = lfirst(cell);

		if (record->revision == revision && (found == NULL || last))
			found = record;
	}
	return found;
}

static void
add_record(Model *model, int64 revision, int64 time, ProtobufCBinaryData author)
{
	MemoryContext old = MemoryContextSwitchTo(model->context);
	ModelRecord *record = palloc(sizeof(ModelRecord));

	*record = (ModelRecord) {revision, time,
		pnstrdup((char *) author.data, Min(author.len, PROVENANCE_MAX_AUTHOR))};
	model->records = lappend(model->records, record);
	MemoryContextSwitchTo(old);
}

/* No earlier than the record before */
static void
add_next_record(Model *model, int64 revision, int64 time, ProtobufCBinaryData author)
{
	if (model->records != NIL)
		time = Max(time, ((ModelRecord *) llast(model->records))->time);
	add_record(model, revision, time, author);
}

static ProtobufCBinaryData
author_of(const Quorum__Command *command)
{
	const char *names[] = {command->author, command->user, command->role, "(pg_quorum)"};
	int			i = 0;

	while (names[i][0] == '\0')
		i++;
	return bytes_of_string(names[i]);
}

/* Those of the copy's revisions that come after "before" and up to "until" */
static void
add_copied_records(Model *model, int64 before, int64 until, bool only_first)
{
	const ModelImport *import = &model->import;
	int64		shift = model->revision - import->chunks[0]->header->revision;
	ProvenanceBlock block;

	for (int i = 0; i < import->nchunks; i++)
	{
		for (size_t j = 0; j < import->chunks[i]->n_provenance; j++)
		{
			if (!block_load(&block, import->chunks[i]->provenance[j]))
				elog(ERROR, "a copy has a damaged block");
			for (const Provenance *p = block.records; p < block.records + block.nrecords; p++)
			{
				int64		revision = p->revision + shift;

				if (revision > before && revision <= until &&
					!(only_first && model_record(model, revision, false) != NULL))
					add_record(model, revision, p->time, p->author);
			}
		}
	}
}

/* An import is the author of its revision, unless that is the one of the copy */
static void
record_import(Model *model, const Quorum__Command *command, int64 before)
{
	const ModelImport *import = &model->import;
	bool		is_author = import->keys_only ||
		model->revision != import->chunks[0]->header->revision;

	if (before == 1)
		model->records = NIL;
	add_copied_records(model, before == 1 ? 0 : before,
					   model->revision - import->keys_only, is_author);
	if (is_author)
		add_record(model, model->revision, command->time, author_of(command));
	else if (model_record(model, model->revision, false) == NULL)
		add_next_record(model, model->revision, command->time, bytes_of("", 0));
}

void
model_record_command(Model *model, const Quorum__Command *command,
					 const Quorum__Result *result, int64 before, int nchanges)
{
	if (command->time == 0 || model->is_version_3)
		return;
	if (command->op_case == QUORUM__COMMAND__OP_IMPORT && result->changed)
	{
		record_import(model, command, before);
		return;
	}
	if (model->records == NIL)
		add_record(model, before, command->time, bytes_of("", 0));
	for (int i = nchanges; i < model->nchanges; i++)
	{
		if (model->changes[i].sub == 0)
			add_next_record(model, model->changes[i].main, command->time,
							author_of(command));
	}
}
