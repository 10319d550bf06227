/*-------------------------------------------------------------------------
 *
 * leased_key.c
 *	  Keys that have a lease of their own, and leaving the queue of a lock.
 *
 * A client that keeps no session cannot keep a session's lease either.  So each
 * of its keys has its own lease, and one command creates both, or deletes both.
 * With etcd's commands this takes two, and a client that fails between them
 * leaves a lease without a key, or a later client finds the lease of an earlier
 * one.
 *
 * To a watch, in the history and in the revisions, these commands are ordinary
 * puts and deletions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/leased_key.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "store/leases/admission.h"
#include "store/leases/leased_key.h"

StoreError
validate_leased_put(const Quorum__LeasedPutRequest *request)
{
	if (request->value.len > TREE_MAX_VALUE_BYTES - VERSION_HEADER_MAX)
		return STORE_REQUEST_TOO_LARGE;
	if (request->lease == 0 || request->ttl <= 0)
		return STORE_INVALID_REQUEST;
	if (request->ttl > STORE_MAX_LEASE_TTL)
		return STORE_LEASE_TTL_TOO_LARGE;
	return STORE_OK;
}

StoreError
validate_leased_delete(const Quorum__LeasedDeleteRequest *request)
{
	if (request->lease == 0 && request->leave == NULL)
		return STORE_INVALID_REQUEST;
	return STORE_OK;
}

static bool
find_key(Store *store, const ProtobufCBinaryData *key, bool want_value,
		 KeyVersion *version)
{
	return view_lookup(&store->view, (const char *) key->data,
					   (uint32) key->len, store->view.latest, want_value,
					   version);
}

/*
 * apply_leased_put
 *		Put a key, and grant its lease or renew it with the given TTL.
 *
 * The result is the create revision of the key.  STORE_CONDITION_FAILED if the
 * key does not have the expected create revision.
 */
StoreError
apply_leased_put(Store *store, const Quorum__LeasedPutRequest *request,
				 Quorum__Result *result)
{
	Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
	KeyVersion	previous;
	int64		create_revision = 0;

	if (find_key(store, &request->key, false, &previous))
		create_revision = previous.create_revision;
	if (request->expected >= 0 && create_revision != request->expected)
		return STORE_CONDITION_FAILED;
	if (create_revision == 0)
		create_revision = store_next_revision(store);

	lease_extend(store, request->lease, request->ttl);
	put.key = request->key;
	put.value = request->value;
	put.lease = request->lease;
	store->txn_writer.put(store->txn_writer.arg, &put, NULL);

	if (result != NULL)
	{
		result->response_case = QUORUM__RESULT__RESPONSE_NUMBER;
		result->number = create_revision;
	}
	return STORE_OK;
}

/*
 * store_queue_permits
 *		With ignores_capacities, the permits that a key of a queue wants: its
 *		value, or 1 if that is not a positive number of up to 10 digits.
 */
int64
store_queue_permits(const char *value, uint32 len)
{
	int64		permits = 0;
	uint32		i;

	for (i = 0; i < len && i < 10; i++)
	{
		if (value[i] < '0' || value[i] > '9')
			return 1;
		permits = permits * 10 + (value[i] - '0');
	}
	return len == 0 || len > 10 || permits == 0 ? 1 : permits;
}

bool
store_queue_key_is_of(ProtobufCBinaryData key, int64 lease)
{
	char		digits[32];
	size_t		n = snprintf(digits, sizeof(digits), "/%llx",
							 (unsigned long long) lease);

	return key.len >= n && memcmp(key.data + key.len - n, digits, n) == 0;
}

/*
 * queue_note_txn
 *		After a transaction: if it was to enter a queue and has found its key,
 *		a second call knows that key now.
 *
 * etcd's clients enter with the same transaction as this extension does.
 */
void
queue_note_txn(Store *store, const Etcdserverpb__TxnRequest *txn)
{
	const Etcdserverpb__PutRequest *put;
	KeyVersion	found;

	if (txn->n_success != 1 || txn->n_failure == 0 ||
		txn->success[0]->request_case !=
		ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT ||
		entry_rules(store->meta)->ignores_found_tokens)
		return;
	put = txn->success[0]->request_put;
	if (put->lease != 0 && store_queue_key_is_of(put->key, put->lease) &&
		find_key(store, &put->key, false, &found) &&
		found.create_revision <= store->meta->revision)
		store->meta->found_token = Max(store->meta->found_token,
									   found.create_revision);
}

ProtobufCBinaryData
queue_prefix_of(ProtobufCBinaryData key, ProtobufCBinaryData *end)
{
	uint32		end_len;

	while (key.len > 0 && key.data[key.len - 1] != '/')
		key.len--;
	end->data = (uint8 *) store_prefix_end((char *) key.data, key.len,
										   &end_len);
	end->len = end_len;
	return key;
}

/* What is ahead of a key that wants one permit */
typedef struct KeysAhead
{
	bool		ignores_capacities;
	int64		token;
	int64		capacity;
	int64		limit;
	int64		permits;
} KeysAhead;

/* Count a key if it is older.  Returns whether no room is left. */
static bool
add_key_ahead(KeysAhead *ahead, const KeyVersion *other)
{
	ProtobufCBinaryData value = bytes_of(NULL, 0);
	QueueTerms	terms;

	if (other->create_revision >= ahead->token)
		return false;
	if (admission_uses_values(ahead->capacity))
		value = bytes_of(other->value, other->value_len);
	terms = admission_terms(ahead->ignores_capacities, ahead->capacity,
							other->lease, value);
	ahead->permits += terms.permits;
	ahead->limit = Min(ahead->limit, terms.capacity);
	return admission_excess(ahead->limit, ahead->permits, 1) > 0;
}

/* Do the keys that are older than this token leave no room for one permit? */
static bool
must_wait(Store *store, const Quorum__LeasedDeleteRequest *request, int64 token)
{
	ProtobufCBinaryData end;
	ProtobufCBinaryData prefix = queue_prefix_of(request->key, &end);
	bool		want_value = admission_uses_values(request->capacity);
	KeysAhead	ahead = {
		.ignores_capacities = entry_rules(store->meta)->ignores_capacities,
		.token = token,
		.capacity = request->capacity,
		.limit = request->capacity
	};
	bool		waits = false;
	KeyVersion	other;
	KeyRange	range;
	ViewScan   *scan;

	if (request->leave == NULL)
	{
		for (size_t i = 0; i < request->n_before && !waits; i++)
		{
			ProtobufCBinaryData key = bytes_concat(prefix,
												   request->before[i].data,
												   request->before[i].len);

			if (key.len > 0 && key.len <= STORE_MAX_KEY_BYTES &&
				find_key(store, &key, want_value, &other))
				waits = add_key_ahead(&ahead, &other);
			pfree(key.data);
		}
		return waits;
	}
	key_range_set(&range, (char *) prefix.data, prefix.len, (char *) end.data,
				  end.len);
	scan = view_scan_begin(&store->view, &range, store->view.latest);
	while (!waits && view_scan_next(scan, want_value, &other))
		waits = add_key_ahead(&ahead, &other);
	view_scan_end(scan);
	return waits;
}

/* Does the request apply to its key, which has this create revision? */
static bool
may_delete(Store *store, const Quorum__LeasedDeleteRequest *request,
		   int64 token)
{
	const Quorum__QueueLeave *leave = request->leave;

	if (leave != NULL && request->create_revision == 0 ?
		token <= leave->created_after : token != request->create_revision)
		return false;
	if (leave != NULL && leave->unless_found &&
		token > store->meta->found_token)
		return true;
	return request->capacity <= 0 || must_wait(store, request, token);
}

/*
 * apply_leased_delete
 *		Delete a key with its lease.
 *
 * STORE_CONDITION_FAILED if the key does not have this create revision, or if
 * a capacity is given and the key does not wait any more.  Another client may
 * have attached the key to another lease; that lease stays.
 */
StoreError
apply_leased_delete(Store *store, const Quorum__LeasedDeleteRequest *request)
{
	Etcdserverpb__LeaseRevokeRequest revoke =
		ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	Etcdserverpb__DeleteRangeRequest delete_range =
		ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
	KeyVersion	found;

	if (!find_key(store, &request->key, false, &found) ||
		!may_delete(store, request, found.create_revision))
		return STORE_CONDITION_FAILED;
	if (found.lease != request->lease || request->lease == 0)
	{
		delete_range.key = request->key;
		store->txn_writer.delete_range(store->txn_writer.arg, &delete_range,
									   NULL);
	}
	revoke.id = request->lease;
	if (revoke.id != 0)
		(void) apply_lease_revoke(store, &revoke, 0);
	return STORE_OK;
}
