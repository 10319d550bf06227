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

/* What keeps this instance from being the directory's member, or NULL */
extern const char *takeover_check_members(const EtcdDir *dir);

/*
 * The others are for the raft worker; the last one also outside of a turn.
 */

/*
 * At the start: open pg_quorum.etcd_data_dir, unless its time has passed.
 * Returns false if the takeover is refused.
 */
extern bool takeover_open(void);

/* Fill in the members and the ids of the directory, which must be open */
extern void takeover_plan(Founding *plan);

/*
 * If the directory is open, raise the term in worker->meta to etcd's.  Clients
 * such as Patroni refuse a member whose term is lower than one they have seen.
 */
extern void takeover_continue_term(void);

extern void takeover_receive(uint64 from, const Quorum__PeerBatch *batch);
extern void takeover_tick(void);

/* On the leader: propose the next part of the contents */
extern void takeover_run(void);
extern void takeover_applied(const Quorum__Command *command, StoreError error);

/* What a cluster without its contents is waiting for, palloc'd */
extern const char *takeover_progress(void);

/* Why the member stays idle until the server is restarted; else "" */
extern const char *takeover_refusal(void);

#endif							/* PGQ_MEMBER_TAKEOVER_H */
