/*-------------------------------------------------------------------------
 *
 * gate.c
 *	  Holding new readers back, so that the writer gets an exclusive lock.
 *
 * A process that waits in the queue of a lock keeps newcomers out.  The writer
 * must not wait, so readers that overlap would deny it the lock for ever.  The
 * gate stands in for its place in the queue.  It protects nothing, so code that
 * does not know it is safe.  It opens by itself, even if the writer hangs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/storage/gate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "storage/shmem.h"

#include "lockfree/gauge.h"
#include "storage/gate.h"
#include "util/compat.h"

/* A reader polls, because its latch may belong to an event loop */
#define POLL_USEC		500

typedef struct Gate
{
	Gauge		opens_at;

	/* for each backend, opens_at as it was when the backend last passed */
	Gauge		passed[FLEXIBLE_ARRAY_MEMBER];
} Gate;

/* NULL unless the library is preloaded */
static Gate *gates[STORAGE_KINDS];

static Size
gate_size(void)
{
	return offsetof(Gate, passed) + MaxBackends * sizeof(Gauge);
}

void
gate_shmem_request(void)
{
	RequestAddinShmemSpace(STORAGE_KINDS * gate_size());
}

void
gate_shmem_init(void)
{
	bool		found;
	char	   *memory = ShmemInitStruct("pg_quorum gates",
										 STORAGE_KINDS * gate_size(), &found);

	for (int kind = 0; kind < STORAGE_KINDS; kind++)
	{
		gates[kind] = (Gate *) (memory + kind * gate_size());
		if (found)
			continue;
		gauge_init(&gates[kind]->opens_at, 0);
		for (int i = 0; i < MaxBackends; i++)
			gauge_init(&gates[kind]->passed[i], 0);
	}
}

static bool
holds_lock(Oid relation)
{
	LOCKTAG		tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, relation);
	return PgqLockHeldByMe(&tag, AccessShareLock);
}

static uint64
opening_time(Gate *gate)
{
	return gate != NULL ? gauge_get(&gate->opens_at) : 0;
}

/* Wait until the gate is open.  Returns the opening time that was seen last. */
static uint64
pass(Gate *gate, Oid relation)
{
	uint64		opens_at = opening_time(gate);
	Gauge	   *passed;

	if (gate == NULL)
		return opens_at;
	passed = &gate->passed[pgq_my_backend_index()];

	/* a process that has the lock would wait for itself */
	if (likely(gauge_get(passed) == opens_at) || holds_lock(relation))
		return opens_at;
	while (clock_now() < (ClockTime) opens_at)
	{
		pg_usleep(POLL_USEC);
		opens_at = opening_time(gate);
	}
	gauge_set(passed, opens_at);
	return opens_at;
}

bool
gate_lock_shared(StorageKind kind, Oid relation, bool nowait)
{
	uint64		seen = pass(gates[kind], relation);

	if (!nowait)
	{
		LockRelationOid(relation, AccessShareLock);
		return true;
	}
	while (!ConditionalLockRelationOid(relation, AccessShareLock))
	{
		/* the writer moves the gate before it takes its lock */
		if (opening_time(gates[kind]) == seen)
			return false;
		seen = pass(gates[kind], relation);
	}
	return true;
}

void
gate_close_until(StorageKind kind, ClockTime time)
{
	if (gates[kind] != NULL)
		gauge_set(&gates[kind]->opens_at, (uint64) time);
}

bool
gate_was_passed_by(StorageKind kind, VirtualTransactionId holder)
{
	Gate	   *gate = gates[kind];
	int			backend = pgq_backend_index(holder);

	/* a prepared transaction may have no backend */
	if (gate == NULL || backend < 0 || backend >= MaxBackends)
		return false;
	return gauge_get(&gate->passed[backend]) == opening_time(gate);
}
