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
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/founding.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "member/links/instances.h"
#include "member/membership/founding.h"
#include "member/membership/identity.h"
#include "store/store.h"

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
		worker->meta.term <= FOUNDING_TERM &&
		store_read_meta(worker->tree_rel)->secret.len == 0;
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
		PeerPin    *pin = &worker->meta.pins[worker->meta.npins++];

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
 * A peer refuses this instance.
 */
static void
note_refusal(const Peer *peer)
{
	snprintf(worker->reason, sizeof(worker->reason),
			 "The cluster exists already, and this instance does not have its data: member \"%s\" refuses it.",
			 peer->name);
	if (worker->cause != CAUSE_CLUSTER_EXISTS)
		ereport(LOG,
				(errmsg("member does not take part, because its cluster exists already"),
				 errdetail("%s", worker->reason),
				 errhint("Call quorum.rejoin() to join the cluster as a fresh member.")));
	worker->cause = CAUSE_CLUSTER_EXISTS;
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
	struct raft_conf conf;
	StringInfoData missing;
	StringInfoData behind;
	const Peer *refuses = NULL;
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
		if (instance == 0)
			add_name(&missing, peer->name);
		if (peer->refuses)
			refuses = peer;
	}
	worker->founders = missing.len == 0 ? founders : 0;
	for (i = 0; i < worker->npeers; i++)
	{
		const Peer *peer = &worker->peers[i];

		if (peer->founders != founders)
			add_name(&behind, peer->name);
		stored = stored && peer->founders_stored;
	}
	if (missing.len == 0 && behind.len == 0)
		store_founders();
	for (i = 0; i < worker->npeers; i++)
		if (instance_of(&worker->peers[i]) != 0)
			peers_greet(&worker->peers[i]);

	if (refuses != NULL)
	{
		note_refusal(refuses);
		return;
	}
	worker->cause = CAUSE_NONE;
	if (missing.len > 0)
		snprintf(worker->reason, sizeof(worker->reason),
				 "The cluster is not founded yet, because this member has no contact with: %s.  Start them, or leave them out of pg_quorum.initial_cluster on all members and add them later.",
				 missing.data);
	else if (behind.len > 0)
		snprintf(worker->reason, sizeof(worker->reason),
				 "The cluster is not founded yet, because these members have no contact with all others: %s.",
				 behind.data);
	else if (stored)
	{
		ereport(LOG, (errmsg("all founding members know each other")));
		take_part();
	}
}

/*
 * founding_take() -- see founding.h.
 */
bool
founding_take(uint64 from, const Quorum__PeerBatch *batch)
{
	Peer	   *peer = peers_find(from);

	if (peer == NULL)
		return false;
	peer->founders = batch->founders;
	peer->founders_stored = batch->founders_stored;
	if (batch->n_messages == 0 || instances_pinned(peer) == 0)
		return false;
	take_part();
	return true;
}
