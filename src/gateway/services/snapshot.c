/*-------------------------------------------------------------------------
 *
 * snapshot.c
 *	  Maintenance/Snapshot: streams the store as a snapshot file of etcd.
 *
 * The file (src/backup/save.h) is made while the client reads it; no more is
 * made ahead than the call's queue holds.  During that time this member does
 * not remove compacted data, so the call of a client that reads too slowly is
 * ended.  If the whole store is replaced in the meantime, the call ends with an
 * error.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/snapshot.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/ilist.h"

#include "backup/save.h"
#include "util/clock.h"
#include "util/fault.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/services/maintenance.h"
#include "gateway/services/version.h"
#include "member/member.h"
#include "store/copy/export_lock.h"
#include "store/read/meta.h"

#define BLOB_BYTES			(32 * 1024)

/*
 * Time of a slice.  After it, the snapshot pauses for as long as the slice
 * took, which is longer if other processes need the processor.  In between the
 * worker serves other clients.
 */
#define SLICE_USEC			1000

/* Largest number of snapshots at a time */
#define SNAPSHOTS_MAX		4

/*
 * A client must read each hundredth of the file before the snapshot has waited
 * for it for this long.  So it can delay compaction for some hours at most,
 * however large the store is.
 */
#define PARTS				100
#define PART_MS				(5 * 60 * 1000)

/* The same for a test, which cannot wait that long */
#define TEST_PARTS			4
#define TEST_PART_MS		2000

typedef struct Snapshot
{
	dlist_node	node;
	Call	   *call;
	Save	   *save;			/* NULL if not begun yet */
	uint32		generation;		/* of the store that is saved */
	bool		waiting;		/* for the client to read */
	ClockTime	waits_since;
	ClockTime	waited;			/* before that, for the present part */
	uint64		part_start;		/* value of "sent" when the part began */
	ClockTime	resume_at;		/* end of the pause after the last slice */
	uint64		sent;
	uint32		blob_len;
	uint8		blob[BLOB_BYTES];
} Snapshot;

static dlist_head snapshots = DLIST_STATIC_INIT(snapshots);
static int	snapshots_count = 0;

static void
send_blob(Snapshot *snapshot)
{
	Etcdserverpb__SnapshotResponse response =
		ETCDSERVERPB__SNAPSHOT_RESPONSE__INIT;

	snapshot->sent += snapshot->blob_len;
	response.blob.data = snapshot->blob;
	response.blob.len = snapshot->blob_len;
	response.version = GATEWAY_VERSION;
	response.remaining_bytes = save_size(snapshot->save) - snapshot->sent;
	call_send(snapshot->call, &response.base);
	snapshot->blob_len = 0;
}

/* Add bytes to the file, and send each full blob */
static void
add_bytes(const void *bytes, size_t len, void *arg)
{
	Snapshot   *snapshot = arg;
	const uint8 *from = bytes;

	/* like etcd, send the digest in a message of its own */
	if (snapshot->blob_len > 0 && snapshot->sent + snapshot->blob_len + len ==
		save_size(snapshot->save))
		send_blob(snapshot);
	while (len > 0)
	{
		uint32		n = Min(len, BLOB_BYTES - snapshot->blob_len);

		memcpy(snapshot->blob + snapshot->blob_len, from, n);
		snapshot->blob_len += n;
		from += n;
		len -= n;
		if (snapshot->blob_len == BLOB_BYTES)
			send_blob(snapshot);
	}
}

/*
 * Returns false if the member is just removing compacted data; then it has to
 * be tried again.
 */
static bool
begin_file(Snapshot *snapshot)
{
	MemoryContext old_context;

	if (!store_versions_settled(call_store()))
		return false;
	snapshot->generation = store_generation(call_store());
	old_context = MemoryContextSwitchTo(snapshot->call->context);
	snapshot->save = save_begin(call_store(), false, add_bytes, snapshot);
	MemoryContextSwitchTo(old_context);
	return true;
}

/* Make a part of the file, unless the client has to read first */
static void
run_slice(Call *call, void *arg)
{
	Snapshot   *snapshot = call->state;
	ClockTime	began = clock_now();
	ClockTime	ended;
	bool		done;

	if (call_is_congested(call))
	{
		snapshot->waiting = true;
		snapshot->waits_since = gateway_now;
		return;
	}
	if (snapshot->save == NULL && !begin_file(snapshot))
		return;
	done = save_step(snapshot->save, call_store(), SLICE_USEC);
	if (snapshot->sent - snapshot->part_start >=
		save_size(snapshot->save) /
		(FAULT_WANTED("snapshot_hurry") ? TEST_PARTS : PARTS))
	{
		snapshot->part_start = snapshot->sent;
		snapshot->waited = 0;
	}
	ended = clock_now();
	snapshot->resume_at = ended + clock_work_usec(began, ended);
	if (store_generation(call_store()) != snapshot->generation)
	{
		call_finish(call, GRPC_UNAVAILABLE,
					"etcdserver: the store was replaced while it was copied");
		return;
	}
	if (done)
	{
		if (snapshot->blob_len > 0)
			send_blob(snapshot);
		call_finish(call, GRPC_OK, NULL);
	}
}

/* Has the snapshot waited too long for its client? */
static bool
is_too_slow(const Snapshot *snapshot)
{
	return clock_exceeds(snapshot->waits_since - snapshot->waited, gateway_now,
						 FAULT_WANTED("snapshot_hurry") ? TEST_PART_MS :
						 PART_MS);
}

long
snapshot_turn(void)
{
	dlist_iter	iter;
	bool		active = false;

	dlist_foreach(iter, &snapshots)
	{
		Snapshot   *snapshot = dlist_container(Snapshot, node, iter.cur);

		if (snapshot->waiting)
		{
			if (is_too_slow(snapshot))
				call_finish(snapshot->call, GRPC_ABORTED,
							"etcdserver: snapshot is read too slowly");
			continue;
		}
		active = true;
		if (clock_now() >= snapshot->resume_at)
			call_run_later(snapshot->call, run_slice, NULL);
	}
	return active ? 1 : -1;
}

void
snapshot_drained(Call *call)
{
	Snapshot   *snapshot = call->state;

	if (!snapshot->waiting)
		return;
	snapshot->waiting = false;
	snapshot->waited += gateway_now - snapshot->waits_since;
}

void
snapshot_message(Call *call, const ProtobufCMessage *message)
{
	Snapshot   *snapshot;
	StoreError	error = caller_require_admin(call);

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	if (snapshots_count >= SNAPSHOTS_MAX)
	{
		errors_finish_with(call, &error_too_many_requests);
		return;
	}
	snapshot = MemoryContextAllocZero(call->context, sizeof(Snapshot));
	snapshot->call = call;
	call->state = snapshot;
	dlist_push_tail(&snapshots, &snapshot->node);
	snapshots_count++;
	member_hold_history();
}

void
snapshot_ended(Call *call)
{
	Snapshot   *snapshot = call->state;

	if (snapshot == NULL)
		return;
	member_release_history();
	if (snapshot->save != NULL)
		save_end(snapshot->save);
	dlist_delete(&snapshot->node);
	snapshots_count--;
}
