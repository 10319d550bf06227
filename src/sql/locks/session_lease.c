/*-------------------------------------------------------------------------
 *
 * session_lease.c
 *	  The SQL function that gives a session its lease.
 *
 * The lease is a new one, or that of a proxy's session whose last connection
 * has ended.  Then this session goes on with the locks of that one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/locks/session_lease.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/leases/session_keeper.h"
#include "member/leases/session_locks.h"
#include "member/leases/session_report.h"
#include "member/leases/stakes.h"
#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/leases/give_up.h"
#include "sql/locks/queue.h"
#include "sql/prefixed.h"
#include "store/leases/lease_read.h"
#include "store/leases/leased_key.h"

/* What a proxy has sent, and what the store has of it */
typedef struct Adoption
{
	int64		lease;
	bool		sweeps;			/* delete the places that are not held */
	int64	   *tokens;
	int			ntokens;
	List	   *keys;			/* of ProtobufCBinaryData: places in queues */
} Adoption;

static int64
next_number(const char **text)
{
	char	   *end;
	int64		number = strtoi64(*text, &end, 10);

	if (end == *text || number < 0)
		ereport(ERROR,
				(errcode(ERRCODE_PROTOCOL_VIOLATION),
				 errmsg("\"%s\" is malformed", PROXY_LEASE_SETTING)));
	*text = end;
	return number;
}

static Adoption
parse_adoption(const char *text)
{
	Adoption	adoption = {0};

	adoption.lease = next_number(&text);
	adoption.sweeps = next_number(&text) != 0;
	adoption.tokens = palloc(strlen(text) * sizeof(int64));
	while (*text != '\0')
		adoption.tokens[adoption.ntokens++] = next_number(&text);
	return adoption;
}

/* A token of 0 deletes nothing */
static void
delete_place(ProtobufCBinaryData key, int64 token)
{
	KeyTxn		txn;

	key_txn_delete(&txn, key, token);
	txn.command.internal = true;
	sql_check((StoreError) member_execute(&txn.command)->error,
			  &(StoreRangeInfo) {0});
}

/* StoreKeyVisit */
static bool
collect_place(const char *key, uint32 key_len, void *arg)
{
	Adoption   *adoption = arg;
	ProtobufCBinaryData *copy;

	if (!store_queue_key_is_of(bytes_of(key, key_len), adoption->lease))
		return true;
	copy = palloc(sizeof(*copy));
	*copy = bytes_copy(key, key_len);
	adoption->keys = lappend(adoption->keys, copy);
	return true;
}

static bool
has_token(const Adoption *adoption, int64 token)
{
	for (int i = 0; i < adoption->ntokens; i++)
		if (adoption->tokens[i] == token)
			return true;
	return false;
}

/* Returns false if the key of a lock is gone */
static bool
adopt_locks(Adoption *adoption)
{
	Relation	store = sql_begin_read(true);
	StoreError	error = store_lease_keys(store, NULL, adoption->lease,
										 collect_place, adoption);
	int			found = 0;
	ListCell   *lc;

	sql_end_read(store);
	if (error != STORE_LEASE_NOT_FOUND)
		sql_check(error, &(StoreRangeInfo) {0});
	foreach(lc, adoption->keys)
	{
		ProtobufCBinaryData *key = lfirst(lc);
		int64		token = queue_known_token(*key);

		if (has_token(adoption, token))
		{
			held_add(&(Contender) {.key = *key, .token = token});
			/* a deletion since the first look would have gone unnoticed */
			found += queue_known_token(*key) == token;
		}
		else if (adoption->sweeps)
			delete_place(*key, token);
	}
	return found == adoption->ntokens;
}

/* Returns LOSS_NONE if the session has the lease and all locks now */
static LockLoss
adopt(Adoption *adoption)
{
	int64		id = adoption->lease;
	int64		sent = clock_now_ms();
	int64		ttl;

	/* a cancelled call can have left this session more than the proxy holds */
	session_locks_forget();
	held_check_lease();

	/*
	 * After any command of this connection, none of an earlier one can enter
	 * a queue (generation.c).  It brings this member up to date too.
	 */
	delete_place(queue_key(bytes_of_string("/"), id), 0);

	/* whoever has a lease can revoke it */
	sql_require_leases(&id, 1);
	prefix_require_whole_lease(id);
	ttl = (id & SESSION_LEASE_BIT) != 0 ? member_lease_keepalive(id) : 0;
	if (ttl <= 0)
		return LOSS_LEASE_GONE;
	member_adopt_session_lease(id, ttl, sent);
	return adopt_locks(adoption) ? LOSS_NONE : LOSS_KEY_DELETED;
}

/*
 * session_lease(ttl): the id of the session's lease, which is granted first if
 * the session has none.  NULL if an adoption has failed.
 */
PROXY_FUNCTION(static, session_lease)
{
	const char *text = session_lease_to_adopt();
	Adoption	adoption;
	LockLoss	loss;

	sql_require_writable("session_lease");
	sql_require_user();
	give_up_refuse_lease(member_session_lease_id());
	if (text == NULL)
		PG_RETURN_INT64(member_session_lease(sql_arg_ttl(fcinfo, 0,
														 SESSION_LEASE_TTL)));
	adoption = parse_adoption(text);
	loss = adopt(&adoption);
	if (loss == LOSS_NONE)
		PG_RETURN_INT64(adoption.lease);
	session_report(REPORT_LOST, loss, 0);
	(void) member_end_session_lease();
	PG_RETURN_NULL();
}

/* In a member's other databases, too, the client's own session has the stake */
PG_FUNCTION_INFO_V1(quorum_session_lease);
Datum
quorum_session_lease(PG_FUNCTION_ARGS)
{
	Datum		id = session_lease(fcinfo);

	session_set_stake(STAKE_LEASE, !fcinfo->isnull);
	return id;
}
