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

#include "access/htup_details.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/namespace.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/catcache.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "address/address.h"
#include "address/conninfo.h"
#include "json/pbjson.h"
#include "member/network/reserve.h"
#include "member/shmem/status.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/locks/leased.h"
#include "sql/poll/keyspace.h"
#include "sql/poll/round.h"
#include "sql/poll/traffic.h"
#include "sql/request_limits.h"
#include "store/command.h"
#include "store/read/meta.h"
#include "transaction/local_commit.h"
#include "util/pbmem.h"
#include "util/reason.h"

#define MAX_ITEMS				20000
#define MAX_REQUEST_MB			64

#define CALL_TXN				QUORUM__POLL_REQUEST__CALL_TXN
#define CALL_ONCE				QUORUM__POLL_REQUEST__CALL_ONCE

static void
refuse_large_request(void)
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
		refuse_large_request();
	json = bytes_of_datum(argument);
	packed = pbjson_pack_text(type, (char *) json.data, json.len, PBJSON_WIRE);
	if (pb_count(type, packed, &quorum__poll_item__descriptor) > MAX_ITEMS)
		refuse_large_request();
	request = sql_unpack_request(type, packed);
	if (request->n_items > 0 &&
		request->call_case != QUORUM__POLL_REQUEST__CALL__NOT_SET)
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

/* May the role execute any form of this function? */
static bool
may_execute(const char *function)
{
	Oid			schema = get_namespace_oid("quorum", false);
	CatCList   *forms = SearchSysCacheList1(PROCNAMEARGSNSP,
											CStringGetDatum(function));
	bool		may = false;

	for (int i = 0; i < forms->n_members && !may; i++)
	{
		Form_pg_proc form = (Form_pg_proc) GETSTRUCT(&forms->members[i]->tuple);

		may = form->pronamespace == schema &&
			pgq_may_execute(form->oid, GetUserId());
	}
	ReleaseSysCacheList(forms);
	return may;
}

static void
require_function(const char *function, bool writes)
{
	if (!may_execute(function))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, function);
	/* a standby can be a proxy, and otherwise refuses the whole poll */
	if (writes && XactReadOnly && !RecoveryInProgress())
		PreventCommandIfReadOnly(psprintf("quorum.%s()", function));
}

/* Could confirm() write this item: "topic/subscriber" with a revision? */
static bool
is_confirmation(const Quorum__PollItem *item)
{
	if (item->key.len < 3 ||
		memchr(item->key.data + 1, '/', item->key.len - 2) == NULL ||
		item->value.len == 0 || item->value.len >= MAXINT8LEN)
		return false;
	for (size_t i = 0; i < item->value.len; i++)
	{
		if (!isdigit(item->value.data[i]))
			return false;
	}
	return true;
}

static const char *
function_of_key(const Quorum__PollItem *item)
{
	if (item->leave)
		return "delete";
	return is_confirmation(item) && may_execute("confirm") ? "confirm" : "put";
}

static void
permit_item(Poll *poll, PollItem *item)
{
	switch (item->asked->kind_case)
	{
		case ITEM_LOCK:
			require_function(item->asked->leave ? "release" : "acquire", true);
			break;
		case ITEM_KEY:
			require_function(function_of_key(item->asked), true);
			break;
		case ITEM_WATCH:
			require_function(item->asked->watch->latest ? "range" : "changes",
							 false);
			break;
		case ITEM_LEADER:
			require_function("leader", false);
			break;
		case ITEM_ERROR:
			item->answer.error = item->asked->error;
			item->answered = true;
			break;
		default:
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("item must have one of lock, key, watch and leader")));
	}
}

/* Is it a txn that writes, or a once? */
static bool
is_writing_call(const Quorum__PollRequest *request)
{
	return request->call_case == CALL_ONCE ||
		(request->call_case == CALL_TXN &&
		 !store_txn_is_read_only(request->txn));
}

static void
begin_poll(Poll *poll, Quorum__PollRequest *request)
{
	List	   *items = NIL;

	if (is_writing_call(request))
		require_function(request->call_case == CALL_TXN ? "txn" : "once", true);
	else if (request->call_case == CALL_TXN)
		require_function("range", false);
	poll->request = request;
	poll->nitems = (int) request->n_items;
	poll->items = palloc0(poll->nitems * sizeof(PollItem));
	for (int i = 0; i < poll->nitems; i++)
	{
		poll->items[i].asked = request->items[i];
		quorum__poll_answer__init(&poll->items[i].answer);
		items = lappend(items, &poll->items[i]);
	}
	poll_each(poll, items, permit_item);
}

/* ---------- on a proxy ---------- */

static Datum
pass_on(FunctionCallInfo fcinfo, Poll *poll)
{
	Datum		argument = PG_GETARG_DATUM(0);
	volatile bool watches = false;
	volatile Datum result;

	for (int i = 0; i < poll->nitems; i++)
	{
		PollItem   *item = &poll->items[i];

		if (item->answered)
		{
			item->asked->kind_case = ITEM_ERROR;
			item->asked->error = item->answer.error;
		}
		watches |= item->asked->kind_case == ITEM_WATCH;
	}
	poll->request->pid = 0;
	fcinfo->args[0].value = json_datum(&poll->request->base);
	PG_TRY();
	{
		/* like a read, items can be sent again to another member */
		result = proxy_call(fcinfo, !is_writing_call(poll->request));
	}
	PG_FINALLY();
	{
		fcinfo->args[0].value = argument;
	}
	PG_END_TRY();
	if (watches)
		local_commit_await();
	return result;
}

/* ---------- on a member ---------- */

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
		const Quorum__Member *member = lfirst(lc);
		List	   *addresses = conninfo_split(member->conninfo);
		Quorum__PollMember *told = palloc(sizeof(*told));
		Address		address;

		if (member->awaited || addresses == NIL ||
			!address_read(linitial(addresses), &address) ||
			(address.host == NULL && address.hostaddr == NULL))
			continue;
		quorum__poll_member__init(told);
		told->name = bytes_of_string(member->name);
		told->self = member->id == status->member_id;
		told->host = bytes_of_string(address.host != NULL ? address.host :
									 address.hostaddr);
		told->port = address.port != NULL ?
			(uint32) strtoul(address.port, NULL, 10) : DEF_PGPORT;
		response->members[response->n_members++] = told;
	}
}

/* The last eighth of the connections is for clients that come and go */
static bool
may_stay(void)
{
	static bool stays = false;

	stays = stays || reserve_clients() <= reserve_room() * 7 / 8;
	return stays;
}

static void
serve_items(Poll *poll, Quorum__PollResponse *response)
{
	response->revision = round_serve(poll);
	response->items = palloc(poll->nitems * sizeof(void *));
	for (int i = 0; i < poll->nitems; i++)
	{
		PollItem   *item = &poll->items[i];

		item->answer.id = item->asked->id;
		if (item->answered)
			response->items[response->n_items++] = &item->answer;
	}
	if (poll->direct && !response->hang_up && response->revision != 0)
		response->subscribed = wake_subscribe(&poll->awaited);
	response->wait_ms = traffic_wait(poll, response);
}

static Datum
serve(Poll *poll)
{
	Quorum__PollResponse response = QUORUM__POLL_RESPONSE__INIT;
	Quorum__PollRequest *request = poll->request;
	MemberStatus status;

	sql_require_member();
	member_get_status(&status);
	keyspace_require(request, status.cluster_uid);
	poll->cluster_version = status.cluster_version;
	/* a pooler tells its clients a pid of its own invention */
	poll->direct = request->pid == MyProcPid;
	response.hang_up = poll->direct && !may_stay();
	if (request->call_case == CALL_TXN)
	{
		Quorum__Result *result = sql_run_txn(request->txn);

		response.txn = result->txn;
		response.revision = result->revision;
	}
	else if (request->call_case == CALL_ONCE)
	{
		sql_require_writable("once");
		response.first =
			leased_once(prefix_add(prefix_current(), request->once->key),
						request->once->optional_ttl_case ?
						kept_ttl(request->once->ttl_ms) : LEASED_ONCE_TTL,
						kept_name(request->once->holder, "holder"));
	}
	else
		serve_items(poll, &response);
	if (request->members && poll->direct && may_execute("get_members") &&
		(response.revision != 0 || request->call_case == CALL_ONCE))
		list_members(&response, &status);
	if (request->checks_prefix || response.members != NULL)
		response.cluster = keyspace_id(request, status.cluster_uid);
	session_after_call();
	return json_datum(&response.base);
}

/* poll(request text) returns text */
PG_FUNCTION_INFO_V1(quorum_poll);
Datum
quorum_poll(PG_FUNCTION_ARGS)
{
	Poll		poll = {0};
	int			nest = 0;
	Datum		result;

	sql_require_argument(fcinfo, 0, "request");
	begin_poll(&poll, parse_request(PG_GETARG_DATUM(0)));
	if (setting_commit_mode != COMMIT_IMMEDIATE)
	{
		nest = NewGUCNestLevel();
		(void) set_config_option("pg_quorum.commit_mode", "immediate",
								 PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE,
								 true, 0, false);
	}
	result = proxy_is_on() ? pass_on(fcinfo, &poll) : serve(&poll);
	if (nest > 0)
		AtEOXact_GUC(true, nest);
	return result;
}
