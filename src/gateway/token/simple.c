/*-------------------------------------------------------------------------
 *
 * simple.c
 *	  Simple tokens, which every member can verify.
 *
 * A token contains the name of its user and the time at which it was issued.
 * It is signed with two secrets: a random key, which only the running members
 * have (member/tokens/token_key.c), and the user's password verifier.  So:
 *
 * * Nothing is written to the log when a client authenticates, and members
 * need not tell each other about tokens.
 * * A new password makes all older tokens of the user invalid.
 * * Nobody can make a token from the store, the log or a backup.  They contain
 * the verifiers, but not the key.
 *
 * The format is:
 *
 * 	nonce of 16 letters "." base64url(payload, signature)
 *
 * where the payload is version, time, auth revision and user name.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/token/simple.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "lib/stringinfo.h"
#include "port/pg_bswap.h"
#include "utils/timestamp.h"

#include "gateway/token/simple.h"
#include "json/base64.h"
#include "member/member.h"
#include "store/auth/access.h"
#include "store/auth/password.h"
#include "util/reason.h"

#define DIGEST_BYTES		32
#define NONCE_LETTERS		16
#define TOKEN_VERSION		1

/* Length of the payload before the user's name */
#define FIXED_BYTES			(1 + 2 * (int) sizeof(uint64))
#define FIXED_LETTERS		((FIXED_BYTES + 2) / 3 * 4)

/*
 * Compute the signature.  The signing key of a user is an HMAC of the verifier,
 * under the key of the members.  False: this member does not have that key.
 */
static bool
sign(const char *verifier, size_t verifier_len, const char *nonce,
	 const uint8 *payload, size_t payload_len, uint8 *signature)
{
	uint8		members_key[TOKEN_KEY_BYTES];
	uint8		user_key[DIGEST_BYTES];
	uint8	   *text;

	if (member_token_key(members_key) == 0)
		return false;
	text = palloc(NONCE_LETTERS + payload_len);
	memcpy(text, nonce, NONCE_LETTERS);
	memcpy(text + NONCE_LETTERS, payload, payload_len);
	if (HMAC(EVP_sha256(), members_key, sizeof(members_key),
			 (const uint8 *) verifier, verifier_len, user_key, NULL) == NULL ||
		HMAC(EVP_sha256(), user_key, sizeof(user_key), text,
			 NONCE_LETTERS + payload_len, signature, NULL) == NULL)
		elog(ERROR, "could not sign a token");
	OPENSSL_cleanse(members_key, sizeof(members_key));
	OPENSSL_cleanse(user_key, sizeof(user_key));
	pfree(text);
	return true;
}

char *
simple_issue(const char *user, const char *verifier, size_t verifier_len,
			 uint64 auth_revision)
{
	size_t		user_len = strlen(user);
	size_t		payload_len = FIXED_BYTES + user_len;
	uint8	   *payload = palloc(payload_len + DIGEST_BYTES);
	uint64		issued = pg_hton64((uint64) GetCurrentTimestamp());
	uint64		revision = pg_hton64(auth_revision);
	uint8		random[NONCE_LETTERS];
	StringInfoData token;
	int			i;

	if (!pg_strong_random(random, sizeof(random)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("could not generate a random number")));
	payload[0] = TOKEN_VERSION;
	memcpy(payload + 1, &issued, sizeof(issued));
	memcpy(payload + 1 + sizeof(issued), &revision, sizeof(revision));
	memcpy(payload + FIXED_BYTES, user, user_len);

	initStringInfo(&token);
	for (i = 0; i < NONCE_LETTERS; i++)
		appendStringInfoChar(&token, 'a' + random[i] % 26);
	if (!sign(verifier, verifier_len, token.data, payload, payload_len,
			  payload + payload_len))
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("starting"),
				 errmsg("the key for signing tokens is not known yet")));
	appendStringInfoChar(&token, '.');
	base64url_append(&token, payload, payload_len + DIGEST_BYTES);
	pfree(payload);
	return token.data;
}

uint64
simple_claimed_revision(const char *token)
{
	uint8		fixed[FIXED_LETTERS];
	const size_t len = NONCE_LETTERS + 1 + FIXED_LETTERS;
	uint64		revision;

	if (strnlen(token, len) < len || token[NONCE_LETTERS] != '.' ||
		base64_decode(token + NONCE_LETTERS + 1, FIXED_LETTERS,
					  fixed) < FIXED_BYTES)
		return 0;
	memcpy(&revision, fixed + 1 + sizeof(uint64), sizeof(revision));
	return pg_ntoh64(revision);
}

/* Is the payload followed by its signature for this verifier? */
static bool
is_signed(const char *verifier, size_t verifier_len, const char *nonce,
		  const uint8 *payload, size_t payload_len)
{
	uint8		signature[DIGEST_BYTES];

	return sign(verifier, verifier_len, nonce, payload, payload_len, signature) &&
		CRYPTO_memcmp(signature, payload + payload_len, DIGEST_BYTES) == 0;
}

bool
simple_check(Relation store, const char *token, size_t len, char **user,
			 TimestampTz *issued)
{
	uint8	   *payload;
	uint64		time;
	uint64		auth_revision;
	int64		payload_len;
	Authpb__User *found;

	if (len < NONCE_LETTERS + 1 || token[NONCE_LETTERS] != '.')
		return false;
	payload = palloc(len + 4);
	payload_len = base64_decode(token + NONCE_LETTERS + 1,
								len - NONCE_LETTERS - 1, payload);
	payload_len -= DIGEST_BYTES;
	if (payload_len <= FIXED_BYTES || payload[0] != TOKEN_VERSION ||
		memchr(payload + FIXED_BYTES, '\0', payload_len - FIXED_BYTES) != NULL)
		return false;
	if (payload_len - FIXED_BYTES > STORE_MAX_KEY_BYTES)
		return false;

	*user = pnstrdup((char *) payload + FIXED_BYTES, payload_len - FIXED_BYTES);
	found = store_find_user(store, *user, &auth_revision);
	if (found == NULL || found->password.len == 0)
		return false;
	if (!is_signed((char *) found->password.data, found->password.len, token,
				   payload, payload_len))
	{
		/* a token for the next password outlasts the end of the present one */
		const char *next = password_next_verifier(found);

		if (next == NULL ||
			!is_signed(next, strlen(next), token, payload, payload_len))
			return false;
	}
	memcpy(&time, payload + 1, sizeof(time));
	*issued = (TimestampTz) pg_ntoh64(time);
	return true;
}
