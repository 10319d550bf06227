/*-------------------------------------------------------------------------
 *
 * members.c
 *	  SQL functions that change the cluster's membership, or assess a step.
 *
 * The leader decides which changes are allowed
 * (src/member/membership/reconfigure.c).  Only malformed arguments are refused
 * here.  No message quotes a conninfo, since it may contain a password by
 * mistake.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/members.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "address/address.h"
#include "health/health.h"
#include "member/member.h"
#include "member/membership/reconfigure.h"
#include "member/state/timeouts.h"
#include "proxy/proxy.h"
#include "sql/sql.h"
#include "store/read/meta.h"
#include "util/reason.h"

/*
 * How the argument identifies a member: by name (or id in hexadecimal), or by
 * id as bigint
 */
typedef enum TargetForm
{
	BY_NAME,
	BY_ID
} TargetForm;

/* A member name; ERROR 22023 if it is NULL or not a valid name */
static char *
arg_name(FunctionCallInfo fcinfo, int argno)
{
	char	   *name = sql_arg_string(fcinfo, argno);

	sql_require_argument(fcinfo, argno, "name");
	if (member_name_problem(name) != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("invalid name of a member"),
				 errdetail("%s", member_name_problem(name))));
	return name;
}

/* The address of a member; ERROR 22023 if it is NULL or not a valid address */
char *
sql_arg_conninfo(FunctionCallInfo fcinfo, int argno)
{
	char	   *conninfo;
	char	   *option;

	sql_require_argument(fcinfo, argno, "conninfo");
	conninfo = text_to_cstring(PG_GETARG_TEXT_PP(argno));
	if (address_is_valid(conninfo, &option))
		return address_normalize(conninfo);
	if (option != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("the address of a member cannot have the option \"%s\"",
						option),
				 errdetail("The options of an address are host, port and sslmode."),
				 errhint("Each member logs in to the others as its own setting pg_quorum.peer_conninfo says.")));
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("invalid conninfo of a member"),
			 errhint("Write it as for libpq, host=10.0.1.10 port=5432, or as https://10.0.1.10:5432.")));
}

static void
arg_target(FunctionCallInfo fcinfo, int argno, TargetForm form,
		   Quorum__MemberRequest *request)
{
	if (form == BY_NAME)
	{
		request->name = arg_name(fcinfo, argno);
		return;
	}
	sql_require_argument(fcinfo, argno, "id");
	request->id = (uint64) PG_GETARG_INT64(argno);
	if (request->id == 0)
		sql_raise(STORE_MEMBER_NOT_FOUND, 0, 0);
}

/* Send a membership request to the leader, with the caller's identity */
static Quorum__Result *
ask_for(const Quorum__Command *caller, Quorum__MemberRequest *request)
{
	request->user = caller->user;
	request->role = caller->role;
	return request->kind == QUORUM__MEMBER_REQUEST__KIND__MOVE_LEADER ?
		member_move_leader(request) : member_change(request);
}

/* Execute a membership change; returns the id of the member concerned */
static uint64
change(Quorum__MemberRequest *request)
{
	Quorum__Command caller = QUORUM__COMMAND__INIT;
	Quorum__Result *result;

	sql_name_caller(&caller);
	result = ask_for(&caller, request);
	if (result->error == STORE_USER_EMPTY && sql_name_caller_now(&caller))
		result = ask_for(&caller, request);
	if (result->error != STORE_OK)
		sql_raise_because((StoreError) result->error, result->cause);
	return (uint64) result->number;
}

/*
 * member_add(name, conninfo, learner): returns the new member's id
 *
 * A conninfo that is refused can contain a password.
 */
SQL_FUNCTION_WITH_SECRET(quorum_member_add, "SELECT quorum.member_add(...)")
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;

	sql_require_writable("member_add");
	request.kind = QUORUM__MEMBER_REQUEST__KIND__ADD;
	request.name = arg_name(fcinfo, 0);
	request.conninfo = sql_arg_conninfo(fcinfo, 1);
	request.learner = sql_arg_bool(fcinfo, 2);
	PG_RETURN_INT64((int64) change(&request));
}

/* The last argument of the forms that have it */
static bool
arg_force(FunctionCallInfo fcinfo, int argno)
{
	return PG_NARGS() > argno && sql_arg_bool(fcinfo, argno);
}

/* A function whose first argument is a present member */
static Datum
change_member(FunctionCallInfo fcinfo, TargetForm form, const char *function,
			  Quorum__MemberRequest__Kind kind)
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;
	int			argno = 1;

	sql_require_writable(function);
	request.kind = kind;
	arg_target(fcinfo, 0, form, &request);
	if (kind == QUORUM__MEMBER_REQUEST__KIND__UPDATE)
		request.conninfo = sql_arg_conninfo(fcinfo, argno++);
	request.force = arg_force(fcinfo, argno);
	(void) change(&request);
	PG_RETURN_BOOL(true);
}

/* define the entry points of a function: member given by name, or by id */
#define TARGET_FORMS(name, kind) \
SQL_FUNCTION(quorum_##name##_text) \
{ return change_member(fcinfo, BY_NAME, #name, kind); } \
SQL_FUNCTION(quorum_##name##_bigint) \
{ return change_member(fcinfo, BY_ID, #name, kind); }

TARGET_FORMS(member_remove, QUORUM__MEMBER_REQUEST__KIND__REMOVE)
TARGET_FORMS(member_promote, QUORUM__MEMBER_REQUEST__KIND__PROMOTE)
TARGET_FORMS(move_leader, QUORUM__MEMBER_REQUEST__KIND__MOVE_LEADER)

SQL_FUNCTION_WITH_SECRET(quorum_member_update_text,
						 "SELECT quorum.member_update(...)")
{
	return change_member(fcinfo, BY_NAME, "member_update",
						 QUORUM__MEMBER_REQUEST__KIND__UPDATE);
}

SQL_FUNCTION_WITH_SECRET(quorum_member_update_bigint,
						 "SELECT quorum.member_update(...)")
{
	return change_member(fcinfo, BY_ID, "member_update",
						 QUORUM__MEMBER_REQUEST__KIND__UPDATE);
}

/* leave(): remove the member that this session is connected to */
PG_FUNCTION_INFO_V1(quorum_leave);
Datum
quorum_leave(PG_FUNCTION_ARGS)
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;
	MemberStatus status;

	sql_require_writable("leave");
	member_get_status(&status);
	if (status.member_id == 0)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_active"),
				 errmsg("the member has not started")));
	request.kind = QUORUM__MEMBER_REQUEST__KIND__REMOVE;
	request.id = status.member_id;
	request.force = arg_force(fcinfo, 0);
	(void) change(&request);
	PG_RETURN_BOOL(true);
}

static JudgeStep
arg_step(FunctionCallInfo fcinfo, int argno)
{
	static const char *const names[STEP_COUNT] = {
		[STEP_STOP] = "stop",
		[STEP_MOVE] = "move",
		[STEP_DESTROY] = "destroy",
		[STEP_REJOIN] = "rejoin",
		[STEP_REMOVE] = "remove",
		[STEP_REPLACE] = "replace",
		[STEP_ADD] = "add",
		[STEP_PROMOTE] = "promote",
		[STEP_TRANSFER] = "transfer",
		[STEP_IMPORT] = "import",
		[STEP_NEW_CLUSTER] = "new_cluster"
	};
	char	   *name = sql_arg_string(fcinfo, argno);

	sql_require_argument(fcinfo, argno, "step");
	for (int step = 0; step < STEP_COUNT; step++)
		if (strcmp(name, names[step]) == 0)
			return (JudgeStep) step;
	ereport(ERROR,
			(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			 errmsg("unrecognized step \"%s\"", name),
			 errhint("The steps are stop, move, destroy, rejoin, remove, replace, add, promote, transfer, import and new_cluster.")));
}

static bool
has_spare_voter(void)
{
	Relation	store = sql_open_store_if_any(true);
	bool		result = health_has_spare_voter(store);

	if (store != NULL)
		sql_end_read(store);
	return result;
}

/*
 * If a voter seems to be dispensable, find out who is really there.  The leader
 * may be the one that has failed.  Then another one answers, or this member
 * notices that it has no voter to spare.
 */
static void
call_roll(RollCall *call)
{
	int			left_ms = setting_request_timeout;

	call->nabsent = 0;
	while (left_ms > 0 && has_spare_voter())
	{
		if (roll_call_ask(call, Min(left_ms, ELECTION_OVER_MS)))
			return;
		left_ms -= ELECTION_OVER_MS;
	}
}

/* assess(step, member): needs no leader.  Without a member, it is this one. */
SQL_FUNCTION(quorum_assess)
{
	JudgeStep	step = arg_step(fcinfo, 0);
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;
	const Quorum__Member *member = NULL;
	RollCall	call;
	Relation	store;
	char	   *json;

	sql_require_member();
	member_await_start();
	call_roll(&call);
	store = sql_open_store_if_any(true);
	if (store != NULL && step != STEP_ADD && !PG_ARGISNULL(1))
	{
		request.name = arg_name(fcinfo, 1);
		member = reconfigure_find(store_read_members(store), &request);
		if (member == NULL)
			sql_raise(STORE_MEMBER_NOT_FOUND, 0, 0);
	}
	json = health_assess(store, step, member != NULL ? member->id : 0, &call);
	if (store != NULL)
		sql_end_read(store);
	return DirectFunctionCall1(jsonb_in, CStringGetDatum(json));
}
