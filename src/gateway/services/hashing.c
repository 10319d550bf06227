/*-------------------------------------------------------------------------
 *
 * hashing.c
 *	  Maintenance/Hash and HashKV: hashes to compare the members' data.
 *
 * A hash reads the whole store.  It is computed in slices, one in a turn of
 * the event loop.  After each slice the worker serves other requests for as
 * long as the slice took.
 *
 * The hash covers the state at a revision and not the history, so it is the
 * same before and after a compaction at this revision.  That is true of
 * HashKV in etcd, too, which remembers the hash of a compacted revision until
 * it restarts.
 *
 * In etcd, Hash covers the member's whole database file.  Here the files of
 * the members differ, so Hash returns the hash of the keys at the current
 * revision.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/hashing.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/ilist.h"

#include "util/clock.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/services/maintenance.h"
#include "store/read/hash.h"

#define SLICE_USEC			1500

/* Largest number of hashes at a time; they take turns */
#define HASHES_MAX			16

typedef struct Hashing
{
	dlist_node	node;
	Call	   *call;
	StoreHash  *hash;
} Hashing;

static dlist_head hashings = DLIST_STATIC_INIT(hashings);
static int	hashings_count = 0;
static ClockTime next_slice_at = 0;	/* no slice before this time */

static void
reply(Call *call, const StoreHash *hash)
{
	Etcdserverpb__ResponseHeader header;
	uint32		value;
	int64		revision;
	int64		compacted;

	store_hash_result(hash, &value, &revision, &compacted);
	header_fill(&header, header_revision());
	if (call->method->response == &etcdserverpb__hash_response__descriptor)
	{
		Etcdserverpb__HashResponse response = ETCDSERVERPB__HASH_RESPONSE__INIT;

		response.header = &header;
		response.hash = value;
		call_reply(call, &response.base);
	}
	else
	{
		Etcdserverpb__HashKVResponse response =
			ETCDSERVERPB__HASH_KVRESPONSE__INIT;

		response.header = &header;
		response.hash = value;
		response.hash_revision = revision;
		response.compact_revision = compacted;
		call_reply(call, &response.base);
	}
}

static void
run_slice(Call *call, void *arg)
{
	Hashing    *hashing = call->state;
	ClockTime	began = clock_now();
	ClockTime	ended;
	bool		done;
	StoreError	error = store_hash_step(hashing->hash, call_store(), SLICE_USEC,
										&done);

	if (error != STORE_OK)
		errors_finish(call, error);
	else if (done)
		reply(call, hashing->hash);
	ended = clock_now();
	next_slice_at = ended + clock_work_usec(began, ended);
}

long
hashing_turn(void)
{
	Hashing    *hashing;

	if (dlist_is_empty(&hashings))
		return -1;
	if (gateway_now >= next_slice_at)
	{
		hashing = dlist_head_element(Hashing, node, &hashings);
		dlist_delete(&hashing->node);
		dlist_push_tail(&hashings, &hashing->node);
		call_run_later(hashing->call, run_slice, NULL);
	}
	return 1;
}

static void
begin(Call *call, int64 revision)
{
	Hashing    *hashing;
	MemoryContext old_context;
	StoreError	error = caller_require_admin(call);

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	if (hashings_count >= HASHES_MAX)
	{
		errors_finish_with(call, &error_too_many_requests);
		return;
	}
	old_context = MemoryContextSwitchTo(call->context);
	hashing = palloc0(sizeof(Hashing));
	hashing->call = call;
	hashing->hash = store_hash_begin(revision, false);
	MemoryContextSwitchTo(old_context);
	call->state = hashing;
	dlist_push_tail(&hashings, &hashing->node);
	hashings_count++;
}

void
hashing_hash(Call *call, const ProtobufCMessage *message)
{
	begin(call, 0);
}

void
hashing_hash_kv(Call *call, const ProtobufCMessage *message)
{
	begin(call, ((const Etcdserverpb__HashKVRequest *) message)->revision);
}

void
hashing_ended(Call *call)
{
	Hashing    *hashing = call->state;

	if (hashing == NULL)
		return;
	dlist_delete(&hashing->node);
	hashings_count--;
}
