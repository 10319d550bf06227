/*-------------------------------------------------------------------------
 *
 * logins_sessions.c
 *	  Refuses and ends the SQL sessions whose access was withdrawn.
 *
 * Each session notes what it was admitted with, and that is compared with the
 * store.  So it ends also on a member that learns of a drop only when the role
 * has been made again.  It ends when privileges are lowered, because it could
 * keep them with SET ROLE.
 *
 * A member that was removed learns of no withdrawal, so it takes all access
 * that the cluster has given for withdrawn.  The server's own roles are not
 * touched, since they may use other databases.
 *
 * A session fills its slot, and then reads the files of logins_file.c and
 * registry_file.c.  The logins worker writes the files, and then reads the
 * slots.  One sees the other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_sessions.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <signal.h>

#include <openssl/ssl.h>

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/acl.h"

#include "member/registry/registry_file.h"
#include "member/shmem/status.h"
#include "member/state/timeouts.h"
#include "member/trust/client_identity.h"
#include "member/trust/confine.h"
#include "member/trust/peer_role.h"
#include "member/trust/revocations.h"
#include "member/logins/logins_file.h"
#include "member/logins/logins_sessions.h"
#include "store/policy.h"
#include "util/compat.h"
#include "util/reason.h"

typedef struct Admitted
{
	int			pid;			/* 0: nobody */
	char		role[NAMEDATALEN];
	int			privileges;		/* 0: the role is not the cluster's */
	int64		stamp;			/* of the role's last revocation */
	ClientCertificate certificate;
	Credential	credential;
} Admitted;

typedef struct AdmittedSlot
{
	slock_t		mutex;
	Admitted	session;
} AdmittedSlot;

static AdmittedSlot *slots;		/* by process number */
static Admitted own;

Size
logins_sessions_shmem_size(void)
{
	return mul_size(MaxBackends, sizeof(AdmittedSlot));
}

void
logins_sessions_shmem_init(void)
{
	bool		found;

	slots = ShmemInitStruct("pg_quorum admitted sessions",
							logins_sessions_shmem_size(), &found);
	for (int i = 0; !found && i < MaxBackends; i++)
	{
		SpinLockInit(&slots[i].mutex);
		slots[i].session = (Admitted) {0};
	}
}

static bool
must_end(const Admitted *session, List *logins, List *revocations)
{
	const Quorum__Login *login = policy_find_login(logins, session->role);

	if (revocations_refuse(revocations, &session->certificate))
		return true;
	if (session->privileges == 0)
		return false;
	return session->stamp < policy_find_stamp(revocations, session->role) ||
		(login != NULL && (int) login->privileges < session->privileges);
}

static void
publish_own(int pid)
{
	AdmittedSlot *slot = &slots[pgq_my_procno()];

	own.pid = pid;
	SpinLockAcquire(&slot->mutex);
	slot->session = own;
	SpinLockRelease(&slot->mutex);
}

static void
leave_slot(int code, Datum arg)
{
	publish_own(0);
}

static void
take_slot(void)
{
	if (own.pid == 0)
		on_shmem_exit(leave_slot, 0);
	publish_own(MyProcPid);
}

/* Refuse or confine a session whose certificate the registry does not accept */
static void
consult_registry(Port *port)
{
	RegistryVerdict verdict;
	KnownClient client;

#ifdef USE_OPENSSL
	if (port->peer != NULL)
		own.credential = credential_of_chain(SSL_get0_verified_chain(port->ssl));
#endif
	if (own.credential.ndigests == 0)
		return;
	take_slot();
	verdict = registry_file_judge(&own.credential);
	if (verdict == REGISTRY_ACCEPTS)
		return;
	if (verdict == REGISTRY_REMOVED)
	{
		/* it can do nothing now, and must live until it has been told */
		own.credential.ndigests = 0;
		publish_own(MyProcPid);
		confine_removed(port);
		return;
	}
	client = client_of_session(port);
	if (!own.credential.is_member)
		clients_refuse(&client, REFUSAL_UNRECORDED);
	ereport(FATAL,
			(errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
			 errmsg("the cluster has no record of this certificate of \"%s\"",
					client.name)));
}

void
logins_sessions_enter(Port *port, int privileges)
{
	LoginsFile	file;

#ifdef USE_OPENSSL
	Oid			role = get_role_oid(port->user_name, true);

	/* a client's name must not cut a member off */
	if (port->peer != NULL &&
		(!peer_role_is_granted(role) || superuser_arg(role)))
		own.certificate = revocations_identify(port->peer);
	/* of several names, PostgreSQL has looked at the first */
	if (own.certificate.name[0] != '\0' && port->peer_cn != NULL)
		strlcpy(own.certificate.name, port->peer_cn, NAMEDATALEN);
#endif
	consult_registry(port);
	if (privileges == 0 && own.certificate.name[0] == '\0')
		return;
	if (privileges != 0 && member_is_outside())
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("removed"),
				 errmsg("this member is not part of its cluster"),
				 errdetail("It was removed, or asks to rejoin."),
				 errhint("Use another member.")));
	strlcpy(own.role, port->user_name, sizeof(own.role));
	own.privileges = privileges;
	own.stamp = strcmp(own.certificate.name, own.role) == 0 ?
		own.certificate.stamp :
		policy_find_stamp(logins_file_read().revocations, own.role);
	take_slot();

	file = logins_file_read();
	if (file.damaged && own.certificate.name[0] != '\0')
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("revocations_unknown"),
				 errmsg("could not read which certificates are revoked"),
				 errhint("quorum.apply_logins() writes the file again.")));
	logins_sessions_check_own(NIL, file.revocations);
}

void
logins_sessions_check_own(List *logins, List *revocations)
{
	if (revocations_refuse(revocations, &own.certificate))
	{
		KnownClient client = client_of_session(MyProcPort);

		clients_refuse(&client, REFUSAL_REVOKED);
		ereport(FATAL,
				(errcode(ERRCODE_INVALID_AUTHORIZATION_SPECIFICATION),
				 errmsg("this certificate of \"%s\" is revoked",
						own.certificate.name)));
	}
	if (must_end(&own, logins, revocations))
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("access_withdrawn"),
				 errmsg("terminating connection because access of role \"%s\" was revoked or reduced",
						own.role),
				 errhint("Connect again.")));
}

void
logins_sessions_note_privileges(const char *role, int privileges)
{
	for (int i = 0; i < MaxBackends; i++)
	{
		Admitted   *session = &slots[i].session;

		SpinLockAcquire(&slots[i].mutex);
		if (session->privileges != 0 && strcmp(session->role, role) == 0)
			session->privileges = Max(session->privileges, privileges);
		SpinLockRelease(&slots[i].mutex);
	}
}

static Admitted
session_in_slot(int i)
{
	Admitted	session;

	SpinLockAcquire(&slots[i].mutex);
	session = slots[i].session;
	SpinLockRelease(&slots[i].mutex);
	return session;
}

/* The process ids of the sessions that must end */
static List *
find_sessions(List *logins, List *revocations)
{
	const Quorum__Registry *registry = registry_file_read();
	List	   *pids = NIL;

	for (int i = 0; i < MaxBackends; i++)
	{
		Admitted	session = session_in_slot(i);

		if (session.pid != 0 &&
			(must_end(&session, logins, revocations) ||
			 registry_judge(registry, &session.credential) != REGISTRY_ACCEPTS))
			pids = lappend_int(pids, session.pid);
	}
	return pids;
}

void
logins_sessions_end(List *logins, List *revocations)
{
	ListCell   *cell;

	foreach(cell, find_sessions(logins, revocations))
		(void) kill(lfirst_int(cell), SIGTERM);
}

/* The delay lets a session that has removed the member get its answer */
void
logins_sessions_end_if_outside(void)
{
	if (!member_is_outside() || !member_lacks_leader(LEAVE_MS))
		return;
	for (int i = 0; i < MaxBackends; i++)
	{
		Admitted	session = session_in_slot(i);

		if (session.pid != 0 && session.privileges != 0)
			(void) kill(session.pid, SIGTERM);
	}
}

bool
logins_sessions_remain(List *logins, List *revocations)
{
	return find_sessions(logins, revocations) != NIL;
}
