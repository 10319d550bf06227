/*-------------------------------------------------------------------------
 *
 * cluster.c
 *	  The Cluster service: lists and changes the members.
 *
 * The leader makes the changes (src/member/membership/), and decides who may
 * request them, as for the SQL functions.  Only the form of the request
 * differs. etcd's requests give the address of a member as a URL, and a new
 * member has no name until it joins.  A member that was added as a voter is not
 * shown as a learner while it catches up.
 *
 * As in etcd, the response headers of this service have no revision.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/services/cluster.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "postmaster/postmaster.h"

#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/header.h"
#include "gateway/call/request.h"
#include "gateway/services/advertise.h"
#include "gateway/services/services.h"
#include "address/address.h"
#include "store/read/meta.h"

/* The state of a call that changes the membership */
typedef struct Change
{
	Request		request;
	/* the member to be removed; 0 if this is another change */
	uint64		removes;
	uint64		subject;		/* the member that was changed */
} Change;

/* ----------------------------------------------------------------
 *	Members as etcd shows them
 * ----------------------------------------------------------------
 */

/*
 * Returns the URLs of a member.  In a cluster of one member, its address may
 * not be known; then the URL is localhost with PostgreSQL's port.
 */
static List *
peer_urls(const Quorum__Member *record, uint64 self)
{
	List	   *urls = address_to_urls(record->conninfo);

	if (urls == NIL && record->id == self)
		urls = list_make1(psprintf("http://localhost:%d", PostPortNumber));
	return urls;
}

static Etcdserverpb__Member *
make_member(const Quorum__Member *record, uint64 self)
{
	Etcdserverpb__Member *member = palloc(sizeof(*member));
	List	   *urls = peer_urls(record, self);
	ListCell   *lc;

	etcdserverpb__member__init(member);
	member->id = record->id;
	member->name = record->name;
	member->peerurls = palloc(list_length(urls) * sizeof(char *));
	foreach(lc, urls)
		member->peerurls[member->n_peerurls++] = lfirst(lc);
	member->clienturls = record->client_urls;
	member->n_clienturls = record->n_client_urls;
	/* a client that takes its endpoints from the list must keep this one */
	if (record->id == self && record->n_client_urls == 0)
	{
		member->clienturls = palloc(URLS_MAX * sizeof(char *));
		member->n_clienturls = advertised_urls(record->conninfo,
											   member->clienturls);
	}
	member->islearner = record->is_learner && !record->promote;
	return member;
}

/*
 * Returns all members except "without" (0: none).  If "subject" is not NULL,
 * *subject is set to the member subject_id, if it is there.
 */
static Etcdserverpb__Member **
make_members(size_t *n, uint64 without, uint64 subject_id,
			 Etcdserverpb__Member **subject)
{
	List	   *records = store_read_members(call_store());
	Etcdserverpb__Member **members = palloc((list_length(records) + 1) *
											sizeof(void *));
	uint64		cluster;
	uint64		self;
	uint64		term;
	ListCell   *lc;

	member_get_identity(&cluster, &self, &term);
	*n = 0;
	foreach(lc, records)
	{
		const Quorum__Member *record = lfirst(lc);

		if (record->id == without)
			continue;
		members[*n] = make_member(record, self);
		if (subject != NULL && record->id == subject_id)
			*subject = members[*n];
		(*n)++;
	}
	return members;
}

/* ----------------------------------------------------------------
 *	MemberList
 * ----------------------------------------------------------------
 */

static void
answer_list(Call *call)
{
	Etcdserverpb__MemberListResponse response =
		ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header;
	StoreError	error = STORE_OK;

	/*
	 * Patroni 3.0 asks for the members before it logs in, and later with a
	 * token that may have expired.  Its certificate would get them by gRPC.
	 */
	if (!call->json || !caller_has_user_certificate(call))
		error = caller_require_user(call);
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	response.members = make_members(&response.n_members, 0, 0, NULL);
	header_fill(&header, 0);
	response.header = &header;
	call_reply(call, &response.base);
}

static void
member_list(Call *call, const ProtobufCMessage *message)
{
	(void) request_new(call, sizeof(Change));
	if (((const Etcdserverpb__MemberListRequest *) message)->linearizable)
		request_barrier(call, answer_list);
	else
		answer_list(call);
}

/* ----------------------------------------------------------------
 *	Changes
 * ----------------------------------------------------------------
 */

/* Replies to a change with the new list of members */
static void
reply_changed(Call *call, void *arg)
{
	const Change *change = call->state;
	Etcdserverpb__ResponseHeader header;
	Etcdserverpb__Member *subject = NULL;
	size_t		n;
	Etcdserverpb__Member **members = make_members(&n, change->removes,
												  change->subject, &subject);

	header_fill(&header, 0);
	if (call->method->response ==
		&etcdserverpb__member_add_response__descriptor)
	{
		Etcdserverpb__MemberAddResponse response =
			ETCDSERVERPB__MEMBER_ADD_RESPONSE__INIT;

		response.header = &header;
		response.member = subject;
		response.members = members;
		response.n_members = n;
		call_reply(call, &response.base);
	}
	else if (call->method->response ==
			 &etcdserverpb__member_remove_response__descriptor)
	{
		Etcdserverpb__MemberRemoveResponse response =
			ETCDSERVERPB__MEMBER_REMOVE_RESPONSE__INIT;

		response.header = &header;
		response.members = members;
		response.n_members = n;
		call_reply(call, &response.base);
	}
	else if (call->method->response ==
			 &etcdserverpb__member_update_response__descriptor)
	{
		Etcdserverpb__MemberUpdateResponse response =
			ETCDSERVERPB__MEMBER_UPDATE_RESPONSE__INIT;

		response.header = &header;
		response.members = members;
		response.n_members = n;
		call_reply(call, &response.base);
	}
	else
	{
		Etcdserverpb__MemberPromoteResponse response =
			ETCDSERVERPB__MEMBER_PROMOTE_RESPONSE__INIT;

		response.header = &header;
		response.members = members;
		response.n_members = n;
		call_reply(call, &response.base);
	}
}

/*
 * MemberCallDone.  The change has been made, so the outcome of the barrier
 * does not matter for the reply.
 */
static void
followed(MemberCallOutcome outcome, Quorum__Result *result,
		 const char *answer, uint32 answer_len, void *arg)
{
	Call	   *call = arg;

	((Change *) call->state)->request.pending = NULL;
	call_run_later(call, reply_changed, NULL);
}

/*
 * The leader has applied the change or refused it.  The reply lists the
 * members as this member knows them, so this member has to apply the change
 * first.  If this member was removed, it never will.
 */
static void
changed(Call *call, const char *answer, uint32 len)
{
	Change	   *change = call->state;
	Quorum__Result *result;
	MemberStatus status;

	if (answer == NULL)
	{
		/*
		 * A member that removes itself may learn of that before the leader's
		 * answer arrives.
		 */
		member_get_status(&status);
		if (change->removes != 0 && change->removes == status.member_id)
			call_run_later(call, reply_changed, NULL);
		else
			errors_finish_outcome(call, MEMBER_CALL_REMOVED);
		return;
	}
	result = member_change_unpack(answer, len);
	if (result == NULL)
		call_finish(call, GRPC_INTERNAL,
					"etcdserver: the leader's answer cannot be read");
	else if (result->error != STORE_OK)
		errors_finish(call, (StoreError) result->error);
	else
	{
		change->subject = (uint64) result->number;
		change->request.pending = member_call_read(gateway_requests, -1,
												   followed, call);
	}
}

/* Sends a request to the leader on behalf of the caller */
static void
ask_for(Call *call, Quorum__MemberRequest *request)
{
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);
	Change	   *change;
	char	   *question;
	uint32		len;

	/* strangers must not fill the queue in which writes wait too */
	if (error == STORE_OK && call->token == NULL)
		error = caller_require_user(call);
	if (error != STORE_OK)
	{
		errors_finish(call, error);
		return;
	}
	change = request_new(call, sizeof(Change));
	if (request->kind == QUORUM__MEMBER_REQUEST__KIND__REMOVE)
		change->removes = request->id;
	request->user = unconstify(char *, caller.user);
	request->auth_revision = caller.auth_revision;
	question = member_change_pack(request, &len);
	request_ask_leader(call, QUESTION_MEMBER_CHANGE, question, len, changed);
}

/*
 * Returns the URLs of a request as an address.  If they are not valid, ends the
 * call and returns NULL.
 */
static const char *
take_urls(Call *call, char *const *urls, size_t n)
{
	const char *address = address_from_urls(urls, n);

	if (address == NULL)
		call_finish(call, GRPC_INVALID_ARGUMENT,
					"etcdserver: given member URLs are invalid");
	return address;
}

static void
member_add(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__MemberAddRequest *wanted =
		(const Etcdserverpb__MemberAddRequest *) message;
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;
	const char *url = take_urls(call, wanted->peerurls, wanted->n_peerurls);

	if (url == NULL)
		return;
	request.kind = QUORUM__MEMBER_REQUEST__KIND__ADD;
	request.conninfo = unconstify(char *, url);
	request.learner = wanted->islearner;
	ask_for(call, &request);
}

static void
member_update(Call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__MemberUpdateRequest *wanted =
		(const Etcdserverpb__MemberUpdateRequest *) message;
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;
	const char *url = take_urls(call, wanted->peerurls, wanted->n_peerurls);

	if (url == NULL)
		return;
	request.kind = QUORUM__MEMBER_REQUEST__KIND__UPDATE;
	request.id = wanted->id;
	request.conninfo = unconstify(char *, url);
	ask_for(call, &request);
}

static void
member_remove(Call *call, const ProtobufCMessage *message)
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;

	request.kind = QUORUM__MEMBER_REQUEST__KIND__REMOVE;
	request.id = ((const Etcdserverpb__MemberRemoveRequest *) message)->id;
	ask_for(call, &request);
}

static void
member_promote(Call *call, const ProtobufCMessage *message)
{
	Quorum__MemberRequest request = QUORUM__MEMBER_REQUEST__INIT;

	request.kind = QUORUM__MEMBER_REQUEST__KIND__PROMOTE;
	request.id = ((const Etcdserverpb__MemberPromoteRequest *) message)->id;
	request.learner = true;
	ask_for(call, &request);
}

#define CLUSTER_METHOD(name, json_path, message_name) \
	{ \
		.path = "/etcdserverpb.Cluster/" name, \
		.json_paths = {"/cluster/member/" json_path}, \
		.request = &etcdserverpb__##message_name##_request__descriptor, \
		.response = &etcdserverpb__##message_name##_response__descriptor, \
		.message = message_name, \
		.ended = request_ended \
	}

const Method cluster_methods[] = {
	CLUSTER_METHOD("MemberAdd", "add", member_add),
	CLUSTER_METHOD("MemberRemove", "remove", member_remove),
	CLUSTER_METHOD("MemberUpdate", "update", member_update),
	CLUSTER_METHOD("MemberList", "list", member_list),
	CLUSTER_METHOD("MemberPromote", "promote", member_promote),
	{.path = NULL}
};
