/*-------------------------------------------------------------------------
 *
 * world.h
 *	  A store under test, with its relations, its log entries and its model.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/world.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_TEST_WORLD_H
#define PGQ_TEST_WORLD_H

#include "gen.h"
#include "model.h"
#include "store/provenance/reader.h"
#include "store/writer.h"

typedef struct WorldEntry
{
	char	   *packed;			/* a Command; NULL: a configuration entry */
	size_t		len;
	Quorum__Configuration *configuration;
	Quorum__MemberChange *change;
} WorldEntry;

/* A result of which some ranges are still to be read; both are packed */
typedef struct WorldDeferred
{
	char	   *result;
	size_t		result_len;
	int64		history;
	char	   *expected;
	size_t		expected_len;
} WorldDeferred;

#define WORLD_MAX_DEFERRED	32

typedef struct World
{
	const char *what;			/* name of the test, for error messages */
	uint64		seed;
	Relation	tree;
	Store	   *store;
	Model	   *model;
	Gen			gen;
	Gen			defer_gen;		/* decides which ranges are read later */
	WorldEntry *entries;		/* entry i is entries[i - 1] */
	uint64		nentries;
	uint64		max_entries;
	int			crashes;
	bool		interrupted;	/* the tree may contain a part of a batch */
	Quorum__Command **imports;	/* commands of an import, not all applied yet */
	int			nimports;
	int			next_import;
	WorldDeferred deferred[WORLD_MAX_DEFERRED];
	int			ndeferred;
	MemoryContext context;
	MemoryContext step_context;
} World;

/*
 * Create relations for a test.  They disappear when the transaction is rolled
 * back, or with drop_table().
 */
extern Relation make_tree(const char *name);
extern Relation make_log(const char *name);
extern void drop_table(const char *name);

extern World *world_create(const char *what, const char *name, uint64 seed);
extern void world_destroy(World *world);
extern void world_reopen(World *world);

/* Apply entries as one batch.  The results are compared with the model. */
extern void world_random_batch(World *world, int entries);
extern void world_replay(World *world);
extern void world_add_command(World *world, const Quorum__Command *command);
extern void world_apply_pending(World *world);

/*
 * Apply these commands as one batch.  After a simulated crash, repeat it until
 * it succeeds.
 */
extern void world_batch(World *world, Quorum__Command *const *commands, int n);

/*
 * The same for commands that are drawn one by one.  The crash can also come
 * within a command that writes to the tree.
 */
extern void world_drawn_batch(World *world, Quorum__Command *(*draw) (void), int n);

/*
 * The commands that import a copy of one store into another, in the current
 * memory context
 */
extern Quorum__Command **world_export(World *world, uint64 import,
									  int64 revision, bool replace, int *n);

/* test_imports.c: the same for a copy with history */
extern Quorum__Command **world_export_history(World *source, int *n);

/* Read and check the ranges that the oldest n results lack */
extern void world_read_deferred(World *world, int n);

/* Apply one command as a batch of its own, and return its result */
extern Quorum__Result *world_apply(World *world,
								   const Quorum__Command *command);

/*
 * The same, but if the client's process is to read some ranges, leave that to
 * world_read_deferred()
 */
extern void world_apply_only(World *world, const Quorum__Command *command);

extern void world_compact(World *world, int slices, int max_revisions);
extern void world_compact_all(World *world);

/*
 * transfer.c: stream a snapshot to another tree, and go on in that one.  The
 * function, which may be NULL, is called between two chunks.
 */
extern void world_transfer(World *world, uint32 chunk_bytes,
						   void (*meanwhile) (World *world));

/* test_index.c */
extern void draw_index_sizes(uint64 seed);
extern void world_index(World *world, int steps);

/* check_census.c: count a little or to the end, and compare a complete count */
extern void world_census(World *world, bool to_end);

/* check_provenance.c: the authors of revisions, and the revisions of some times */
extern void world_check_provenance(World *world, int times);

/* Only the authors, with a reader that may have begun long ago */
extern void world_check_authors(World *world, ProvenanceReader *reader);

/* An export has the records of all its keys */
extern void world_check_exported(World *world, Quorum__Command *const *commands,
								 int n);

/* How many records could a sweep remove? */
extern int	world_count_dead_records(World *world);

extern void world_check_reads(World *world, int n);
extern void world_check_state(World *world);
extern void world_check_items(World *world);

/*
 * check_auth.c: compare users, roles and the user map, and the permissions of
 * random callers
 */
extern void world_check_auth(World *world);
extern void world_check_access(World *world, int n);

extern void check_messages_equal(World *world, const char *what,
								 const ProtobufCMessage *mine,
								 const ProtobufCMessage *models);

/* Crash simulation: tree_apply() fails after this many changes; -1: never */
extern int	fuse;
typedef void (*Attempt) (void *arg);
extern int64 tree_steps;		/* calls of tree_next() so far */
/* if set, called before each step of a scan and each lookup */
extern void (*before_tree_read) (void);
/* returns false after a simulated crash */
extern bool attempt(Attempt function, void *arg);

/* Functions that collect results */
typedef struct RangeCollector
{
	Etcdserverpb__RangeResponse *response;
	size_t		max;
	int			stop_after;		/* -1: do not stop */
} RangeCollector;
extern void range_collector_init(RangeCollector *collector);
extern bool collect_kv(const Mvccpb__KeyValue *kv, void *arg);

typedef struct EventCollector
{
	Mvccpb__Event **events;
	int			n;
	int			max;
	int			stop_after;
} EventCollector;
extern void event_collector_init(EventCollector *collector);
extern bool collect_event(const Mvccpb__Event *event, void *arg);

/*
 * PostgreSQL 18 has removed the macro for an attribute at the end of a
 * declaration.
 */
extern void fail(World *world, const char *format,...) pg_attribute_printf(2, 3)
#if defined(__GNUC__)
			__attribute__((noreturn))
#endif
;

#endif							/* PGQ_TEST_WORLD_H */
