/*-------------------------------------------------------------------------
 *
 * metrics.c
 *	  The page /metrics: counters of the member and its gateway for Prometheus.
 *
 * A metric that means the same as one of etcd's has etcd's name, so that
 * etcd's dashboards and alerts work.  Metrics of etcd that have no meaning
 * here are left out. Metrics that etcd does not have are called pg_quorum_*.
 * The process_* metrics describe the gateway worker only, which is one of
 * several processes of a member.
 *
 * Labels are in alphabetical order, as in etcd: scripts match whole lines.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/metrics.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/timestamp.h"

#include "gateway/application_metrics.h"
#include "gateway/call/request.h"
#include "gateway/call/stats.h"
#include "gateway/certificate_metrics.h"
#include "gateway/services/watch/watch_hub.h"
#include "gateway/memory/claim.h"
#include "gateway/metrics.h"
#include "gateway/refusing.h"
#include "gateway/services/version.h"
#include "gateway/transport/stats.h"
#include "health/refusals.h"
#include "member/upkeep/space.h"
#include "member/member.h"
#include "member/shmem/shared.h"
#include "member/shmem/stats.h"
#include "member/volume/sizes.h"
#include "settings/settings.h"
#include "storage/tree/tree.h"
#include "store/read/meta.h"

uint64		metrics_health_passed;
uint64		metrics_health_failed;

/* ----------------------------------------------------------------
 *	Prometheus' text form
 * ----------------------------------------------------------------
 */

static void
begin(StringInfo text, const char *name, const char *type, const char *help)
{
	appendStringInfo(text, "# HELP %s %s\n# TYPE %s %s\n", name, help, name,
					 type);
}

static void
simple(StringInfo text, const char *name, const char *type, const char *help,
	   double value)
{
	begin(text, name, type, help);
	appendStringInfo(text, "%s %.17g\n", name, value);
}

static void
counter(StringInfo text, const char *name, const char *help, double value)
{
	simple(text, name, "counter", help, value);
}

static void
gauge(StringInfo text, const char *name, const char *help, double value)
{
	simple(text, name, "gauge", help, value);
}

/*
 * Writes the samples of a histogram.  "labels" is the text between the
 * braces, or "" for no labels.
 */
static void
histogram_samples(StringInfo text, const char *name, const char *labels,
				  const StatsHistogram *histogram)
{
	const char *comma = labels[0] != '\0' ? "," : "";
	uint64		count = 0;
	int			i;

	for (i = 0; i < STATS_BUCKETS; i++)
	{
		count += histogram->buckets[i];
		appendStringInfo(text, "%s_bucket{%s%sle=\"%g\"} " UINT64_FORMAT "\n",
						 name, labels, comma,
						 (double) STATS_BUCKET_USEC(i) / 1e6, count);
	}
	count += histogram->buckets[STATS_BUCKETS];
	appendStringInfo(text, "%s_bucket{%s%sle=\"+Inf\"} " UINT64_FORMAT "\n",
					 name, labels, comma, count);
	if (labels[0] != '\0')
	{
		appendStringInfo(text, "%s_sum{%s} %.17g\n", name, labels,
						 histogram->sum_usec / 1e6);
		appendStringInfo(text, "%s_count{%s} " UINT64_FORMAT "\n", name, labels,
						 count);
	}
	else
	{
		appendStringInfo(text, "%s_sum %.17g\n", name,
						 histogram->sum_usec / 1e6);
		appendStringInfo(text, "%s_count " UINT64_FORMAT "\n", name, count);
	}
}

static void
add_histogram(StatsHistogram *to, const StatsHistogram *from)
{
	int			i;

	for (i = 0; i <= STATS_BUCKETS; i++)
		to->buckets[i] += from->buckets[i];
	to->sum_usec += from->sum_usec;
}

/* ----------------------------------------------------------------
 *	The member
 * ----------------------------------------------------------------
 */

static void
member_metrics(StringInfo text, const MemberStatus *status)
{
	MemberStats stats;

	member_get_stats(&stats);
	begin(text, "etcd_server_id", "gauge",
		  "ID of this member, as a label.");
	appendStringInfo(text, "etcd_server_id{server_id=\"%llx\"} 1\n",
					 (unsigned long long) status->member_id);
	begin(text, "etcd_server_version", "gauge",
		  "Version of etcd's API that this member serves.");
	appendStringInfoString(text,
						   "etcd_server_version{server_version=\"" GATEWAY_VERSION "\"} 1\n");
	begin(text, "etcd_cluster_version", "gauge",
		  "Version of etcd's API that the cluster serves.");
	appendStringInfoString(text,
						   "etcd_cluster_version{cluster_version=\"" GATEWAY_CLUSTER_VERSION "\"} 1\n");
	gauge(text, "etcd_server_has_leader",
		  "Whether this member has a leader, and serves with it.",
		  member_serving() == SERVING);
	counter(text, "pg_quorum_serving_lapses_total",
			"Times that this member has begun to send its clients away.",
			member_lapses());
	gauge(text, "pg_quorum_damaged",
		  "Whether this member knows of damage in its store or log.",
		  damage_is_noted());
	gauge(text, "pg_quorum_recent_repairs",
		  "Repairs of damage since the last week without one.",
		  damage_get().repairs);
	gauge(text, "etcd_server_is_leader", "Whether this member leads.",
		  status->role == MEMBER_LEADER);
	gauge(text, "etcd_server_is_learner", "Whether this member is a learner.",
		  status->stays_learner);
	counter(text, "etcd_server_leader_changes_seen_total",
			"Changes of the leader seen.",
			stats.counters[STAT_LEADER_CHANGES]);
	gauge(text, "etcd_server_proposals_committed_total",
		  "Index of the last committed entry.", status->commit_index);
	gauge(text, "etcd_server_proposals_applied_total",
		  "Index of the last applied entry.", status->applied_index);
	gauge(text, "etcd_server_proposals_pending",
		  "Commands of local clients not answered yet.",
		  member_pending_commands());
	counter(text, "etcd_server_proposals_failed_total",
			"Commands of gateway clients not answered in time.",
			member_calls_count(gateway_requests).failed_commands);
	counter(text, "etcd_server_read_indexes_failed_total",
			"Linearizable reads of gateway clients not answered in time.",
			member_calls_count(gateway_requests).failed_reads);
	counter(text, "etcd_server_slow_read_indexes_total",
			"Requests for a read index that failed or took long.",
			stats.counters[STAT_SLOW_ROUNDS]);
	counter(text, "etcd_server_heartbeat_send_failures_total",
			"Heartbeats that this member sent late as the leader.",
			stats.counters[STAT_LATE_HEARTBEATS]);
	counter(text, "etcd_debugging_server_lease_expired_total",
			"Leases that expired while this member led.",
			stats.counters[STAT_EXPIRED_LEASES]);
	counter(text, "etcd_mvcc_put_total", "Puts that this member has applied.",
			stats.counters[STAT_KEYS_PUT]);
	counter(text, "etcd_mvcc_delete_total",
			"Deletions of keys that this member has applied.",
			stats.counters[STAT_KEYS_DELETED]);
	counter(text, "etcd_server_slow_apply_total",
			"Batches of entries that took long to apply.",
			stats.counters[STAT_SLOW_APPLIES]);
	counter(text, "etcd_server_health_success", "Checks of health that passed.",
			metrics_health_passed);
	counter(text, "etcd_server_health_failures",
			"Checks of health that failed.", metrics_health_failed);
}

static void
refusal_metrics(StringInfo text, const MemberStatus *status)
{
	bool		present[REFUSING_COUNT];

	refusing_find(status, present);
	begin(text, "pg_quorum_refusing", "gauge",
		  "Whether this member refuses clients for this cause.");
	for (Refusing state = 0; state < REFUSING_COUNT; state++)
		appendStringInfo(text, "pg_quorum_refusing{cause=\"%s\"} %d\n",
						 refusing_name(state), present[state]);
	begin(text, "pg_quorum_sql_refusals_total", "counter",
		  "Calls and logins of SQL clients that were refused, by cause.");
	for (int i = 0; refusals_cause(i) != NULL; i++)
		appendStringInfo(text,
						 "pg_quorum_sql_refusals_total{cause=\"%s\"} " UINT64_FORMAT "\n",
						 refusals_cause(i), refusals_count(i));
}

static void
disk_metrics(StringInfo text)
{
	Room		room = sizes_room();
	MemberReport report;

	member_get_report(&report);
	gauge(text, "pg_quorum_disk_slow", "Whether this member's disk is slow.",
		  report.effort.slow_disk);
	if (room.free == ROOM_UNLIMITED)
		return;
	gauge(text, "pg_quorum_disk_free_bytes",
		  "Free space on the fullest of this member's disks.", room.free);
	gauge(text, "pg_quorum_disk_reserve_bytes",
		  "Free space below which writes can be refused.", room.reserve);
}

static void
duration_metrics(StringInfo text)
{
	StatsHistogram fsync;
	StatsHistogram other;

	member_get_histogram(HISTOGRAM_FSYNC, &fsync);
	member_get_histogram(HISTOGRAM_FLUSHER_FSYNC, &other);
	add_histogram(&fsync, &other);
	begin(text, "etcd_disk_wal_fsync_duration_seconds", "histogram",
		  "Time that flushes of the log took.");
	histogram_samples(text, "etcd_disk_wal_fsync_duration_seconds", "", &fsync);

	/* A batch of applied entries corresponds to a backend commit in etcd. */
	member_get_histogram(HISTOGRAM_APPLY, &other);
	begin(text, "etcd_disk_backend_commit_duration_seconds", "histogram",
		  "Time taken to write a batch of entries.");
	histogram_samples(text, "etcd_disk_backend_commit_duration_seconds", "",
					  &other);
	begin(text, "etcd_server_apply_duration_seconds", "histogram",
		  "Time taken to apply a batch of entries.");
	histogram_samples(text, "etcd_server_apply_duration_seconds",
					  "op=\"batch\",success=\"true\",version=\"v3\"", &other);

	begin(text, "etcd_server_range_duration_seconds", "histogram",
		  "Time taken to read a range for a client.");
	member_get_histogram(HISTOGRAM_RANGE, &other);
	histogram_samples(text, "etcd_server_range_duration_seconds",
					  "success=\"true\"", &other);
	member_get_histogram(HISTOGRAM_RANGE_FAILED, &other);
	histogram_samples(text, "etcd_server_range_duration_seconds",
					  "success=\"false\"", &other);
}

static void
peer_metrics(StringInfo text, uint64 self)
{
	static const struct
	{
		const char *name;
		const char *help;
		const char *label;
		PeerCounter which;
	}			counters[] = {
		{"etcd_network_peer_sent_bytes_total", "Bytes sent to another member.",
			"To",
		PEER_STAT_BYTES_SENT},
		{"etcd_network_peer_received_bytes_total",
			"Bytes received from another member.", "From",
		PEER_STAT_BYTES_RECEIVED},
		{"etcd_network_peer_sent_failures_total",
			"Connections to another member lost or not made.",
		"To", PEER_STAT_FAILURES}
	};
	MemberPeer	peers[MEMBER_MAX_PEERS];
	PeerStats	stats[MEMBER_MAX_PEERS];
	int			npeers = member_get_peers(peers, MEMBER_MAX_PEERS);
	int			nstats = member_get_peer_stats(stats, MEMBER_MAX_PEERS);
	char		labels[64];
	size_t		k;
	int			i;

	begin(text, "etcd_network_active_peers", "gauge",
		  "Whether another member is connected.");
	for (i = 0; i < npeers; i++)
		appendStringInfo(text,
						 "etcd_network_active_peers{Local=\"%llx\",Remote=\"%llx\"} %d\n",
						 (unsigned long long) self,
						 (unsigned long long) peers[i].id, peers[i].connected);
	begin(text, "etcd_network_known_peers", "gauge", "The other members.");
	for (i = 0; i < npeers; i++)
		appendStringInfo(text,
						 "etcd_network_known_peers{Local=\"%llx\",Remote=\"%llx\"} 1\n",
						 (unsigned long long) self,
						 (unsigned long long) peers[i].id);
	for (k = 0; k < lengthof(counters); k++)
	{
		begin(text, counters[k].name, "counter", counters[k].help);
		for (i = 0; i < nstats; i++)
			appendStringInfo(text, "%s{%s=\"%llx\"} " UINT64_FORMAT "\n",
							 counters[k].name,
							 counters[k].label,
							 (unsigned long long) stats[i].id,
							 stats[i].counters[counters[k].which]);
	}
	begin(text, "etcd_network_peer_round_trip_time_seconds", "histogram",
		  "Time from a heartbeat or a probe to its answer.");
	for (i = 0; i < nstats; i++)
	{
		snprintf(labels, sizeof(labels), "To=\"%llx\"",
				 (unsigned long long) stats[i].id);
		histogram_samples(text, "etcd_network_peer_round_trip_time_seconds",
						  labels, &stats[i].rtt);
	}
}

static void
store_metrics(StringInfo text, Relation store)
{
	Quorum__StoreMeta *meta = store_read_meta(store);
	TreeStat	stat;
	uint64		in_use;
	uint64		limit;

	/*
	 * Free pages are left out of etcd's metrics.  They do not count towards
	 * the limit, and the member gives them back by itself, so etcd's alerts
	 * about them would be false.
	 */
	tree_stat(store, &stat);
	in_use = (uint64) (stat.pages - stat.free_pages) * BLCKSZ;
	gauge(text, "etcd_mvcc_db_total_size_in_bytes",
		  "Size of the store's pages in use.", in_use);
	gauge(text, "etcd_mvcc_db_total_size_in_use_in_bytes",
		  "Size of the store's pages in use.", in_use);
	gauge(text, "pg_quorum_store_file_bytes",
		  "Size of the store's file, including free pages.",
		  (double) stat.pages * BLCKSZ);
	gauge(text, "pg_quorum_cluster_version",
		  "The version of pg_quorum's formats that all members know.",
		  meta->format);
	limit = space_size_limit(in_use, (uint64) stat.free_pages * BLCKSZ);
	if (limit > 0)
		gauge(text, "etcd_server_quota_backend_bytes",
			  "Size limit of the store; without a quota or on a disk that is short, what fits.",
			  limit);
	gauge(text, "etcd_debugging_mvcc_keys_total", "Number of keys.",
		  meta->live_keys);
	gauge(text, "etcd_debugging_mvcc_current_revision", "The current revision.",
		  meta->revision);
	gauge(text, "etcd_debugging_mvcc_compact_revision",
		  "The last compacted revision.", meta->compacted_revision);
}

/* ----------------------------------------------------------------
 *	The gateway
 * ----------------------------------------------------------------
 */

static const char *
grpc_type(const Method *method)
{
	if (method->client_streams)
		return method->server_streams ? "bidi_stream" : "client_stream";
	return method->server_streams ? "server_stream" : "unary";
}

/* Makes the labels of a method from its path, "/service/method" */
static void
method_labels(const Method *method, char *labels, size_t size)
{
	const char *service = method->path + 1;
	const char *slash = strchr(service, '/');

	snprintf(labels, size,
			 "grpc_method=\"%s\",grpc_service=\"%.*s\",grpc_type=\"%s\"",
			 slash + 1, (int) (slash - service), service, grpc_type(method));
}

#define METHOD_LABELS_BYTES		192

typedef enum MethodCounter
{
	METHOD_STARTED,
	METHOD_RECEIVED,
	METHOD_SENT
} MethodCounter;

static void
method_counter(StringInfo text, const char *name, const char *help,
			   MethodCounter which)
{
	int			i;

	begin(text, name, "counter", help);
	for (i = 0; i < method_count(); i++)
	{
		const MethodStats *stats = method_stats(method_at(i));
		char		labels[METHOD_LABELS_BYTES];
		uint64		value = which == METHOD_STARTED ? stats->started :
			which == METHOD_RECEIVED ? stats->messages_in : stats->messages_out;

		method_labels(method_at(i), labels, sizeof(labels));
		appendStringInfo(text, "%s{%s} " UINT64_FORMAT "\n", name, labels,
						 value);
	}
}

/*
 * All statuses are listed from the beginning, also those that have not
 * occurred.  If a counter appeared with its first error, Prometheus would not
 * see an increase.
 */
static void
handled_counter(StringInfo text)
{
	static const char *const codes[GRPC_CODES] = {
		"OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded",
			"NotFound",
		"AlreadyExists", "PermissionDenied", "ResourceExhausted",
			"FailedPrecondition",
		"Aborted", "OutOfRange", "Unimplemented", "Internal", "Unavailable",
			"DataLoss",
		"Unauthenticated"
	};
	int			i;
	int			code;

	begin(text, "grpc_server_handled_total", "counter",
		  "Calls that have ended, by their status.");
	for (i = 0; i < method_count(); i++)
	{
		const MethodStats *stats = method_stats(method_at(i));
		char		labels[METHOD_LABELS_BYTES];

		method_labels(method_at(i), labels, sizeof(labels));
		for (code = 0; code < GRPC_CODES; code++)
			appendStringInfo(text,
							 "grpc_server_handled_total{grpc_code=\"%s\",%s} " UINT64_FORMAT "\n",
							 codes[code], labels, stats->handled[code]);
	}
}

/* To keep the page short, a method is listed when it has been called */
static void
handling_times(StringInfo text)
{
	begin(text, "grpc_server_handling_seconds", "histogram",
		  "Time from the beginning of a call to its end.");
	for (int i = 0; i < method_count(); i++)
	{
		const MethodStats *stats = method_stats(method_at(i));
		StatsHistogram all = {0};
		char		labels[METHOD_LABELS_BYTES];

		if (stats->started == 0)
			continue;
		for (int reads = 0; reads < 2; reads++)
		{
			add_histogram(&all, &stats->times[reads][false]);
			add_histogram(&all, &stats->times[reads][true]);
		}
		method_labels(method_at(i), labels, sizeof(labels));
		histogram_samples(text, "grpc_server_handling_seconds", labels, &all);
	}
}

/* etcd's name for the requests of a method; NULL if it does not time them */
static const char *
request_type(const Method *method)
{
	static const char auth[] = "/etcdserverpb.Auth/";
	static const char *const same[] = {
		"Range", "Put", "DeleteRange", "Txn", "LeaseGrant", "LeaseRevoke",
		"Alarm", "Authenticate", "AuthEnable", "AuthDisable", "AuthStatus"
	};
	const char *name = strrchr(method->path, '/') + 1;

	for (size_t i = 0; i < lengthof(same); i++)
	{
		if (strcmp(name, same[i]) == 0)
			return name;
	}
	if (strncmp(method->path, auth, strlen(auth)) == 0)
		return psprintf("Auth%s", name);
	return strcmp(name, "Compact") == 0 ? "Compaction" : NULL;
}

static void
request_samples(StringInfo text, const char *type,
				const StatsHistogram times[2])
{
	static const StatsHistogram empty;

	for (int success = 0; success < 2; success++)
	{
		if (memcmp(&times[success], &empty, sizeof(empty)) != 0)
			histogram_samples(text, "etcd_server_request_duration_seconds",
							  psprintf("success=\"%s\",type=\"%s\"",
									   success ? "true" : "false", type),
							  &times[success]);
	}
}

static void
request_times(StringInfo text)
{
	begin(text, "etcd_server_request_duration_seconds", "histogram",
		  "Time taken to answer a request, by its type.");
	for (int i = 0; i < method_count(); i++)
	{
		const MethodStats *stats = method_stats(method_at(i));
		const char *type = request_type(method_at(i));

		if (type == NULL)
			continue;
		request_samples(text, type, stats->times[false]);
		request_samples(text, "ReadonlyTxn", stats->times[true]);
	}
}

/* Number of calls of a method that have not ended */
static uint64
under_way(const Method *method)
{
	const MethodStats *stats = method_stats(method);
	uint64		ended = 0;
	int			code;

	for (code = 0; code < GRPC_CODES; code++)
		ended += stats->handled[code];
	return stats->started > ended ? stats->started - ended : 0;
}

static void
client_metrics(StringInfo text)
{
	const ClientVersion *version;
	int			i;

	method_counter(text, "grpc_server_started_total", "Calls that have begun.",
				   METHOD_STARTED);
	handled_counter(text);
	handling_times(text);
	request_times(text);
	method_counter(text, "grpc_server_msg_received_total",
				   "Messages from clients.", METHOD_RECEIVED);
	method_counter(text, "grpc_server_msg_sent_total", "Messages to clients.",
				   METHOD_SENT);

	begin(text, "etcd_server_client_requests_total", "counter",
		  "Calls of clients, by the version of the API that they use.");
	for (i = 0; (version = client_version_at(i)) != NULL; i++)
		appendStringInfo(text,
						 "etcd_server_client_requests_total{client_api_version=\"%s\",type=\"unary\"} " UINT64_FORMAT "\n"
						 "etcd_server_client_requests_total{client_api_version=\"%s\",type=\"stream\"} " UINT64_FORMAT "\n",
						 version->name, version->unary, version->name,
						 version->streams);
	counter(text, "etcd_network_client_grpc_received_bytes_total",
			"Bytes of messages from clients.", call_stats.bytes_in);
	counter(text, "etcd_network_client_grpc_sent_bytes_total",
			"Bytes of messages to clients.", call_stats.bytes_out);
	gauge(text, "pg_quorum_gateway_connections", "Connections of clients.",
		  transport_stats.connections);
	gauge(text, "pg_quorum_gateway_buffered_bytes", "Memory held for clients.",
		  transport_stats.buffered);
	gauge(text, "pg_quorum_gateway_memory_limit_bytes",
		  "Most memory that is held for clients.",
		  setting_client_memory * 1024.0);
	gauge(text, "pg_quorum_gateway_waiting_answers",
		  "Answers that wait for memory.", claims_waiting());
	counter(text, "pg_quorum_gateway_shed_connections_total",
			"Busy connections closed, and calls cancelled, for want of memory.",
			transport_stats.shed);
	counter(text, "pg_quorum_gateway_refused_connections_total",
			"Connections refused because there were too many.",
			transport_stats.refused);
	counter(text, "pg_quorum_gateway_dismissed_connections_total",
			"Idle connections closed because there were too many, or memory was short.",
			transport_stats.dismissed);
}

/*
 * etcd counts these operations where the store executes them.  Here they are
 * counted by calls, so the operations within a transaction are not counted
 * separately.
 */
static void
service_metrics(StringInfo text)
{
	static const struct
	{
		const char *path;
		const char *name;
		const char *help;
	}			metrics[] = {
		{"/etcdserverpb.KV/Range", "etcd_mvcc_range_total",
			"Ranges read for clients."},
		{"/etcdserverpb.KV/Txn", "etcd_mvcc_txn_total",
			"Transactions of clients."},
		{"/etcdserverpb.Lease/LeaseGrant", "etcd_debugging_lease_granted_total",
		"Leases granted to clients."},
		{"/etcdserverpb.Lease/LeaseRevoke",
			"etcd_debugging_lease_revoked_total",
		"Leases revoked by clients."},
		{"/etcdserverpb.Lease/LeaseKeepAlive",
			"etcd_debugging_lease_renewed_total",
		"Renewals of leases of clients."},
	};
	const Method *method;
	size_t		i;

	for (i = 0; i < lengthof(metrics); i++)
	{
		method = method_by_path(metrics[i].path, strlen(metrics[i].path));
		if (method != NULL)
			counter(text, metrics[i].name, metrics[i].help,
					method->server_streams ?
					method_stats(method)->messages_out :
					method_stats(method)->handled[GRPC_OK]);
	}
	gauge(text, "etcd_debugging_mvcc_watcher_total", "Number of watches.",
		  watch_hub_count());
	gauge(text, "etcd_debugging_mvcc_slow_watcher_total",
		  "Watches that catch up, or whose client does not read.",
		  watch_hub_slow_count());
	method = method_by_path("/etcdserverpb.Watch/Watch",
							strlen("/etcdserverpb.Watch/Watch"));
	if (method != NULL)
		gauge(text, "etcd_debugging_mvcc_watch_stream_total",
			  "Number of watch streams.", under_way(method));
}

/* ----------------------------------------------------------------
 *	The process
 * ----------------------------------------------------------------
 */

/*
 * Reads the process's memory sizes, in pages, from /proc.  Returns false if
 * they are not available.
 */
static bool
memory_pages(long *virtual, long *resident)
{
	char		text[128];
	int			fd = open("/proc/self/statm", O_RDONLY);
	ssize_t		n;

	if (fd < 0)
		return false;
	n = read(fd, text, sizeof(text) - 1);
	close(fd);
	if (n <= 0)
		return false;
	text[n] = '\0';
	return sscanf(text, "%ld %ld", virtual, resident) == 2;
}

static int
open_descriptors(void)
{
	DIR		   *dir = opendir("/proc/self/fd");
	int			n = 0;

	if (dir == NULL)
		return -1;
	while (readdir(dir) != NULL)
		n++;
	closedir(dir);
	/* ".", ".." and the descriptor of this directory */
	return Max(n - 3, 0);
}

static double
seconds(struct timeval time)
{
	return time.tv_sec + time.tv_usec / 1e6;
}

static void
process_metrics(StringInfo text)
{
	struct rusage usage;
	struct rlimit limit;
	long		virtual;
	long		resident;
	int			descriptors = open_descriptors();

	if (getrusage(RUSAGE_SELF, &usage) == 0)
		counter(text, "process_cpu_seconds_total", "CPU time used, in seconds.",
				seconds(usage.ru_utime) + seconds(usage.ru_stime));
	if (memory_pages(&virtual, &resident))
	{
		gauge(text, "process_resident_memory_bytes",
			  "Memory resident, shared memory included.",
			  (double) resident * sysconf(_SC_PAGESIZE));
		gauge(text, "process_virtual_memory_bytes", "Memory mapped.",
			  (double) virtual * sysconf(_SC_PAGESIZE));
	}
	if (descriptors >= 0)
		gauge(text, "process_open_fds", "Open file descriptors.", descriptors);
	if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
		gauge(text, "process_max_fds",
			  "Most file descriptors that can be open.", limit.rlim_cur);
	gauge(text, "process_start_time_seconds",
		  "Start time, in seconds since the Unix epoch.",
		  (double) timestamptz_to_time_t(MyStartTimestamp));
}

char *
metrics_text(bool with_applications)
{
	StringInfoData text;
	MemberStatus status;

	initStringInfo(&text);
	member_get_status(&status);
	member_metrics(&text, &status);
	refusal_metrics(&text, &status);
	disk_metrics(&text);
	duration_metrics(&text);
	peer_metrics(&text, status.member_id);
	if (call_store() != NULL)
		store_metrics(&text, call_store());
	service_metrics(&text);
	client_metrics(&text);
	certificate_metrics(&text);
	if (with_applications)
		application_metrics(&text, call_store());
	process_metrics(&text);
	return text.data;
}
