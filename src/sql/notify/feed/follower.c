/*-------------------------------------------------------------------------
 *
 * follower.c
 *	  What the notifier and one reader of the feed tell each other.
 *
 * This is all that a reader costs when it does not read: a part of the feed, as
 * two offsets.  It is woken only if it has asked for that since the last time.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/follower.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/procsignal.h"
#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/shmem/wakeup.h"
#include "sql/notify/feed/follower.h"

#include "util/compat.h"

typedef struct Follower
{
	slock_t		mutex;			/* for the rest */
	bool		awaits;
	int			signal_pid;		/* 0: the latch wakes its process */
	FollowerState state;
} Follower;

static Follower *followers = NULL;

int
follower_count(void)
{
	return MaxBackends * FOLLOWER_KINDS;
}

Size
follower_shmem_size(void)
{
	return mul_size(follower_count(), sizeof(Follower));
}

void
follower_shmem_init(void)
{
	bool		found;

	followers = ShmemInitStruct("pg_quorum followers", follower_shmem_size(),
								&found);
	if (found)
		return;
	memset(followers, 0, follower_shmem_size());
	for (int i = 0; i < follower_count(); i++)
		SpinLockInit(&followers[i].mutex);
}

static Follower *
lock_follower(int follower)
{
	SpinLockAcquire(&followers[follower].mutex);
	return &followers[follower];
}

static void
unlock_follower(int follower)
{
	SpinLockRelease(&followers[follower].mutex);
}

FollowerState
follower_state(int follower)
{
	FollowerState state = lock_follower(follower)->state;

	unlock_follower(follower);
	return state;
}

int
follower_of(FollowerKind kind)
{
	Assert(pgq_my_procno() < MaxBackends);
	return pgq_my_procno() * FOLLOWER_KINDS + (int) kind;
}

void
follower_await(int follower)
{
	lock_follower(follower)->awaits = true;
	unlock_follower(follower);
}

void
follower_use_signal(int follower, bool by_signal)
{
	lock_follower(follower)->signal_pid = by_signal ? MyProcPid : 0;
	unlock_follower(follower);
}

void
follower_advance(int follower, StorePosition next, const FeedPlace *place)
{
	FollowerState *state = &lock_follower(follower)->state;

	state->next = next;
	if (place != NULL && place->offset >= state->unread_end)
		state->unread_end = 0;
	else if (place != NULL && place->offset > state->unread.offset)
		state->unread = *place;
	unlock_follower(follower);
}

void
follower_add_fresh(int follower, int n)
{
	lock_follower(follower)->state.nfresh += n;
	unlock_follower(follower);
}

void
follower_take_up(int follower, StorePosition since)
{
	FollowerState *state = &lock_follower(follower)->state;

	state->nfresh--;
	state->since = since;
	unlock_follower(follower);
}

void
follower_set_alerted(int follower, bool is_alerted)
{
	lock_follower(follower)->state.is_alerted = is_alerted;
	unlock_follower(follower);
}

void
follower_add_unread(int follower, FeedPlace first, uint64 end)
{
	FollowerState *state = &lock_follower(follower)->state;

	if (state->unread_end == 0)
		state->unread = first;
	state->unread_end = end;
	unlock_follower(follower);
}

void
follower_forget_unread(int follower)
{
	lock_follower(follower)->state.unread_end = 0;
	unlock_follower(follower);
}

void
follower_wake(int follower)
{
	Follower   *locked = lock_follower(follower);
	bool		awaits = locked->awaits;
	int			signal_pid = locked->signal_pid;

	locked->awaits = false;
	unlock_follower(follower);
	if (awaits && signal_pid != 0)
		(void) SendProcSignal(signal_pid, PROCSIG_NOTIFY_INTERRUPT, -1);
	else if (awaits)
		wake_procno(follower / FOLLOWER_KINDS);
}
