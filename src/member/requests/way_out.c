/*-------------------------------------------------------------------------
 *
 * way_out.c
 *	  An operator's requests that this member leave its cluster.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/way_out.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/search.h"
#include "member/reports/reports.h"
#include "member/requests/requests_int.h"
#include "store/read/meta.h"

/* Where a request wants the member to join; NULL: wherever it is taken in */
static const char *
address_of_request(RequestSlot *slot)
{
	if (slot->request.len > 0)
		return pnstrdup(slot_bytes(&slot->request), slot->request.len);

	/* any_cluster may mean one that a fellow has founded just now */
	if (worker->cause == CAUSE_SUPERSEDED && !slot->head.any_cluster &&
		search_best_relative()->works)
		return search_best_relative()->address;
	return NULL;
}

static WayOut
way_out_of(RequestSlot *slot)
{
	const RequestHead *head = &slot->head;

	if (head->kind == SLOT_REJOIN)
	{
		worker->address_requested = address_of_request(slot);
		return head->any_cluster || worker->cause == CAUSE_SUPERSEDED ?
			WAY_OUT_JOIN_ANY : WAY_OUT_REJOIN;
	}
	worker->skip_requested = Max(worker->skip_requested, head->skip_revisions);
	return WAY_OUT_NEW_CLUSTER;
}

/*
 * May this member give up its place in its cluster?  A quarantined member may,
 * and a founding member whose cluster exists already (founding.c).
 * So may a damaged one whose vote the others do not need.
 * A member without a leader may found a new cluster or join another, because
 * the majority of its own may be lost.
 */
static bool
may_leave(const RequestHead *head, const struct raft_status *status)
{
	SlotKind	kind = head->kind;

	if (kind == SLOT_NEW_CLUSTER && (worker->store_lost || worker->log_lost))
		return false;
	if (kind == SLOT_REJOIN && reports_own_repair() != REPAIR_DENIED)
		return true;

	/* the data has been given up already */
	if (kind == SLOT_NEW_CLUSTER && worker->meta.joining &&
		(!worker->meta.keeps_store ||
		 store_read_meta(worker->tree_rel)->applied_index == 0))
		return false;
	if (worker->phase == PHASE_QUARANTINED || worker->phase == PHASE_DAMAGED ||
		worker->cause == CAUSE_CLUSTER_EXISTS)
		return true;
	return (kind == SLOT_NEW_CLUSTER || head->any_cluster) &&
		worker->raft != NULL && status->leader == 0;
}

/* Refuse the request, or leave it to requests_joined() to answer it */
WayOut
way_out_take(RequestSlot *slot, const struct raft_status *status)
{
	SlotKind	kind = slot->head.kind;
	const char *address = kind == SLOT_REJOIN ? address_of_request(slot) : NULL;
	WayOut		way_out;

	/* a repeated rejoin() waits for the end of the first one */
	bool		repeated = kind == SLOT_REJOIN && worker->raft != NULL &&
		worker->meta.joining && worker->meta.replaces != 0 &&
		(!slot->head.any_cluster || worker->meta.cluster_id == 0) &&
		(!slot->head.any_cluster ||
		 strcmp(address != NULL ? address : "", worker->meta.joins_at) == 0);

	/* who names an address has chosen between clusters that may both work */
	if (!repeated && address == NULL && !may_leave(&slot->head, status))
	{
		slot_answer(slot, MEMBER_CALL_STATE);
		return WAY_OUT_NONE;
	}
	way_out = repeated ? WAY_OUT_NONE : way_out_of(slot);
	slot_sent(slot, 0);
	return way_out;
}

/*
 * requests_take_way_out() -- take only these requests, from the slots instead
 * of the queue.
 *
 * For a worker whose predecessors have failed.  It calls this before it
 * creates the consensus core, where it might fail again.
 */
WayOut
requests_take_way_out(void)
{
	WayOut		first = WAY_OUT_NONE;

	foreach_slot(slot)
	{
		bool		takes;

		if (!slot_move(slot, SLOT_QUEUED, SLOT_TAKING))
			continue;
		takes = slot->head.kind == SLOT_REJOIN ||
			slot->head.kind == SLOT_NEW_CLUSTER;
		if (takes && first == WAY_OUT_NONE)
			first = way_out_of(slot);
		slot_set(slot, takes ? SLOT_PROPOSED : SLOT_QUEUED);
	}
	return first;
}

/*
 * This member belongs to a cluster: answer the requests to join one, and if it
 * leads, those to found one.
 */
void
requests_joined(void)
{
	foreach_pending(slot, slot->head.kind == SLOT_REJOIN ||
					(slot->head.kind == SLOT_NEW_CLUSTER &&
					 worker->role == MEMBER_LEADER))
		slot_answer(slot, MEMBER_CALL_DONE);
}

/* This member is quarantined: the requests to join a cluster have failed */
void
requests_not_joined(void)
{
	foreach_pending(slot, slot->head.kind == SLOT_REJOIN)
		slot_answer(slot, MEMBER_CALL_STATE);
}
