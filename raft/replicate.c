/*-------------------------------------------------------------------------
 *
 * replicate.c
 *	  Leader: appends, acknowledgements, commit index, heartbeats.
 *
 * Thesis, sections 3.5, 3.6.2 and 10.2.1.
 *
 * The leader sends each peer the entries that it lacks, in messages of limited
 * size, as many as the window allows.  It does not wait for its own disk, but
 * counts its own copy of an entry only when that is durable.
 *
 * An entry is committed when a majority has it and it is of the leader's term.
 * Earlier entries are committed with it (thesis, figure 3.7, shows why
 * counting their copies is not enough).
 *
 * When a message is lost, the peer rejects the next one.  If the window is
 * full and all of it was lost, there is no next one.  Therefore a peer that
 * answers a heartbeat and lacks entries is sent an append even then, if
 * necessary an empty one.  Its answer frees the window.  A probe is repeated in
 * the same way, without its entries: on a slow link they are still on their
 * way.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  raft/replicate.c
 *
 *-------------------------------------------------------------------------
 */
#include "raft_int.h"

/* last is the last entry that the message may have */
static bool
send_append(struct raft *r, struct raft_peer *p, bool if_empty, raft_index last)
{
	struct raft_msg m = {0};
	bool		full = p->state == RAFT_REPLICATE &&
		raft_window_full(&p->window);

	if (raft_progress_paused(p))
		return false;
	if (full && raft_broken(r, RAFT_BREAK_FULL_WINDOW_STUCK))
		return false;

	m.type = RAFT_MSG_APP;
	m.to = p->id;
	m.index = p->next - 1;
	if (!raft_trail_term(&r->trail, m.index, &m.log_term))
		return raft_send_snapshot(r, p);
	if (!full && p->next <= last)
	{
		raft_index	hi = raft_trail_limit(&r->trail, p->next, last,
										  r->cfg.max_msg_bytes);

		m.n_entries = (uint32_t) Min(hi - p->next + 1, UINT32_MAX);
		m.bytes = raft_trail_bytes(&r->trail, p->next, m.index + m.n_entries);
	}
	if (m.n_entries == 0 && !if_empty)
		return false;
	m.commit = r->commit;
	m.can_wait = raft_spare_for_appends(r, p);
	raft_send(r, &m);
	RAFT_ASSERT(r, raft_progress_sent(p, m.n_entries, m.bytes));
	p->sent_commit = r->commit;
	return true;
}

/*
 * Send a peer the next entries.  With if_empty, send a message even if there
 * are none, to transmit the commit index or to probe.  True if a message was
 * sent.
 */
bool
raft_send_append(struct raft *r, struct raft_peer *p, bool if_empty)
{
	return send_append(r, p, if_empty, r->trail.last);
}

/*
 * Probe without the entries, which follow when the peer has answered.  The
 * empty one that opens a term goes along: by its term, a peer finds out that it
 * has committed entries which we lack (append.c).
 */
static void
repeat_probe(struct raft *r, struct raft_peer *p)
{
	raft_index	last = p->next - 1;

	if (p->next > r->trail.base && p->next <= r->trail.last &&
		raft_trail_bytes(&r->trail, p->next, p->next) == 0)
		last = p->next;
	if (send_append(r, p, true, last) && p->state == RAFT_PROBE)
		p->app_paused = true;
}

void
raft_bcast_append(struct raft *r)
{
	struct raft_peer *p;
	int			i;

	raft_foreach_peer(r, i, p)
	{
		if (p->id != r->cfg.id)
			raft_send_append(r, p, true);
	}
}

/*
 * Send appends at the next ready, so that all proposals and commits up to then
 * share their messages.
 */
void
raft_bcast_append_soon(struct raft *r)
{
	if (r->cfg.scripted)
		raft_bcast_append(r);
	else
		r->want_bcast = true;
}

/*
 * Send the appends that raft_bcast_append_soon() asked for.  A peer that
 * already got the commit index with other entries is sent no empty message.  A
 * peer that lacks entries is sent as many as its window allows.
 */
void
raft_bcast_append_now(struct raft *r)
{
	struct raft_peer *p;
	int			i;

	raft_foreach_peer(r, i, p)
	{
		if (p->id == r->cfg.id)
			continue;
		raft_send_append(r, p, raft_progress_can_bump_commit(p, r->commit));
		while (raft_send_append(r, p, false))
			;
	}
}

/*
 * Send heartbeats.  They carry the commit index, but not beyond the peer's
 * match; the latest read round; and our clock (echo), from which the lease is
 * computed.
 */
void
raft_bcast_heartbeat(struct raft *r)
{
	uint64_t	round = raft_read_round(r);
	struct raft_peer *p;
	int			i;

	raft_foreach_peer(r, i, p)
	{
		struct raft_msg m = {0};

		if (p->id == r->cfg.id)
			continue;
		m.type = RAFT_MSG_HEARTBEAT;
		m.to = p->id;
		m.commit = Min(p->match, r->commit);
		if (raft_broken(r, RAFT_BREAK_HEARTBEAT_COMMIT_UNCAPPED))
			m.commit = r->commit;
		m.ctx = round;
		m.echo = r->now;
		m.can_wait = raft_spare_for_round(r, p);
		raft_send(r, &m);
		if (!m.can_wait)		/* or the host may drop it */
			p->sent_commit = m.commit;
	}
}

/* ---------- commit ---------- */

static bool
match_value(const void *arg, raft_id id, uint64_t *value)
{
	const struct raft_peer *p = raft_peer_get(arg, id);

	if (p == NULL)
		return false;
	*value = p->match;
	return true;
}

#ifdef RAFT_BREAK
/* Known bug: copies on learners count towards the majority. */
static uint64_t
learners_count(const struct raft *r)
{
	raft_id		ids[RAFT_MAX_PEERS];
	uint64_t	best = 0;
	int			needed = r->conf.n_voters / 2 + 1;
	int			i;
	int			j;

	for (i = 0; i < r->n_peers; i++)
		ids[i] = r->peers[r->order[i]].id;
	for (i = 0; i < r->n_peers; i++)
	{
		uint64_t	v = 0;
		int			count = 0;

		match_value(r, ids[i], &v);
		for (j = 0; j < r->n_peers; j++)
		{
			uint64_t	w = 0;

			match_value(r, ids[j], &w);
			count += w >= v;
		}
		if (count >= needed && v > best)
			best = v;
	}
	return best;
}
#endif

/* Advance the commit index to what a quorum has.  True if it moved. */
bool
raft_maybe_commit(struct raft *r)
{
	uint64_t	index = raft_joint_value(&r->conf, match_value, r);
	raft_term	term;

#ifdef RAFT_BREAK
	if (raft_broken(r, RAFT_BREAK_JOINT_COMMIT_ONE_SIDE))
		index = raft_quorum_value(r->conf.voters, r->conf.n_voters, match_value,
								  r);
	if (raft_broken(r, RAFT_BREAK_LEARNER_COUNTS))
		index = learners_count(r);
#endif
	if (index <= r->commit || !raft_trail_term(&r->trail, index, &term))
		return false;
	if (term != r->term && !raft_broken(r, RAFT_BREAK_COMMIT_OLD_TERM))
		return false;
	raft_uncommitted_reduce(r, raft_trail_bytes(&r->trail, r->commit + 1,
												index));
	raft_commit_to(r, index);
	raft_spare_note_commit(r);
	return true;
}

/* Has the leader committed an entry of its own term? */
bool
raft_committed_in_term(const struct raft *r)
{
	return raft_trail_match(&r->trail, r->commit, r->term);
}

/* ---------- responses ---------- */

static void
heard_from(struct raft_peer *p)
{
	p->recent_active = true;
	p->silent_ticks = 0;
}

/*
 * Handle a rejected append.  The peer's hint is the last index where its log
 * may match ours.  Our own log may exclude more: entries of a later term than
 * the hint's cannot match.  So the leader needs at most one probe for each
 * term in either log.
 */
static void
handle_reject(struct raft *r, struct raft_peer *p, const struct raft_msg *m)
{
	raft_index	hint = m->hint;

	RAFT_TRACE(r, RAFT_EV_APP_RESP_REJECT,.peer = p->id,.msg = m);
	if (m->log_term > 0)
	{
		raft_term	ignored;

		hint = raft_trail_find_term(&r->trail, hint, m->log_term, &ignored);
	}
#ifdef RAFT_BREAK
	if (raft_broken(r, RAFT_BREAK_STALE_REJECT))
	{
		raft_progress_become_probe(p);
		p->next = Max(Min(m->index, hint + 1), 1);
		p->match = Min(p->match, p->next - 1);
		raft_send_append(r, p, true);
		return;
	}
#endif
	if (raft_progress_decrease(p, m->index, hint))
	{
		if (r->cfg.trace != NULL)
		{
			struct raft_peer_status st;

			raft_peer_describe(r, p, &st);
			RAFT_TRACE(r, RAFT_EV_PROBE_DECREASED,.peer = p->id,
					   .progress = &st);
		}
		if (p->state == RAFT_REPLICATE)
			raft_progress_become_probe(p);
		raft_send_append(r, p, true);
	}
}

/* A peer, or our own disk, has the log up to m->index. */
static void
handle_ack(struct raft *r, struct raft_peer *p, const struct raft_msg *m)
{
	bool		self = p->id == r->cfg.id;
	bool		news;

#ifdef RAFT_BREAK
	if (raft_broken(r, RAFT_BREAK_MATCH_REGRESS) && !self)
		p->match = Min(p->match, m->index);
#endif
	news = raft_progress_update(p, m->index);

	/*
	 * A peer in state PROBE that confirms its match has lost contact, not
	 * entries: replicate to it again.
	 */
	if (!news && !(p->match == m->index && p->state == RAFT_PROBE))
		return;

	switch (p->state)
	{
		case RAFT_PROBE:
			raft_progress_become_replicate(p);
			break;
		case RAFT_SNAPSHOT:

			/*
			 * It does not matter which snapshot the peer got, or from whom.
			 * If our log continues after its match, it needs no other.
			 */
			if (p->match >= r->trail.base)
			{
				if (r->cfg.trace != NULL)
				{
					struct raft_peer_status st;

					raft_peer_describe(r, p, &st);
					RAFT_TRACE(r, RAFT_EV_SNAP_RECOVERED,.peer = p->id,
							   .progress = &st);
				}
				raft_progress_become_probe(p);
				raft_progress_become_replicate(p);
			}
			break;
		case RAFT_REPLICATE:
			raft_window_free_to(&p->window, m->index);
			break;
		case RAFT_PEER_DIVERGED:
			return;
	}

	if (raft_maybe_commit(r))
	{
		raft_reads_release_postponed(r);
		raft_bcast_append_soon(r);
	}
	else if (!self && raft_progress_can_bump_commit(p, r->commit))
		raft_send_append(r, p, true);

	/* there may be room for several messages now */
	while (!self && raft_send_append(r, p, false))
		;
	if (r->transferee == p->id && p->match == r->trail.last)
	{
		RAFT_TRACE(r, RAFT_EV_TRANSFER_CAUGHT_UP,.peer = p->id);
		raft_send_timeout_now(r, p->id);
	}
}

/*
 * A peer has a committed entry where we have another one, and has stopped.  We
 * cannot know which of the two logs lost an entry.
 */
void
raft_handle_diverged(struct raft *r, struct raft_peer *p,
					 const struct raft_msg *m)
{
	RAFT_TRACE(r, RAFT_EV_PEER_DIVERGED,.peer = p->id,.index = m->index,
			   .a = m->log_term);
	raft_progress_become_diverged(p);
}

void
raft_handle_append_resp(struct raft *r, struct raft_peer *p,
						const struct raft_msg *m)
{
	if (p->state == RAFT_PEER_DIVERGED)
		return;
	heard_from(p);
	if (m->reject)
		handle_reject(r, p, m);
	else if (m->index <= r->trail.last)
		handle_ack(r, p, m);
}

void
raft_handle_heartbeat_resp(struct raft *r, struct raft_peer *p,
						   const struct raft_msg *m)
{
	bool		repeats_tick = m->echo != 0 && m->echo <= p->last_echo &&
		p->state == RAFT_REPLICATE && !r->cfg.scripted;

	heard_from(p);
	p->app_paused = false;
	if (m->echo <= r->now)
		p->last_echo = Max(p->last_echo, m->echo);

	/*
	 * The heartbeat carried the commit index already.  An append is needed
	 * only if the peer lacks entries, or if we do not know its state.  Once in
	 * a tick is enough to find lost entries.  Otherwise each read round would
	 * cost two more messages while entries are under way.
	 */
	if (p->state == RAFT_PROBE && !r->cfg.scripted)
		repeat_probe(r, p);
	else if ((p->match < r->trail.last && !repeats_tick) ||
			 p->state == RAFT_PROBE)
		raft_send_append(r, p, true);

	if (m->ctx > p->read_ack && m->ctx <= raft_read_round(r))
		p->read_ack = m->ctx;
	if (raft_broken(r, RAFT_BREAK_READ_STALE_ROUND))
		p->read_ack = raft_read_round(r);
	raft_reads_advance(r);
}

/* ---------- time ---------- */

static bool
active_value(const void *arg, raft_id id, uint64_t *value)
{
	const struct raft_peer *p = raft_peer_get(arg, id);

	*value = p != NULL && !p->learner && p->recent_active;
	return p != NULL;
}

static bool
recent_value(const void *arg, raft_id id, uint64_t *value)
{
	const struct raft *r = arg;
	const struct raft_peer *p = raft_peer_get(r, id);

	*value = p != NULL &&
		(id == r->cfg.id || p->silent_ticks < r->cfg.election_tick);
	return p != NULL;
}

/* Did a quorum answer within the last election timeout? */
bool
raft_quorum_active(const struct raft *r)
{
	return r->role == RAFT_LEADER &&
		raft_joint_vote(&r->conf, recent_value, r) == RAFT_VOTE_WON;
}

/*
 * A leader that does not hear from a quorum steps down, so that its clients
 * turn to another member (thesis, section 6.2).
 */
static void
check_quorum(struct raft *r)
{
	struct raft_peer *p;
	int			i;

	if (raft_joint_vote(&r->conf, active_value, r) != RAFT_VOTE_WON)
	{
		RAFT_TRACE0(r, RAFT_EV_QUORUM_LOST);
		raft_become_follower(r, r->term, 0);
	}
	raft_foreach_peer(r, i, p)
	{
		if (p->id != r->cfg.id)
			p->recent_active = false;
	}
}

void
raft_tick_leader(struct raft *r)
{
	struct raft_peer *p;
	int			i;

	r->heartbeat_elapsed++;
	r->election_elapsed++;
	raft_foreach_peer(r, i, p)
	{
		if (p->id == r->cfg.id)
			continue;
		p->silent_ticks++;
		raft_tick_snapshot(r, p);
	}

	if (r->election_elapsed >= r->cfg.election_tick)
	{
		r->election_elapsed = 0;
		if (r->cfg.check_quorum)
			check_quorum(r);
		if (r->role == RAFT_LEADER && r->transferee != 0 &&
			!raft_broken(r, RAFT_BREAK_TRANSFER_NEVER_ABORTS))
		{
			RAFT_TRACE(r, RAFT_EV_TRANSFER_TIMEOUT,.peer = r->transferee);
			raft_transfer_abort(r);
		}

		/* a leadership transfer may have prevented this before */
		if (!raft_broken(r, RAFT_BREAK_AUTO_LEAVE_ONCE))
			raft_maybe_auto_leave(r);
	}
	if (r->role == RAFT_LEADER && r->heartbeat_elapsed >= r->cfg.heartbeat_tick)
	{
		r->heartbeat_elapsed = 0;
		raft_spare_forget_round(r);
		raft_bcast_heartbeat(r);
	}
}
