/*-------------------------------------------------------------------------
 *
 * released.h
 *	  The holds that quorum.release() has ended lately.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/released.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_RELEASED_H
#define PGQ_MEMBER_RELEASED_H

#include "store/store.h"

/*
 * Has a release, through any member, ended the hold with this token in the
 * queue of this prefix?  Returns false also if this member has not applied the
 * release yet, or has forgotten it.  Takes no lock, and raises no error.
 */
extern bool member_was_released(ProtobufCBinaryData prefix, int64 token);

extern Size released_shmem_size(void);
extern void released_shmem_init(void);

/*
 * For the raft worker: a command was applied with this outcome.  Call it before
 * the batch is published.  command can be NULL.
 */
extern void released_applied(const Quorum__Command *command, StoreError error);

/* For the raft worker: the store was replaced, so tokens may come again */
extern void released_forget(void);

#endif							/* PGQ_MEMBER_RELEASED_H */
