/*-------------------------------------------------------------------------
 *
 * takeover.h
 *	  Founding a cluster from the data directories of etcd.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/takeover.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_TAKEOVER_H
#define PGQ_MEMBER_TAKEOVER_H

#include "backup/etcd_dir.h"
#include "member/membership/founding.h"
#include "store/store.h"

/* Sentences on why this instance cannot be the directory's member, or NULL */
extern const char *takeover_check_members(const EtcdDir *dir);

/*
 * The other functions are for the raft worker.  All but takeover_refusal() must
 * be called in a turn.
 */

/*
 * At the start: open pg_quorum.etcd_data_dir and set worker->takeover, unless the
 * setting is empty or the store has its contents.  Returns false, and logs why,
 * if the directory is needed and cannot be used.
 */
extern bool takeover_open(void);

/* Fill in the members and the ids of the directory, which must be open */
extern void takeover_plan(Founding *plan);

/*
 * If the directory is open, raise the term in worker->meta to etcd's.  Clients
 * such as Patroni refuse a member whose term is lower than one they have seen.
 */
extern void takeover_continue_term(void);

/* Note how new the directory of a peer is, as its batch says */
extern void takeover_receive(uint64 from, const Quorum__PeerBatch *batch);

/*
 * At each tick.  Clients are waiting, so the member with the newest directory
 * campaigns without waiting for an election timeout.
 */
extern void takeover_tick(void);

/*
 * In each turn.  The leader proposes the next part of the contents, or hands over
 * to a member with a newer directory.  If the load fails, it becomes idle.  Each
 * member closes its directory when the contents are there.
 */
extern void takeover_run(void);

/* A command, which may be NULL, was applied: note if the load has failed by it */
extern void takeover_applied(const Quorum__Command *command, StoreError error);

/* What a cluster without its contents is waiting for, palloc'd */
extern const char *takeover_progress(void);

/* Why the member stays idle until the server is restarted; else "" */
extern const char *takeover_refusal(void);

#endif							/* PGQ_MEMBER_TAKEOVER_H */
