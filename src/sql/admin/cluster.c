/*-------------------------------------------------------------------------
 *
 * cluster.c
 *	  Views of the cluster, and functions that operate it.
 *
 * The views need only the loaded library.  They also work before CREATE
 * EXTENSION has created the store, while the raft worker is down, and on a
 * standby.  Columns whose values are not known are null.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/admin/cluster.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "tcop/tcopprot.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/timestamp.h"

#include "address/conninfo.h"
#include "health/health.h"
#include "member/courier/detour.h"
#include "member/membership/new_cluster.h"
#include "member/membership/powerloss.h"
#include "member/membership/revision_clock.h"
#include "member/network/connection.h"
#include "member/state/quarantine.h"
#include "member/state/timeouts.h"
#include "member/state/initial.h"
#include "member/trust/peer_role.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/sql.h"

#include "storage/open.h"
#include "storage/scrub.h"
#include "store/read/hash.h"
#include "store/read/meta.h"
#include "util/compat.h"
#include "util/read_only.h"
#include "util/reason.h"

/* ----------------------------------------------------------------
 *	quorum.status and quorum.members
 * ----------------------------------------------------------------
 */

/* A number for which 0 means "not known"; shown as null */
static void
add_known(SqlRow *row, uint64 value)
{
	row_add_if(row, value != 0, Int64GetDatum((int64) value));
}

/* The leader's name; its id if the name is not known; NULL without a leader */
static const char *
leader_name(const MemberStatus *status, List *members)
{
	const char *name = sql_member_name(members, status->leader_id);

	return name != NULL && name[0] != '\0' ? name :
		sql_id_text(status->leader_id);
}

/* Why the member is quarantined, and the way out; NULL if it is not */
static const char *
quarantine_text(const MemberStatus *status)
{
	if (status->role != MEMBER_QUARANTINED)
		return NULL;
	if (status->cause == CAUSE_REMOVED || status->cause == CAUSE_NOT_REPLACED ||
		status->cause == CAUSE_UNSAFE_SETTING || status->cause == CAUSE_DAMAGED)
		return status->reason;
	return psprintf("%s  Call quorum.rejoin() to join the cluster again as a fresh member.",
					status->reason);
}

/* All that is wrong, or NULL */
static const char *
reason_text(const MemberStatus *status)
{
	const char *reason = status->reason;
	char		problem[MEMBER_REASON_LEN];

	member_get_gateway_problem(problem);
	if (reason[0] == '\0' && problem[0] != '\0')
		reason = psprintf("etcd clients: %s", problem);
	if (status->no_leader[0] == '\0' || status->impaired)
		return reason[0] != '\0' ? reason : NULL;
	return psprintf("%s%s%s", status->no_leader, reason[0] != '\0' ? "  " : "",
					reason);
}

/* The active alarms; an alarm that several members raised appears once */
static Datum
alarm_array(const Quorum__StoreMeta *meta)
{
	List	   *names = NIL;

	for (int kind = ETCDSERVERPB__ALARM_TYPE__NOSPACE;
		 meta != NULL && kind <= ETCDSERVERPB__ALARM_TYPE__CORRUPT; kind++)
	{
		if (store_alarm_active(meta, kind))
			names = lappend(names, pstrdup(sql_alarm_name(kind)));
	}
	return sql_text_array(names);
}

/* A log entry, as far as quorum.status shows it */
typedef struct LogPosition
{
	uint64		index;
	uint64		term;
} LogPosition;

static void
read_last_entry(Relation log, void *arg)
{
	LogPosition *last = arg;

	if (logring_is_formatted(log))
		logring_read_last(log, &last->index, &last->term);
}

/*
 * Add term and index of the last log entry.  They come from the log itself,
 * since they are needed most when the raft worker cannot start.  Null if the
 * log does not exist, is locked or is damaged at its end.
 */
static void
add_last_entry(SqlRow *row)
{
	LogPosition last = {0};
	Relation	log = storage_open(STORAGE_LOG, AccessShareLock, true);

	if (log != NULL)
	{
		if (storage_try(log, read_last_entry, &last) != NULL)
			last.index = last.term = 0;
		relation_close(log, AccessShareLock);
	}
	add_known(row, last.term);
	add_known(row, last.index);
}

/* get_status(): the row of quorum.status */
SQL_FUNCTION(quorum_get_status)
{
	SqlRow		row = {0};
	MemberStatus status;
	Relation	store;
	Quorum__StoreMeta *meta = NULL;
	List	   *members = NIL;
	TreeStat	stat = {0};

	sql_require_member();
	member_get_status(&status);
	/* the status must also be shown while the store is locked */
	store = sql_open_store_if_any(true);
	if (store != NULL)
	{
		meta = store_read_meta(store);
		members = store_read_members(store);
		tree_stat(store, &stat);
		sql_end_read(store);
	}

	row_add_text(&row, sql_id_text(status.cluster_id));
	row_add_text(&row, sql_id_text(status.member_id));
	row_add_text(&row, status.name[0] != '\0' ? status.name : NULL);
	if (RecoveryInProgress())
		row_add_text(&row, "standby");
	else if (status.cause == CAUSE_REMOVED)
		row_add_text(&row, "removed");
	else
		row_add_text(&row, member_role_name(status.role));
	row_add_text(&row, leader_name(&status, members));
	add_known(&row, status.term);
	add_known(&row, status.commit_index);
	if (meta != NULL)
	{
		row_add_int64(&row, meta->applied_index);
		row_add_int64(&row, meta->revision);
		row_add_int64(&row, meta->compacted_revision);
		row_add_int64(&row, meta->live_keys);
		row_add_int64(&row, (int64) stat.pages * BLCKSZ);
		row_add_int64(&row, (int64) (stat.pages - stat.free_pages) * BLCKSZ);
	}
	while (row.n < 13)
		row_add_if(&row, false, 0);
	row_add(&row, alarm_array(meta));
	row_add_text(&row, quarantine_text(&status));
	row_add_text(&row, SQL_VERSION);
	row_add_text(&row, reason_text(&status));
	add_last_entry(&row);
	return row_result(fcinfo, &row);
}

static const MemberPeer *
find_peer(const MemberPeer *peers, int n, uint64 id)
{
	int			i;

	for (i = 0; i < n; i++)
	{
		if (peers[i].id == id)
			return &peers[i];
	}
	return NULL;
}

static const char *
peer_state(const Quorum__Member *member, const MemberPeer *peer)
{
	if (member->awaited)
		return "awaited";
	if (peer == NULL)
		return "unknown";
	if (peer->state[0] != '\0')
		return peer->state;
	return peer->connected ? "connected" : "disconnected";
}

static void
add_member_row(SqlRowSink *sink, const Quorum__Member *member,
			   const MemberStatus *status, const MemberPeer *peer)
{
	SqlRow		row = {0};
	bool		is_self = member->id == status->member_id;
	bool		is_leader = member->id == status->leader_id;
	uint64		match_index = 0;
	List	   *urls = NIL;

	if (is_self)
		match_index = status->last_index;
	else if (peer != NULL)
		match_index = peer->match_index;
	for (size_t i = 0; i < member->n_client_urls; i++)
		urls = lappend(urls, member->client_urls[i]);

	row_add_text(&row, sql_id_text(member->id));
	row_add_text(&row, member->name);
	row_add_text(&row, conninfo_public(member->conninfo));
	row_add(&row, sql_text_array(urls));
	row_add(&row, BoolGetDatum(member->is_learner));
	row_add(&row, BoolGetDatum(is_leader));
	row_add(&row, BoolGetDatum(is_self));
	add_known(&row, match_index);
	row_add_if(&row, status->role == MEMBER_LEADER && match_index != 0,
			   Int64GetDatum((int64) (status->last_index - match_index)));
	row_add_text(&row, is_self ? member_role_name(status->role) :
				 peer_state(member, peer));
	if (!is_self && peer != NULL && peer->last_heard != 0)
		row_add(&row, TimestampTzGetDatum(GetCurrentTimestamp() -
										  (clock_now() - peer->last_heard)));
	else
		row_add_if(&row, false, 0);
	sql_sink_row(sink, row.values, row.isnull);
}

/* get_members(): the rows of quorum.members */
SQL_FUNCTION(quorum_get_members)
{
	MemberPeer	peers[MEMBER_MAX_PEERS];
	int			n_peers;
	SqlRowSink	sink;
	MemberStatus status;
	Relation	store;
	ListCell   *lc;
	List	   *members;

	sql_require_member();
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	store = sql_open_store_if_any(false);
	if (store == NULL)
		return (Datum) 0;
	members = initial_use_configured(store_read_members(store));
	sql_end_read(store);

	member_get_status(&status);
	n_peers = member_get_peers(peers, MEMBER_MAX_PEERS);
	foreach(lc, members)
	{
		const Quorum__Member *member = lfirst(lc);

		add_member_row(&sink, member, &status,
					   find_peer(peers, n_peers, member->id));
	}
	sql_sink_end(&sink);
	return (Datum) 0;
}

/* ----------------------------------------------------------------
 *	Checks
 * ----------------------------------------------------------------
 */

/* hash_kv(revision) returns (hash, revision, compacted_revision) */
SQL_FUNCTION(quorum_hash_kv)
{
	int64		revision = sql_arg_count(fcinfo, 0, "revision");
	uint32		hash = 0;
	int64		hash_revision = 0;
	int64		compacted_revision = 0;
	Quorum__StoreMeta *meta;
	StoreError	error;
	Relation	store;
	SqlRow		row = {0};

	store = sql_begin_read(true);
	error = store_hash_kv(store, sql_caller(store), revision,
						  &hash, &hash_revision, &compacted_revision);
	meta = store_read_meta(store);
	sql_end_read(store);
	if (error != STORE_OK)
		sql_raise(error, meta->revision, meta->compacted_revision);

	row_add_int64(&row, hash);
	row_add_int64(&row, hash_revision);
	row_add_int64(&row, compacted_revision);
	return row_result(fcinfo, &row);
}

static void
report_finding(const char *relation, BlockNumber block, const char *finding,
			   void *arg)
{
	SqlRowSink *sink = arg;
	SqlRow		row = {0};

	if (storage_damage_hook != NULL && block != InvalidBlockNumber)
		damage_note(strcmp(relation, "raft_log") == 0, block, DAMAGE_CONTENTS);
	row_add_text(&row, relation);
	row_add_if(&row, block != InvalidBlockNumber, Int64GetDatum(block));
	row_add_text(&row, finding);
	sql_sink_row(sink, row.values, row.isnull);
}

static void
count_finding(const char *relation, BlockNumber block, const char *finding,
			  void *arg)
{
	(*(int64 *) arg)++;
}

/* The arguments of storage_check() */
typedef struct PageCheck
{
	StorageKind kind;
	StorageReport report;
	void	   *arg;
} PageCheck;

static void
check_pages(Relation rel, void *arg)
{
	const PageCheck *check = arg;

	storage_check(rel, check->kind, check->report, check->arg);
}

/* Also the free pages, and those that shared buffers hide */
static void
check_disk(Relation rel, void *arg)
{
	StorageKind kind = *(StorageKind *) arg;

	if (kind == STORAGE_LOG ? logring_is_formatted(rel) :
		tree_is_formatted(rel))
	{
		for (uint32 i = 0, n = scrub_portions(rel, kind); i < n; i++)
			scrub_portion(rel, kind, i);
	}
	else if (damage_is_noted())
		ereport(ERROR, (errdamage(rel), errmsg("the first page is missing")));
}

/*
 * Run storage_check().  A page that cannot be read at all becomes a finding
 * too: one without a block number, since the message names the block.  It ends
 * the check of this relation.
 */
static void
check_all_pages(Relation rel, StorageKind kind, StorageReport report, void *arg)
{
	PageCheck	check = {kind, report, arg};
	const char *damage = storage_try(rel, check_pages, &check);

	if (damage != NULL)
		report(RelationGetRelationName(rel), InvalidBlockNumber, damage, arg);
}

/*
 * Verify a relation.
 *
 * The first pass runs while the raft worker writes, so a finding may only show
 * a change in progress.  If there is any finding, a second pass repeats the
 * check while the worker is locked out, and only its findings are reported.
 * An intact store is therefore verified without delaying the member, whatever
 * its size.
 */
static void
check_relation(SqlRowSink *sink, StorageKind kind)
{
	LOCKMODE	exclusive = RecoveryInProgress() ? AccessShareLock :
		ExclusiveLock;
	int64		findings = 0;
	const char *damage;
	Relation	rel;

	rel = storage_open(kind, AccessShareLock, false);
	if (rel == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("no_store"),
				 errmsg("relation \"quorum.%s\" does not exist",
						kind == STORAGE_LOG ? "raft_log" : "mvcc"),
				 errhint("Run CREATE EXTENSION pg_quorum.")));
	check_all_pages(rel, kind, count_finding, &findings);
	if (findings == 0 && !RecoveryInProgress() &&
		(damage = storage_try(rel, check_disk, &kind)) != NULL)
		report_finding(RelationGetRelationName(rel), InvalidBlockNumber, damage,
					   sink);
	relation_close(rel, AccessShareLock);
	if (findings == 0)
		return;

	rel = storage_open(kind, exclusive, false);
	if (rel == NULL)
		return;
	check_all_pages(rel, kind, report_finding, sink);
	relation_close(rel, exclusive);
}

/* check(): (relation, block, finding); no rows if everything is intact */
PG_FUNCTION_INFO_V1(quorum_check);
Datum
quorum_check(PG_FUNCTION_ARGS)
{
	SqlRowSink	sink;
	DamageNote	before = damage_is_noted() ? damage_get() : (DamageNote) {0};

	proxy_refuse();
	sql_sink_begin(&sink, fcinfo, SQL_TEXT);
	check_relation(&sink, STORAGE_LOG);
	check_relation(&sink, STORAGE_TREE);
	if (before.found_at != 0)
		damage_note_sound(&before, true);
	sql_sink_end(&sink);
	return (Datum) 0;
}

/* ----------------------------------------------------------------
 * Leaving quarantine, and connections from other members
 * ----------------------------------------------------------------
 */

/* As skip_revisions: the default, the clock.  -1, a likely slip, fails. */
#define SKIP_TO_CLOCK			(-2)

/*
 * Raise an error if this member follows or is a leader.  The raft worker checks
 * that again, but does not say who leads.
 */
static void
refuse_with_leader(const char *detail)
{
	MemberStatus status;
	Relation	store;
	const char *leader;

	member_get_status(&status);
	if (status.leader_id == 0)
		return;
	store = member_open_store();
	leader = leader_name(&status, store_read_members(store));
	sql_end_read(store);
	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 errreason("has_leader"),
			 errmsg("the cluster has a leader, member \"%s\"", leader),
			 errdetail_internal("%s", detail)));
}

/*
 * The member would give up its place, and then take no part in its next cluster
 * either.
 */
static void
refuse_with_unsafe_setting(void)
{
	const char *setting = powerloss_unsafe_setting();

	if (setting != NULL && !setting_allow_fsync_off)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("wrong_state"),
				 errmsg("this member takes part in no cluster while %s is off",
						setting),
				 quarantine_errhint(CAUSE_UNSAFE_SETTING)));
}

PG_FUNCTION_INFO_V1(quorum_rejoin);
Datum
quorum_rejoin(PG_FUNCTION_ARGS)
{
	bool		any_cluster = PG_NARGS() > 0 && sql_arg_bool(fcinfo, 0);

	proxy_refuse();
	sql_require_local_write("rejoin");
	/* the damage may be where the users are */
	if (!damage_is_noted() || !superuser())
		sql_require_admin();
	refuse_with_unsafe_setting();
	if (any_cluster)
		refuse_with_leader("Only a member that is quarantined or has no leader can join another cluster.");
	member_rejoin(any_cluster);
	PG_RETURN_BOOL(true);
}

/* join_cluster(conninfo, force) */
PG_FUNCTION_INFO_V1(quorum_join_cluster);
Datum
quorum_join_cluster(PG_FUNCTION_ARGS)
{
	char	   *address = sql_arg_conninfo(fcinfo, 0);
	bool		force = sql_arg_bool(fcinfo, 1);
	Ruling		ruling = {.reason = RULING_SAFE};
	Relation	store;

	if (strlen(address) >= MEMBER_ADDRESS_LEN)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("the address must be shorter than %d bytes",
						MEMBER_ADDRESS_LEN)));
	proxy_refuse();
	sql_require_local_write("join_cluster");
	sql_require_admin();
	refuse_with_unsafe_setting();
	if (!force && (store = member_open_store_if_any()) != NULL)
	{
		ruling = health_judge_joining(store, address);
		relation_close(store, AccessShareLock);
	}
	if (ruling.reason != RULING_SAFE)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("member_works"),
				 errmsg("this member stays in its cluster"),
				 errdetail_internal("%s", ruling.cause),
				 errhint("To discard its data all the same, pass force => true.")));
	member_join_cluster(address);
	PG_RETURN_BOOL(true);
}

/* The judge is unsettled only for the first seconds of the member. */
static void
refuse_if_others_answer(void)
{
	Ruling		ruling = {.reason = RULING_UNKNOWN};
	Relation	store;

	while ((store = member_open_store_if_any()) != NULL)
	{
		ruling = health_judge(store, STEP_NEW_CLUSTER, 0);
		relation_close(store, AccessShareLock);
		if (ruling.reason != RULING_UNSETTLED)
			break;
		pg_usleep(PARK_MS * 1000L);
		CHECK_FOR_INTERRUPTS();
	}
	if (ruling.reason == RULING_OTHERS_ANSWER)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("others_answer"),
				 errmsg("a new cluster could run beside another one"),
				 errdetail_internal("%s", ruling.cause),
				 errhint("See quorum.diagnose().  To go on all the same, call quorum.new_cluster(skip_revisions => -2, force => true).")));
}

static bool
visit_next(const LogEntry *entry, void *arg)
{
	return true;
}

/*
 * Read what the new cluster will start from.  Damage must raise its error now,
 * while the member can still join its old cluster again.
 */
static void
refuse_if_damaged(void)
{
	Relation	store = member_open_store_if_any();
	Relation	log;

	if (store == NULL)
		return;
	(void) store_read_members(store);
	log = storage_open(STORAGE_LOG, AccessShareLock, false);
	if (log != NULL)
	{
		LogBounds	bounds = {0};

		if (logring_is_formatted(log))
			logring_read_bounds(log, &bounds);
		if (bounds.last_index > bounds.base_index)
			logring_visit(log, bounds.first_index, bounds.last_index,
						  visit_next, NULL);
		relation_close(log, AccessShareLock);
	}
	relation_close(store, AccessShareLock);
}

/* The revision for a new cluster, as an argument of member_new_cluster() */
static int64
revision_of_clock(void)
{
	Relation	store = member_open_store_if_any();
	int64		revision = 0;

	if (store != NULL)
	{
		revision = store_read_meta(store)->revision;
		relation_close(store, AccessShareLock);
	}
	return revision_clock_recover(revision);
}

PG_FUNCTION_INFO_V1(quorum_new_cluster);
Datum
quorum_new_cluster(PG_FUNCTION_ARGS)
{
	bool		to_clock = PG_NARGS() == 0 || PG_ARGISNULL(0) ||
		sql_arg_int64(fcinfo, 0) == SKIP_TO_CLOCK;
	int64		skip = to_clock ? 0 :
		sql_arg_count(fcinfo, 0, "skip_revisions");
	bool		force = PG_NARGS() > 1 && sql_arg_bool(fcinfo, 1);

	if (skip > MAX_SKIP_REVISIONS)
		ereport(ERROR,
				(errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE),
				 errmsg("skip_revisions must not be greater than %lld",
						(long long) MAX_SKIP_REVISIONS)));
	proxy_refuse();
	sql_require_local_write("new_cluster");
	sql_require_admin();
	refuse_with_unsafe_setting();
	refuse_with_leader("Only a member that is quarantined or has no leader can found a new cluster.");
	refuse_if_damaged();
	if (!force)
		refuse_if_others_answer();
	member_new_cluster(to_clock ? revision_of_clock() : skip);
	PG_RETURN_BOOL(true);
}

/*
 * sql_require_peer
 *
 * EXECUTE on the functions that members call on each other is granted only to
 * quorum_peer.  This second check makes sure that a careless GRANT does not
 * give clients access to the consensus protocol.
 */
void
sql_require_peer(void)
{
	if (!peer_role_is_granted(GetUserId()))
		ereport(ERROR,
				(errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				 errmsg("permission denied to act as a member of the quorum"),
				 errdetail("Only roles with privileges of the role \"%s\" may do so.",
						   PEER_ROLE)));
}

/* raft_stream(): serve another member's connection */
PG_FUNCTION_INFO_V1(quorum_raft_stream);
Datum
quorum_raft_stream(PG_FUNCTION_ARGS)
{
	sql_require_peer();
	sql_require_member();
	refuse_during_recovery("quorum.raft_stream()");
	procedure_require_nonatomic(fcinfo);
	if (debug_query_string != NULL &&
		strcmp(debug_query_string, PEER_COURIER_CALL) == 0)
		detour_serve();
	else
		member_serve_peer();
	PG_RETURN_BOOL(true);
}
