/*-------------------------------------------------------------------------
 *
 * start.c
 *	  A member's start: gathering the facts, and carrying the decision out.
 *
 * Nothing is decided here: that is done by decision.c.  The steps that change
 * the log, the store and the file pg_quorum.identity are in membership/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/start.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/membership/fence.h"
#include "member/membership/founding.h"
#include "member/membership/identity.h"
#include "member/membership/new_cluster.h"
#include "member/membership/revision_clock.h"
#include "member/membership/takeover.h"
#include "member/process/launcher.h"
#include "member/start/start.h"
#include "member/start/stopped_copy.h"
#include "member/world/world.h"
#include "settings/settings.h"
#include "store/read/meta.h"

/* ---------- the facts ---------- */

static DamageExtent
examine_damage(void)
{
	if (worker->log_lost)
		return EXTENT_IDENTITY;
	if (worker->handicap == HANDICAP_STOPPED)
		return EXTENT_TOTAL;
	if (worker->handicap != HANDICAP_NONE)
		return EXTENT_PARTIAL;
	return EXTENT_NONE;
}

/* This opens the directory of etcd, if the member still needs it */
static FirstStart
examine_first_start(DamageExtent damage)
{
	if (damage < EXTENT_TOTAL && !takeover_open())
		return FIRST_ETCD_REFUSED;
	if (worker->takeover != NULL)
		return FIRST_ETCD;
	if (setting_initial_cluster_state == CLUSTER_EXISTING)
		return FIRST_JOIN;
	return FIRST_FOUND;
}

/* The members and the ids with which the settings or etcd found a cluster */
static Founding *
plan_founding(FirstStart first_start, uint32 cluster_version)
{
	Founding   *plan = palloc0(sizeof(Founding));

	founding_init_origin(&plan->origin, cluster_version);
	plan->origin.majority = setting_founding_quorum == FOUNDING_MAJORITY;
	plan->origin.two = setting_founding_quorum == FOUNDING_TWO;
	if (first_start == FIRST_ETCD)
		takeover_plan(plan);
	else
		identity_plan_from_settings(plan);
	return plan;
}

/*
 * Would this founder begin differently now than at its first start?
 *
 * To begin again is harmless, because its cluster has not been founded.  If it
 * has, and this member does not know it, then the others refuse the new
 * instance.  So an upgrade alone is no reason once the founder has met others.
 */
static bool
founder_settings_changed(FirstStart first_start)
{
	const Quorum__Origin *origin = store_read_meta(worker->tree_rel)->origin;
	uint32		cluster_version = CLUSTER_VERSION_NEWEST;
	const Founding *plan;

	if (first_start == FIRST_JOIN)
		return true;
	if (worker->meta.npins > 0)
		cluster_version = origin != NULL ? origin->cluster_version : 0;
	plan = plan_founding(first_start, cluster_version);
	return worker->meta.member_id != plan->member_id ||
		worker->meta.cluster_id != plan->cluster_id ||
		founding_difference(origin, &plan->origin) != NULL;
}

static bool
is_sole_member(void)
{
	const Quorum__Configuration *conf =
		store_read_meta(worker->tree_rel)->configuration;

	return conf != NULL && conf->n_voters == 1 &&
		conf->voters[0] == worker->meta.member_id &&
		conf->n_learners == 0 && conf->n_outgoing == 0;
}

static StoredRole
examine_role(FirstStart first_start)
{
	const MemberMeta *meta = &worker->meta;
	bool		store_is_readable = !worker->store_lost;

	if (store_is_readable && !store_is_formatted(worker->tree_rel))
		return STORED_OBSOLETE;
	if (meta->founding)
		return STORED_RECOVERING;
	if (meta->keeps_store)
		return STORED_REJOINING;
	if (meta->joining)
		return STORED_JOINING;
	if (!store_is_readable)
		return STORED_MEMBER;
	if (founding_pending() && founder_settings_changed(first_start))
		return STORED_OBSOLETE;
	if (is_sole_member())
		return STORED_SOLE_MEMBER;
	return STORED_MEMBER;
}

static StoredQuarantine
examine_quarantine(void)
{
	if (worker->meta.cause == CAUSE_NONE)
		return QUARANTINE_NONE;
	if (worker->meta.copy_stage != COPY_NONE)
		return QUARANTINE_AS_COPY;
	return QUARANTINE_OTHER;
}

/* Unless the files are the original ones, *reason says what is wrong */
static FileState
examine_files(const char **reason)
{
	switch (identity_check(reason))
	{
		case FENCE_INTACT:
			return FILES_ORIGINAL;
		case FENCE_COPIED:

			/* a crash while it waits as a stopped copy loses no promise */
			if (fence_was_closed() || worker->meta.copy_stage >= COPY_WAITING)
				return FILES_STOPPED_COPY;
			return FILES_COPY;
		case FENCE_BROKEN:
			break;
	}
	return FILES_RESTORED;
}

/*
 * Is pg_quorum.force_new_cluster merely left over from the last start?  To act
 * again would split the cluster that has grown since, and lose its writes.
 */
static bool
force_is_left_over(StoredRole role)
{
	return worker->meta.forced_at != 0 &&
		(role == STORED_MEMBER || role == STORED_JOINING ||
		 role == STORED_REJOINING);
}

/*
 * Read all that start_decide() needs, and with it worker->meta.  What cannot be
 * read, or does not exist yet, stays zero.  Sets *files_reason like
 * examine_files().
 */
static StartFacts
gather_facts(const char **files_reason)
{
	StartFacts	facts = {0};

	facts.unsafe = worker->unsafe_setting != NULL;
	facts.forced = setting_force_new_cluster;
	facts.damage = examine_damage();
	facts.first_start = examine_first_start(facts.damage);
	if (facts.first_start == FIRST_ETCD_REFUSED ||
		facts.damage == EXTENT_IDENTITY ||
		!logring_is_formatted(worker->log_rel))
		return facts;

	if (!identity_load())
		ereport(ERROR,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("relation \"quorum.raft_log\" has a member state of another version")));
	facts.role = examine_role(facts.first_start);
	if (worker->meta.forced_at == launcher_start_time())
		facts.forced = false;
	else if (facts.forced && force_is_left_over(facts.role))
	{
		facts.forced = false;
		ereport(WARNING,
				(errmsg("pg_quorum.force_new_cluster is ignored, because the last start had it too"),
				 errdetail("This member stays in its cluster with the other members."),
				 errhint("Take it out of the configuration.  If the others are lost for good, start this member once without it, and then with it again.")));
	}
	facts.quarantine = examine_quarantine();
	facts.files = examine_files(files_reason);
	if (facts.role == STORED_OBSOLETE || facts.damage == EXTENT_TOTAL)
		return facts;

	facts.has_contents = worker->meta.cluster_id != 0 &&
		store_read_meta(worker->tree_rel)->applied_index > 0;

	/* only a copy needs them, and the list of members may be damaged */
	if (facts.files == FILES_STOPPED_COPY && facts.damage == EXTENT_NONE)
		facts.has_witnesses = stopped_copy_has_witnesses();
	return facts;
}

/* ---------- carrying the decision out ---------- */

static void
create(Creation creation, FirstStart first_start)
{
	switch (creation)
	{
		case CREATE_NOTHING:
			break;
		case CREATE_FOUNDER:
		case CREATE_FROM_ETCD:
			identity_create_founder(plan_founding(first_start,
												  CLUSTER_VERSION_NEWEST));
			break;
		case CREATE_JOINER:
			identity_create_joiner();
			break;
	}
}

/*
 * The revision to which a recovery jumps, or 0.  A store that awaits its
 * contents has given out none.
 */
static int64
jump_target(bool may_lack_writes)
{
	const Quorum__StoreMeta *store = store_read_meta(worker->tree_rel);
	int64		revision;

	if (!may_lack_writes || setting_keep_revisions || store->awaits_contents)
		return 0;
	revision = revision_clock_recover(store->revision);
	ereport(LOG,
			(errmsg("revision jumps from " INT64_FORMAT " to " INT64_FORMAT,
					store->revision, revision),
			 errdetail("Clients may have seen later revisions than this data has.  The history ends here.")));
	return revision;
}

/* Store whether this start has pg_quorum.force_new_cluster */
static void
note_force(void)
{
	if (worker->handicap == HANDICAP_STOPPED)
		return;

	/* it is written with the request for a new cluster, and never before */
	if (setting_force_new_cluster)
		worker->meta.forced_at = launcher_start_time();
	else if (worker->meta.forced_at != 0 && worker->takeover == NULL)
	{
		/* a forced takeover needs the note until it has loaded etcd's files */
		worker->meta.forced_at = 0;
		identity_write_meta();
	}
}

static void
recover(Recovery recovery, bool may_lack_writes)
{
	switch (recovery)
	{
		case RECOVER_NOTHING:
			return;
		case RECOVER_RESUME:
			break;
		case RECOVER_FORCED:
			ereport(LOG,
					(errmsg("removing all other members, because pg_quorum.force_new_cluster is on"),
					 errhint("Take it out of the configuration before the next start.")));
			break;
		case RECOVER_MOVED:
			ereport(LOG,
					(errmsg("data directory of the only member was moved or copied"),
					 errhint("Make sure that the original does not run.")));
			break;
	}
	if (recovery != RECOVER_RESUME)
		new_cluster_request_with_same_ids(jump_target(may_lack_writes));
	new_cluster_finish();
}

/* The quarantine is stored at the end of the turn, together with the stage */
static void
quarantine_for_files(FileState files, const char *reason)
{
	Assert(files != FILES_ORIGINAL && reason != NULL);
	if (files == FILES_RESTORED)
		worker->meta.copy_stage = COPY_NONE;
	else if (worker->meta.copy_stage == COPY_NONE)
		worker->meta.copy_stage = COPY_QUARANTINED;
	phase_quarantine(CAUSE_LOST_STATE, reason);
}

StartOutcome
start_member(void)
{
	const char *files_reason = NULL;
	StartFacts	facts;
	StartDecision decision;

	Assert(worker->phase == PHASE_NEW && worker->raft == NULL);
	worker->nonce = world_random_number();
	worker->unsafe_setting = identity_unsafe_setting();
	facts = gather_facts(&files_reason);
	decision = start_decide(&facts);

	create(decision.creation, facts.first_start);
	takeover_continue_term();
	note_force();
	recover(decision.recovery, decision.may_lack_writes);

	switch (decision.outcome)
	{
		case START_IDLE:
			phase_enter(PHASE_IDLE);
			strlcpy(worker->reason, takeover_refusal(), sizeof(worker->reason));
			break;
		case START_WITHOUT_IDENTITY:
			phase_quarantine(CAUSE_DAMAGED, "It has lost its identity.");
			break;
		case START_ASK_WITNESSES:
			quarantine_for_files(facts.files, files_reason);
			stopped_copy_begin();
			break;
		case START_STAY_QUARANTINED:
			phase_quarantine(worker->meta.cause, worker->meta.reason);
			break;
		case START_QUARANTINE:
			quarantine_for_files(facts.files, files_reason);
			break;
		case START_AWAIT_SAFE_SETTING:
			phase_quarantine(CAUSE_UNSAFE_SETTING,
							 psprintf("%s is off: acknowledged writes and votes could be lost.",
									  worker->unsafe_setting));
			break;
		case START_ASK_TO_REJOIN:
		case START_AWAIT_REPAIR:
		case START_JOIN:
		case START_GO_ON:
			Assert(worker->meta.cause == CAUSE_NONE);
			identity_begin_incarnation();
			break;
	}
	return decision.outcome;
}
