/*-------------------------------------------------------------------------
 *
 * diagnose.c
 *	  The diagnosis of src/health, which is no part of etcd's API.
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

#include "diagnosis.pb-c.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/services/services.h"
#include "health/health.h"

/*
 * Each user may know what Status, MemberList and the metrics show.  Findings
 * about the server's settings and files are for administrators.  Without the
 * store nobody can be checked, and as with Status, only the state of this
 * member is shown.
 */
static void
diagnose_message(Call *call, const ProtobufCMessage *message)
{
	Quorum__Document document = QUORUM__DOCUMENT__INIT;
	Relation	store = call_store();
	StoreError	error = store != NULL ? caller_require_user(call) : STORE_OK;
	char	   *json;

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	json = health_diagnose(store, store != NULL &&
						   caller_require_admin(call) == STORE_OK);
	document.json = pg_server_to_any(json, (int) strlen(json), PG_UTF8);
	call_reply(call, &document.base);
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
	{.path = NULL}
};
