/*-------------------------------------------------------------------------
 *
 * session_lease.c
 *	  The lease of a session: the session's side, and the shared table.
 *
 * The session has a lease granted and enters it into the table in shared
 * memory.  From then on the raft worker renews it (session_keeper.c).  When
 * the session ends, or at DISCARD ALL, the session gives up its entry, and the
 * worker has the lease revoked.  If the server restarts after a crash, the
 * table is empty; nobody renews the lease any more, and it expires.
 *
 * A session may rely on its lease only until the TTL has passed since the last
 * answered renewal was sent.  After that the leader may have expired it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/shmem.h"

#include "fairness/share.h"
#include "util/clock.h"
#include "member/leases/client_watch.h"
#include "member/leases/lease_ask.h"
#include "member/leases/session_keeper.h"
#include "member/leases/session_lease.h"
#include "member/leases/session_locks.h"
#include "member/leases/session_report.h"
#include "member/leases/stakes.h"
#include "member/reports/serving.h"
#include "member/reports/staleness.h"
#include "member/requests/client.h"
#include "member/requests/generation.h"
#include "member/process/session.h"
#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "member/shmem/status.h"
#include "member/state/timeouts.h"
#include "store/store.h"
#include "util/compat.h"
#include "util/reason.h"

/* maximum TTL, as in etcd, in s */
#define MAX_TTL					INT64CONST(9000000000)

static SessionLease *own_lease;

/* ---------- the table ---------- */

static int
table_size(void)
{
	return 2 * MaxBackends;
}

Size
session_leases_shmem_size(void)
{
	return add_size(offsetof(SessionLeases, entries) +
					MaxBackends * sizeof(Gauge),
					mul_size(table_size(),
							 sizeof(SessionLease) + sizeof(Gauge)));
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
session_leases_shmem_init(void)
{
	bool		found;
	SessionLeases *table = ShmemInitStruct("pg_quorum session leases",
										   session_leases_shmem_size(), &found);

	member_shared->session_leases = table;
	if (found)
		return;
	memset(table, 0, session_leases_shmem_size());
	SpinLockInit(&table->mutex);
	table->keeper = -1;
	table->size = table_size();
	table->ids = (Gauge *) &table->entries[table->size];
	table->stakes = &table->ids[table->size];
	for (int i = 0; i < MaxBackends; i++)
		gauge_init(&table->stakes[i], 0);
	for (int i = 0; i < table->size; i++)
	{
		SessionLease *lease = &table->entries[i];

		SpinLockInit(&lease->mutex);
		gauge_init(&table->ids[i], 0);
		gauge_init(&lease->known_until, 0);
		gauge_init(&lease->seen_alive, 0);
		for (int j = 0; j < SESSION_DELETIONS; j++)
			gauge_init(&lease->deleted[j], 0);
		gauge_init(&lease->deletions_missed, 0);
		gauge_init(&lease->released, 0);
		gauge_init(&lease->nlocks, 0);
	}
}

static void
tell_worker(void)
{
	SessionLeases *table = member_shared->session_leases;
	int			keeper;

	SpinLockAcquire(&table->mutex);
	table->changed = true;
	keeper = table->keeper;
	SpinLockRelease(&table->mutex);
	if (keeper >= 0)
		wake_procno(keeper);
	else
		wake_worker();
}

/* Let session_lease_find() find the session's entry by this id */
static void
publish_id(int64 id)
{
	SessionLeases *table = member_shared->session_leases;

	gauge_set(&table->ids[own_lease - table->entries], id);
}

/* A copy of this session's entry */
static SessionLease
own_entry(void)
{
	SessionLease copy = {.state = SESSION_LEASE_FREE};

	if (own_lease == NULL)
		return copy;
	SpinLockAcquire(&own_lease->mutex);
	copy = *own_lease;
	SpinLockRelease(&own_lease->mutex);
	return copy;
}

/* ---------- the end ---------- */

/*
 * Give the entry up to the worker, whatever its state.
 */
static void
give_up(bool revoke)
{
	SessionLease *lease = own_lease;

	session_locks_forget();
	session_set_stake(STAKE_LEASE, false);
	if (lease == NULL)
		return;
	session_locks_watch((LockWatch) {0});
	publish_id(0);
	own_lease = NULL;
	client_watch_lease(0, NULL);
	SpinLockAcquire(&lease->mutex);
	if (!revoke)
		lease->id = 0;
	else if (lease->kept)		/* its proxy may have renewed it just now */
		gauge_set(&lease->known_until, clock_now_ms() + lease->ttl * 1000);
	lease->next_try = 0;
	lease->state = SESSION_LEASE_ENDING;
	SpinLockRelease(&lease->mutex);
	tell_worker();
}

/*
 * A proxy's session goes on with its lease on another member, unless it has
 * lost a lock.  An idle one learns of that by the end of the lease.  But a
 * deletion is no loss if the proxy has unlocked through a later connection.
 */
static void
give_up_at_exit(int code, Datum arg)
{
	if (own_lease != NULL)
		give_up(!own_lease->kept ||
				(session_locks_loss() == LOSS_KEY_DELETED &&
				 !generation_is_superseded()));
}

bool
member_end_session_lease(void)
{
	bool		had = own_lease != NULL;

	session_report(REPORT_ENDED, 0, 0);
	give_up(true);
	return had;
}

void
member_lose_session_lease(int64 id)
{
	if (own_lease == NULL || own_lease->id != id)
		return;
	session_locks_lose(LOSS_LEASE_ABANDONED);
	session_report(REPORT_LOST, 0, 0);
	give_up(true);
}

/* ---------- a session's lease ---------- */

/*
 * Ended leases keep their entries until they are revoked.  A role whose sessions
 * come and go faster than that must leave entries to others.
 */
static void
require_share(SessionLeases *table, Oid login)
{
	int			held = 0;
	int			used = 0;

	for (int i = 0; i < table->size; i++)
	{
		SessionLease *lease = &table->entries[i];

		SpinLockAcquire(&lease->mutex);
		if (lease->state != SESSION_LEASE_FREE)
		{
			used++;
			held += lease->login == login;
		}
		SpinLockRelease(&lease->mutex);
	}
	if (used < table->size && !share_has_room(held, used, 1, table->size))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
				 errmsg("too many leases of ended sessions wait to be revoked"),
				 errdetail("Role \"%s\" has %d of the %d leases of sessions on this server.",
						   GetUserNameFromId(login, false), held, table->size),
				 errhint("They expire by themselves; check quorum.status for a leader.")));
}

/*
 * Find a free entry and claim it for this session.
 */
static void
claim_entry(void)
{
	static bool registered = false;
	SessionLeases *table = member_shared->session_leases;
	Oid			login = GetSessionUserId();
	int			start = pgq_my_procno() % table->size;
	int			i;

	if (!registered)
	{
		before_shmem_exit(give_up_at_exit, (Datum) 0);
		registered = true;
	}
	require_share(table, login);
	for (i = 0; i < table->size; i++)
	{
		SessionLease *lease = &table->entries[(start + i) % table->size];

		if (session_lease_move(lease, SESSION_LEASE_FREE,
							   SESSION_LEASE_CLAIMED))
		{
			lease->procno = pgq_my_procno();
			lease->pid = MyProcPid;
			SpinLockAcquire(&lease->mutex);
			lease->login = login;
			SpinLockRelease(&lease->mutex);
			lease->id = 0;
			lease->kept = false;
			own_lease = lease;
			return;
		}
	}
	ereport(ERROR,
			(errcode(ERRCODE_INSUFFICIENT_RESOURCES),
			 errmsg("too many leases of ended sessions wait to be revoked"),
			 errhint("They expire by themselves; check quorum.status for a leader.")));
}

static void
known_for(SessionLease *lease, int64 sent, int64 ttl)
{
	SpinLockAcquire(&lease->mutex);
	session_lease_confirm(lease, sent, ttl);
	SpinLockRelease(&lease->mutex);
	session_report(REPORT_LEASE, lease->id, lease->ttl);
}

/* The claimed entry has a lease that exists */
static void
hold(void)
{
	SessionLease *lease = own_lease;
	LockWatch	watch = {lease, &lease->known_until, NULL};

	for (int i = 0; i < SESSION_DELETIONS; i++)
		gauge_set(&lease->deleted[i], 0);
	gauge_set(&lease->deletions_missed, 0);
	gauge_set(&lease->released, 0);
	lease->kept = session_lease_is_kept();
	if (lease->kept)
		watch.known_until = NULL;
	(void) session_lease_move(lease, SESSION_LEASE_CLAIMED, SESSION_LEASE_HELD);
	publish_id(lease->id);
	session_locks_watch(watch);
	tell_worker();
}

/*
 * Raise an error for a grant that the store refused.
 */
static void
report_refusal(StoreError error)
{
	if (error == STORE_NO_SPACE)
		ereport(ERROR,
				(errcode(ERRCODE_DISK_FULL),
				 errmsg("could not grant a lease to the session: the store has reached its size limit"),
				 errhint("Delete keys and compact old revisions.")));
	if (error == STORE_CORRUPT)
		ereport(ERROR,
				(errcode(ERRCODE_DATA_CORRUPTED),
				 errmsg("could not grant a lease to the session: the store is corrupted"),
				 errhint("Run quorum.check() on every member.")));
	ereport(ERROR,
			(errcode(ERRCODE_INTERNAL_ERROR),
			 errmsg("could not grant a lease to the session: error %d",
					(int) error)));
}

/*
 * Have a lease granted for the claimed entry.
 *
 * After an error the entry stays claimed and keeps its lease id.  The next
 * attempt uses the same id: if the first grant succeeded after all, that lease
 * is found and used.
 */
static void
grant(int64 ttl)
{
	SessionLease *lease = own_lease;
	bool		again = lease->id != 0;

	if (!again)
		lease->ttl = Max(ttl, member_min_lease_ttl());
	lease->doubt = DOUBT_NONE;
	client_watch_lease(lease->ttl, &lease->seen_alive);
	for (;;)
	{
		Quorum__Command command = QUORUM__COMMAND__INIT;
		Etcdserverpb__LeaseGrantRequest request =
			ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
		int64		sent = clock_now_ms();
		StoreError	error;

		if (lease->id == 0)
			lease->id = member_new_lease_id() | SESSION_LEASE_BIT;
		/*
		 * If the session ends now, the worker stops trying to revoke it at this
		 * time.
		 */
		gauge_set(&lease->known_until, sent + lease->ttl * 1000);
		request.id = lease->id;
		request.ttl = lease->ttl;
		command.internal = true;
		command.op_case = QUORUM__COMMAND__OP_LEASE_GRANT;
		command.lease_grant = &request;
		error = member_execute(&command)->error;

		if (error == STORE_OK)
		{
			known_for(lease, sent, lease->ttl);
			break;
		}
		if (error != STORE_LEASE_EXISTS)
			report_refusal(error);
		if (again)
		{
			/*
			 * The previous attempt granted it, but it is not known when: renew
			 * it.
			 */
			sent = clock_now_ms();
			if (member_lease_keepalive(lease->id) > 0)
			{
				known_for(lease, sent, lease->ttl);
				break;
			}
		}
		lease->id = 0;
		again = false;
	}
	hold();
}

/* Has the leader promised that the session's lease exists now? */
static bool
is_known(void)
{
	return own_entry().state == SESSION_LEASE_HELD &&
		clock_now_ms() < (int64) gauge_get(&own_lease->known_until);
}

/*
 * member_session_lease() -- see session_lease.h.
 */
int64
member_session_lease(int64 ttl_seconds)
{
	member_require_preload();
	if (ttl_seconds <= 0 || ttl_seconds > MAX_TTL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("time to live of a lease must be between 1 and %lld seconds",
						(long long) MAX_TTL)));

	if (own_lease != NULL)
	{
		if (is_known())
			return own_lease->id;
		session_locks_check();
		if (own_entry().state == SESSION_LEASE_HELD)
		{
			int64		sent = clock_now_ms();

			/*
			 * It may have expired, or the leader could not be reached for a
			 * while, or a proxy has renewed it.
			 */
			if (member_lease_keepalive(own_lease->id) > 0)
			{
				known_for(own_lease, sent, own_lease->ttl);
				return own_lease->id;
			}
			(void) session_lease_move(own_lease, SESSION_LEASE_HELD,
									  SESSION_LEASE_LOST);
			session_locks_lose(LOSS_LEASE_GONE);
			session_locks_check();
		}
		if (session_lease_move(own_lease, SESSION_LEASE_LOST,
							   SESSION_LEASE_CLAIMED))
			own_lease->id = 0;
	}
	else
		claim_entry();
	grant(ttl_seconds);
	return own_lease->id;
}

void
member_reserve_session_lease(void)
{
	if (own_lease == NULL)
		claim_entry();
}

void
member_adopt_session_lease(int64 id, int64 ttl, int64 sent)
{
	SessionLease *lease;

	member_reserve_session_lease();
	lease = own_lease;
	if (lease->id == id && own_entry().state == SESSION_LEASE_HELD)
	{
		known_for(lease, sent, ttl);
		return;
	}
	session_locks_lose(LOSS_LEASE_GONE);
	SpinLockAcquire(&lease->mutex);
	lease->state = SESSION_LEASE_CLAIMED;
	SpinLockRelease(&lease->mutex);
	lease->id = id;
	lease->ttl = ttl;
	lease->doubt = DOUBT_NONE;
	gauge_set(&lease->known_until, 0);
	known_for(lease, sent, ttl);
	client_watch_lease(ttl, &lease->seen_alive);
	hold();
}

void
member_set_session_doubt(SessionDoubt doubt)
{
	int64		now = clock_now_ms();

	if (own_lease == NULL)
		return;
	SpinLockAcquire(&own_lease->mutex);
	if (own_lease->doubt == DOUBT_NONE || doubt == DOUBT_IN_CALL)
		own_lease->doubt_since = now;
	own_lease->doubt = doubt;
	SpinLockRelease(&own_lease->mutex);
}

static bool
is_blind(const SessionLease *lease)
{
	return session_lease_is_blind(lease, clock_now_ms(), member_staleness());
}

void
member_refuse_blind_wait(void)
{
	SessionLease lease = own_entry();

	if (is_blind(&lease) && member_reaches_leader())
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("too_stale"),
				 errmsg("this member is too far behind to tell when a lock becomes free"),
				 errdetail("The session has left the queue, and keeps its lease."),
				 errhint("Call again later, or use another member.")));
}

int64
member_session_lease_ttl(void)
{
	return own_entry().ttl;
}

int64
member_session_lease_id(void)
{
	SessionLease lease = own_entry();

	if (lease.state != SESSION_LEASE_HELD || (!lease.kept && !is_known()))
		return 0;
	return lease.id;
}

bool
member_session_lease_lost(void)
{
	SessionLease lease = own_entry();

	/* the proxy would renew a place of whose turn this member cannot tell it */
	if (lease.kept && is_blind(&lease) && !member_reaches_leader())
		return true;
	return own_lease != NULL && lease.state != SESSION_LEASE_CLAIMED &&
		member_session_lease_id() == 0;
}
