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
 * Comments below that begin with "writer:" describe functions that only the
 * raft worker may call.  Those that begin with "reader:" may be called in any
 * process that has opened the relation with AccessShareLock.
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

#include "access/xlogdefs.h"
#include "nodes/pg_list.h"
#include "utils/relcache.h"

#include "authpb.pb-c.h"
#include "command.pb-c.h"
#include "util/fault.h"
#include "store/mvcc/key_groups.h"

/*
 * The cluster versions that this library knows.  A higher one adds kinds of log
 * entries, items of the store, messages between members, or formats on disk.
 * All of these may be used as soon as StoreMeta.format, the cluster version, is
 * as high.  It is raised when all members know more
 * (member/membership/cluster_version.c).  A test can make this library a newer
 * one, which knows one version more.
 *
 * 1: the first one
 * 2: QueueLeave, StoreMeta.found_token, values that are stored apart, keys of
 *	  more than 2,048 bytes, StoreMeta.key_set, origin and awaits_contents, and
 *	  CopyChunk.requests
 * 3: Command.guard, the prefixes of roles; grants and revocations reach all
 *	  copies of a permission; imported history names leases that have ended
 */
#define CLUSTER_VERSION_OLDEST	((uint32) 1)
#define CLUSTER_VERSION_LEAVE	((uint32) 2)
#define CLUSTER_VERSION_APART	((uint32) 2)
#define CLUSTER_VERSION_KEY_SETS	((uint32) 2)
#define CLUSTER_VERSION_COPIES	((uint32) 3)
#define CLUSTER_VERSION_ENDED_LEASES	((uint32) 3)
#define CLUSTER_VERSION_NEWEST	((uint32) 3 + FAULT_WANTED("next_version"))

/*
 * Maximum length of a key, in bytes.  The tree must take it with a lease id
 * before it and a zero byte after it.
 */
#define STORE_MAX_KEY_BYTES		2656

/* The same for the entries of a cluster version */
#define STORE_KEY_LIMIT(version) ((version) < 2 ? 2048 : STORE_MAX_KEY_BYTES)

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
	/* keys with a lease of their own: another create revision than expected */
	STORE_CONDITION_FAILED = 47,
	/* of a grant or revocation, which has changed the first copy */
	STORE_COPIES_REMAIN = 59,
	/* imports */
	STORE_IMPORT_NOT_EMPTY = 60,	/* store has keys, users or roles */
	STORE_IMPORT_REVISION = 61, /* not above the store's revision */
	STORE_IMPORT_OVERTAKEN = 62,	/* another import has begun */
	STORE_IMPORT_DAMAGED = 63,
	STORE_NOT_LOADED = 64,		/* StoreMeta.awaits_contents */
	/* members, continued */
	STORE_TOO_MANY_MEMBERS = 70,
	STORE_NO_CONNINFO = 71,		/* a cluster of one without an address */
	STORE_URLS_TOO_NEW = 78,	/* several URLs need cluster version 2 */
	/* results larger than STORE_MAX_RESULT_BYTES */
	STORE_RESULT_TOO_LARGE = 80,	/* of a read */
	/* of a command, which was carried out */
	STORE_DONE_RESULT_TOO_LARGE = 81,
	STORE_TXN_TOO_LONG = 82,	/* its compares concern too many keys */
	STORE_REPLACED = 83,		/* the whole store, while it was read */
	STORE_GUARD_FAILED = 84		/* Command.guard */
} StoreError;

/*
 * The role that may do everything.  While authentication is on, there is
 * always a user of this name that has this role.
 */
#define STORE_ROOT				"root"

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
 * checked only while authentication is on.
 */
typedef struct StoreCaller
{
	const char *user;
	const char *role;
	uint64		auth_revision;
} StoreCaller;

typedef enum StoreAccess
{
	STORE_READ,
	STORE_WRITE
} StoreAccess;

/*
 * reader: store_check_access() returns STORE_OK if the caller has this access
 * to every key of the range (etcd's range_end conventions), otherwise the
 * reason why not.  The read functions below check this by themselves; call it
 * only when reading on behalf of several callers at once.  store_check_admin()
 * checks whether the caller may do what needs the role root.
 */
extern StoreError store_check_access(Relation tree, const StoreCaller *caller,
									 StoreAccess access,
									 const char *key, uint32 key_len,
									 const char *range_end,
									 uint32 range_end_len);
extern StoreError store_check_admin(Relation tree, const StoreCaller *caller);

/*
 * reader: the same for all keys that are attached to a lease.  STORE_OK if
 * there are none, or no such lease.  The time that this takes does not depend
 * on the number of keys.
 *
 * This member may be behind the others.  That cannot refuse a user its own
 * lease: the user got the permission before it attached the keys.
 */
extern StoreError store_check_lease(Relation tree, const StoreCaller *caller,
									StoreAccess access, int64 id);

/*
 * reader: the permissions of a caller, for code that checks many keys.  The
 * result is palloc'd, or NULL if the caller may do everything.  It is valid at
 * the moment of the call; later changes of users and roles are not in it.
 */
typedef struct StorePermissions StorePermissions;
extern StoreError store_permissions(Relation tree, const StoreCaller *caller,
									StorePermissions **permissions);
extern bool store_permits(const StorePermissions *permissions,
						  StoreAccess access, const char *key, uint32 key_len,
						  const char *range_end, uint32 range_end_len);

/*
 * reader: returns whether authentication is on.  *auth_revision is set to the
 * auth revision, which grows with every change of users, roles or the user
 * map, and when authentication is turned off.
 */
extern bool store_auth_enabled(Relation tree, uint64 *auth_revision);

/*
 * reader: users (Authpb__User *), roles (Authpb__Role *) and the user map
 * (Quorum__UserMapRequest *), each ordered by name, all as of the same auth
 * revision.  A caller without the role root gets only its own user and the
 * roles of that user.
 */
typedef struct StoreAuthList
{
	List	   *users;
	List	   *roles;
	List	   *map;
} StoreAuthList;
extern StoreError store_read_auth(Relation tree, const StoreCaller *caller,
								  StoreAuthList *list);

/*
 * reader: one user with its password verifier, for authentication; NULL if
 * there is no such user
 */
extern Authpb__User *store_find_user(Relation tree, const char *name,
									 uint64 *auth_revision);

/*
 * Checks that need no state, callable in any process: empty and oversized
 * keys, number of operations (etcd's rule for nested transactions), total
 * size, enum values, and overlapping writes in a transaction.
 *
 * A max_bytes or max_ops of 0 means no limit.  The SQL functions and the
 * gateway pass the configured limits before they propose a command.
 * store_apply() makes the same checks without limits, because the result of an
 * entry must not depend on a member's settings.
 */
extern StoreError store_validate(const Quorum__Command *command,
								 uint64 max_bytes, int max_ops);
extern StoreError store_validate_range(const Etcdserverpb__RangeRequest *range);

/* ----------------------------------------------------------------
 *	Writer (apply.c): one per instance, in the raft worker
 * ----------------------------------------------------------------
 */
typedef struct Store Store;

/*
 * reader: has store_format() or store_install_finish() completed in this
 * relation?
 */
extern bool store_is_formatted(Relation tree);

/*
 * writer: make an empty store at revision 1, with this applied index, term and
 * configuration, and with these members.  origin may be NULL.
 */
extern void store_format(Relation tree, uint64 index, uint64 term,
						 const Quorum__Configuration *configuration,
						 Quorum__Member *const *members, int nmembers,
						 Quorum__Origin *origin);

/*
 * writer: read the state from the meta page and allocate the Store in the
 * current memory context
 */
extern Store *store_open(Relation tree);
extern void store_close(Store *store);
extern const Quorum__StoreMeta *store_meta(Store *store);

/* writer: the groups of all keys that were changed since the last call */
extern KeyGroups store_take_changed_groups(Store *store);

/* How many keys commands have changed since the last call */
typedef struct StoreChanges
{
	uint64		puts;
	uint64		deletions;
} StoreChanges;

extern StoreChanges store_take_changes(Store *store);

/*
 * writer: apply one batch of entries.  Call store_begin() with the relation
 * open, then store_apply() or store_apply_configuration() for each entry in
 * index order, then store_commit().  store_commit() writes all changes with
 * the new meta and returns the LSN of the last WAL record.  Until then readers
 * see nothing of the batch, while later commands of the batch see the effects
 * of earlier ones.
 *
 * If an ERROR is raised before store_commit() returns, the relation is
 * unchanged or contains items above the published revision.  Close the Store,
 * open it again, and apply the same entries again.
 *
 * For an entry that carries no command, such as the empty entry of a new
 * leader, pass NULL or an empty command; it only advances the applied index.
 * A command that cannot be decoded, or whose kind this version does not know,
 * raises an ERROR, because a member must not skip what others apply.
 *
 * store_apply() returns STORE_OK or the reason for a refusal.  A refusal is a
 * normal outcome, the same on every member.  If want_result is set, *result is
 * filled in the current memory context; only the member that must answer the
 * client needs it.  If it would be larger than STORE_MAX_RESULT_BYTES,
 * result->error is STORE_DONE_RESULT_TOO_LARGE.  The command has had its full
 * effect then, and store_apply() returns STORE_OK as on the other members.
 *
 * poll, if not NULL, is called between slices of a long command, every few
 * milliseconds or more often, while no buffer is locked or pinned.  Until it
 * returns, the published state may be read, but of the Store only store_meta().
 */
typedef void (*StorePoll) (void *arg);
extern void store_begin(Store *store, Relation tree, StorePoll poll,
						void *poll_arg);
extern StoreError store_apply(Store *store, uint64 index, uint64 term,
							  const Quorum__Command *command,
							  bool want_result, Quorum__Result **result);
/*
 * writer: apply a configuration entry.  Replaces the configuration, and
 * records or drops the members that the change names.  Counts as the
 * application of that entry.
 */
extern void store_apply_configuration(Store *store, uint64 index, uint64 term,
									  const Quorum__Configuration *configuration,
									  const Quorum__MemberChange *change);

/*
 * writer, in a batch: replace the configuration without a log entry.  The
 * configuration entries up to "until" that are not applied yet become void.
 */
extern void store_force_configuration(Store *store, uint64 until,
									  const Quorum__Configuration *configuration,
									  const Quorum__MemberChange *change);
extern void store_skip_revisions(Store *store, int64 count);
extern void store_poll(Store *store);
extern int	store_pending_changes(Store *store);	/* to limit a batch */
extern XLogRecPtr store_commit(Store *store);

/*
 * writer: register a function that is called for each key that a command
 * deletes.  The call comes when the deletion is added to the batch; readers
 * see the deletion only after store_commit().  create_revision is that of the
 * deleted key, 0 if it is not known.  key is NULL if an import has replaced all
 * keys.  The function must not use the Store.  The registration lasts until
 * store_close().
 */
typedef void (*StoreKeyGone) (const char *key, uint32 key_len,
							  int64 create_revision, void *arg);
extern void store_on_delete(Store *store, StoreKeyGone gone, void *arg);

/* Progress of physical compaction */
typedef enum StoreCompaction
{
	COMPACTION_DONE,			/* nothing to do */
	COMPACTION_GOES_ON,
	COMPACTION_READS,			/* more to do, but pages are being read */
	COMPACTION_BLOCKED			/* more to do, but see store_on_compaction() */
} StoreCompaction;

/*
 * writer: register a function that is called before a physical compaction
 * begins.  It returns the lowest revision whose state somebody still reads, or
 * PG_INT64_MAX.  The compaction then removes only what that does not need, and
 * the rest later.
 */
typedef int64 (*StoreHistoryNeeded) (void);
extern void store_on_compaction(Store *store, StoreHistoryNeeded needed);

/*
 * writer: the entries before the one with the cluster's secret may be of
 * release 0836451.  Other members may have applied them with that release, so
 * apply them as it did: it allowed negative lease ids, and ends of ranges of
 * any length.
 */
extern void store_expect_old_entries(Store *store);

/*
 * writer: do a part of the physical compaction.  It takes about the time of
 * looking up max_revisions keys.  Must be called outside a batch.
 */
extern StoreCompaction store_compact_slice(Store *store, Relation tree,
										   int max_revisions);

/*
 * writer: has a newer compaction been requested before this one was finished?
 */
extern bool store_compaction_overtaken(const Store *store);

/* ----------------------------------------------------------------
 *	Readers (read.c): any process, relation open with AccessShareLock
 * ----------------------------------------------------------------
 *
 * Functions with a caller argument return STORE_PERMISSION_DENIED,
 * STORE_USER_EMPTY or STORE_AUTH_OLD_REVISION if the caller may not read what
 * it asks for.
 */

/*
 * The published meta: applied index and term, revision, compacted revision and
 * so on.  The result is palloc'd.  Free it with
 * quorum__store_meta__free_unpacked(meta, NULL), or leave it to the memory
 * context.
 */
extern Quorum__StoreMeta *store_read_meta(Relation tree);

/*
 * Called for each key, in the requested order.  The memory is valid only
 * during the call.  Returns false to stop.
 */
typedef bool (*StoreKvVisit) (const Mvccpb__KeyValue *kv, void *arg);

typedef struct StoreRangeInfo
{
	int64		revision;		/* current revision at the time of the read */
	int64		compacted_revision;
	/* keys in the range, without limit and filters */
	int64		count;
	bool		more;			/* the limit has cut off the result */
} StoreRangeInfo;

/*
 * Read a range with all of etcd's options (sort, filters, limit, keys_only,
 * count_only, revision).
 *
 * Without a sort, keys are passed to visit as they are read, and memory use
 * does not grow with the result.  etcd's count is the number of all keys in
 * the range, so with a limit the scan goes on to the end of the range without
 * reading values.  Pass need_count false to stop at the limit.
 *
 * Returns STORE_COMPACTED or STORE_FUTURE_REVISION with revision and
 * compacted_revision set in *info.  If a compaction removes versions that the
 * read needs, a read of the latest revision starts again if nothing has been
 * visited yet; otherwise it fails with STORE_COMPACTED.
 */
extern StoreError store_range(Relation tree, const StoreCaller *caller,
							  const Etcdserverpb__RangeRequest *request,
							  bool need_count, StoreKvVisit visit, void *arg,
							  StoreRangeInfo *info);

/*
 * The same in slices, for a process that must not block for long.  All slices
 * read at the same revision: that of the first slice, unless the request names
 * one.  Without a sort, memory use does not grow with the result.  The request
 * must stay valid until store_range_end().
 */
typedef struct StoreRangeRead StoreRangeRead;

typedef enum StoreRangeState
{
	STORE_RANGE_MORE,			/* call store_range_slice() again */
	/* likewise, but discard what was visited: the read has started over */
	STORE_RANGE_AGAIN,
	STORE_RANGE_DONE
} StoreRangeState;

/*
 * Begin a read in slices, in the current memory context.  The caller, of which
 * a copy is made, needs permission when the first slice is read, and again
 * whenever the read starts over, since it then sees newer keys.  If
 * again_allowed is
 * true, a read of the latest revision starts over when a compaction has
 * removed versions that it needs; otherwise it fails with STORE_COMPACTED.
 */
extern StoreRangeRead *store_range_begin(const StoreCaller *caller,
										 const Etcdserverpb__RangeRequest *request,
										 bool need_count, bool again_allowed);

/*
 * The same for a range that a transaction has left to the client's process
 * (Quorum__Result.deferred).  *deferred must stay valid until the end.
 */
extern StoreRangeRead *store_range_begin_deferred(const Quorum__DeferredRange *deferred);

/*
 * Run one slice of about usec microseconds.  *state is set only if the result
 * is STORE_OK.  visit may return false to end the slice after this key; the
 * next slice continues with the key after it.
 */
extern StoreError store_range_slice(StoreRangeRead *read, Relation tree,
									int usec, StoreKvVisit visit, void *arg,
									StoreRangeState *state);

/*
 * All fields are valid after STORE_RANGE_DONE.  revision and
 * compacted_revision are valid after every slice.
 */
extern const StoreRangeInfo *store_range_info(const StoreRangeRead *read);

/* Bytes of memory held for sorting */
extern Size store_range_memory(const StoreRangeRead *read);
extern void store_range_end(StoreRangeRead *read);

/*
 * Read one key.  *kv is palloc'd in the current memory context, NULL if there
 * is no such key.
 */
extern StoreError store_get(Relation tree, const StoreCaller *caller,
							const char *key, uint32 key_len,
							int64 revision, Mvccpb__KeyValue **kv,
							StoreRangeInfo *info);

/*
 * Estimate the number of stored versions in an interval of keys that is not
 * empty.  Old versions and tombstones count, so there can be far fewer keys.
 * Fails if the caller may not read all of them, since the number tells which
 * keys exist.
 */
extern StoreError store_estimate(Relation tree, const StoreCaller *caller,
								 const Etcdserverpb__RangeRequest *request,
								 double *versions);

/* The operations of both branches of a transaction, as one list */
static inline size_t
txn_count_ops(const Etcdserverpb__TxnRequest *txn)
{
	return txn->n_success + txn->n_failure;
}

static inline Etcdserverpb__RequestOp *
txn_nth_op(const Etcdserverpb__TxnRequest *txn, size_t i)
{
	return i < txn->n_success ? txn->success[i] :
		txn->failure[i - txn->n_success];
}

/*
 * Does the transaction only read?  Every operation must be a range, not a
 * nested transaction.  Compares are allowed.
 */
extern bool store_txn_is_read_only(const Etcdserverpb__TxnRequest *txn);
extern StoreError store_read_txn(Relation tree, const StoreCaller *caller,
								 const Etcdserverpb__TxnRequest *txn,
								 Quorum__Result **result);

/*
 * The same in slices, all of which read at the revision of the first one.
 *
 * begin() is called before the keys of each range, and end() after them; of
 * "info", only count and more are valid.  The slice ends when kv() returns
 * false.  After STORE_RANGE_AGAIN, everything that was visited must be
 * discarded.  The request must stay valid until store_txn_read_end().
 */
typedef struct StoreTxnVisitor
{
	void		(*begin) (void *arg);
	StoreKvVisit kv;
	void		(*end) (const StoreRangeInfo *info, void *arg);
	void	   *arg;
} StoreTxnVisitor;

typedef struct StoreTxnRead StoreTxnRead;

extern StoreTxnRead *store_txn_read_begin(const StoreCaller *caller,
										  const Etcdserverpb__TxnRequest *txn,
										  const StoreTxnVisitor *visitor);
extern StoreError store_txn_read_slice(StoreTxnRead *read, Relation tree,
									   int usec, StoreRangeState *state);

/* Valid from the first call of begin(), or after STORE_RANGE_DONE */
extern int64 store_txn_read_revision(const StoreTxnRead *read);
extern bool store_txn_read_succeeded(const StoreTxnRead *read);
extern void store_txn_read_end(StoreTxnRead *read);

/*
 * Read all ranges that a transaction has left to the client's process, and
 * complete the result with them, in the current memory context.  Until then
 * compaction must not remove what result->deferred_history needs.  If the
 * result becomes too large, its error is set to STORE_DONE_RESULT_TOO_LARGE.
 */
extern void store_read_deferred(Relation tree, Quorum__Result *result);

/*
 * Does this response stand for the next range of Quorum__Result.deferred?  For
 * callers that read them in slices.
 */
extern bool store_range_is_deferred(const Etcdserverpb__ResponseOp *op);

/*
 * Report the events of the keys in [key, range_end) with after < mod_revision
 * <= until, in the order of revisions.  until 0 means the current revision.
 * The range follows etcd's conventions; key_len 0 with range_end "\0" means
 * all keys.
 *
 * Returns STORE_COMPACTED if after + 1 is below the compacted revision.  As in
 * etcd, the events of the compacted revision itself are still available, older
 * ones are not.
 *
 * prev_kv is set only if want_prev is true, and is NULL if the previous
 * version is compacted or does not exist.
 *
 * The function stops after max_events events (0: no limit), but always reports
 * all events of a revision together.  *next_after is set to the last revision
 * that was reported completely.
 */
typedef bool (*StoreEventVisit) (const Mvccpb__Event *event, void *arg);
extern StoreError store_events(Relation tree, const StoreCaller *caller,
							   const char *key, uint32 key_len,
							   const char *range_end, uint32 range_end_len,
							   int64 after, int64 until, bool want_prev,
							   int64 max_events,
							   StoreEventVisit visit, void *arg,
							   int64 *next_after);

/*
 * The same for callers that read in slices.  A slice may end after any event,
 * also within a revision, since one revision can contain as many changes as
 * the store has keys.  Reading begins with the change at *position.
 * On return *position is the next change to read, or (until + 1, 0) if
 * everything up to until has been reported.  The caller must check permissions
 * itself.
 */
typedef struct StorePosition
{
	int64		revision;
	/* number of the change in its revision, from 0 */
	int64		sub;
} StorePosition;

typedef enum StoreWant
{
	STORE_SKIP,
	STORE_EVENT,
	STORE_EVENT_WITH_PREV
} StoreWant;

typedef struct StoreChangeReader
{
	/* Is an event for this key wanted?  Called before the event is read. */
	StoreWant	(*want) (const char *key, uint32 key_len, void *arg);
	/*
	 * Receives an event.  Returns false to stop before this event; the next
	 * call then begins with it.
	 */
	bool		(*visit) (const Mvccpb__Event *event, int64 sub, void *arg);
	/*
	 * Returns true to stop here.  Called from time to time, also while there
	 * is nothing to report.  May be NULL.
	 */
	bool		(*enough) (void *arg);
} StoreChangeReader;

extern StoreError store_changes(Relation tree, const char *key, uint32 key_len,
								const char *range_end, uint32 range_end_len,
								StorePosition *position, int64 until,
								const StoreChangeReader *reader, void *arg);

/*
 * This number changes when the whole store is replaced by another one or
 * emptied.  A process that reads in several calls must compare it: revisions
 * can then be missing even if they were not compacted.
 */
extern uint32 store_generation(Relation tree);

/* The published revision and the compacted revision (-1: none) */
extern void store_read_revisions(Relation tree, int64 *revision,
								 int64 *compacted);

/*
 * A hash of the key-value pairs and their history.  It is equal on all members
 * at the same revision and the same compacted revision, however far physical
 * compaction has got on each of them.  Interruptible.
 */
extern StoreError store_hash_kv(Relation tree, const StoreCaller *caller,
								int64 revision, uint32 *hash,
								int64 *hash_revision,
								int64 *compacted_revision);

/*
 * The same in slices, for a process that must not block for long.  Call
 * store_hash_begin() with the revision (0: the revision that is current at the
 * first step), store_hash_step() until *done is true, store_hash_result(),
 * store_hash_end().  Without "history", the hash covers only the state at the
 * revision, and does not change when the store is compacted.  A step runs for
 * about usec microseconds.  The relation may be closed and opened again
 * between steps.  A step returns STORE_FUTURE_REVISION or STORE_COMPACTED if
 * there is no hash for the revision.
 */
typedef struct StoreHash StoreHash;
extern StoreHash *store_hash_begin(int64 revision, bool history);
extern StoreError store_hash_step(StoreHash *hash, Relation tree, int64 usec,
								  bool *done);
extern void store_hash_result(const StoreHash *hash, uint32 *value,
							  int64 *hash_revision, int64 *compacted_revision);
extern void store_hash_end(StoreHash *hash);

/*
 * Alarms in a meta; kind is an Etcdserverpb__AlarmType.  While CORRUPT is
 * active, store_range(), store_get() and store_read_txn() return
 * STORE_CORRUPT.
 */
extern bool store_alarm_active(const Quorum__StoreMeta *meta, int kind);
extern bool store_alarm_raised(const Quorum__StoreMeta *meta, uint64 member,
							   int kind);

/*
 * Does the NOSPACE alarm forbid this command?  The command must be valid.  Any
 * process may call this.
 */
extern bool store_command_grows(const Quorum__Command *command);

/*
 * Does this version know all parts of the command?  If not, applying it raises
 * an ERROR.
 */
extern bool store_command_is_known(const Quorum__Command *command);

/*
 * The unit of work is one key that a scan reads.  An operation counts as
 * STORE_WRITE_COST, and STORE_LONG_COST stands for a few milliseconds or more.
 */
#define STORE_WRITE_COST		32
#define STORE_LONG_COST			16384

/* What can be told of a valid command of len bytes, without the store */
typedef struct StoreCost
{
	int			work;			/* at least */
	bool		may_be_long;	/* store_command_estimate() knows more */
	uint64		growth;			/* in bytes, by etcd's rule */
} StoreCost;

extern StoreCost store_command_cost(const Quorum__Command *command, Size len);

/*
 * The work of applying it at the current revision, up to STORE_LONG_COST.
 * Leaves garbage in the current memory context.
 */
extern int	store_command_estimate(Relation tree, int64 revision,
								   const Quorum__Command *command);

/* Members and configuration */
extern List *store_read_members(Relation tree);	/* of Quorum__Member *, by id */
/* The same, with what is kept of removed members */
extern List *store_read_member_records(Relation tree);
/*
 * The record of a member, also if the member was removed; NULL if there never
 * was one
 */
extern Quorum__Member *store_find_member(Relation tree, uint64 id);
/*
 * The member that this change request removed or last changed; NULL if there
 * is none
 */
extern Quorum__Member *store_find_member_change(Relation tree, uint64 change);

/* ----------------------------------------------------------------
 *	Leases as readers see them (lease_read.c): any process; in the raft
 *	worker only outside a batch
 * ----------------------------------------------------------------
 */
typedef struct StoreLease
{
	int64		id;
	int64		ttl;			/* as granted, in seconds */
	int64		remaining;		/* at the last checkpoint; 0: all of ttl */
	uint64		index;			/* of the entry that changed it last */
} StoreLease;

/* Return false to stop.  The memory is valid only during the call. */
typedef bool (*StoreLeaseVisit) (const StoreLease *lease, void *arg);
typedef bool (*StoreKeyVisit) (const char *key, uint32 key_len, void *arg);

/* Read a lease.  Returns false if it does not exist. */
extern bool store_get_lease(Relation tree, int64 id, StoreLease *lease);

/*
 * Visit all leases with an id greater than after_id, ordered by id as an
 * unsigned number.  Start with after_id 0, which no lease has.  Memory use
 * does not grow with the number of leases.  Each lease is shown as it was at
 * some moment between the call and its visit.
 */
extern void store_scan_leases(Relation tree, int64 after_id,
							  StoreLeaseVisit visit, void *arg);

/*
 * Visit the keys attached to a lease, in key order; none if the lease does not
 * exist.  The caller must be allowed to read all of them, as in etcd.  At the
 * first key that it may not read the function returns STORE_PERMISSION_DENIED;
 * the keys before it have been visited by then.
 */
extern StoreError store_lease_keys(Relation tree, const StoreCaller *caller,
								   int64 id, StoreKeyVisit visit, void *arg);

/*
 * The same for the keys after this one, to continue when visit() has ended an
 * earlier call.  With after_len 0 it begins with the first key.
 */
extern StoreError store_lease_keys_after(Relation tree,
										 const StoreCaller *caller, int64 id,
										 const char *after, uint32 after_len,
										 StoreKeyVisit visit, void *arg);

/*
 * Tell the storage layer about the keyspaces.  Called when the library is
 * loaded.
 */
extern void store_register_spaces(void);

struct TreeItem;

/*
 * Row decoder for the table quorum.mvcc: (key bytea, mod_revision bigint, sub
 * bigint, create_revision bigint, version bigint, lease bigint, deleted
 * boolean, value bytea)
 */
extern bool store_mvcc_row(Relation tree, const struct TreeItem *item,
						   Datum *values, bool *isnull);

/*
 * May a caller with these permissions see this item of the tree as a row of
 * quorum.mvcc?
 */
extern bool store_item_permitted(const struct TreeItem *item,
								 const StorePermissions *permissions);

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

/* ----------------------------------------------------------------
 *	Streaming the state (snapshot.c)
 * ----------------------------------------------------------------
 *
 * The sender reads the items of the tree as of one applied index and its
 * revision, in key order, and packs them into chunks.  It leaves out newer
 * items.  Physical compaction must not run meanwhile; the caller must ensure
 * that.  The receiver builds the tree TREE_INCOMING from the chunks, and then
 * replaces the main tree with it in one step.
 */
typedef struct StoreSnapshotReader StoreSnapshotReader;
extern StoreSnapshotReader *store_snapshot_begin(Relation tree,
												 Quorum__StoreMeta **meta);
/*
 * The next chunk, of about max_bytes, palloc'd; returns 0 at the end.  Each
 * call may be in a transaction of its own, so the relation is passed each
 * time.
 */
extern uint32 store_snapshot_next(StoreSnapshotReader *reader, Relation tree,
								  uint32 max_bytes, char **chunk);
extern void store_snapshot_end(StoreSnapshotReader *reader);

typedef struct StoreSnapshotWriter StoreSnapshotWriter;
/*
 * writer: discard an unfinished incoming tree, if there is one, and begin a
 * new one
 */
extern StoreSnapshotWriter *store_install_begin(Relation tree,
												const Quorum__StoreMeta *meta);
/*
 * writer: add a chunk.  Returns false if it is damaged or out of order; then
 * call store_install_abort().
 */
extern bool store_install_chunk(StoreSnapshotWriter *writer, Relation tree,
								const char *chunk, uint32 len);
/* writer: has the last chunk been added? */
extern bool store_install_is_complete(const StoreSnapshotWriter *writer);
/*
 * writer: replace the main tree with the incoming one.  The Store must be
 * opened again afterwards.
 */
extern XLogRecPtr store_install_finish(StoreSnapshotWriter *writer,
									   Relation tree,
									   Relation log, const void *log_meta,
									   uint32 log_meta_len);
/*
 * writer: replace the whole state with an empty one, in one step.  The Store
 * must be opened again afterwards.
 */
extern XLogRecPtr store_reset(Relation tree, const Quorum__StoreMeta *meta,
							  Relation log, const void *log_meta,
							  uint32 log_meta_len);
extern void store_install_abort(StoreSnapshotWriter *writer, Relation tree);

#endif							/* PGQ_STORE_H */
