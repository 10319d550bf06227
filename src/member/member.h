/*-------------------------------------------------------------------------
 *
 * member.h
 *	  The functions of this instance's member that other layers may call.
 *
 * This header includes the headers that declare them.  The functions run in
 * client backends, the notifier and the gateway, never in the raft worker.
 * All waits can be interrupted, have a timeout, and notice if the worker dies.
 *
 * Failures of the cluster (no quorum, timeout and the like) are raised as
 * errors with the SQLSTATEs of the SQL interface.  Refusals by the store are
 * returned as Quorum__Result.error, a StoreError; the caller turns it into a
 * message.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/member.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_H
#define PGQ_MEMBER_H

#include "member/shmem/damage.h"
#include "member/shmem/open_store.h"
#include "member/process/procedure.h"
#include "member/shmem/revision.h"
#include "member/process/session.h"
#include "member/shmem/status.h"
#include "member/process/workers.h"
#include "member/leases/keywait.h"
#include "member/leases/lease_ask.h"
#include "member/leases/released.h"
#include "member/leases/renewals.h"
#include "member/leases/session_lease.h"
#include "address/address.h"
#include "member/network/serve.h"
#include "member/reports/serving.h"
#include "member/reports/staleness.h"
#include "member/tokens/token_key.h"
#include "member/tokens/token_uses.h"
#include "member/membership/change.h"
#include "member/requests/client.h"
#include "member/upkeep/compaction.h"

#endif							/* PGQ_MEMBER_H */
