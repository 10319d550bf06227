/*-------------------------------------------------------------------------
 *
 * reserve.c
 *	  Keeps connections of this server free for those who have none yet.
 *
 * Members connect as ordinary clients.  If an application could take all
 * connections of a server, it would cut the member off from its cluster.  If
 * it did so on each server, there would be no leader until it lets go.  So a
 * client is refused if it would take a connection that another member still
 * needs.
 *
 * The command logs in to other machines too, and not as a superuser.  So the
 * members that it has made keep further connections: for it, for a member that
 * joins, and for administrators.
 *
 * Of the rest, each role has a share (share.h), so a pool that leaks leaves room
 * for other applications.  The roles of a proxy log in as one, and have shares
 * within a larger one of that login.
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
#include "common/hashfn.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/acl.h"

#include "member/trust/peer_role.h"
#include "member/links/peers.h"
#include "member/network/reserve.h"
#include "member/state/initial.h"
#include "member/shmem/shared.h"
#include "member/shmem/usage.h"
#include "settings/tool.h"
#include "util/compat.h"
#include "util/share.h"

/*
 * Clients that are refused hold some of the operator's connections during their
 * login.  cli/PgQuorum/Member/Sizes.pm has this number too.
 */
#define OPERATOR_CONNECTIONS	20

/* PostgreSQL's default; a member with no more has none to spare */
#define DEFAULT_CONNECTIONS		100

/* One role gets seven eighths, and all of a proxy fifteen sixteenths */
#define ROLE_MULTIPLE			7
#define PROXY_MULTIPLE			15

typedef struct Session
{
	Oid			role;			/* that has logged in */
	uint32		caller;			/* a hash of a proxy's role; or 0 */
	int			connections;	/* 0: there is no session */
} Session;

typedef struct Sessions
{
	slock_t		mutex;
	Session		all[FLEXIBLE_ARRAY_MEMBER]; /* by process number */
} Sessions;

/* The connections of the sessions that are like this one */
typedef struct Held
{
	int			by_role;
	int			by_caller;
} Held;

static Sessions *sessions;
static Session own;

Size
reserve_shmem_size(void)
{
	return add_size(offsetof(Sessions, all),
					mul_size(MaxBackends, sizeof(Session)));
}

void
reserve_shmem_init(void)
{
	bool		found;

	sessions = ShmemInitStruct("pg_quorum connections", reserve_shmem_size(),
							   &found);
	if (found)
		return;
	memset(sessions, 0, reserve_shmem_size());
	SpinLockInit(&sessions->mutex);
}

static void
publish_own(int connections)
{
	own.connections = connections;
	SpinLockAcquire(&sessions->mutex);
	sessions->all[pgq_my_procno()] = own;
	SpinLockRelease(&sessions->mutex);
}

static Held
count_held(void)
{
	Held		held = {0};

	SpinLockAcquire(&sessions->mutex);
	for (int i = 0; i < MaxBackends; i++)
	{
		const Session *session = &sessions->all[i];

		if (session->role != own.role)
			continue;
		held.by_role += session->connections;
		if (session->caller == own.caller)
			held.by_caller += session->connections;
	}
	SpinLockRelease(&sessions->mutex);
	return held;
}

/* The number of other members; -1 until the raft worker has started */
static int
count_peers(void)
{
	int			npeers;

	SpinLockAcquire(&member_shared->mutex);
	npeers = member_shared->status.member_id != 0 ? member_shared->npeers : -1;
	SpinLockRelease(&member_shared->mutex);
	return npeers;
}

/*
 * How many connections do the other members still need here?
 *
 * Until the raft worker has started, the number of members is that of
 * pg_quorum.initial_cluster.
 */
static int
connections_missing(void)
{
	int			npeers = count_peers();
	int			present = (int) gauge_get(&member_shared->peer_sessions);

	if (npeers < 0)
		npeers = list_length(initial_conninfos()) - 1;
	return Max(npeers * LINK_COUNT - present, 0);
}

/* Those that are kept for superusers and other members, in use or not */
static int
connections_kept(void)
{
	int			npeers = count_peers();

	return pgq_reserved_connections() + Max(npeers, 0) * LINK_COUNT;
}

static int
connections_of_operator(void)
{
	if (tool_find() != TOOL_COMMAND || MaxConnections < DEFAULT_CONNECTIONS)
		return 0;
	return Min(MaxConnections - DEFAULT_CONNECTIONS, OPERATOR_CONNECTIONS);
}

int
reserve_clients(void)
{
	int			clients = (int) gauge_get(&member_shared->sessions) -
		(int) gauge_get(&member_shared->peer_sessions);

	return Max(clients, 0);
}

int
reserve_room(void)
{
	int			room = MaxConnections - connections_kept() -
		connections_of_operator();

	return Max(room, 0);
}

int
reserve_connections_for(int room)
{
	return room + connections_kept() + OPERATOR_CONNECTIONS;
}

/* Are so many connections free, besides those that PostgreSQL reserves? */
static bool
are_free(int connections)
{
	connections += pgq_reserved_connections();
	return connections == 0 || pgq_have_free_procs(connections);
}

static bool
is_operator(Oid role)
{
	Oid			admin = get_role_oid("quorum_admin", true);

	return peer_role_is_granted(role) ||
		role == get_role_oid("quorum_join", true) ||
		(OidIsValid(admin) && has_privs_of_role(role, admin));
}

/*
 * May this role use the connections that PostgreSQL reserves?
 */
static bool
may_use_reserve(Oid role)
{
	return superuser_arg(role) || pgq_may_use_reserved_connections(role);
}

/*
 * Refuse the connection that this session has just taken, if it is beyond the
 * share of its role.  So many others are kept free besides.
 */
static void
check_share(int kept, int elevel)
{
	Held		held = count_held();
	int			for_others = Max(held.by_caller / ROLE_MULTIPLE,
								 held.by_role / PROXY_MULTIPLE);
	const char *name = MyProcPort->user_name;

	if (for_others == 0 || are_free(kept + for_others) ||
		may_use_reserve(own.role) ||
		(held.by_role < connections_of_operator() && is_operator(own.role)))
		return;
	if (elevel == FATAL)
		usage_add(usage_find(name), USAGE_REFUSALS, 1);
	ereport(elevel,
			(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
			 errmsg("too many connections for role \"%s\"", name),
			 errdetail("It has %d on this member. The remaining ones are reserved for other applications.",
					   held.by_role),
			 errhint("Close idle connections, or raise \"max_connections\".")));
}

static void
check_room(const Port *port)
{
	int			missing = connections_missing();
	int			spare = connections_of_operator();
	Oid			role = own.role;

	/* PostgreSQL refuses a role that does not exist */
	if (!OidIsValid(role) || peer_role_is_member(role, port->application_name))
		return;
	check_share(missing + spare, FATAL);
	if (missing + spare == 0 || are_free(missing + spare) ||
		may_use_reserve(role))
		return;
	if (spare > 0 && !is_operator(role))
		ereport(FATAL,
				(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
				 errmsg("remaining connection slots are reserved for administrators of the cluster")));
	if (missing > 0 && !are_free(missing))
		ereport(FATAL,
				(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
				 errmsg("remaining connection slots are reserved for other members of the cluster")));
}

static void
forget_session(int code, Datum arg)
{
	gauge_add(&member_shared->sessions, -1);
	publish_own(0);
}

void
reserve_check_login(const Port *port, const char *caller)
{
	if (am_walsender)
		return;
	own.role = get_role_oid(port->user_name, true);
	if (caller != NULL)
		own.caller = hash_bytes((const unsigned char *) caller, strlen(caller));
	check_room(port);
	on_shmem_exit(forget_session, 0);
	gauge_add(&member_shared->sessions, 1);
	publish_own(1);
}

static void
check_room_on_behalf(Oid role, int missing)
{
	if (are_free(missing + connections_of_operator()))
		return;
	if (OidIsValid(role) &&
		(may_use_reserve(role) || (is_operator(role) && are_free(missing))))
		return;
	ereport(ERROR,
			(errcode(ERRCODE_TOO_MANY_CONNECTIONS),
			 errmsg("remaining connection slots are reserved"),
			 errdetail("This database needs a second connection to reach the store.")));
}

void
reserve_check_on_behalf(Oid role)
{
	int			missing = connections_missing();

	check_room_on_behalf(role, missing);
	/* it may replace one that has ended */
	if (own.connections != 1 || !OidIsValid(role))
		return;
	check_share(missing + connections_of_operator(), ERROR);
	publish_own(2);
}

bool
reserve_is_ample(void)
{
	return share_allows(count_held().by_caller - 1,
						reserve_room() - reserve_clients() + 1, SHARE_MULTIPLE);
}
