/*-------------------------------------------------------------------------
 *
 * search.c
 *	  Looking for clusters that share an ancestor with this one.
 *
 * Such a cluster is a "relative".  A member sends an inquiry (inquiry.c) to
 * each of its targets (targets.c) every few seconds, and believes only what it
 * finds at an address that it has dialed.  Each inquiry has its own
 * connection, which the receiver ends with an error that contains the answer
 * (answer.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/search.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "address/address.h"
#include "member/lineage/relative.h"
#include "member/lineage/search.h"
#include "member/lineage/yield.h"
#include "member/reports/reach.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"
#include "store/read/meta.h"

/* The pause after an inquiry that has found a relative */
#define PAUSE_FOUND_MS			LINK_PAUSE_MAX_MS

/* The pause if a relative may yet appear, and if an unrelated server is there */
#define PAUSE_ABSENT_MS			LINK_PAUSE_REFUSED_MS
#define PAUSE_UNRELATED_MS		(6 * LINK_PAUSE_REFUSED_MS)

static void
close_connection(Target *target)
{
	if (target->connection != NULL)
		network_close(target->connection);
	target->connection = NULL;
	target->sent_at = 0;
}

static void
forget_result(Target *target)
{
	close_connection(target);
	memset(&target->found, 0, sizeof(Relative));
	target->is_reported = false;
	target->supersedes = false;
	target->precedes_since = 0;
}

void
search_hang_up(void)
{
	ListCell   *lc;

	foreach(lc, worker->search->targets)
		close_connection(lfirst(lc));
}

/* ---------- beginning inquiries ---------- */

/* peer is the one at the target's address, or NULL */
static bool
is_worth_asking(const Target *target, const Peer *peer)
{
	/* the link to the peer tells whether its own cluster is there */
	if (peer != NULL)
		return target->link_met_other_cluster;
	if (target->of_former_member || worker->cause != CAUSE_NONE)
		return true;

	/* any other address is asked once, and then while a relative is there */
	return target->ended_at == 0 || target->found.relation != CONTACT_UNKNOWN;
}

/* Begin an inquiry if one is due.  Returns whether the target is still needed. */
static bool
tick_target(Target *target)
{
	bool		is_due = target->connection == NULL && clock_now() >= target->next_at;
	const Peer *peer;

	if (!is_due && target->found.relation == CONTACT_UNKNOWN)
		return true;

	peer = target_peer(target);
	target->link_met_other_cluster = peer != NULL &&
		peer->failure == CONTACT_OTHER_CLUSTER;
	if (!is_worth_asking(target, peer))
	{
		forget_result(target);
		target->next_at = clock_plus_ms(clock_now(), RETRY_MS);
		return target->of_former_member;
	}
	if (is_due)
		target->connection = network_open(target->name, target->address);
	return true;
}

void
search_tick(void)
{
	Search	   *search = worker->search;
	ListCell   *lc;

	if (!targets_prepare())
		return;
	for (int i = 0; i < worker->npeers; i++)
	{
		const Peer *peer = &worker->peers[i];

		if (peer->failure == CONTACT_OTHER_CLUSTER)
			targets_add(peer->name, peer->conninfo, false);
	}
	foreach(lc, search->targets)
	{
		Target	   *target = lfirst(lc);

		if (tick_target(target))
			continue;
		Assert(target->connection == NULL);
		search->targets = foreach_delete_current(search->targets, lc);
		pfree(target->address);
		pfree(target);
	}
}

/* Returns false if the connection has failed */
static bool
send_inquiry(Target *target)
{
	const Quorum__Member *self = store_find_member(worker->tree_rel,
												   worker->meta.member_id);
	char	   *own_address = self != NULL ? address_of(self->conninfo) : "";
	StringInfo	message;

	world_random(target->challenge, CHALLENGE_BYTES);
	message = inquiry_make(worker->search->lineage, target->challenge,
						   own_address);
	target->sent_at = clock_now();
	return network_put(target->connection, message->data, message->len);
}

/* ---------- taking answers ---------- */

/*
 * The member that has founded this cluster still answers from the old one.  So
 * the founder was a copy of it, and this cluster is a copy too.
 */
static void
store_that_cluster_is_copy(void)
{
	XLogRecPtr	lsn;
	ListCell   *lc;

	for_each_from(lc, worker->search->lineage, 1)
	{
		Quorum__Ancestor *ancestor = lfirst(lc);

		ancestor->copied = true;
	}
	worker->meta.was_copy = true;
	lsn = logring_write_meta(worker->log_rel, &worker->meta, sizeof(MemberMeta));
	world_flush(lsn);
}

static void
record_relative(Target *target, const Quorum__InquiryAnswer *answer)
{
	const Quorum__Ancestor *common = lineage_find(worker->search->lineage,
												  answer->common);
	Relative   *found = &target->found;
	bool		is_new = found->uid != answer->cluster->uid;

	/* inquiry_unseal() has checked the answer with this ancestor's key */
	Assert(common != NULL);
	if (answer->is_founder && !common->copied)
		store_that_cluster_is_copy();

	relative_decode(answer->cluster, found);
	strlcpy(found->address, address_of(target->address), sizeof(found->address));
	if (found->relation == CONTACT_PREDECESSOR)
		found->parted_at = common->revision;
	target->is_reported = !common->copied || answer->finds_sender;
	target->supersedes = answer->supersedes &&
		answer->common == worker->cluster_uid && target_peer(target) != NULL;
	if (!is_new)
		return;

	target->found_since = clock_now();
	target->outlived = false;
	target->precedes_since = 0;
	ereport(LOG,
			(errmsg("member \"%s\" %s", found->member,
					contact_phrase(found->relation)),
			 errdetail("That is cluster %016llx.",
					   (unsigned long long) found->cluster_id)));
}

/*
 * After a change of the certificate authority, a relative cannot be asked.  Only
 * its address tells that the server may be one.
 */
static void
record_other_authority(Target *target)
{
	Relative   *found = &target->found;

	found->relation = CONTACT_CERTIFICATE;
	strlcpy(found->address, address_of(target->address), sizeof(found->address));
}

/* The pause after an inquiry, whose error is that of end_inquiry() */
static int
choose_pause_ms(const Target *target, const PeerError *error)
{
	/* both clusters may take writes until a further answer has come */
	if (target->precedes_since != 0)
	{
		int64		waited_ms = (clock_now() - target->precedes_since) / 1000;

		return (int) Min(RETRY_MS + waited_ms, PAUSE_FOUND_MS);
	}
	if (target->is_reported)
		return PAUSE_FOUND_MS;
	if (target_peer(target) != NULL)
		return PAUSE_ABSENT_MS;
	if (error == NULL || strcmp(error->sqlstate, PEER_RELATIVE) == 0)
		return PAUSE_UNRELATED_MS;

	/* the server is down, or is being started or stopped */
	if (reach_classify(error) <= CONTACT_NOT_READY)
		return PAUSE_ABSENT_MS;
	return PAUSE_UNRELATED_MS;
}

/*
 * Record the result of an inquiry, and close its connection.  error has ended
 * that, or is NULL if no answer has come in time.
 */
static void
end_inquiry(Target *target, const PeerError *error)
{
	Outgoing   *connection = target->connection;
	const Quorum__InquiryAnswer *answer = NULL;

	if (error != NULL && target->sent_at != 0)
		answer = inquiry_unseal(worker->search->lineage, target->challenge,
								error->proof);

	/* the error belongs to the connection, so that is closed last */
	target->connection = NULL;
	if (answer != NULL && answer->cluster != NULL)
	{
		record_relative(target, answer);
		yield_weigh(target, answer);
	}
	else
		forget_result(target);
	target->sent_at = 0;
	if (error != NULL && strcmp(error->sqlstate, PEER_BAD_TLS) == 0 &&
		target_peer(target) == NULL && !worker->meta.was_copy)
		record_other_authority(target);

	target->ended_at = clock_now();

	/* an answer without a cluster is from this very member, which stays there */
	if (answer != NULL && answer->cluster == NULL)
		target->next_at = CLOCK_NEVER;
	else
		target->next_at = clock_plus_ms(target->ended_at,
										choose_pause_ms(target, error));
	network_close(connection);
}

static void
poll_inquiry(Target *target)
{
	switch (network_poll(target->connection))
	{
		case OUTGOING_OPENING:
			break;
		case OUTGOING_FAILED:
			end_inquiry(target, network_error(target->connection));
			break;
		case OUTGOING_UP:
			if (target->sent_at == 0)
			{
				if (!send_inquiry(target))
					end_inquiry(target, network_error(target->connection));
			}
			else if (clock_exceeds(target->sent_at, clock_now(), LINK_TIMEOUT_MS))
				end_inquiry(target, NULL);
			break;
	}
}

void
search_poll(void)
{
	ListCell   *lc;

	foreach(lc, worker->search->targets)
	{
		Target	   *target = lfirst(lc);

		if (!targets_prepare())
			forget_result(target);
		else if (target->connection != NULL)
			poll_inquiry(target);
	}
}

/* ---------- results ---------- */

const Relative *
search_best_relative(void)
{
	static const Relative none;
	const Relative *best = &none;
	ListCell   *lc;

	foreach(lc, worker->search->targets)
	{
		const Target *target = lfirst(lc);

		if (target->is_reported)
		{
			if (relative_precedes(&target->found, best))
				best = &target->found;
		}
		else if (target->found.relation == CONTACT_CERTIFICATE && best == &none)
			best = &target->found;
	}
	return best;
}

Contact
search_contact(Peer *peer)
{
	Contact		contact = reach_contact(peer);
	const Target *target;

	if (contact != CONTACT_OTHER_CLUSTER)
		return contact;
	target = targets_find(peer->conninfo);
	if (target == NULL || target->found.uid == 0)
		return contact;
	return target->found.relation;
}
