/*-------------------------------------------------------------------------
 *
 * answer.c
 *	  Answering a member that looks for related clusters.
 *
 * An inquiry has a signed "claim" for the sender's cluster, and one for each
 * cluster from which that was recovered (inquiry.c).  If one of them is this
 * cluster or one of its ancestors, the two are relatives, and this member
 * describes its cluster.  search.c has the side that asks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/answer.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "address/address.h"
#include "member/lineage/ancestry.h"
#include "member/lineage/answer.h"
#include "member/lineage/relative.h"
#include "member/lineage/targets.h"
#include "member/reports/reach.h"
#include "member/reports/staleness.h"
#include "member/reports/standing.h"
#include "member/state/timeouts.h"

/* With so many targets, no more are added at the wish of others */
#define MAX_TARGETS				64

/* The target at which this member has found that cluster, or NULL */
static const Target *
target_of_cluster(uint64 uid)
{
	ListCell   *lc;

	foreach(lc, worker->search->targets)
	{
		const Target *target = lfirst(lc);

		if (target->found.uid == uid)
			return target;
	}
	return NULL;
}

/* Has this member sent the inquiry itself, to an address that leads back here? */
static bool
is_own_inquiry(const Quorum__Inquiry *inquiry)
{
	ListCell   *lc;

	foreach(lc, worker->search->targets)
	{
		const Target *target = lfirst(lc);

		if (memcmp(target->challenge, inquiry->challenge.data, CHALLENGE_BYTES) == 0)
			return true;
	}
	return false;
}

/*
 * Is the member that has founded the sender's cluster still in this one?  Then
 * that cluster was founded from a copy of its data.
 */
static bool
founder_is_still_here(const Quorum__Inquiry__Claim *claim)
{
	Peer	   *peer = peers_find(claim->founder);

	if (claim->uid != worker->cluster_uid)
		return false;
	if (claim->founder == worker->meta.member_id)
		return true;
	return peer != NULL && reach_contact(peer) <= CONTACT_ANSWERS;
}

/*
 * A relative has found this cluster first.  Ask all targets again soon, and also
 * the address that the relative names, unless it is a copy for tests.
 */
static void
search_for_sender(const Quorum__Inquiry *inquiry,
				  const Quorum__Inquiry__Claim *claim)
{
	ClockTime	soon = clock_plus_ms(clock_now(), RETRY_MS);
	char	   *wrong_option;
	ListCell   *lc;

	foreach(lc, worker->search->targets)
	{
		Target	   *target = lfirst(lc);

		if (target->next_at != CLOCK_NEVER)
			target->next_at = Min(target->next_at, soon);
	}
	if (claim->copied || founder_is_still_here(claim))
		return;
	if (list_length(worker->search->targets) < MAX_TARGETS &&
		address_is_valid(inquiry->address, &wrong_option))
		targets_add("", inquiry->address, false);
}

/* This cluster as the sender's sees it.  common is the latest in both lineages. */
static Quorum__Relative *
describe_own_cluster(uint64 sender_uid, const Quorum__Ancestor *common)
{
	Relative   *own = palloc0(sizeof(Relative));

	own->uid = worker->cluster_uid;
	own->cluster_id = worker->meta.cluster_id;
	if (common->uid == sender_uid)
		own->relation = CONTACT_SUCCESSOR;
	else if (common->uid == own->uid)
		own->relation = CONTACT_PREDECESSOR;
	else
		own->relation = CONTACT_SIBLING;
	own->parted_at = common->revision;
	if (worker->cause != CAUSE_SUPERSEDED && worker->search->yields_to.uid == 0)
		own->works = relative_works(standing_roll(), worker->last_leader == 0);
	strlcpy(own->member, setting_member_name, sizeof(own->member));
	ancestry_describe(worker->tree_rel, own);
	return relative_encode(own);
}

const char *
lineage_answer(const Quorum__Inquiry *inquiry)
{
	Quorum__InquiryAnswer answer = QUORUM__INQUIRY_ANSWER__INIT;
	const Quorum__Inquiry__Claim *claim;
	const Quorum__Ancestor *common;
	const Target *target;
	List	   *lineage;
	uint64		sender_uid;

	if (!targets_prepare())
		return "";
	lineage = worker->search->lineage;
	claim = inquiry_check(lineage, inquiry);
	if (claim == NULL)
		return "";
	common = lineage_find(lineage, claim->uid);
	answer.common = common->uid;

	sender_uid = inquiry->claims[0]->uid;
	if (sender_uid == worker->cluster_uid)
	{
		/* an answer without a cluster ends the inquiries at this address */
		if (is_own_inquiry(inquiry))
			return inquiry_seal(lineage, inquiry, &answer);
		return "";
	}

	target = target_of_cluster(sender_uid);
	if (target == NULL || !target->is_reported)
		search_for_sender(inquiry, claim);
	answer.cluster = describe_own_cluster(sender_uid, common);
	answer.finds_sender = target != NULL;
	answer.is_founder = claim->uid == worker->cluster_uid &&
		claim->founder == worker->meta.member_id;
	answer.keeps_founder = founder_is_still_here(claim);
	answer.staleness_ms = Min(member_staleness() / 1000 + 1, PG_UINT32_MAX);

	/*
	 * a sole member whose data was moved has not meant to leave anybody
	 * behind
	 */
	answer.supersedes = common->n_members > 1;
	return inquiry_seal(lineage, inquiry, &answer);
}
