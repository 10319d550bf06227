/*-------------------------------------------------------------------------
 *
 * founding.c
 *	  The first start of a cluster: when its first leader may be elected.
 *
 * A founding member that has lost its data looks like one that starts for the
 * first time.  So the members must know each other's instances before there is
 * anything to lose.  README.md has the proof.  There are three steps:
 *
 * 1. Each member connects to all others.  When it knows the instances of all
 *	  of them, it tells them this set.  Only a hash is sent.
 * 2. When all others have told the same set, the member stores it.
 * 3. When all others have stored it, the member takes part in elections.
 *
 * A message of the consensus core shows that its sender has got that far.  So
 * the receiver need not wait for the others any more.
 *
 * Until step 2 nothing is stored, and an instance can be replaced by another
 * one.
 *
 * With pg_quorum.founding_quorum = majority there are no such steps.  A member
 * takes part when it has tried all others, a majority has answered, and none
 * has refused it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/founding.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "member/trust/instances.h"
#include "member/membership/founding.h"
#include "member/membership/identity.h"
#include "member/process/launcher.h"
#include "member/state/initial.h"
#include "settings/settings.h"
#include "store/read/meta.h"

/* How the reason begins while a peer is in another cluster that has data */
#define REASON_STRANGER			"A cluster is founded already"

/* Stands for the origin of a store that has none */
static const Quorum__Origin no_origin = QUORUM__ORIGIN__INIT;

/*
 * founding_pending() -- see founding.h.
 *
 * Each member that has voted for the first leader, or has an entry of its log,
 * has stored a higher term.  So after the founding, each majority has a member
 * for which this is false, and which can be elected.
 */
bool
founding_pending(void)
{
	return !worker->meta.joining && !worker->meta.founding &&
		worker->meta.term <= Max(FOUNDING_TERM, worker->meta.etcd_term) &&
		store_read_meta(worker->tree_rel)->secret.len == 0;
}

void
founding_init_origin(Quorum__Origin *origin, uint32 cluster_version)
{
	quorum__origin__init(origin);
	origin->cluster_version = cluster_version;
	origin->digest = cluster_version;
}

const char *
founding_difference(const Quorum__Origin *own, const Quorum__Origin *other)
{
	own = own != NULL ? own : &no_origin;
	other = other != NULL ? other : &no_origin;
	if (own->etcd_cluster != other->etcd_cluster)
		return "they do not have directories of the same cluster of etcd";
	if (own->cluster_version != other->cluster_version)
		return "they were first started with different releases of pg_quorum";
	if (own->etcd_members != other->etcd_members ||
		own->digest != other->digest)
		return "their directories of etcd list different members, so run etcd again until all have caught up";
	if (own->restore != other->restore)
		return "they differ in pg_quorum.initial_cluster_state";
	if (own->majority != other->majority)
		return "they differ in pg_quorum.founding_quorum";
	return NULL;
}

static const Quorum__Origin *
origin(void)
{
	const Quorum__Origin *stored = store_meta(worker->store)->origin;

	return stored != NULL ? stored : &no_origin;
}

static bool
needs_all(void)
{
	return !origin()->majority;
}

static void
take_part(void)
{
	phase_enter(PHASE_RUNNING);
	worker->cause = CAUSE_NONE;
	worker->reason[0] = '\0';
}

/*
 * The instance at a peer's address: the stored one, or the one that is connected
 * now.  0: none.
 */
static uint64
instance_of(Peer *peer)
{
	uint64		instance = instances_pinned(peer);

	if (instance == 0 && peers_connected_since(peer) != CLOCK_NEVER)
		instance = peer->met;
	return instance;
}

/*
 * Store the instances of all founding members at once.
 */
static void
store_founders(void)
{
	int			i;

	if (worker->meta.npins > 0)
		return;
	for (i = 0; i < worker->npeers; i++)
	{
		PeerPin    *pin;

		if (worker->peers[i].awaited)
			continue;
		pin = &worker->meta.pins[worker->meta.npins++];
		memset(pin, 0, sizeof(PeerPin));
		pin->id = worker->peers[i].id;
		pin->instance = worker->peers[i].met;
	}
	identity_write_meta();
}

static void
add_name(StringInfo names, const char *name)
{
	appendStringInfo(names, "%s%s", names->len > 0 ? ", " : "", name);
}

/*
 * A peer refuses this instance, or has founded the cluster in another way.
 */
static void
note_refusal(const Peer *peer)
{
	if (peer->refuses)
		snprintf(worker->reason, sizeof(worker->reason),
				 "The cluster exists already, and this instance does not have its data: member \"%s\" refuses it.",
				 peer->name);
	else
		snprintf(worker->reason, sizeof(worker->reason),
				 "The cluster exists already, and this instance does not fit member \"%s\": %s.",
				 peer->name, peer->disagrees);
	if (worker->cause != CAUSE_CLUSTER_EXISTS)
		ereport(LOG,
				(errmsg("member does not take part, because its cluster exists already"),
				 errdetail("%s", worker->reason),
				 setting_auto_rejoin ?
				 errhint("It joins as a fresh member by itself, when the cluster contacts it.") :
				 errhint("Call quorum.rejoin() to join the cluster as a fresh member.")));
	worker->cause = CAUSE_CLUSTER_EXISTS;
}

/*
 * The three steps.  Returns whether they are done, or else sets the reason.
 */
static bool
found_with_all(void)
{
	struct raft_conf conf;
	StringInfoData missing;
	StringInfoData behind;
	uint64		founders = worker->meta.instance;
	bool		stored = true;
	int			i;

	initStringInfo(&missing);
	initStringInfo(&behind);
	raft_current_conf(worker->raft, &conf);
	if (worker->npeers + 1 < (int) conf.n_voters)
		add_name(&missing, "members without an address");
	for (i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];
		uint64		instance = instance_of(peer);

		/* the numbers are random, so this is a hash of the set */
		founders ^= instance;
		if (!peer->awaited && (instance == 0 || peer->disagrees != NULL))
			add_name(&missing, peer->name);
	}
	worker->founders = missing.len == 0 ? founders : 0;
	for (i = 0; i < worker->npeers; i++)
	{
		const Peer *peer = &worker->peers[i];

		if (peer->awaited)
			continue;
		if (peer->founders != founders)
			add_name(&behind, peer->name);
		stored = stored && peer->founders_stored;
	}
	if (missing.len > 0)
		snprintf(worker->reason, sizeof(worker->reason),
				 "The cluster is not founded yet, because this member has no contact with: %s.  Start them, or %s.",
				 missing.data,
				 origin()->etcd_cluster != 0 ?
				 "set pg_quorum.founding_quorum = majority on all members" :
				 "leave them out of pg_quorum.initial_cluster on all members and add them later");
	else if (behind.len > 0)
		snprintf(worker->reason, sizeof(worker->reason),
				 "The cluster is not founded yet, because these members have no contact with all others: %s.",
				 behind.data);
	else
	{
		store_founders();
		return stored;
	}
	return false;
}

/*
 * A peer with an old directory of etcd may not know this member's address.  It
 * can refuse, which takes no connection of its own, but cannot answer.  So its
 * silence counts like that of a machine that is down.
 */
static bool
may_yet_answer(Peer *peer)
{
	ClockTime	since = peers_connected_since(peer);

	if (origin()->etcd_cluster != 0 && since != CLOCK_NEVER)
		return !clock_exceeds(since, clock_now(), setting_election_timeout);
	return !peers_unreachable(peer);
}

/*
 * May this member take part, if a majority is enough?  If not, sets the reason.
 *
 * A member that can be reached must have answered, because it may know that
 * this one has lost its data.  A stranger may have etcd's data, and a
 * quarantined member the cluster's.  Then the others must not found an empty
 * cluster, not even while that member is being restarted.
 */
static bool
found_with_majority(void)
{
	struct raft_conf conf;
	struct raft_status status;
	StringInfoData missing;
	const Peer *has_data = NULL;
	bool		founded = false;
	bool		waits = false;
	size_t		voters;

	initStringInfo(&missing);
	raft_current_conf(worker->raft, &conf);
	raft_status(worker->raft, &status);
	voters = status.learner ? 0 : 1;
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];
		bool		connected = peers_connected_since(peer) != CLOCK_NEVER;

		if (connected && instance_of(peer) != 0 && peer->version != 0)
		{
			voters += !peer->is_learner && peer->disagrees == NULL;
			founded |= !peer->founding;
		}
		else if (!peer->awaited)
		{
			add_name(&missing, peer->name);
			waits |= may_yet_answer(peer) ||
				(peer->stranger && origin()->etcd_cluster == 0);
			if (peer->has_data)
				has_data = peer;
		}
	}
	if (has_data != NULL && !founded)
	{
		snprintf(worker->reason, sizeof(worker->reason),
				 "This member founds no cluster, because member \"%s\" has the data of one, and is quarantined.  Make a new cluster of that member, and add the others to it.",
				 has_data->name);
		return false;
	}
	snprintf(worker->reason, sizeof(worker->reason),
			 "The cluster is not founded yet, because this member has no contact with: %s.",
			 missing.data);
	return !waits && voters > conf.n_voters / 2;
}

/*
 * If a member that runs does not fit this one, give that as the reason.
 */
static void
name_misfit(const Peer *peer)
{
	if (peer->disagrees != NULL)
		snprintf(worker->reason, sizeof(worker->reason),
				 "The cluster is not founded yet, because this member does not fit member \"%s\": %s.",
				 peer->name, peer->disagrees);
	else if (peer->stranger)
		snprintf(worker->reason, sizeof(worker->reason),
				 "The cluster is not founded yet, because member \"%s\" belongs to another cluster.  %s",
				 peer->name,
				 origin()->etcd_cluster != 0 ?
				 "It has no data directory of etcd, or that of another cluster." :
				 "It has another pg_quorum.initial_cluster or pg_quorum.initial_cluster_token, or a data directory of etcd, which this member lacks.");
}

/*
 * A peer runs a cluster that is founded and is not this member's.  The member
 * waits, since all members may be replaced one after the other.  After a
 * takeover, a member with an empty disk finds the same: the cluster has etcd's
 * id, which does not follow from the settings.
 */
static void
name_founded_stranger(const Peer *peer, bool is_news)
{
	snprintf(worker->reason, sizeof(worker->reason),
			 REASON_STRANGER ": member \"%s\" belongs to another cluster than the one that this instance would found.",
			 peer->name);
	if (!is_news)
		return;
	ereport(LOG,
			(errmsg("member waits for the other members of its new cluster"),
			 errdetail("%s", worker->reason),
			 launcher_is_present() ?
			 errhint("If all members are being replaced, go on with the next one.  If only this one has lost its data, run \"etcdctl member remove\" and \"etcdctl member add\" for it, and start it with --initial-cluster-state existing.") :
			 errhint("If all members are being replaced, go on with the next one.  If only this one has lost its data, remove it from that cluster, and add it again.")));
}

/* The reason may still be that of an earlier tick */
static void
name_takeover(void)
{
	static const char why[] =
		"  A takeover of etcd first compares the data of its voters.";

	if (worker->reason[0] != '\0' && strstr(worker->reason, why) == NULL)
		strlcat(worker->reason, why, sizeof(worker->reason));
}

/*
 * founding_tick() -- take the next step of the founding, if that is possible,
 * and tell the other members.
 *
 * Members also need these messages to learn that the sender knows their
 * instance.
 */
void
founding_tick(void)
{
	bool		had_stranger = strncmp(worker->reason, REASON_STRANGER,
									   strlen(REASON_STRANGER)) == 0;
	bool		done = needs_all() ? found_with_all() : found_with_majority();
	const Peer *refuses = NULL;
	const Peer *founded = NULL;

	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (instance_of(peer) != 0)
			peers_greet(peer);
		if (peer->refuses || (peer->disagrees != NULL && !peer->founding))
			refuses = peer;
		if (peer->stranger && peer->has_data)
			founded = peer;
		name_misfit(peer);
	}
	if (refuses != NULL)
	{
		note_refusal(refuses);
		return;
	}
	worker->cause = CAUSE_NONE;
	if (done)
	{
		ereport(LOG,
				(needs_all() ? errmsg("all founding members know each other") :
				 errmsg("a majority of the founding members know each other")));
		take_part();
	}
	else if (founded != NULL)
		name_founded_stranger(founded, !had_stranger);
	else if (origin()->etcd_cluster != 0)
		name_takeover();
}

static bool
may_change_ids(void)
{
	return launcher_is_present() && phase_takes_part() &&
		worker->cluster_uid == 0 && worker->takeover == NULL &&
		founding_pending();
}

/* The id of the cluster in which this member and a stranger can meet, or 0 */
static uint64
common_cluster_id(const Peer *peer)
{
	uint64		by_names = initial_id_by_names();
	uint64		by_address = initial_id_by_members(initial_members_by_address());

	if (peer->stranger_ids[0] == by_address)
		return peer->has_data ? by_address : 0;
	return peer->stranger_ids[0] == by_names ||
		peer->stranger_ids[1] == by_names ? by_names : 0;
}

bool
founding_change_ids(void)
{
	for (int i = 0; i < worker->npeers; i++)
	{
		const Peer *peer = &worker->peers[i];
		uint64		id;

		if (!peer->stranger || !may_change_ids() ||
			(id = common_cluster_id(peer)) == 0 ||
			id == worker->meta.cluster_id)
			continue;
		ereport(LOG,
				(errmsg("restarting cluster bootstrap with a cluster id that member \"%s\" can share",
						peer->name),
				 errdetail("The two members had derived different ids from their initial settings.")));
		/* its own id does not fit this one, so the next start founds anew */
		worker->meta.cluster_id = id;
		identity_write_meta();
		phase_enter_later(PHASE_STARTING_OVER);
		return true;
	}
	return false;
}

/*
 * Do two founders mean the same cluster, but begin it with different stores?
 * They do if only one of their directories of etcd has seen a change of the
 * members, or if this founder comes late, with another release.  Where all
 * founders are needed none is late: this one has lost its data.
 */
static bool
differs_in_store_only(const Quorum__Origin *other)
{
	Quorum__Origin alike = *origin();

	if (other == NULL)
		return false;
	alike.etcd_members = other->etcd_members;
	alike.digest = other->digest;
	if (!needs_all())
		alike.cluster_version = other->cluster_version;
	return founding_difference(origin(), other) != NULL &&
		founding_difference(&alike, other) == NULL;
}

/*
 * founding_take() -- see founding.h.
 */
bool
founding_take(uint64 from, const Quorum__PeerBatch *batch)
{
	Peer	   *peer = peers_find(from);

	if (peer != NULL)
	{
		peer->founding = batch->founding;
		peer->stranger = peer->has_data = false;
	}
	if (worker->phase != PHASE_FOUNDING)
	{
		/* it has come late, and waits for an answer */
		if (peer != NULL && batch->founding && !needs_all())
			peers_greet(peer);
		return true;
	}
	if (!batch->founding && differs_in_store_only(batch->origin))
	{
		worker->founded_otherwise = true;
		return false;
	}
	if (peer == NULL)
		return false;
	/* such a member has given its origin up, and waits for the store */
	if (batch->origin == NULL && origin()->etcd_cluster != 0)
	{
		peer->disagrees = NULL;
		return false;
	}
	peer->founders = batch->founders;
	peer->founders_stored = batch->founders_stored;
	peer->disagrees = founding_difference(origin(), batch->origin);
	if (!needs_all() || peer->disagrees != NULL || batch->n_messages == 0 ||
		instances_pinned(peer) == 0)
		return false;
	take_part();
	return true;
}
