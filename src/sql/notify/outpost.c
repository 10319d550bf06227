/*-------------------------------------------------------------------------
 *
 * outpost.c
 *	  Relays for the watches of other databases.
 *
 * NOTIFY does not cross databases, and the notifier is connected to the one that
 * pg_quorum.database names.  So the watches of another one get a relay of their
 * own, an outpost.  It ends with the last of them, since it would keep the
 * database from being dropped.
 *
 * A new watch takes the number of its outpost from a slot in use.  So an outpost
 * without slots never gets another one, and need not tell anybody that it ends.
 * The number is random, because the postmaster starts the worker again after a
 * crash, when all counters begin anew.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/outpost.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "commands/dbcommands.h"
#include "common/pg_prng.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "utils/lsyscache.h"

#include "member/member.h"
#include "sql/notify/outpost.h"
#include "proxy/connection.h"
#include "proxy/proxy.h"

/* What the worker is told, in bgw_extra */
typedef struct Outpost
{
	uint64		number;
	Oid			database;
	Oid			role;			/* on a member: whose permissions apply */
} Outpost;

bool
outpost_is_needed(void)
{
	return proxy_is_on() &&
		strcmp(get_database_name(MyDatabaseId), setting_database) != 0;
}

static bool
start_worker(const Outpost *outpost)
{
	BackgroundWorker worker = worker_describe("pg_quorum outpost",
											  "outpost_main");

	worker.bgw_restart_time = 1;
	memcpy(worker.bgw_extra, outpost, sizeof(*outpost));
	return RegisterDynamicBackgroundWorker(&worker, NULL);
}

bool
outpost_assign(SharedWatch *watch)
{
	Outpost		outpost = {0, watch->database,
	proxy_loopback ? watch->role : InvalidOid};

	for (int i = 0; i < watch_registry->high_water; i++)
	{
		const SharedWatch *other = &watch_registry->slots[i];

		if (other->state != WATCH_FREE && other->outpost != 0 &&
			other->database == watch->database &&
			(!proxy_loopback || other->role == watch->role))
		{
			watch->outpost = other->outpost;
			return true;
		}
	}
	outpost.number = pg_prng_uint64(&pg_global_prng_state) | 1;
	watch->outpost = outpost.number;
	return start_worker(&outpost);
}

void
outpost_end_if_idle(uint64 outpost)
{
	bool		idle = true;

	registry_lock(LW_SHARED);
	for (int i = 0; idle && i < watch_registry->high_water; i++)
		idle = watch_registry->slots[i].state == WATCH_FREE ||
			watch_registry->slots[i].outpost != outpost;
	registry_unlock();
	if (idle)
	{
		proxy_disconnect();
		proc_exit(0);			/* the exit code keeps it from a restart */
	}
}

uint64
outpost_connect(void)
{
	Outpost		outpost;

	memcpy(&outpost, MyBgworkerEntry->bgw_extra, sizeof(outpost));

	/* at a restart, the database may be gone with its watches */
	outpost_end_if_idle(outpost.number);
	BackgroundWorkerInitializeConnectionByOid(outpost.database, InvalidOid, 0);
	worker_connect();
	if (OidIsValid(outpost.role))
	{
		StartTransactionCommand();
		proxy_loopback_as(outpost.role);
		CommitTransactionCommand();
	}
	return outpost.number;
}
