/*-------------------------------------------------------------------------
 *
 * maintenance.c
 *	  The Maintenance service: alarms, status, change of leader, downgrade.
 *
 * Hash and HashKV are in hashing.c, Snapshot is in snapshot.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/maintenance.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/clock.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/maintenance.h"
#include "gateway/services/services.h"
#include "gateway/services/version.h"
#include "gateway/transport/timer.h"
#include "member/upkeep/shrink.h"
#include "member/upkeep/space.h"
#include "settings/settings.h"
#include "storage/tree/tree.h"
#include "store/auth/access.h"
#include "store/command.h"
#include "store/read/meta.h"

/* MoveLeader checks for the new leader this often, in milliseconds */
#define LEADER_POLL_MS		5

/* Defragment checks for its end this often */
#define SHRINK_POLL_MS		20

/* ----------------------------------------------------------------
 *	Alarm
 * ----------------------------------------------------------------
 */

/* A request for the list of alarms */
typedef struct AlarmQuestion
{
	Request		request;
	Etcdserverpb__AlarmType alarm;	/* NONE for all types */
} AlarmQuestion;

static void
answer_alarms(Call *call)
{
	const AlarmQuestion *question = call->state;
	Etcdserverpb__AlarmResponse response = ETCDSERVERPB__ALARM_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;
	Quorum__StoreMeta *meta;
	size_t		i;
	StoreError	error = caller_require_user(call);

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	meta = store_read_meta(call_store());
	response.alarms = palloc((meta->n_alarms + 1) * sizeof(void *));
	for (i = 0; i < meta->n_alarms; i++)
	{
		if (question->alarm == ETCDSERVERPB__ALARM_TYPE__NONE ||
			question->alarm == meta->alarms[i]->alarm)
			response.alarms[response.n_alarms++] = meta->alarms[i];
	}
	header_fill(&header, meta->revision);
	response.header = &header;
	call_reply(call, &response.base);
}

static void
reply_alarm(Call *call, Quorum__Result *result)
{
	Etcdserverpb__AlarmResponse response = ETCDSERVERPB__ALARM_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;

	header_fill(&header, result->revision);
	response.header = &header;
	if (result->response_case == QUORUM__RESULT__RESPONSE_ALARM)
	{
		response.alarms = result->alarm->alarms;
		response.n_alarms = result->alarm->n_alarms;
	}
	call_reply(call, &response.base);
}

static void
change_alarm(Call *call, const Etcdserverpb__AlarmRequest *request)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);

	if (error == STORE_OK && request->alarm == ETCDSERVERPB__ALARM_TYPE__NONE &&
		(request->action ==
		 ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE ||
		 request->action ==
		 ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE))
	{
		/*
		 * as in etcd, an alarm of type NONE can be set and cleared without
		 * effect
		 */
		error = caller_require_admin(call);
		if (error == STORE_OK)
		{
			request_reply_header(call, header_revision());
			return;
		}
	}
	command.op_case = QUORUM__COMMAND__OP_ALARM;
	command.alarm = unconstify(Etcdserverpb__AlarmRequest *, request);
	if (error == STORE_OK)
		error = store_validate(&command, 0, 0);
	if (error != STORE_OK)
		errors_finish(call, error);
	else
		request_execute(call, &command, reply_alarm);
}

/* A request for the list only reads, so it needs no log entry */
static void
alarm_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__AlarmRequest *request =
		(const Etcdserverpb__AlarmRequest *) message;
	AlarmQuestion *question;

	if (request->action == ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__GET)
	{
		question = request_new(call, sizeof(AlarmQuestion));
		question->alarm = request->alarm;
		request_barrier(call, answer_alarms);
	}
	else
		change_alarm(call, request);
}

/* ----------------------------------------------------------------
 *	Status
 * ----------------------------------------------------------------
 */

/*
 * Fills in the problems: etcd's texts, and the reason in the member's status
 */
static void
fill_errors(Etcdserverpb__StatusResponse *response,
			const Quorum__StoreMeta *meta, const char *reason)
{
	size_t		max = 2 + (meta != NULL ? meta->n_alarms : 0);
	size_t		i;

	response->errors = palloc(max * sizeof(char *));
	if (response->leader == 0)
		response->errors[response->n_errors++] = "etcdserver: no leader";
	if (reason[0] != '\0')
		response->errors[response->n_errors++] = pstrdup(reason);
	for (i = 0; meta != NULL && i < meta->n_alarms; i++)
		response->errors[response->n_errors++] =
			psprintf("memberID:%llu alarm:%s ",
					 (unsigned long long) meta->alarms[i]->memberid,
					 meta->alarms[i]->alarm ==
					 ETCDSERVERPB__ALARM_TYPE__NOSPACE ? "NOSPACE" : "CORRUPT");
}

/*
 * Reports the state of this member.  Works without a majority and without a
 * store.
 */
static void
status_message(Call *call, const ProtobufCMessage *message)
{
	Etcdserverpb__StatusResponse response = ETCDSERVERPB__STATUS_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;
	Etcdserverpb__DowngradeInfo downgrade = ETCDSERVERPB__DOWNGRADE_INFO__INIT;
	MemberStatus status;
	Quorum__StoreMeta *meta = NULL;
	TreeStat	stat;

	if (call_store() != NULL)
	{
		StoreError	error = caller_require_user(call);

		if (error != STORE_OK)
		{
			errors_finish(call, error);
			return;
		}
		meta = store_read_meta(call_store());
	}
	member_get_status(&status);
	response.version = GATEWAY_VERSION;
	response.storageversion = GATEWAY_VERSION;
	response.leader = status.leader_id;
	response.raftterm = status.term;
	response.raftindex = status.commit_index;
	response.raftappliedindex = status.applied_index;
	response.islearner = status.stays_learner;
	response.downgradeinfo = &downgrade;
	if (meta != NULL)
	{
		tree_stat(call_store(), &stat);
		/* without free pages, as in the metrics */
		response.dbsizeinuse = (int64) (stat.pages - stat.free_pages) * BLCKSZ;
		response.dbsize = response.dbsizeinuse;
		response.dbsizequota =
			(int64) space_size_limit(response.dbsizeinuse,
									 (uint64) stat.free_pages * BLCKSZ);
	}
	fill_errors(&response, meta, status.reason);
	header_fill(&header, meta != NULL ? meta->revision : 0);
	response.header = &header;
	call_reply(call, &response.base);
}

/* ----------------------------------------------------------------
 *	Defragment
 * ----------------------------------------------------------------
 */

typedef struct Defragment
{
	Timer		timer;			/* must be first */
	Call	   *call;
	uint64		request;
} Defragment;

/* Timer: replies if this member has given its space back */
static void
look_at_shrink(Timer *timer)
{
	Defragment *defragment = (Defragment *) timer;
	ShrinkOutcome outcome = shrink_outcome(defragment->request);

	if (outcome == SHRINK_DONE || outcome == SHRINK_PUT_OFF)
		request_reply_empty(defragment->call);
	else if (outcome == SHRINK_IMPOSSIBLE)
		call_finish(defragment->call, GRPC_UNAVAILABLE,
					"etcdserver: member cannot defragment in its present state");
	else
		timer_set(timer, clock_plus_ms(gateway_now, SHRINK_POLL_MS),
				  look_at_shrink);
}

static void
defragment_message(Call *call, const ProtobufCMessage *message)
{
	StoreError	error = caller_require_admin(call);
	Defragment *defragment;

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	defragment = MemoryContextAllocZero(call->context, sizeof(Defragment));
	defragment->call = call;
	defragment->request = shrink_request();
	call->state = defragment;
	timer_set(&defragment->timer, gateway_now, look_at_shrink);
}

/* As in etcd, the work goes on without the client */
static void
defragment_ended(Call *call)
{
	Defragment *defragment = call->state;

	if (defragment != NULL)
		timer_clear(&defragment->timer);
}

/* ----------------------------------------------------------------
 *	MoveLeader
 * ----------------------------------------------------------------
 */

/* A call that waits until a certain member is the leader */
typedef struct LeaderMove
{
	Request		request;
	Timer		timer;
	Call	   *call;
	uint64		target;
	ClockTime	deadline;
} LeaderMove;

/* Timer: replies if the target has become the leader */
static void
look_at_leader(Timer *timer)
{
	LeaderMove *move = (LeaderMove *) ((char *) timer - offsetof(LeaderMove,
																 timer));
	MemberStatus status;

	member_get_status(&status);
	if (status.leader_id == move->target)
		request_reply_empty(move->call);
	else if (gateway_now >= move->deadline)
		errors_finish_with(move->call, &error_timeout);
	else
		timer_set(timer, gateway_now + LEADER_POLL_MS * INT64CONST(1000),
				  look_at_leader);
}

/* The leader has begun the transfer, or has refused it */
static void
move_begun(Call *call, const char *answer, uint32 len)
{
	LeaderMove *move = call->state;
	Quorum__Result *result = answer != NULL ?
		member_change_unpack(answer, len) : NULL;

	if (result == NULL)
		call_finish(call, GRPC_INTERNAL,
					"etcdserver: the leader's answer cannot be read");
	else if (result->error != STORE_OK)
		errors_finish(call, (StoreError) result->error);
	else
	{
		/*
		 * The Raft core abandons the transfer after an election timeout; wait
		 * longer than that.
		 */
		move->target = (uint64) result->number;
		move->deadline = clock_plus_ms(gateway_now,
									   Max(3 * setting_election_timeout, 2000));
		timer_set(&move->timer, gateway_now, look_at_leader);
	}
}

/* As in etcd, the request must be sent to the leader itself */
static void
move_leader_message(Call *call, const ProtobufCMessage *message)
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;
	LeaderMove *move;
	MemberStatus status;
	StoreCaller caller;
	char	   *question;
	uint32		len;
	StoreError	error = caller_of_call(call, &caller);

	if (error == STORE_OK)
		error = store_check_admin(call_store(), &caller);
	member_get_status(&status);
	if (error == STORE_OK && status.leader_id != status.member_id)
		error = STORE_NOT_LEADER;
	request.kind = QUORUM__MEMBER_REQUEST__KIND__MOVE_LEADER;
	request.id = ((const Etcdserverpb__MoveLeaderRequest *) message)->targetid;
	if (error == STORE_OK && request.id == 0)
		error = STORE_BAD_TRANSFEREE;
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	request.user = unconstify(char *, caller.user);
	request.auth_revision = caller.auth_revision;
	move = request_new(call, sizeof(LeaderMove));
	move->call = call;
	question = member_change_pack(&request, &len);
	request_ask_leader(call, QUESTION_MOVE_LEADER, question, len, move_begun);
}

static void
move_leader_ended(Call *call)
{
	LeaderMove *move = call->state;

	request_ended(call);
	if (move != NULL)
		timer_clear(&move->timer);
}

/* ----------------------------------------------------------------
 *	Downgrade
 * ----------------------------------------------------------------
 */

/* Is the text a version of two or three numbers with dots? */
static bool
is_version(const char *text)
{
	int			numbers = 0;

	for (;;)
	{
		size_t		digits = strspn(text, "0123456789");

		if (digits == 0 || digits > 9 || ++numbers > 3)
			return false;
		text += digits;
		if (*text == '\0')
			return numbers >= 2;
		if (*text++ != '.')
			return false;
	}
}

/*
 * Refuses every downgrade.  The version describes only the interface, so
 * there is no older version of the data to return to.
 */
static void
downgrade_message(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__DowngradeRequest *request =
		(const Etcdserverpb__DowngradeRequest *) message;
	StoreError	error = caller_require_admin(call);

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	switch (request->action)
	{
		case ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__VALIDATE:
		case ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__ENABLE:
			call_finish(call, GRPC_INVALID_ARGUMENT,
						is_version(request->version) ?
						"etcdserver: invalid downgrade target version" :
						"etcdserver: wrong downgrade target version format");
			break;
		case ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__CANCEL:
			call_finish(call, GRPC_FAILED_PRECONDITION,
						"etcdserver: no inflight downgrade job");
			break;
		default:
			call_finish(call, GRPC_UNKNOWN, "etcdserver: unknown method");
			break;
	}
}

/* ----------------------------------------------------------------
 *	The service
 * ----------------------------------------------------------------
 */

#define MAINTENANCE_METHOD(name, json_path, message_name, function, \
						   ended_function) \
	.path = "/etcdserverpb.Maintenance/" name, \
	.json_paths = {"/maintenance/" json_path}, \
	.request = &etcdserverpb__##message_name##request__descriptor, \
	.response = &etcdserverpb__##message_name##response__descriptor, \
	.message = function, \
	.ended = ended_function

const Method maintenance_methods[] = {
	{MAINTENANCE_METHOD("Alarm", "alarm", alarm_, alarm_message,
						request_ended)},
	{MAINTENANCE_METHOD("Status", "status", status_, status_message, NULL),
	.without_store = true},
	{MAINTENANCE_METHOD("Defragment", "defragment", defragment_,
						defragment_message, defragment_ended)},
	{MAINTENANCE_METHOD("Hash", "hash", hash_, hashing_hash, hashing_ended)},
	{MAINTENANCE_METHOD("HashKV", "hashkv", hash_kv, hashing_hash_kv,
						hashing_ended)},
	{MAINTENANCE_METHOD("Snapshot", "snapshot", snapshot_, snapshot_message,
						snapshot_ended),
		.server_streams = true,
	.drained = snapshot_drained},
	{MAINTENANCE_METHOD("MoveLeader", "transfer-leadership", move_leader_,
						move_leader_message, move_leader_ended)},
	{MAINTENANCE_METHOD("Downgrade", "downgrade", downgrade_, downgrade_message,
						NULL)},
	{.path = NULL}
};
