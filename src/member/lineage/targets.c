/*-------------------------------------------------------------------------
 *
 * targets.c
 *	  The addresses at which this member looks for related clusters.
 *
 * A recovery founds a new cluster from the data of an old one, its "ancestor".
 * Members of both may still run.  search.c sends inquiries to the targets, and
 * README.md says which addresses become targets.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/targets.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "address/address.h"
#include "member/lineage/ancestry.h"
#include "member/lineage/targets.h"
#include "member/state/initial.h"
#include "store/read/meta.h"

static bool
is_same_address(const char *a, const char *b)
{
	return strcmp(a, b) == 0 || address_equals(a, b);
}

Target *
targets_find(const char *address)
{
	ListCell   *lc;

	foreach(lc, worker->search->targets)
	{
		Target	   *target = lfirst(lc);

		if (is_same_address(target->address, address))
			return target;
	}
	return NULL;
}

void
targets_add(const char *name, const char *address, bool of_former_member)
{
	Target	   *target;

	if (address[0] == '\0')
		return;
	target = targets_find(address);
	if (target == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(worker->context);

		target = palloc0(sizeof(Target));
		strlcpy(target->name, name, sizeof(target->name));
		target->address = pstrdup(address);
		worker->search->targets = lappend(worker->search->targets, target);
		MemoryContextSwitchTo(old);
	}
	if (of_former_member)
		target->of_former_member = true;
}

Peer *
target_peer(const Target *target)
{
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (!peer->awaited && is_same_address(peer->conninfo, target->address))
			return peer;
	}
	return NULL;
}

/* members is a list of Quorum__Member * */
static void
add_former_members(List *members)
{
	ListCell   *lc;

	foreach(lc, initial_use_configured(members))
	{
		const Quorum__Member *member = lfirst(lc);

		targets_add(member->name, member->conninfo, true);
	}
}

/* Once is enough: the lineage changes only when the worker starts over */
static void
read_lineage(void)
{
	Search	   *search = worker->search;
	const Quorum__Lineage *record;
	MemoryContext old;

	Assert(search->lineage == NIL);

	/* the cluster's secret has been applied, but not written yet */
	if (ancestry_own(worker->tree_rel) == NULL)
		return;

	search->began_at = clock_now();
	old = MemoryContextSwitchTo(worker->context);
	record = ancestry_read(worker->tree_rel);
	search->lineage = list_make1(ancestry_own(worker->tree_rel));
	for (size_t i = 0; i < record->n_ancestors; i++)
		search->lineage = lappend(search->lineage, record->ancestors[i]);
	MemoryContextSwitchTo(old);

	for (size_t i = 0; i < record->n_ancestors; i++)
	{
		Quorum__Ancestor *ancestor = record->ancestors[i];

		/* it may have learned that only after the record was written */
		if (worker->meta.was_copy)
			ancestor->copied = true;
		for (size_t j = 0; j < ancestor->n_members; j++)
			add_former_members(list_make1(ancestor->members[j]));
	}

	/* a member that has stopped has no links to its peers */
	if (worker->cause == CAUSE_SUPERSEDED)
		add_former_members(store_read_members(worker->tree_rel));
}

bool
targets_prepare(void)
{
	if (worker->cluster_uid == 0)
		return false;

	/* a superseded member goes on, so that it can tell which cluster to join */
	if (worker->phase != PHASE_RUNNING && worker->cause != CAUSE_SUPERSEDED)
		return false;
	if (worker->search->lineage == NIL)
		read_lineage();
	return worker->search->lineage != NIL;
}
