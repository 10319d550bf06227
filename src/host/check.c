/*-------------------------------------------------------------------------
 *
 * check.c
 *	  The server's part of "pg_quorum etcd --check".
 *
 * The launcher makes an instance that it throws away, and calls this in
 * single-user mode, which has no port and no worker.  It asks the code that
 * would judge the settings and etcd's files at a start.  Each finding is a line
 * of the standard error: a word, a tab, and the text.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/check.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "fmgr.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "utils/builtins.h"

#include "address/address.h"
#include "gateway/token/token.h"
#include "gateway/transport/listen.h"
#include "gateway/transport/tls.h"
#include "member/membership/takeover.h"
#include "member/trust/peer_trial.h"
#include "member/volume/disks.h"
#include "settings/audit.h"
#include "settings/settings.h"

#define MB				((uint64) 1024 * 1024)

/* A new instance, and what its WAL and log may grow by during a large load */
#define INSTANCE_BYTES	(56 * MB)
#define GROWTH_BYTES	(24 * MB)

/* What the store needs for a change, beside its key and value */
#define CHANGE_BYTES	100

PG_FUNCTION_INFO_V1(launcher_check);

static void
tell(const char *word, const char *text)
{
	if (text != NULL && text[0] != '\0')
		write_stderr("%s\t%s\n", word, text);
}

/* emit_log_hook: what loads certificates and keys logs only its failures */
static void
tell_logged(ErrorData *error)
{
	tell("problem", psprintf("%s.  %s", error->message,
							 error->detail != NULL ? error->detail : ""));
	error->output_to_server = false;
}

static void
check_key_files(void)
{
	emit_log_hook_type previous = emit_log_hook;
	const char *handshake;

	listen_init();
	emit_log_hook = tell_logged;
	if (EnableSSL)
		(void) secure_initialize(false);
	if (listen_wants_tls())
		(void) tls_load();
	token_reload();
	emit_log_hook = previous;
	if (!tls_is_loaded())
		return;
	if (tls_problem()[0] != '\0')
		tell("warning",
			 psprintf("%s: \"%s\"", tls_problem(), setting_cert_file));
	handshake = tls_trial(false);
	if (handshake != NULL)
		tell("problem", handshake);
	else
		tell("warning", tls_trial(true));
}

/* A member without other voters serves whatever its certificates are */
static void
check_peer_certificates(const EtcdDir *dir)
{
	const char *address = NULL;
	bool		needs_others = false;
	PeerTrial	trial;
	ListCell   *cell;

	foreach(cell, dir->members)
	{
		const Etcdserverpb__Member *member = lfirst(cell);

		if (member->id == dir->member_id)
			address = address_from_urls(member->peerurls, member->n_peerurls);
		else if (!member->islearner && !setting_force_new_cluster)
			needs_others = true;
	}
	if (address == NULL)
		return;
	trial = peer_trial(address);
	if (needs_others && trial.verdict != PEER_TRIAL_UNDECIDED)
		tell("problem", trial.cause);
	else
		tell("warning", trial.cause);
}

static char *
joined(char **urls, size_t count)
{
	StringInfoData text;

	initStringInfo(&text);
	for (size_t i = 0; i < count; i++)
		appendStringInfo(&text, "%s%s", i > 0 ? "," : "", urls[i]);
	return text.data;
}

/* The launcher tries their ports (Reach.pm) */
static void
tell_peers(const EtcdDir *dir)
{
	ListCell   *cell;

	foreach(cell, dir->members)
	{
		const Etcdserverpb__Member *member = lfirst(cell);

		if (member->id == dir->member_id || member->name[0] == '\0')
			continue;
		tell("peer",
			 psprintf("%s\t%s\t%s",
					  joined(member->peerurls, member->n_peerurls),
					  joined(member->clienturls, member->n_clienturls),
					  member->name));
	}
}

static void
check_members(const EtcdDir *dir)
{
	const char *wrong = takeover_check_members(dir);
	StringInfoData names;
	int			voters = 0;
	int			started = 0;
	ListCell   *cell;

	initStringInfo(&names);
	foreach(cell, dir->members)
	{
		const Etcdserverpb__Member *member = lfirst(cell);

		voters += !member->islearner;
		started += !member->islearner && member->name[0] != '\0';
		appendStringInfo(&names, "%s%s%s", names.len > 0 ? ", " : "",
						 member->name[0] != '\0' ? member->name : "(unstarted)",
						 member->islearner ? " (learner)" : "");
	}
	tell("members", names.data);
	if (wrong != NULL)
		tell("problem", psprintf("The data directory does not fit.  %s", wrong));
	if (setting_force_new_cluster)
		tell("warning", "pg_quorum.force_new_cluster will remove all other members.");
	else if (started <= voters / 2)
		tell("problem",
			 psprintf("Only %d of the %d voters have ever run, and a takeover needs a majority.  Start the others in etcd, or use pg_quorum.force_new_cluster.",
					  started, voters));
}

/*
 * The size is an estimate, since only a load shows how full the pages get.  A
 * key is in up to three keyspaces, and in inner pages.
 */
static void
check_space(const EtcdTrial *trial, Room room, uint64 copies)
{
	uint64		store = trial->dir->keys * CHANGE_BYTES +
		trial->key_bytes * 5 + trial->value_bytes * 5 / 4;
	uint64		needed = INSTANCE_BYTES + Min(GROWTH_BYTES, 4 * store) +
		store + copies;

	if (room.free != ROOM_UNLIMITED)
		tell("space",
			 psprintf("about " UINT64_FORMAT " MB needed, and " UINT64_FORMAT " MB as the reserve of this volume; " UINT64_FORMAT " MB free once etcd has stopped",
					  needed / MB, room.reserve / MB, room.free / MB));
	if (room.spare < (int64) needed)
		tell("problem",
			 psprintf("The volume of the data directory lacks about " UINT64_FORMAT " MB.  Enlarge it, or compact and defragment etcd.",
					  (uint64) ((int64) needed - room.spare) / MB + 1));
	if (setting_quota_bytes > 0 && (double) store > setting_quota_bytes)
		tell("warning",
			 psprintf("The store may take " UINT64_FORMAT " MB, and then refuses writes.  Raise pg_quorum.quota_bytes, or compact the history.",
					  store / MB + 1));
}

static void
check_directory(const char *volume, uint64 copies, uint64 spare, bool has_keys)
{
	Volume		disk = disk_measure(volume);
	EtcdTrial	trial = etcd_dir_try(setting_etcd_data_dir);
	ListCell   *cell;

	foreach(cell, trial.problems)
		tell("problem", lfirst(cell));
	foreach(cell, trial.warnings)
		tell("warning", lfirst(cell));
	if (trial.dir == NULL)
		return;
	tell("cluster_version", trial.version);
	tell("store",
		 psprintf("revision " INT64_FORMAT ", " UINT64_FORMAT " %s",
				  trial.dir->revision, trial.dir->keys,
				  trial.dir->keys == 1 ?
				  "change of a key" : "changes of keys"));
	check_members(trial.dir);
	if (!setting_force_new_cluster)
		tell_peers(trial.dir);
	if (has_keys)
		check_peer_certificates(trial.dir);
	disk.free += spare;
	check_space(&trial, disk_room(disk), copies);
}

/*
 * The arguments are a path on the member's volume, the bytes that the launcher
 * would copy there, those that etcd frees when it stops, and whether the
 * launcher has provided all certificates and keys.
 */
Datum
launcher_check(PG_FUNCTION_ARGS)
{
	if (IsUnderPostmaster)
		elog(ERROR, "this function is only for single-user mode");
	settings_audit(false);
	tell("problem", settings_member_obstacle());
	tell("problem", settings_gateway_obstacle());
	if (PG_GETARG_BOOL(3))
		check_key_files();
	if (setting_etcd_data_dir[0] != '\0')
		check_directory(text_to_cstring(PG_GETARG_TEXT_PP(0)),
						PG_GETARG_INT64(1), PG_GETARG_INT64(2),
						PG_GETARG_BOOL(3));
	PG_RETURN_VOID();
}
