/*-------------------------------------------------------------------------
 *
 * etcd_dirs.h
 *	  The data directories that a simulated etcd has left behind.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/etcd_dirs.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SIM_ETCD_DIRS_H
#define PGQ_SIM_ETCD_DIRS_H

#include "sim.h"

/* The keys that etcd has written begin with this letter, and no others do */
#define ETCD_KEY_LETTER		'E'

typedef enum DirFlaw
{
	DIR_USABLE,
	DIR_UNREADABLE,				/* it cannot be opened */
	DIR_UNLOADABLE,				/* opening it shows that it cannot be loaded */
	DIR_BREAKS_IN_LOAD,			/* that shows only during the load */
	DIR_OLD_MEMBERS				/* it lacks a change of the members */
} DirFlaw;

/*
 * Each entry of a log puts a key of its own, and has the revision index + 1.
 * The value is the entry's term.
 */
typedef struct SimEtcdDir
{
	uint64		last_index;
	bool		has_stale_tail; /* its entries are all of the older term */
	uint64		term;			/* of the hard state */
	DirFlaw		flaw;
} SimEtcdDir;

typedef struct SimEtcd
{
	uint64		cluster_id;
	uint64		member_ids[SIM_MAX_SERVERS];
	uint64		term;			/* of its last leader, which clients have seen */
	uint64		term_begins;	/* the index of that leader's first entry */
	uint64		acknowledged;	/* the entries up to here are on a majority */
	SimEtcdDir	dirs[SIM_MAX_SERVERS];	/* by the number of the server */
} SimEtcd;

extern SimEtcd sim_etcd;

/* Draw a usable directory for each founder */
extern void etcd_dirs_draw(void);

/* The peer URL that a server had in etcd, palloc'd */
extern char *etcd_dirs_peer_url(const SimServer *server);

/* The term of an entry in the log of etcd's last leader */
extern uint64 etcd_dirs_leader_term(uint64 index);

/* The term of an entry in the log of a directory */
extern uint64 etcd_dirs_entry_term(const SimEtcdDir *dir, uint64 index);

#endif							/* PGQ_SIM_ETCD_DIRS_H */
