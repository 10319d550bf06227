/*-------------------------------------------------------------------------
 *
 * reserve.c
 *	  Keeps connections of this server free for the other members.
 *
 * Members connect as ordinary clients.  If an application could take all
 * connections of a server, it would cut the member off from its cluster.  If
 * it did so on each server, there would be no leader until it lets go.  So a
 * client is refused if it would take a connection that another member still
 * needs.
 *
 * This adds to PostgreSQL's own reserve.  Roles that may use that one, such as
 * superusers, are not refused.  So an administrator can always connect, but an
 * application must not log in as superuser.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/reserve.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "replication/walsender.h"
#include "storage/proc.h"
#include "utils/acl.h"

#include "member/trust/peer_role.h"
#include "member/links/peers.h"
#include "member/network/reserve.h"
#include "member/state/initial.h"
#include "member/shmem/shared.h"
#include "util/compat.h"

/*
 * How many connections do the other members still need here?
 *
 * Until the raft worker has started, the number of members is that of
 * pg_quorum.initial_cluster.
 */
static int
connections_missing(void)
{
	bool		started;
	int			npeers;

	SpinLockAcquire(&member_shared->mutex);
	started = member_shared->status.member_id != 0;
	npeers = member_shared->npeers;
	SpinLockRelease(&member_shared->mutex);
	if (!started)
		npeers = list_length(initial_conninfos()) - 1;
	return npeers * LINK_COUNT - (int) gauge_get(&member_shared->peer_sessions);
}

/*
 * May this role use the connections that PostgreSQL reserves?
 */
static bool
may_use_reserve(Oid role)
{
	return superuser_arg(role) || pgq_may_use_reserved_connections(role);
}

void
reserve_check_login(const Port *port)
{
	int			missing;
	Oid			role;

	if (am_walsender)
		return;
	missing = connections_missing();
	if (missing <= 0 ||
		pgq_have_free_procs(pgq_reserved_connections() + missing))
		return;
	role = get_role_oid(port->user_name, true);
	/* PostgreSQL refuses a role that does not exist */
	if (OidIsValid(role) && !may_use_reserve(role) &&
		!peer_role_is_member(role, port->application_name))
		ereport(FATAL,
				(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
				 errmsg("remaining connection slots are reserved for other members of the cluster")));
}

void
reserve_check_on_behalf(Oid role)
{
	int			missing = connections_missing();
	int			kept = pgq_reserved_connections() + Max(missing, 0);

	if (kept == 0 || pgq_have_free_procs(kept) ||
		(OidIsValid(role) && may_use_reserve(role)))
		return;
	ereport(ERROR,
			(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
			 errmsg("remaining connection slots are reserved"),
			 errdetail("This database needs a second connection to reach the store.")));
}
