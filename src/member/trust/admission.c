/*-------------------------------------------------------------------------
 *
 * admission.c
 *	  Deciding whether a message from another member is accepted.
 *
 * Each member decides by its own record of the members.  So an instance that
 * may not join is told so by any member, and the leader only has to deal with
 * the others.  A member that is behind can refuse an instance that was added a
 * moment ago.  This does no harm, because joining instances ask again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "address/address.h"
#include "member/trust/admission.h"
#include "member/trust/dismissal.h"
#include "member/lineage/answer.h"
#include "member/links/link.h"
#include "member/links/outdated.h"
#include "member/process/launcher.h"
#include "member/state/initial.h"
#include "member/trust/proof.h"
#include "member/trust/witness.h"
#include "store/read/meta.h"
#include "util/pbmem.h"

/*
 * admission_refuse_claim() -- the leader has found that the member which this
 * joining instance asks to replace is running.  Refuse its next request.
 */
void
admission_refuse_claim(uint64 claim)
{
	worker->links->refused_claim = claim;
}

/*
 * admission_find_place() -- find the member record for an instance that asks
 * to join.
 *
 * This is the record with the instance's name.  If there is none, it is a
 * record that was added without a name, is still waiting for its instance, and
 * has the instance's address.  Returns NULL if there is no such record.
 */
Quorum__Member *
admission_find_place(List *members, const Quorum__Member *instance)
{
	ListCell   *lc;

	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);

		if (strcmp(member->name, instance->name) == 0)
			return member;
	}
	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);

		if (member->awaited && member->name[0] == '\0' &&
			instance->conninfo[0] != '\0' &&
			address_equals(member->conninfo, instance->conninfo))
			return member;
	}
	return NULL;
}

static PeerError *
refuse(const char *sqlstate, const char *message, const char *detail)
{
	PeerError  *error = palloc(sizeof(PeerError));

	*error = (PeerError) {sqlstate, message, detail, "", "", false};
	return error;
}

/*
 * A refusal that is no news here.  A joining instance, for example, repeats its
 * request many times to members that have nothing to do with it.
 */
static PeerError *
refuse_quietly(const char *sqlstate, const char *message, const char *detail)
{
	PeerError  *error = refuse(sqlstate, message, detail);

	error->quiet = true;
	return error;
}

/*
 * An instance asks to join: does a member record of its name exist, and has no
 * other instance taken it?
 *
 * An instance that was a member before (old_id is set) may ask to replace an
 * existing member.  Only the leader can decide about that.
 */
static PeerError *
judge_place(const Quorum__JoinRequest *join)
{
	Quorum__Member *record =
		admission_find_place(store_read_members(worker->tree_rel),
							 join->member);
	Quorum__Member *old = join->old_id != 0 ?
		store_find_member(worker->tree_rel, join->old_id) : NULL;

	if (record == NULL && (join->old_id == 0 || (old != NULL && old->removed)))
		return refuse_quietly(PEER_NOT_ADMITTED,
							  psprintf("the cluster has no member \"%s\"",
									   join->member->name),
							  "Add it first with quorum.member_add(name, conninfo) on a member, or correct pg_quorum.member_name.");
	if (record != NULL && join->old_id == 0 && !record->awaited &&
		record->claim != join->member->id && record->id != join->member->id)
		return refuse_quietly(PEER_NOT_ADMITTED,
							  psprintf("another instance is member \"%s\" already",
									   join->member->name),
							  "If that one is lost, remove the member with quorum.member_remove(name), and add it again.");
	return NULL;
}

static Quorum__PeerBatch *
unpack_batch(const char *bytes, uint32 len)
{
	return (Quorum__PeerBatch *)
		pb_unpack(&quorum__peer_batch__descriptor, bytes, len);
}

/*
 * Is another member than the sender awaited at its address?  It gives up its
 * data then (start/vacancy.c), so only a leader that is up to date tells.
 */
static bool
has_vacancy(uint64 sender, const char *address)
{
	if (worker->raft == NULL || worker->role != MEMBER_LEADER ||
		worker->applied_term != worker->meta.term)
		return false;
	for (int i = 0; i < worker->npeers; i++)
		if (worker->peers[i].awaited && worker->peers[i].id != sender &&
			address_equals(worker->peers[i].conninfo, address))
			return true;
	return false;
}

/* NULL if the batch is no inquiry */
static PeerError *
answer_inquiry(const Quorum__PeerBatch *batch)
{
	PeerError  *answer;

	if (batch == NULL || batch->inquiry == NULL)
		return NULL;
	answer = refuse_quietly(PEER_RELATIVE, "end of the inquiry", "");
	answer->proof = lineage_answer(batch->inquiry);
	return answer;
}

/*
 * Check a batch that is addressed to member 0.  It is a request to join, the
 * leader's message that this instance has been accepted, or an inquiry.
 */
static PeerError *
judge_unaddressed(const PeerHead *head, const char *bytes, uint32 len)
{
	Quorum__PeerBatch *batch = unpack_batch(bytes, len);
	const Quorum__JoinRequest *join = batch != NULL ? batch->join : NULL;
	PeerError  *refusal = answer_inquiry(batch);

	if (refusal != NULL && batch->inquiry->n_claims == 0 &&
		has_vacancy(head->from, batch->inquiry->address))
		refusal->sqlstate = PEER_AWAITED;
	if (refusal != NULL)
		return refusal;
	if (join == NULL || join->member == NULL)
		return NULL;			/* no request to join: it is checked later */
	if (worker->handicap == HANDICAP_STOPPED)
		return NULL;			/* it is ignored */
	if (worker->meta.cluster_id == 0)
		return refuse_quietly(PEER_NOT_ADMITTED,
							  "an instance that is named in pg_quorum.initial_cluster asks to join itself",
							  "The first members of a cluster start with pg_quorum.initial_cluster_state = new.");
	/* a member that has passed the request on is not the one to be refused */
	if (head->from == join->member->id &&
		head->from == worker->links->refused_claim)
		return refuse_quietly(PEER_NOT_REPLACED,
							  "the member to be replaced is running", "");
	refusal = judge_place(join);
	if (refusal == NULL &&
		batch->newest_version < store_read_meta(worker->tree_rel)->format)
		refusal = refuse_quietly(PEER_NOT_ADMITTED,
								 "its pg_quorum is too old for the cluster",
								 "Install the version of pg_quorum that the members have.");
	return refusal;
}

/*
 * Is the batch for this cluster and this instance, and can that take batches?
 */
static PeerError *
judge_receiver(const PeerHead *head)
{
	const MemberMeta *meta = &worker->meta;
	PeerError  *error = NULL;

	if (worker->next_phase > PHASE_QUARANTINED)
		return refuse_quietly(PEER_NOT_READY,
							  "member is not ready to receive messages", "");
	if (worker->log_lost)
		return refuse_quietly(PEER_WRONG, WRONG_QUARANTINED, "");
	/* until it has joined, it knows neither its cluster's id nor its own */
	if (head->to != 0 && meta->joining && worker->raft != NULL &&
		(meta->cluster_id == 0 || head->to != meta->member_id))
		return refuse_quietly(PEER_NOT_YET,
							  "member has not joined the cluster yet", "");
	if (head->cluster_id != meta->cluster_id &&
		!(head->to == 0 && (head->cluster_id == 0 || meta->cluster_id == 0)))
	{
		error = refuse(PEER_STRANGER, WRONG_CLUSTER,
					   psprintf(STRANGER_DETAIL,
								(unsigned long long) head->cluster_id,
								(unsigned long long) meta->cluster_id));
		if (launcher_is_present() && worker->phase == PHASE_FOUNDING &&
			worker->takeover == NULL)
			error->detail = psprintf("%s" STRANGER_BY_NAMES, error->detail,
									 (unsigned long long) initial_id_by_names());
		error->hint = "Check pg_quorum.initial_cluster and pg_quorum.initial_cluster_token on both members.";
		/* no stranger can check it, but it shows that this cluster is founded */
		if (worker->store != NULL && !store_meta(worker->store)->awaits_contents)
			error->proof = proof_make(error->sqlstate, head);
	}
	else if (head->to != 0 && head->cluster_uid != 0 &&
			 worker->cluster_uid != 0 &&
			 head->cluster_uid != worker->cluster_uid)
	{
		error = refuse(PEER_WRONG, WRONG_CLUSTER,
					   "The two clusters have the same token and the same first members.");
		error->hint = psprintf("Check the address of member %016llx in the other cluster.",
							   (unsigned long long) head->to);
	}
	else if (head->to != 0 && head->to == meta->member_id &&
			 head->to_instance != 0 && head->to_instance != meta->instance)
		error = refuse(PEER_WRONG, WRONG_INSTANCE,
					   psprintf("The message is for member %016llx, but this is not the instance that the sender knows as this member.",
								(unsigned long long) head->to));
	else if (worker->raft == NULL ||
			 (worker->cause != CAUSE_NONE && worker->phase != PHASE_DAMAGED))
		error = refuse_quietly(head->cluster_uid == 0 &&
							   worker->cluster_uid != 0 ? PEER_HAS_DATA :
							   PEER_WRONG, WRONG_QUARANTINED, "");
	return error;
}

/* Can this member read a message that has this header? */
static PeerError *
judge_format(const PeerHead *head, uint32 len)
{
	if (len >= sizeof(PeerHead) && head->magic == PEER_MAGIC &&
		head->version >= PEER_VERSION_LOWEST && head->version <= PEER_VERSION)
		return NULL;
	return refuse(PEER_MALFORMED, "invalid message from another member",
				  psprintf("It has %u bytes, magic number %08X and version %u, this member knows versions %u to %u.",
						   len, head->magic, head->version,
						   PEER_VERSION_LOWEST, PEER_VERSION));
}

/*
 * admission_refusal() -- why a message must be refused; NULL if it is accepted.
 * Then it begins with a PeerHead.  first: it is the first of its connection.
 * In a turn.
 */
const PeerError *
admission_refusal(const char *message, uint32 len, bool first)
{
	const Quorum__PeerBatch *opening = NULL;
	PeerHead	head = {0};
	PeerError  *error;

	memcpy(&head, message, Min(len, sizeof(head)));
	error = judge_format(&head, len);
	if (first && error == NULL)
		opening = unpack_batch(message + sizeof(head), len - sizeof(head));
	if (first && outdated_is_sender(&head, opening))
		return outdated_refuse(&head, opening);
	if (error != NULL)
		return error;
	if (worker->cause != CAUSE_NONE && head.to != 0 &&
		(head.cluster_id == worker->meta.cluster_id || worker->log_lost) &&
		(worker->cluster_uid == 0 || head.cluster_uid == worker->cluster_uid))
		worker->links->called_as = head.to;
	/* the new cluster must still find a member that has stopped for it */
	if (head.to == 0 && worker->cause == CAUSE_SUPERSEDED &&
		worker->next_phase <= PHASE_QUARANTINED &&
		(error = answer_inquiry(unpack_batch(message + sizeof(head),
											 len - sizeof(head)))) != NULL)
		return error;
	/* of all messages, only an inquiry names no instance */
	if (head.to == 0 && head.from_instance == 0 && head.nonce != 0 &&
		(error = witness_answer(&head)) != NULL)
		return error;
	error = judge_receiver(&head);
	if (error != NULL)
		return error;
	/* an instance that asks to join is no member yet */
	if (head.to == 0)
		return judge_unaddressed(&head, message + sizeof(head),
								 len - sizeof(head));

	/*
	 * Look at the sender first.  The ids that it has for the other members may
	 * all have been replaced while it was away, and it must still learn that it
	 * is no member any more.
	 */
	error = dismissal_judge_sender(&head, opening != NULL ?
								   opening->introduction : NULL);
	if (error == NULL && head.to != worker->meta.member_id)
		error = refuse(PEER_WRONG, WRONG_MEMBER,
					   psprintf("The message is for member %016llx, this member is %016llx.",
								(unsigned long long) head.to,
								(unsigned long long) worker->meta.member_id));
	return error;
}

/*
 * admission_refuse_removed() -- the answer to any message from the machine of a
 * removed member, whatever it calls itself.  In a turn.
 */
const PeerError *
admission_refuse_removed(const char *message, uint32 len)
{
	PeerHead	head = {0};
	PeerError  *error = NULL;

	memcpy(&head, message, Min(len, sizeof(head)));
	if (judge_format(&head, len) == NULL && head.to != 0 &&
		judge_receiver(&head) == NULL)
		error = dismissal_if_removed(&head);
	return error != NULL ? error :
		refuse_quietly(PEER_NOT_ADMITTED,
					   "this machine was removed from the cluster",
					   "It can join again with a token.");
}
