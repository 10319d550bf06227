/*-------------------------------------------------------------------------
 *
 * token_key.c
 *	  The key with which the members sign clients' tokens.
 *
 * Whoever has the key and a password verifier can make a token of that user
 * (gateway/token/simple.c).  Verifiers are in the log, in backups and in
 * exports.  So the key is in none of these.  It is random, and exists only in
 * the shared memory of the members, while authentication is enabled.
 *
 * The leader draws the key if it has none.  Every other member that has no key
 * asks all of its peers for it, and asks again until it has one.  A candidate
 * asks too, in the same batch in which it asks for a vote, and the answer comes
 * with the vote or before.  So the key survives a change of the leader if a
 * member that votes for the new one has it.  It is lost when all members are
 * down at the same time, and can be lost when a majority is.  Then clients have
 * to authenticate again.
 *
 * A batch from the leader contains the number of its key.  A member that has
 * another one, because it was cut off, asks for that of the leader.
 *
 * Secrecy: this member knows who has sent a batch, because its PostgreSQL
 * authenticates the connections that it accepts.  It knows less about who
 * answers at the address of a peer, where it sends its own batches.  So a
 * request contains a public key (X25519), and the answer is encrypted for it.
 * Neither a false server at a member's address nor anybody who reads the
 * network can decrypt the answer.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/tokens/token_key.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "member/links/link.h"
#include "member/tokens/token_key.h"
#include "member/tokens/token_uses.h"
#include "member/shmem/shared.h"
#include "member/world/world.h"

/* ----------------------------------------------------------------
 *	Shared memory
 * ----------------------------------------------------------------
 */

uint64
member_token_key_number(void)
{
	return gauge_get(&member_shared->token_key_number);
}

uint64
member_token_key(uint8 key[TOKEN_KEY_BYTES])
{
	uint64		number;

	SpinLockAcquire(&member_shared->mutex);
	number = gauge_get(&member_shared->token_key_number);
	memcpy(key, member_shared->token_key, TOKEN_KEY_BYTES);
	SpinLockRelease(&member_shared->mutex);
	return number;
}

/* Use this key from now on, or none if number is 0 */
static void
set_key(uint64 number, const uint8 key[TOKEN_KEY_BYTES])
{
	MemberShared *s = member_shared;
	int			i;

	SpinLockAcquire(&s->mutex);
	gauge_set(&s->token_key_number, number);
	memcpy(s->token_key, key, TOKEN_KEY_BYTES);
	SpinLockRelease(&s->mutex);
	s->token_key_cluster = worker->meta.cluster_id;
	s->token_key_enabled_at = store_meta(worker->store)->auth_enabled_at;

	for (i = 0; i < worker->npeers && number != 0; i++)
		if (worker->peers[i].asks_key)
			worker->peers[i].key_due = true;
}

/* ----------------------------------------------------------------
 *	Encryption
 * ----------------------------------------------------------------
 */

static void
log_failure(const char *what)
{
	ERR_clear_error();
	if (worker_may_log(&worker->links->key_failure_logged))
		ereport(LOG,
				(errmsg("could not %s the key for signing tokens", what)));
}

/*
 * Draw a pair of keys; false if OpenSSL fails.  X25519 keys, the secrets made
 * from them and the key for tokens all have TOKEN_KEY_BYTES.
 */
static bool
make_pair(uint8 *private_key, uint8 *public_key)
{
	size_t		len = TOKEN_KEY_BYTES;
	EVP_PKEY   *pair;
	bool		ok;

	world_random(private_key, len);
	pair =
		EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL, private_key, len);
	ok = pair != NULL &&
		EVP_PKEY_get_raw_public_key(pair, public_key, &len) == 1;
	EVP_PKEY_free(pair);
	return ok;
}

/*
 * Encrypt or decrypt a key, which is the same operation: XOR with an HMAC of
 * both public keys, under the secret that only the two owners of the private
 * keys can compute.  Each secret is used for one number only, because the
 * sender makes a new pair for each answer.
 *
 * The answer needs no signature, since it comes in a batch of a member.
 */
static bool
crypt_key(const uint8 *own_private, const uint8 *other_public,
		  const uint8 *asker, const uint8 *sender, const uint8 *in, uint8 *out)
{
	EVP_PKEY   *own = EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, NULL,
												   own_private,
												   TOKEN_KEY_BYTES);
	EVP_PKEY   *other = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, NULL,
													other_public,
													TOKEN_KEY_BYTES);
	EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new(own, NULL);
	uint8		secret[TOKEN_KEY_BYTES];
	uint8		pad[TOKEN_KEY_BYTES];
	uint8		both[TOKEN_KEY_BYTES * 2];
	size_t		len = sizeof(secret);
	bool		ok;
	int			i;

	memcpy(both, asker, TOKEN_KEY_BYTES);
	memcpy(both + TOKEN_KEY_BYTES, sender, TOKEN_KEY_BYTES);
	ok = other != NULL && ctx != NULL && EVP_PKEY_derive_init(ctx) == 1 &&
		EVP_PKEY_derive_set_peer(ctx, other) == 1 &&
		EVP_PKEY_derive(ctx, secret, &len) == 1 && len == sizeof(secret) &&
		HMAC(EVP_sha256(), secret, sizeof(secret), both, sizeof(both), pad,
			 NULL) != NULL;
	for (i = 0; ok && i < TOKEN_KEY_BYTES; i++)
		out[i] = in[i] ^ pad[i];
	OPENSSL_cleanse(secret, sizeof(secret));
	OPENSSL_cleanse(pad, sizeof(pad));
	EVP_PKEY_CTX_free(ctx);
	EVP_PKEY_free(other);
	EVP_PKEY_free(own);
	return ok;
}

/* ----------------------------------------------------------------
 *	Asking and answering
 * ----------------------------------------------------------------
 */

static void
ask(void)
{
	Links	   *links = worker->links;
	int			i;

	if (links->asks_key)
		return;
	links->asks_key = make_pair(links->request_private, links->request_public);
	if (!links->asks_key)
		log_failure("ask for");
	for (i = 0; i < worker->npeers && links->asks_key; i++)
		worker->peers[i].key_due = true;
}

static void
stop_asking(void)
{
	if (worker->links->asks_key)
		explicit_bzero(worker->links->request_private, TOKEN_KEY_BYTES);
	worker->links->asks_key = false;
}

static void
draw(void)
{
	uint8		key[TOKEN_KEY_BYTES];

	world_random(key, sizeof(key));
	set_key(world_random_number(), key);
	explicit_bzero(key, sizeof(key));
}

/* The answer for a peer that has asked; NULL if it cannot be made */
static Quorum__SealedTokenKey *
seal_for(const Peer *peer)
{
	Quorum__SealedTokenKey *answer = palloc(sizeof(*answer));
	uint8	   *public_key = palloc(TOKEN_KEY_BYTES);
	uint8	   *sealed = palloc(TOKEN_KEY_BYTES);
	uint8		private_key[TOKEN_KEY_BYTES];
	bool		ok = make_pair(private_key, public_key) &&
		crypt_key(private_key, peer->key_request, peer->key_request, public_key,
				  member_shared->token_key, sealed);

	explicit_bzero(private_key, sizeof(private_key));
	if (!ok)
	{
		log_failure("send");
		return NULL;
	}
	quorum__sealed_token_key__init(answer);
	answer->number = member_token_key_number();
	answer->enabled_at = member_shared->token_key_enabled_at;
	answer->public_key.data = public_key;
	answer->sealed.data = sealed;
	answer->public_key.len = answer->sealed.len = TOKEN_KEY_BYTES;
	return answer;
}

/*
 * An answer has arrived.  It is ignored if it contains the key that this member
 * has and the leader does not.  It is also ignored if the sender or this member
 * has not yet applied the log entry that has enabled authentication: then the
 * key is one that ends, or one that this member cannot use yet.
 */
static void
take_answer(const Quorum__SealedTokenKey *answer)
{
	uint8		key[TOKEN_KEY_BYTES];

	if (!worker->links->asks_key || answer->number == 0 ||
		answer->number == member_token_key_number() ||
		answer->enabled_at != store_meta(worker->store)->auth_enabled_at ||
		answer->public_key.len != TOKEN_KEY_BYTES ||
		answer->sealed.len != TOKEN_KEY_BYTES)
		return;
	if (!crypt_key(worker->links->request_private, answer->public_key.data,
				   worker->links->request_public, answer->public_key.data,
				   answer->sealed.data, key))
	{
		log_failure("receive");
		return;
	}
	/* the leader has drawn another key, so the clients' tokens end */
	if (member_token_key_number() != 0)
		publish_replacement();
	set_key(answer->number, key);
	explicit_bzero(key, sizeof(key));
	stop_asking();
}

/* ----------------------------------------------------------------
 *	For the worker
 * ----------------------------------------------------------------
 */

/*
 * token_key_turn() -- called once in each turn of the worker, after entries
 * were applied.
 *
 * Forget the key when authentication is disabled or enabled anew, which ends
 * all tokens.  If a key is needed, draw it or ask for it.
 */
void
token_key_turn(void)
{
	static const uint8 none[TOKEN_KEY_BYTES];
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	bool		known = member_token_key_number() != 0;
	bool		needed = store_checks_callers(meta);

	if (known &&
		(!needed ||
		 member_shared->token_key_enabled_at != meta->auth_enabled_at ||
		 member_shared->token_key_cluster != worker->meta.cluster_id))
	{
		/* some clients log in again only when their connection ends */
		if (needed && token_uses_exist())
			publish_replacement();
		set_key(0, none);
		known = false;
	}
	if (!needed || worker->role == MEMBER_LEADER)
		stop_asking();
	else if (!known)
		ask();
	if (!known && needed && worker->role == MEMBER_LEADER)
		draw();
}

/*
 * token_key_attach() -- add to a batch for a peer what it should know about the
 * key: a request of this member, the answer to the peer's request, and on the
 * leader the number of the key.
 */
void
token_key_attach(Peer *peer, Quorum__PeerBatch *batch)
{
	uint64		number = member_token_key_number();

	peer->key_due = false;
	if (worker->links->asks_key)
	{
		batch->token_key_request.data = worker->links->request_public;
		batch->token_key_request.len = TOKEN_KEY_BYTES;
	}
	if (number == 0)
		return;
	if (worker->role == MEMBER_LEADER)
		batch->token_key_number = number;
	if (peer->asks_key)
	{
		batch->token_key = seal_for(peer);
		peer->asks_key = false;
	}
}

/*
 * token_key_receive() -- process what a batch from a peer says about the key.
 *
 * The caller has checked that the batch comes from that member.
 */
void
token_key_receive(uint64 from, const Quorum__PeerBatch *batch)
{
	Peer	   *peer = peers_find(from);
	uint64		number = member_token_key_number();
	struct raft_status status;

	if (peer == NULL)
		return;
	if (batch->token_key_request.len == TOKEN_KEY_BYTES)
	{
		memcpy(peer->key_request, batch->token_key_request.data,
			   TOKEN_KEY_BYTES);
		peer->asks_key = true;
		/* two members that ask each other must not do so without a pause */
		peer->key_due = number != 0 && !worker->links->asks_key;
	}
	if (batch->token_key != NULL)
		take_answer(batch->token_key);

	/* compare the key with that of the leader */
	number = member_token_key_number();
	if (number == 0 || batch->token_key_number == 0 ||
		(batch->token_key_number == number) != worker->links->asks_key)
		return;
	raft_status(worker->raft, &status);
	if (status.leader != from)
		return;
	if (!worker->links->asks_key)
		ask();
	else
		stop_asking();
}
