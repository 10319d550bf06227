/*-------------------------------------------------------------------------
 *
 * keyspace.c
 *	  Keeps a client of poll() from servers on which its names mean other keys.
 *
 * A name means other keys in another cluster, and in a session with another
 * quorum.prefix.  So a response tells the client a number, "cluster", which it
 * sends with later requests.  A server on which it does not fit refuses them.
 *
 * Clients that set "checks_prefix" compare the prefix themselves, and get the
 * cluster's uid.  The number of any other client also has a checksum of the
 * prefix in its lower half, unless the prefix cannot differ between members.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/keyspace.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "port/pg_crc32c.h"

#include "member/lineage/ancestry.h"
#include "member/logins/logins.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/poll/keyspace.h"
#include "sql/sql.h"
#include "util/reason.h"

/* Has the session the prefix that the cluster gives its role on all members? */
static bool
has_replicated_prefix(void)
{
	return prefix_of_role != NULL &&
		strcmp(prefix_of_role, setting_prefix) == 0 &&
		logins_manage(GetAuthenticatedUserId());
}

uint64
keyspace_id(const Quorum__PollRequest *request, uint64 cluster_uid)
{
	ProtobufCBinaryData prefix;
	pg_crc32c	crc;

	/* a proxy has the same prefix on each member */
	if (request->checks_prefix || !prefix_is_set() || proxy_is_client() ||
		has_replicated_prefix())
		return cluster_uid;
	prefix = prefix_current();
	INIT_CRC32C(crc);
	COMP_CRC32C(crc, prefix.data, prefix.len);
	FIN_CRC32C(crc);
	return cluster_uid ^ crc;
}

/*
 * Is this cluster the successor of the one with that uid?  A copy that was made
 * for tests is not.
 */
static bool
was_recovered_from(uint64 cluster_uid)
{
	Relation	store = sql_begin_read(true);
	const Quorum__Lineage *lineage = ancestry_read(store);

	sql_end_read(store);
	for (size_t i = 0; i < lineage->n_ancestors; i++)
	{
		if (lineage->ancestors[i]->uid == cluster_uid)
			return !lineage->ancestors[i]->copied;
	}
	return false;
}

void
keyspace_require(const Quorum__PollRequest *request, uint64 cluster_uid)
{
	if (request->cluster == 0 ||
		request->cluster == keyspace_id(request, cluster_uid))
		return;
	/* a prefix changes only the lower half */
	if (request->cluster >> 32 == cluster_uid >> 32)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("prefix_mismatch"),
				 errmsg("\"%s\" is \"%s\" on this member, and not known to be the same where the client began",
						PREFIX_SETTING, setting_prefix),
				 errhint("Set the same prefix on all members.")));
	if (request->checks_prefix && was_recovered_from(request->cluster))
		return;
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errreason("wrong_state"),
			 errmsg("this server is not a member of the cluster that the request names")));
}
