/*-------------------------------------------------------------------------
 *
 * space_check.c
 *	  Whether there is space for a command of a client.
 *
 * A command that makes the store grow is refused if it would reach the quota.
 * As in etcd, the NOSPACE alarm is raised before the client is told.  The
 * verdict must rest on a state that is no older than the command: a size or an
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

#include "member/admission/space_check.h"
#include "member/requests/requests_int.h"
#include "member/requests/rounds.h"
#include "store/read/meta.h"

/* A command that did not fit the quota when it arrived */
typedef struct OverQuota
{
	uint64		number;			/* of its request */
	ReadTicket	ticket;
	uint64		measurements;	/* how many were made before it arrived */
} OverQuota;

typedef struct SpaceCheck
{
	uint64		size;			/* see space_check_set_size() */
	uint64		size_index;		/* the applied index of that measurement */
	uint64		measurements;	/* how many were made */
	OverQuota  *over_quota;		/* by the index of the slot */
	ClockTime	alarm_proposed_at;
	Timer		alarm_timer;
	bool		reported;		/* the alarm was on since the last put */
} SpaceCheck;

void
space_check_create(void)
{
	worker->space_check = palloc0(sizeof(SpaceCheck));
	worker->space_check->over_quota =
		palloc0(member_shared->requests->slot_count * sizeof(OverQuota));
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

/* Refuse a command that does not fit, or have it wait until that is certain */
static void
refuse_or_wait(RequestSlot *slot)
{
	if (space_is_current(slot))
	{
		if (alarm_is_on())
		{
			slot_answer(slot, MEMBER_CALL_NO_SPACE);
			return;
		}
		propose_alarm();
	}
	worker_wake_at(&worker->space_check->alarm_timer,
				   clock_plus_ms(requests_taken_at(), POLL_MS));
	slot_put_back(slot);
}

void
space_check_set_size(uint64 size)
{
	worker->space_check->size = size;
	worker->space_check->size_index = worker->applied;
	worker->space_check->measurements++;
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

/* A detached command only takes something back, so it needs no space */
bool
space_check_passes(RequestSlot *slot)
{
	uint64		growth = slot->head.detached ? 0 : slot->head.cost.growth;

	if (growth > 0 && gauge_get(&member_shared->most_disks_low))
		slot_answer(slot, MEMBER_CALL_DISKS_LOW);
	else if (growth > 0 && quota_reached(growth))
		refuse_or_wait(slot);
	else
		return true;
	return false;
}
