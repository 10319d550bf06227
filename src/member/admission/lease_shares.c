/*-------------------------------------------------------------------------
 *
 * lease_shares.c
 *	  Keeps the leaked leases of one application from taking all the room.
 *
 * A lease takes space in the store, and memory on the leader.  The store does not
 * know whose it is.  So while either is short, a member notes the grants to its
 * clients.  It finds out which of them have ended by looking them up.
 *
 * A leak comes from one place in a program.  So leases count by their TTL too,
 * which tells apart most applications that share a name or have none.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/lease_shares.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "port/pg_bitutils.h"
#include "utils/memutils.h"

#include "member/admission/lease_shares.h"
#include "member/state/worker_state.h"
#include "store/leases/lease_read.h"
#include "store/mvcc/encoding.h"

/* From so many leases on, a holder gets as many more through each member */
#define MANY_LEASES			(FAULT_WANTED("few_leases") ? 200 : 1000000)

#define LEASE_BYTES			64

/* Each grant looks up so many earlier ones, and a refusal more */
#define LOOKUPS_FOR_GRANT	2
#define LOOKUPS_FOR_REFUSAL 64

#define COUNT_EVERY_MS		1000

/* An application with its leases of about one TTL */
typedef struct Holder
{
	Application application;
	int			ttl_bits;
	int64	   *ids;
	int			count;
	int			room;
	int			next;			/* to look up */
} Holder;

struct LeaseShares
{
	MemoryContext context;		/* of the holders */
	List	   *holders;
	bool		are_many;
	ClockTime	counted_at;
	uint64		counted_index;
};

LeaseShares *
lease_shares_create(void)
{
	LeaseShares *shares = palloc0(sizeof(LeaseShares));

	shares->context = AllocSetContextCreate(CurrentMemoryContext,
											"pg_quorum lease shares",
											ALLOCSET_SMALL_SIZES);
	return shares;
}

/* The estimate is rough, and must not make the member forget a leak */
static void
count_leases(LeaseShares *shares)
{
	int			many = MANY_LEASES;
	TreeKey		first;
	TreeKey		end;

	number_tree_key(&first, SPACE_LEASE, 0, 0);
	number_tree_key(&end, SPACE_LEASE + 1, 0, 0);
	shares->are_many = tree_estimate(worker->tree_rel, TREE_MAIN, &first, &end) >=
		(shares->are_many ? many / 2 : many);
	shares->counted_at = clock_now();
	shares->counted_index = worker->applied;
}

bool
lease_shares_look(LeaseShares *shares, Margin margin)
{
	if (shares->counted_index != worker->applied &&
		worker->handicap == HANDICAP_NONE &&
		clock_exceeds(shares->counted_at, clock_now(), COUNT_EVERY_MS))
		count_leases(shares);
	if (shares->are_many || margin_is_reached(margin))
		return true;
	shares->holders = NIL;
	MemoryContextReset(shares->context);
	return false;
}

static Holder *
enter_holder(LeaseShares *shares, Application application, int64 ttl)
{
	int			ttl_bits = pg_leftmost_one_pos64(Max(ttl, 1));
	MemoryContext old;
	Holder	   *holder;
	ListCell   *cell;

	foreach(cell, shares->holders)
	{
		holder = lfirst(cell);
		if (holder->application == application && holder->ttl_bits == ttl_bits)
			return holder;
	}
	old = MemoryContextSwitchTo(shares->context);
	holder = palloc0(sizeof(Holder));
	holder->application = application;
	holder->ttl_bits = ttl_bits;
	holder->ids = array_grow(NULL, 0, &holder->room, sizeof(int64));
	shares->holders = lappend(shares->holders, holder);
	MemoryContextSwitchTo(old);
	return holder;
}

/* Look some leases up, in turn, and forget those that have ended */
static void
forget_ended(Holder *holder, int lookups)
{
	/* the grants of a batch that is half applied cannot be found yet */
	if (worker->applying)
		return;
	for (lookups = Min(lookups, holder->count); lookups > 0; lookups--)
	{
		StoreLease	lease;

		if (holder->next >= holder->count)
			holder->next = 0;
		if (store_get_lease(worker->tree_rel, holder->ids[holder->next], &lease))
			holder->next++;
		else
			holder->ids[holder->next] = holder->ids[--holder->count];
	}
}

static bool
has_room(const Holder *holder, Margin margin)
{
	return holder->count == 0 ||
		(holder->count < MANY_LEASES &&
		 margin_has_share(margin, (uint64) holder->count * LEASE_BYTES,
						  LEASE_BYTES));
}

int64
lease_shares_in_way(LeaseShares *shares, Application application, int64 ttl,
					Margin margin)
{
	Holder	   *holder = enter_holder(shares, application, ttl);

	forget_ended(holder, has_room(holder, margin) ? LOOKUPS_FOR_GRANT :
				 LOOKUPS_FOR_REFUSAL);
	return has_room(holder, margin) ? 0 : holder->count;
}

void
lease_shares_note(LeaseShares *shares, Application application, int64 ttl,
				  int64 id)
{
	Holder	   *holder = enter_holder(shares, application, ttl);

	holder->ids = array_grow(holder->ids, holder->count, &holder->room,
							 sizeof(int64));
	holder->ids[holder->count++] = id;
}
