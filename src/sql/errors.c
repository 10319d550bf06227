/*-------------------------------------------------------------------------
 *
 * errors.c
 *	  Error messages for requests that the state machine refuses.
 *
 * There is one table for all refusals.  A refusal has the same SQLSTATE and
 * message whether it comes from the check before a proposal, from a read, or
 * from the result of a command.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/errors.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "sql.h"

#include "settings/settings.h"
#include "store/mvcc/txn.h"
#include "util/reason.h"

/* Which number the error's detail reports */
typedef enum DetailKind
{
	DETAIL_NONE,
	DETAIL_KEY_LIMIT,			/* longest key, in bytes */
	DETAIL_REQUEST_LIMIT,		/* largest request, in bytes */
	DETAIL_OPS_LIMIT,			/* most operations in a transaction */
	DETAIL_CONDITION_LIMITS,	/* most that the conditions may read */
	DETAIL_TTL_LIMIT,			/* longest TTL of a lease, in seconds */
	DETAIL_REVISIONS,			/* compacted and current revision */
	DETAIL_RESULT_LIMIT,		/* largest result, in bytes */
	DETAIL_DONE					/* the same, and the current revision */
} DetailKind;

/* The SQL error for a StoreError */
typedef struct ErrorText
{
	StoreError	error;
	int			sqlstate;
	const char *reason;			/* see util/reason.h */
	const char *message;
	DetailKind	detail;
	const char *hint;			/* or NULL */
} ErrorText;

static const ErrorText error_texts[] = {
	{STORE_EMPTY_KEY, ERRCODE_INVALID_PARAMETER_VALUE,
		"empty_key",
		"key must not be empty",
		DETAIL_NONE,
	"The empty key stands for all keys together with prefix => true."},
	{STORE_KEY_TOO_LARGE, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		"key_too_large",
		"key is too long",
	DETAIL_KEY_LIMIT, NULL},
	{STORE_REQUEST_TOO_LARGE, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		"request_too_large",
		"request is too large",
		DETAIL_REQUEST_LIMIT,
	"Split the request, or raise \"pg_quorum.max_request_bytes\" on every member."},
	{STORE_TOO_MANY_OPS, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		"too_many_ops",
		"too many operations in a transaction",
		DETAIL_OPS_LIMIT,
	"Split the transaction, or raise \"pg_quorum.max_txn_ops\" on every member."},
	{STORE_DUPLICATE_KEY, ERRCODE_INVALID_PARAMETER_VALUE,
		"duplicate_key",
		"a transaction cannot write a key twice",
		DETAIL_NONE,
	"To execute only one of two operations on a key, put one into the success list and the other into the failure list."},
	{STORE_COMPACTED, ERRCODE_INVALID_PARAMETER_VALUE,
		"compacted",
		"requested revision has been compacted",
	DETAIL_REVISIONS, NULL},
	{STORE_FUTURE_REVISION, ERRCODE_INVALID_PARAMETER_VALUE,
		"future_revision",
		"requested revision is in the future",
	DETAIL_REVISIONS, NULL},
	{STORE_LEASE_NOT_FOUND, ERRCODE_UNDEFINED_OBJECT,
		"lease_not_found",
		"lease does not exist",
	DETAIL_NONE, NULL},
	{STORE_VALUE_PROVIDED, ERRCODE_INVALID_PARAMETER_VALUE,
		"value_provided",
		"a value cannot be given together with ignore_value",
		DETAIL_NONE,
	"Pass the empty value with ignore_value => true."},
	{STORE_LEASE_PROVIDED, ERRCODE_INVALID_PARAMETER_VALUE,
		"lease_provided",
		"a lease cannot be given together with ignore_lease",
	DETAIL_NONE, NULL},
	{STORE_KEY_NOT_FOUND, ERRCODE_INVALID_PARAMETER_VALUE,
		"key_not_found",
		"key does not exist",
		DETAIL_NONE,
	"ignore_value and ignore_lease require an existing key, and each operation of a transaction must contain a request."},
	{STORE_INVALID_SORT, ERRCODE_INVALID_PARAMETER_VALUE,
		"invalid_sort",
		"invalid sort option",
	DETAIL_NONE, NULL},
	{STORE_NO_SPACE, ERRCODE_DISK_FULL,
		"no_space",
		"store has reached its size limit",
		DETAIL_NONE,
	"Delete keys, compact old revisions, or make room on the disk; then call quorum.alarm_disarm()."},
	{STORE_CORRUPT, ERRCODE_DATA_CORRUPTED,
		"store_damaged",
		"store is corrupted",
		DETAIL_NONE,
	"See quorum.alarms for the member, run quorum.check() on it, and replace its data; then call quorum.alarm_disarm()."},
	{STORE_INVALID_REQUEST, ERRCODE_INVALID_PARAMETER_VALUE,
		"invalid_request",
		"invalid request",
	DETAIL_NONE, NULL},
	{STORE_LEASE_EXISTS, ERRCODE_DUPLICATE_OBJECT,
		"lease_exists",
		"lease already exists",
	DETAIL_NONE, NULL},
	{STORE_LEASE_TTL_TOO_LARGE, ERRCODE_INVALID_PARAMETER_VALUE,
		"lease_ttl_too_large",
		"time to live of a lease is too large",
	DETAIL_TTL_LIMIT, NULL},
	{STORE_PERMISSION_DENIED, ERRCODE_INSUFFICIENT_PRIVILEGE,
		"permission_denied",
		"permission denied by the store's users and roles",
		DETAIL_NONE,
	"See quorum.users and quorum.roles, or ask one who has the role root."},
	{STORE_USER_EMPTY, ERRCODE_INSUFFICIENT_PRIVILEGE,
		"no_user",
		"permission denied: role is no user of the store",
		DETAIL_NONE,
	"Authentication is enabled; a user of the store is made with \"pg_quorum role\" or quorum.user_add(), and quorum.user_map() lets a role act as one."},
	{STORE_AUTH_OLD_REVISION, ERRCODE_INSUFFICIENT_PRIVILEGE,
		"auth_old_revision",
		"users or roles have changed since authentication",
	DETAIL_NONE, NULL},
	{STORE_AUTH_NOT_ENABLED, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"auth_not_enabled",
		"authentication is not enabled",
	DETAIL_NONE, NULL},
	{STORE_ROOT_USER_NOT_FOUND, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"root_user_not_found",
		"user \"root\" does not exist",
		DETAIL_NONE,
	"Create it with quorum.user_add('root', password) and grant it the role root."},
	{STORE_ROOT_ROLE_NOT_GRANTED, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"root_role_not_granted",
		"user \"root\" does not have the role root",
		DETAIL_NONE,
	"Grant it with quorum.user_grant_role('root', 'root')."},
	{STORE_USER_EXISTS, ERRCODE_DUPLICATE_OBJECT,
		"user_exists",
		"user already exists",
	DETAIL_NONE, NULL},
	{STORE_USER_NOT_FOUND, ERRCODE_UNDEFINED_OBJECT,
		"user_not_found",
		"user does not exist",
	DETAIL_NONE, NULL},
	{STORE_ROLE_EXISTS, ERRCODE_DUPLICATE_OBJECT,
		"role_exists",
		"role already exists",
	DETAIL_NONE, NULL},
	{STORE_ROLE_NOT_FOUND, ERRCODE_UNDEFINED_OBJECT,
		"role_not_found",
		"role does not exist",
	DETAIL_NONE, NULL},
	{STORE_ROLE_NOT_GRANTED, ERRCODE_UNDEFINED_OBJECT,
		"role_not_granted",
		"role is not granted to the user",
	DETAIL_NONE, NULL},
	{STORE_PERMISSION_NOT_GRANTED, ERRCODE_UNDEFINED_OBJECT,
		"permission_not_granted",
		"permission is not granted to the role",
		DETAIL_NONE,
	"A permission is revoked by exactly the key and range_end it was granted for."},
	{STORE_INVALID_AUTH_MANAGEMENT, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"invalid_auth_management",
		"root must keep its rights while authentication is enabled",
	DETAIL_NONE, NULL},
	{STORE_FOLLOWS_LOGIN, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"follows_login",
		"this user or role of the store belongs to an application",
		DETAIL_NONE,
	"Use \"pg_quorum role\" with --new-password, --prefix, --privileges or --drop."},
	{STORE_ROLE_EMPTY, ERRCODE_INVALID_PARAMETER_VALUE,
		"empty_role",
		"name of a role must not be empty",
	DETAIL_NONE, NULL},
	{STORE_PERMISSION_NOT_GIVEN, ERRCODE_INVALID_PARAMETER_VALUE,
		"permission_not_given",
		"no permission is given",
	DETAIL_NONE, NULL},
	{STORE_AUTH_FAILED, ERRCODE_INVALID_PASSWORD,
		"auth_failed",
		"authentication failed",
	DETAIL_NONE, NULL},
	{STORE_INVALID_AUTH_TOKEN, ERRCODE_INVALID_PASSWORD,
		"invalid_auth_token",
		"invalid authentication token",
	DETAIL_NONE, NULL},
	{STORE_MEMBER_NOT_FOUND, ERRCODE_UNDEFINED_OBJECT,
		"member_not_found",
		"member does not exist",
		DETAIL_NONE,
	"See quorum.members."},
	{STORE_MEMBER_EXISTS, ERRCODE_DUPLICATE_OBJECT,
		"member_exists",
		"member already exists",
	DETAIL_NONE, NULL},
	{STORE_PEER_URL_EXISTS, ERRCODE_DUPLICATE_OBJECT,
		"address_in_use",
		"another member has this conninfo",
	DETAIL_NONE, NULL},
	{STORE_NOT_ENOUGH_STARTED, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"not_enough_started",
		"the change would leave the cluster without a running quorum",
		DETAIL_NONE,
	"Start the members that are not running, or remove them first."},
	{STORE_UNHEALTHY, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"unhealthy",
		"too few members have been connected for long enough",
		DETAIL_NONE,
	"Wait until quorum.members shows more of them connected, or remove those that are gone."},
	{STORE_LEARNER_NOT_READY, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"learner_not_ready",
		"learner has not caught up with the leader",
	DETAIL_NONE, NULL},
	{STORE_NOT_A_LEARNER, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"not_a_learner",
		"only a learner can be promoted",
	DETAIL_NONE, NULL},
	{STORE_TOO_MANY_LEARNERS, ERRCODE_CONFIGURATION_LIMIT_EXCEEDED,
		"too_many_learners",
		"too many learners",
	DETAIL_NONE, NULL},
	{STORE_NOT_LEADER, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"not_leader",
		"member does not lead",
	DETAIL_NONE, NULL},
	{STORE_BAD_TRANSFEREE, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"bad_transferee",
		"leadership can only be handed to another voter",
	DETAIL_NONE, NULL},
	{STORE_TOO_MANY_MEMBERS, ERRCODE_CONFIGURATION_LIMIT_EXCEEDED,
		"too_many_members",
		"cluster has as many members as it can have",
		DETAIL_NONE,
	"Remove a member first."},
	{STORE_NO_CONNINFO, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"no_conninfo",
		"a present member has no conninfo by which a new one could reach it",
		DETAIL_NONE,
	"Give it one with quorum.member_update(name, conninfo)."},
	{STORE_NOT_A_NUMBER, ERRCODE_INVALID_TEXT_REPRESENTATION,
		"not_a_number",
		"value of the key is not a whole number",
	DETAIL_NONE, NULL},
	{STORE_NUMBER_OUT_OF_RANGE, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		"number_out_of_range",
		"number is out of range",
	DETAIL_NONE, NULL},
	{STORE_IMPORT_NOT_EMPTY, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"import_not_empty",
		"the store is not empty",
		DETAIL_NONE,
	"Pass replace => true to put the keys of the copy in place of the present ones."},
	{STORE_IMPORT_REVISION, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"import_revision",
		"the store has gone beyond revisions of the copy",
		DETAIL_REVISIONS,
	"Pass revision => 'bump', or a greater revision, to import them as later ones."},
	{STORE_IMPORT_OVERTAKEN, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"import_overtaken",
		"another import has begun, or this one was discarded",
	DETAIL_NONE, NULL},
	{STORE_IMPORT_DAMAGED, ERRCODE_INVALID_BINARY_REPRESENTATION,
		"import_damaged",
		"copy is damaged",
	DETAIL_NONE, NULL},
	{STORE_NOT_LOADED, ERRCODE_CANNOT_CONNECT_NOW,
		"not_loaded",
		"the contents of the store are not loaded yet",
		DETAIL_NONE,
	"quorum.status shows what the cluster is waiting for."},
	{STORE_AWAITS_SECOND, ERRCODE_CANNOT_CONNECT_NOW,
		"awaits_second",
		"the cluster serves no client until a second member has joined",
		DETAIL_NONE,
	"quorum.diagnose() shows what to do."},
	{STORE_GUARD_FAILED, ERRCODE_T_R_SERIALIZATION_FAILURE,
		"keys_changed",
		"could not serialize access, because keys that were read have changed",
		DETAIL_NONE,
	"Run the transaction again."},
	{STORE_STAGE_BUSY, ERRCODE_OBJECT_IN_USE,
		"revert_in_progress",
		"another large revert is in progress",
		DETAIL_NONE,
	"Repeat the call when that one has ended."},
	{STORE_REPLACED, ERRCODE_T_R_SERIALIZATION_FAILURE,
		"store_replaced",
		"store was replaced while it was read",
		DETAIL_NONE,
	"Read again."},
	{STORE_RESULT_TOO_LARGE, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		"result_too_large",
		"result is too large",
		DETAIL_RESULT_LIMIT,
	"Read less at a time, or use quorum.range(), which has no such limit."},
	{STORE_DONE_RESULT_TOO_LARGE, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN,
		"done_result_too_large",
		"request was carried out, but its result is too large",
		DETAIL_DONE,
	"Do not repeat the request.  Keys as they were before it can be read at an earlier revision."},
	{STORE_TXN_TOO_LONG, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		"txn_too_long",
		"the conditions of a transaction concern too many keys",
		DETAIL_CONDITION_LIMITS,
	"Combine conditions on the same range, or use smaller ranges."},
};

static const ErrorText *
find_error_text(StoreError error)
{
	int			i;

	for (i = 0; i < (int) lengthof(error_texts); i++)
	{
		if (error_texts[i].error == error)
			return &error_texts[i];
	}
	return NULL;
}

static int
report_detail(DetailKind kind, int64 revision, int64 compacted_revision)
{
	switch (kind)
	{
		case DETAIL_NONE:
			break;
		case DETAIL_KEY_LIMIT:
			return errdetail("The limit is %d bytes.", STORE_MAX_KEY_BYTES);
		case DETAIL_REQUEST_LIMIT:
			return errdetail("The limit is %d bytes.",
							 setting_max_request_bytes);
		case DETAIL_OPS_LIMIT:
			return errdetail("The limit is %d operations.",
							 setting_max_txn_ops);
		case DETAIL_CONDITION_LIMITS:
			return errdetail("The limits are %d keys and %lld bytes.",
							 STORE_MAX_TXN_KEYS,
							 (long long) STORE_MAX_TXN_BYTES);
		case DETAIL_TTL_LIMIT:
			return errdetail("The limit is %lld seconds.",
							 (long long) STORE_MAX_LEASE_TTL);
		case DETAIL_REVISIONS:
			return errdetail("The compacted revision is %lld, the current revision is %lld.",
							 (long long) compacted_revision,
							 (long long) revision);
		case DETAIL_RESULT_LIMIT:
			return errdetail("The limit is %zu bytes.", STORE_MAX_RESULT_BYTES);
		case DETAIL_DONE:
			return errdetail("The revision after the request is %lld.  The limit for results is %zu bytes.",
							 (long long) revision, STORE_MAX_RESULT_BYTES);
	}
	return 0;
}

/*
 * sql_raise() -- see sql.h.
 *
 * An error code without an entry can only come from a member that runs a later
 * version.  Then the message has only the number of the code.
 */
void
sql_raise(StoreError error, int64 revision, int64 compacted_revision)
{
	const ErrorText *text = find_error_text(error);

	if (text == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("request was refused with error %d", (int) error)));
	ereport(ERROR,
			(errcode(text->sqlstate),
			 errreason(text->reason),
			 errmsg_internal("%s", text->message),
			 report_detail(text->detail, revision, compacted_revision),
			 text->hint != NULL ? errhint("%s", text->hint) : 0));
}

void
sql_raise_because(StoreError error, const char *cause)
{
	const ErrorText *text = find_error_text(error);

	if (text != NULL && cause[0] != '\0')
		ereport(ERROR,
				(errcode(text->sqlstate),
				 errreason(text->reason),
				 errmsg_internal("%s", text->message),
				 errdetail_internal("%s", cause),
				 text->hint != NULL ? errhint("%s", text->hint) : 0));
	sql_raise(error, 0, 0);
}
