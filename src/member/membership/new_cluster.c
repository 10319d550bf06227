/*-------------------------------------------------------------------------
 *
 * new_cluster.c
 *	  Making a cluster of one member from this member's data.
 *
 * quorum.new_cluster() does so with new ids.  pg_quorum.force_new_cluster keeps
 * the ids, and so does the only member when its data directory was moved.  It
 * takes two steps, so that a crash can come at any time: a request in the log's
 * meta page (MemberMeta.founding), and then the changes of the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/new_cluster.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/ancestry.h"
#include "member/membership/fence.h"
#include "member/membership/identity.h"
#include "member/membership/new_cluster.h"
#include "member/membership/powerloss.h"
#include "member/state/initial.h"
#include "member/world/world.h"
#include "settings/settings.h"
#include "store/read/meta.h"

/*
 * This member's record for its new cluster.  It keeps the address and the
 * client URLs that it had under its old id.
 */
static Quorum__Member *
own_new_record(List *members)
{
	Quorum__Member *self = initial_member(setting_member_name, "");
	const Quorum__Member *old = NULL;
	ListCell   *lc;

	foreach(lc, members)
	{
		const Quorum__Member *member = lfirst(lc);

		/* the old id counts more than the name, which may have been changed */
		if (member->id == worker->meta.replaces)
		{
			old = member;
			break;
		}
		if (old == NULL && strcmp(member->name, setting_member_name) == 0)
			old = member;
	}
	if (old != NULL)
		*self = *old;
	self->id = worker->meta.member_id;
	self->claim = worker->meta.instance;
	self->is_learner = false;
	self->promote = false;
	self->awaited = false;
	return self;
}

/* Write the record of one member into the store, and keep the configuration */
static void
write_record(Store *store, Quorum__Member *record)
{
	Quorum__MemberChange change = QUORUM__MEMBER_CHANGE__INIT;

	change.n_record = 1;
	change.record = &record;
	store_begin(store, worker->tree_rel, NULL, NULL);
	store_force_configuration(store, store_meta(store)->configuration_index,
							  store_meta(store)->configuration, &change);
	(void) store_commit(store);
}

/* A change that removes all members but this one, and draws a new secret */
static void
remove_others(Quorum__MemberChange *change, List *members)
{
	ListCell   *lc;

	quorum__member_change__init(change);
	change->steps = palloc(sizeof(void *) * Max(list_length(members), 1));
	foreach(lc, members)
	{
		const Quorum__Member *member = lfirst(lc);
		Quorum__MemberChange__Step *step;

		if (member->id == worker->meta.member_id)
			continue;
		step = palloc(sizeof(*step));
		quorum__member_change__step__init(step);
		step->kind = QUORUM__MEMBER_CHANGE__STEP__KIND__REMOVE;
		step->id = member->id;
		change->steps[change->n_steps++] = step;
	}
	identity_draw_secret(change);
}

/*
 * Make this member the only voter in the store.  Returns the index up to which
 * configuration entries in the log are void, as changes of the old cluster.
 */
static uint64
become_sole_voter(Store *store)
{
	List	   *members = store_read_members(worker->tree_rel);
	Quorum__Member *self = own_new_record(members);
	Quorum__Configuration conf = QUORUM__CONFIGURATION__INIT;
	Quorum__MemberChange change;
	LogRing    *ring = logring_open(worker->log_rel);
	LogBounds	bounds;
	uint64		index;

	logring_bounds(ring, &bounds);
	logring_close(ring);

	/*
	 * Write the new records before the old ones are dropped.  A batch can be
	 * cut off by a crash, and the old records have the addresses.
	 */
	write_record(store, ancestry_extend());
	write_record(store, self);

	remove_others(&change, members);
	conf.n_voters = 1;
	conf.voters = &self->id;
	store_begin(store, worker->tree_rel, NULL, NULL);
	index = Max(bounds.last_index, store_meta(store)->applied_index);
	store_force_configuration(store, index, &conf, &change);
	(void) store_commit(store);
	return index;
}

/*
 * The log is kept as it is.  It can contain entries that were committed, and
 * acknowledged to clients, without this member having learned it.  As the only
 * voter it now commits all of them.
 *
 * Revisions are skipped at the first entry of the new leader.  The entries
 * before it get the revisions that their clients have seen, and no client of
 * the new cluster is served before it.  No other member applies that entry:
 * all begin with a later snapshot.
 */
void
new_cluster_finish(void)
{
	MemberMeta *meta = &worker->meta;
	Store	   *store;
	uint64		last_old_index;

	Assert(meta->founding && worker->raft == NULL);
	store = store_open(worker->tree_rel);
	last_old_index = become_sole_voter(store);
	store_close(store);
	if (meta->skip_revisions > 0 && meta->skip_index == 0)
		meta->skip_index = last_old_index + 1;

	/* until the meta page is written, each start repeats all of this */
	identity_stamp(meta);
	meta->founding = false;
	meta->replaces = 0;
	meta->reason[0] = '\0';
	meta->cause = CAUSE_NONE;
	meta->copy_stage = COPY_NONE;
	meta->owes_jump = false;
	meta->vote = 0;
	fence_create(meta->fence);
	powerloss_forgive();
	identity_write_meta();
	ereport(LOG,
			(errmsg("new cluster %016llx of member \"%s\" founded from existing data",
					(unsigned long long) meta->cluster_id, setting_member_name)));
}

/* Is this instance a copy or a restore, whose original may still be running? */
static bool
original_may_exist(void)
{
	const MemberMeta *meta = &worker->meta;
	const char *reason;

	if (meta->joining)
		return true;
	if (meta->cause == CAUSE_LOST_STATE || meta->cause == CAUSE_NOT_REPLACED)
		return true;
	return identity_check(&reason) != FENCE_INTACT;
}

/*
 * Have new_cluster_finish() make a cluster with these ids.  It gets another secret
 * and this member is another instance, so the old members count for nothing.
 */
static void
request_new_cluster(uint64 cluster_id, uint64 member_id, int64 skip_revisions)
{
	MemberMeta *meta = &worker->meta;

	if (skip_revisions > 0)
	{
		meta->skip_revisions = skip_revisions;
		meta->skip_index = 0;
	}

	/* a repeated request must not take its own ids for the old ones */
	if (!meta->founding)
	{
		meta->former_cluster = meta->cluster_id;
		meta->was_copy = original_may_exist();
	}
	memset(meta->outlived, 0, sizeof(meta->outlived));
	meta->founding = true;
	if (!meta->keeps_store)
		meta->replaces = meta->member_id;
	meta->cluster_id = cluster_id;
	meta->member_id = member_id;
	meta->instance = world_random_number();
	meta->npins = 0;
	meta->fence = world_random_number();
	meta->joining = false;
	meta->keeps_store = false;
	meta->diverged = false;
	identity_write_meta();
}

void
new_cluster_request_with_same_ids(int64 skip_revisions)
{
	const MemberMeta *meta = &worker->meta;

	/* an instance that asks to rejoin has a random number in place of its id */
	if (meta->keeps_store)
		request_new_cluster(meta->cluster_id, meta->replaces, skip_revisions);
	else
		request_new_cluster(meta->cluster_id, meta->member_id, skip_revisions);
}

int64
new_cluster_revisions_to_skip(int64 revision)
{
	int64		skip = worker->meta.skip_revisions;

	if (skip <= MAX_SKIP_REVISIONS)
		return skip;

	/* an import in the kept log can have gone further, by another clock */
	return skip > revision ? skip - revision : MAX_SKIP_REVISIONS;
}

void
new_cluster_request(int64 skip_revisions)
{
	uint64		cluster_id = world_random_number();

	request_new_cluster(cluster_id, world_random_number(), skip_revisions);
	phase_enter_later(PHASE_STARTING_OVER);
}
