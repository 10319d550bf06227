/*-------------------------------------------------------------------------
 *
 * joining.c
 *	  The side of an instance that asks to join a cluster.
 *
 * The instance asks all members that it knows, again and again, and says in its
 * status why it is not a member yet.  membership.c has the leader's side.
 *
 * After quorum.rejoin() the instance has a new id, but it keeps its old store
 * and log while it asks: they may be all that is left of the cluster.  The
 * store tells whom to ask, and the consensus core is an empty one that gets
 * neither messages nor ticks.  The data is discarded when a leader sends a
 * message to the new id, and has proved that it receives this instance's
 * (trust/instances.c).  Then a quorum has committed the change, and the links
 * work in both directions.  From there on the instance needs no list of its
 * own, also after a crash: each leader sends it one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/joining.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "address/address.h"
#include "member/links/link.h"
#include "member/membership/identity.h"
#include "member/membership/joining.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "store/read/meta.h"
#include "util/subxact.h"

void
joining_start(void)
{
	const char *reason = "This instance asks the members to be taken in.";

	if (worker->meta.replaces == 0)
		reason = "This instance asks the members of pg_quorum.initial_cluster to be taken in.";
	strlcpy(worker->reason, reason, sizeof(worker->reason));
}

/* For subxact_try(); arg points to the List * that gets the members */
static void
read_members(void *arg)
{
	List	  **members = (List **) arg;

	/* a store without a secret is from before the founding */
	if (store_read_meta(worker->tree_rel)->secret.len > 0)
		*members = store_read_members(worker->tree_rel);
}

List *
joining_old_members(void)
{
	List	   *members = NIL;

	if (worker->store_lost)
		return NIL;
	if (subxact_try(read_members, (void *) &members, NULL) != NULL)
		ereport(LOG,
				(errmsg("could not read the members from the store"),
				 errdetail("Only those in pg_quorum.initial_cluster are asked.")));
	return members;
}

/*
 * Add a member to those that are asked, unless it is this one or its address is
 * there already.
 */
static List *
add_to_ask(List *members, Quorum__Member *member)
{
	ListCell   *lc;

	if (member->id == worker->meta.replaces ||
		strcmp(member->name, setting_member_name) == 0 ||
		list_length(members) == MEMBER_MAX_PEERS)
		return members;
	foreach(lc, members)
	{
		const Quorum__Member *other = lfirst(lc);

		if (address_equals(other->conninfo, member->conninfo))
			return members;

		/*
		 * A second address of a member becomes a peer of its own, with
		 * another id.  Any will do, because requests to join name no
		 * receiver.
		 */
		if (other->id == member->id)
			member->id = ~member->id;
	}
	return lappend(members, member);
}

/*
 * The store and the setting can both be out of date, so ask at the addresses of
 * both.
 */
List *
joining_members_to_ask(void)
{
	List	   *members = NIL;
	ListCell   *lc;

	/* the members that it knows may be those of the cluster that it gives up */
	if (worker->meta.joins_at[0] != '\0')
		return list_make1(initial_member(worker->meta.joins_at,
										 worker->meta.joins_at));
	foreach(lc, initial_use_configured(joining_old_members()))
		members = add_to_ask(members, lfirst(lc));
	foreach(lc, initial_members())
		members = add_to_ask(members, lfirst(lc));
	return members;
}

/*
 * Show why the instance is not a member yet, and log it from time to time.
 */
static void
report_not_joined(const char *message, const char *detail)
{
	snprintf(worker->reason, sizeof(worker->reason),
			 "Not taken into the cluster: %s.%s%s",
			 message, detail ? "  " : "", detail ? detail : "");
	if (worker_may_log(&worker->join_logged_at))
		ereport(LOG,
				(errmsg("not taken into the cluster: %s", message),
				 detail ? errdetail_internal("%s", detail) : 0));
}

/*
 * Nobody has answered the requests of quorum.rejoin(): tell what is known about
 * the cause.  The links have logged their errors.
 */
static void
explain_silence(void)
{
	char		errors[MEMBER_REASON_LEN] = "";
	size_t		len = 0;
	int			failed = 0;

	for (int i = 0; i < worker->npeers; i++)
	{
		const Peer *peer = &worker->peers[i];
		const char *error = peer->links[LINK_STATE]->last_error;

		if (error == NULL)
			continue;
		failed++;
		if (len < sizeof(errors))
			len += snprintf(errors + len, sizeof(errors) - len,
							"  Member \"%s\": %s", peer->name, error);
	}
	snprintf(worker->reason, sizeof(worker->reason),
			 "Not taken into the cluster: %s.%s",
			 failed == worker->npeers ? "no member can be reached" :
			 "the members have no quorum, or their leader and this instance cannot reach each other",
			 errors);
}

void
joining_ask(void)
{
	Quorum__JoinRequest join = QUORUM__JOIN_REQUEST__INIT;
	Quorum__Member self = QUORUM__MEMBER__INIT;

	self.id = worker->meta.member_id;
	self.name = setting_member_name;
	self.conninfo = identity_configured_address();
	/* the leader may know a newer address, from quorum.member_update() */
	self.configured = identity_address_is_unchanged();
	join.old_id = worker->meta.replaces;
	join.member = &self;
	for (int i = 0; i < worker->npeers; i++)
		(void) peers_send_join(&worker->peers[i], &join);

	/* a recent refusal says more than any of the following */
	if (!clock_exceeds(worker->join_refused_at, clock_now(), SHOWN_MS))
		return;

	/* it pins a member only when that has sent to its new id */
	if (worker->meta.npins > 0 && !worker->meta.keeps_store)
		strlcpy(worker->reason,
				"This instance was taken in, and waits for the state of the cluster.",
				sizeof(worker->reason));
	else if (worker->npeers == 0)
		report_not_joined("pg_quorum.initial_cluster names no other member", NULL);
	else if (worker->meta.keeps_store)
		explain_silence();
}

void
joining_end(void)
{
	identity_joined();
	phase_enter(PHASE_RUNNING);
	worker->reason[0] = '\0';
	ereport(LOG, (errmsg("joined the cluster")));
}

void
joining_take_batch(const Quorum__PeerBatch *batch)
{
	for (size_t i = 0; i < batch->n_messages; i++)
	{
		uint32		type = batch->messages[i]->type;

		/* only a leader sends these */
		if (type == RAFT_MSG_HEARTBEAT || type == RAFT_MSG_APP)
			worker->join_has_leader = true;
	}
}

void
joining_take_welcome(uint64 cluster_id, const Quorum__Welcome *welcome)
{
	const MemberMeta *meta = &worker->meta;

	/* until it is accepted, its member id is the random number of its request */
	if (!meta->joining || welcome->claim != meta->member_id || welcome->id == 0)
		return;

	/* it must not have applied anything under that number */
	if (meta->keeps_store || worker->applied == 0)
		identity_take_place(cluster_id, welcome->id);
}

void
joining_not_admitted(const char *message, const char *detail)
{
	/* the refusal of a request that this member has passed on */
	if (!worker->meta.joining)
		return;
	worker->join_refused_at = clock_now();
	report_not_joined(message, detail);
}

void
joining_not_replaced(void)
{
	if (worker->meta.joining && worker->meta.replaces != 0)
		phase_quarantine(CAUSE_NOT_REPLACED, NULL);
}
