/*-------------------------------------------------------------------------
 *
 * admission.c
 *	  Deciding whether unknown senders and joining instances are accepted.
 *
 * Each member decides by its own record of the members.  So an instance that
 * may not join is told so by any member, and the leader only has to deal with
 * the others.  A member that is behind can refuse an instance that was added a
 * moment ago.  This does no harm, because joining instances ask again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/guc.h"

#include "member/links/address.h"
#include "member/links/admission.h"
#include "member/links/proof.h"
#include "member/shared/initial.h"
#include "member/shared/shared.h"
#include "store/pbmem.h"
#include "store/store.h"

/*
 * admission_is_peer() -- is this the id of another current member?
 */
bool
admission_is_peer(uint64 id)
{
	MemberShared *s = member_shared;
	bool		known = false;
	int			i;

	SpinLockAcquire(&s->mutex);
	for (i = 0; i < s->npeers && !known; i++)
		known = s->peers[i].id == id;
	SpinLockRelease(&s->mutex);
	return known;
}

/*
 * admission_refuse_claim() -- the leader has found that the member which this
 * joining instance asks to replace is running.  Refuse its next request.
 */
void
admission_refuse_claim(uint64 claim)
{
	SpinLockAcquire(&member_shared->mutex);
	member_shared->refused_claim = claim;
	SpinLockRelease(&member_shared->mutex);
}

static bool
claim_is_refused(uint64 claim)
{
	bool		refused;

	SpinLockAcquire(&member_shared->mutex);
	refused = member_shared->refused_claim == claim;
	SpinLockRelease(&member_shared->mutex);
	return refused;
}

/*
 * Refuse a sender that was removed from the cluster.  Accept an unknown one:
 * it may be a new member that this one has not heard of yet.
 */
static char *
judge_stranger(Relation store, uint64 from)
{
	Quorum__Member *record = store_find_member(store, from);

	if (record == NULL || !record->removed)
		return NULL;
	return psprintf(PEER_REMOVED " member %016llx was removed from the cluster",
					(unsigned long long) from);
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

/*
 * An instance asks to join: does a member record of its name exist, and has no
 * other instance taken it?
 *
 * An instance that was a member before (old_id is set) may ask to replace an
 * existing member.  Only the leader can decide about that.
 */
static char *
judge_place(Relation store, const Quorum__JoinRequest *join)
{
	Quorum__Member *record = admission_find_place(store_read_members(store),
												  join->member);
	Quorum__Member *old = join->old_id != 0 ?
		store_find_member(store, join->old_id) : NULL;

	if (record == NULL && (join->old_id == 0 || (old != NULL && old->removed)))
		return psprintf(PEER_NOT_ADMITTED " the cluster has no member \"%s\"\n"
						"Add it first with quorum.member_add(name, conninfo) on a member, or correct pg_quorum.member_name.",
						join->member->name);
	if (record != NULL && join->old_id == 0 && !record->awaited &&
		record->claim != join->member->id && record->id != join->member->id)
		return psprintf(PEER_NOT_ADMITTED " another instance is member \"%s\" already\n"
						"If that one is lost, remove the member with quorum.member_remove(name), and add it again.",
						join->member->name);
	return NULL;
}

/*
 * Check a batch that is addressed to member 0.  It is either a request to
 * join, or the leader's message that this instance has been accepted.
 */
static char *
judge_unaddressed(Relation store, const PeerHead *head, const char *bytes,
				  uint32 len)
{
	Quorum__PeerBatch *batch = (Quorum__PeerBatch *)
		pb_unpack(&quorum__peer_batch__descriptor, bytes, len);
	const Quorum__JoinRequest *join = batch != NULL ? batch->join : NULL;
	MemberStatus status;
	char	   *refusal;

	if (join == NULL || join->member == NULL)
		return NULL;			/* no request to join: the worker checks it */
	member_get_status(&status);
	if (status.cluster_id == 0)
		return pstrdup(PEER_NOT_ADMITTED " an instance that is named in pg_quorum.initial_cluster asks to join itself\n"
					   "The first members of a cluster start with pg_quorum.initial_cluster_state = new.");
	if (join->token != 0 && join->token != initial_token())
		return pstrdup(PEER_NOT_ADMITTED " the cluster has another token\n"
					   "Set pg_quorum.initial_cluster_token as it is set on the members.");
	/* a member that has passed the request on is not the one to be refused */
	if (head->from == join->member->id && claim_is_refused(head->from))
		return pstrdup(PEER_NOT_REPLACED " the member to be replaced is running");
	refusal = judge_place(store, join);
	if (refusal == NULL &&
		Max(batch->newest_version, CLUSTER_VERSION_OLDEST) <
		store_read_meta(store)->format)
		refusal = pstrdup(PEER_NOT_ADMITTED " its pg_quorum is too old for the cluster\n"
						  "Install the version of pg_quorum that the members have.");
	return refusal;
}

/*
 * admission_refusal() -- decide about a batch from an unknown sender, or one
 * that is addressed to member 0.
 *
 * The caller has checked the batch's PeerHead.  Returns NULL if the batch is
 * accepted.  Else returns the refusal, palloc'd, in the form that is described
 * at PEER_TWIN.  Must be called in a transaction, with the store open.
 */
char *
admission_refusal(Relation store, const PeerHead *head, const char *bytes,
				  uint32 len)
{
	if (head->to != 0)
		return judge_stranger(store, head->from);
	return judge_unaddressed(store, head, bytes, len);
}

/*
 * admission_too_old() -- the refusal of a message of release 0836451; NULL for
 * any other message.
 *
 * Its header is shorter than PeerHead, but begins with the same two fields.
 * After this SQLSTATE it waits five seconds before it connects again.
 */
const char *
admission_too_old(const char *message, uint32 len)
{
	static const uint32 beginning[] = {PEER_MAGIC, 1};

	if (len < sizeof(beginning) ||
		memcmp(message, beginning, sizeof(beginning)) != 0)
		return NULL;
	return "55000 its pg_quorum is too new; restart all members with the new version";
}

/*
 * admission_prove() -- within ereport(): prove that this refusal of a batch
 * with this header comes from a member (proof.c).
 *
 * The proof is in a field that the server does not log.
 */
int
admission_prove(const char *sqlstate, const PeerHead *head)
{
	char		proof[PROOF_LEN];

	return proof_make(sqlstate, head, proof) ?
		err_generic_string(PG_DIAG_CONSTRAINT_NAME, proof) : 0;
}

/*
 * admission_raise() -- raise a refusal as an ERROR; does not return.
 *
 * A joining instance repeats its request many times.  These errors would fill
 * the log of a member that has nothing to do with them, so they are sent to
 * the client only.  log_min_messages is changed as by SET LOCAL.  So it has its
 * old value again after the error has ended the transaction.
 */
void
admission_raise(const char *refusal, const PeerHead *head)
{
	const char *message = refusal + strlen(PEER_TWIN) + 1;
	int			length = strcspn(message, "\n");

	if (strncmp(refusal, PEER_REMOVED, strlen(PEER_REMOVED)) != 0)
		(void) set_config_option("log_min_messages", "panic", PGC_SUSET,
								 PGC_S_SESSION, GUC_ACTION_LOCAL, true, 0,
								 false);
	ereport(ERROR,
			(errcode(MAKE_SQLSTATE(refusal[0], refusal[1], refusal[2],
								   refusal[3], refusal[4])),
			 errmsg_internal("%.*s", length, message),
			 message[length] != '\0' ?
			 errdetail_internal("%s", message + length + 1) : 0,
			 admission_prove(refusal, head)));
}
