/*-------------------------------------------------------------------------
 *
 * dismissal.c
 *	  Refusals that tell an instance to give up a member's place.
 *
 * A member refuses an instance that was removed, that is not the member whose
 * id it uses, or whose past differs from its own.  A "dismissal" is such a
 * refusal with a proof (proof.c), on which the instance quarantines itself.
 * But the member that refuses may be the stale one.  So this file has two
 * rules, which README.md shows as a table:
 *
 * - Where either side could be the stale one, only a member that has a leader
 *   dismisses.  One without a leader just refuses the connection.
 * - A member that has a leader obeys only members with the same leader.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/trust/dismissal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/trust/dismissal.h"
#include "member/trust/instances.h"
#include "member/trust/proof.h"
#include "store/read/meta.h"

/* The end of a dismissal's detail */
#define LEADER_PREFIX			"The leader of the refusing member is "

/* The leader that this member knows now, which may be itself; 0: none */
static uint64
own_leader(void)
{
	struct raft_status status;

	if (worker->raft == NULL)
		return 0;
	raft_status(worker->raft, &status);
	return status.leader;
}

/* ---------- the member that refuses ---------- */

static PeerError *
dismiss(const PeerHead *head, const char *sqlstate, const char *message,
		const char *reason)
{
	PeerError  *error = palloc0(sizeof(PeerError));

	error->sqlstate = sqlstate;
	error->message = message;
	error->detail = psprintf("%s  " LEADER_PREFIX "%016llx.", reason,
							 (unsigned long long) own_leader());
	error->hint = "";
	error->proof = proof_make(sqlstate, head);
	return error;
}

static PeerError *
dismiss_as_lost(const PeerHead *head, const char *reason)
{
	char	   *message = psprintf("identity of member %016llx is held by another instance",
								   (unsigned long long) head->from);

	return dismiss(head, PEER_TWIN, message, reason);
}

static PeerError *
dismiss_as_removed(const PeerHead *head)
{
	char	   *message = psprintf("member %016llx was removed from the cluster",
								   (unsigned long long) head->from);

	return dismiss(head, PEER_REMOVED, message, "Its id is never used again.");
}

static PeerError *
dismiss_as_forked(const PeerHead *head)
{
	return dismiss(head, PEER_FORKED, WRONG_HISTORY,
				   "A majority works with other copies of the members' data.");
}

/* Refuse the connection, and leave open which side has to give way */
static PeerError *
refuse_other_history(void)
{
	PeerError  *error = palloc0(sizeof(PeerError));

	error->sqlstate = PEER_WRONG;
	error->message = WRONG_HISTORY;
	error->detail = "One of the two members runs on a copy or a snapshot of its data that the other has not worked with.";
	error->hint = "The side that gets a majority goes on, and the other side is quarantined.";
	error->proof = "";
	return error;
}

/*
 * Has this member's store recorded the removal of this id?  An unknown id may
 * be that of a new member.
 */
static bool
is_removed(uint64 id)
{
	const Quorum__Member *record;

	if (peers_find(id) != NULL || worker->handicap == HANDICAP_STOPPED)
		return false;

	/* the store that it gives up may have removed those whom it now joins */
	if (worker->meta.diverged)
		return false;
	record = store_find_member(worker->tree_rel, id);
	return record != NULL && record->removed;
}

PeerError *
dismissal_if_removed(const PeerHead *head)
{
	return is_removed(head->from) ? dismiss_as_removed(head) : NULL;
}

PeerError *
dismissal_judge_sender(const PeerHead *head,
					   const Quorum__Introduction *introduction)
{
	const char *objection;

	switch (history_compare(head, introduction))
	{
		case HISTORY_SAME:
			break;
		case HISTORY_BEHIND:
			return dismiss_as_lost(head,
								   "It does not remember a start of this member that has been seen.");
		case HISTORY_AHEAD:

			/*
			 * The sender is sound.  It can follow any leader but this member,
			 * and then dismisses this member.
			 */
			if (own_leader() != worker->meta.member_id)
				return refuse_other_history();
			return dismiss_as_forked(head);
		case HISTORY_ORIGINAL:
			if (own_leader() == 0)
				return refuse_other_history();
			if (is_removed(head->from))
				return dismiss_as_removed(head);
			return dismiss_as_lost(head,
								   "Copies of the members have taken the place of their originals.");
		case HISTORY_FORKED:
			if (own_leader() == 0)
				return refuse_other_history();
			return dismiss_as_forked(head);
	}

	objection = instances_objection(head);
	if (objection != NULL)
		return dismiss_as_lost(head, objection);
	return dismissal_if_removed(head);
}

/* ---------- the instance that is refused ---------- */

static bool
has_sqlstate(const PeerError *error, const char *sqlstate)
{
	return strcmp(error->sqlstate, sqlstate) == 0;
}

bool
error_is_dismissal(const PeerError *error)
{
	return has_sqlstate(error, PEER_TWIN) ||
		has_sqlstate(error, PEER_REMOVED) ||
		has_sqlstate(error, PEER_FORKED);
}

/* The leader that a dismissal names; 0 if it names none */
static uint64
leader_of_refuser(const PeerError *error)
{
	const char *sentence = strstr(error->detail, LEADER_PREFIX);

	if (sentence == NULL)
		return 0;
	return strtoull(sentence + strlen(LEADER_PREFIX), NULL, 16);
}

bool
dismissal_receive(Peer *peer, const PeerError *error)
{
	uint64		leader = own_leader();

	Assert(error_is_dismissal(error));

	/* any server at the peer's address can send an error without a proof */
	if (!proof_is_valid(error))
	{
		peer->refuses = true;
		return false;
	}

	/* this member works with a majority, and the peer is outside of that */
	if (leader != 0 && leader != leader_of_refuser(error))
		return false;

	if (has_sqlstate(error, PEER_REMOVED))
		phase_quarantine(CAUSE_REMOVED, NULL);
	else if (has_sqlstate(error, PEER_TWIN))
		phase_quarantine(CAUSE_LOST_STATE,
						 "Another instance bears this member's identity: this one is a copy, or was restored from one.");
	else
		phase_quarantine(CAUSE_DIVERGED,
						 psprintf("It runs on a copy or snapshot of its data that member \"%s\" and the majority have not worked with.  If the disk that they know still exists, start it from that.  Writes that were committed here may be missing there.",
								  peer->name));
	return true;
}
