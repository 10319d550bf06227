/*-------------------------------------------------------------------------
 *
 * clocks.c
 *	  The time of day of each server, and the times that leaders give to entries.
 *
 * In some runs the clock of one server jumps, by an hour or more.  It is the
 * leader's at the first jump.  No time may then be in the future.  A leader that
 * has heard of only one other clock cannot tell which is right, and takes the
 * earlier one.  With two, its time must be close to the true one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/clocks.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "clocks.h"
#include "member/links/peers.h"
#include "server.h"
#include "util/pbmem.h"

/* A time that a member has heard can be as old as a slow message */
#define LONGEST_DELAY		(120 * SECOND)

static SimServer *jumper;
static ClockTime own_error;		/* of that server */
static ClockTime common_error;
static bool all_were_wrong;

static TimestampTz
true_time(void)
{
	return 30 * (SECS_PER_YEAR * SECOND) + sim.now;
}

TimestampTz
GetCurrentTimestamp(void)
{
	return true_time() + common_error + (sim.server == jumper ? own_error : 0);
}

void
clocks_set_all(ClockTime error)
{
	common_error = error;
	all_were_wrong = true;
}

static void
jump(void *arg)
{
	if (jumper == NULL)
		jumper = server_leader();
	if (jumper != NULL)
	{
		own_error = sim_between(-1, 1);
		own_error *= sim_spread(USECS_PER_HOUR, 1000 * USECS_PER_DAY);
		sim_trace("the clock of %s is wrong by " INT64_FORMAT " s", jumper->name,
				  own_error / SECOND);
		sim_count("fault: jump of a clock");
	}
	if (!sim.healed)
		sim_after(sim_spread(10 * MS, 10 * SECOND), jump, NULL);
}

/* Only these runs have one cluster, and no oracle for the status of a member */
void
clocks_begin(void)
{
	if (sim_trait("clock_jumps", !sim.calm && !sim.slow && !sim.administered &&
				  !sim.forks && sim_one_in(2)))
		sim_after(sim_between(SECOND, 10 * SECOND), jump, NULL);
}

/* ---------- checks ---------- */

void
clocks_check_past(int64 revision, TimestampTz time)
{
	sim_check(all_were_wrong || time <= true_time(),
			  "revision " INT64_FORMAT " is " INT64_FORMAT " s in the future",
			  revision, (time - true_time()) / SECOND);
}

static int
count_clocks_heard(void)
{
	int			heard = 0;

	for (int i = 0; i < worker->npeers; i++)
		heard += worker->peers[i].time_offset != 0;
	return heard;
}

static void
check_entry(const struct raft_entry *entry)
{
	Quorum__Command *command = (Quorum__Command *)
		pb_unpack(&quorum__command__descriptor, entry->data, entry->size);

	sim_check(command->time != 0, "an entry has no time");
	sim_check(all_were_wrong || count_clocks_heard() < 2 ||
			  llabs(command->time - true_time()) < LONGEST_DELAY,
			  "the time of an entry is wrong by " INT64_FORMAT " s",
			  (command->time - true_time()) / SECOND);
	quorum__command__free_unpacked(command, &pb_allocator);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): names of the linker */
extern __typeof__(raft_propose) __real_raft_propose, __wrap_raft_propose;

enum raft_rc
__wrap_raft_propose(struct raft *raft, const struct raft_entry *entries, size_t n,
					uint64_t *first)
{
	enum raft_rc rc = __real_raft_propose(raft, entries, n, first);

	for (size_t i = 0; jumper != NULL && rc == RAFT_OK && i < n; i++)
		check_entry(&entries[i]);
	return rc;
}

/* NOLINTEND(bugprone-reserved-identifier) */
