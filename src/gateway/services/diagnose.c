/*-------------------------------------------------------------------------
 *
 * diagnose.c
 *	  What the console needs besides etcd's API: diagnosis, logins and logout.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/diagnose.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "utils/json.h"

#include "diagnosis.pb-c.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/services/services.h"
#include "health/health.h"
#include "member/logins/logins.h"
#include "settings/settings.h"
#include "store/policy.h"

static void
reply_json(Call *call, char *json)
{
	Quorum__Document document = QUORUM__DOCUMENT__INIT;

	document.json = json;
	call_reply(call, &document.base);
}

/*
 * Each user may know what Status, MemberList and the metrics show.  Findings
 * about the server's settings and files are for administrators.  Without the
 * store nobody can be checked, and as with Status, only the state of this
 * member is shown.
 */
static void
diagnose_message(Call *call, const ProtobufCMessage *message)
{
	Relation	store = call_store();
	StoreError	error = store != NULL ? caller_require_user(call) : STORE_OK;
	StoreCaller caller = {.user = ""};
	bool		is_admin;
	char	   *json;

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	is_admin = store != NULL && caller_require_admin(call) == STORE_OK;
	if (store != NULL)
		(void) caller_of_call(call, &caller);
	json = health_diagnose(store, is_admin, is_admin ? NULL : caller.user);
	reply_json(call, pg_server_to_any(json, (int) strlen(json), PG_UTF8));
}

/* The rows of quorum.logins(), for a user of the console who is root */
static void
logins_message(Call *call, const ProtobufCMessage *message)
{
	StoreError	error = setting_console == CONSOLE_OFF ?
		STORE_PERMISSION_DENIED : caller_require_admin(call);
	StringInfoData rows;
	ListCell   *cell;

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	initStringInfo(&rows);
	foreach(cell, policy_read_logins(call_store()))
	{
		const Quorum__Login *login = lfirst(cell);

		if (login->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED)
			continue;
		appendStringInfo(&rows, "%s{\"name\":", rows.len > 0 ? "," : "");
		escape_json(&rows, login->name);
		appendStringInfo(&rows, ",\"privileges\":\"%s\",\"method\":\"%s\"}",
						 logins_privileges_name(login->privileges),
						 login->verifier[0] ? "password" : "certificate");
	}
	reply_json(call, psprintf("{\"logins\":[%s]}", rows.data));
}

static void
logout_message(Call *call, const ProtobufCMessage *message)
{
	reply_json(call, psprintf("{\"ended\":%s}",
							  caller_end_token(call) ? "true" : "false"));
}

const Method diagnose_methods[] = {
	{
		.path = "/quorum.Health/Diagnose",
		.json_paths = {"/pg_quorum/diagnose"},
		.request = &quorum__diagnose_request__descriptor,
		.response = &quorum__document__descriptor,
		.message = diagnose_message,
		.without_store = true
	},
	{
		.path = "/quorum.Health/Logins",
		.json_paths = {"/pg_quorum/logins"},
		.request = &quorum__logins_request__descriptor,
		.response = &quorum__document__descriptor,
		.message = logins_message
	},
	{
		.path = "/quorum.Health/Logout",
		.json_paths = {"/pg_quorum/logout"},
		.request = &quorum__logout_request__descriptor,
		.response = &quorum__document__descriptor,
		.message = logout_message
	},
	{.path = NULL}
};
