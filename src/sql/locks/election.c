/*-------------------------------------------------------------------------
 *
 * election.c
 *	  Leader elections: campaign(), proclaim() and leader().
 * A session resigns by leaving the queue, so resign() is unlock() (locks.c).
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/election.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "util/bytes.h"
#include "util/clock.h"
#include "sql/locks/queue.h"
#include "proxy/proxy.h"
#include "member/member.h"

#include "util/compat.h"
#include "util/reason.h"

/* ERROR for a session that proclaims a value but does not lead */
static void
report_not_leader(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("not_holder"),
			 errmsg("session is not the leader of the election"),
			 errhint("Call quorum.campaign() first.")));
}

/*
 * campaign(name, value, timeout)
 *
 * The key can exist, with another value, if this transaction has resigned.
 */
static Datum
campaign_form(FunctionCallInfo fcinfo, SqlForm value_form)
{
	Contender	place;
	ProtobufCBinaryData prefix;
	ProtobufCBinaryData value;
	ClockTime	deadline;

	sql_require_writable("campaign");
	prefix = queue_arg_prefix(fcinfo, 0);
	value = sql_arg_value(fcinfo, 1, value_form);
	deadline = queue_arg_deadline(fcinfo, 2);
	queue_find_place(prefix, &place);
	place.value = value;
	place.sets_value = true;
	PG_RETURN_INT64(queue_wait(fcinfo, &place, "leadership", deadline));
}

SQL_FUNCTION(quorum_campaign)
{
	return campaign_form(fcinfo, SQL_BYTES);
}

SQL_FUNCTION(quorum_campaign_any)
{
	return campaign_form(fcinfo, SQL_ANY);
}

/* CALL wait_leadership(name, value, timeout, token) */
SQL_FUNCTION(quorum_wait_leadership)
{
	return queue_call(fcinfo, quorum_campaign);
}

SQL_FUNCTION(quorum_wait_leadership_any)
{
	return queue_call(fcinfo, quorum_campaign_any);
}

/*
 * proclaim(name, value)
 *
 * Whether the session leads is decided on this member's state, which may be
 * old.  The transaction that writes the value then checks that the session's
 * key still has the same create revision.  If so, no other session can have
 * become the leader since.
 */
static Datum
proclaim_form(FunctionCallInfo fcinfo, SqlForm value_form)
{
	Contender	place;
	ProtobufCBinaryData prefix;
	ProtobufCBinaryData value;
	KeyTxn		txn;

	sql_require_writable("proclaim");
	prefix = queue_arg_prefix(fcinfo, 0);
	value = sql_arg_value(fcinfo, 1, value_form);
	if (!queue_find_own_place(prefix, &place))
		report_not_leader();
	place.token = queue_known_token(place.key);
	key_txn_put(&txn, place.key, place.token, value, place.lease);
	if (place.token == 0 || !queue_is_first(prefix, place.token) ||
		!sql_execute(&txn.command)->txn->succeeded)
		report_not_leader();
	PG_RETURN_INT64(place.token);
}

SQL_FUNCTION(quorum_proclaim)
{
	return proclaim_form(fcinfo, SQL_BYTES);
}

SQL_FUNCTION(quorum_proclaim_any)
{
	return proclaim_form(fcinfo, SQL_ANY);
}

/* leader(name): the leader's key and value, NULL without a leader */
static Datum
leader_form(FunctionCallInfo fcinfo, SqlForm form)
{
	ProtobufCBinaryData prefix = queue_arg_prefix(fcinfo, 0);
	Mvccpb__KeyValue *kv = queue_first(prefix, false);

	if (kv == NULL)
		PG_RETURN_NULL();
	queue_require_leader(prefix, kv);
	return sql_kv_datum(fcinfo, kv, form);
}

SQL_FUNCTION(quorum_leader_text)
{
	return leader_form(fcinfo, SQL_TEXT);
}

SQL_FUNCTION(quorum_leader_bytea)
{
	return leader_form(fcinfo, SQL_BYTES);
}
