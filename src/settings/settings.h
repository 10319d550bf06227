/*-------------------------------------------------------------------------
 *
 * settings.h
 *	  The settings pg_quorum.*, which settings.c defines.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/settings.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_H
#define PGQ_SETTINGS_H

/* Changes need a restart of the server */
extern char *setting_database;
extern char *setting_member_name;
extern char *setting_initial_cluster;
extern char *setting_initial_cluster_token;
extern int	setting_initial_cluster_state;	/* InitialClusterState */
extern int	setting_founding_quorum;	/* FoundingQuorum */
extern bool setting_force_new_cluster;
extern bool setting_keep_revisions;
extern char *setting_etcd_data_dir;
extern bool setting_etcd_enable_v2;
extern int	setting_queue_size;	/* KB; for long requests and results */
extern int	setting_max_watches;
extern char *setting_listen_client_urls;
extern char *setting_listen_client_http_urls;
extern char *setting_listen_metrics_urls;
/* empty: those of listen_client_urls.  A reload is enough */
extern char *setting_advertise_client_urls;

/* Changes need a reload of the configuration */
/* how to log in to other members; without secrets; may be empty */
extern char *setting_peer_conninfo;
/* what a peer's certificate must fulfil; see trust/peer_certificate.c */
extern char *setting_peer_cert_allowed_cn;
extern char *setting_peer_cert_allowed_hostname;
extern char *setting_peer_crl_file;
extern bool setting_peer_verify_client_san;
extern bool setting_peer_verify_server;
extern bool setting_auto_rejoin;
extern int	setting_max_learners;
extern int	setting_heartbeat_interval; /* ms */
extern int	setting_election_timeout;	/* ms, in effect: a multiple of the
										 * heartbeat interval */
extern int	setting_catchup_entries;

typedef enum StallRestart
{
	STALL_RESTART_AUTO,
	STALL_RESTART_ON,
	STALL_RESTART_OFF
} StallRestart;

/* A sound worker can show no progress for a few seconds */
#define MIN_STALL_TIMEOUT		5

extern int	setting_stall_timeout;	/* s; 0: none */
extern int	setting_restart_after_stall;	/* a StallRestart */

extern int	setting_lease_checkpoint_interval;	/* s */
extern int	setting_max_request_bytes;	/* bytes */
#define SETTING_REQUEST_BYTES_MAX	(64 * 1024 * 1024)
extern int	setting_max_txn_ops;
extern int	setting_notify_interval;	/* ms */
/* Unlike the others here, this needs a restart */
extern bool setting_allow_fsync_off;
extern bool setting_strict_reconfig_check;

/* Settings of the gateway; changes need a reload */
extern char *setting_cert_file;
extern char *setting_key_file;
extern char *setting_trusted_ca_file;
extern char *setting_client_crl_file;
extern bool setting_client_cert_auth;
extern char *setting_client_cert_allowed_hostname;	/* a list with commas */
extern int	setting_tls_min_version;	/* OpenSSL's number */
extern int	setting_tls_max_version;	/* the same; 0: no limit */
extern char *setting_cipher_suites;
extern bool setting_allow_plain_listen;
extern bool setting_anonymous;
extern int	setting_max_client_connections;
extern int	setting_max_concurrent_streams; /* for each connection */
extern int	setting_client_memory;	/* KB, for all clients together */
/* lists with commas, or "*": origins of web pages, and host names */
extern char *setting_cors;
extern char *setting_host_whitelist;
extern bool setting_enable_grpc_gateway;

typedef enum ConsoleMode
{
	CONSOLE_OFF,
	CONSOLE_READ,
	CONSOLE_EDIT
} ConsoleMode;

extern int	setting_console;	/* a ConsoleMode */

extern int	setting_grpc_keepalive_min_time;	/* ms */
extern int	setting_grpc_keepalive_interval;	/* s; 0: none */
extern int	setting_grpc_keepalive_timeout; /* s */

extern double setting_quota_bytes;	/* 0: no limit */
extern int	setting_disk_reserve;	/* MB; 0: not checked */
extern int	setting_corrupt_check_interval; /* s; 0: never */
extern int	setting_scrub_interval; /* s; 0: never */
extern int	setting_auto_compaction_mode;
extern char *setting_auto_compaction_retention;

/* When the writes of a SQL transaction are sent */
typedef enum CommitMode
{
	COMMIT_IMMEDIATE,
	COMMIT_ON_COMMIT
} CommitMode;

/* Which state of the store a query on quorum.keys reads */
typedef enum KeysConsistency
{
	KEYS_SERIALIZABLE,
	KEYS_LINEARIZABLE
} KeysConsistency;

typedef enum AutoCompactionMode
{
	AUTO_COMPACTION_PERIODIC = 1,
	AUTO_COMPACTION_REVISION
} AutoCompactionMode;

/*
 * Parse pg_quorum.auto_compaction_retention.  A plain number is stored in
 * *number, and in *ms as that many hours.  For a time such as "1h30m", *number
 * is -1.  False if the text is neither.
 */
extern bool settings_parse_retention(const char *text, int64 *number,
									 int64 *ms);

/* More settings of the gateway; changes need a reload */
extern char *setting_auth_token;
extern int	setting_auth_token_ttl; /* s */
extern int	setting_watch_progress_notify_interval; /* ms */
extern int	setting_max_client_watches;

extern int	setting_slow_call_duration; /* ms; -1: none is slow */

/* Can be set in a session */
#define DEFAULT_REQUEST_TIMEOUT	7000
extern int	setting_request_timeout;	/* ms */
extern int	setting_commit_mode;	/* CommitMode */
extern bool setting_allow_drop;
extern int	setting_keys_consistency;	/* KeysConsistency */

/* The lock_timeout of the proxy that is the client; -1 until it is set */
#define PROXY_LOCK_TIMEOUT_SETTING	"pg_quorum.proxy_lock_timeout"
extern int	setting_proxy_lock_timeout;

/* It has no variable: host/require_leader.c reads it from the startup packet */
#define REQUIRE_LEADER_SETTING	"pg_quorum.require_leader"

typedef enum RequireLeader
{
	REQUIRE_LEADER_OFF,
	REQUIRE_LEADER_ON,			/* at the login */
	REQUIRE_LEADER_ALWAYS		/* for as long as the session lasts */
} RequireLeader;

/* OFF also for a wrong value, which PostgreSQL refuses later in the login */
extern RequireLeader setting_parse_require_leader(const char *value);

extern char *setting_keys_snapshot; /* see sql/keys/keys_snapshot.c */
extern char *setting_read_set;	/* see transaction/exchange.c */
extern bool setting_read_set_is_new;
extern char *setting_proxy_for;

/* Had the server pg_quorum.proxy_for at its start?  No reload changes this. */
extern bool setting_is_proxy;

typedef enum InitialClusterState
{
	CLUSTER_NEW,				/* this instance is one of the first members */
	CLUSTER_EXISTING,			/* it was added to an existing cluster */
	CLUSTER_RESTORE				/* like new, but an import precedes all clients */
} InitialClusterState;

/* Which of the first members must run to found a cluster */
typedef enum FoundingQuorum
{
	FOUNDING_ALL,
	FOUNDING_MAJORITY,
	FOUNDING_TWO				/* all, and a sole one waits for a second */
} FoundingQuorum;

extern void settings_define(void);

/* As long as a host name can be */
#define MEMBER_NAME_MAX			253

/* What is wrong with the name of a member, as a sentence; or NULL */
extern const char *member_name_problem(const char *name);
extern bool settings_want_gateway(void);
extern bool settings_is_of_gateway(const char *name);
extern const char *settings_conflict(void);
extern void settings_warn_of_timeouts(void);

#endif							/* PGQ_SETTINGS_H */
