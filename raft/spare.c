/*-------------------------------------------------------------------------
 *
 * spare.c
 *	  Leader: the peers that a quorum can do without.
 *
 * A commit or a read round is complete when the fastest quorum has answered.
 * The leader notes who that was.  Its next appends or rounds for the other
 * peers are marked "can_wait", and the host may save messages on them (raft.h).
 * A peer that falls silent is left out of the next quorum, and so loses its
 * place.
 *
 * The marks are only advice.  No decision of the core depends on them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  raft/spare.c
 *
 *-------------------------------------------------------------------------
 */
#include "raft_int.h"

void
raft_spare_note_commit(struct raft *r)
{
	struct raft_peer *p;
	int			i;

	raft_foreach_peer(r, i, p)
		p->made_commit = p->match >= r->commit;
}

void
raft_spare_note_round(struct raft *r)
{
	struct raft_peer *p;
	int			i;

	raft_foreach_peer(r, i, p)
		p->made_round = p->id == r->cfg.id || p->read_ack >= r->reads_confirmed;
}

/* Let all peers compete for the next round, or a faster one would never win. */
void
raft_spare_forget_round(struct raft *r)
{
	struct raft_peer *p;
	int			i;

	raft_foreach_peer(r, i, p)
		p->made_round = false;
}

static bool
made_commit(const void *arg, raft_id id, uint64_t *value)
{
	const struct raft_peer *p = raft_peer_get(arg, id);

	*value = p != NULL && p->made_commit && p->state == RAFT_REPLICATE;
	return true;
}

static bool
made_round(const void *arg, raft_id id, uint64_t *value)
{
	const struct raft_peer *p = raft_peer_get(arg, id);

	*value = p != NULL && p->made_round;
	return true;
}

/*
 * A transfer, a change of the configuration and the promotion of a learner each
 * wait for a certain peer, so its entries must not be late.
 */
bool
raft_spare_for_appends(const struct raft *r, const struct raft_peer *p)
{
	return !p->made_commit && p->state == RAFT_REPLICATE && !p->learner &&
		r->transferee == 0 && r->pending_conf <= r->applied &&
		raft_joint_vote(&r->conf, made_commit, r) == RAFT_VOTE_WON;
}

bool
raft_spare_for_round(const struct raft *r, const struct raft_peer *p)
{
	return !p->made_round &&
		raft_joint_vote(&r->conf, made_round, r) == RAFT_VOTE_WON;
}
