/*-------------------------------------------------------------------------
 *
 * ready.c
 *	  Says when this member is ready, and when it never will be.
 *
 * A member is ready when it has a leader, has caught up with it, has published
 * its URLs, listens on all of them, and its store does not await its contents.
 *
 * "pg_quorum etcd" gets a line when the member is ready, and one in each case
 * in which etcd would end: a word, and the cause.  The server goes on all the
 * same, since it may have other work.  To stop it is up to the launcher.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/ready.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/call.h"
#include "gateway/publish.h"
#include "gateway/ready.h"
#include "gateway/token/token.h"
#include "gateway/transport/listen.h"
#include "gateway/transport/tls.h"
#include "member/member.h"
#include "member/membership/takeover.h"
#include "member/process/launcher.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "settings/audit.h"

/* So many raft workers that fail in a row show a damage that will not pass */
#define FAILURES_MAX	5

/* Milliseconds between two looks at a member that may be ready any moment */
#define LOOK_MS			25

static void
tell_launcher(const char *word, const char *cause)
{
	static bool told_cause = false;

	if (told_cause)
		return;
	told_cause = cause[0] != '\0';
	launcher_tell(word, cause);
}

long
ready_turn(void)
{
	static bool announced = false;
	MemberStatus status;

	if (announced || !publish_is_done() || listen_problem()[0] != '\0')
		return -1;
	member_get_status(&status);
	if (status.role == MEMBER_QUARANTINED)
		return -1;
	if (status.leader_id == 0 && !member_is_starting())
		return RETRY_MS;
	if (status.leader_id == 0 || member_staleness() == PG_INT64_MAX ||
		member_awaits_contents(call_store()))
		return LOOK_MS;
	announced = true;
	ereport(LOG, (errmsg("ready to serve client requests")));
	tell_launcher("ready", "");
	return -1;
}

/*
 * Only for the start.  Files that cannot be loaded later may be just being
 * replaced.
 */
void
ready_check_gateway(void)
{
	const char *handshake = NULL;

	if (launcher_is_present() && tls_is_loaded())
		handshake = tls_trial(false);
	if (settings_gateway_obstacle()[0] != '\0')
		tell_launcher("failed", settings_gateway_obstacle());
	else if (listen_wants_tls() && !tls_is_loaded())
		tell_launcher("failed", tls_problem());
	else if (handshake != NULL)
		tell_launcher("failed", handshake);
	else if (listen_problem()[0] != '\0')
		tell_launcher("failed", listen_problem());
	else if (token_problem()[0] != '\0')
		tell_launcher("failed", token_problem());
}

void
ready_check_member(void)
{
	MemberStatus status;

	member_get_status(&status);
	if (status.role == MEMBER_IDLE)
		tell_launcher(takeover_refusal()[0] != '\0' ? "refused" : "failed",
					  status.reason);
	else if (status.cause == CAUSE_REMOVED)
		tell_launcher("removed", status.reason);
	else if (status.cause == CAUSE_NOT_REPLACED ||
			 status.cause == CAUSE_UNSAFE_SETTING ||
			 (status.role == MEMBER_STOPPED && status.impaired &&
			  member_shared->worker_failures >= FAILURES_MAX))
		tell_launcher("failed", status.reason);
}
