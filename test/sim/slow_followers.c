/*-------------------------------------------------------------------------
 *
 * slow_followers.c
 *	  Stories of slow runs in which a follower returns behind a narrow link.
 *
 * The sizes are megabytes, so the links are narrower than real ones: what
 * counts is for how many seconds they are full.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/slow_followers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "client.h"
#include "disk.h"
#include "history.h"
#include "holders.h"
#include "network.h"
#include "progress.h"
#include "server.h"
#include "slow.h"
#include "workload.h"

#define VALUE_BYTES			(16 * KB)

/* What a follower may get twice: a probe, or the end of a connection */
#define SPARE_BYTES			MB

/* Large writes through the leader */
typedef struct Load
{
	int64		rate;			/* bytes a second; 0: it ends */
	int			nkeys;
	bool		compacts;
	int64		puts;			/* so far */
	ClockTime	next_at;
} Load;

static Load load;

/* ---------- the load ---------- */

static void
put_next(void)
{
	char	   *key = psprintf("v%d", (int) (load.puts++ % load.nkeys));

	sim_check(progress_put(key, VALUE_BYTES),
			  "a large write has failed; the store has %d kB, and its quota is %d",
			  (int) (gauge_get(&member_shared->space_in_use) / KB),
			  (int) (setting_quota_bytes / KB));
}

static void
fill(void *arg)
{
	while (load.puts < load.nkeys)
		put_next();
}

static void
compact(void)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__CompactionRequest request =
		ETCDSERVERPB__COMPACTION_REQUEST__INIT;
	Quorum__Result *result;

	request.revision = history_revision() - 1;
	command.op_case = QUORUM__COMMAND__OP_COMPACTION;
	command.compaction = &request;
	(void) client_execute(&command, &result);
}

static bool
load_step(void *arg)
{
	put_next();
	if (load.compacts && load.puts % (load.nkeys / 4) == 0)
		compact();
	if (load.rate == 0)
		return false;
	load.next_at += VALUE_BYTES * SECOND / load.rate;
	sim_sleep(Max(load.next_at - sim.now, 0));
	return true;
}

static void
start_load(int64 rate)
{
	load.rate = rate;
	load.next_at = sim.now;
	client_spawn(progress_leader(), "load", load_step, NULL);
}

/* Stop a follower, and let it miss so much.  Its clients stay away. */
static SimServer *
leave_behind(int64 bytes)
{
	Demands		demands = progress_default_demands();
	SimServer  *follower;

	slow_settle(founders());
	follower = slow_choose(~set_of(progress_leader()));
	slow_stop(follower);
	demands.serving &= ~set_of(follower);
	progress_demand(demands);
	holders_add(slow_choose(demands.serving));

	/* it is missed only after a while */
	sim_sleep(2 * ELECTION_TIMEOUT);
	load.nkeys = (int) (bytes / VALUE_BYTES);
	(void) client_visit(progress_leader(), fill, NULL);
	sim_sleep(SECOND);
	return follower;
}

/* ---------- catching up ---------- */

/* The bytes that may pass the link, for a store that had this size before */
static int64
allowed_bytes(int64 old_size)
{
	return (old_size + load.puts * VALUE_BYTES) * 13 / 10 + SPARE_BYTES;
}

/* Is a slow disk or a long link added?  Returns the factor that it may cost. */
static int
add_trouble(SimServer *follower, int64 bandwidth)
{
	if (sim_one_in(2))
		network_delay(follower, sim_spread(10 * MS, 100 * MS));
	if (sim_one_in(3))
	{
		follower->disk->flush_time = sim_spread(10 * MS, 200 * MS);
		follower->disk->bandwidth = 10 * bandwidth;
		return 2;
	}
	if (sim_one_in(3))
	{
		ClockTime	hang = sim_spread(100 * MS, 2 * ELECTION_TIMEOUT);

		follower->disk->writes_hang = sim_one_in(2);
		slow_flicker(set_of(follower), hang, 5 * hang);
		return 2;
	}
	return 1;
}

/*
 * The link is faster than the writes.  The leader has the log that the follower
 * lacks, or keeps so few entries that it needs a snapshot.
 */
void
story_of_catching_up(void)
{
	int64		missing = sim_between(2 * MB, 4 * MB);
	int64		bandwidth = missing / sim_between(8, 20);
	int64		rate = bandwidth / sim_between(3, 8);
	SimServer  *follower;
	SimServer  *leader;
	int64		old_size;
	uint64		bytes_before;
	ClockTime	within;
	ClockTime	began;
	uint64		goal;

	setting_catchup_entries = sim_one_in(2) ? 5000 : (int) sim_between(20, 60);
	follower = leave_behind(missing);
	leader = progress_leader();
	old_size = (int64) gauge_get(&leader->shared->space_in_use) - missing;
	old_size = Min(old_size, MB);
	bytes_before = network_bytes(leader, follower);
	network_narrow(follower, bandwidth);
	within = 5 * SECOND + add_trouble(follower, bandwidth) *
		allowed_bytes(old_size) * SECOND / (bandwidth - rate * 13 / 10);
	sim_trace("%s lacks %d kB; its link takes %d kB/s, and the writes %d",
			  follower->name, (int) (missing / KB), (int) (bandwidth / KB),
			  (int) (rate / KB));
	sim_server_start(follower);
	start_load(rate);

	began = sim.now;
	do
	{
		int64		sent;

		goal = leader->worker->applied;
		sim_sleep(SECOND);
		sent = (int64) (network_bytes(leader, follower) - bytes_before);
		sim_check(server_snapshots(follower) <= 1,
				  "%s gets a second snapshot", follower->name);
		sim_check(sent <= allowed_bytes(old_size),
				  "%s has not caught up with %d kB, and lacked only %d",
				  follower->name, (int) (sent / KB),
				  (int) (load.puts * VALUE_BYTES / KB));
		sim_check(sim.now - began <= within, "%s has not caught up in %d s",
				  follower->name, (int) (within / SECOND));
	} while (follower->worker->applied < goal);
	sim_count(server_snapshots(follower) > 0 ?
			  "slow: followers that catch up by a snapshot" :
			  "slow: followers that catch up by the log");
	load.rate = 0;
}

/*
 * The link is far slower than the writes, which replace the same keys again and
 * again.  They are compacted, so the store of the others must not outgrow its
 * quota.
 */
void
story_of_falling_behind(void)
{
	int64		live = sim_between(MB, 3 * MB / 2);
	SimServer  *follower;

	setting_catchup_entries = 20;
	follower = leave_behind(live);
	setting_quota_bytes = (double)
		(gauge_get(&progress_leader()->shared->space_in_use) + 4 * live);
	network_narrow(follower, live / sim_between(40, 80));
	sim_server_start(follower);
	load.compacts = true;
	start_load(live / 4);
	sim_sleep(24 * SECOND);
	load.rate = 0;
	load.compacts = false;
	setting_quota_bytes = 0;
}
