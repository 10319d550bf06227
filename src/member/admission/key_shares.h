/*-------------------------------------------------------------------------
 *
 * key_shares.h
 *	  Whether the keys that a command puts may take more of the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/key_shares.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_KEY_SHARES_H
#define PGQ_MEMBER_KEY_SHARES_H

#include "member/requests/space_refusal.h"
#include "room/margin.h"
#include "store/upkeep/census.h"

/* So many bytes may be added to any keys, before one must ask */
extern uint64 key_shares_free(const Census *census, Margin margin);

/*
 * Returns true and says why, if the command goes beyond the quota of a role or
 * the share of a prefix.  growth is that of StoreCost.  Leaves garbage in the
 * current memory context.
 */
extern bool key_shares_refuse(const Census *census, Margin margin,
							  const Quorum__Command *command, uint64 growth,
							  SpaceRefusal *refusal);

#endif							/* PGQ_MEMBER_KEY_SHARES_H */
