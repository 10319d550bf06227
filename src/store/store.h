/*-------------------------------------------------------------------------
 *
 * store.h
 *	  The state machine: etcd's keys, values and revisions on the B+tree.
 *
 * The result of a command depends on the log alone.  A member that applies an
 * entry again after a crash writes what it wrote the first time.
 *
 * There is one writer, the raft worker.  It applies log entries in order, a
 * batch at a time.  Readers can be in any process, also on a hot standby.
 * They see the state as of the last finished batch: they take the revision
 * from the tree's meta page and ignore everything newer.  They need no
 * snapshot and no shared memory.
 *
 * This header has what all users share.  The raft worker's is writer.h, that of
 * processes which send commands is command.h, and readers have theirs in read/,
 * auth/access.h and leases/lease_read.h.  A comment that begins with "writer:"
 * describes a function that only the raft worker may call.  With "reader:", any
 * process may that has opened the relation with AccessShareLock.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/store.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_H
#define PGQ_STORE_H

#include "nodes/pg_list.h"
#include "utils/relcache.h"

#include "command.pb-c.h"
#include "migration/releases.h"
#include "util/fault.h"

/*
 * The highest cluster version that this library knows, and that of a new
 * cluster.  A higher version adds kinds of log entries, items of the store,
 * messages between members, or formats on disk.  These may be used as soon as
 * StoreMeta.format, the cluster version, is as high.  It is raised when all
 * members know more (member/membership/cluster_version.c).  A test can make
 * this library know one version more.
 */
#define CLUSTER_VERSION_NEWEST	((uint32) 4 + FAULT_WANTED("next_version"))

/* From this cluster version on, all members know the command RevisionJump. */
#define REVISION_JUMP_CLUSTER_VERSION	4

/* From this one on, they know AuthClose, and users that follow a login. */
#define APPLICATION_CLUSTER_VERSION		4

/* From this one on, they know TxnPart.  Its gap is at most so large. */
#define STAGE_CLUSTER_VERSION			4
#define STORE_MAX_STAGE_GAP				100000000

/*
 * Maximum length of a key, in bytes.  The tree must take it with a lease id
 * before it and a zero byte after it.
 */
#define STORE_MAX_KEY_BYTES		2656

/*
 * Maximum size of the result of a command or of a transaction of reads, in
 * bytes of memory.  A larger one is not returned, and the command is carried
 * out all the same.
 *
 * The raft worker builds the result, and hands it over in shared memory that
 * all requests of the instance share.  It needs three copies of it for a
 * moment.  The longest value that a client can write has 64 MB, since
 * pg_quorum.max_request_bytes cannot be higher.  A result can always contain
 * one such value, so that a previous value can be returned whatever its length.
 * etcd's server returns up to 2 GB, but most clients of gRPC take no more than
 * 4 MB unless told otherwise.
 */
#define STORE_MAX_RESULT_BYTES	((Size) 65 * 1024 * 1024)

/* Maximum time to live of a lease, in seconds; the same as etcd's */
#define STORE_MAX_LEASE_TTL		INT64CONST(9000000000)

/*
 * Why a request was refused.  The SQL functions map these codes to SQLSTATEs,
 * the gateway maps them to etcd's gRPC codes and texts.  They are part of
 * Result on the wire, so values must never change.
 */
typedef enum StoreError
{
	STORE_OK = 0,
	STORE_EMPTY_KEY = 1,
	STORE_KEY_TOO_LARGE = 2,
	STORE_REQUEST_TOO_LARGE = 3,
	STORE_TOO_MANY_OPS = 4,
	STORE_DUPLICATE_KEY = 5,
	STORE_COMPACTED = 6,
	STORE_FUTURE_REVISION = 7,
	STORE_LEASE_NOT_FOUND = 8,
	STORE_VALUE_PROVIDED = 9,
	STORE_LEASE_PROVIDED = 10,
	STORE_KEY_NOT_FOUND = 11,
	STORE_INVALID_SORT = 12,
	STORE_NO_SPACE = 13,
	STORE_CORRUPT = 14,
	/*
	 * The request is malformed: it has no command, or an unknown enum value.
	 * An empty operation in a transaction is STORE_KEY_NOT_FOUND instead, as
	 * in etcd.
	 */
	STORE_INVALID_REQUEST = 15,
	/* leases */
	STORE_LEASE_EXISTS = 16,
	STORE_LEASE_TTL_TOO_LARGE = 17,
	/* users, roles, permissions */
	STORE_PERMISSION_DENIED = 18,
	STORE_USER_EMPTY = 19,		/* authentication is on, no user given */
	STORE_AUTH_OLD_REVISION = 20,	/* auth revision is newer than the token */
	STORE_AUTH_NOT_ENABLED = 21,
	STORE_ROOT_USER_NOT_FOUND = 22,
	STORE_ROOT_ROLE_NOT_GRANTED = 23,
	STORE_USER_EXISTS = 24,
	STORE_USER_NOT_FOUND = 25,
	STORE_ROLE_EXISTS = 26,
	STORE_ROLE_NOT_FOUND = 27,
	STORE_ROLE_NOT_GRANTED = 28,
	STORE_PERMISSION_NOT_GRANTED = 29,
	STORE_INVALID_AUTH_MANAGEMENT = 30, /* locks out root, or bad range */
	STORE_ROLE_EMPTY = 31,		/* no role name given */
	STORE_PERMISSION_NOT_GIVEN = 32,
	STORE_AUTH_FAILED = 33,
	STORE_INVALID_AUTH_TOKEN = 34,
	/* members */
	STORE_MEMBER_NOT_FOUND = 35,
	STORE_MEMBER_EXISTS = 36,
	STORE_PEER_URL_EXISTS = 37,
	STORE_NOT_ENOUGH_STARTED = 38,	/* the change would leave no quorum */
	STORE_UNHEALTHY = 39,
	STORE_LEARNER_NOT_READY = 40,
	STORE_NOT_A_LEARNER = 41,
	STORE_TOO_MANY_LEARNERS = 42,
	STORE_NOT_LEADER = 43,
	STORE_BAD_TRANSFEREE = 44,
	/* counters */
	STORE_NOT_A_NUMBER = 45,
	STORE_NUMBER_OUT_OF_RANGE = 46,
	/*
	 * keys with a lease of their own: another create revision than expected;
	 * the part of a transaction: its stage is gone
	 */
	STORE_CONDITION_FAILED = 47,
	/* users, continued: the command would part a user from its login */
	STORE_FOLLOWS_LOGIN = 48,
	/* imports */
	STORE_IMPORT_NOT_EMPTY = 60,	/* store has keys, users or roles */
	STORE_IMPORT_REVISION = 61, /* not above the store's revision */
	STORE_IMPORT_OVERTAKEN = 62,	/* another import has begun */
	STORE_IMPORT_DAMAGED = 63,
	STORE_NOT_LOADED = 64,		/* StoreMeta.awaits_contents */
	STORE_AWAITS_SECOND = 65,	/* StoreMeta.awaits_second */
	/* members, continued */
	STORE_TOO_MANY_MEMBERS = 70,
	STORE_NO_CONNINFO = 71,		/* a cluster of one without an address */
	/* results larger than STORE_MAX_RESULT_BYTES */
	STORE_RESULT_TOO_LARGE = 80,	/* of a read */
	/* of a command, which was carried out */
	STORE_DONE_RESULT_TOO_LARGE = 81,
	STORE_TXN_TOO_LONG = 82,	/* its compares concern too many keys */
	STORE_REPLACED = 83,		/* the whole store, while it was read */
	STORE_GUARD_FAILED = 84,	/* Command.guard */
	STORE_STAGE_BUSY = 85		/* the parts of another transaction are coming */
} StoreError;

/*
 * The role that may do everything.  While authentication is on, there is
 * always a user of this name that has this role.
 */
#define STORE_ROOT				"root"

/* The caller at a port that pg_quorum.anonymous has opened; no user */
#define STORE_ANONYMOUS			"quorum_anonymous"

/* Are the permissions of callers checked? */
static inline bool
store_checks_callers(const Quorum__StoreMeta *meta)
{
	return meta->auth_enabled || meta->is_closed;
}

/*
 * On whose behalf something is read.  user is the name of a user of the store.
 * If it is NULL, role is the name of a PostgreSQL role, and the user is the
 * one that the user map names for it, or else the user with the same name as
 * the role.
 *
 * auth_revision is the auth revision at which the caller's token was made, or
 * 0 if the caller did not authenticate with a token.
 *
 * A NULL caller is the member itself, which may read everything.  Callers are
 * checked only while authentication is on.  A function with a caller argument
 * returns STORE_PERMISSION_DENIED, STORE_USER_EMPTY or STORE_AUTH_OLD_REVISION
 * if the caller may not read what it asks for.
 */
typedef struct StoreCaller
{
	const char *user;
	const char *role;
	uint64		auth_revision;
} StoreCaller;

/* A place in the order of all changes */
typedef struct StorePosition
{
	int64		revision;
	/* number of the change in its revision, from 0 */
	int64		sub;
} StorePosition;

/*
 * The range_end for all keys that begin with prefix.  As in etcd, it is the
 * prefix with its last byte that is not 0xff increased by one, and "\0" if
 * there is no such byte.  palloc'd.
 */
extern char *store_prefix_end(const char *prefix, uint32 len, uint32 *end_len);

/* The permits that a key in a queue of locks wants, according to its value */
extern int64 store_queue_permits(const char *value, uint32 len);

/* Does the key end with a slash and the id of this lease, as one in a queue? */
extern bool store_queue_key_is_of(ProtobufCBinaryData key, int64 lease);

#endif							/* PGQ_STORE_H */
