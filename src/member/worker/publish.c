/*-------------------------------------------------------------------------
 *
 * publish.c
 *	  Publishing the member's status in shared memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/publish.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "member/worker/flush.h"
#include "member/trust/certificates.h"
#include "member/lineage/search.h"
#include "member/links/outdated.h"
#include "member/links/peers.h"
#include "member/reports/backlog.h"
#include "member/reports/disk_meter.h"
#include "member/reports/effort.h"
#include "member/reports/reach.h"
#include "member/reports/reports.h"
#include "member/reports/time_of_day.h"
#include "member/membership/catchup.h"
#include "member/membership/cluster_version.h"
#include "member/membership/membership.h"
#include "member/membership/takeover.h"
#include "member/worker/publish.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "member/upkeep/suspend.h"
#include "member/usage/recent_use.h"
#include "member/volume/sizes.h"
#include "settings/audit.h"

/*
 * Publish what is known about the peers.
 */
static void
publish_peers(bool leading)
{
	MemberShared *s = member_shared;
	MemberPeer	peers[MEMBER_MAX_PEERS];
	MemberReport report;
	struct raft_peer_status progress[RAFT_MAX_PEERS];
	size_t		nprogress = leading ?
		raft_peers(worker->raft, progress, RAFT_MAX_PEERS) : 0;
	int			npeers = Min(worker->npeers, MEMBER_MAX_PEERS);
	int			i;
	size_t		j;

	reports_get(NULL, &report);
	memset(peers, 0, sizeof(MemberPeer) * npeers);
	for (i = 0; i < npeers; i++)
	{
		peers[i].id = worker->peers[i].id;
		strlcpy(peers[i].name, worker->peers[i].name, MEMBER_NAME_LEN);
		if (strlen(worker->peers[i].conninfo) < MEMBER_CONNINFO_LEN)
			strlcpy(peers[i].address, worker->peers[i].conninfo,
					MEMBER_CONNINFO_LEN);
		peers[i].last_heard = worker->peers[i].last_heard;
		peers[i].contact = search_contact(&worker->peers[i]);
		peers[i].older = worker->peers[i].version != 0 &&
			worker->peers[i].version < CLUSTER_VERSION_NEWEST;
		peers[i].disk_low = worker->peers[i].disk != DISK_FINE;
		reports_get(&worker->peers[i], &peers[i].report);
		/* an idle bulk link does not learn that the peer refuses messages */
		peers[i].connected =
			peers_connected_since(&worker->peers[i]) != CLOCK_NEVER;
		for (j = 0; j < nprogress; j++)
		{
			if (progress[j].id != peers[i].id)
				continue;
			peers[i].match_index = progress[j].match;
			/* its last answer can arrive after the link to it has broken */
			if (progress[j].state == RAFT_REPLICATE && !peers[i].connected)
				progress[j].state = RAFT_PROBE;
			strlcpy(peers[i].state, raft_peer_state_name(progress[j].state),
					sizeof(peers[i].state));
		}
		if (worker->peers[i].disk == DISK_FULL ||
			peers[i].report.damage.handicap == HANDICAP_STOPPED)
			strlcpy(peers[i].state, member_role_name(MEMBER_SUSPENDED),
					sizeof(peers[i].state));
	}

	SpinLockAcquire(&s->mutex);
	s->report = report;
	s->npeers = npeers;
	memcpy(s->peers, peers, sizeof(MemberPeer) * npeers);
	SpinLockRelease(&s->mutex);
}

/*
 * Note a new leader, or a new term of the same one.  The loss of the leader is
 * noted without a name, or it would seem to have led until the next one.
 */
static void
note_leader(const MemberStatus *status)
{
	MemberShared *s = member_shared;
	const LeaderChange *last =
		s->nleader_changes > 0 ? &s->leader_changes[s->nleader_changes - 1] : NULL;
	bool		had_leader = last != NULL && last->name[0] != '\0';
	LeaderChange change = {.term = status->term};

	if (status->leader_id == 0 ? !had_leader : had_leader && last->term == status->term)
		return;
	if (status->leader_id != 0)
	{
		Peer	   *leader = peers_find(status->leader_id);

		if (leader == NULL && status->leader_id != status->member_id)
			return;
		strlcpy(change.name, leader != NULL ? leader->name : status->name,
				sizeof(change.name));
		/* it would count as a loss, and be noted again in every turn */
		if (change.name[0] == '\0')
			return;
	}
	change.time = GetCurrentTimestamp();

	SpinLockAcquire(&s->mutex);
	if (s->nleader_changes == MEMBER_LEADER_CHANGES)
		memmove(s->leader_changes, s->leader_changes + 1,
				--s->nleader_changes * sizeof(LeaderChange));
	s->leader_changes[s->nleader_changes++] = change;
	SpinLockRelease(&s->mutex);
}

/* Name the subject of the reason, unless it is empty or has one already */
static void
name_trouble(MemberStatus *status, MemberTrouble trouble)
{
	if (status->reason[0] != '\0' && status->trouble == TROUBLE_OTHER)
		status->trouble = trouble;
}

/*
 * There is no leader: name the members that do not vote because their disks are
 * almost full.
 */
static void
name_suspended(char *reason, size_t size)
{
	size_t		len = 0;
	int			i;

	for (i = 0; i < worker->npeers && len < size; i++)
	{
		if (worker->peers[i].disk != DISK_FULL)
			continue;
		len += snprintf(reason + len, size - len, "%s%s",
						len == 0 ? "Members do not take part because their disks are almost full: " : ", ",
						worker->peers[i].name);
	}
	if (len > 0)
		strlcat(reason, ".", size);
}

/*
 * Does this member lead, or can it send to the leader?  It may hear a leader
 * that refuses its connections.
 */
static bool
reaches_leader(const MemberStatus *status)
{
	Peer	   *leader;

	if (status->leader_id == 0)
		return false;
	leader = peers_find(status->leader_id);
	return leader == NULL || peers_connected(leader);
}

/*
 * Name a peer that refuses this instance without a valid proof (trust/proof.c).
 * A copy that was made before the cluster had its secret can check no proof, so
 * nothing else tells why it has no leader.
 */
static void
name_refusing(char *reason, size_t size)
{
	int			i;

	for (i = 0; i < worker->npeers; i++)
		if (worker->peers[i].refuses)
			snprintf(reason, size,
					 "The server at the address of member \"%s\" refuses this instance: either it is not that member, or this instance is a copy or was removed.",
					 worker->peers[i].name);
}

/*
 * Without a leader, name a peer that has another history.  The operator's next
 * step decides whose writes survive.
 */
static void
name_other_history(char *reason, size_t size)
{
	for (int i = 0; i < worker->npeers; i++)
	{
		if (worker->peers[i].other_history)
			snprintf(reason, size,
					 "This member and member \"%s\" have run from different copies or snapshots of the cluster's data.  The side that gets a majority goes on, so start the other members from the disks whose writes you want to keep.",
					 worker->peers[i].name);
	}
}

/*
 * Say that there is no leader, or that it cannot be reached.  This does not
 * impair the member: requests wait for a leader.
 */
static void
name_unreachable(MemberStatus *status)
{
	if (status->leader_id == 0)
		reach_explain(status->no_leader, sizeof(status->no_leader));
	else if (!reaches_leader(status))
		snprintf(status->no_leader, sizeof(status->no_leader),
				 "The leader cannot be reached: %s.",
				 peers_find(status->leader_id)->name);
}

/*
 * Say so if the store awaits its contents.
 */
static void
name_awaited(MemberStatus *status)
{
	if (worker->store == NULL || !store_meta(worker->store)->awaits_contents)
		return;
	strlcpy(status->reason,
			store_meta(worker->store)->origin->restore ?
			"The cluster serves no client until quorum.import() has filled it." :
			takeover_progress(),
			sizeof(status->reason));
	name_trouble(status, TROUBLE_CONTENTS);
}

static void
name_second_member(MemberStatus *status)
{
	if (worker->store == NULL || !store_meta(worker->store)->awaits_second)
		return;
	strlcpy(status->reason,
			"The cluster serves no client until a second member has joined.",
			sizeof(status->reason));
	name_trouble(status, TROUBLE_FOUNDING);
}

/*
 * Damage is named before all else.  A member that applies no entries because of
 * it sends its clients to the others.
 */
static void
name_damage(MemberStatus *status)
{
	DamageNote	note;
	char		other[MEMBER_REASON_LEN];

	if (likely(!damage_is_noted() && !worker->meta.joining))
		return;
	note = damage_get();
	if ((note.found_at == 0 && !note.copying) ||
		(status->cause != CAUSE_NONE && status->cause != CAUSE_DAMAGED))
		return;
	strlcpy(other, status->reason, sizeof(other));
	if (note.found_at != 0)
		damage_describe(&note, status->reason, sizeof(status->reason));
	else
		strlcpy(status->reason, "This member has discarded damaged data.",
				sizeof(status->reason));
	if (other[0] == '\0')
		status->trouble = TROUBLE_DAMAGE;
	else
		strlcat(status->reason, psprintf("  %s", other), sizeof(status->reason));
	if (worker->handicap >= HANDICAP_NO_APPLY || worker->meta.joining)
	{
		status->cause = CAUSE_DAMAGED;
		status->impaired = true;
	}
}

/*
 * Does a hanging flush keep this member from serving?  A mere delay must not
 * fail its health checks, which would then fail on all members at once.
 */
static bool
flush_impairs(void)
{
	if (!disk_hangs())
		return false;
	return flush_delays_apply() ||
		disk_present_flush_ms() >= setting_request_timeout;
}

/*
 * This member works.  Say what is wrong all the same.
 */
static void
add_notice(MemberStatus *status)
{
	bool		refuses = gauge_get(&member_shared->most_disks_low) != 0;

	if (refuses && sizes_get().member.is_alone)
		strlcpy(status->reason,
				"The disk is almost full: the store must not grow.",
				sizeof(status->reason));
	else if (refuses)
		snprintf(status->reason, sizeof(status->reason),
				 "The disks of most members are almost full: the store must not grow.%s",
				 worker->disk == DISK_FINE ? "" :
				 "  This member's disk is one of them.");
	else if (worker->disk != DISK_FINE)
		strlcpy(status->reason, "The disk is almost full.",
				sizeof(status->reason));
	name_trouble(status, TROUBLE_DISKS);
	if (status->reason[0] == '\0' && disk_is_slow())
		strlcpy(status->reason, "The disk is slow.", sizeof(status->reason));
	if (status->reason[0] == '\0' && disk_hangs())
		strlcpy(status->reason, REASON_FLUSH_HANGS, sizeof(status->reason));
	name_trouble(status, TROUBLE_SLOW_DISK);
	if (status->reason[0] == '\0')
		time_of_day_check(status->reason, sizeof(status->reason));
	name_trouble(status, TROUBLE_TIME_OF_DAY);
	if (status->reason[0] == '\0')
		strlcpy(status->reason, certificates_problem(), sizeof(status->reason));
	name_trouble(status, TROUBLE_CERTIFICATE);
	if (status->reason[0] == '\0')
		cluster_version_check(status->reason, sizeof(status->reason));
	name_trouble(status, TROUBLE_OLDER_MEMBERS);
	if (status->reason[0] == '\0')
		name_refusing(status->reason, sizeof(status->reason));
	if (status->reason[0] == '\0' && status->leader_id == 0)
		name_other_history(status->reason, sizeof(status->reason));
	name_trouble(status, TROUBLE_REFUSED);
	if (status->reason[0] != '\0' && settings_problem()[0] != '\0')
		strlcat(status->reason, "  ", sizeof(status->reason));
	strlcat(status->reason, settings_problem(), sizeof(status->reason));
}

/*
 * publish_applied() -- show in the status that entries have been applied.
 *
 * Called before their clients are answered, who may read the status next.
 */
void
publish_applied(void)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	MemberStatus *status = &member_shared->status;

	SpinLockAcquire(&member_shared->mutex);
	status->applied_index = worker->applied;
	status->commit_index = Max(status->commit_index, worker->applied);
	status->last_index = Max(status->last_index, worker->applied);
	status->cluster_version = meta->format;
	status->revision = meta->revision;
	status->compacted_revision = meta->compacted_revision;
	SpinLockRelease(&member_shared->mutex);
}

static MemberRole
role_to_show(void)
{
	if (worker->phase == PHASE_IDLE)
		return MEMBER_IDLE;
	if (worker->cause != CAUSE_NONE)
		return MEMBER_QUARANTINED;
	if (worker->meta.joining && worker->raft != NULL)
		return MEMBER_JOINING;
	return worker->role;
}

/*
 * publish_status() -- copy the member's status into shared memory.  The peers'
 * status is copied at most every UPKEEP_MS.
 */
void
publish_status(void)
{
	ClockTime	now = clock_now();
	MemberShared *s = member_shared;
	MemberStatus status;

	effort_note_turn(now);
	backlog_note_turn(now, catchup_progress);

	memset(&status, 0, sizeof(status));
	status.cluster_id = worker->meta.cluster_id;
	status.cluster_uid = worker->cluster_uid;
	status.member_id = worker->meta.member_id;
	status.instance = worker->meta.instance;
	strlcpy(status.name, setting_member_name, sizeof(status.name));
	status.role = role_to_show();
	status.cause = worker->cause;
	status.asks_to_rejoin = worker->phase == PHASE_ASKING;
	strlcpy(status.reason, worker->reason, sizeof(status.reason));
	if (phase_is_unfounded())
		status.trouble = TROUBLE_FOUNDING;
	status.term = worker->meta.term;
	if (worker->raft != NULL)
	{
		struct raft_status raft;

		raft_status(worker->raft, &raft);
		/*
		 * Applying a configuration can change a learner into a voter or back,
		 * without a notification.
		 */
		if (status.role == MEMBER_FOLLOWER || status.role == MEMBER_LEARNER)
			status.role = raft.learner ? MEMBER_LEARNER : MEMBER_FOLLOWER;
		status.leader_id = raft.leader;
		status.term = raft.term;
		status.commit_index = raft.commit;
		status.first_index = raft.first;
		status.last_index = raft.last;
	}
	if (worker->store != NULL)
	{
		const Quorum__StoreMeta *meta = store_meta(worker->store);

		status.applied_index = worker->applied;
		status.cluster_version = meta->format;
		status.revision = meta->revision;
		status.compacted_revision = meta->compacted_revision;
	}

	if (flush_impairs() && status.reason[0] == '\0')
	{
		strlcpy(status.reason, REASON_FLUSH_HANGS, sizeof(status.reason));
		/* until then it can only delay clients */
		if (!worker->locked_out &&
			disk_present_flush_ms() < setting_request_timeout)
			name_trouble(&status, TROUBLE_SLOW_DISK);
	}
	if (worker->locked_out)
	{
		if (status.reason[0] == '\0')
			strlcpy(status.reason, REASON_LOCKED_OUT, sizeof(status.reason));
		if (status.role == MEMBER_LEADER && worker->npeers > 0)
		{
			/* it has handed leadership over, and does not know to whom */
			status.role = MEMBER_FOLLOWER;
			status.leader_id = 0;
		}
	}

	if (suspend_reason()[0] != '\0' && worker->raft != NULL &&
		status.role != MEMBER_QUARANTINED)
	{
		/* the others treat an instance that has not joined differently */
		if (status.role != MEMBER_JOINING)
			status.role = MEMBER_SUSPENDED;
		status.leader_id = 0;
		status.cause = CAUSE_DISK_FULL;
		strlcpy(status.reason, suspend_reason(), sizeof(status.reason));
	}
	if (worker->raft != NULL && status.leader_id == 0 &&
		status.reason[0] == '\0')
	{
		name_suspended(status.reason, sizeof(status.reason));
		name_trouble(&status, TROUBLE_DISKS);
	}
	if (worker->raft != NULL && status.reason[0] == '\0' &&
		certificates_problem()[0] != '\0' && !reaches_leader(&status))
	{
		strlcpy(status.reason, certificates_problem(), sizeof(status.reason));
		name_trouble(&status, TROUBLE_CERTIFICATE);
	}
	if (worker->raft != NULL && status.reason[0] == '\0')
		name_awaited(&status);
	if (worker->raft != NULL && status.reason[0] == '\0')
		name_second_member(&status);
	status.stays_learner = status.role == MEMBER_LEARNER &&
		membership_stays_learner();
	status.impaired = status.reason[0] != '\0';
	if (!status.impaired && worker->store != NULL && worker->raft != NULL)
	{
		add_notice(&status);
		name_unreachable(&status);
	}
	if (outdated_explain(status.reason, sizeof(status.reason)))
		name_trouble(&status, TROUBLE_OUTDATED_MEMBERS);
	name_damage(&status);

	if (status.leader_id == 0)
		status.leader_lost_at = s->status.leader_id != 0 ? now :
			s->status.leader_lost_at;
	note_leader(&status);

	SpinLockAcquire(&s->mutex);
	s->status = status;
	SpinLockRelease(&s->mutex);

	if (clock_exceeds(worker->peers_published_at, now, UPKEEP_MS))
	{
		worker->peers_published_at = now;
		recent_use_sample(worker->meta.member_id, now);
		publish_peers(status.role == MEMBER_LEADER && worker->raft != NULL);
	}
}
