/*-------------------------------------------------------------------------
 *
 * settings.c
 *	  Defines the settings pg_quorum.*.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/settings.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <limits.h>
#include <math.h>
#include <openssl/tls1.h>

#include "libpq-fe.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "settings/audit.h"
#include "settings/bcrypt_cost.h"
#include "settings/cipher_suites.h"
#include "settings/cluster_setting.h"
#include "address/conninfo.h"
#include "settings/prefix.h"
#include "settings/quantity.h"
#include "settings/set_command.h"
#include "settings/settings.h"
#include "settings/token_setting.h"
#include "address/url.h"

char	   *setting_database;
char	   *setting_member_name;
char	   *setting_initial_cluster;
char	   *setting_initial_cluster_token;
char	   *setting_peer_conninfo;
char	   *setting_peer_cert_allowed_cn;
char	   *setting_peer_cert_allowed_hostname;
char	   *setting_peer_crl_file;
bool		setting_peer_verify_client_san;
bool		setting_peer_verify_server;
bool		setting_auto_rejoin;
int			setting_stall_timeout;
int			setting_restart_after_stall;
int			setting_max_learners;
int			setting_initial_cluster_state = CLUSTER_NEW;
int			setting_founding_quorum = FOUNDING_ALL;
bool		setting_force_new_cluster;
bool		setting_keep_revisions;
char	   *setting_etcd_data_dir;
bool		setting_etcd_enable_v2;
int			setting_queue_size;
int			setting_max_watches;
char	   *setting_listen_client_urls;
char	   *setting_listen_client_http_urls;
char	   *setting_listen_metrics_urls;
char	   *setting_advertise_client_urls;
char	   *setting_cert_file;
char	   *setting_key_file;
char	   *setting_trusted_ca_file;
char	   *setting_client_crl_file;
bool		setting_client_cert_auth;
char	   *setting_client_cert_allowed_hostname;
int			setting_tls_min_version = TLS1_2_VERSION;
int			setting_tls_max_version;
char	   *setting_cipher_suites;
bool		setting_allow_plain_listen;
bool		setting_anonymous;
int			setting_max_client_connections;
int			setting_max_concurrent_streams;
int			setting_client_memory;
char	   *setting_cors;
int			setting_console;
char	   *setting_host_whitelist;
bool		setting_enable_grpc_gateway;
int			setting_grpc_keepalive_min_time;
int			setting_grpc_keepalive_interval;
int			setting_grpc_keepalive_timeout;
int			setting_heartbeat_interval;
int			setting_election_timeout;
static int	written_election_timeout;
int			setting_catchup_entries;
int			setting_lease_checkpoint_interval;
int			setting_max_request_bytes;
int			setting_max_txn_ops;
int			setting_notify_interval;
bool		setting_allow_fsync_off;
bool		setting_strict_reconfig_check;
double		setting_quota_bytes;
int			setting_disk_reserve;
int			setting_corrupt_check_interval;
int			setting_scrub_interval;
int			setting_auto_compaction_mode = AUTO_COMPACTION_PERIODIC;
char	   *setting_auto_compaction_retention;
char	   *setting_auth_token;
int			setting_auth_token_ttl;
int			setting_watch_progress_notify_interval;
int			setting_max_client_watches;
int			setting_slow_call_duration;
int			setting_request_timeout;
int			setting_commit_mode = COMMIT_ON_COMMIT;
bool		setting_allow_drop;
int			setting_keys_consistency = KEYS_LINEARIZABLE;
int			setting_proxy_lock_timeout = -1;
static int	shown_require_leader = REQUIRE_LEADER_OFF;
char	   *setting_keys_snapshot = "";
char	   *setting_read_set = "";
bool		setting_read_set_is_new = false;
char	   *setting_proxy_for = "";
bool		setting_is_proxy = false;

static void
assign_read_set(const char *value, void *extra)
{
	setting_read_set_is_new = value[0] != '\0';
}

/* The consensus core counts in heartbeats, and needs some for an election */
#define MIN_ELECTION_HEARTBEATS 5

static void
put_timeouts_in_effect(int heartbeat, int election)
{
	setting_election_timeout =
		heartbeat * Max(election / heartbeat, MIN_ELECTION_HEARTBEATS);
}

static void
assign_heartbeat_interval(int value, void *extra)
{
	put_timeouts_in_effect(value, written_election_timeout);
}

/* The heartbeat interval is defined first, so it is never 0 here */
static void
assign_election_timeout(int value, void *extra)
{
	put_timeouts_in_effect(setting_heartbeat_interval, value);
}

static const struct config_enum_entry commit_modes[] = {
	{"immediate", COMMIT_IMMEDIATE, false},
	{"on_commit", COMMIT_ON_COMMIT, false},
	{NULL, 0, false}
};

static const struct config_enum_entry keys_consistencies[] = {
	{"serializable", KEYS_SERIALIZABLE, false},
	{"linearizable", KEYS_LINEARIZABLE, false},
	{NULL, 0, false}
};

static const struct config_enum_entry tls_versions[] = {
	{"", 0, false},
	{"TLS1.2", TLS1_2_VERSION, false},
	{"TLS1.3", TLS1_3_VERSION, false},
	{NULL, 0, false}
};

static const struct config_enum_entry initial_cluster_states[] = {
	{"new", CLUSTER_NEW, false},
	{"existing", CLUSTER_EXISTING, false},
	{"restore", CLUSTER_RESTORE, false},
	{NULL, 0, false}
};

static const struct config_enum_entry console_modes[] = {
	{"off", CONSOLE_OFF, false},
	{"read", CONSOLE_READ, false},
	{"edit", CONSOLE_EDIT, false},
	{NULL, 0, false}
};

static const struct config_enum_entry stall_restarts[] = {
	{"auto", STALL_RESTART_AUTO, false},
	{"on", STALL_RESTART_ON, false},
	{"off", STALL_RESTART_OFF, false},
	{"true", STALL_RESTART_ON, true},
	{"false", STALL_RESTART_OFF, true},
	{"yes", STALL_RESTART_ON, true},
	{"no", STALL_RESTART_OFF, true},
	{"1", STALL_RESTART_ON, true},
	{"0", STALL_RESTART_OFF, true},
	{NULL, 0, false}
};

static const struct config_enum_entry founding_quorums[] = {
	{"all", FOUNDING_ALL, false},
	{"majority", FOUNDING_MAJORITY, false},
	{"two", FOUNDING_TWO, false},
	{NULL, 0, false}
};

const char *
member_name_problem(const char *name)
{
	if (name[0] == '\0' || strlen(name) > MEMBER_NAME_MAX)
		return psprintf("A member name has 1 to %d bytes.", MEMBER_NAME_MAX);
	for (; *name != '\0'; name++)
	{
		if (*name == '=' || *name == ';' || (unsigned char) *name < ' ')
			return "A member name has no control characters, \"=\" or \";\".";
	}
	return NULL;
}

static bool
check_member_name(char **newval, void **extra, GucSource source)
{
	const char *problem = member_name_problem(*newval);

	if (problem != NULL)
		GUC_check_errdetail("%s", problem);
	return problem == NULL;
}

/*
 * The result of a check hook.  The message is set here, because PostgreSQL's own
 * quotes the value, which may contain a password.
 */
static bool
accept_unless(const char *problem, const char *parameter)
{
	if (problem == NULL)
		return true;
	GUC_check_errmsg("invalid value for parameter \"%s\"", parameter);
	GUC_check_errdetail("%s", problem);
	return false;
}

static bool
check_initial_cluster(char **newval, void **extra, GucSource source)
{
	return accept_unless(cluster_setting_problem(*newval),
						 "pg_quorum.initial_cluster");
}

/*
 * What is wrong with a conninfo that must contain no password, or NULL.
 *
 * PostgreSQL writes the new value of a setting to the log when it is changed by
 * a reload.  So passwords have to be in a password file.
 */
static const char *
login_problem(const char *conninfo)
{
	PQconninfoOption *options = conninfo_parse(conninfo);
	PQconninfoOption *o;
	const char *problem = NULL;

	if (options == NULL || url_is_http(conninfo))
		return "It is not a valid connection string of libpq.";
	for (o = options; o->keyword != NULL && problem == NULL; o++)
	{
		if (conninfo_is_secret(o))
		{
			problem = psprintf("The option \"%s\" is not allowed here, because PostgreSQL may write the value of this parameter to the log.",
							   o->keyword);
			GUC_check_errhint("Put the password into a password file, and name that with the option \"passfile\".");
		}
	}
	return problem != NULL ? problem : conninfo_problem(conninfo);
}

static bool
check_peer_conninfo(char **newval, void **extra, GucSource source)
{
	return accept_unless(login_problem(*newval), "pg_quorum.peer_conninfo");
}

/* A list of such conninfos, separated by semicolons */
static bool
check_proxy_for(char **newval, void **extra, GucSource source)
{
	List	   *conninfos = conninfo_list(*newval);
	const char *problem = NULL;

	if (**newval != '\0' && conninfos == NIL)
		problem = "It has separators, but no member.";
	for (int i = 0; problem == NULL && i < list_length(conninfos); i++)
		problem = login_problem(list_nth(conninfos, i));
	return accept_unless(problem, "pg_quorum.proxy_for");
}

static const struct config_enum_entry require_leader_choices[] = {
	{"off", REQUIRE_LEADER_OFF, false},
	{"on", REQUIRE_LEADER_ON, false},
	{"always", REQUIRE_LEADER_ALWAYS, false},
	{NULL, 0, false}
};

RequireLeader
setting_parse_require_leader(const char *value)
{
	const struct config_enum_entry *choice = require_leader_choices;

	while (choice->name != NULL && pg_strcasecmp(choice->name, value) != 0)
		choice++;
	return choice->name != NULL ? choice->val : REQUIRE_LEADER_OFF;
}

/*
 * For the whole server it would shut out those who must mend the cluster.  To
 * refuse the value would stop the member, so it is ignored.
 */
static bool
check_require_leader(int *newval, void **extra, GucSource source)
{
	if (*newval == REQUIRE_LEADER_OFF || source == PGC_S_CLIENT)
		return true;
	ereport(IsUnderPostmaster ? DEBUG1 : WARNING,
			(errmsg("\"%s\" has no effect as a setting of the server",
					REQUIRE_LEADER_SETTING),
			 errhint("Set it in the options of a connection string.")));
	*newval = REQUIRE_LEADER_OFF;
	return true;
}

/* Limit for auto_compaction_retention as a time: 10000 hours */
#define RETENTION_MAX_MS	(INT64CONST(10000) * 3600 * 1000)

static bool
check_stall_timeout(int *value, void **extra, GucSource source)
{
	if (*value == 0 || *value >= MIN_STALL_TIMEOUT)
		return true;
	GUC_check_errdetail("It must be 0, or at least %d seconds.",
						MIN_STALL_TIMEOUT);
	return false;
}

static const struct config_enum_entry auto_compaction_modes[] = {
	{"periodic", AUTO_COMPACTION_PERIODIC, false},
	{"revision", AUTO_COMPACTION_REVISION, false},
	{NULL, 0, false}
};

/*
 * Accepts etcd's forms, "10" and "1h30m", and PostgreSQL's units.
 */
bool
settings_parse_retention(const char *text, int64 *number, int64 *ms)
{
	const char *digits = text + strspn(text, " \t");
	size_t		len = strspn(digits, "0123456789");
	double		duration;

	if (len > 0 && len <= 15 && digits[len + strspn(digits + len, " \t")] == '\0')
	{
		/* a number of revisions may be larger than any number of hours */
		*number = strtoll(digits, NULL, 10);
		*ms = Min(*number, RETENTION_MAX_MS / (3600 * 1000)) * 3600 * 1000;
		return true;
	}
	*number = -1;
	if (!quantity_parse_duration(text, &duration) ||
		duration > RETENTION_MAX_MS)
		return false;
	*ms = (int64) (duration < 1 ? ceil(duration) : rint(duration));
	return true;
}

/*
 * settings_conflict() -- which settings are valid, but not together?  A
 * sentence, or NULL.
 */
const char *
settings_conflict(void)
{
	int64		number;
	int64		ms;

	if (setting_auto_compaction_mode == AUTO_COMPACTION_REVISION &&
		settings_parse_retention(setting_auto_compaction_retention, &number,
								 &ms) && number < 0 && ms > 0)
		return "Automatic compaction is off: in the mode \"revision\", the setting \"pg_quorum.auto_compaction_retention\" must be a plain number.";
	return NULL;
}

/*
 * settings_warn_of_timeouts() -- log once that calls cannot outlast a
 * failover.  For one process, when it has loaded all settings.
 *
 * This is no settings_conflict(), which the status shows as a trouble: somebody
 * may want calls to fail early.
 */
void
settings_warn_of_timeouts(void)
{
	static bool was_too_short = false;
	int			failover_ms = 2 * setting_election_timeout;
	bool		is_too_short = setting_request_timeout < failover_ms;
	bool		is_news = is_too_short && !was_too_short;

	was_too_short = is_too_short;
	if (!is_news)
		return;
	ereport(WARNING,
			(errmsg("\"pg_quorum.request_timeout\" is less than two election timeouts"),
			 errdetail("Calls fail after %d ms, but a failover can take %d ms.",
					   setting_request_timeout, failover_ms),
			 errhint("Raise it, so that calls wait for the new leader.")));
}

static bool
check_retention(char **newval, void **extra, GucSource source)
{
	int64		number;
	int64		ms;

	if (settings_parse_retention(*newval, &number, &ms))
		return true;
	GUC_check_errdetail("A retention is a time such as \"30m\" or \"1h30m\", of 10000 hours at most, or a number: of hours, or of revisions.");
	return false;
}

static bool
check_auth_token(char **newval, void **extra, GucSource source)
{
	TokenSetting parsed;
	const char *wrong = token_setting_parse(*newval, &parsed);

	if (wrong != NULL)
		GUC_check_errdetail("%s", wrong);
	return wrong == NULL;
}

static const char *
urls_problem(const char *text, bool addresses)
{
	ClientUrl	urls[URLS_MAX];
	struct sockaddr_storage address[2];
	socklen_t	lengths[2];
	const char *problem;
	int			n = urls_parse(text, urls, &problem);
	int			i;

	if (n < 0)
		return problem;
	for (i = 0; addresses && i < n; i++)
	{
		if (url_addresses(&urls[i], address, lengths, 2) == 0 &&
			!host_is_name(urls[i].host))
			return psprintf("The host of \"%s\" is neither an IP address nor a host name.",
							urls[i].text);
	}
	return NULL;
}

static bool
check_listen_urls(char **newval, void **extra, GucSource source)
{
	return accept_unless(urls_problem(*newval, true),
						 "pg_quorum.listen_client_urls");
}

static bool
check_http_urls(char **newval, void **extra, GucSource source)
{
	return accept_unless(urls_problem(*newval, true),
						 "pg_quorum.listen_client_http_urls");
}

static bool
check_metrics_urls(char **newval, void **extra, GucSource source)
{
	return accept_unless(urls_problem(*newval, true),
						 "pg_quorum.listen_metrics_urls");
}

static bool
check_cipher_suites(char **newval, void **extra, GucSource source)
{
	char		ciphers[CIPHER_LIST_BYTES];

	return accept_unless(cipher_suites_parse(*newval, ciphers),
						 "pg_quorum.cipher_suites");
}

static bool
check_advertise_urls(char **newval, void **extra, GucSource source)
{
	return accept_unless(urls_problem(*newval, false),
						 "pg_quorum.advertise_client_urls");
}

/*
 * settings_want_gateway() -- is there a URL to listen on?
 */
bool
settings_want_gateway(void)
{
	return setting_listen_client_urls[0] != '\0' ||
		setting_listen_client_http_urls[0] != '\0' ||
		setting_listen_metrics_urls[0] != '\0';
}

/*
 * settings_is_of_gateway() -- does only the gateway depend on this setting?
 *
 * The settings that accept every text need not be listed.
 */
bool
settings_is_of_gateway(const char *name)
{
	static const char *const names[] = {
		"listen_client_urls", "advertise_client_urls", "client_cert_auth",
		"allow_plain_listen", "anonymous", "max_client_connections",
		"max_concurrent_streams", "client_memory", "grpc_keepalive_min_time",
		"grpc_keepalive_interval", "grpc_keepalive_timeout", "auth_token",
		"auth_token_ttl", "watch_progress_notify_interval", "max_client_watches",
		"listen_client_http_urls", "listen_metrics_urls", "tls_min_version",
		"tls_max_version", "cipher_suites", "console"
	};
	size_t		i;

	for (i = 0; i < lengthof(names); i++)
	{
		if (pg_strcasecmp(name, psprintf("pg_quorum.%s", names[i])) == 0)
			return true;
	}
	return false;
}

/*
 * Define all settings.  Called from _PG_init(), with or without preload.
 * Without it the settings are needed too, so that SET works and functions can
 * report that the library was not preloaded.
 */
void
settings_define(void)
{
	/* PostgreSQL does not accept new PGC_POSTMASTER settings after its start */
	const GucContext fixed = process_shared_preload_libraries_in_progress ?
	PGC_POSTMASTER : PGC_SIGHUP;

	if (process_shared_preload_libraries_in_progress)
		audit_remember();

	DefineCustomStringVariable("pg_quorum.database",
							   "Sets the database in which the extension is created.",
							   NULL, &setting_database, "postgres",
							   fixed, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.member_name",
							   "Sets the name of this instance in the cluster.",
							   NULL, &setting_member_name, "default",
							   fixed, 0, check_member_name, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.initial_cluster",
							   "Sets the members of a new cluster, as name=conninfo;name=conninfo.",
							   "Empty for a cluster of one.",
							   &setting_initial_cluster, "",
							   fixed, GUC_SUPERUSER_ONLY, check_initial_cluster,
							   NULL, NULL);
	DefineCustomStringVariable("pg_quorum.peer_conninfo",
							   "Sets how this instance logs in to the other members, as a connection string without their addresses.",
							   "Empty to log in as pg_quorum.initial_cluster says.",
							   &setting_peer_conninfo, "",
							   PGC_SIGHUP, GUC_SUPERUSER_ONLY,
							   check_peer_conninfo, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.peer_cert_allowed_cn",
							   "Sets the common names that certificates of other members may have, separated by commas.",
							   "Empty for all.",
							   &setting_peer_cert_allowed_cn, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.peer_cert_allowed_hostname",
							   "Sets the hosts of which certificates of other members must name one, separated by commas.",
							   "Empty for all.",
							   &setting_peer_cert_allowed_hostname, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.peer_crl_file",
							   "Sets the file of revoked certificates of other members.",
							   NULL, &setting_peer_crl_file, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.peer_verify_client_san",
							 "Refuses a member that logs in from an address that its certificate does not name.",
							 NULL, &setting_peer_verify_client_san, false,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.peer_verify_server",
							 "Verifies the certificate of a member whose address begins with https://.",
							 NULL, &setting_peer_verify_server, true,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.auto_rejoin",
							 "Lets a member that has lost its state join again without a call of quorum.rejoin().",
							 NULL, &setting_auto_rejoin, false,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.initial_cluster_token",
							   "Sets a text that distinguishes this cluster from others with the same member names.",
							   NULL, &setting_initial_cluster_token,
							   "pg-quorum", fixed, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.initial_cluster_state",
							 "Sets whether this instance starts a new cluster or joins an existing one.",
							 "Has no effect after the instance has become a member.",
							 &setting_initial_cluster_state, CLUSTER_NEW,
							 initial_cluster_states,
							 fixed, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.founding_quorum",
							 "Sets which of the first members must run to found a cluster.",
							 "Must be the same on all of them.",
							 &setting_founding_quorum, FOUNDING_ALL,
							 founding_quorums, fixed, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.force_new_cluster",
							 "Removes all other members when the server starts.",
							 "The cluster and this member keep their ids.  It removes later members only after a start without it.",
							 &setting_force_new_cluster, false,
							 fixed, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.keep_revisions",
							 "Keeps the revisions and the history when clients may have seen later ones.",
							 "If they have, fencing tokens are given out again.",
							 &setting_keep_revisions, false,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.etcd_data_dir",
							   "Sets the data directory of a stopped etcd that this member takes over.",
							   "Has no effect once the cluster serves clients.",
							   &setting_etcd_data_dir, "",
							   fixed, GUC_SUPERUSER_ONLY, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.etcd_enable_v2",
							 "Says that the etcd to take over has served the v2 API.",
							 "Keys of that API then stop the takeover.",
							 &setting_etcd_enable_v2, false,
							 fixed, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.listen_client_urls",
							   "Sets the URLs on which clients of etcd's protocols are served, separated by commas.",
							   "Empty for none.",
							   &setting_listen_client_urls, "",
							   fixed, 0, check_listen_urls, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.listen_client_http_urls",
							   "Sets the URLs on which everything but gRPC is served, separated by commas.",
							   "If it is set, those of pg_quorum.listen_client_urls serve only gRPC.",
							   &setting_listen_client_http_urls, "",
							   fixed, 0, check_http_urls, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.listen_metrics_urls",
							   "Sets the URLs on which only metrics and health checks are served, separated by commas.",
							   "Empty for none.",
							   &setting_listen_metrics_urls, "",
							   fixed, 0, check_metrics_urls, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.advertise_client_urls",
							   "Sets the URLs of this member that are published to clients, separated by commas.",
							   "Empty for those of pg_quorum.listen_client_urls.",
							   &setting_advertise_client_urls, "",
							   PGC_SIGHUP, 0, check_advertise_urls, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.cert_file",
							   "Sets the file of the gateway's certificate.",
							   NULL, &setting_cert_file, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.key_file",
							   "Sets the file of the private key for the gateway's certificate.",
							   NULL, &setting_key_file, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.trusted_ca_file",
							   "Sets the file of the certificate authorities that clients' certificates are checked against.",
							   "If it is set, clients must show a certificate.",
							   &setting_trusted_ca_file, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.client_crl_file",
							   "Sets the file of revoked certificates of clients.",
							   "Needs pg_quorum.trusted_ca_file.",
							   &setting_client_crl_file, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.client_cert_auth",
							 "Takes the common name of a client's certificate as the name of its user.",
							 "Needs pg_quorum.trusted_ca_file.",
							 &setting_client_cert_auth, false,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.client_cert_allowed_hostname",
							   "Sets the host names or addresses of which a client's certificate must have one, separated by commas.",
							   "Empty allows all.  Needs pg_quorum.trusted_ca_file.",
							   &setting_client_cert_allowed_hostname, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.tls_min_version",
							 "Sets the oldest version of TLS that the gateway accepts.",
							 "Empty means TLS1.2.",
							 &setting_tls_min_version, TLS1_2_VERSION,
							 tls_versions, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.tls_max_version",
							 "Sets the newest version of TLS that the gateway accepts.",
							 "Empty for no limit.",
							 &setting_tls_max_version, 0,
							 tls_versions, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.cipher_suites",
							   "Sets the cipher suites of TLS 1.2 that the gateway accepts, separated by commas.",
							   "The names are those of Go and etcd.  Empty for the default of OpenSSL.",
							   &setting_cipher_suites, "",
							   PGC_SIGHUP, 0, check_cipher_suites, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.allow_plain_listen",
							 "Allows clients of other machines to be served without TLS.",
							 "Without it, URLs of http are served on the loopback interface only.",
							 &setting_allow_plain_listen, false,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.anonymous",
							 "Lets all clients of etcd's API use a closed cluster.",
							 "It has no effect once etcd's authentication is enabled.",
							 &setting_anonymous, false,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.max_client_connections",
							"Sets the number of connections that clients may have at a time.",
							"Also bounded by the limit of open files.",
							&setting_max_client_connections, 10000, 1, 1000000,
							PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.max_concurrent_streams",
							"Sets the number of calls that may be under way on a connection.",
							NULL, &setting_max_concurrent_streams, 10000, 1,
							1000000, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.client_memory",
							"Sets the memory for requests and answers of all clients.",
							"If it is exceeded, the connections that hold most are closed.",
							&setting_client_memory, 512 * 1024, 16 * 1024,
							MAX_KILOBYTES,
							PGC_SIGHUP, GUC_UNIT_KB, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.enable_grpc_gateway",
							 "Serves etcd's API also as JSON and over WebSockets.",
							 "The console needs this.",
							 &setting_enable_grpc_gateway, true,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.cors",
							   "Sets the origins of web pages whose requests are accepted, separated by commas.",
							   "\"*\" allows all.  Empty refuses every request that a browser sends for a page.",
							   &setting_cors, "",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.console",
							 "Sets whether the gateway serves the console, and whether that may edit keys.",
							 "The console is the web page /console/.",
							 &setting_console, CONSOLE_OFF, console_modes,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.host_whitelist",
							   "Sets the host names that requests without TLS may be addressed to, separated by commas.",
							   "\"*\" allows all.",
							   &setting_host_whitelist, "*",
							   PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.grpc_keepalive_min_time",
							"Sets the shortest time between pings of a client.",
							"Connections of clients that continue to ping more often are closed.",
							&setting_grpc_keepalive_min_time, 5000, 0, INT_MAX,
							PGC_SIGHUP, GUC_UNIT_MS, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.grpc_keepalive_interval",
							"Sets the idle time after which a client is pinged.",
							"0 means never.",
							&setting_grpc_keepalive_interval, 2 * 3600, 0,
							INT_MAX / 1000,
							PGC_SIGHUP, GUC_UNIT_S, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.grpc_keepalive_timeout",
							"Sets how long to wait for the answer to a ping before the connection is closed.",
							NULL, &setting_grpc_keepalive_timeout, 20, 1,
							INT_MAX / 1000,
							PGC_SIGHUP, GUC_UNIT_S, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.queue_size",
							"Sets an eighth of the shared memory for long requests and results.",
							NULL, &setting_queue_size, 16 * 1024, 4 * 1024,
							1024 * 1024, fixed, GUC_UNIT_KB, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.max_watches",
							"Sets the number of watches that can be registered at a time.",
							NULL, &setting_max_watches, 1024, 16, 262144,
							fixed, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.heartbeat_interval",
							"Sets the time between heartbeats of a leader.",
							NULL, &setting_heartbeat_interval, 100, 5, 10000,
							PGC_SIGHUP, GUC_UNIT_MS, NULL,
							assign_heartbeat_interval, NULL);
	DefineCustomIntVariable("pg_quorum.election_timeout",
							"Sets the time without a leader after which an election starts.",
							"The effective value is at least five times pg_quorum.heartbeat_interval.",
							&written_election_timeout, 1000, 25, 50000,
							PGC_SIGHUP, GUC_UNIT_MS, NULL,
							assign_election_timeout, NULL);
	DefineCustomIntVariable("pg_quorum.stall_timeout",
							"Sets the time without progress after which a worker is replaced.",
							"0 turns this off.",
							&setting_stall_timeout, 60, 0, 86400,
							PGC_SIGHUP, GUC_UNIT_S, check_stall_timeout, NULL,
							NULL);
	DefineCustomEnumVariable("pg_quorum.restart_after_stall",
							 "Restarts the server if a stalled worker does not end.",
							 "\"auto\" does so if the command pg_quorum has made the instance.",
							 &setting_restart_after_stall, STALL_RESTART_AUTO,
							 stall_restarts, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.catchup_entries",
							"Sets the number of log entries kept behind the applied index.",
							NULL, &setting_catchup_entries, 5000, 10, 10000000,
							PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.lease_checkpoint_interval",
							"Sets the time between checkpoints of the remaining time of leases.",
							"A change of leader prolongs a lease that is not renewed by at most this time.",
							&setting_lease_checkpoint_interval, 300, 1, 86400,
							PGC_SIGHUP, GUC_UNIT_S, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.max_request_bytes",
							"Sets the size of the largest request.",
							NULL, &setting_max_request_bytes, 1536 * 1024, 1024,
							SETTING_REQUEST_BYTES_MAX,
							PGC_SIGHUP, GUC_UNIT_BYTE, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.max_txn_ops",
							"Sets the largest number of operations in a transaction.",
							NULL, &setting_max_txn_ops, 128, 1, 100000,
							PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.notify_interval",
							"Sets the least time between notifications that have only a revision.",
							NULL, &setting_notify_interval, 10, 1, 10000,
							PGC_SIGHUP, GUC_UNIT_MS, NULL, NULL, NULL);
	DefineCustomRealVariable("pg_quorum.quota_bytes",
							 "Sets the size of the store at which writes are refused.",
							 "0 means no limit.",
							 &setting_quota_bytes, 0, 0, 1e15,
							 PGC_SIGHUP, GUC_UNIT_BYTE, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.disk_reserve",
							"Sets the free disk space that a member needs to take part fully.",
							"0 means that free space is not checked.  If it is not set, a small volume needs less.",
							&setting_disk_reserve, 256, 0, 1024 * 1024 * 1024,
							PGC_SIGHUP, GUC_UNIT_MB, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.scrub_interval",
							"Sets how often the member verifies the next 16 MB of its pages.",
							"0 means never.",
							&setting_scrub_interval, 60, 0, 24 * 3600,
							PGC_SIGHUP, GUC_UNIT_S, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.corrupt_check_interval",
							"Sets how often the leader compares the members' contents.",
							"0 means never.",
							&setting_corrupt_check_interval, 0, 0,
							24 * 24 * 3600,
							PGC_SIGHUP, GUC_UNIT_S, NULL, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.auto_compaction_mode",
							 "Sets whether automatic compaction keeps old revisions by age or by number.",
							 NULL, &setting_auto_compaction_mode,
							 AUTO_COMPACTION_PERIODIC, auto_compaction_modes,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.auto_compaction_retention",
							   "Sets the age or the number of old revisions that automatic compaction keeps.",
							   "A time such as 1h or 30m, or a plain number: of hours, or of revisions if pg_quorum.auto_compaction_mode is \"revision\".  0 turns automatic compaction off.",
							   &setting_auto_compaction_retention, "0",
							   PGC_SIGHUP, 0, check_retention, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.allow_fsync_off",
							 "Allows this member to vote while fsync or full_page_writes is off.",
							 "A crash of the machine may then lose acknowledged writes.",
							 &setting_allow_fsync_off, false,
							 fixed, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.strict_reconfig_check",
							 "Refuses to add members while too few of the present ones are well connected.",
							 "The setting of the leader counts.",
							 &setting_strict_reconfig_check, true,
							 PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.max_learners",
							"Sets the number of members that can be learners until they are promoted.",
							"The setting of the leader counts.",
							&setting_max_learners, 1, 0, INT_MAX,
							PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.auth_token",
							   "Sets the kind of token that the gateway issues to clients.",
							   "\"simple\", or \"jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m\".",
							   &setting_auth_token, "simple",
							   PGC_SIGHUP, GUC_SUPERUSER_ONLY, check_auth_token,
							   NULL, NULL);
	DefineCustomIntVariable("pg_quorum.auth_token_ttl",
							"Sets how long a simple token stays valid after its last use.",
							NULL, &setting_auth_token_ttl, 300, 1, 86400,
							PGC_SIGHUP, GUC_UNIT_S, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.watch_progress_notify_interval",
							"Sets the time between progress notifications to idle watches that ask for them.",
							NULL, &setting_watch_progress_notify_interval,
							10 * 60 * 1000, 100, 24 * 3600 * 1000,
							PGC_SIGHUP, GUC_UNIT_MS, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.max_client_watches",
							"Sets the number of watches that clients of the gateway can have at a time.",
							NULL, &setting_max_client_watches, 1000000, 1,
							100000000, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.slow_call_duration",
							"Sets the time from which a call is logged as slow.",
							"Waiting for a lock or a change does not count.  -1 turns this off.",
							&setting_slow_call_duration, 300, -1, 3600 * 1000,
							PGC_SIGHUP, GUC_UNIT_MS, NULL, NULL, NULL);
	DefineCustomIntVariable("pg_quorum.request_timeout",
							"Sets the longest time a call waits for the cluster.",
							NULL, &setting_request_timeout,
							DEFAULT_REQUEST_TIMEOUT, 10, 3600 * 1000,
							PGC_USERSET, GUC_UNIT_MS, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.proxy_for",
							   "Makes this instance a proxy for the cluster with these members.",
							   "Connection strings, separated by semicolons.  Empty if this instance is a member.  A change between the two needs a restart.",
							   &setting_proxy_for, "",
							   PGC_SIGHUP, GUC_SUPERUSER_ONLY,
							   check_proxy_for, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.commit_mode",
							 "Sets whether writes are sent at once or when the transaction commits.",
							 NULL, &setting_commit_mode, COMMIT_ON_COMMIT,
							 commit_modes,
							 PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.keys_consistency",
							 "Sets whether quorum.keys and the views of the store's contents include all acknowledged writes.",
							 NULL, &setting_keys_consistency, KEYS_LINEARIZABLE,
							 keys_consistencies,
							 PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("pg_quorum.allow_drop",
							 "Allows DROP to discard the last copy of the store.",
							 NULL, &setting_allow_drop, false,
							 PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("pg_quorum.require_leader",
							 "Makes a member without a leader refuse the login.",
							 "With \"always\", it also ends the session. Only a connection string can set it.",
							 &shown_require_leader, REQUIRE_LEADER_OFF,
							 require_leader_choices, PGC_BACKEND,
							 GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
							 check_require_leader, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.keys_snapshot",
							   "Sets the state of quorum.keys that a proxy reads.",
							   "For internal use.",
							   &setting_keys_snapshot, "", PGC_USERSET,
							   GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE |
							   GUC_DISALLOW_IN_FILE, NULL, NULL, NULL);
	DefineCustomIntVariable(PROXY_LOCK_TIMEOUT_SETTING,
							"Sets how long a proxy waits for a row lock.",
							"For internal use.",
							&setting_proxy_lock_timeout, -1, -1, INT_MAX,
							PGC_USERSET,
							GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE |
							GUC_DISALLOW_IN_FILE, NULL, NULL, NULL);
	DefineCustomStringVariable("pg_quorum.read_set",
							   "Sets the reads on which a call of a proxy depends.",
							   "For internal use.",
							   &setting_read_set, "", PGC_USERSET,
							   GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE |
							   GUC_DISALLOW_IN_FILE, NULL, assign_read_set,
							   NULL);

	bcrypt_cost_define();
	prefix_define();
	set_command_define();

	MarkGUCPrefixReserved("pg_quorum");
	setting_is_proxy = process_shared_preload_libraries_in_progress &&
		setting_proxy_for[0] != '\0';
	audit_start();
}
