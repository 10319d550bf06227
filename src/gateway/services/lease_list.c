/*-------------------------------------------------------------------------
 *
 * lease_list.c
 *	  LeaseLeases: lists all leases, those that expire first at the top.
 *
 * The leases come from this member's store, as in etcd.  Their remaining
 * times come from the leader, which is asked for up to LEASES_PER_QUESTION of
 * them at a time.  If the leader does not answer, the list is in the order of
 * the ids.
 *
 * As in etcd, the caller must be allowed to read the keys of all leases.
 * Leases without keys are listed for root only, as in quorum.leases.
 *
 * There can be millions of leases, so the list is read, sorted and packed in
 * slices.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/lease_list.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/binaryheap.h"
#include "utils/memutils.h"

#include "util/bytes.h"
#include "gateway/call/caller.h"
#include "gateway/call/header.h"
#include "gateway/call/leader.h"
#include "gateway/call/request.h"
#include "gateway/services/kv_body.h"
#include "gateway/services/lease.h"
#include "member/leases/lease_wire.h"
#include "store/auth/access.h"
#include "store/leases/lease_read.h"

/*
 * Number of leases that are read, sorted or packed in one turn.  The check of
 * the permissions takes some microseconds for each.
 */
#define LEASES_A_SLICE			512

#define LIST_MAX_BYTES			((size_t) 1024 * 1024 * 1024)

/* Tags: field number and wire type */
#define TAG_LEASES				0x12	/* LeaseLeasesResponse.leases */
#define TAG_ID					0x08	/* LeaseStatus.ID */

typedef struct ListedLease
{
	int64		id;
	int64		remaining_ms;	/* -1 if it has ended in the meantime */
} ListedLease;

typedef struct LeaseList
{
	Request		request;
	MemoryContext context;
	ListedLease *leases;
	int64		n;
	int64		max;
	int64		last_read;		/* id of the last lease that was read */
	int64		asked;			/* how many of them have their times */
	int			read;			/* number read in this turn */
	binaryheap *heap;			/* of pointers to leases; NULL: not sorted */
	int64		sorted;			/* how many have been added to the heap */
	int64		packed;			/* how many are in the body, or have ended */
	KvBody		body;			/* the response without its header */
} LeaseList;

/* binaryheap_comparator; the lease that comes first in the list is on top */
static int
compare_leases(Datum a, Datum b, void *arg)
{
	const ListedLease *x = (const ListedLease *) DatumGetPointer(a);
	const ListedLease *y = (const ListedLease *) DatumGetPointer(b);

	if (x->remaining_ms != y->remaining_ms)
		return x->remaining_ms < y->remaining_ms ? 1 : -1;
	return (uint64) x->id < (uint64) y->id ? 1 :
		(uint64) x->id > (uint64) y->id ? -1 : 0;
}

static bool
pack_lease(KvBody *body, const ListedLease *lease)
{
	uint8		bytes[3 + FIELD_HEAD_MAX];
	size_t		len = varint_put(bytes + 3, (uint64) lease->id);

	bytes[0] = TAG_LEASES;
	bytes[1] = (uint8) (1 + len);
	bytes[2] = TAG_ID;
	return kv_body_add(body, bytes, 3 + len);
}

/* call_run_later(): pack a slice of the list, and reply at its end */
static void
pack_slice(Call *call, void *arg)
{
	LeaseList  *list = call->state;
	uint8		head[HEADER_FIELD_MAX];
	size_t		head_len;
	SharedBytes *body;
	int			i;

	for (i = 0; i < LEASES_A_SLICE && list->packed < list->n; i++)
	{
		const ListedLease *lease = list->heap == NULL ?
			&list->leases[list->packed] : (const ListedLease *)
			DatumGetPointer(binaryheap_remove_first(list->heap));

		list->packed++;
		if (lease->remaining_ms >= 0 && !pack_lease(&list->body, lease))
		{
			if (kv_body_waits(&list->body))
				kv_body_drop(&list->body);
			else
				errors_finish_with(call, list->body.failed);
			return;
		}
	}
	if (list->packed < list->n)
	{
		call_run_later(call, pack_slice, NULL);
		return;
	}
	head_len = header_pack_field(header_revision(), head);
	body = kv_body_take(&list->body);
	call_reply_packed(call, head, head_len, body);
	if (body != NULL)
		shared_bytes_release(body);
}

/* call_run_later(): add a slice of the leases to the heap */
static void
sort_slice(Call *call, void *arg)
{
	LeaseList  *list = call->state;
	int			i;

	for (i = 0; i < LEASES_A_SLICE && list->sorted < list->n; i++)
		binaryheap_add(list->heap,
					   PointerGetDatum(&list->leases[list->sorted++]));
	call_run_later(call, list->sorted < list->n ? sort_slice : pack_slice,
				   NULL);
}

static void
reply_list(Call *call, void *arg)
{
	LeaseList  *list = call->state;
	MemoryContext old;

	/* this is KvBody.start_over too */
	if (list->heap != NULL)
		binaryheap_free(list->heap);
	list->heap = NULL;
	list->sorted = 0;
	list->packed = 0;

	if (list->asked < list->n || list->n == 0 || list->n > PG_INT32_MAX)
	{
		pack_slice(call, NULL);
		return;
	}
	old = MemoryContextSwitchTo(list->context);
	list->heap = binaryheap_allocate((int) list->n, compare_leases, NULL);
	MemoryContextSwitchTo(old);
	sort_slice(call, NULL);
}

static void ask_times(Call *call);

/* MemberCallDone */
static void
times_answered(MemberCallOutcome outcome, Quorum__Result *result,
			   const char *answer, uint32 len, void *arg)
{
	Call	   *call = arg;
	LeaseList  *list = call->state;
	int			n = Min(list->n - list->asked, LEASES_PER_QUESTION);
	int			i;

	list->request.pending = NULL;
	if (outcome == MEMBER_CALL_DONE && len == 2 * n * sizeof(int64))
	{
		for (i = 0; i < n; i++)
			list->leases[list->asked++].remaining_ms = lease_get_word(answer,
																	  2 * i);
		ask_times(call);
	}
	else
		call_run_later(call, reply_list, NULL);
}

static void
ask_times(Call *call)
{
	LeaseList  *list = call->state;
	char		question[LEASES_PER_QUESTION * sizeof(int64)];
	int			n = Min(list->n - list->asked, LEASES_PER_QUESTION);
	int			i;

	if (n == 0)
	{
		call_run_later(call, reply_list, NULL);
		return;
	}
	for (i = 0; i < n; i++)
		lease_put_word(question, i, list->leases[list->asked + i].id);
	list->request.pending =
		member_call_ask_leader(gateway_requests, REQUEST_CLIENT(call),
							   QUESTION_LEASE_TTL, question, n * sizeof(int64),
							   -1, times_answered, call);
}

/* StoreLeaseVisit */
static bool
add_lease(const StoreLease *lease, void *arg)
{
	LeaseList  *list = arg;

	if (list->n == list->max)
	{
		list->max = Max(list->max * 2, 64);
		list->leases = list->leases == NULL ?
			MemoryContextAlloc(list->context, list->max * sizeof(ListedLease)) :
			repalloc_huge(list->leases, list->max * sizeof(ListedLease));
	}
	list->leases[list->n].id = lease->id;
	list->leases[list->n].remaining_ms = 0;
	list->n++;
	return ++list->read < LEASES_A_SLICE;
}

/* StoreKeyVisit: one key is enough */
static bool
note_key(const char *key, uint32 key_len, void *arg)
{
	*(bool *) arg = true;
	return false;
}

static bool
has_keys(int64 lease)
{
	bool		any = false;

	(void) store_lease_keys(call_store(), NULL, lease, note_key, &any);
	return any;
}

static void
read_slice(Call *call, void *arg)
{
	LeaseList  *list = call->state;
	int64		kept = list->n;
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);
	bool		is_root;
	int64		i;

	list->read = 0;
	if (error == STORE_OK)
		store_scan_leases(call_store(), list->last_read, add_lease, list);
	is_root = error == STORE_OK &&
		store_check_admin(call_store(), &caller) == STORE_OK;
	for (i = kept; i < list->n && error == STORE_OK; i++)
	{
		list->last_read = list->leases[i].id;
		error = store_check_lease(call_store(), &caller, STORE_READ,
								  list->last_read);
		if (is_root || has_keys(list->last_read))
			list->leases[kept++] = list->leases[i];
	}
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	list->n = kept;
	if (list->read == LEASES_A_SLICE)
		call_run_later(call, read_slice, NULL);
	else if (leader_is_known())
		ask_times(call);
	else
		reply_list(call, NULL);
}

void
lease_list_message(Call *call, const ProtobufCMessage *message)
{
	StoreError	error = caller_require_user(call);
	LeaseList  *list;

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	list = request_new(call, sizeof(LeaseList));
	list->context = call->context;
	kv_body_init(&list->body, call, LIST_MAX_BYTES, reply_list);
	read_slice(call, NULL);
}

/* Method.ended */
void
lease_list_ended(Call *call)
{
	LeaseList  *list = call->state;

	if (list == NULL)
		return;
	request_ended(call);
	kv_body_drop(&list->body);
}
