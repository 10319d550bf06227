/*-------------------------------------------------------------------------
 *
 * progress.c
 *	  What a leader knows of one peer, and what it may send to it.
 *
 * The same states as in etcd's library, and one more:
 *
 *	PROBE		The leader does not know up to where the peer's log matches.
 *				It sends one append at a time, and the next one after an
 *				answer to it or to a heartbeat.
 *	REPLICATE	The leader sends appends without waiting for answers.  next is
 *				ahead of match by the entries in flight.
 *	SNAPSHOT	The entries that the peer needs are compacted.  Nothing is sent
 *				until a snapshot has arrived or failed.
 *	DIVERGED	The peer has other committed entries than the leader, and has
 *				stopped.  Nothing is sent any more.  etcd has no such state.
 *
 * match is the last entry that the peer has confirmed to be durable.  It never
 * decreases within a term, and match < next always holds.  Otherwise an old
 * rejection could make the leader send known entries again, or forget
 * acknowledgements.
 *
 * sent_commit is the newest commit index sent to the peer.  An empty append is
 * sent only if it carries a newer one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  raft/progress.c
 *
 *-------------------------------------------------------------------------
 */
#include "raft_int.h"

/*
 * Reset the progress for a new peer or a new term.  Keeps the id, the learner
 * flag and the memory of the window.
 */
void
raft_progress_init(struct raft_peer *p, raft_index match, raft_index next)
{
	p->state = RAFT_PROBE;
	p->match = match;
	p->next = next;
	p->sent_commit = 0;
	p->pending_snapshot = 0;
	p->snapshot_ticks = 0;
	p->recent_active = false;
	p->app_paused = false;
	p->last_echo = 0;
	p->read_ack = 0;
	p->made_commit = false;
	p->made_round = false;
	raft_window_reset(&p->window);
	raft_window_open(&p->window);
}

static void
progress_enter(struct raft_peer *p, enum raft_peer_state state)
{
	p->app_paused = false;
	p->pending_snapshot = 0;
	p->snapshot_ticks = 0;
	p->state = state;
	raft_window_reset(&p->window);
}

/*
 * Probe the peer.  A snapshot that is still pending counts as delivered, and
 * probing starts after it.  If it failed, the caller clears pending_snapshot
 * first.
 */
void
raft_progress_become_probe(struct raft_peer *p)
{
	raft_index	next = p->match + 1;

	if (p->state == RAFT_SNAPSHOT)
		next = Max(next, p->pending_snapshot + 1);
	progress_enter(p, RAFT_PROBE);
	p->next = next;
	p->sent_commit = Min(p->sent_commit, p->next - 1);
}

void
raft_progress_become_replicate(struct raft_peer *p)
{
	progress_enter(p, RAFT_REPLICATE);
	p->next = p->match + 1;
}

void
raft_progress_become_snapshot(struct raft_peer *p, raft_index index)
{
	progress_enter(p, RAFT_SNAPSHOT);
	p->pending_snapshot = index;
	p->next = index + 1;
	p->sent_commit = index;
}

/* Nothing is sent to the peer any more, until the next term. */
void
raft_progress_become_diverged(struct raft_peer *p)
{
	progress_enter(p, RAFT_PEER_DIVERGED);
}

bool
raft_progress_paused(const struct raft_peer *p)
{
	return p->state == RAFT_SNAPSHOT || p->state == RAFT_PEER_DIVERGED ||
		p->app_paused;
}

/*
 * Record that an append with n entries was sent, starting at next.  False if
 * the state does not allow it.
 */
bool
raft_progress_sent(struct raft_peer *p, uint32_t n, uint64_t bytes)
{
	switch (p->state)
	{
		case RAFT_REPLICATE:
			if (n > 0)
			{
				p->next += n;
				if (!raft_window_add(&p->window, p->next - 1, bytes))
					return false;
			}

			/*
			 * If the window is full now, this append also serves as a probe:
			 * the next one waits until the peer answers.
			 */
			p->app_paused = raft_window_full(&p->window);
			return true;
		case RAFT_PROBE:
			if (n > 0)
				p->app_paused = true;
			return true;
		case RAFT_SNAPSHOT:
		case RAFT_PEER_DIVERGED:
			break;
	}
	return false;
}

/*
 * Could sending this commit index advance the peer's?  Not if an index that
 * covers everything sent so far is already on its way.
 */
bool
raft_progress_can_bump_commit(const struct raft_peer *p, raft_index commit)
{
	return commit > p->sent_commit && p->sent_commit < p->next - 1;
}

/* The peer acknowledged all entries up to match.  False if that was known. */
bool
raft_progress_update(struct raft_peer *p, raft_index match)
{
	if (match <= p->match)
		return false;
	p->match = match;
	p->next = Max(p->next, match + 1);
	p->app_paused = false;
	return true;
}

/*
 * The peer rejected an append whose previous entry was "rejected".  "hint" is
 * the last index where its log may match ours.  Sets next accordingly.
 *
 * False if the rejection is outdated: in REPLICATE if it concerns an entry at
 * or before match, in PROBE if it does not belong to the one append that is in
 * flight.
 */
bool
raft_progress_decrease(struct raft_peer *p, raft_index rejected,
					   raft_index hint)
{
	if (p->state == RAFT_REPLICATE)
	{
		if (rejected <= p->match)
			return false;
		p->next = p->match + 1;
		p->sent_commit = Min(p->sent_commit, p->next - 1);
		raft_window_shrink(&p->window);
		return true;
	}

	if (p->next - 1 != rejected)
		return false;
	p->next = Max(Min(rejected, hint + 1), p->match + 1);
	p->sent_commit = Min(p->sent_commit, p->next - 1);
	p->app_paused = false;
	return true;
}
