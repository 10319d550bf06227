/*-------------------------------------------------------------------------
 *
 * reconfigure.c
 *	  The leader's decisions about membership changes.
 *
 * An operator's request arrives as a question to the leader
 * (requests/questions.c).  The leader refuses it, or proposes a configuration
 * entry and answers when that has been applied.  The core allows one change at
 * a time in the log.  Further requests wait here.
 *
 * The same request can arrive again, with the same random number, from the
 * same member or at the next leader.  The number is stored in the record that
 * was changed, and an added member has it as its id.  So the leader recognizes
 * a request that was carried out before, and does nothing twice.  It also
 * remembers the numbers that it has refused last, since the first answer may
 * still be on its way when it could grant the request.
 *
 * The judge (src/judge) says whether the cluster survives a change.
 *
 * Unlike in etcd, a new member never starts as a voter.  It is added as a
 * learner and becomes a voter when it has caught up (thesis, section 4.2.1).
 * So the cluster cannot lose its quorum while the new member is being set up.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/reconfigure.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "address/address.h"
#include "member/links/codec.h"
#include "member/links/link.h"
#include "member/links/moving.h"
#include "member/membership/change.h"
#include "member/membership/handover.h"
#include "member/membership/reconfigure.h"
#include "member/registry/registry.h"
#include "member/reports/reach.h"
#include "member/reports/standing.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "address/conninfo.h"
#include "store/auth/access.h"
#include "store/read/meta.h"
#include "util/pbmem.h"

/* The maximum number of URLs that a member may publish for its gateway. */
#define MAX_CLIENT_URLS			16

/*
 * An operator can promote a learner that has at least this percentage of the
 * leader's log.
 */
#define PROMOTE_PERCENT			90

#define REFUSALS_KEPT			64

typedef struct Reconfigure
{
	uint32		nrefused;		/* so far; the last ones are kept */
	uint64		numbers[REFUSALS_KEPT];
	StoreError	errors[REFUSALS_KEPT];
} Reconfigure;

/* Question.state */
typedef struct Pending
{
	uint32		batches;		/* that were sent before the request came */
	bool		handed_over;
} Pending;

/* What the leader makes of a request */
typedef struct Decision
{
	Quorum__MemberChange *change;	/* NULL: there is nothing to do */
	const char *cause;			/* of a refusal by the judge */
	bool		waits;			/* it is too early to tell */
} Decision;

void
reconfigure_create(void)
{
	worker->reconfigure = palloc0(sizeof(Reconfigure));
}

/* ---------- what the leader sees ---------- */

static bool
is_safe(JudgeStep step, uint64 id)
{
	return judge_step(standing_roll(), step, id).reason == RULING_SAFE;
}

/*
 * Is this a learner that is about to be promoted?  Whoever has added it as a
 * voter and has seen it serve need not wait for that.
 */
static bool
votes_soon(const Quorum__Member *member)
{
	struct raft_peer_status progress;

	return member->is_learner && member->promote &&
		is_safe(STEP_PROMOTE, member->id) &&
		peers_progress(member->id, &progress) &&
		progress.state == RAFT_REPLICATE;
}

static bool
any_votes_soon(List *members)
{
	ListCell   *lc;

	foreach(lc, members)
	{
		if (votes_soon(lfirst(lc)))
			return true;
	}
	return false;
}

/*
 * Ask the judge.  A machine that has just died still seems to work, so the plan
 * waits until those on which it relies have answered since the request came.
 * Unless strict, it may rely on members that have not settled.
 */
static RulingReason
consult(const Question *question, JudgeStep step, uint64 id, bool strict,
		Decision *plan)
{
	const Pending *pending = question->state;
	Roll	   *roll = standing_roll();
	Ruling		ruling = judge_step(roll, step, id);

	if (ruling.reason != RULING_SAFE &&
		(strict || ruling.reason != RULING_UNSETTLED))
	{
		plan->cause = ruling.cause;
		return ruling.reason;
	}
	for (Seat *seat = roll->seats; seat < roll->seats + roll->nseats; seat++)
	{
		const Peer *peer = peers_find(seat->id);

		if (peer != NULL && (peer->id != id || step == STEP_PROMOTE) &&
			!reach_has_answered_after(peer, pending->batches))
			seat->standing = STANDING_SILENT;
	}
	ruling = judge_step(roll, step, id);
	plan->waits = ruling.reason != RULING_SAFE &&
		(strict || ruling.reason != RULING_UNSETTLED);
	return RULING_SAFE;
}

/* ---------- proposing ---------- */

/*
 * reconfigure_make() -- build a change with one step, in the turn's memory
 * context.  record may be NULL.
 */
Quorum__MemberChange *
reconfigure_make(Quorum__MemberChange__Step__Kind kind, uint64 id,
				 Quorum__Member *record)
{
	Quorum__MemberChange *change = palloc(sizeof(*change));

	quorum__member_change__init(change);
	change->steps = palloc(sizeof(void *));
	change->steps[0] = palloc(sizeof(Quorum__MemberChange__Step));
	quorum__member_change__step__init(change->steps[0]);
	change->steps[0]->kind = kind;
	change->steps[0]->id = id;
	change->n_steps = 1;
	if (record != NULL)
	{
		change->record = palloc(sizeof(void *));
		change->record[0] = record;
		change->n_record = 1;
	}
	return change;
}

static enum raft_rc
propose(Quorum__MemberChange *wire, raft_index *index)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	struct raft_conf_change change;
	size_t		size;
	char	   *packed;

	if (!decode_change(wire, &change))
		return RAFT_INVALID;
	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_MEMBER_CHANGE;
	command.member_change = wire;
	packed = pb_pack(&command.base, &size);
	return raft_propose_conf(worker->raft, &change, packed, size, index);
}

/*
 * reconfigure_propose() -- propose a change that no operator has requested.
 *
 * If the core does not accept it now, the caller tries again at its next
 * check.
 */
enum raft_rc
reconfigure_propose(Quorum__MemberChange *wire)
{
	enum raft_rc rc = propose(wire, NULL);

	if (rc != RAFT_OK && rc != RAFT_BUSY && rc != RAFT_DROPPED)
		ereport(LOG, (errmsg("membership change not proposed: %s",
							 raft_rc_name(rc))));
	return rc;
}

/* ---------- from wishes to changes ---------- */

/*
 * Find the member that a request names: by its id, by its name, or by its id
 * in hexadecimal if no member has that name.
 */
Quorum__Member *
reconfigure_find(List *members, const Quorum__MemberRequest *request)
{
	uint64		id = request->id;
	char	   *end;
	ListCell   *lc;

	if (id == 0)
	{
		if (request->name[0] == '\0')
			/* a member without a name can only be found by its id */
			return NULL;
		foreach(lc, members)
		{
			Quorum__Member *member = lfirst(lc);

			if (strcmp(member->name, request->name) == 0)
				return member;
		}
		if (strlen(request->name) != 16)
			return NULL;
		id = strtoull(request->name, &end, 16);
		if (*end != '\0')
			return NULL;
	}
	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);

		if (member->id == id)
			return member;
	}
	return NULL;
}

static bool
conninfo_is_taken(List *members, const char *conninfo, uint64 but_by)
{
	ListCell   *lc;

	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);

		if (member->id != but_by &&
			(strcmp(member->conninfo, conninfo) == 0 ||
			 address_equals(member->conninfo, conninfo)))
			return true;
	}
	return false;
}

static StoreError
plan_add(List *members, const Quorum__MemberRequest *request, Decision *plan)
{
	Quorum__Member *record;
	Ruling		ruling = judge_step(standing_roll(), STEP_ADD, 0);
	int			learners = 0;
	char	   *option;
	ListCell   *lc;

	/*
	 * the name may be empty: the member is then the instance that joins from
	 * this address
	 */
	if (strlen(request->name) >= MEMBER_NAME_LEN ||
		!address_is_valid(request->conninfo, &option))
		return STORE_INVALID_REQUEST;
	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);

		if (request->name[0] != '\0' &&
			strcmp(member->name, request->name) == 0)
			return STORE_MEMBER_EXISTS;
		if (member->conninfo[0] == '\0')
			return STORE_NO_CONNINFO;
		learners += member->is_learner && !member->promote;
	}
	if (conninfo_is_taken(members, request->conninfo, 0))
		return STORE_PEER_URL_EXISTS;
	if (list_length(members) >= RAFT_MAX_MEMBERS)
		return STORE_TOO_MANY_MEMBERS;
	if (request->learner && learners >= setting_max_learners)
		return STORE_TOO_MANY_LEARNERS;
	if (setting_strict_reconfig_check && ruling.reason != RULING_SAFE)
	{
		plan->cause = ruling.cause;
		return STORE_UNHEALTHY;
	}

	record = palloc(sizeof(*record));
	quorum__member__init(record);
	record->id = request->number;
	record->name = request->name;
	record->conninfo = request->conninfo;
	record->is_learner = true;
	record->promote = !request->learner;
	record->awaited = true;
	plan->change =
		reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__ADD_LEARNER,
						 record->id, record);
	return STORE_OK;
}

static StoreError
plan_remove(const Question *question, Quorum__Member *target,
			const Quorum__MemberRequest *request, Decision *plan)
{
	RulingReason reason =
		consult(question, STEP_REMOVE, target->id,
				request->strict && setting_strict_reconfig_check, plan);

	if (reason == RULING_LAST_VOTER)
		return STORE_NOT_ENOUGH_STARTED;
	if (reason != RULING_SAFE && !request->force)
		return reason == RULING_UNSETTLED || question->of_gateway ?
			STORE_UNHEALTHY : STORE_NOT_ENOUGH_STARTED;
	plan->change =
		reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__REMOVE,
						 target->id, NULL);
	registry_add_removal(plan->change, worker->tree_rel, target);
	return STORE_OK;
}

static StoreError
plan_promote(const Question *question, Quorum__Member *target,
			 const Quorum__MemberRequest *request, Decision *plan)
{
	struct raft_peer_status progress;
	struct raft_status status;
	RulingReason reason;

	/* for etcd's API, only a member that was added as a learner is one */
	if (!target->is_learner || (request->learner && target->promote))
		return STORE_NOT_A_LEARNER;
	raft_status(worker->raft, &status);
	reason = consult(question, STEP_PROMOTE, target->id, true, plan);
	if (reason != RULING_SAFE)
		return reason == RULING_MEMBER_FAILS ? STORE_LEARNER_NOT_READY :
			STORE_NOT_ENOUGH_STARTED;
	if (!peers_progress(target->id, &progress) ||
		progress.state != RAFT_REPLICATE ||
		progress.match * 100 < status.durable * PROMOTE_PERCENT)
		return STORE_LEARNER_NOT_READY;
	target->is_learner = false;
	target->promote = false;
	plan->change =
		reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__ADD_VOTER,
						 target->id, target);
	return STORE_OK;
}

static void
drop_former(Quorum__Member *record)
{
	record->former_conninfo = "";
	record->former_configured = false;
}

/*
 * Keep the last address at which the member has answered (links/moving.c), if
 * anybody can have used it.  With "configured", each member has its own.
 */
static void
keep_former(List *members, Quorum__Member *target, const char *wanted)
{
	int			joined = 0;
	ListCell   *lc;

	foreach(lc, members)
		joined += !((const Quorum__Member *) lfirst(lc))->awaited;
	if (target->former_conninfo[0] == '\0')
	{
		target->former_conninfo = address_of(target->conninfo);
		target->former_configured = target->configured;
	}
	if (target->awaited || joined < 2 || target->former_conninfo[0] == '\0' ||
		strcmp(target->former_conninfo, wanted) == 0)
		drop_former(target);
}

static StoreError
plan_update(List *members, Quorum__Member *target,
			const Quorum__MemberRequest *request, Decision *plan)
{
	char	   *option;

	if (!address_is_valid(request->conninfo, &option))
		return STORE_INVALID_REQUEST;
	if (conninfo_is_taken(members, request->conninfo, target->id))
		return STORE_PEER_URL_EXISTS;
	if (request->force)
		drop_former(target);
	else
		keep_former(members, target, request->conninfo);
	target->conninfo = request->conninfo;
	target->configured = false;
	plan->change =
		reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__UPDATE,
						 target->id, target);
	return STORE_OK;
}

/* A scout has reached the member; the address may have changed again since */
static StoreError
plan_arrive(Quorum__Member *target, const Quorum__MemberRequest *request,
			Decision *plan)
{
	if (target->former_conninfo[0] == '\0' ||
		strcmp(target->conninfo, request->conninfo) != 0)
		return STORE_OK;
	drop_former(target);
	plan->change =
		reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__UPDATE,
						 target->id, target);
	return STORE_OK;
}

/* The scout calls until the record has changed */
static void
ignore_answer(bool answered, const char *answer, uint32 len, void *arg)
{
}

void
reconfigure_take_scout(const Quorum__Member *sought)
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;
	char	   *packed;
	uint32		len;

	if (sought->id != worker->meta.member_id || !phase_takes_part() ||
		strlen(sought->conninfo) > MEMBER_CONNINFO_LEN)
		return;
	request.kind = QUORUM__MEMBER_REQUEST__KIND__ARRIVE;
	request.id = sought->id;
	request.conninfo = sought->conninfo;
	packed = member_change_pack(&request, &len);
	questions_ask_self(QUESTION_MEMBER_CHANGE, packed, len, ignore_answer,
					   NULL);
}

/* Give a member the name that it asks for, if that is valid and free */
static bool
rename_member(List *members, Quorum__Member *target, char *name)
{
	ListCell   *lc;

	if (name[0] == '\0' || member_name_problem(name) != NULL)
		return false;
	foreach(lc, members)
		if (strcmp(((Quorum__Member *) lfirst(lc))->name, name) == 0)
			return false;

	/* the settings have its address under the old name */
	*target = *(Quorum__Member *)
		linitial(initial_use_configured(list_make1(target)));
	target->configured = target->former_configured = false;
	target->name = name;
	return true;
}

/*
 * A member publishes the URLs of its gateway, and perhaps its name.
 */
static StoreError
plan_publish(List *members, Quorum__Member *target,
			 const Quorum__MemberRequest *request, Decision *plan)
{
	size_t		i;

	if (request->n_client_urls > MAX_CLIENT_URLS)
		return STORE_INVALID_REQUEST;
	for (i = 0; i < request->n_client_urls; i++)
	{
		if (strlen(request->client_urls[i]) > MEMBER_CONNINFO_LEN)
			return STORE_INVALID_REQUEST;
	}
	for (i = 0; i < request->n_client_urls && i < target->n_client_urls; i++)
	{
		if (strcmp(request->client_urls[i], target->client_urls[i]) != 0)
			break;
	}
	if (!rename_member(members, target, request->name) &&
		i == request->n_client_urls && i == target->n_client_urls)
		return STORE_OK;
	target->n_client_urls = request->n_client_urls;
	target->client_urls = request->client_urls;
	plan->change =
		reconfigure_make(QUORUM__MEMBER_CHANGE__STEP__KIND__UPDATE,
						 target->id, target);
	return STORE_OK;
}

/* ---------- answering ---------- */

static QuestionVerdict
give(StoreError error, uint64 id, const char *cause, char **answer, uint32 *len)
{
	Quorum__Result result = QUORUM__RESULT__INIT;

	result.error = error;
	if (cause != NULL)
		result.cause = unconstify(char *, cause);
	result.revision = store_meta(worker->store)->revision;
	result.compacted_revision = store_meta(worker->store)->compacted_revision;
	result.index = worker->applied;
	result.response_case = QUORUM__RESULT__RESPONSE_NUMBER;
	result.number = (int64) id;
	*len = quorum__result__get_packed_size(&result);
	*answer = palloc(*len + 1);
	quorum__result__pack(&result, (uint8_t *) *answer);
	return QUESTION_ANSWERED;
}

static QuestionVerdict
refuse(const Quorum__MemberRequest *request, StoreError error,
	   const char *cause, char **answer, uint32 *len)
{
	int			i = worker->reconfigure->nrefused++ % REFUSALS_KEPT;

	worker->reconfigure->numbers[i] = request->number;
	worker->reconfigure->errors[i] = error;
	return give(error, 0, cause, answer, len);
}

/*
 * Transfer the leadership.  The answer only says that the transfer has
 * started.  The session that has asked for it waits until the leader has
 * changed.
 */
static QuestionVerdict
move_leader(const Quorum__Member *target, char **answer, uint32 *len)
{
	if (target != NULL && votes_soon(target))
		return QUESTION_WAITS;
	if (target == NULL || target->is_learner)
		return give(STORE_BAD_TRANSFEREE, 0, NULL, answer, len);
	if (target->id != worker->meta.member_id)
	{
		Ruling		ruling = judge_step(standing_roll(), STEP_TRANSFER,
										target->id);

		if (ruling.reason != RULING_SAFE)
			return give(STORE_UNHEALTHY, 0, ruling.cause, answer, len);
		/* a leader whose disk is low would hand over to another one at once */
		if (peers_find(target->id)->disk > worker->disk)
			return give(STORE_UNHEALTHY, 0,
						"The disk of the member is almost full.", answer, len);
		if (raft_transfer(worker->raft, target->id) != RAFT_OK)
			return give(STORE_BAD_TRANSFEREE, 0, NULL, answer, len);
	}
	return give(STORE_OK, target->id, NULL, answer, len);
}

/*
 * If the leader is to be removed, it transfers its leadership first, so that
 * the cluster need not wait for an election timeout.  Returns true if a
 * transfer has started.  This is tried only once.
 */
static bool
hand_over_first(Pending *pending)
{
	if (pending->handed_over || !hand_over(HANDOVER_REMOVAL))
		return false;
	pending->handed_over = true;
	return true;
}

static StoreError
check_admin(const Quorum__MemberRequest *request)
{
	StoreCaller caller = {.user = request->user, .role = request->role,
	.auth_revision = request->auth_revision};

	return store_check_admin(worker->tree_rel, &caller);
}

/*
 * A request waits for a leader.  If it gives a member another address, there
 * may be no majority until that member is reached there.
 */
void
reconfigure_unled(const char *payload, uint32 len)
{
	const Quorum__MemberRequest *request = (Quorum__MemberRequest *)
		pb_unpack(&quorum__member_request__descriptor, payload, len);
	const Quorum__Member *target;
	Peer	   *peer;

	if (request == NULL ||
		request->kind != QUORUM__MEMBER_REQUEST__KIND__UPDATE ||
		worker->tree_rel == NULL || check_admin(request) != STORE_OK)
		return;
	target = reconfigure_find(store_read_members(worker->tree_rel), request);
	if (target != NULL && (peer = peers_find(target->id)) != NULL &&
		standing_seen(peer) < STANDING_SUSPENDED)
		moving_suggest(peer, request->conninfo);
}

/*
 * reconfigure_answer() -- decide about a request; a QuestionHandler (see
 * requests/questions.h).
 */
QuestionVerdict
reconfigure_answer(Question *question, char **answer, uint32 *len)
{
	Quorum__MemberRequest *request;
	Decision	plan = {0};
	Quorum__Member *target;
	Quorum__Member *done;
	struct raft_status status;
	List	   *members;
	StoreError	error;
	raft_index	index = 0;

	if (question->state == NULL)
	{
		question->state = MemoryContextAlloc(worker->context, sizeof(Pending));
		*(Pending *) question->state =
			(Pending) {.batches = worker->links->batches};
	}
	raft_status(worker->raft, &status);
	if (status.pending_conf > worker->applied)
	{
		question->apply_index = status.pending_conf;
		return QUESTION_WAITS;
	}
	/* the first change of a new cluster is the leader's own (membership.c) */
	if (!status.commit_in_term || status.joint || status.transferee != 0 ||
		worker->cluster_uid == 0)
		return QUESTION_WAITS;

	request = (Quorum__MemberRequest *)
		pb_unpack(&quorum__member_request__descriptor, question->payload,
				  question->len);
	if (request == NULL || request->number == 0)
		return give(STORE_INVALID_REQUEST, 0, NULL, answer, len);
	/* a member may speak of itself without an administrator's permission */
	if (request->kind == QUORUM__MEMBER_REQUEST__KIND__PUBLISH ||
		request->kind == QUORUM__MEMBER_REQUEST__KIND__ARRIVE)
		error = request->id == question->from ? STORE_OK :
			STORE_PERMISSION_DENIED;
	else
		error = check_admin(request);
	if (error != STORE_OK)
		return refuse(request, error, NULL, answer, len);
	members = store_read_members(worker->tree_rel);
	target = reconfigure_find(members, request);
	if (request->kind == QUORUM__MEMBER_REQUEST__KIND__MOVE_LEADER)
		return move_leader(target, answer, len);

	done = request->kind == QUORUM__MEMBER_REQUEST__KIND__ADD ?
		store_find_member(worker->tree_rel, request->number) :
		store_find_member_change(worker->tree_rel, request->number);
	if (done != NULL)
		return give(STORE_OK, done->id, NULL, answer, len);
	for (int i = 0; i < REFUSALS_KEPT; i++)
		if (worker->reconfigure->numbers[i] == request->number)
			return give(worker->reconfigure->errors[i], 0, NULL, answer, len);
	/* of two members that remove each other, one stays */
	if (question->from != worker->meta.member_id &&
		peers_find(question->from) == NULL)
		return QUESTION_AGAIN;
	if (target == NULL && request->kind != QUORUM__MEMBER_REQUEST__KIND__ADD)
		return refuse(request, STORE_MEMBER_NOT_FOUND, NULL, answer, len);

	switch (request->kind)
	{
		case QUORUM__MEMBER_REQUEST__KIND__ADD:
			error = plan_add(members, request, &plan);
			break;
		case QUORUM__MEMBER_REQUEST__KIND__REMOVE:
			error = plan_remove(question, target, request, &plan);
			break;
		case QUORUM__MEMBER_REQUEST__KIND__PROMOTE:
			error = plan_promote(question, target, request, &plan);
			break;
		case QUORUM__MEMBER_REQUEST__KIND__UPDATE:
			error = plan_update(members, target, request, &plan);
			break;
		case QUORUM__MEMBER_REQUEST__KIND__ARRIVE:
			error = plan_arrive(target, request, &plan);
			break;
		case QUORUM__MEMBER_REQUEST__KIND__PUBLISH:
			error = plan_publish(members, target, request, &plan);
			break;
		default:
			error = STORE_INVALID_REQUEST;
			break;
	}
	if (error == STORE_OK ? plan.waits && !request->force :
		plan.cause != NULL && target != NULL && any_votes_soon(members))
		return QUESTION_WAITS;
	if (error != STORE_OK)
		return refuse(request, error, plan.cause, answer, len);
	if (plan.change == NULL)
		return give(STORE_OK, 0, NULL, answer, len);
	if (request->kind == QUORUM__MEMBER_REQUEST__KIND__REMOVE &&
		target->id == worker->meta.member_id &&
		hand_over_first(question->state))
		return QUESTION_WAITS;

	plan.change->change = request->number;
	/* the record must still show that the update was carried out */
	if (plan.change->n_record > 0 &&
		request->kind != QUORUM__MEMBER_REQUEST__KIND__ARRIVE)
		plan.change->record[0]->change = request->number;
	switch (propose(plan.change, &index))
	{
		case RAFT_OK:
			question->apply_index = index;
			return QUESTION_WAITS;
		case RAFT_INVALID:
			return give(STORE_INVALID_REQUEST, 0, NULL, answer, len);
		default:
			return QUESTION_WAITS;	/* tried again in the next turn */
	}
}
