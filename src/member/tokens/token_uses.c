/*-------------------------------------------------------------------------
 *
 * token_uses.c
 *	  When clients' tokens were last used, on any member.
 *
 * A simple token expires some time after its last use
 * (gateway/token/README.md).  A client may use its token on one member for
 * days, and then need it on another one, or on the same one after a restart.
 * So the members tell each other which tokens are in use.  They send only
 * digests, from which nobody can make a token, and a recorded use does not make
 * a token valid: its signature is still checked.
 *
 * The uses are in a table in shared memory.  A set of USES_PER_SET entries
 * belongs to each hash value; if it is full, the token that has not been used
 * for the longest time is replaced.
 *
 * A member sends the uses that it has seen itself.  When a connection has been
 * opened, or it has learnt a new nonce of the peer, it sends everything that it
 * knows, because the peer may have restarted or may have been cut off.  The
 * uses are in the same batch as the key for signing tokens (token_key.c), or in
 * an earlier one.  So a member that has restarted knows them when it begins to
 * accept tokens.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/tokens/token_uses.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "port/pg_bswap.h"
#include "storage/shmem.h"
#include "storage/spin.h"
#include "utils/timestamp.h"

#include "member/links/peers.h"
#include "member/tokens/token_uses.h"
#include "settings/settings.h"

#define USES_PER_SET	8
#define SETS			(TOKEN_USES_MAX / USES_PER_SET)

/* In a batch: the digest, and the time in network byte order */
#define RECORD_BYTES	(TOKEN_USE_DIGEST + sizeof(uint64))

typedef struct TokenUse
{
	uint8		digest[TOKEN_USE_DIGEST];
	TimestampTz used;			/* 0: free */
	uint64		number;			/* of the report by this member's gateway; 0:
								 * reported by another member */
} TokenUse;

typedef struct TokenUseSet
{
	slock_t		mutex;
	TokenUse	uses[USES_PER_SET];
} TokenUseSet;

typedef struct TokenUses
{
	Gauge		last_number;
	Gauge		any;			/* is there any use in the table? */
	TokenUseSet sets[SETS];
} TokenUses;

Size
token_uses_shmem_size(void)
{
	return sizeof(TokenUses);
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
token_uses_shmem_init(void)
{
	bool		found;
	TokenUses  *token_uses = ShmemInitStruct("pg_quorum token uses",
											 sizeof(TokenUses), &found);
	int			i;

	member_shared->token_uses = token_uses;
	if (found)
		return;
	memset(token_uses, 0, sizeof(TokenUses));
	gauge_init(&token_uses->last_number, 0);
	gauge_init(&token_uses->any, 0);
	for (i = 0; i < SETS; i++)
		SpinLockInit(&token_uses->sets[i].mutex);
}

/* ---------- the table ---------- */

static TokenUseSet *
set_of(const uint8 *digest)
{
	uint32		hash;

	memcpy(&hash, digest, sizeof(hash));
	return &member_shared->token_uses->sets[hash % SETS];
}

/*
 * Record a use, unless a later one is known.  own: this member's gateway has
 * seen it.
 */
static void
record_use(const uint8 *digest, TimestampTz used, bool own)
{
	TokenUseSet *set = set_of(digest);
	TokenUse   *entry = &set->uses[0];
	int			i;

	SpinLockAcquire(&set->mutex);
	for (i = 0; i < USES_PER_SET; i++)
	{
		TokenUse   *use = &set->uses[i];

		if (memcmp(use->digest, digest, TOKEN_USE_DIGEST) == 0)
		{
			entry = use;
			break;
		}
		if (use->used < entry->used)
			entry = use;
	}
	if (entry->used < used)
	{
		memcpy(entry->digest, digest, TOKEN_USE_DIGEST);
		entry->used = used;
		entry->number = own ?
			gauge_add(&member_shared->token_uses->last_number, 1) : 0;
	}
	SpinLockRelease(&set->mutex);
	gauge_set(&member_shared->token_uses->any, 1);
}

void
member_token_used(const uint8 *digest, TimestampTz now)
{
	record_use(digest, now, true);
}

TimestampTz
member_token_last_use(const uint8 *digest)
{
	TokenUseSet *set = set_of(digest);
	TimestampTz used = 0;
	int			i;

	SpinLockAcquire(&set->mutex);
	for (i = 0; i < USES_PER_SET; i++)
	{
		if (memcmp(set->uses[i].digest, digest, TOKEN_USE_DIGEST) == 0)
			used = set->uses[i].used;
	}
	SpinLockRelease(&set->mutex);
	return used;
}

/* ---------- between the members ---------- */

/*
 * Can the peer have missed uses that were sent?  The express link may have been
 * opened since.  And it may ignore batches without its nonce (instances.c).
 */
static bool
needs_all(Peer *peer)
{
	return peer->uses_connection != peers_connected_since(peer) ||
		peer->uses_nonce != peer->heard_nonce;
}

/*
 * Should uses be sent to this peer now?  Its express link must be ready.
 */
bool
token_uses_due(Peer *peer)
{
	TokenUses  *uses = member_shared->token_uses;

	if (gauge_get(&uses->any) == 0 || worker->meta.joining)
		return false;
	return needs_all(peer) ||
		(peer->uses_sent != gauge_get(&uses->last_number) &&
		 clock_exceeds(peer->uses_sent_at, clock_now(),
					   setting_heartbeat_interval));
}

/*
 * Add the uses that the peer does not know to a batch on the express link.
 */
void
token_uses_attach(Peer *peer, Quorum__PeerBatch *batch)
{
	bool		all = needs_all(peer);
	TokenUses  *uses = member_shared->token_uses;
	uint64		last_number = gauge_get(&uses->last_number);
	TimestampTz expired = GetCurrentTimestamp() -
		(int64) setting_auth_token_ttl * USECS_PER_SEC;
	uint8	   *records;
	size_t		len = 0;
	int			i;
	int			k;

	if (!token_uses_due(peer))
		return;
	records = palloc(TOKEN_USES_MAX * RECORD_BYTES);
	for (i = 0; i < SETS; i++)
	{
		TokenUseSet *set = &uses->sets[i];

		SpinLockAcquire(&set->mutex);
		for (k = 0; k < USES_PER_SET; k++)
		{
			const TokenUse *use = &set->uses[k];
			uint64		used = pg_hton64((uint64) use->used);

			if (use->used <= expired ||
				(!all && use->number <= peer->uses_sent))
				continue;
			memcpy(records + len, use->digest, TOKEN_USE_DIGEST);
			memcpy(records + len + TOKEN_USE_DIGEST, &used, sizeof(used));
			len += RECORD_BYTES;
		}
		SpinLockRelease(&set->mutex);
	}
	batch->token_uses.data = records;
	batch->token_uses.len = len;
	peer->uses_connection = peers_connected_since(peer);
	peer->uses_nonce = peer->heard_nonce;
	peer->uses_sent = last_number;
	peer->uses_sent_at = clock_now();
}

/*
 * Record the uses that a peer has reported.  A member whose clock is ahead must
 * not extend the life of a token.
 */
void
token_uses_receive(const Quorum__PeerBatch *batch)
{
	TimestampTz now;
	size_t		at;

	if (batch->token_uses.len == 0)
		return;
	now = GetCurrentTimestamp();
	for (at = 0; at + RECORD_BYTES <= batch->token_uses.len; at += RECORD_BYTES)
	{
		const uint8 *record = batch->token_uses.data + at;
		uint64		used;

		memcpy(&used, record + TOKEN_USE_DIGEST, sizeof(used));
		record_use(record, Min((TimestampTz) pg_ntoh64(used), now), false);
	}
}
