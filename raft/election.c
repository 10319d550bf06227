/*-------------------------------------------------------------------------
 *
 * election.c
 *	  Elections and votes.
 *
 * Thesis, sections 3.4, 3.6.1 (up-to-date logs), 4.2.3 (ignoring disruptive
 * candidates), 9.6 (pre-vote).
 *
 * With a pre-vote, a member asks whether others would vote for it in the next
 * term.  This changes neither term nor vote.  A granted pre-vote carries the
 * term of the request.  A refusal carries the current term of the voter, so
 * that a candidate in an earlier term catches up instead of asking for ever.
 *
 * With check_quorum, a member that hears from a leader ignores vote requests
 * of higher terms.  A member that was removed or cut off therefore cannot
 * disturb the cluster.  The exception is a leadership transfer, which the
 * leader itself has requested.
 *
 * An election takes two flushes, one after the other: the candidate's, and then
 * the voters'.  On slow disks that is longer than the election timeout, and
 * every election would be given up before it could end.  So the time that a
 * member has waited for its own disk lengthens its timeout.  And a candidate
 * that has gone back to the pre-vote still counts the votes of its term.
 *
 * When a leader is known to be gone, all voters begin their pre-vote at once.
 * Lest they split the vote, a pre-candidate gives way to a better one.
 *
 * Vote messages also carry the commit index (vote_carries_commit).  From it, a
 * member can learn that a configuration change in its log is committed, and
 * apply it.  Otherwise the change could block elections while few members know
 * that it is committed.  Suppose that it makes a learner a voter, and that this
 * member has the longest log.  The members that know of the change need its
 * vote, which it refuses, and it does not campaign as long as it considers
 * itself a learner.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  raft/election.c
 *
 *-------------------------------------------------------------------------
 */
#include "raft_int.h"

/*
 * A member waits so many times as long for an election as it has waited for its
 * own disk: the others may have to finish a flush before they begin the next,
 * and their flushes may be longer.
 */
#define VOTE_WAIT_FACTOR		3

/* But at most so many election timeouts, in case that was a single stall */
#define VOTE_WAIT_TIMEOUTS		10

static bool
vote_value(const void *arg, raft_id id, uint64_t *value)
{
	const struct raft_peer *p = raft_peer_get(arg, id);

	if (p == NULL || p->vote == RAFT_VOTE_NONE)
		return false;
	*value = p->vote == RAFT_VOTE_YES;
	return true;
}

static bool
pre_vote_value(const void *arg, raft_id id, uint64_t *value)
{
	const struct raft_peer *p = raft_peer_get(arg, id);

	if (p == NULL || p->pre_vote == RAFT_VOTE_NONE)
		return false;
	*value = p->pre_vote == RAFT_VOTE_YES;
	return true;
}

static void
add_commit(const struct raft *r, struct raft_msg *m)
{
	if (!r->cfg.vote_carries_commit)
		return;
	m->commit = r->commit;
	raft_trail_term(&r->trail, r->commit, &m->commit_term);
}

/* Ask a voter for its vote in our term, or for its pre-vote for the next. */
static void
request_vote(struct raft *r, raft_id to, enum raft_campaign_type type)
{
	bool		pre = type == RAFT_CAMPAIGN_PRE;
	struct raft_msg m = {0};

	m.to = to;
	m.term = pre ? r->term + 1 : r->term;
	if (to == r->cfg.id)
	{
		m.type = pre ? RAFT_MSG_PRE_VOTE_RESP : RAFT_MSG_VOTE_RESP;
		raft_send(r, &m);
		return;
	}
	m.type = pre ? RAFT_MSG_PRE_VOTE : RAFT_MSG_VOTE;
	m.index = r->trail.last;
	m.log_term = raft_trail_last_term(&r->trail);
	m.force = type == RAFT_CAMPAIGN_TRANSFER;
	m.priority = r->cfg.priority;
	add_commit(r, &m);
	RAFT_TRACE(r, RAFT_EV_VOTE_REQUEST,.peer = m.to,.msg_type = m.type,
			   .last = m.index,.last_term = m.log_term);
	raft_send(r, &m);
}

/*
 * Become candidate or pre-candidate, and ask every voter, including ourselves.
 */
static void
campaign(struct raft *r, enum raft_campaign_type type)
{
	raft_id		voters[RAFT_MAX_MEMBERS * 2];
	int			n;
	int			i;

	if (type == RAFT_CAMPAIGN_PRE)
		raft_become_pre_candidate(r);
	else
		raft_become_candidate(r);

	n = raft_conf_voters(&r->conf, voters);
	for (i = 0; i < n; i++)
		request_vote(r, voters[i], type);
}

/* Start an election, if this member is allowed to. */
enum raft_rc
raft_hup(struct raft *r, enum raft_campaign_type type)
{
	if (r->role == RAFT_LEADER)
	{
		RAFT_TRACE0(r, RAFT_EV_HUP_LEADER);
		return RAFT_OK;
	}
	if (!raft_promotable(r))
	{
		RAFT_TRACE0(r, RAFT_EV_UNPROMOTABLE);
		return RAFT_INVALID;
	}
	if (raft_unapplied_conf(r) &&
		!raft_broken(r, RAFT_BREAK_CAMPAIGN_UNAPPLIED_CONF))
	{
		RAFT_TRACE0(r, RAFT_EV_HUP_PENDING_CONF);
		return RAFT_DROPPED;
	}
	RAFT_TRACE0(r, RAFT_EV_ELECTION);
	campaign(r, type);
	return RAFT_OK;
}

/*
 * Must this member ignore vote requests because it recently heard from a
 * leader?  With lease reads this must hold across a restart: the member does
 * not remember when it last heard from a leader, so it refuses to vote for an
 * election timeout after the start.
 */
bool
raft_in_lease(const struct raft *r)
{
	if (!r->cfg.check_quorum)
		return false;
	if (r->cfg.lease_reads && r->now < r->cfg.election_tick && !r->cfg.scripted)
		return true;
	return r->leader != 0 && r->election_elapsed < r->cfg.election_tick;
}

/* By how many ticks the wait for its own disk lengthens a member's election */
static uint32_t
election_extension(const struct raft *r)
{
	return Min(VOTE_WAIT_FACTOR * r->vote_wait,
			   VOTE_WAIT_TIMEOUTS * r->cfg.election_tick);
}

/*
 * May the election of this term still be waiting for slow disks?  Then this
 * member ignores pre-votes for the next term.  Otherwise the member with the
 * shortest flush would give up first, and depose the winner.
 */
bool
raft_awaits_election(const struct raft *r)
{
	if (r->leader != 0 || r->vote_wait == 0)
		return false;
	return raft_holds_vote(r) || r->election_elapsed < election_extension(r);
}

static bool
up_to_date(const struct raft *r, const struct raft_msg *m)
{
	raft_term	last_term = raft_trail_last_term(&r->trail);

	if (raft_broken(r, RAFT_BREAK_NO_UP_TO_DATE_CHECK))
		return true;
	if (raft_broken(r, RAFT_BREAK_UP_TO_DATE_BY_LENGTH))
		return m->index >= r->trail.last;
	return m->log_term > last_term ||
		(m->log_term == last_term && m->index >= r->trail.last);
}

/*
 * Is the candidate's log strictly more up to date than ours?  Then we could
 * not win in its place, and our priority does not matter.
 */
static bool
is_ahead(const struct raft *r, const struct raft_msg *m)
{
	raft_term	last_term = raft_trail_last_term(&r->trail);

	if (raft_broken(r, RAFT_BREAK_PRIORITY_BY_LENGTH))
		return m->index > r->trail.last;
	return m->log_term > last_term ||
		(m->log_term == last_term && m->index > r->trail.last);
}

static bool
may_vote(const struct raft *r, const struct raft_msg *m)
{
	bool		pre = m->type == RAFT_MSG_PRE_VOTE;

	/* we lost entries that we acknowledged: our log must not decide a vote */
	if (r->lost_index > 0)
		return false;
	if (!(r->vote == m->from ||
		  (r->vote == 0 && r->leader == 0) ||
		  (pre && m->term > r->term) ||
		  (!pre && raft_broken(r, RAFT_BREAK_DOUBLE_VOTE))))
		return false;
	if (!up_to_date(r, m))
		return false;
	return m->force || m->priority >= r->cfg.priority ||
		is_ahead(r, m);
}

static uint8_t
answer_type(const struct raft_msg *m)
{
	return m->type == RAFT_MSG_VOTE ? RAFT_MSG_VOTE_RESP :
		RAFT_MSG_PRE_VOTE_RESP;
}

/* Is our log strictly more up to date than the candidate's? */
static bool
is_behind(const struct raft *r, const struct raft_msg *m)
{
	raft_term	last_term = raft_trail_last_term(&r->trail);

	return m->log_term < last_term ||
		(m->log_term == last_term && m->index < r->trail.last);
}

/*
 * We are a pre-candidate, and have answered another one.  Let the better one go
 * on: the one with the longer log, or else with the lower id.
 *
 * If the other one cannot win our vote, we need its own.  It has ignored our
 * request if it still had a leader then, so we ask again.
 */
static void
meet_rival(struct raft *r, const struct raft_msg *m, bool granted)
{
	const struct raft_peer *rival = raft_peer_get(r, m->from);

	if (rival == NULL)
		return;
	if (granted && (is_ahead(r, m) || m->from < r->cfg.id))
		raft_become_follower(r, r->term, 0);
	else if (is_behind(r, m) && rival->pre_vote == RAFT_VOTE_NONE)
		request_vote(r, m->from, RAFT_CAMPAIGN_PRE);
}

/*
 * Handle a vote request of the current term or a pre-vote request of a later
 * one.  Learners answer as voters do: the candidate may know of a promotion
 * that has not reached this member yet, and may need its vote.
 */
void
raft_handle_vote(struct raft *r, const struct raft_msg *m)
{
	raft_term	last_term = raft_trail_last_term(&r->trail);
	struct raft_msg resp = {0};

	resp.type = answer_type(m);
	resp.to = m->from;
	if (may_vote(r, m))
	{
		RAFT_TRACE(r, RAFT_EV_VOTE_CAST,.peer = m->from,.msg = m,
				   .vote = r->vote,.last = r->trail.last,
				   .last_term = last_term);
		if (m->type == RAFT_MSG_VOTE)
		{
			r->election_elapsed = 0;
			r->vote = m->from;
		}
		resp.term = m->term;
	}
	else
	{
		RAFT_TRACE(r, RAFT_EV_VOTE_REFUSED,.peer = m->from,.msg = m,
				   .vote = r->vote,.last = r->trail.last,
				   .last_term = last_term);
		resp.term = r->term;
		resp.reject = true;
		add_commit(r, &resp);
	}
	raft_send(r, &resp);
	raft_commit_by_vote(r, m);
	if (r->role == RAFT_PRE_CANDIDATE && m->type == RAFT_MSG_PRE_VOTE &&
		!r->cfg.scripted)
		meet_rival(r, m, !resp.reject);
}

/*
 * Refuse a vote request of an earlier term, with our term in the answer.
 * Without an answer, a cluster could get stuck.  For example, members in
 * different terms may all be asking for pre-votes.  Or the candidate with the
 * only complete log may be some terms behind a voter that does not know it as
 * a member and campaigns as often as it does.
 */
void
raft_refuse_old_vote(struct raft *r, const struct raft_msg *m)
{
	struct raft_msg resp = {0};

	RAFT_TRACE(r, RAFT_EV_VOTE_REFUSED,.peer = m->from,.msg = m,.vote = r->vote,
			   .last = r->trail.last,
			   .last_term = raft_trail_last_term(&r->trail));
	resp.type = answer_type(m);
	resp.to = m->from;
	resp.term = r->term;
	resp.reject = true;
	add_commit(r, &resp);
	raft_send(r, &resp);
}

/*
 * Take over the commit index of a vote message.  A committed entry stays
 * committed, so the sender does not matter.  If our log has the entry (commit,
 * commit_term), everything up to it is committed.
 *
 * A pre-vote request does not change our term, so the sender may be in a later
 * one.  What was committed there need not be in the log of the leader of our
 * term, and its appends would then seem to contradict committed entries.
 * Therefore the sender's term is taken over with the commit index.
 */
void
raft_commit_by_vote(struct raft *r, const struct raft_msg *m)
{
	if (!r->cfg.vote_carries_commit || r->role == RAFT_LEADER ||
		m->commit <= r->commit || m->commit_term == 0 ||
		!raft_trail_match(&r->trail, m->commit, m->commit_term))
		return;
	if (m->type == RAFT_MSG_PRE_VOTE && m->term - 1 > r->term)
		raft_become_follower(r, m->term - 1, 0);
	RAFT_TRACE(r, RAFT_EV_COMMIT_BY_VOTE,.peer = m->from,.commit = m->commit);
	raft_commit_to(r, m->commit);
	if (r->role != RAFT_FOLLOWER && raft_unapplied_conf(r))
		raft_become_follower(r, r->term, 0);
}

/*
 * Is this pre-candidate still a candidate of its term?  Not after a restart, or
 * after it has led or followed in that term: then its own vote is not counted.
 */
bool
raft_awaits_votes(const struct raft *r)
{
	const struct raft_peer *self = raft_peer_get(r, r->cfg.id);

	return !r->cfg.scripted && self != NULL && self->vote == RAFT_VOTE_YES;
}

/* Result of the election or the pre-vote so far. */
static enum raft_vote_result
tally(struct raft *r, int msg_type)
{
	bool		pre = msg_type == RAFT_MSG_PRE_VOTE_RESP;
	raft_value_fn value = pre ? pre_vote_value : vote_value;
	const struct raft_peer *p;
	uint64_t	granted = 0;
	uint64_t	refused = 0;
	int			i;

	raft_foreach_peer(r, i, p)
	{
		enum raft_vote vote = pre ? p->pre_vote : p->vote;

		if (p->learner)
			continue;
		granted += vote == RAFT_VOTE_YES;
		refused += vote == RAFT_VOTE_NO;
	}
	RAFT_TRACE(r, RAFT_EV_VOTE_TALLY,.msg_type = msg_type,.a = granted,
			   .b = refused);
	if (raft_broken(r, RAFT_BREAK_JOINT_VOTE_ONE_SIDE))
		return raft_quorum_vote(r->conf.voters, r->conf.n_voters, value, r);
	return raft_joint_vote(&r->conf, value, r);
}

/*
 * Handle an answer to a vote request, or our own vote.  Only the first answer
 * of each voter counts.
 */
void
raft_handle_vote_resp(struct raft *r, const struct raft_msg *m)
{
	struct raft_peer *p = raft_peer_of(r, m->from);
	bool		pre = m->type == RAFT_MSG_PRE_VOTE_RESP;

	RAFT_TRACE(r, RAFT_EV_VOTE_COUNTED,.peer = m->from,.msg_type = m->type,
			   .flag = !m->reject);
	if (p != NULL)
	{
		enum raft_vote *vote = pre ? &p->pre_vote : &p->vote;

		if (*vote == RAFT_VOTE_NONE)
			*vote = m->reject ? RAFT_VOTE_NO : RAFT_VOTE_YES;
	}

	switch (tally(r, m->type))
	{
		case RAFT_VOTE_WON:
			if (pre)
				campaign(r, RAFT_CAMPAIGN_REAL);
			else
			{
				raft_become_leader(r);
				raft_bcast_append(r);
			}
			return;
		case RAFT_VOTE_LOST:
			/* a refused pre-vote may carry another term: keep ours */
			raft_become_follower(r, r->term, 0);
			break;
		case RAFT_VOTE_PENDING:
			break;
	}
	raft_commit_by_vote(r, m);
}

void
raft_tick_election(struct raft *r)
{
	/* another election would only wait for the same disk */
	if (r->leader == 0 && raft_holds_vote(r))
	{
		r->vote_wait++;
		return;
	}
	r->election_elapsed++;
	if (r->election_elapsed < r->election_timeout + election_extension(r))
		return;
	if (!raft_promotable(r))
		raft_set_leader(r, 0);	/* no campaign makes it forget a dead one */
	else
	{
		r->election_elapsed = 0;
		(void) raft_hup(r, r->cfg.pre_vote ? RAFT_CAMPAIGN_PRE :
						RAFT_CAMPAIGN_REAL);
	}
}
