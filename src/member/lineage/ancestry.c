/*-------------------------------------------------------------------------
 *
 * ancestry.c
 *	  The record of the clusters from which this one was recovered.
 *
 * It has the form of a removed member's record.  So snapshots take it to each
 * later member, also through older releases, and imports leave it alone.  Only
 * the founding writes it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/ancestry.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "address/address.h"
#include "member/lineage/ancestry.h"
#include "member/state/worker_state.h"
#include "member/trust/proof.h"
#include "store/read/meta.h"

#define KEY_PURPOSE				"key for descendants"

Quorum__Lineage *
ancestry_read(Relation tree)
{
	Quorum__Member *record = store_find_member(tree, LINEAGE_RECORD);
	Quorum__Lineage *none;

	if (record != NULL && record->lineage != NULL)
		return record->lineage;
	none = palloc(sizeof(*none));
	quorum__lineage__init(none);
	return none;
}

/* With the secret itself, a descendant could tell members they were removed */
Quorum__Ancestor *
ancestry_own(Relation tree)
{
	const Quorum__StoreMeta *meta = store_read_meta(tree);
	Quorum__Ancestor *own = palloc(sizeof(*own));

	quorum__ancestor__init(own);
	own->uid = proof_uid(meta);
	if (own->uid == 0)
		return NULL;
	own->key = proof_sign(meta->secret, KEY_PURPOSE, strlen(KEY_PURPOSE));
	return own;
}

uint64
ancestry_founder(const Quorum__Ancestor *ancestor)
{
	for (size_t i = 0; i < ancestor->n_members; i++)
		if (ancestor->members[i]->id != 0)
			return ancestor->members[i]->id;
	return 0;
}

void
ancestry_describe(Relation tree, Relative *cluster)
{
	ListCell   *lc;

	cluster->revision = store_read_meta(tree)->revision;
	cluster->recoveries = ancestry_read(tree)->recoveries;
	cluster->voters = 0;
	foreach(lc, store_read_members(tree))
	{
		const Quorum__Member *member = lfirst(lc);

		/* the number must not fall while a voter rejoins */
		cluster->voters += !member->awaited &&
			(!member->is_learner || member->promote);
	}
}

/* Note where the members were.  Only the founder keeps its id. */
static void
note_members(Quorum__Ancestor *old, List *members)
{
	ListCell   *lc;

	old->members = palloc(list_length(members) * sizeof(void *));
	foreach(lc, members)
	{
		const Quorum__Member *member = lfirst(lc);
		Quorum__Member *note = palloc(sizeof(*note));

		quorum__member__init(note);
		note->id = member->id == worker->meta.replaces ? member->id : 0;
		note->name = member->name;
		note->conninfo = address_of(member->conninfo);
		note->configured = member->configured;
		old->members[old->n_members++] = note;
	}
}

/*
 * Which ancestor to forget: the oldest that has left nobody behind, as at each
 * start with pg_quorum.force_new_cluster, or else the oldest.
 */
static size_t
least_needed(const Quorum__Lineage *lineage)
{
	for (size_t i = lineage->n_ancestors; i-- > 0;)
		if (lineage->ancestors[i]->n_members <= 1)
			return i;
	return lineage->n_ancestors - 1;
}

static void
add_ancestor(Quorum__Lineage *lineage, Quorum__Ancestor *latest)
{
	size_t		n = lineage->n_ancestors;
	size_t		forgotten = n < ANCESTORS_MAX ? n : least_needed(lineage);
	Quorum__Ancestor **earlier = lineage->ancestors;

	lineage->ancestors = palloc((n + 1) * sizeof(void *));
	lineage->ancestors[0] = latest;
	lineage->n_ancestors = 1;
	for (size_t i = 0; i < n; i++)
	{
		earlier[i]->copied |= latest->copied;
		if (i != forgotten)
			lineage->ancestors[lineage->n_ancestors++] = earlier[i];
	}
	lineage->recoveries++;
}

/* Has an attempt that a crash has ended recorded the ancestor already? */
static bool
is_recorded(const Quorum__Lineage *lineage, const Quorum__Ancestor *old)
{
	const Quorum__Member *self = store_find_member(worker->tree_rel,
												   worker->meta.member_id);

	return (self != NULL && self->claim == worker->meta.instance) ||
		(lineage->n_ancestors > 0 && lineage->ancestors[0]->uid == old->uid);
}

Quorum__Member *
ancestry_extend(void)
{
	Quorum__Member *record = palloc(sizeof(*record));
	Quorum__Ancestor *old = ancestry_own(worker->tree_rel);

	quorum__member__init(record);
	record->id = LINEAGE_RECORD;
	record->removed = true;

	/* what a removed member does with its data is no concern of the others */
	if (worker->meta.cause == CAUSE_REMOVED)
		return record;
	record->lineage = ancestry_read(worker->tree_rel);
	if (old == NULL || is_recorded(record->lineage, old))
		return record;
	old->cluster_id = worker->meta.former_cluster;
	old->revision = store_read_meta(worker->tree_rel)->revision;
	old->copied = worker->meta.was_copy;
	note_members(old, store_read_members(worker->tree_rel));
	add_ancestor(record->lineage, old);
	return record;
}
