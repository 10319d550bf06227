/*-------------------------------------------------------------------------
 *
 * refusing.c
 *	  The states in which this member refuses clients, for the metrics.
 *
 * The lack of a leader is not among them, because etcd has a metric for that.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/refusing.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/request.h"
#include "gateway/refusing.h"
#include "gateway/token/token.h"
#include "gateway/transport/listen.h"
#include "gateway/transport/tls.h"
#include "member/member.h"
#include "member/network/reserve.h"
#include "member/worker/publish.h"
#include "store/read/meta.h"

static const char *const names[REFUSING_COUNT] = {
	[REFUSING_NOT_RUNNING] = "not_running",
	[REFUSING_FOUNDING] = "founding",
	[REFUSING_JOINING] = "joining",
	[REFUSING_NOT_LOADED] = "not_loaded",
	[REFUSING_LEARNER] = "learner",
	[REFUSING_BEHIND] = "behind",
	[REFUSING_QUARANTINED] = "quarantined",
	[REFUSING_REMOVED] = "removed",
	[REFUSING_DAMAGED] = "damaged",
	[REFUSING_WORKER_HANGS] = "worker_hangs",
	[REFUSING_FLUSH_HANGS] = "flush_hangs",
	[REFUSING_LOCKED] = "locked",
	[REFUSING_DISK_FULL] = "disk_full",
	[REFUSING_CERTIFICATE] = "certificate",
	[REFUSING_OTHER] = "other",
	[REFUSING_DISKS_LOW] = "disks_low",
	[REFUSING_ALARM_NOSPACE] = "alarm_nospace",
	[REFUSING_ALARM_CORRUPT] = "alarm_corrupt",
	[REFUSING_SQL_CONNECTIONS] = "sql_connections",
	[REFUSING_GATEWAY_LISTENER] = "gateway_listener",
	[REFUSING_GATEWAY_CERTIFICATE] = "gateway_certificate",
	[REFUSING_GATEWAY_TOKENS] = "gateway_tokens"
};

const char *
refusing_name(Refusing state)
{
	return names[state];
}

/*
 * Why a member is impaired, or takes no part.  A reason that is not known here
 * still has a state, and so an alert.
 */
static Refusing
impairment(const MemberStatus *status)
{
	if (member_worker_hangs() > 0)
		return REFUSING_WORKER_HANGS;
	if (status->cause == CAUSE_DAMAGED)
		return REFUSING_DAMAGED;
	if (status->cause == CAUSE_DISK_FULL)
		return REFUSING_DISK_FULL;
	if (status->cause == CAUSE_REMOVED)
		return REFUSING_REMOVED;
	if (status->role == MEMBER_QUARANTINED)
		return REFUSING_QUARANTINED;
	if (strcmp(status->reason, REASON_LOCKED_OUT) == 0)
		return REFUSING_LOCKED;
	if (strcmp(status->reason, REASON_FLUSH_HANGS) == 0)
		return REFUSING_FLUSH_HANGS;
	if (status->role == MEMBER_STOPPED || status->role == MEMBER_IDLE)
		return REFUSING_NOT_RUNNING;
	if (status->role == MEMBER_JOINING)
		return REFUSING_JOINING;

	switch (status->trouble)
	{
		case TROUBLE_FOUNDING:
			return REFUSING_FOUNDING;
		case TROUBLE_CONTENTS:
			return REFUSING_NOT_LOADED;
		case TROUBLE_DISKS:
			return REFUSING_DISKS_LOW;
		case TROUBLE_CERTIFICATE:
			return REFUSING_CERTIFICATE;
		default:
			return REFUSING_OTHER;
	}
}

static void
find_alarms(bool present[REFUSING_COUNT])
{
	const Quorum__StoreMeta *meta;

	if (call_store() == NULL)
		return;
	meta = store_read_meta(call_store());
	present[REFUSING_ALARM_NOSPACE] =
		store_alarm_active(meta, ETCDSERVERPB__ALARM_TYPE__NOSPACE);
	present[REFUSING_ALARM_CORRUPT] =
		store_alarm_active(meta, ETCDSERVERPB__ALARM_TYPE__CORRUPT);
}

void
refusing_find(const MemberStatus *status, bool present[REFUSING_COUNT])
{
	MemberReport report;

	memset(present, 0, REFUSING_COUNT * sizeof(bool));
	member_get_report(&report);
	present[REFUSING_LEARNER] = status->stays_learner;
	present[REFUSING_BEHIND] = member_serving() == LAPSE_BEHIND;
	present[REFUSING_WORKER_HANGS] = report.stalled;
	present[REFUSING_CERTIFICATE] = status->trouble == TROUBLE_CERTIFICATE;
	present[REFUSING_DISKS_LOW] = member_most_disks_low();
	if (status->impaired || !member_role_takes_part(status->role))
		present[impairment(status)] = true;
	find_alarms(present);

	present[REFUSING_SQL_CONNECTIONS] = reserve_clients() >= reserve_room();
	present[REFUSING_GATEWAY_LISTENER] = listen_problem()[0] != '\0';
	present[REFUSING_GATEWAY_CERTIFICATE] = tls_problem()[0] != '\0';
	present[REFUSING_GATEWAY_TOKENS] = token_problem()[0] != '\0';
}
