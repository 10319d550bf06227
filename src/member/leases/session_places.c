/*-------------------------------------------------------------------------
 *
 * session_places.c
 *	  The sessions' keys in queues, across a snapshot.
 *
 * A snapshot skips the deletions from which a session would learn that it has
 * lost a lock.  So the two states are compared.  A holder whose member has only
 * been behind then keeps its lock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_places.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/leases/session_keeper.h"
#include "member/leases/session_places.h"
#include "member/shmem/damage.h"
#include "member/shmem/shared.h"
#include "store/leases/lease_read.h"
#include "store/leases/leased_key.h"
#include "store/read/range.h"
#include "util/bytes.h"

typedef struct Place
{
	int64		lease;
	ProtobufCBinaryData key;	/* empty: unknown keys of the lease */
	int64		token;
} Place;

typedef struct Listing
{
	Relation	store;
	int64		lease;
	List	   *places;
} Listing;

/* 0 if the key does not exist */
static int64
token_of(Relation store, ProtobufCBinaryData key)
{
	Mvccpb__KeyValue *kv;
	StoreRangeInfo info;

	(void) store_get(store, NULL, (char *) key.data, key.len, 0, &kv, &info);
	return kv != NULL ? kv->create_revision : 0;
}

static void
add_place(Listing *listing, ProtobufCBinaryData key, int64 token)
{
	Place	   *place = palloc(sizeof(Place));

	*place = (Place) {listing->lease, key, token};
	listing->places = lappend(listing->places, place);
}

/* StoreKeyVisit */
static bool
visit_key(const char *key, uint32 key_len, void *arg)
{
	Listing    *listing = arg;

	if (store_queue_key_is_of(bytes_of(key, key_len), listing->lease))
		add_place(listing, bytes_copy(key, key_len),
				  token_of(listing->store, bytes_of(key, key_len)));
	return true;
}

List *
session_places_list(Relation store)
{
	SessionLeases *table = member_shared->session_leases;
	Listing		listing = {.store = store};

	for (int i = 0; i < table->size; i++)
	{
		int			before = list_length(listing.places);

		listing.lease = (int64) gauge_get(&table->ids[i]);
		if (listing.lease == 0)
			continue;
		if (!damage_is_noted())
			(void) store_lease_keys(store, NULL, listing.lease, visit_key,
									&listing);

		/* somebody may have put the key of a lock without its lease */
		if (damage_is_noted() || list_length(listing.places) - before <
			(int) gauge_get(&table->entries[i].nlocks))
			add_place(&listing, bytes_of(NULL, 0), 0);
	}
	return listing.places;
}

void
session_places_check(Relation store, const List *places)
{
	for (int i = 0; i < list_length(places); i++)
	{
		const Place *place = list_nth(places, i);

		if (place->key.len == 0)
			sessions_note_unknown_keys(place->lease);
		else if (token_of(store, place->key) != place->token)
			sessions_note_deletion((char *) place->key.data, place->key.len,
								   place->token);
	}
}
