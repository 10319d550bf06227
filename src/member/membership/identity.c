/*-------------------------------------------------------------------------
 *
 * identity.c
 *	  The identity of this member, and checking that it is still valid.
 *
 * Raft requires that a member never forgets a vote or an entry that it has
 * acknowledged.  But a PostgreSQL instance can go back in time or exist twice:
 * by a restored backup, a promoted standby, pg_rewind or a copy.  Three things
 * detect this.  The log's meta page contains the system identifier and the
 * timeline with which the member last ran.  The file pg_quorum.identity shows
 * whether the data directory is a copy or was restored (fence.c).  The number
 * of the instance, and the incarnation, which increases at every start, let the
 * other members refuse an instance that has lost its data (trust/instances.c).
 * A loss of power has the same effect if fsync was off (powerloss.c).  In all
 * these cases the member is quarantined: it neither votes nor appends entries.
 * start/decision.c decides which of the steps in this file a start takes.
 *
 * An operator can end the quarantine in two ways.  With quorum.rejoin() a new
 * member id replaces the old one, and the data is given up when the cluster has
 * accepted that (joining.c).  The old id cannot be used again, because the
 * member may have forgotten what it promised under it.
 * quorum.new_cluster() makes a new cluster from the data, with this member
 * only and with new ids (new_cluster.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/identity.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/ipc.h"

#include "address/address.h"
#include "member/membership/fence.h"
#include "member/membership/founding.h"
#include "member/membership/identity.h"
#include "member/membership/powerloss.h"
#include "member/process/launcher.h"
#include "member/reports/standing.h"
#include "member/state/initial.h"
#include "member/state/quarantine.h"
#include "member/shmem/shared.h"
#include "member/state/worker_state.h"
#include "member/trust/history.h"
#include "member/world/world.h"
#include "migration/member/member_meta.h"
#include "settings/settings.h"
#include "store/copy/snapshot.h"
#include "store/read/meta.h"

/*
 * identity_draw_secret() -- add a new random secret of the cluster to a change,
 * in the current memory context.
 */
void
identity_draw_secret(Quorum__MemberChange *change)
{
	change->secret.data = palloc(CLUSTER_SECRET_LEN);
	change->secret.len = CLUSTER_SECRET_LEN;
	world_random(change->secret.data, CLUSTER_SECRET_LEN);
}

/* 0 if this member is not in the list */
static uint64
own_id(List *members)
{
	ListCell   *lc;

	foreach(lc, members)
	{
		const Quorum__Member *member = lfirst(lc);

		if (strcmp(member->name, setting_member_name) == 0)
			return member->id;
	}
	return 0;
}

/*
 * identity_configured_address() -- the address that pg_quorum.initial_cluster
 * has for this member; "" if it has none.
 */
char *
identity_configured_address(void)
{
	ListCell   *lc;

	foreach(lc, initial_conninfos())
	{
		const Quorum__Member *member = lfirst(lc);

		if (strcmp(member->name, setting_member_name) == 0)
			return address_of(member->conninfo);
	}
	return "";
}

static uint64
address_hash(void)
{
	return initial_hash("address", identity_configured_address());
}

/*
 * identity_address_is_unchanged() -- did the setting have the same address when
 * this member last took part?
 */
bool
identity_address_is_unchanged(void)
{
	return worker->meta.address == address_hash();
}

void
identity_stamp(MemberMeta *meta)
{
	meta->format = MEMBER_META_FORMAT;
	meta->system_identifier = world_system_identifier();
	meta->timeline = world_timeline();
}

/*
 * identity_write_meta() -- write worker->meta to the log's meta page, and flush
 * it to disk.  Must be called in a turn.
 */
void
identity_write_meta(void)
{
	XLogRecPtr	lsn = logring_write_meta(worker->log_rel, &worker->meta,
										 sizeof(MemberMeta));

	world_flush(lsn);
}

/* For ereport(): how the quarantine can end */
static int
hint_way_out(void)
{
	if (worker->stopped_copy != NULL)
		return errhint("Start the copies of all other members.  Among originals, it joins again as a fresh member.");
	return quarantine_errhint(worker->cause);
}

/*
 * identity_quarantine() -- the member has stopped taking part: log why, and
 * store it in the log's meta page, so that it holds after a restart.
 *
 * An unsafe setting is not stored.  The member may take part again as soon as
 * the setting is on, because it neither votes nor appends entries until then.
 */
void
identity_quarantine(void)
{
	if (worker->cause != CAUSE_UNSAFE_SETTING &&
		worker->cause != CAUSE_DAMAGED &&
		worker->meta.cause == CAUSE_NONE)
	{
		worker->meta.cause = worker->cause;
		strlcpy(worker->meta.reason, worker->reason,
				sizeof(worker->meta.reason));
		identity_write_meta();
	}
	if (worker->cause == CAUSE_UNSAFE_SETTING)
		ereport(LOG,
				(errmsg("member does not take part while %s is off",
						worker->unsafe_setting),
				 hint_way_out()));
	else if (worker->cause == CAUSE_REMOVED)
		ereport(LOG,
				(errmsg("this member was removed from the cluster: it neither votes nor appends"),
				 hint_way_out()));
	else if (worker->cause == CAUSE_NOT_REPLACED)
		ereport(LOG,
				(errmsg("this instance cannot replace a running member"),
				 errdetail("%s", worker->reason)));
	else
		ereport(LOG,
				(errmsg("member is quarantined: it neither votes nor appends"),
				 errdetail("%s", worker->reason),
				 hint_way_out()));
}

/*
 * Create the store and the log of this instance.  If there are some already,
 * they are those of a founding member whose settings have changed, and are
 * replaced.
 */
static void
create(uint64 index, uint64 term, const Quorum__Configuration *conf,
	   Quorum__Member **members, int n, Quorum__Origin *origin)
{
	/* calls are served from the moment that the store exists */
	member_set_identity(worker->meta.cluster_id, worker->meta.member_id);
	fence_create(worker->meta.fence);
	powerloss_forgive();
	if (logring_is_formatted(worker->log_rel))
		(void) storage_install(worker->tree_rel, "", 0, worker->log_rel, index,
							   term, &worker->meta, sizeof(MemberMeta));
	if (!store_is_formatted(worker->tree_rel))
		store_format(worker->tree_rel, index, term, conf, members, n, origin);
	/* format the log last: the member exists only when the log is formatted */
	if (!logring_is_formatted(worker->log_rel))
		logring_format(worker->log_rel, index, term, &worker->meta,
					   sizeof(MemberMeta));
	world_flush_all();
	damage_note_discarded();
	damage_note_copied();
	worker->handicap = HANDICAP_NONE;
}

/*
 * identity_plan_from_settings() -- fill in the members and the ids with which
 * pg_quorum.initial_cluster founds a cluster.
 */
void
identity_plan_from_settings(Founding *plan)
{
	List	   *by_address;

	plan->origin.restore = setting_initial_cluster_state == CLUSTER_RESTORE;
	plan->members = initial_members();
	plan->cluster_id = initial_id_by_names();
	/* README.md explains the choice, under "Ids" */
	if (launcher_is_present() && worker->meta.cluster_id != plan->cluster_id &&
		(by_address = initial_members_by_address()) != NIL)
	{
		plan->members = by_address;
		plan->cluster_id = initial_id_by_members(by_address);
	}
	plan->member_id = own_id(plan->members);
}

static int
member_by_id(const ListCell *a, const ListCell *b)
{
	uint64		x = ((Quorum__Member *) lfirst(a))->id;
	uint64		y = ((Quorum__Member *) lfirst(b))->id;

	return x < y ? -1 : x > y;
}

/*
 * identity_create_founder() -- first start of a member of a new cluster.
 *
 * All first members start with the same state: index 1 of term 1, with the
 * same configuration.  So they need not agree on anything first.
 */
void
identity_create_founder(Founding *plan)
{
	int			n = list_length(plan->members);
	Quorum__Member **array = palloc(sizeof(Quorum__Member *) * n);
	Quorum__Configuration conf = QUORUM__CONFIGURATION__INIT;
	bool		present = false;
	ListCell   *lc;

	/* the core requires ascending ids */
	list_sort(plan->members, member_by_id);
	conf.voters = palloc(sizeof(uint64) * n);
	conf.learners = palloc(sizeof(uint64) * n);
	foreach(lc, plan->members)
	{
		Quorum__Member *member = lfirst(lc);

		if (member->id == plan->member_id)
			present = true;
		if (member->is_learner)
			conf.learners[conf.n_learners++] = member->id;
		else
			conf.voters[conf.n_voters++] = member->id;
		array[foreach_current_index(lc)] = member;
	}
	if (!present)
		ereport(ERROR,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("member name \"%s\" is not in pg_quorum.initial_cluster", setting_member_name),
				 errhint("Set pg_quorum.member_name to one of the names there.")));

	memset(&worker->meta, 0, sizeof(MemberMeta));
	identity_stamp(&worker->meta);
	worker->meta.cluster_id = plan->cluster_id;
	worker->meta.member_id = plan->member_id;
	worker->meta.instance = world_random_number();
	worker->meta.fence = world_random_number();
	worker->meta.term = FOUNDING_TERM;

	create(1, FOUNDING_TERM, &conf, array, n, &plan->origin);
	ereport(LOG,
			(errmsg("member \"%s\" is to found a cluster, id %016llx, cluster %016llx of %d",
					setting_member_name,
					(unsigned long long) worker->meta.member_id,
					(unsigned long long) worker->meta.cluster_id, n)));
}

/*
 * identity_create_joiner() -- first start of an instance that was added to an
 * existing cluster.
 *
 * It knows neither the cluster's id nor its own member id, and asks to join
 * under a random number (joining.c).
 */
void
identity_create_joiner(void)
{
	Quorum__Configuration nobody;

	memset(&worker->meta, 0, sizeof(MemberMeta));
	identity_stamp(&worker->meta);
	worker->meta.member_id = worker->meta.instance = world_random_number();
	worker->meta.fence = world_random_number();
	worker->meta.joining = true;

	quorum__configuration__init(&nobody);
	create(0, 0, &nobody, NULL, 0, NULL);
	ereport(LOG,
			(errmsg("instance asks to join a cluster as member \"%s\"",
					setting_member_name)));
}

/*
 * identity_take_place() -- this instance was accepted as the member with this
 * id.
 *
 * Must be called in a turn.  The worker then initializes itself again.
 */
void
identity_take_place(uint64 cluster_id, uint64 member_id)
{
	worker->meta.cluster_id = cluster_id;
	worker->meta.member_id = member_id;
	identity_write_meta();
	ereport(LOG,
			(errmsg("member \"%s\" is let into cluster %016llx, id %016llx",
					setting_member_name, (unsigned long long) cluster_id,
					(unsigned long long) member_id)));
	phase_enter_later(PHASE_STARTING_OVER);
}

/*
 * identity_check() -- is this the instance that last ran as this member?
 *
 * If not, sets *reason.  The result is FENCE_COPIED only if nothing is wrong but
 * that the files are new ones.
 */
FenceState
identity_check(const char **reason)
{
	const MemberMeta *meta = &worker->meta;
	const char *power_loss;
	FenceState	state;
	uint64		number;

	if (meta->system_identifier != world_system_identifier())
	{
		*reason = "The database system identifier is not the one this member ran with: the data was moved into another server, as by pg_upgrade.";
		return FENCE_BROKEN;
	}
	if (meta->timeline != world_timeline())
	{
		*reason = psprintf("The timeline is %u, this member last ran on %u: the server was restored, rewound or promoted.",
						   world_timeline(), meta->timeline);
		return FENCE_BROKEN;
	}
	state = fence_check(meta->fence, meta->fence_before, &number, reason);
	if (state == FENCE_BROKEN)
		return state;
	power_loss = powerloss_check();
	if (power_loss == NULL)
		return state;
	*reason = power_loss;
	return FENCE_BROKEN;
}

/*
 * identity_load() -- read worker->meta from the log's meta page.  Returns false
 * if there is none that this version can read.
 */
bool
identity_load(void)
{
	MemberMeta *meta = &worker->meta;
	uint32		stored_len;

	memset(meta, 0, sizeof(MemberMeta));
	if (!logring_is_formatted(worker->log_rel))
		return false;
	stored_len = logring_read_meta(worker->log_rel, meta, sizeof(MemberMeta));
	if (stored_len < offsetof(MemberMeta, instance) ||
		meta->format != MEMBER_META_FORMAT)
		return false;
	member_meta_migrate(meta, stored_len, worker->tree_rel);
	return true;
}

/*
 * identity_unsafe_setting() -- which setting keeps the member from taking part,
 * because a loss of power could undo what it promises?  NULL if there is none,
 * or if the administrator permits that.
 */
const char *
identity_unsafe_setting(void)
{
	return setting_allow_fsync_off ? NULL : powerloss_unsafe_setting();
}

/*
 * identity_begin_incarnation() -- store that this start takes part, before it
 * sends any message.  identity_check() must have nothing against it.
 */
void
identity_begin_incarnation(void)
{
	MemberMeta *meta = &worker->meta;
	const char *reason;

	history_add_start();
	meta->copy_stage = COPY_NONE;
	if (!meta->joining)
		meta->address = address_hash();

	/*
	 * Replace the file pg_quorum.identity by one with a new number.  Until that
	 * is done, the number that it has now is valid too.
	 */
	(void) fence_check(meta->fence, meta->fence_before, &meta->fence_before,
					   &reason);
	meta->fence = world_random_number();
	identity_write_meta();
	fence_create(meta->fence);
	meta->fence_before = 0;
	(void) logring_write_meta(worker->log_rel, meta, sizeof(MemberMeta));
}

/*
 * identity_begin_rejoin() -- give up the member id, and ask to join as a new
 * member.  The data stays until identity_discard_store(), and with it the term
 * of its log.  With any_cluster it gives up the id of its cluster too, and
 * learns one from the leader that takes it in, as a new instance does.
 *
 * Must be called in a turn.  The worker then initializes itself again.
 */
void
identity_begin_rejoin(bool any_cluster)
{
	MemberMeta *meta = &worker->meta;

	identity_stamp(meta);
	/* the leader then finds the old member by its name */
	if (worker->log_lost)
		meta->member_id = world_random_number();
	/* an earlier rejoin may have failed: its random number is no member */
	if (!meta->joining || meta->replaces == 0)
		meta->replaces = meta->member_id;
	meta->member_id = meta->instance = world_random_number();
	meta->fence = world_random_number();
	meta->fence_before = 0;
	meta->vote = 0;
	meta->npins = 0;
	meta->founding = false;
	meta->joining = meta->keeps_store = true;
	meta->diverged |= any_cluster || meta->cause == CAUSE_DIVERGED;
	if (any_cluster)
		meta->cluster_id = 0;
	strlcpy(meta->joins_at, any_cluster && worker->address_requested != NULL ?
			worker->address_requested : "", sizeof(meta->joins_at));
	meta->was_copy = meta->owes_jump = false;
	meta->copy_stage = COPY_NONE;
	meta->reason[0] = '\0';
	meta->cause = CAUSE_NONE;

	/* it knows the members only from the leader, and is about to forget them */
	for (int i = 0;
		 worker->store_lost && !any_cluster && i < worker->npeers; i++)
		if (standing_of(&worker->peers[i]) >= STANDING_FRESH)
			strlcpy(meta->joins_at, address_of(worker->peers[i].conninfo),
					sizeof(meta->joins_at));

	/*
	 * If the server crashes between these two steps, the file has the new
	 * number and the log still has the old one.  Then the member is still
	 * quarantined.
	 */
	fence_create(meta->fence);
	powerloss_forgive();
	if (worker->log_lost)
		logring_wipe(worker->log_rel, meta, sizeof(MemberMeta));
	identity_write_meta();
	ereport(LOG,
			(errmsg("member \"%s\" gives up id %016llx and asks to join as %016llx",
					setting_member_name, (unsigned long long) meta->replaces,
					(unsigned long long) meta->member_id)));
	phase_enter_later(PHASE_STARTING_OVER);
}

/*
 * identity_await_store() -- the others have founded the cluster with another
 * first store.  Go on like an instance that was just let in, and get the store
 * from the leader.  A member that is still founding has promised nothing, so it
 * keeps its id.
 *
 * Must be called in a turn.  The worker then initializes itself again.
 */
void
identity_await_store(void)
{
	worker->meta.joining = worker->meta.keeps_store = true;
	worker->meta.took_members = true;
	worker->meta.vote = 0;
	identity_write_meta();
	ereport(LOG,
			(errmsg("member \"%s\" takes the list of members from the others",
					setting_member_name),
			 errdetail("They have founded the cluster with another release of pg_quorum, or with other members in their data directories of etcd.")));
	phase_enter_later(PHASE_STARTING_OVER);
}

/*
 * identity_discard_store() -- the cluster has taken this instance in: replace
 * the old store and log by empty ones, in one step.
 *
 * Must be called in a turn.  The worker then initializes itself again.
 */
void
identity_discard_store(void)
{
	MemberMeta *meta = &worker->meta;
	Quorum__StoreMeta empty;

	quorum__store_meta__init(&empty);
	empty.format = CLUSTER_VERSION_SERVED;
	empty.revision = 1;
	empty.compacted_revision = -1;
	empty.compact_done_revision = -1;

	publish_store_left(meta->diverged);
	/* first, or readers would take the empty store for the truth */
	publish_revision(0, ALL_KEY_GROUPS);
	if (damage_is_noted())
	{
		store_wipe(worker->tree_rel, &empty);
		logring_wipe(worker->log_rel, meta, sizeof(MemberMeta));
	}
	meta->keeps_store = meta->diverged = false;
	meta->term = 0;
	meta->joins_at[0] = '\0';
	meta->skip_revisions = meta->skip_index = 0;
	world_flush(store_reset(worker->tree_rel, &empty, worker->log_rel, meta,
							sizeof(MemberMeta)));
	damage_note_discarded();
	ereport(LOG,
			(errmsg("member \"%s\" is taken in, and has discarded its old data",
					setting_member_name)));
	phase_enter_later(PHASE_STORE_GONE);
}

/*
 * identity_joined() -- this instance has the state of its cluster.  Must be
 * called in a turn.
 */
void
identity_joined(void)
{
	damage_note_copied();
	worker->meta.joining = false;
	worker->meta.replaces = 0;
	worker->meta.address = address_hash();
	identity_write_meta();
}
