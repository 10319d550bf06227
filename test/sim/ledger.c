/*-------------------------------------------------------------------------
 *
 * ledger.c
 *	  What each cluster has applied, by log index.
 *
 * Imports and recoveries leave no single history of revisions.  So their runs
 * have this oracle instead of history.c.  The first member to apply an entry
 * defines its outcome, and the whole store after it, for all of its cluster.  A
 * plain model of some keys and of the users tells whether that one was right.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/ledger.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/memutils.h"

#include "disk.h"
#include "ledger.h"
#include "store/copy/copy.h"
#include "store/named_watches.h"
#include "store/policy.h"
#include "store/provenance/reader.h"
#include "store/read/count.h"
#include "store/read/meta.h"
#include "store/read/read.h"
#include "util/pbmem.h"

#define MAX_PUTS		20000

typedef struct Model
{
	int			values[LEDGER_KEYS];	/* 0: no such key */
	uint32		users;			/* a bit for the first letter of each */
	uint32		auth_enabled;
} Model;

typedef struct Entry
{
	uint64		term;			/* 0 for a configuration */
	StoreError	error;
	Model		model;			/* after it */
	Model		imported;		/* from the chunks so far */
	bool		keys_only;		/* of these */
	uint64		digest;			/* of the store; 0: nobody has paused here */
	uint64		logins_digest;
	uint64		watches_digest;
} Entry;

/* What a recovered cluster owes to the one that it came from */
typedef struct Debt
{
	struct Cluster *parent;
	uint64		index;			/* its entries up to here */
	int64		revision;		/* the least one for new commands */
} Debt;

typedef struct Cluster
{
	uint64		id;
	struct Cluster *parent;
	List	   *entries;		/* by index */
	uint64		term;			/* of the last of them */
	Debt		debt;
} Cluster;

/* An entry that has carried out a put */
typedef struct Execution
{
	Cluster    *cluster;
	uint64		index;
	uint64		term;
	bool		inherited;		/* the founder had it before the recovery */
} Execution;

typedef struct Put
{
	List	   *executions;
	bool		refused;
} Put;

/* What was last seen of a server */
typedef struct Seen
{
	Cluster    *cluster;		/* whose data it has */
	uint64		index;
	uint64		nonce;			/* of its worker */
	Debt		debt;
} Seen;

static List *clusters;
static Seen seen[SIM_MAX_SERVERS];
static Put	puts_by_value[MAX_PUTS];

/* ---------- the model ---------- */

static uint32
bit_of(const void *name)
{
	return 1U << *(const uint8 *) name % 32;
}

/* Returns the value; 0 if the model does not follow this key */
static int
model_put(Model *model, ProtobufCBinaryData key, ProtobufCBinaryData value)
{
	if (key.data[0] != 'm')
		return 0;
	memcpy(&model->values[key.data[1] - '0'], value.data, sizeof(int));
	return model->values[key.data[1] - '0'];
}

static void
model_read(Model *model, const Quorum__CopyChunk *chunk)
{
	if (chunk->header != NULL)
		*model = (Model) {.auth_enabled = chunk->header->auth_enabled};
	for (size_t i = 0; i < chunk->n_auth; i++)
		if (chunk->auth[i]->kind == QUORUM__COPY_AUTH__KIND__USER)
			model->users |= bit_of(chunk->auth[i]->name.data);
	for (size_t i = 0; i < chunk->n_keys; i++)
		(void) model_put(model, chunk->keys[i]->key, chunk->keys[i]->value);
}

static uint64
length_of(const Cluster *cluster)
{
	return list_length(cluster->entries);
}

static bool
has_discarded(const Cluster *cluster, uint64 index, uint64 term)
{
	if (cluster->term <= term)
		return false;
	return index >= length_of(cluster) ||
		((Entry *) list_nth(cluster->entries, (int) index))->term != term;
}

/*
 * A recovery keeps its founder's whole log, with entries that a later leader of
 * the old cluster has discarded.  That cluster may refuse or repeat their puts.
 */
static bool
is_revived(const Execution *execution)
{
	if (!execution->inherited)
		return false;
	for (Cluster *c = execution->cluster->parent; c != NULL; c = c->parent)
		if (has_discarded(c, execution->index, execution->term))
			return true;
	return false;
}

static bool
is_repetition(const Execution *a, const Execution *b)
{
	if (a->index == b->index)
		return false;
	return a->cluster == b->cluster || (!is_revived(a) && !is_revived(b));
}

static void
note_put(int value, const Execution *execution)
{
	Put		   *put = &puts_by_value[value];
	MemoryContext old;
	ListCell   *cell;

	if (value == 0)
		return;
	sim_check(!put->refused || is_revived(execution),
			  "a write that was refused is done");
	foreach(cell, put->executions)
	{
		const Execution *earlier = lfirst(cell);

		sim_check(!is_repetition(earlier, execution),
				  "the write of entry " UINT64_FORMAT " was done again",
				  earlier->index);
	}
	old = MemoryContextSwitchTo(sim.memory);
	put->executions = lappend(put->executions, palloc(sizeof(Execution)));
	*(Execution *) llast(put->executions) = *execution;
	MemoryContextSwitchTo(old);
}

/* A command has succeeded */
static void
model_apply(Entry *entry, const Execution *execution,
			const Quorum__Command *command)
{
	Model	   *model = &entry->model;

	sim_check(!model->auth_enabled || command->user[0] == '\0' ||
			  (model->users & bit_of(command->user)) != 0,
			  "user \"%s\" is dropped, but not out", command->user);
	switch (command->op_case)
	{
		case QUORUM__COMMAND__OP_PUT:
			note_put(model_put(model, command->put->key, command->put->value),
					 execution);
			break;
		case QUORUM__COMMAND__OP_AUTH_USER_ADD:
			model->users |= bit_of(command->auth_user_add->name);
			break;
		case QUORUM__COMMAND__OP_AUTH_USER_DELETE:
			model->users &= ~bit_of(command->auth_user_delete->name);
			break;
		case QUORUM__COMMAND__OP_AUTH_ENABLE:
			model->auth_enabled = true;
			break;
		case QUORUM__COMMAND__OP_AUTH_DISABLE:
			model->auth_enabled = false;
			break;
		case QUORUM__COMMAND__OP_IMPORT:
			if (command->import->number == 0 && !command->import->discard)
				entry->keys_only = command->import->keys_only;
			if (command->import->last && entry->keys_only)
				memcpy(model->values, entry->imported.values,
					   sizeof(model->values));
			else if (command->import->last)
				*model = entry->imported;
			else if (!command->import->discard)
				model_read(&entry->imported,
						   copy_unpack((char *) command->import->items.data,
									   command->import->items.len));
			break;
		default:
			break;
	}
}

bool
ledger_has_put(int value)
{
	Assert(value < MAX_PUTS);
	return puts_by_value[value].executions != NIL;
}

void
ledger_refuse_put(int value)
{
	ListCell   *cell;

	Assert(value < MAX_PUTS);
	foreach(cell, puts_by_value[value].executions)
		sim_check(is_revived(lfirst(cell)), "a write is said not to be done");
	puts_by_value[value].refused = true;
}

/* ---------- clusters and their entries ---------- */

/* A new entry begins with the model of the one before */
static Entry *
entry_at(Cluster *cluster, uint64 index)
{
	MemoryContext old = MemoryContextSwitchTo(sim.memory);

	while (length_of(cluster) <= index)
	{
		Entry	   *entry = palloc0(sizeof(Entry));

		if (cluster->entries != NIL)
		{
			entry->model = ((Entry *) llast(cluster->entries))->model;
			entry->imported = ((Entry *) llast(cluster->entries))->imported;
			entry->keys_only = ((Entry *) llast(cluster->entries))->keys_only;
		}
		cluster->entries = lappend(cluster->entries, entry);
	}
	MemoryContextSwitchTo(old);
	return list_nth(cluster->entries, (int) index);
}

/* A recovered one begins with the entries that its founder has applied */
static Cluster *
own_cluster(uint64 applied)
{
	Seen	   *own = &seen[sim.server->number];
	MemoryContext old;
	Cluster    *cluster;
	ListCell   *cell;

	foreach(cell, clusters)
		if (((Cluster *) lfirst(cell))->id == worker->meta.cluster_id)
			return own->cluster = lfirst(cell);

	old = MemoryContextSwitchTo(sim.memory);
	cluster = palloc0(sizeof(Cluster));
	cluster->id = worker->meta.cluster_id;
	cluster->parent = own->cluster;
	if (own->cluster != NULL)
	{
		sim_count("clusters recovered");
		cluster->entries = list_truncate(list_copy(own->cluster->entries),
										 (int) applied + 1);
		if (own->debt.parent == own->cluster)
			cluster->debt = own->debt;
	}
	clusters = lappend(clusters, cluster);
	MemoryContextSwitchTo(old);
	return own->cluster = cluster;
}

bool
ledger_descends(uint64 id, uint64 ancestor)
{
	ListCell   *cell;

	foreach(cell, clusters)
	{
		const Cluster *cluster = lfirst(cell);

		for (const Cluster *c = cluster->parent; c != NULL; c = c->parent)
			if ((ancestor == 0 || c->id == ancestor) &&
				(id == 0 || cluster->id == id))
				return true;
	}
	return false;
}

void
ledger_expect_recovery(int64 skip_revisions)
{
	Seen	   *own = &seen[sim.server->number];
	struct raft_status status;

	own->debt = (Debt) {0};
	if (own->cluster == NULL || worker == NULL || worker->raft == NULL ||
		own->cluster->id != worker->meta.cluster_id)
		return;
	raft_status(worker->raft, &status);
	own->debt = (Debt) {own->cluster, 0, skip_revisions};
	/* its whole log is committed, even if it does not know that */
	if (status.last < length_of(own->cluster) &&
		entry_at(own->cluster, status.last)->term == status.last_term)
		own->debt.index = status.last;
}

static void
check_debt(const Debt *debt, uint64 index, uint64 term, int64 revision)
{
	uint64		before = index > debt->index ? 0 :
		entry_at(debt->parent, index)->term;

	sim_check(before == 0 || before == term,
			  "a recovery has lost the committed entry " UINT64_FORMAT, index);
	sim_check(term < worker->meta.term || revision >= debt->revision,
			  "a recovery gives out revision " INT64_FORMAT " again", revision);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): names of the linker */
extern __typeof__(store_apply) __real_store_apply, __wrap_store_apply;
/* NOLINTEND(bugprone-reserved-identifier) */

StoreError
__wrap_store_apply(Store *store, uint64 index, uint64 term,
				   const Quorum__Command *command, bool want_result,
				   Quorum__Result **result)
{
	StoreError	error = __real_store_apply(store, index, term, command,
										   want_result, result);
	bool		done = error == STORE_OK && command != NULL &&
		command->op_case != QUORUM__COMMAND__OP__NOT_SET;
	Cluster    *cluster;
	Entry	   *entry;

	if (!sim.administered)
		return error;
	cluster = own_cluster(index - 1);
	entry = entry_at(cluster, index);
	if (entry->term == 0)
	{
		bool		inherited = index < worker->meta.skip_index;
		Execution	execution = {cluster, index, term, inherited};

		sim_trace("entry " UINT64_FORMAT ": kind %d, error %d", index,
				  command != NULL ? command->op_case : 0, error);
		check_debt(&cluster->debt, index, term,
				   done ? store_meta(store)->revision : PG_INT64_MAX);
		entry->term = term;
		entry->error = error;
		cluster->term = term;
		if (done)
			model_apply(entry, &execution, command);
	}
	sim_check(entry->term == term && entry->error == error,
			  "entry " UINT64_FORMAT " has had another outcome before", index);
	return error;
}

bool
ledger_is_current(void)
{
	const Seen *own = &seen[sim.server->number];

	return own->cluster != NULL && own->index + 1 == length_of(own->cluster);
}

/* ---------- looking at a store ---------- */

List *
ledger_export(void)
{
	StoreExport *copy = store_export_begin(SIM_TREE, 1, "");
	List	   *chunks = NIL;
	char	   *bytes;
	uint32		len;

	Assert(sim.checking);
	while ((bytes = store_export_next(copy, SIM_TREE, &len)) != NULL)
		chunks = lappend(chunks, copy_unpack(bytes, len));
	return chunks;
}

static uint64
digest_add(uint64 digest, const void *message)
{
	size_t		len;
	char	   *bytes = pb_pack(message, &len);

	return hash_bytes_extended((uint8 *) bytes, (int) len, digest) | 1;
}

/* Of the fields in which members may not differ */
static uint64
digest_meta(const Quorum__StoreMeta *meta)
{
	Quorum__StoreMeta same = QUORUM__STORE_META__INIT;

	same.format = meta->format;
	same.compacted_revision = meta->compacted_revision;
	same.auth_revision = meta->auth_revision;
	same.auth_enabled_at = meta->auth_enabled_at;
	same.n_alarms = meta->n_alarms;
	same.alarms = meta->alarms;
	same.found_token = meta->found_token;
	same.retention = meta->retention;
	same.watches_index = meta->watches_index;
	return digest_add(0, &same);
}

static void
compare_digest(uint64 *first, uint64 digest, const char *what)
{
	sim_check(*first == 0 || *first == digest,
			  "members have different %s after entry " UINT64_FORMAT, what,
			  worker->applied);
	*first = digest;
}

static void
check_tallies(void)
{
	StoreView	view;
	int64		before;
	int64		after;
	Bound		middle = bytes_of_string("b0150");

	read_view(&view, SIM_TREE);
	before = count_keys(&view, view.latest, BOUND_FIRST, middle);
	after = count_keys(&view, view.latest, middle, BOUND_END);
	if (before < 0 || after < 0)
		return;
	sim_check(before + after == store_read_meta(SIM_TREE)->live_keys,
			  "the tallies are wrong after entry " UINT64_FORMAT,
			  worker->applied);
	sim_count("counts by tallies");
}

/* Members sweep at different times, but none the record of a version that it has */
static uint64
digest_record(uint64 digest, ProvenanceReader *reader, int64 revision,
			  ProvenanceOf of)
{
	const Provenance *record = provenance_find(reader, SIM_TREE, revision, of);

	if (record == NULL)
		return digest;
	return hash_bytes_extended(record->author.data, (int) record->author.len,
							   digest + record->time) | 1;
}

static void
compare_store(Entry *entry)
{
	const Quorum__StoreMeta *meta = store_read_meta(SIM_TREE);
	ProvenanceReader *reader = provenance_begin(meta);
	uint64		digest = digest_record(digest_meta(meta), reader, meta->revision,
									   PROVENANCE_OF_CHANGE);
	Model		model = {0};
	ListCell   *cell;

	foreach(cell, ledger_export())
	{
		Quorum__CopyChunk *chunk = lfirst(cell);

		model_read(&model, chunk);
		chunk->copy = chunk->number = 0;
		if (chunk->trailer == NULL && chunk->n_provenance == 0)
			digest = digest_add(digest, chunk);
		for (size_t i = 0; i < chunk->n_keys; i++)
			digest = digest_record(digest, reader, chunk->keys[i]->mod_revision,
								   PROVENANCE_OF_VALUE);
	}
	sim_check(memcmp(&model, &entry->model, sizeof(model)) == 0,
			  "the store differs from the model after entry " UINT64_FORMAT,
			  worker->applied);
	check_tallies();
	compare_digest(&entry->digest, digest, "contents");

	/* the rest has no versions, so a crash or a snapshot can bring later ones */
	if (!ledger_is_current())
		return;
	foreach(cell, policy_read_logins(SIM_TREE))
		digest = digest_add(digest, lfirst(cell));
	compare_digest(&entry->logins_digest, digest, "logins");
	foreach(cell, named_watches_read(SIM_TREE))
		digest = digest_add(digest, lfirst(cell));
	compare_digest(&entry->watches_digest, digest, "named watches");
}

void
ledger_look(void)
{
	Seen	   *own = &seen[sim.server->number];
	MemoryContext old;

	if (!sim.administered || worker->applying || worker->applied == 0 ||
		worker->meta.keeps_store ||
		(own->index == worker->applied && own->nonce == worker->nonce))
		return;
	own->index = worker->applied;
	own->nonce = worker->nonce;
	old = MemoryContextSwitchTo(AllocSetContextCreate(sim.memory, "ledger",
													  ALLOCSET_DEFAULT_SIZES));
	compare_store(entry_at(own_cluster(own->index), own->index));
	MemoryContextDelete(MemoryContextSwitchTo(old));
	sim_count("stores compared");
}
