/*-------------------------------------------------------------------------
 *
 * new_cluster.c
 *	  Making a cluster of one member from this member's data.
 *
 * quorum.new_cluster() does so with new ids.  pg_quorum.force_new_cluster keeps
 * the ids, and so does the only member when its data directory was moved.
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

		if (member->id == worker->meta.replaces ||
			(old == NULL && strcmp(member->name, setting_member_name) == 0))
			old = member;
	}
	if (old != NULL)
		*self = *old;
	self->id = worker->meta.member_id;
	self->claim = worker->meta.instance;
	self->is_learner = self->promote = self->awaited = false;
	return self;
}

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

/*
 * Make a new cluster from the existing data, as was requested.
 *
 * The log is kept as it is.  It can contain entries that were committed, and
 * acknowledged to clients, without this member having learned it.  As the only
 * voter it now commits all of them.  Only the configuration entries among them
 * are void, because they are changes of the old cluster.
 *
 * Revisions are skipped at the first entry of the new leader.  The entries
 * before it get the revisions that their clients have seen, and no client of
 * the new cluster is served before it.  No other member applies that entry:
 * all begin with a later snapshot.
 *
 * Until the log's meta page says that this is done, each start repeats it.  So
 * it does not matter at which point the server crashes.
 */
void
new_cluster_finish(void)
{
	List	   *members = store_read_members(worker->tree_rel);
	Quorum__Member *self = own_new_record(members);
	Quorum__Configuration conf;
	Quorum__MemberChange change;
	LogRing    *ring = logring_open(worker->log_rel);
	LogBounds	bounds;
	Store	   *store = store_open(worker->tree_rel);
	ListCell   *lc;

	logring_bounds(ring, &bounds);
	logring_close(ring);

	/*
	 * Write the new records before the old ones are dropped.  A batch can be
	 * cut off by a crash, and the old records have the addresses.
	 */
	write_record(store, ancestry_extend());
	write_record(store, self);

	quorum__member_change__init(&change);
	change.steps = palloc(sizeof(void *) * Max(list_length(members), 1));
	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);
		Quorum__MemberChange__Step *step;

		if (member->id == worker->meta.member_id)
			continue;
		step = palloc(sizeof(*step));
		quorum__member_change__step__init(step);
		step->kind = QUORUM__MEMBER_CHANGE__STEP__KIND__REMOVE;
		step->id = member->id;
		change.steps[change.n_steps++] = step;
	}

	identity_draw_secret(&change);
	quorum__configuration__init(&conf);
	conf.n_voters = 1;
	conf.voters = &self->id;
	store_begin(store, worker->tree_rel, NULL, NULL);
	store_force_configuration(store, Max(bounds.last_index,
										 store_meta(store)->applied_index),
							  &conf, &change);
	(void) store_commit(store);
	if (worker->meta.skip_revisions > 0 && worker->meta.skip_index == 0)
		worker->meta.skip_index = store_meta(store)->configuration_index + 1;
	store_close(store);

	identity_stamp(&worker->meta);
	worker->meta.founding = false;
	worker->meta.replaces = 0;
	worker->meta.reason[0] = '\0';
	worker->meta.cause = CAUSE_NONE;
	worker->meta.copy_stage = COPY_NONE;
	worker->meta.vote = 0;
	fence_create(worker->meta.fence);
	powerloss_forgive();
	identity_write_meta();
	ereport(LOG,
			(errmsg("new cluster %016llx of member \"%s\" founded from existing data",
					(unsigned long long) worker->meta.cluster_id,
					setting_member_name)));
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
request_new_cluster(uint64 cluster_id, uint64 member_id)
{
	MemberMeta *meta = &worker->meta;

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
	meta->joining = meta->keeps_store = meta->diverged = false;
	identity_write_meta();
}

void
new_cluster_request_with_same_ids(void)
{
	const MemberMeta *meta = &worker->meta;

	/* an instance that asks to rejoin has a random number in place of its id */
	if (meta->keeps_store)
		request_new_cluster(meta->cluster_id, meta->replaces);
	else
		request_new_cluster(meta->cluster_id, meta->member_id);
}

void
new_cluster_request(int64 skip_revisions)
{
	uint64		cluster_id = world_random_number();

	if (skip_revisions > 0)
	{
		worker->meta.skip_revisions = skip_revisions;
		worker->meta.skip_index = 0;
	}
	request_new_cluster(cluster_id, world_random_number());
	phase_enter_later(PHASE_STARTING_OVER);
}
