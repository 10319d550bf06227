/*-------------------------------------------------------------------------
 *
 * membership.c
 *	  Applying membership changes, joining, and promoting learners.
 *
 * Joining: a new instance whose name was added to the cluster (reconfigure.c)
 * asks all members that it knows to let it join (joining.c).  It sends a random
 * number, its claim.  The leader writes the claim into the log, so that only
 * the first of two instances with the same name can join.  Then it tells the
 * instance its member id.
 *
 * Replacing: a member that has lost its identity (identity.c) asks in the same
 * way, but for a new id in place of its old one.  The leader does this in one
 * joint configuration change.  It removes the old id and adds the new one as a
 * learner, which is promoted later if the old member was a voter.  If the old
 * member is running, the instance is a copy of it.  It is refused, and stops
 * asking.
 *
 * Promoting: the leader makes a learner a voter when it has caught up, if its
 * record says so (thesis, section 4.2.1).  So no slow voter delays commits.
 * The thesis measures this in rounds of replication.  Here a round is the time
 * between two checks.  A learner has caught up if it now has everything that
 * was committed at the last check.
 *
 * Removing: the leader that applies the removal tells the removed member.  If
 * that member was not connected, it is told by the first member that it
 * contacts, because the store keeps the ids of removed members.  It is then
 * quarantined until it is added again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/membership.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "address/address.h"
#include "member/trust/admission.h"
#include "member/links/codec.h"
#include "member/trust/instances.h"
#include "member/trust/proof.h"
#include "member/membership/cluster_version.h"
#include "member/membership/identity.h"
#include "member/membership/joining.h"
#include "member/membership/membership.h"
#include "member/membership/reconfigure.h"
#include "member/membership/revision_jump.h"
#include "member/reports/standing.h"
#include "member/requests/requests.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "address/conninfo.h"
#include "store/read/meta.h"
#include "util/fault.h"
#include "util/pbmem.h"

/*
 * A learner may also become a voter if it is at most this many entries behind
 * the leader's commit index.
 */
#define PROMOTE_LAG				64

/*
 * A member is not replaced while it was heard from less than this many
 * heartbeats ago.
 */
#define SILENT_TICKS			10

/*
 * The first members begin with a configuration of this index.  If the members
 * have been changed since, pg_quorum.initial_cluster is not valid any more.
 */
#define FOUNDING_INDEX			1

#define REASON_OTHER_INSTANCE	"The log says that another instance is this member."

typedef struct Membership
{
	ClockTime	next_look;		/* the next check for joining and promoting */
	ClockTime	refused_logged;
	bool		stays_learner;	/* says the record of this member */

	/* on the leader: the instance that has last asked to replace a member */
	uint64		replacing_claim;
	ClockTime	replacing_since;

	/* the members as a leader has sent them, if that is newer than our store */
	MemoryContext hint_context;
	List	   *hint;			/* list of Quorum__Member * */
	uint64		hint_index;		/* index of their configuration entry */
} Membership;

void
membership_create(void)
{
	Membership *m = MemoryContextAllocZero(worker->context, sizeof(Membership));

	m->hint_context = AllocSetContextCreate(worker->context,
											"pg_quorum told members",
											ALLOCSET_SMALL_SIZES);
	worker->membership = m;
}

/*
 * The index of the configuration in the store.  A store that quorum.rejoin() is
 * about to discard does not count, nor one that is too damaged to be opened.
 */
static uint64
stored_index(void)
{
	return worker->store == NULL ? 0 :
		store_meta(worker->store)->configuration_index;
}

/* Are the first members those of initial_members()? */
static bool
ids_are_from_names(void)
{
	const Quorum__Origin *origin = store_meta(worker->store)->origin;

	return (origin == NULL || origin->etcd_cluster == 0) &&
		worker->meta.cluster_id !=
		initial_id_by_members(store_read_members(worker->tree_rel));
}

/*
 * membership_set_peers() -- update the list of peers.  Must be called in a
 * turn.
 *
 * Uses the members in the store, or those that a leader has sent if they are
 * newer.  Until the cluster has had a leader, uses pg_quorum.initial_cluster
 * without this member.  So a wrong address there can be corrected.  Addresses
 * that nobody has changed since are always taken from there.
 *
 * Also takes over what the store says about the identity of the members and of
 * the cluster.
 */
void
membership_set_peers(void)
{
	List	   *members = NIL;
	ListCell   *lc;

	if (worker->membership->hint_index > stored_index())
		members = worker->membership->hint;
	else if (worker->store == NULL)
		members = joining_members_to_ask();
	/* a cluster may have changed its members before it got a secret */
	else if (store_meta(worker->store)->secret.len > 0 ||
			 store_meta(worker->store)->configuration_index > FOUNDING_INDEX ||
			 !ids_are_from_names())
		members = store_read_members(worker->tree_rel);
	if (members == NIL)
	{
		foreach(lc, initial_members())
		{
			Quorum__Member *member = lfirst(lc);

			if (strcmp(member->name, setting_member_name) != 0)
				members = lappend(members, member);
		}
	}
	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);

		if (member->id != worker->meta.member_id)
			continue;
		worker->membership->stays_learner = member->is_learner &&
			!member->promote;
		if (member->claim != 0 && member->claim != worker->meta.instance &&
			!worker->meta.joining)
			phase_quarantine(CAUSE_LOST_STATE, REASON_OTHER_INSTANCE);
	}
	peers_set(initial_use_configured(members));
	if (worker->meta.keeps_store)
		worker->cluster_uid = 0;
	else if (worker->store != NULL)
		proof_take_secret(store_meta(worker->store));
}

bool
membership_stays_learner(void)
{
	return worker->membership->stays_learner;
}

/*
 * On the leader: tell the removed members that they were removed.
 *
 * All members then forget the address.  If the message is lost, the removed
 * member is told when it contacts one of them.
 */
static void
tell_removed(const Quorum__MemberChange *wire)
{
	size_t		i;

	if (worker->role != MEMBER_LEADER)
		return;
	for (i = 0; i < wire->n_steps; i++)
	{
		Peer	   *peer = peers_find(wire->steps[i]->id);
		Quorum__PeerBatch *batch;

		if (wire->steps[i]->kind == QUORUM__MEMBER_CHANGE__STEP__KIND__REMOVE &&
			peer != NULL && (batch = peers_batch(peer)) != NULL)
			batch->removed = true;
	}
}

/*
 * The cluster has its first leader.  Record the addresses of the members as the
 * setting has them now; it may have been corrected since the first start.  Each
 * member does so with its own setting, because members may reach each other at
 * different addresses.
 */
static void
record_configured(Quorum__MemberChange *change)
{
	List	   *members = initial_members();
	ListCell   *lc;

	change->record = palloc(sizeof(void *) * list_length(members));
	change->n_record = 0;
	foreach(lc, members)
		change->record[change->n_record++] = lfirst(lc);
}

/*
 * membership_apply() -- apply a configuration entry to the core and the store.
 *
 * command is NULL for the empty entry that ends a joint configuration.  Must
 * be called within a store batch.
 */
void
membership_apply(uint64 index, uint64 term, const Quorum__Command *command)
{
	struct raft_conf conf;
	struct raft_conf_change change;
	const Quorum__MemberChange *wire = NULL;
	enum raft_rc rc;

	/* an entry of the cluster that quorum.new_cluster() has replaced */
	if (index <= store_meta(worker->store)->configuration_index)
	{
		store_apply(worker->store, index, term, NULL, false, NULL);
		return;
	}
	if (command != NULL)
	{
		if (command->op_case != QUORUM__COMMAND__OP_MEMBER_CHANGE ||
			!decode_change(command->member_change, &change))
			ereport(ERROR,
					(errdamage(worker->log_rel),
					 errmsg("configuration entry " UINT64_FORMAT " has no valid change", index)));
		wire = command->member_change;
	}
	rc = raft_apply_conf(worker->raft, index, wire ? &change : NULL, &conf);
	if (rc == RAFT_INVALID)
	{
		rc = raft_cancel_conf(worker->raft, index);
		if (rc != RAFT_OK)
			elog(ERROR, "could not cancel configuration: %s",
				 raft_rc_name(rc));
		store_apply(worker->store, index, term, NULL, false, NULL);
		return;
	}
	if (rc != RAFT_OK)
		elog(ERROR, "could not apply configuration: %s", raft_rc_name(rc));
	if (wire != NULL && wire->secret.len > 0 &&
		store_meta(worker->store)->secret.len == 0 &&
		store_meta(worker->store)->configuration_index == FOUNDING_INDEX &&
		ids_are_from_names())
		record_configured(command->member_change);
	store_apply_configuration(worker->store, index, term,
							  encode_configuration(&conf), wire);
	if (wire != NULL)
		tell_removed(wire);
}

/*
 * Send the list of members to a peer whose own record of them may be old or
 * missing.  It could not reach the leader then.
 */
static void
send_members(Peer *peer)
{
	Quorum__PeerBatch *batch = peers_batch(peer);
	List	   *members;
	ListCell   *lc;

	if (batch == NULL)
		return;
	members = store_read_members(worker->tree_rel);
	batch->members = palloc(sizeof(void *) * list_length(members));
	batch->n_members = 0;
	foreach(lc, members)
		batch->members[batch->n_members++] = lfirst(lc);
	batch->members_index = store_meta(worker->store)->configuration_index;
}

/* ---------- leading ---------- */

/*
 * Check a learner: does it now have everything that was committed at the last
 * check, or is it only a few entries behind?
 */
static bool
has_caught_up(Peer *peer, const struct raft_peer_status *progress,
			  uint64 commit)
{
	uint64		target = peer->round_target;

	peer->round_target = commit;
	return progress->state == RAFT_REPLICATE &&
		((target != 0 && progress->match >= target) ||
		 progress->match + PROMOTE_LAG >= commit);
}

static void
promote(Peer *peer)
{
	Quorum__Member *record = store_find_member(worker->tree_rel, peer->id);
	Quorum__MemberChange *change;

	if (record == NULL || record->removed)
		return;
	record->is_learner = false;
	record->promote = false;
	change = reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__ADD_VOTER,
							  peer->id, record);
	if (judge_step(standing_roll(), STEP_PROMOTE, peer->id).reason ==
		RULING_SAFE)
		(void) reconfigure_propose(change);
}

/*
 * On the leader: promote learners that have caught up, and send the list of
 * members to those that are behind.
 */
static void
lead_members(void)
{
	struct raft_status status;

	raft_status(worker->raft, &status);
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];
		struct raft_peer_status progress;

		if (peer->awaited || !peers_progress(peer->id, &progress))
			continue;
		if (progress.state != RAFT_REPLICATE ||
			!standing_takes_part(standing_of(peer)) ||
			peer->report.damage.handicap >= HANDICAP_NO_APPLY)
			send_members(peer);
		if (peer->is_learner && peer->promote &&
			has_caught_up(peer, &progress, status.commit))
			promote(peer);
	}
}

/*
 * On the first leader: record in the log the secret of the cluster, and which
 * instances the members are.  Every founding member knows that by now
 * (founding.c), unless a majority was enough.  Then those that come late are
 * recorded by the leader that meets them.
 */
static void
record_identities(void)
{
	struct raft_status status;
	Quorum__MemberChange *change;
	List	   *members;
	ListCell   *lc;
	bool		due = worker->cluster_uid == 0;

	raft_status(worker->raft, &status);
	for (int i = 0; i < worker->npeers; i++)
		due |= worker->peers[i].claim == 0 && !worker->peers[i].awaited &&
			instances_pinned(&worker->peers[i]) != 0;
	if (!due || !status.commit_in_term || status.joint ||
		status.pending_conf > worker->applied ||
		FAULT_WANTED("hold_identities"))
		return;

	change = reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__UPDATE,
							  worker->meta.member_id, NULL);
	if (worker->cluster_uid == 0)
		identity_draw_secret(change);
	members = store_read_members(worker->tree_rel);
	change->instances = palloc(sizeof(void *) * Max(list_length(members), 1));
	foreach(lc, members)
	{
		const Quorum__Member *member = lfirst(lc);
		const Peer *peer = peers_find(member->id);
		uint64		instance = member->id == worker->meta.member_id ?
			worker->meta.instance : peer != NULL ? instances_pinned(peer) : 0;
		Quorum__MemberInstance *entry;

		if (instance == 0)
			continue;
		entry = palloc(sizeof(*entry));
		quorum__member_instance__init(entry);
		entry->id = member->id;
		entry->instance = instance;
		change->instances[change->n_instances++] = entry;
	}
	(void) reconfigure_propose(change);
}

static bool
contains(const raft_id *ids, int n, uint64 id)
{
	int			i;

	for (i = 0; i < n; i++)
		if (ids[i] == id)
			return true;
	return false;
}

/*
 * Is this id in the configuration?  *learner: only as a learner.
 */
static bool
in_configuration(uint64 id, bool *learner)
{
	struct raft_conf conf;

	raft_current_conf(worker->raft, &conf);
	*learner = contains(conf.learners, conf.n_learners, id) ||
		contains(conf.learners_next, conf.n_learners_next, id);
	return *learner || contains(conf.voters, conf.n_voters, id) ||
		contains(conf.outgoing, conf.n_outgoing, id);
}

/*
 * membership_tick() -- check regularly whether there is something to do for
 * joining or promoting.  Must be called in a turn.
 */
void
membership_tick(void)
{
	ClockTime	now = clock_now();
	bool		learner;

	if (now < worker->membership->next_look)
		return;
	worker->membership->next_look = clock_plus_ms(now, RETRY_MS);

	if (worker->meta.joining)
	{
		if (in_configuration(worker->meta.member_id, &learner))
			joining_end();
		else
			joining_ask();
	}
	else if (!in_configuration(worker->meta.member_id, &learner))
		phase_quarantine(CAUSE_REMOVED, NULL);
	if (!worker->meta.joining)
		requests_joined();
	for (int i = 0; i < worker->npeers; i++)
	{
		/* one that has lost its list cannot even ask, and no leader sends it */
		if (worker->peers[i].asks ||
			(worker->phase == PHASE_RUNNING &&
			 worker->role == MEMBER_CANDIDATE &&
			 standing_of(&worker->peers[i]) == STANDING_SILENT))
			send_members(&worker->peers[i]);
		worker->peers[i].asks = false;
	}
	if (worker->role == MEMBER_LEADER)
	{
		record_identities();
		lead_members();
	}
	cluster_version_tick();
	revision_jump_tick();
}

/*
 * Can this list become that of the peers?  Their number is limited, and their
 * ids must tell them apart.
 */
static bool
members_are_valid(Quorum__Member **members, size_t n)
{
	size_t		i;
	size_t		j;

	if (n > MEMBER_MAX_PEERS)
		return false;
	for (i = 0; i < n; i++)
	{
		if (members[i]->id == 0)
			return false;
		for (j = 0; j < i; j++)
			if (members[j]->id == members[i]->id)
				return false;
	}
	return true;
}

/*
 * membership_take_members() -- a leader has sent the list of members.  It is
 * used until this member's store is as new.
 */
void
membership_take_members(const Quorum__PeerBatch *batch)
{
	Membership *m = worker->membership;
	MemoryContext old;
	size_t		i;

	if (batch->members_index <= stored_index() ||
		batch->members_index <= m->hint_index ||
		!members_are_valid(batch->members, batch->n_members))
		return;
	MemoryContextReset(m->hint_context);
	m->hint = NIL;
	old = MemoryContextSwitchTo(m->hint_context);
	for (i = 0; i < batch->n_members; i++)
	{
		size_t		len;
		char	   *packed = pb_pack(&batch->members[i]->base, &len);

		m->hint = lappend(m->hint,
						  pb_unpack(&quorum__member__descriptor, packed, len));
	}
	MemoryContextSwitchTo(old);
	m->hint_index = batch->members_index;
	worker->peers_changed = true;
}

/* ---------- taking in ---------- */

/*
 * The id of the member that a joining instance is to replace; 0 if there is
 * none.
 *
 * If the instance was restored from a backup, its data may be older than an
 * earlier rejoin.  Then the id in its data is not a member any more, and the
 * member is found by its name.
 */
static uint64
member_to_replace(const Quorum__JoinRequest *join)
{
	bool		learner;
	int			i;

	if (join->old_id == 0)
		return 0;
	if (in_configuration(join->old_id, &learner))
		return join->old_id;
	for (i = 0; i < worker->npeers; i++)
	{
		const Peer *peer = &worker->peers[i];

		if (strcmp(peer->name, join->member->name) == 0 &&
			in_configuration(peer->id, &learner))
			return peer->id;
	}
	return 0;
}

static void
log_refusal(const Quorum__JoinRequest *join, const char *why)
{
	if (worker_may_log(&worker->membership->refused_logged))
		ereport(LOG,
				(errmsg("member \"%s\" may not join", join->member->name),
				 errdetail_internal("%s", why)));
}

/*
 * Tell an instance which member of which cluster it is, if the log has given it
 * this place.  peer may be NULL.
 */
static void
send_welcome(Peer *peer, uint64 claim)
{
	Quorum__Welcome welcome = QUORUM__WELCOME__INIT;
	Quorum__PeerBatch batch = QUORUM__PEER_BATCH__INIT;

	if (peer == NULL || peer->claim != claim)
		return;
	welcome.claim = claim;
	welcome.id = peer->id;
	batch.welcome = &welcome;
	(void) peers_send_state(peer, &batch);
}

/*
 * An instance asks to join as a member that was added.
 *
 * The leader first writes the claim into the log, and confirms it only after
 * that.  So no other instance can join as this member, even after a change of
 * leader.
 */
static void
give_place(Quorum__Member *record, Quorum__Member *instance)
{
	uint64		claim = instance->id;
	Quorum__MemberChange *change;

	if (record->awaited)
	{
		record->awaited = false;
		record->claim = claim;
		if (record->name[0] == '\0')
			record->name = instance->name;
		change = reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__UPDATE,
								  record->id, record);
		(void) reconfigure_propose(change);
	}
	else
		send_welcome(peers_find(record->id), claim);
}

/*
 * Is the member that this instance asks to replace running, or was it until a
 * moment ago?
 *
 * If the member is heard from after the instance has begun to ask, somebody has
 * started a copy beside the original.  Then *both is set.  The copy must never
 * replace the member, not even while that is being restarted.  Without such
 * evidence a short silence is enough, because a member that was quarantined a
 * moment ago may rejoin.
 */
static bool
is_running(uint64 old_id, uint64 claim, bool *both)
{
	Membership *m = worker->membership;
	const Peer *old = peers_find(old_id);
	struct raft_peer_status progress;

	if (m->replacing_claim != claim)
	{
		m->replacing_claim = claim;
		m->replacing_since = clock_now();
	}
	*both = old_id == worker->meta.member_id ||
		(old != NULL &&
		 clock_exceeds(m->replacing_since, old->last_heard, BOTH_RUN_MS));
	/* a new leader counts from its election */
	return *both || (peers_progress(old_id, &progress) &&
					 progress.silent_ticks < SILENT_TICKS);
}

/*
 * Replace the old id of a member by a new one.  from is the sender of the
 * message: the joining instance, or a member that has passed it on.
 */
static void
replace_member(const Quorum__JoinRequest *join, uint64 from)
{
	Quorum__MemberChange *change;
	Quorum__Member *record;
	Quorum__Member *old_record;
	uint64		old_id = member_to_replace(join);
	bool		learner;
	bool		both;

	if (!in_configuration(old_id, &learner))
	{
		log_refusal(join,
					psprintf("It asks to replace member %016llx, which is not one.",
							 (unsigned long long) join->old_id));
		return;
	}
	if (is_running(old_id, join->member->id, &both))
	{
		Peer	   *peer = peers_find(from);
		Quorum__PeerBatch *batch;

		if (!both)
			return;				/* it asks again */
		log_refusal(join, "The member it asks to replace is running.");
		admission_refuse_claim(join->member->id);
		/* the member that has passed the request on must refuse it too */
		if (peer != NULL && (batch = peers_batch(peer)) != NULL)
			batch->refused_claim = join->member->id;
		return;
	}

	old_record = store_find_member(worker->tree_rel, old_id);
	record = palloc(sizeof(*record));
	quorum__member__init(record);
	record->id = record->claim = join->member->id;
	record->name = join->member->name;
	record->conninfo = address_of(join->member->conninfo);
	if (old_record != NULL &&
		(record->conninfo[0] == '\0' ||
		 (join->member->configured && !old_record->configured)))
		record->conninfo = old_record->conninfo;
	if (old_record != NULL &&
		strcmp(record->conninfo, old_record->conninfo) == 0)
	{
		record->former_conninfo = old_record->former_conninfo;
		record->former_configured = old_record->former_configured;
	}
	record->is_learner = true;
	record->promote = !learner || (old_record != NULL && old_record->promote);

	change = reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__ADD_LEARNER,
							  record->id, record);
	change->n_steps = 2;
	change->steps = repalloc(change->steps, 2 * sizeof(void *));
	change->steps[1] = change->steps[0];
	change->steps[0] =
		reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__REMOVE,
						 old_id, NULL)->steps[0];
	(void) reconfigure_propose(change);
}

/*
 * membership_take_join() -- an instance asks to join.
 *
 * Must be called in a turn, but not while entries are being applied.  The
 * instance asks only the members that its configuration names, and the leader
 * may not be one of them.  So the others pass the request on, but only if it
 * comes from the instance itself, so that it cannot go round in circles.
 *
 * The leader does not answer while another change is in progress, because the
 * instance asks again.
 */
void
membership_take_join(Quorum__JoinRequest *join, const PeerHead *head)
{
	uint64		from = head->from;
	Quorum__Member *record;
	struct raft_status status;
	bool		learner;

	if (join->member == NULL || join->member->id == 0 ||
		strlen(join->member->name) >= MEMBER_NAME_LEN ||
		strlen(join->member->conninfo) > MEMBER_CONNINFO_LEN)
		return;

	/*
	 * An instance that has replaced a member knows its id.  But if its data is
	 * from before it first joined, it does not know its cluster.
	 */
	if (head->cluster_id == 0 && worker->meta.cluster_id != 0)
		send_welcome(peers_find(from), from);
	raft_status(worker->raft, &status);
	if (worker->role != MEMBER_LEADER)
	{
		Peer	   *leader = peers_find(status.leader);

		if (leader != NULL && from == join->member->id)
			(void) peers_send_join(leader, join);
		return;
	}
	if (in_configuration(join->member->id, &learner))
		return;
	if (status.pending_conf > worker->applied || status.joint)
		return;
	/* the instance would give up its data, and get none */
	if (damage_is_noted())
		return;
	record = admission_find_place(store_read_members(worker->tree_rel),
								  join->member);
	if (record != NULL &&
		(record->awaited || record->claim == join->member->id))
		give_place(record, join->member);
	else
		replace_member(join, from);
}
