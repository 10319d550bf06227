/*-------------------------------------------------------------------------
 *
 * history.c
 *	  What the console shows of the history: changes with their times and authors.
 *
 * Like all reads of the console these are serializable, so they work without a
 * quorum.  Revisions and times are strings, as in etcd's JSON.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/history.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/timestamp.h"

#include "diagnosis.pb-c.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/services/services.h"
#include "json/base64.h"
#include "store/provenance/reader.h"
#include "store/read/key_history.h"
#include "store/read/meta.h"

#define MAX_CHANGES				100

/* The start of 1970 as a TimestampTz */
#define UNIX_EPOCH				((UNIX_EPOCH_JDATE - POSTGRES_EPOCH_JDATE) * USECS_PER_DAY)

static void
reply(Call *call, const StringInfoData *json)
{
	Quorum__Document document = QUORUM__DOCUMENT__INIT;

	document.json = json->data;
	call_reply(call, &document.base);
}

/* The author can have any bytes, so it is in base64 like a key */
static void
append_provenance(StringInfo json, const Provenance *found)
{
	appendStringInfo(json, ",\"time\":\"" INT64_FORMAT "\",\"author\":\"",
					 found->time - UNIX_EPOCH);
	base64_append(json, found->author.data, found->author.len);
	appendStringInfoChar(json, '"');
}

/* A change before the compacted revision is only known by the value that it has left */
static void
append_changes(StringInfo json, const KeyHistory *history)
{
	ProvenanceReader *reader = provenance_begin(store_read_meta(call_store()));

	for (int i = 0; i < history->nchanges; i++)
	{
		const KeyChange *change = &history->changes[i];
		const Provenance *found =
			provenance_find(reader, call_store(), change->revision,
							change->revision < history->compacted_revision ?
							PROVENANCE_OF_VALUE : PROVENANCE_OF_CHANGE);

		appendStringInfo(json, "%s{\"revision\":\"" INT64_FORMAT "\",\"version\":\"" INT64_FORMAT "\"",
						 i > 0 ? "," : "", change->revision, change->version);
		if (found != NULL)
			append_provenance(json, found);
		appendStringInfoChar(json, '}');
	}
}

static void
changes_message(Call *call, const ProtobufCMessage *message)
{
	const Quorum__ChangesRequest *request = (const Quorum__ChangesRequest *) message;
	int			limit = request->limit > 0 ? (int) Min(request->limit, MAX_CHANGES) : MAX_CHANGES;
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);
	KeyHistory	history;
	StringInfoData json;

	if (error == STORE_OK)
		error = store_key_history(call_store(), &caller, request->key, request->revision,
								  limit, &history);
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	initStringInfo(&json);
	appendStringInfoString(&json, "{\"changes\":[");
	append_changes(&json, &history);
	appendStringInfo(&json, "],\"more\":%s,\"compacted\":%s}",
					 history.has_more ? "true" : "false", history.is_cut ? "true" : "false");
	reply(call, &json);
}

/* Without a revision, the answer has the earliest time that can be read, or the wrong one */
static void
revision_at_message(Call *call, const ProtobufCMessage *message)
{
	int64		time = ((const Quorum__RevisionAtRequest *) message)->time;
	StoreError	error = caller_require_user(call);
	StringInfoData json;
	RevisionAt	found;

	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	found = provenance_revision_at(provenance_begin(store_read_meta(call_store())),
								   call_store(), Max(time, 0) + UNIX_EPOCH);
	initStringInfo(&json);
	if (found.revision != 0 && !found.is_doubtful)
		appendStringInfo(&json, "{\"revision\":\"" INT64_FORMAT "\"}", found.revision);
	else if (found.next_time == DT_NOEND)
		appendStringInfoString(&json, "{}");
	else
		appendStringInfo(&json, "{\"%s\":\"" INT64_FORMAT "\"}",
						 found.revision == 0 ? "earliest" : "future", found.next_time - UNIX_EPOCH);
	reply(call, &json);
}

const Method history_methods[] = {
	{
		.path = "/quorum.History/Changes",
		.json_paths = {"/pg_quorum/changes"},
		.request = &quorum__changes_request__descriptor,
		.response = &quorum__document__descriptor,
		.message = changes_message
	},
	{
		.path = "/quorum.History/RevisionAt",
		.json_paths = {"/pg_quorum/revision_at"},
		.request = &quorum__revision_at_request__descriptor,
		.response = &quorum__document__descriptor,
		.message = revision_at_message
	},
	{.path = NULL}
};
