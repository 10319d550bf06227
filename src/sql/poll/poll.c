/*-------------------------------------------------------------------------
 *
 * poll.c
 *	  SQL function poll(): all that a client waits for, in one short statement.
 *
 * A role may do by a poll only what it may do by the other functions.  A proxy
 * checks that itself, since the member sees only the proxy's login.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/poll.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "address/address.h"
#include "address/conninfo.h"
#include "declarations/privilege.h"
#include "json/pbjson.h"
#include "member/process/sent_write.h"
#include "member/shmem/status.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/commit/pending.h"
#include "sql/locks/once.h"
#include "sql/poll/interval.h"
#include "sql/poll/keyspace.h"
#include "sql/poll/serve.h"
#include "sql/poll/sessions.h"
#include "sql/poll/withhold.h"
#include "sql/poll/write.h"
#include "sql/request_limits.h"
#include "store/command.h"
#include "store/read/meta.h"
#include "util/pbmem.h"
#include "util/read_only.h"
#include "util/reason.h"

#define MAX_ITEMS				20000
#define MAX_REQUEST_MB			64

#define CALL_NONE				QUORUM__POLL_REQUEST__CALL__NOT_SET
#define CALL_TXN				QUORUM__POLL_REQUEST__CALL_TXN
#define CALL_ONCE				QUORUM__POLL_REQUEST__CALL_ONCE
#define CALL_WRITE				QUORUM__POLL_REQUEST__CALL_WRITE

static void
report_large_request(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			 errmsg("request is too large"),
			 errdetail("The limits are %d items and %d MB.",
					   MAX_ITEMS, MAX_REQUEST_MB)));
}

static Quorum__PollRequest *
parse_request(Datum argument)
{
	const ProtobufCMessageDescriptor *type = &quorum__poll_request__descriptor;
	Quorum__PollRequest *request;
	ProtobufCBinaryData json;
	ProtobufCBinaryData packed;

	if (sql_datum_length(argument) > (Size) MAX_REQUEST_MB * 1024 * 1024)
		report_large_request();
	json = bytes_of_datum(argument);
	packed = pbjson_pack_text(type, (char *) json.data, json.len, PBJSON_WIRE);
	if (pb_count(type, packed, &quorum__poll_item__descriptor) > MAX_ITEMS)
		report_large_request();
	request = sql_unpack_request(type, packed);
	if (request->n_items > 0 && request->call_case == CALL_WRITE)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("items cannot be given together with write")));
	if (request->n_items > 0 && request->call_case != CALL_NONE)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("items cannot be given together with txn or once")));
	return request;
}

static Datum
json_datum(const ProtobufCMessage *message)
{
	StringInfoData json;

	initStringInfo(&json);
	pbjson_append(&json, message, PBJSON_WIRE);
	return bytes_datum(json.data, json.len);
}

/* ---------- privileges ---------- */

/* ERROR 42501 without EXECUTE; 25006 for a write in a read-only transaction */
static void
require_function(const char *function, bool writes)
{
	if (!function_is_granted(function, GetUserId()))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, function);
	if (writes && XactReadOnly)
		refuse_if_read_only(psprintf("quorum.%s()", function));
}

/* Is the item one of confirm(): "topic/subscriber" with a revision, or leaving? */
static bool
is_confirmation(const Quorum__PollItem *item)
{
	/* the slash is neither the first byte nor the last */
	if (item->key.len < 3 ||
		memchr(item->key.data + 1, '/', item->key.len - 2) == NULL)
		return false;
	if (item->leave)
		return true;
	if (item->value.len == 0 || item->value.len >= MAXINT8LEN)
		return false;
	for (size_t i = 0; i < item->value.len; i++)
	{
		if (!isdigit(item->value.data[i]))
			return false;
	}
	return true;
}

static void
check_key_privileges(const Quorum__PollItem *item)
{
	if (item->leave)
		require_function("delete", true);
	if (is_confirmation(item) && function_is_granted("confirm", GetUserId()))
		require_function("confirm", true);
	else
	{
		require_function("put", true);
		/* with put alone, a role could make any key expire */
		if (!function_is_granted("lease_grant", GetUserId()))
			require_function("delete", true);
	}
}

/*
 * PollItemStep: require EXECUTE on the functions that do the same.  An item that
 * leaves also needs those to enter, because a missing key is put and deleted.
 */
static void
check_item_privilege(Poll *poll, PollItem *item)
{
	switch (item->request->kind_case)
	{
		case ITEM_LOCK:
			if (item->request->leave)
				require_function("release", true);
			require_function("acquire", true);
			break;
		case ITEM_KEY:
			check_key_privileges(item->request);
			break;
		case ITEM_WATCH:
			require_function(item->request->watch->latest ? "range" : "changes",
							 false);
			break;
		case ITEM_LEADER:
			require_function("leader", false);
			break;
		case ITEM_ERROR:
			/* a proxy has put this in place of an item that it refuses */
			item->answer.error = item->request->error;
			item->answered = true;
			break;
		default:
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("item must have one of lock, key, watch and leader")));
	}
}

/* Is the request a once, a write, or a txn that writes? */
static bool
is_writing_call(const Quorum__PollRequest *request)
{
	if (request->call_case == CALL_TXN)
		return !store_txn_is_read_only(request->txn);
	return request->call_case == CALL_ONCE || request->call_case == CALL_WRITE;
}

/* Require EXECUTE on the functions that do the same as the request's call. */
static void
check_call_privileges(const Quorum__PollRequest *request)
{
	if (request->call_case == CALL_ONCE)
		require_function("once", true);
	else if (is_writing_call(request))
		require_function("txn", true);
	else if (request->call_case == CALL_TXN)
		require_function("range", false);

	if (request->call_case != CALL_WRITE)
		return;
	if (request->write->optional_lock_case)
		require_function("assert_token", false);
	if (request->write->optional_ttl_case)
		require_function("lease_grant", true);
}

/* Set up a zeroed Poll.  Items that the role may not use get their error. */
static void
init_poll(Poll *poll, Quorum__PollRequest *request)
{
	List	   *items = NIL;

	check_call_privileges(request);
	poll->request = request;
	poll->nitems = (int) request->n_items;
	poll->items = palloc0(poll->nitems * sizeof(PollItem));
	for (int i = 0; i < poll->nitems; i++)
	{
		poll->items[i].request = request->items[i];
		quorum__poll_answer__init(&poll->items[i].answer);
		items = lappend(items, &poll->items[i]);
	}
	poll_for_each(poll, items, check_item_privilege);
}

/* ---------- on a proxy ---------- */

static Quorum__PollResponse *
parse_response(Datum text)
{
	const ProtobufCMessageDescriptor *type = &quorum__poll_response__descriptor;
	ProtobufCBinaryData json = bytes_of_datum(text);
	ProtobufCBinaryData packed = pbjson_pack_text(type, (char *) json.data,
												  json.len, PBJSON_WIRE);
	ProtobufCMessage *response = pb_unpack(type, packed.data, packed.len);

	if (response == NULL)
		elog(ERROR, "response of the member to a poll is malformed");
	return (Quorum__PollResponse *) response;
}

/* ProxyIsServed: arg points to where the parsed response goes */
static bool
has_revision(Datum result, void *arg)
{
	Quorum__PollResponse **response = arg;

	*response = parse_response(result);
	return (*response)->revision != 0;
}

/* Pass on the request in the function's argument, and return the result. */
static Datum
call_member(FunctionCallInfo fcinfo, const Quorum__PollRequest *request)
{
	ClockTime	began = clock_now();
	Quorum__PollResponse *response;
	Datum		result;

	if (request->call_case != CALL_NONE)
		return proxy_call(fcinfo, !is_writing_call(request));

	/* like a read, items can be sent again to another member */
	result = proxy_call_urgently(fcinfo, has_revision, &response);
	if (poll_withhold_events(request, response, began))
		return json_datum(&response->base);
	return result;
}

/* Have a member serve the poll, without the items that have failed here. */
static Datum
forward_to_member(FunctionCallInfo fcinfo, Poll *poll)
{
	Quorum__PollRequest *request = poll->request;
	Datum		argument = PG_GETARG_DATUM(0);
	volatile Datum result;

	for (int i = 0; i < poll->nitems; i++)
	{
		PollItem   *item = &poll->items[i];

		if (item->answered)
		{
			item->request->kind_case = ITEM_ERROR;
			item->request->error = item->answer.error;
		}
	}

	/* notifications would go to the proxy's connection, not to the client */
	request->pid = 0;
	fcinfo->args[0].value = json_datum(&request->base);
	PG_TRY();
	{
		result = call_member(fcinfo, request);
	}
	PG_FINALLY();
	{
		fcinfo->args[0].value = argument;
	}
	PG_END_TRY();
	return result;
}

/* ---------- on a member ---------- */

/* A member's entry in the response; NULL if clients cannot connect to it */
static Quorum__PollMember *
describe_member(const Quorum__Member *member, const MemberStatus *status)
{
	List	   *addresses = conninfo_split(member->conninfo);
	Quorum__PollMember *entry;
	Address		address;
	const char *host;

	if (member->awaited || addresses == NIL)
		return NULL;
	if (!address_read(linitial(addresses), &address))
		return NULL;
	host = address.host != NULL ? address.host : address.hostaddr;
	if (host == NULL)
		return NULL;

	entry = palloc(sizeof(*entry));
	quorum__poll_member__init(entry);
	entry->name = bytes_of_string(member->name);
	entry->self = member->id == status->member_id;
	entry->host = bytes_of_string(host);
	entry->port = DEF_PGPORT;
	if (address.port != NULL)
		entry->port = (uint32) strtoul(address.port, NULL, 10);
	return entry;
}

static void
list_members(Quorum__PollResponse *response, const MemberStatus *status)
{
	Relation	store = sql_begin_read(true);
	List	   *members = store_read_members(store);
	ListCell   *lc;

	sql_end_read(store);
	response->members = palloc(list_length(members) * sizeof(void *));
	foreach(lc, members)
	{
		Quorum__PollMember *entry = describe_member(lfirst(lc), status);

		if (entry != NULL)
			response->members[response->n_members++] = entry;
	}
}

static void
serve_txn(Etcdserverpb__TxnRequest *txn, Quorum__PollResponse *response)
{
	Quorum__Result *result = sql_run_txn(WRITE_IMMEDIATE, txn);

	response->txn = result->txn;
	response->revision = result->revision;
}

static void
serve_once(const Quorum__PollOnce *once, Quorum__PollResponse *response)
{
	int64		ttl = ONCE_FOR_EVER;
	const char *holder;

	sql_require_writable("once");
	holder = poll_parse_name(once->holder, "holder");
	if (once->optional_ttl_case)
		ttl = poll_parse_ttl(once->ttl_ms);
	response->first = once_claim(WRITE_IMMEDIATE,
								 prefix_add(prefix_current(), once->key), ttl,
								 holder, false);
}

static void
serve_items(Poll *poll, Quorum__PollResponse *response)
{
	ClockTime	began = clock_now();

	response->revision = poll_serve_items(poll);
	response->items = palloc(poll->nitems * sizeof(void *));
	for (int i = 0; i < poll->nitems; i++)
	{
		PollItem   *item = &poll->items[i];

		item->answer.id = item->request->id;
		if (item->answered)
			response->items[response->n_items++] = &item->answer;
	}
	response->hang_up = poll_must_hang_up(poll);
	if (poll->direct && !response->hang_up && response->revision != 0)
		response->subscribed = wake_subscribe(&poll->awaited);
	response->wait_ms = poll_interval_ms(poll, response);

	/* a proxy's client reads the rows of the proxy */
	if (!proxy_is_client())
		(void) poll_withhold_events(poll->request, response, began);
}

static Datum
serve_on_member(Poll *poll)
{
	Quorum__PollResponse response = QUORUM__POLL_RESPONSE__INIT;
	Quorum__PollRequest *request = poll->request;
	MemberStatus status;
	bool		leader_answered;

	sql_require_member();
	member_get_status(&status);
	keyspace_require(request, status.cluster_uid);
	poll_recognize_session(poll);

	if (request->call_case == CALL_TXN)
		serve_txn(request->txn, &response);
	else if (request->call_case == CALL_ONCE)
		serve_once(request->once, &response);
	else if (request->call_case == CALL_WRITE)
		poll_serve_write(request->write, &response);
	else
		serve_items(poll, &response);
	if (request->call_case != CALL_NONE)
		response.hang_up = poll_must_hang_up(poll);

	/* without news from the leader, the list of members may be outdated */
	leader_answered = response.revision != 0 || request->call_case == CALL_ONCE;
	if (request->members && poll->direct && leader_answered &&
		function_is_granted("get_members", GetUserId()))
		list_members(&response, &status);
	if (request->checks_prefix || response.members != NULL)
		response.cluster = keyspace_id(request, status.cluster_uid);
	return json_datum(&response.base);
}

/* poll(request text) returns text */
COUNTED_FUNCTION(quorum_poll)
{
	Poll		poll = {0};

	sql_require_argument(fcinfo, 0, "request");
	init_poll(&poll, parse_request(PG_GETARG_DATUM(0)));
	if (poll.request->call_case != CALL_NONE &&
		sql_call_mode(fcinfo) == WRITE_LONE)
		sent_write_expect();
	if (proxy_is_on())
		return forward_to_member(fcinfo, &poll);
	return serve_on_member(&poll);
}
