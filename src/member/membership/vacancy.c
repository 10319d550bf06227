/*-------------------------------------------------------------------------
 *
 * vacancy.c
 *	  Asking whether a new member is awaited in the place of this one.
 *
 * People remove the folder "member" of a data directory to replace the member,
 * but also to be rid of the old files of etcd.  Only the cluster can tell which
 * is meant.  So while such a member has no leader, it sends inquiries without
 * claims to pg_quorum.initial_cluster.  If a leader there awaits a new member
 * at this address, the launcher sets this instance aside and starts that one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/vacancy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/inquiry.h"
#include "member/links/peer_head.h"
#include "member/membership/identity.h"
#include "member/membership/vacancy.h"
#include "member/network/network.h"
#include "member/process/launcher.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "settings/settings.h"

/* A round of inquiries, to all members at once */
typedef struct Vacancy
{
	ClockTime	next_at;
	int			n;
	Outgoing   *out[RAFT_MAX_MEMBERS];
	bool		sent[RAFT_MAX_MEMBERS];
} Vacancy;

void
vacancy_hang_up(void)
{
	Vacancy    *v = worker->vacancy;

	while (v != NULL && v->n > 0)
		network_close(v->out[--v->n]);
}

static void
begin_round(Vacancy *v)
{
	ListCell   *lc;

	vacancy_hang_up();
	v->next_at = clock_plus_ms(clock_now(), LINK_TIMEOUT_MS);
	foreach(lc, initial_members())
	{
		const Quorum__Member *member = lfirst(lc);

		if (strcmp(member->name, setting_member_name) == 0 ||
			v->n == RAFT_MAX_MEMBERS)
			continue;
		v->out[v->n] = network_open(member->name, member->conninfo);
		v->sent[v->n++] = false;
	}
}

static bool
send_inquiry(Outgoing *out)
{
	uint8		challenge[CHALLENGE_BYTES] = {0};
	StringInfo	message = inquiry_make(NIL, challenge,
									   identity_configured_address());

	((PeerHead *) message->data)->from = worker->meta.member_id;
	return network_put(out, message->data, message->len);
}

void
vacancy_poll(void)
{
	Vacancy    *v = worker->vacancy;

	/* an instance without a cluster asks for that place itself */
	if (worker->role == MEMBER_LEADER || worker->meta.cluster_id == 0 ||
		(worker->role == MEMBER_FOLLOWER && worker->last_leader != 0) ||
		!launcher_may_replace())
	{
		vacancy_hang_up();
		return;
	}
	if (v == NULL)
		v = worker->vacancy = MemoryContextAllocZero(worker->context,
													 sizeof(Vacancy));
	if (clock_now() >= v->next_at)
		begin_round(v);
	for (int i = v->n - 1; i >= 0; i--)
	{
		OutgoingState state = network_poll(v->out[i]);

		if (state == OUTGOING_UP && !v->sent[i])
			v->sent[i] = send_inquiry(v->out[i]);
		if (state != OUTGOING_FAILED)
			continue;
		if (strcmp(network_error(v->out[i])->sqlstate, PEER_AWAITED) == 0)
			launcher_tell("awaited", "A new member is awaited in its place.");
		network_close(v->out[i]);
		v->out[i] = v->out[--v->n];
		v->sent[i] = v->sent[v->n];
	}
}
