/*-------------------------------------------------------------------------
 *
 * gate.c
 *	  Holds messages back until the disk has what they depend on.
 *
 * The file calls some messages promises, because the sender must still know
 * after a crash what it said: "I have these entries" (APP_RESP), "you have my
 * vote" (VOTE_RESP), the same for a pre-vote, and "I am a candidate in this
 * term, with this log" (VOTE).  A promise may leave only when everything it
 * depends on is durable (thesis, section 3.8).  Each one is queued with the
 * number of the write that it depends on, and raft_persisted() releases it.
 *
 * A leader acknowledges its own entries, and a candidate votes for itself,
 * with messages to itself that go through the same queue.  So these too count
 * only when they are durable.
 *
 * All other messages leave at once.  In particular, a leader's appends do: the
 * followers write in parallel with the leader.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  raft/gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "raft_int.h"

#define GATE(r)		RAFT_VEC((r)->gate, struct raft_gated)

/*
 * Is there any state that a promise may depend on and that was not yet handed
 * out for writing?
 */
bool
raft_unsynced(const struct raft *r)
{
	return r->out[r->cur].entries.n > 0 ||
		r->term != r->prev_term || r->vote != r->prev_vote ||
		(r->installing && !r->install_handed);
}

/* Does our vote, for ourselves or for another member, wait for the disk? */
bool
raft_holds_vote(const struct raft *r)
{
	size_t		i;

	for (i = r->gate_head; i < r->gate.n; i++)
	{
		const struct raft_msg *m = &GATE(r)[i].msg;

		if (m->type == RAFT_MSG_VOTE_RESP && !m->reject)
			return true;
	}
	return false;
}

/*
 * Must the message wait for a write?  A request for a vote must, too.  If a
 * crash could forget the term, this member could campaign again in the same
 * term with a shorter log, and count the votes that were given to the longer
 * one.
 */
static bool
is_promise(const struct raft *r, const struct raft_msg *m)
{
	if (m->type == RAFT_MSG_VOTE)
		return !r->cfg.scripted;
	return m->type == RAFT_MSG_APP_RESP || m->type == RAFT_MSG_VOTE_RESP ||
		m->type == RAFT_MSG_PRE_VOTE_RESP;
}

/* Known bugs of this file: is the message to be sent without waiting? */
static bool
gate_is_broken(const struct raft *r, const struct raft_msg *m)
{
	bool		own = m->to == r->cfg.id;

	(void) own;
	if (m->type == RAFT_MSG_APP_RESP)
		return own ? raft_broken(r, RAFT_BREAK_SELF_ACK_BEFORE_DURABLE) :
			raft_broken(r, RAFT_BREAK_ACK_BEFORE_DURABLE);
	if (m->type == RAFT_MSG_VOTE)
		return raft_broken(r, RAFT_BREAK_CANDIDACY_BEFORE_DURABLE);
	return m->type == RAFT_MSG_VOTE_RESP &&
		raft_broken(r, RAFT_BREAK_VOTE_BEFORE_DURABLE);
}

/*
 * If the last message in the queue is an older acknowledgement to the same
 * peer that waits for the same write, update that one instead.
 */
static bool
merge_ack(struct raft *r, const struct raft_msg *m, raft_seq seq)
{
	struct raft_gated *g;

	if (m->type != RAFT_MSG_APP_RESP || m->reject || r->gate.n == r->gate_head)
		return false;
	g = &GATE(r)[r->gate.n - 1];
	if (g->seq != seq || g->msg.type != RAFT_MSG_APP_RESP || g->msg.reject ||
		g->msg.to != m->to || g->msg.term != m->term || g->msg.index > m->index)
		return false;
	g->msg.index = m->index;
	return true;
}

/*
 * Queue a message for the next ready.  If there is no memory, the message is
 * lost, as can happen on any network.
 */
static void
queue_out(struct raft *r, const struct raft_msg *m)
{
	struct raft_vec *v = &r->out[r->cur].msgs;

	if (raft_vec_reserve(r, v, 1, sizeof(struct raft_msg)))
		RAFT_VEC(*v, struct raft_msg)[v->n++] = *m;
}

/*
 * Send a message, or hold it back.  The caller sets "to".  from and term are
 * filled in here, except the term of vote messages.
 */
void
raft_send(struct raft *r, struct raft_msg *m)
{
	struct raft_vec *v;
	raft_seq	seq;

	m->from = r->cfg.id;
	switch (m->type)
	{
		case RAFT_MSG_VOTE:
		case RAFT_MSG_VOTE_RESP:
		case RAFT_MSG_PRE_VOTE:
		case RAFT_MSG_PRE_VOTE_RESP:
			if (!RAFT_ENSURE(r, m->term != 0))
				return;
			break;
		case RAFT_MSG_PROP:
		case RAFT_MSG_READ_INDEX:
			break;
		default:
			m->term = r->term;
	}
	RAFT_TRACE(r, RAFT_EV_SEND,.peer = m->to,.msg = m,.flag = is_promise(r, m));

	if (!is_promise(r, m))
	{
		if (RAFT_ENSURE(r, m->to != r->cfg.id))
			queue_out(r, m);
		return;
	}
	if (r->cfg.scripted)
	{
		v = &r->out[r->cur].gated;
		if (RAFT_ENSURE(r, raft_vec_reserve(r, v, 1, sizeof(struct raft_msg))))
			RAFT_VEC(*v, struct raft_msg)[v->n++] = *m;
		return;
	}

	seq = raft_unsynced(r) ? r->seq_handed + 1 : r->seq_sync;
	if (gate_is_broken(r, m))
		seq = 0;
	if (merge_ack(r, m, seq))
		return;

	/*
	 * A promise to itself must not be lost.  Every call that can make one has
	 * reserved the memory.
	 */
	if (!raft_vec_reserve(r, &r->gate, 1, sizeof(struct raft_gated)))
	{
		RAFT_ASSERT(r, m->to != r->cfg.id);
		return;
	}
	GATE(r)[r->gate.n].seq = seq;
	GATE(r)[r->gate.n].msg = *m;
	r->gate.n++;
}

/*
 * Release the messages whose write is durable.  Called at the end of every
 * public call, so that a message to itself is not processed while another one
 * still is.
 */
void
raft_release(struct raft *r)
{
	size_t		i;

	for (i = r->gate_head; i < r->gate.n && r->fault_line == 0; i++)
	{
		struct raft_msg m;

		if (GATE(r)[i].seq > r->seq_durable)
		{
#ifdef RAFT_BREAK
			continue;
#else
			break;
#endif
		}
		m = GATE(r)[i].msg;
		if (m.type == RAFT_MSG_NONE)
			continue;
		GATE(r)[i].msg.type = RAFT_MSG_NONE;
		if (m.to == r->cfg.id)
			(void) raft_step_internal(r, &m, NULL);
		else if (m.type == RAFT_MSG_VOTE &&
				 (r->role != RAFT_CANDIDATE || r->term != m.term))
			continue;			/* not a candidate any more */
		else
			queue_out(r, &m);
	}

	while (r->gate_head < r->gate.n &&
		   GATE(r)[r->gate_head].msg.type == RAFT_MSG_NONE)
		r->gate_head++;
	if (r->gate_head == r->gate.n)
		r->gate_head = r->gate.n = 0;
	else if (r->gate_head > 64 && r->gate_head > r->gate.n / 2)
	{
		r->gate.n -= r->gate_head;
		memmove(GATE(r), GATE(r) + r->gate_head,
				r->gate.n * sizeof(struct raft_gated));
		r->gate_head = 0;
	}
}
