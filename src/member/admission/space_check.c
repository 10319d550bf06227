/*-------------------------------------------------------------------------
 *
 * space_check.c
 *	  Whether there is space for a command of a client.
 *
 * A command that makes the store grow is refused if it goes beyond the quota of
 * a role, or beyond its share of the store's margin (room/margin.c).  That stops
 * nobody else.  If it would reach the store's quota nevertheless, the NOSPACE
 * alarm is raised before the client is told, as in etcd.
 *
 * A verdict must rest on a state that is no older than the command: a size or an
 * alarm from before a compaction and a disarm would refuse the command, or stop
 * the writes of all members, without a cause.  So the command first waits for a
 * read round, and for upkeep/space.c to measure the store again.
 *
 * A command that makes the store grow is also refused, without an alarm, while
 * the disks of most members are almost full (upkeep/suspend.c).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/space_check.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/memutils.h"

#include "member/admission/key_shares.h"
#include "member/admission/lease_shares.h"
#include "member/admission/space_check.h"
#include "member/admission/stored_rows.h"
#include "member/process/launcher.h"
#include "member/requests/requests_int.h"
#include "member/requests/rounds.h"
#include "store/read/meta.h"
#include "util/pbmem.h"

/* Refusals are logged once a minute in each of so many groups */
#define LOG_GROUPS				256

#define PUBLISH_EVERY_MS	100

/* A command that did not fit when it arrived */
typedef struct OverQuota
{
	uint64		number;			/* of its request */
	ReadTicket	ticket;
	uint64		measurements;	/* how many were made before it arrived */
} OverQuota;

/* A grant of a lease that counts for its application when it is applied */
typedef struct JudgedGrant
{
	uint64		number;
	Application application;
} JudgedGrant;

typedef struct SpaceCheck
{
	uint64		size;			/* see space_check_set_size() */
	uint64		size_index;		/* the applied index of that measurement */
	uint64		measurements;	/* how many were made */
	OverQuota  *over_quota;		/* by the index of the slot */
	JudgedGrant *grants;		/* likewise */

	/* as of the last measurement */
	Margin		margin;
	uint64		added;			/* census_added() */
	uint64		free;			/* so many more bytes need no look at a
								 * command */
	bool		judges_leases;
	LeaseShares *leases;

	MemoryContext scratch;
	ClockTime	published_at;
	ClockTime	logged_at[LOG_GROUPS];
	ClockTime	alarm_proposed_at;
	Timer		alarm_timer;
	bool		reported;		/* the alarm was on since the last put */
} SpaceCheck;

void
space_check_create(void)
{
	SpaceCheck *check = palloc0(sizeof(SpaceCheck));
	int			slots = member_shared->requests->slot_count;

	check->over_quota = palloc0(slots * sizeof(OverQuota));
	check->grants = palloc0(slots * sizeof(JudgedGrant));
	check->margin = MARGIN_NONE;
	check->leases = lease_shares_create();
	check->scratch = AllocSetContextCreate(CurrentMemoryContext,
										   "pg_quorum space check",
										   ALLOCSET_DEFAULT_SIZES);
	worker->space_check = check;
}

static bool
quota_reached(uint64 more)
{
	return setting_quota_bytes > 0 &&
		worker->space_check->size + more >= (uint64) setting_quota_bytes;
}

/* Is this member's NOSPACE alarm on? */
static bool
alarm_is_on(void)
{
	if (!store_alarm_raised(store_meta(worker->store), worker->meta.member_id,
							ETCDSERVERPB__ALARM_TYPE__NOSPACE))
		return false;
	worker->space_check->alarm_proposed_at = 0;
	worker->space_check->reported = true;
	return true;
}

static void
propose_alarm(void)
{
	SpaceCheck *check = worker->space_check;
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;

	request.action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE;
	request.memberid = worker->meta.member_id;
	request.alarm = ETCDSERVERPB__ALARM_TYPE__NOSPACE;
	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_ALARM;
	command.alarm = &request;
	if (clock_exceeds(check->alarm_proposed_at, clock_now(), RECHECK_MS) &&
		requests_propose(&command))
		check->alarm_proposed_at = clock_now();
}

/* Are the size and the alarms here at least as recent as the slot's command? */
static bool
space_is_current(const RequestSlot *slot)
{
	SpaceCheck *check = worker->space_check;
	OverQuota  *over_quota = &check->over_quota[slot->index];

	if (over_quota->number != slot->number)
	{
		over_quota->number = slot->number;
		over_quota->ticket = rounds_join();
		over_quota->measurements = check->measurements;
	}
	return rounds_confirmed(&over_quota->ticket) &&
		check->size_index >= over_quota->ticket.index &&
		check->measurements > over_quota->measurements;
}

/* One application's refusals must not keep another's out of the log */
static ClockTime *
logged_at(const SpaceRefusal *refusal)
{
	const StoredRow *holder = &refusal->holder;
	uint32		hash = hash_combine(string_hash(holder->role, NAMEDATALEN),
									hash_bytes((const unsigned char *) holder->prefix,
											   holder->prefix_len));

	return &worker->space_check->logged_at[(hash + refusal->cause) % LOG_GROUPS];
}

/* etcd's API has one text for all causes, so the log tells them */
static void
refuse(RequestSlot *slot, const SpaceRefusal *refusal)
{
	StaticAssertStmt(sizeof(SpaceRefusal) <= SLOT_INLINE_BYTES,
					 "a refusal must need no memory");
	if (refusal->cause != SPACE_QUOTA_OF_STORE &&
		worker_may_log(logged_at(refusal)))
		space_refusal_report(LOG, refusal);
	memcpy(slot_bytes_reserve(&slot->result, sizeof(*refusal)), refusal,
		   sizeof(*refusal));
	slot_answer(slot, MEMBER_CALL_NO_SPACE);
}

/* Refuse a command that does not fit, or have it wait until that is certain */
static void
refuse_or_wait(RequestSlot *slot, const SpaceRefusal *refusal)
{
	if (space_is_current(slot))
	{
		if (refusal->cause != SPACE_QUOTA_OF_STORE || alarm_is_on())
		{
			refuse(slot, refusal);
			return;
		}
		propose_alarm();
	}
	worker_wake_at(&worker->space_check->alarm_timer,
				   clock_plus_ms(requests_taken_at(), POLL_MS));
	slot_put_back(slot);
}

static void
publish(const Census *census)
{
	SpaceCheck *check = worker->space_check;
	MemoryContext old;

	if (!clock_exceeds(check->published_at, clock_now(), PUBLISH_EVERY_MS))
		return;
	check->published_at = clock_now();
	old = MemoryContextSwitchTo(check->scratch);
	stored_rows_publish(census, check->margin);
	MemoryContextSwitchTo(old);
	MemoryContextReset(check->scratch);
}

void
space_check_set_size(uint64 size, Margin disks)
{
	SpaceCheck *check = worker->space_check;
	Census	   *census = store_census(worker->store);
	uint64		quota = setting_quota_bytes;

	check->size = size;
	check->size_index = worker->applied;
	check->measurements++;
	check->margin = margin_nearer(margin_of_quota(quota, size), disks);
	check->added = census_added(census);
	if (!margin_is_reached(check->margin))
		ledger_begin_period(census_ledger(census));
	check->judges_leases = lease_shares_look(check->leases, check->margin);
	check->free = check->judges_leases ? 0 :
		key_shares_free(census, check->margin);
	publish(census);
}

void
space_check_watch_quota(void)
{
	if (!quota_reached(0))
		worker->space_check->reported = false;
	else if (!worker->space_check->reported && !alarm_is_on())
		propose_alarm();
}

void
space_check_note_puts(void)
{
	worker->space_check->reported = false;
}

void
space_check_note_grant(const Quorum__Command *command)
{
	SpaceCheck *check = worker->space_check;
	uint32		index = SLOT_INDEX(command->request);

	if (check->judges_leases &&
		index < (uint32) member_shared->requests->slot_count &&
		check->grants[index].number == command->request)
		lease_shares_note(check->leases, check->grants[index].application,
						  command->lease_grant->ttl, command->lease_grant->id);
}

/* ---------- shares ---------- */

/* The bytes added since the last measurement; a snapshot begins a new census */
static uint64
unmeasured(void)
{
	uint64		added = census_added(store_census(worker->store));

	return added - Min(added, worker->space_check->added);
}

/*
 * The tools of etcd expect a lone writer to raise the alarm.  And a restore must
 * fit where its backup did.
 */
static Margin
margin_for(const Quorum__Command *command)
{
	if ((command->op_case == QUORUM__COMMAND__OP_IMPORT || launcher_is_present()) &&
		ledger_has_one_user(census_ledger(store_census(worker->store))))
		return MARGIN_NONE;
	return margin_after(worker->space_check->margin, unmeasured());
}

static bool
grant_is_refused(const RequestSlot *slot, const Quorum__Command *command,
				 SpaceRefusal *refusal)
{
	SpaceCheck *check = worker->space_check;
	Application application = slot->head.application;

	if (!check->judges_leases)
		return false;
	check->grants[slot->index] = (JudgedGrant) {slot->number, application};
	*refusal = (SpaceRefusal) {.cause = SPACE_SHARE_OF_LEASES,
		.ttl = command->lease_grant->ttl};
	strlcpy(refusal->holder.role, usage_name(application),
			sizeof(refusal->holder.role));
	refusal->holder.keys = lease_shares_in_way(check->leases, application,
											   refusal->ttl, check->margin);
	return refusal->holder.keys > 0;
}

static bool
exceeds_share(RequestSlot *slot, uint64 growth, SpaceRefusal *refusal)
{
	SpaceCheck *check = worker->space_check;
	MemoryContext old = MemoryContextSwitchTo(check->scratch);
	Quorum__Command *command = (Quorum__Command *)
		pb_unpack(&quorum__command__descriptor, slot_bytes(&slot->request),
				  slot->request.len);
	bool		exceeds = command != NULL &&
		(command->op_case == QUORUM__COMMAND__OP_LEASE_GRANT ?
		 grant_is_refused(slot, command, refusal) :
		 key_shares_refuse(store_census(worker->store), margin_for(command),
						   command, growth, refusal));

	MemoryContextSwitchTo(old);
	MemoryContextReset(check->scratch);
	return exceeds;
}

/* ---------- the decision ---------- */

/* A detached command only takes something back, so it needs no space */
bool
space_check_passes(RequestSlot *slot)
{
	uint64		growth = slot->head.detached ? 0 : slot->head.cost.growth;
	SpaceRefusal refusal;

	if (growth == 0)
		return true;
	if (gauge_get(&member_shared->most_disks_low))
		slot_answer(slot, MEMBER_CALL_DISKS_LOW);
	else if (growth + unmeasured() > worker->space_check->free &&
			 !quota_reached(0) && exceeds_share(slot, growth, &refusal))
		refuse_or_wait(slot, &refusal);
	else if (quota_reached(growth))
		refuse_or_wait(slot, &(SpaceRefusal) {.cause = SPACE_QUOTA_OF_STORE});
	else
		return true;
	return false;
}
