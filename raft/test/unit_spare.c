/*-------------------------------------------------------------------------
 *
 * unit_spare.c
 *	  Unit tests: the messages that a host may hold back.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  raft/test/unit_spare.c
 *
 *-------------------------------------------------------------------------
 */
#include "unit.h"

/* Sets of members are written as numbers, with a digit for each */
#define foreach_digit(id, set) \
	for (int rest_ = (set), (id); ((id) = rest_ % 10) != 0; rest_ /= 10)

/* The members whose last message of this type can wait */
static int
marked(const struct host *h, int type)
{
	int			set = 0;

	for (int id = 2; id <= 9; id++)
	{
		const struct raft_msg *m = host_sent(h, type, (raft_id) id);

		if (m != NULL && m->can_wait)
			set = set * 10 + id;
	}
	return set;
}

/* Member 1 leads, and all others have its log.  Member 2 was the first. */
static struct host *
leader_of(struct raft_conf conf, int n_members)
{
	struct raft_config cfg;
	struct host *h;

	host_config(&cfg, 1);
	h = host_new_conf(&cfg, &conf);
	host_elect(h);
	for (raft_id id = 2; id <= (raft_id) n_members; id++)
		(void) host_vote_resp(h, RAFT_MSG_VOTE_RESP, id, 2, false);
	for (raft_id id = 2; id <= (raft_id) n_members; id++)
		(void) host_ack(h, id, 2);
	return h;
}

static void
answer_heartbeat(struct host *h, int id)
{
	const struct raft_msg *beat = host_sent(h, RAFT_MSG_HEARTBEAT, (raft_id) id);
	struct raft_msg m = {.type = RAFT_MSG_HEARTBEAT_RESP, .from = (raft_id) id,
	.term = beat->term, .ctx = beat->ctx, .echo = beat->echo};

	(void) host_msg(h, &m);
}

/* A round that these members answer, the last digit first; returns its marks */
static int
read_with(struct host *h, int set)
{
	host_clear(h);
	(void) raft_read(h->r, 1);
	host_pump(h);
	foreach_digit(id, set)
		answer_heartbeat(h, id);
	return marked(h, RAFT_MSG_HEARTBEAT);
}

/* The same for an entry */
static int
write_with(struct host *h, int set)
{
	raft_index	index;
	int			marks;

	host_clear(h);
	(void) host_propose(h, 10, &index);
	marks = marked(h, RAFT_MSG_APP);
	foreach_digit(id, set)
		(void) host_ack(h, (raft_id) id, index);
	return marks;
}

static void
round_asks_who_answered_first(void)
{
	struct host *h = leader_of(conf_of(5), 5);

	CHECK_EQ(read_with(h, 2345), 0);
	CHECK_EQ(read_with(h, 45), 23);
	CHECK_EQ(h->n_reads, 1);
}

static void
silent_peer_loses_its_place(void)
{
	struct host *h = leader_of(conf_of(3), 3);

	CHECK_EQ(read_with(h, 2), 0);
	CHECK_EQ(read_with(h, 3), 3);
	CHECK_EQ(read_with(h, 3), 2);
	CHECK_EQ(write_with(h, 3), 3);
	CHECK_EQ(write_with(h, 3), 2);
}

static void
tick_and_next_round_go_to_all(void)
{
	struct host *h = leader_of(conf_of(3), 3);

	(void) read_with(h, 2);
	CHECK_EQ(read_with(h, 2), 3);
	host_clear(h);
	host_tick(h, 1);
	CHECK_EQ(host_count(h, RAFT_MSG_HEARTBEAT, 0), 2);
	CHECK_EQ(marked(h, RAFT_MSG_HEARTBEAT), 0);
	CHECK_EQ(read_with(h, 3), 0);
}

static void
joint_configuration_needs_both_halves(void)
{
	struct raft_conf conf = conf_of(3);
	struct host *h;

	conf.n_outgoing = 3;
	conf.outgoing[0] = 1;
	conf.outgoing[1] = 4;
	conf.outgoing[2] = 5;
	h = leader_of(conf, 5);
	(void) read_with(h, 52);
	CHECK_EQ(read_with(h, 52), 34);
	(void) write_with(h, 43);
	CHECK_EQ(write_with(h, 43), 25);
}

static void
learner_gets_entries_but_no_round(void)
{
	struct raft_conf conf = conf_of(3);
	struct host *h;

	conf.learners[conf.n_learners++] = 4;
	h = leader_of(conf, 4);
	(void) read_with(h, 2);
	CHECK_EQ(read_with(h, 2), 34);
	CHECK_EQ(write_with(h, 2), 3);
}

static void
leader_with_a_slow_disk_spares_nobody(void)
{
	struct host *h = leader_of(conf_of(3), 3);

	h->hold_disk = true;
	CHECK_EQ(write_with(h, 23), 3);
	CHECK_EQ(write_with(h, 23), 0);
}

static void
unreachable_peer_makes_no_quorum(void)
{
	struct host *h = leader_of(conf_of(3), 3);

	CHECK_EQ(raft_report_unreachable(h->r, 2), RAFT_OK);
	CHECK_EQ(write_with(h, 3), 0);
}

static void
change_of_the_configuration_goes_to_all(void)
{
	struct host *h = leader_of(conf_of(3), 3);

	host_clear(h);
	CHECK_EQ(host_change(h, change_of("r2", RAFT_TRANSITION_AUTO), NULL), RAFT_OK);
	CHECK_EQ(host_count(h, RAFT_MSG_APP, 0), 2);
	CHECK_EQ(marked(h, RAFT_MSG_APP), 0);
}

/* The host may drop the heartbeat, so it does not count as telling the commit */
static void
marked_heartbeat_tells_no_commit(void)
{
	struct host *h = leader_of(conf_of(3), 3);
	raft_index	told;

	(void) read_with(h, 2);
	(void) write_with(h, 2);
	told = host_peer(h, 3).sent_commit;
	CHECK_EQ(read_with(h, 2), 3);
	CHECK_EQ(host_peer(h, 3).sent_commit, told);
}

static void
lost_entries_are_sought_once_in_a_tick(void)
{
	struct host *h = leader_of(conf_of(3), 3);

	(void) write_with(h, 2);
	for (int tick = 0; tick < 2; tick++)
	{
		host_clear(h);
		host_tick(h, 1);
		answer_heartbeat(h, 3);
		CHECK_EQ(host_count(h, RAFT_MSG_APP, 3), 1);
		(void) read_with(h, 3);
		CHECK_EQ(host_count(h, RAFT_MSG_APP, 3), 0);
	}
}

const struct unit_test unit_spare[] = {
	{"spare/round_asks_who_answered_first", round_asks_who_answered_first},
	{"spare/silent_peer_loses_its_place", silent_peer_loses_its_place},
	{"spare/tick_and_next_round_go_to_all", tick_and_next_round_go_to_all},
	{"spare/joint_configuration_needs_both_halves",
	joint_configuration_needs_both_halves},
	{"spare/learner_gets_entries_but_no_round",
	learner_gets_entries_but_no_round},
	{"spare/leader_with_a_slow_disk_spares_nobody",
	leader_with_a_slow_disk_spares_nobody},
	{"spare/unreachable_peer_makes_no_quorum", unreachable_peer_makes_no_quorum},
	{"spare/change_of_the_configuration_goes_to_all",
	change_of_the_configuration_goes_to_all},
	{"spare/marked_heartbeat_tells_no_commit", marked_heartbeat_tells_no_commit},
	{"spare/lost_entries_are_sought_once_in_a_tick",
	lost_entries_are_sought_once_in_a_tick},
	{NULL, NULL}
};
