/*-------------------------------------------------------------------------
 *
 * sim.h
 *	  The core of the simulator: servers, processes, time and chance.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/sim.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_H
#define PGQ_SIM_H

#include "util/clock.h"
#include "member/shmem/shared.h"
#include "member/state/worker_state.h"

#define SIM_MAX_SERVERS		7

/* Simulated time is in microseconds */
#define MS					INT64CONST(1000)
#define SECOND				(1000 * MS)

#define KB					INT64CONST(1024)
#define MB					(1024 * KB)

typedef struct SimProcess SimProcess;

/* A machine with a PostgreSQL instance.  It lives as long as the run. */
typedef struct SimServer
{
	int			number;			/* its place in sim.servers */

	/* its settings; a change takes effect at the next start */
	char		name[8];		/* "n0", "n1", ...; also the name of its host */
	char	   *initial_cluster;
	int			initial_cluster_state;

	bool		in_service;		/* is it started again after a crash? */
	bool		up;
	int			starts;			/* how often it has been started */

	/* while it is up */
	MemoryContext memory;		/* deleted by a crash */
	MemberShared *shared;
	Worker	   *worker;			/* NULL while no raft worker runs */
	SimProcess *worker_process;
	bool		reload;			/* its worker is to read the settings again */
	bool		terminated;		/* its worker has got SIGTERM */
	struct SimGateway *gateway; /* client.c */

	ClockTime	clock_offset;	/* clock_now() minus sim.now */
	ClockTime	work_time;		/* for reading a page or an item */
	ClockTime	paused_until;	/* none of its processes runs until then */
	ClockTime	held_until;		/* a batch that it applies lasts until then */
	ClockTime	locked_until;	/* a session has locked its relations */

	struct SimDisk *disk;
	struct SimHost *host;		/* network.c */
} SimServer;

typedef struct Sim
{
	uint64		seed;
	MemoryContext memory;		/* deleted at the end of the run */
	ClockTime	now;			/* since the run began */
	uint64		steps;			/* events so far */
	bool		calm;			/* a run with long applies or planned
								 * restarts, and no other faults */
	bool		administered;	/* a run with users, imports and all the rest */
	bool		recovers;		/* such a run that has several clusters */
	bool		forks;			/* a run on copies of the disks (forks.c) */
	bool		takeover;		/* a run that takes etcd over (takeovers.c) */
	bool		damage;			/* a run with bad pages (repairs.c) */
	bool		slow;			/* a run whose last faults stay (slow.c) */
	bool		launcher;		/* the members run as under "pg_quorum etcd" */
	bool		healed;			/* the faults have ended */
	bool		tracing;
	bool		checking;		/* a check reads a store, which takes no time */

	int			nfounders;
	int			nservers;		/* the founders, and then the spare ones */
	SimServer	servers[SIM_MAX_SERVERS];

	SimServer  *server;			/* the present one (sim_enter()), or NULL */
	SimProcess *process;		/* the one that runs; NULL in an event */
} Sim;

extern Sim	sim;

/* A set of servers, with a bit for the number of each */
typedef uint32 ServerSet;

#define ALL_SERVERS			(~(ServerSet) 0)

static inline ServerSet
set_of(const SimServer *server)
{
	return 1U << server->number;
}

static inline ServerSet
founders(void)
{
	return (1U << sim.nfounders) - 1;
}

/* NOLINTBEGIN(bugprone-macro-parentheses): it declares the variable */
#define foreach_server(s, set) \
	for (SimServer *s = sim.servers; s < sim.servers + sim.nservers; s++) \
		if (((set) & set_of(s)) != 0)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---------- random.c ---------- */

extern void sim_seed_random(uint64 seed);
extern uint64 sim_random(void);

/* Both bounds are included */
extern int64 sim_between(int64 low, int64 high);

/* Each order of magnitude is equally likely; low must be at least 1 */
extern int64 sim_spread(int64 low, int64 high);

/* True once in n times; never if n is 0 */
extern bool sim_one_in(int n);

/* An n for sim_one_in() for a whole run: 0 in half of them, else spread */
extern int	sim_swarm(int low, int high);

/* ---------- scheduler.c ---------- */

/*
 * Call a function after a delay, outside of any process and server.  Events of
 * the same time keep their order.
 */
extern void sim_after(ClockTime delay, void (*function) (void *arg), void *arg);

/*
 * Start a process, which is a coroutine with a memory context of its own.  It
 * ends when the function returns, when it is killed, or with its server, which
 * may be NULL.
 */
extern SimProcess *sim_spawn(SimServer *server, const char *name,
							 void (*function) (void *arg), void *arg);
extern void sim_kill(SimProcess *process);
extern void sim_kill_all(SimServer *server);
extern const char *sim_process_name(void);

/* In a process: let time pass */
extern void sim_sleep(ClockTime duration);

/* The same, but short times are added up first */
extern void sim_work(ClockTime duration);

/*
 * In a process: wait for sim_wake(), like for a latch, but at most for this
 * time or CLOCK_NEVER.  Returns whether it was woken.
 */
extern bool sim_wait(ClockTime timeout);

/* Does nothing for NULL */
extern void sim_wake(SimProcess *process);

/* In a process: would sim_wait() return at once? */
extern bool sim_is_woken(void);

/* Stop a process for a time, wherever it is */
extern void sim_pause(SimProcess *process, ClockTime duration);

/* Carry out the next event, and return false if there is none */
extern bool sim_step(void);
extern void sim_scheduler_begin(void);

/* ---------- server.c ---------- */

/*
 * Give the variables worker and member_shared, the settings and the clock the
 * values of a server, or of none.  Returns the one that had them before.  A
 * process begins in its server.
 */
extern SimServer *sim_enter(SimServer *server);

/* Start a server, and keep it in service */
extern void sim_server_start(SimServer *server);

/* Stop it for good; its disk is emptied */
extern void sim_server_retire(SimServer *server);

/* Not in one of its own processes */
extern void sim_server_crash(SimServer *server);

/* The same, but its machine lives, and ends all connections at once */
extern void sim_server_kill(SimServer *server);

/* One of those that are up; NULL if there is none */
extern SimServer *sim_any_server(void);

/* ---------- trace.c ---------- */

/* The arguments are evaluated only if the run is traced */
#define sim_trace(...) \
	do { if (sim.tracing) sim_print(__VA_ARGS__); } while (0)
extern void sim_print(const char *format, ...) pg_attribute_printf(1, 2);

/* Add to the hash by which two runs of a seed are compared */
extern void sim_hash(const void *bytes, size_t len);

/* Count something that has happened, to show how much the runs test */
extern void sim_count(const char *literal);

/*
 * Say whether the run has a trait, as soon as that is drawn, and return it.  If
 * it lacks one that "run.sh --with" asks for, the run ends and does not count.
 * The first call with a name decides.
 */
extern bool sim_trait(const char *name, bool present);

/* End the run as failed, with a message, unless the condition holds */
#define sim_check(condition, ...) \
	do { if (!(condition)) { sim_fail(__VA_ARGS__); pg_unreachable(); } } while (0)
extern void sim_fail(const char *format, ...) pg_attribute_printf(1, 2);

/* The same in PG_CATCH() */
extern void sim_fail_with_error(void);

#endif							/* PGQ_SIM_H */
