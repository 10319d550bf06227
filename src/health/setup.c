/*-------------------------------------------------------------------------
 *
 * setup.c
 *	  Findings about the settings and the installation of this server.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/setup.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "declarations/declarations.h"
#include "health/diagnosis.h"
#include "member/shmem/shared.h"
#include "member/state/timeouts.h"
#include "migration/catalog.h"
#include "settings/settings.h"
#include "store/policy.h"

#define UPDATE_SQL		"ALTER EXTENSION pg_quorum UPDATE"

/* With more revisions, a client that once compacted seems to have stopped */
#define LONG_HISTORY	100000

/* The checker and the worker for logins need room too, when they run */
#define PASSING_WORKERS	2

static void
examine_history(Diagnosis *d)
{
	int64		compacted = d->meta->compacted_revision;
	int64		number;
	int64		ms;
	Retention	common;
	Finding    *finding;

	if (settings_parse_retention(setting_auto_compaction_retention, &number,
								 &ms) && (number > 0 || ms > 0))
		return;
	if (policy_parse_retention(d->meta->retention, &common) &&
		(common.revisions > 0 || common.ms > 0))
		return;
	/* some clients compact by themselves, as Kubernetes does */
	if (compacted > 0 && d->meta->revision - compacted < LONG_HISTORY)
		return;
	finding = finding_add(d, "history", SEVERITY_ADVICE,
						  "Old revisions are kept for ever, so the store grows with each write.  Unless a client compacts them, choose how long the cluster keeps them.");
	finding_mend(d, finding, "SELECT quorum.set_retention('1d')",
				 "pg_quorum history 1d", "pg_quorum history 1d");
}

/* Is it certain that no member runs another release? */
static bool
all_run_this_release(const Diagnosis *d)
{
	for (int i = 0; i < d->nmembers; i++)
	{
		const Known *member = &d->members[i];

		if (!member->is_self && !member->record->awaited &&
			strcmp(member->report.version, PGQ_VERSION) != 0)
			return false;
	}
	return true;
}

static void
examine_extension(Diagnosis *d)
{
	const char *installed = declarations_installed_version();
	Finding    *finding;

	if (installed == NULL || strcmp(installed, SQL_VERSION) == 0)
		return;
	finding = finding_add(d, "extension", SEVERITY_WARNING,
						  "The extension has version %s, the library %s.",
						  installed, SQL_VERSION);
	if (catalog_is_outdated(installed))
	{
		finding->severity = SEVERITY_CRITICAL;
		finding->text = psprintf("%s  SQL calls on this member fail until you update it.",
								 finding->text);
	}
	else if (all_run_this_release(d))
		finding->text = psprintf("%s  Update it.", finding->text);
	else
	{
		/* no command, since the update cannot be undone */
		finding->severity = SEVERITY_ADVICE;
		finding->text = psprintf("%s  Update it when all members run pg_quorum %s, because that ends the way back.",
								 finding->text, PGQ_VERSION);
		return;
	}
	finding_mend_here(d, finding, UPDATE_SQL,
					  "pg_quorum psql -c '" UPDATE_SQL "'",
					  "pg_quorum psql -c '" UPDATE_SQL "'");
}

static void
examine_durability(Diagnosis *d, const char *setting, bool is_on)
{
	Finding    *finding;

	if (is_on)
		return;
	finding = finding_add(d, "durability", SEVERITY_WARNING,
						  "\"%s\" is off.  A crash of the machine can lose acknowledged writes.  %s.",
						  setting,
						  d->tool == TOOL_ETCD ?
						  "Start the member without --unsafe-no-fsync" :
						  "Turn it on");
	finding_mend_here(d, finding,
					  psprintf("ALTER SYSTEM SET %s = on; SELECT pg_reload_conf()",
							   setting),
					  psprintf("pg_quorum psql -c 'ALTER SYSTEM SET %s = on' -c 'SELECT pg_reload_conf()'",
							   setting),
					  NULL);
}

static void
examine_forced_start(Diagnosis *d)
{
	if (setting_force_new_cluster)
		finding_add(d, "force-new-cluster", SEVERITY_ADVICE,
					"Take \"%s\" out of this member's configuration.  For another recovery, the member must first start once without it.",
					d->tool == TOOL_ETCD ? "force-new-cluster" :
					"pg_quorum.force_new_cluster");
}

/* The setting is meant for one start, but each copy of the files inherits it */
static void
examine_kept_revisions(Diagnosis *d)
{
	const char *command = "pg_quorum psql -c 'ALTER SYSTEM SET pg_quorum.keep_revisions = off' -c 'SELECT pg_reload_conf()'";
	Finding    *finding;

	if (!setting_keep_revisions)
		return;
	finding = finding_add(d, "keep-revisions", SEVERITY_WARNING,
						  "\"pg_quorum.keep_revisions\" is on.  A return to old files would give out fencing tokens again.  Turn it off.");
	finding_mend_here(d, finding,
					  "ALTER SYSTEM SET pg_quorum.keep_revisions = off; SELECT pg_reload_conf()",
					  command, command);
}

/* Other members keep etcd's default, and their operators have chosen the access */
static void
examine_access(Diagnosis *d)
{
	Finding    *finding;

	if (d->tool != TOOL_COMMAND || store_checks_callers(d->meta) ||
		d->meta->format < APPLICATION_CLUSTER_VERSION)
		return;
	finding = finding_add(d, "open", SEVERITY_WARNING,
						  "The cluster is open: in etcd's API, each client may use all keys and change the members, whatever its role allows.  Switch authentication on.");
	finding_mend(d, finding, NULL, "pg_quorum auth on", NULL);
}

/* PostgreSQL starts without the workers for which it has no room */
static void
examine_workers(Diagnosis *d)
{
	int			needed = MEMBER_WORKERS - (settings_want_gateway() ? 0 : 1);
	int			begun = 0;
	Severity	severity;
	const char *sql;

	for (int i = 0; i < MEMBER_WORKERS; i++)
		begun += member_shared->workers_began[i] != 0;
	if (begun >= needed || RecoveryInProgress() ||
		!TimestampDifferenceExceeds(PgStartTime, GetCurrentTimestamp(),
									START_MAX_MS))
		return;
	/* the last one is the watchdog, without which clients are served */
	severity = begun == needed - 1 ? SEVERITY_ADVICE : SEVERITY_CRITICAL;
	sql = psprintf("ALTER SYSTEM SET max_worker_processes = %d",
				   max_worker_processes + needed - begun + PASSING_WORKERS);
	finding_mend_here(d,
					  finding_add(d, "workers", severity,
								  "Only %d of the %d background workers run.  Raise \"max_worker_processes\", and restart the member.",
								  begun, needed),
					  sql,
					  psprintf("pg_quorum psql -c '%s' && pg_quorum restart",
							   sql),
					  NULL);
}

static void
examine_manager(Diagnosis *d, const char *manager, bool is_there)
{
	if (is_there)
		finding_add(d, "manager", SEVERITY_WARNING,
					"%s manages this PostgreSQL instance.  It may rewind or restore it, and then the member is quarantined.  Use an instance of its own for the member.",
					manager);
}

void
examine_setup(Diagnosis *d)
{
	examine_workers(d);
	examine_forced_start(d);
	examine_kept_revisions(d);
	examine_durability(d, "fsync", enableFsync);
	examine_durability(d, "full_page_writes", fullPageWrites);
	examine_manager(d, "Patroni", access("patroni.dynamic.json", F_OK) == 0);
	examine_manager(d, "repmgr",
					strstr(shared_preload_libraries_string, "repmgr") != NULL);
	examine_certificates(d);
	examine_clients(d);
	examine_extension(d);
	examine_names(d);
	examine_connections(d);
	examine_listeners(d);
	if (d->meta != NULL && d->leader != NULL)
	{
		examine_access(d);
		examine_history(d);
	}
}
