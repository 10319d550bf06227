/*-------------------------------------------------------------------------
 *
 * election.c
 *	  The service Election: Campaign, Proclaim and Resign.
 *
 * Leader and Observe are in observe.c.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/locks/election.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/locks/contend.h"
#include "gateway/services/locks/observe.h"
#include "gateway/services/services.h"
#include "store/store.h"

#include "v3electionpb.pb-c.h"

#define TEXT_NO_LEADER_FIELD	"\"leader\" field must be provided"
#define TEXT_NOT_LEADER			"election: not leader"

/* ----------------------------------------------------------------
 *	Campaign
 * ----------------------------------------------------------------
 */

/* Contest.won: replies to Campaign */
static void
reply_elected(Call *call, const Contender *place, int64 revision)
{
	V3electionpb__CampaignResponse response =
		V3ELECTIONPB__CAMPAIGN_RESPONSE__INIT;
	V3electionpb__LeaderKey leader = V3ELECTIONPB__LEADER_KEY__INIT;
	Etcdserverpb__ResponseHeader header;

	header_fill(&header, revision);
	leader.name = bytes_of(place->prefix.data, place->prefix.len - 1);
	leader.key = place->key;
	leader.rev = place->token;
	leader.lease = place->lease;
	response.header = &header;
	response.leader = &leader;
	call_reply(call, &response.base);
}

static const Contest election_contest = {
	.lost = TEXT_NOT_LEADER,
	.sets_value = true,
	.won = reply_elected
};

static void
campaign_message(Call *call, const ProtobufCMessage *message)
{
	const V3electionpb__CampaignRequest *request =
		(const V3electionpb__CampaignRequest *) message;

	contend(call, &election_contest, request->name, request->lease,
			request->value);
}

/* ----------------------------------------------------------------
 *	Proclaim, Resign
 * ----------------------------------------------------------------
 */

/*
 * ReplyToResult.  Proclaim fails if the caller is not the leader; Resign
 * succeeds in any case.
 */
static void
reply_changed(Call *call, Quorum__Result *result)
{
	if (!result->txn->succeeded &&
		call->method->response == &v3electionpb__proclaim_response__descriptor)
		call_finish(call, GRPC_UNKNOWN, TEXT_NOT_LEADER);
	else
		request_reply_header(call, result->revision);
}

static void
proclaim_message(Call *call, const ProtobufCMessage *message)
{
	const V3electionpb__ProclaimRequest *request =
		(const V3electionpb__ProclaimRequest *) message;
	KeyTxn		txn;

	if (request->leader == NULL)
	{
		call_finish(call, GRPC_UNKNOWN, TEXT_NO_LEADER_FIELD);
		return;
	}
	key_txn_put(&txn, request->leader->key, request->leader->rev,
				request->value, request->leader->lease);
	if (contend_name_command(call, &txn.command))
		request_execute(call, &txn.command, reply_changed);
}

static void
resign_message(Call *call, const ProtobufCMessage *message)
{
	const V3electionpb__ResignRequest *request =
		(const V3electionpb__ResignRequest *) message;
	KeyTxn		txn;

	if (request->leader == NULL)
	{
		call_finish(call, GRPC_UNKNOWN, TEXT_NO_LEADER_FIELD);
		return;
	}
	key_txn_delete(&txn, request->leader->key, request->leader->rev);
	if (contend_name_command(call, &txn.command))
		request_execute(call, &txn.command, reply_changed);
}

const Method election_methods[] = {
	{
		.path = "/v3electionpb.Election/Campaign",
		.json_paths = {"/election/campaign"},
		.request = &v3electionpb__campaign_request__descriptor,
		.response = &v3electionpb__campaign_response__descriptor,
		.message = campaign_message,
		.ended = contend_ended,
		.waits_for_others = true,
		.hides_codes = true
	},
	{
		.path = "/v3electionpb.Election/Proclaim",
		.json_paths = {"/election/proclaim"},
		.request = &v3electionpb__proclaim_request__descriptor,
		.response = &v3electionpb__proclaim_response__descriptor,
		.message = proclaim_message,
		.ended = request_ended,
		.hides_codes = true
	},
	{
		.path = "/v3electionpb.Election/Leader",
		.json_paths = {"/election/leader"},
		.request = &v3electionpb__leader_request__descriptor,
		.response = &v3electionpb__leader_response__descriptor,
		.message = observe_message,
		.ended = observe_ended,
		.hides_codes = true
	},
	{
		.path = "/v3electionpb.Election/Observe",
		.json_paths = {"/election/observe"},
		.request = &v3electionpb__leader_request__descriptor,
		.response = &v3electionpb__leader_response__descriptor,
		.server_streams = true,
		.message = observe_message,
		.drained = observe_drained,
		.ended = observe_ended,
		.follows_store = true,
		.hides_codes = true
	},
	{
		.path = "/v3electionpb.Election/Resign",
		.json_paths = {"/election/resign"},
		.request = &v3electionpb__resign_request__descriptor,
		.response = &v3electionpb__resign_response__descriptor,
		.message = resign_message,
		.ended = request_ended,
		.hides_codes = true
	},
	{.path = NULL}
};
