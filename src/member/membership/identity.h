/*-------------------------------------------------------------------------
 *
 * identity.h
 *	  The identity of this member, and checking that it is still valid.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/identity.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_IDENTITY_H
#define PGQ_MEMBER_IDENTITY_H

#include "member/membership/fence.h"
#include "member/membership/founding.h"
#include "member/state/worker_state.h"

/*
 * All functions are for the raft worker, in a turn.
 */

/* Read worker->meta; false if this instance was never a member */
extern bool identity_load(void);

extern const char *identity_unsafe_setting(void);
extern FenceState identity_check(const char **reason);
extern void identity_stamp(MemberMeta *meta);
extern void identity_write_meta(void);
extern void identity_draw_secret(Quorum__MemberChange *change);
extern void identity_quarantine(void);
extern void identity_joined(void);
extern char *identity_configured_address(void);
extern bool identity_address_is_unchanged(void);

/* The steps of a start (start/start.c) */
extern void identity_plan_from_settings(Founding *plan);
extern void identity_create_founder(Founding *plan);
extern void identity_create_joiner(void);
extern void identity_begin_incarnation(void);

/* After each of these the worker must initialize itself again */
extern void identity_begin_rejoin(bool any_cluster);
extern void identity_await_store(void);
extern void identity_discard_store(void);
extern void identity_take_place(uint64 cluster_id, uint64 member_id);

#endif							/* PGQ_MEMBER_IDENTITY_H */
