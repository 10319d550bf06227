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
 * The end of a token, when its client logs out, is recorded and sent like a
 * use.  No later use undoes it, since a member that was cut off may report one.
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

/*
 * In a batch: the digest, and the time in network byte order.  The time of an
 * end is negated, so that a member that knows no ends takes it for no use.
 */
#define RECORD_BYTES	(TOKEN_USE_DIGEST + sizeof(uint64))

typedef struct TokenUse
{
	uint8		digest[TOKEN_USE_DIGEST];
	TimestampTz used;			/* 0: free */
	bool		ended;			/* at the time in "used" */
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
	Gauge		ends;			/* that were ever recorded */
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
	gauge_init(&token_uses->ends, 0);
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

static int64
token_ttl(void)
{
	return (int64) setting_auth_token_ttl * USECS_PER_SEC;
}

/*
 * In a full set, the entry with the lowest rank is replaced.  Uses must not
 * replace an end while its token would still be valid without it.
 */
static TimestampTz
rank_of(const TokenUse *use)
{
	return use->ended ? use->used + token_ttl() : use->used;
}

/* The entry of a token, or NULL.  The caller holds the mutex of the set. */
static TokenUse *
find_in(TokenUseSet *set, const uint8 *digest)
{
	for (int i = 0; i < USES_PER_SET; i++)
	{
		if (memcmp(set->uses[i].digest, digest, TOKEN_USE_DIGEST) == 0)
			return &set->uses[i];
	}
	return NULL;
}

/* The entry that this use or end may overwrite, or NULL */
static TokenUse *
place_for(TokenUseSet *set, const TokenUse *news)
{
	TokenUse   *entry = find_in(set, news->digest);

	if (entry != NULL)
		return !entry->ended && (news->ended || entry->used < news->used) ?
			entry : NULL;
	entry = &set->uses[0];
	for (int i = 1; i < USES_PER_SET; i++)
	{
		if (rank_of(&set->uses[i]) < rank_of(entry))
			entry = &set->uses[i];
	}
	return rank_of(entry) < rank_of(news) ? entry : NULL;
}

/* Record a use or an end.  own: this member's gateway has seen it. */
static void
record_use(const uint8 *digest, TimestampTz used, bool ended, bool own)
{
	TokenUses  *uses = member_shared->token_uses;
	TokenUseSet *set = set_of(digest);
	TokenUse	news = {.used = used, .ended = ended};
	TokenUse   *entry;

	memcpy(news.digest, digest, TOKEN_USE_DIGEST);
	SpinLockAcquire(&set->mutex);
	entry = place_for(set, &news);
	if (entry != NULL)
	{
		news.number = own ? gauge_add(&uses->last_number, 1) : 0;
		*entry = news;
	}
	SpinLockRelease(&set->mutex);
	gauge_set(&uses->any, 1);
	if (entry != NULL && ended)
		(void) gauge_add(&uses->ends, 1);
}

/* A copy of the entry of a token; zeroed if there is none */
static TokenUse
look_up(const uint8 *digest)
{
	TokenUseSet *set = set_of(digest);
	TokenUse	copy = {0};
	const TokenUse *entry;

	SpinLockAcquire(&set->mutex);
	entry = find_in(set, digest);
	if (entry != NULL)
		copy = *entry;
	SpinLockRelease(&set->mutex);
	return copy;
}

void
member_token_used(const uint8 *digest, TimestampTz now)
{
	record_use(digest, now, false, true);
}

TimestampTz
member_token_last_use(const uint8 *digest)
{
	return look_up(digest).used;
}

void
member_token_end(const uint8 *digest, TimestampTz now)
{
	record_use(digest, now, true, true);
}

bool
member_token_has_ended(const uint8 *digest)
{
	return look_up(digest).ended;
}

uint64
member_token_ends(void)
{
	return gauge_get(&member_shared->token_uses->ends);
}

/* Does this member know of any client that has used a token? */
bool
token_uses_exist(void)
{
	return gauge_get(&member_shared->token_uses->any) != 0;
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

	if (!token_uses_exist() || worker->meta.joining)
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
	TimestampTz expired = GetCurrentTimestamp() - token_ttl();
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
			int64		time = use->ended ? -use->used : use->used;
			uint64		used = pg_hton64((uint64) time);

			/* a peer that was cut off may have kept an ended token in use */
			if ((use->used <= expired && !use->ended) ||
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
		int64		time;

		memcpy(&used, record + TOKEN_USE_DIGEST, sizeof(used));
		time = (int64) pg_ntoh64(used);
		if (time < 0)
			record_use(record, -Max(time, -now), true, false);
		else
			record_use(record, Min(time, now), false, false);
	}
}
