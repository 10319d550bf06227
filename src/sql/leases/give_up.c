/*-------------------------------------------------------------------------
 *
 * give_up.c
 *	  Locks and leases that go when the SQL transaction has ended.
 *
 * If a lock went before the uncommitted writes that it protects, its next
 * holder would read the old values.  So a transaction that has written keys or
 * rows only notes what it gives up.  That goes when the keys are written and
 * the rows are visible, or when the transaction has aborted: as with an
 * advisory lock, no rollback undoes an unlock.
 *
 * The caller has been told that it held the lock to the end, and renews it no
 * more.  So the commit requires that the key still exists.
 *
 * No error can be raised at the end, so the commands are detached ones, which
 * the raft worker repeats until they are applied.  They follow the writes in
 * the log even if the outcome of those is unknown.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/leases/give_up.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"
#include "tcop/utility.h"
#include "utils/memutils.h"
#include "utils/resowner.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/leases/give_up.h"
#include "sql/commit/pending.h"
#include "store/auth/access.h"
#include "store/leases/lease_read.h"
#include "store/leases/leased_key.h"
#include "util/pbmem.h"
#include "util/reason.h"

/* Longest wait for one command, in ms; a proxy waits five seconds for us */
#define AWAIT_MS				3000

typedef enum GivenUpKind
{
	SESSION_KEY,				/* unlock() and its like */
	LEASED_KEY,					/* release() */
	LEASE,						/* lease_revoke() */
	SESSION_LEASE,				/* end_session_lease() */
	KEY_OF_LEASE				/* a lock that goes with one of the last two */
} GivenUpKind;

typedef struct GivenUp
{
	GivenUpKind kind;
	int64		lease;
	ProtobufCBinaryData key;
	int64		token;			/* 0 for a lease */
	Quorum__Command *command;	/* or NULL */
} GivenUp;

static MemoryContext context = NULL;
static List *given_up = NIL;	/* of GivenUp, in the order of the calls */
static bool outlasts_commit = false;
static ProcessUtility_hook_type next_utility;

/* ----------------------------------------------------------------
 *	The end of the transaction
 * ----------------------------------------------------------------
 */

/*
 * Without its command, a session's key would last as long as the session.  So
 * the session's lease must go.  Anything else has a TTL that ends it.
 */
static void
do_without_command(const GivenUp *item)
{
	if (item->kind == SESSION_KEY)
		member_lose_session_lease(item->lease);
	else
		ereport(WARNING,
				(errmsg("could not revoke lease %lld at the end of the transaction",
						(long long) item->lease),
				 errdetail("It ends after its time to live, and its locks with it.")));
}

/* The worker takes one command at a time */
static void
carry_out(void)
{
	List	   *items = given_up;
	bool		answers = member_try_await_detached(AWAIT_MS);
	ListCell   *lc;

	given_up = NIL;
	foreach(lc, items)
	{
		GivenUp    *item = lfirst(lc);

		/* a session that revokes its own lease has lost nothing */
		if (item->kind == SESSION_LEASE ||
			(item->kind == LEASE && item->lease == member_session_lease_id()))
			(void) member_end_session_lease();
		if (item->command == NULL)
			continue;
		if (!member_execute_detached(item->command))
			do_without_command(item);
		answers = answers && member_try_await_detached(AWAIT_MS);
		if (!answers && item->kind == SESSION_KEY)
			member_set_session_doubt(DOUBT_LEAVING);
	}
	MemoryContextReset(context);
}

/* After PostgreSQL's own locks, so that the wait holds up nobody else */
static void
on_release(ResourceReleasePhase phase, bool committed, bool top_level,
		   void *arg)
{
	if (phase != RESOURCE_RELEASE_AFTER_LOCKS || !top_level ||
		CurrentResourceOwner != TopTransactionResourceOwner)
		return;
	if (given_up != NIL && !(committed && outlasts_commit))
		carry_out();
	outlasts_commit = false;
}

/* The last abort comes when the session has given up its request slot */
static void
on_session_end(int code, Datum arg)
{
	if (given_up != NIL)
		carry_out();
}

/*
 * ProcessUtility_hook of a proxy's session.  COMMIT AND CHAIN says that the
 * proxy's rows are not visible before the next transaction ends.
 */
static void
note_chain(PlannedStmt *pstmt, const char *query, bool read_only_tree,
		   ProcessUtilityContext utility_context, ParamListInfo params,
		   QueryEnvironment *environment, DestReceiver *dest,
		   QueryCompletion *completion)
{
	if (IsA(pstmt->utilityStmt, TransactionStmt))
		outlasts_commit = ((TransactionStmt *) pstmt->utilityStmt)->chain;
	next_utility(pstmt, query, read_only_tree, utility_context, params,
				 environment, dest, completion);
}

/* ----------------------------------------------------------------
 *	Giving up
 * ----------------------------------------------------------------
 */

/* A proxy opens a block only if it leaves something to its commit */
bool
give_up_must_wait(void)
{
	return pending_exist() ||
		TransactionIdIsValid(GetTopTransactionIdIfAny()) ||
		(proxy_is_client() && IsTransactionBlock());
}

static void
begin_session(void)
{
	context = AllocSetContextCreate(TopMemoryContext, "pg_quorum given up",
									ALLOCSET_SMALL_SIZES);
	member_prepare_requests();
	before_shmem_exit(on_session_end, (Datum) 0);
	RegisterResourceReleaseCallback(on_release, NULL);
	if (proxy_is_client())
	{
		/*
		 * not NULL, since the library has installed a hook when it was loaded
		 */
		next_utility = ProcessUtility_hook;
		ProcessUtility_hook = note_chain;
	}
}

/* Keep a copy.  Its command names the present role, which may change. */
static void
add(GivenUp item)
{
	MemoryContext old;
	char	   *packed = NULL;
	size_t		len = 0;

	if (context == NULL)
		begin_session();
	if (item.command != NULL)
	{
		(void) sql_name_caller_now(item.command);
		packed = pb_pack(&item.command->base, &len);
	}
	if (item.token != 0)
		pending_require(item.key, item.token);
	old = MemoryContextSwitchTo(context);
	if (item.token != 0)
		item.key = bytes_copy(item.key.data, item.key.len);
	if (packed != NULL)
		item.command = (Quorum__Command *)
			pb_unpack(&quorum__command__descriptor, packed, len);
	given_up = lappend(given_up,
					   memcpy(palloc(sizeof(item)), &item, sizeof(item)));
	MemoryContextSwitchTo(old);
}

/* ERROR unless the caller may delete the key */
static void
require_key(ProtobufCBinaryData key)
{
	Relation	store = sql_begin_read(true);
	StoreError	error = store_check_access(store, sql_caller(store),
										   STORE_WRITE, (char *) key.data,
										   key.len, NULL, 0);

	sql_end_read(store);
	sql_check(error, &(StoreRangeInfo) {0});
}

/* The token keeps a late deletion from taking the session's next key */
static Quorum__Command *
deletion_of(const Contender *place, KeyTxn *space)
{
	key_txn_delete(space, place->key, place->token);
	/* a session may always take back its own key */
	space->command.internal = true;
	return &space->command;
}

void
give_up_session_key(const Contender *place)
{
	KeyTxn		space;

	require_key(place->key);
	add((GivenUp) {SESSION_KEY, place->lease, place->key, place->token,
		deletion_of(place, &space)});
}

void
give_up_detached(const Contender *place)
{
	KeyTxn		space;

	if (!member_execute_detached(deletion_of(place, &space)))
		member_lose_session_lease(place->lease);
}

void
give_up_leased_key(const Contender *place)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__LeasedDeleteRequest request = QUORUM__LEASED_DELETE_REQUEST__INIT;

	require_key(place->key);
	sql_require_leases(&place->lease, 1);
	request.key = place->key;
	request.lease = place->lease;
	request.create_revision = place->token;
	command.op_case = QUORUM__COMMAND__OP_LEASED_DELETE;
	command.leased_delete = &request;
	add((GivenUp) {LEASED_KEY, place->lease, place->key, place->token,
		&command});
}

typedef struct LeaseLocks
{
	int64		lease;
	List	   *keys;			/* of ProtobufCBinaryData */
} LeaseLocks;

/* StoreKeyVisit: collect the keys that are places in queues */
static bool
collect_lock(const char *key, uint32 key_len, void *arg)
{
	LeaseLocks *locks = arg;
	ProtobufCBinaryData *copy;

	if (!store_queue_key_is_of(bytes_of(key, key_len), locks->lease))
		return true;
	copy = palloc(sizeof(*copy));
	*copy = bytes_copy(key, key_len);
	locks->keys = lappend(locks->keys, copy);
	return true;
}

static void
add_locks_of(Relation store, int64 lease)
{
	LeaseLocks	locks = {lease, NIL};
	StoreRangeInfo info = {0};
	ListCell   *lc;

	sql_check(store_lease_keys(store, NULL, lease, collect_lock, &locks),
			  &info);
	foreach(lc, locks.keys)
	{
		ProtobufCBinaryData *key = lfirst(lc);
		Mvccpb__KeyValue *kv = NULL;

		sql_check(store_get(store, NULL, (char *) key->data, key->len, 0, &kv,
							&info), &info);
		if (kv != NULL)
			add((GivenUp) {KEY_OF_LEASE, lease, *key, kv->create_revision,
				NULL});
	}
}

static bool
has_lease(int64 lease)
{
	ListCell   *lc;

	foreach(lc, given_up)
	{
		GivenUp    *item = lfirst(lc);

		if (item->token == 0 && item->lease == lease)
			return true;
	}
	return false;
}

void
give_up_lease(int64 lease)
{
	Etcdserverpb__LeaseRevokeRequest revoke =
		ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	Relation	store = sql_begin_read(false);
	StoreLease	found;

	sql_require_leases(&lease, 1);
	if (has_lease(lease) || !store_get_lease(store, lease, &found))
		sql_raise(STORE_LEASE_NOT_FOUND, 0, 0);
	add_locks_of(store, lease);
	sql_end_read(store);
	revoke.id = lease;
	add((GivenUp) {.kind = LEASE, .lease = lease,
		.command = sql_command(&revoke.base)});
}

bool
give_up_session_lease(void)
{
	int64		lease = member_session_lease_id();
	Relation	store;

	/* one that may have expired protects nothing */
	if (lease == 0)
		return member_end_session_lease();
	if (has_lease(lease))
		return false;
	store = sql_begin_read(true);
	add_locks_of(store, lease);
	sql_end_read(store);
	add((GivenUp) {.kind = SESSION_LEASE, .lease = lease});
	return true;
}

/* ----------------------------------------------------------------
 *	The rest of the transaction
 * ----------------------------------------------------------------
 */

static GivenUp *
find_key(const Contender *place)
{
	ListCell   *lc;

	foreach(lc, given_up)
	{
		GivenUp    *item = lfirst(lc);

		if (bytes_same(item->key, place->key) &&
			(item->token == place->token || place->token == 0))
			return item;
	}
	return NULL;
}

bool
give_up_has(const Contender *place)
{
	return find_key(place) != NULL;
}

void
give_up_take_back(const Contender *place)
{
	GivenUp    *item = find_key(place);

	if (item != NULL)
		given_up = list_delete_ptr(given_up, item);
}

void
give_up_refuse_lease(int64 lease)
{
	if (has_lease(lease))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("pending_write"),
				 errmsg("cannot use a lease that this transaction has given up"),
				 errdetail("The lease ends after the writes of the transaction."),
				 errhint("Commit first.")));
}

void
give_up_refuse_queue(ProtobufCBinaryData prefix)
{
	ListCell   *lc;

	foreach(lc, given_up)
	{
		GivenUp    *item = lfirst(lc);

		if (item->key.len > prefix.len &&
			memcmp(item->key.data, prefix.data, prefix.len) == 0)
			ereport(ERROR,
					(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					 errreason("pending_write"),
					 errmsg("cannot take a lock that this transaction has given up"),
					 errdetail("The lock becomes free after the writes of the transaction."),
					 errhint("Commit first.")));
	}
}

/* StoreKvVisit: note that there is a key */
static bool
note_key(const Mvccpb__KeyValue *kv, void *arg)
{
	*(bool *) arg = true;
	return false;
}

static bool
has_key_behind(const GivenUp *item)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	Relation	store = sql_begin_read(true);
	StoreRangeInfo info;
	bool		found = false;

	request.key = queue_prefix_of(item->key, &request.range_end);
	request.min_create_revision = item->token + 1;
	request.keys_only = true;
	/* after a failure, the next check looks again */
	(void) store_range(store, NULL, &request, false, note_key, &found, &info);
	sql_end_read(store);
	pfree(request.range_end.data);
	return found;
}

/*
 * Two transactions that take two locks one after the other, in opposite order,
 * would wait for each other for ever, although each has unlocked its first.
 */
void
give_up_give_way(const char *what)
{
	ListCell   *lc;

	foreach(lc, given_up)
	{
		GivenUp    *item = lfirst(lc);

		if (item->token != 0 && has_key_behind(item))
			ereport(ERROR,
					(errcode(ERRCODE_T_R_DEADLOCK_DETECTED),
					 errmsg("%s was not obtained, because another session waits for this transaction",
							what),
					 errdetail("A lock that the transaction has given up becomes free only after its writes."),
					 errhint("Commit before you take the next lock.")));
	}
}
