/*-------------------------------------------------------------------------
 *
 * token.c
 *	  Tokens, with which authenticated clients identify themselves.
 *
 * pg_quorum.auth_token selects simple tokens (simple.c) or JWTs (jwt.c).
 *
 * A simple token expires pg_quorum.auth_token_ttl after its last use on any
 * member.  For this the members tell each other which tokens are in use
 * (member/tokens/token_uses.c).
 *
 * The gateway remembers the tokens that it has accepted, by their digests, in a
 * table of limited size.  If the table is full, the token that has not been
 * used for the longest time is removed.  The table saves checks of the
 * signature, as long as neither the auth revision nor the key for signing
 * changes, and no client logs out.
 *
 * As in etcd, a simple token stays valid when users and roles change, because
 * the permissions of its user are looked up for each request.  A JWT is valid
 * for one auth revision only.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/token/token.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/evp.h>

#include "lib/ilist.h"
#include "utils/hsearch.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "gateway/token/jwt.h"
#include "gateway/token/recent.h"
#include "gateway/token/simple.h"
#include "gateway/token/token.h"
#include "gateway/transport/file_stamp.h"
#include "json/base64.h"
#include "member/member.h"
#include "settings/settings.h"
#include "store/auth/access.h"

/* Size of the table of accepted tokens.  Each takes about 200 bytes */
#define REMEMBERED_TOKENS	TOKEN_USES_MAX

/* How often a token in constant use is reported to the members in its TTL */
#define REPORTS_PER_TTL		32

#define DIGEST_BYTES		32

/* An accepted token */
typedef struct Accepted
{
	uint8		digest[DIGEST_BYTES];	/* SHA-256 of the token; the hash key */
	dlist_node	node;
	char	   *user;
	uint64		checked_at;		/* auth revision when last verified */
	uint64		key_number;		/* simple token: the key at that time */
	uint64		ends;			/* and member_token_ends() */
	uint64		revision;		/* JWT: the claim "revision"; else 0 */
	TimestampTz good_until;
	TimestampTz reported;		/* simple token: when a use was last reported */
} Accepted;

static bool unusable;			/* could the keys not be loaded? */
static bool outdated;			/* or only those of the changed files? */
static TokenSetting setting;	/* method is NULL at first */

static MemoryContext token_context;
static HTAB *accepted_tokens;
static dlist_head recently_used;	/* the most recent first */

/* ----------------------------------------------------------------
 *	Settings
 * ----------------------------------------------------------------
 */

static void
forget_all(void)
{
	if (token_context != NULL)
		MemoryContextDelete(token_context);
	token_context = AllocSetContextCreate(TopMemoryContext, "pg_quorum tokens",
										  ALLOCSET_DEFAULT_SIZES);
	accepted_tokens = NULL;
	dlist_init(&recently_used);
}

/* Has a key file changed since the last call? */
static bool
files_have_changed(void)
{
	static FileStamp private_stamp;
	static FileStamp public_stamp;
	bool		changed = file_stamp_renew(&private_stamp, setting.private_key);

	return file_stamp_renew(&public_stamp, setting.public_key) || changed;
}

/*
 * Read the settings and keys.  Forget all accepted tokens, unless tokens were
 * and are simple.
 */
void
token_reload(void)
{
	bool		were_simple = setting.method == NULL && token_context != NULL;
	const char *wrong = token_setting_parse(setting_auth_token, &setting);

	if (!were_simple || setting.method != NULL)
		forget_all();
	if (wrong == NULL && setting.method != NULL)
	{
		(void) files_have_changed();
		wrong = jwt_load(&setting, false);
	}
	unusable = wrong != NULL;
	outdated = false;
	if (unusable)
		ereport(LOG,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("no client can authenticate to the gateway: invalid \"%s\"",
						"pg_quorum.auth_token"),
				 errdetail_internal("%s", wrong)));
}

void
token_follow_files(void)
{
	const char *wrong;

	if (setting.method == NULL || !files_have_changed())
		return;
	wrong = jwt_load(&setting, true);
	outdated = wrong != NULL;
	if (outdated)
	{
		ereport(LOG,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("gateway could not load the changed key files of \"%s\"",
						"pg_quorum.auth_token"),
				 errdetail_internal("%s", wrong)));
		return;
	}
	unusable = false;
	forget_all();
	ereport(LOG,
			(errmsg("gateway has loaded the changed key files of \"%s\"",
					"pg_quorum.auth_token")));
}

const char *
token_problem(void)
{
	if (unusable)
		return "nobody can authenticate: a key file of pg_quorum.auth_token cannot be read, or does not fit its sign-method or the other key";
	return outdated ?
		"new key files of pg_quorum.auth_token could not be loaded; the previous ones are in use" : "";
}

/* ----------------------------------------------------------------
 *	What was accepted
 * ----------------------------------------------------------------
 */

static void
forget(Accepted *entry)
{
	dlist_delete(&entry->node);
	pfree(entry->user);
	(void) hash_search(accepted_tokens, entry->digest, HASH_REMOVE, NULL);
}

static Accepted *
find_accepted(const uint8 *digest, TimestampTz now)
{
	Accepted   *entry;

	if (accepted_tokens == NULL)
		return NULL;
	entry = hash_search(accepted_tokens, digest, HASH_FIND, NULL);
	if (entry != NULL && entry->good_until <= now)
	{
		forget(entry);
		return NULL;
	}
	return entry;
}

static Accepted *
remember(const uint8 *digest, const char *user)
{
	Accepted   *entry;
	char	   *copy = MemoryContextStrdup(token_context, user);

	if (accepted_tokens == NULL)
	{
		HASHCTL		ctl;

		memset(&ctl, 0, sizeof(ctl));
		ctl.keysize = DIGEST_BYTES;
		ctl.entrysize = sizeof(Accepted);
		ctl.hcxt = token_context;
		accepted_tokens = hash_create("pg_quorum tokens", 256, &ctl,
									  HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	}
	if (hash_get_num_entries(accepted_tokens) >= REMEMBERED_TOKENS)
		forget(dlist_tail_element(Accepted, node, &recently_used));
	entry = hash_search(accepted_tokens, digest, HASH_ENTER, NULL);
	entry->user = copy;
	entry->revision = 0;
	entry->reported = 0;
	dlist_push_head(&recently_used, &entry->node);
	return entry;
}

static void
digest_of(const char *token, size_t len, uint8 *digest)
{
	if (EVP_Digest(token, len, digest, NULL, EVP_sha256(), NULL) != 1)
		elog(ERROR, "could not compute a digest");
}

/* ----------------------------------------------------------------
 *	Tokens of either kind
 * ----------------------------------------------------------------
 */

static bool
accept_simple(Relation store, const char *token, size_t len,
			  const uint8 *digest,
			  Accepted *entry, uint64 auth_revision, TimestampTz now,
			  TokenBearer *bearer)
{
	const int64 ttl = (int64) setting_auth_token_ttl * USECS_PER_SEC;
	uint64		key_number = member_token_key_number();
	uint64		ends = member_token_ends();

	if (entry == NULL || entry->checked_at != auth_revision ||
		entry->key_number != key_number || entry->ends != ends)
	{
		char	   *user;
		TimestampTz issued;

		if (member_token_has_ended(digest) ||
			!simple_check(store, token, len, &user, &issued))
		{
			if (entry != NULL)
				forget(entry);
			return false;
		}
		if (entry == NULL)
		{
			TimestampTz last_use = member_token_last_use(digest);
			TimestampTz used = Max(issued, last_use);

			/*
			 * a token from a member whose clock is ahead must not live longer
			 */
			if (Min(used, now) + ttl <= now)
				return false;
			entry = remember(digest, user);
		}
		entry->checked_at = auth_revision;
		entry->key_number = key_number;
		entry->ends = ends;
	}
	entry->good_until = now + ttl;
	if (entry->reported + ttl / REPORTS_PER_TTL <= now || entry->reported > now)
	{
		member_token_used(digest, now);
		entry->reported = now;
	}
	dlist_move_head(&recently_used, &entry->node);
	bearer->user = pstrdup(entry->user);
	bearer->auth_revision = auth_revision;
	return true;
}

static bool
accept_jwt(const char *token, const uint8 *digest, Accepted *entry,
		   TimestampTz now, TokenBearer *bearer)
{
	if (entry == NULL)
	{
		JwtClaims	claims;

		if (!jwt_verify(token, now, &claims))
			return false;
		entry = remember(digest, claims.username);
		entry->revision = claims.revision;
		entry->good_until = claims.expires;
	}
	dlist_move_head(&recently_used, &entry->node);
	bearer->user = pstrdup(entry->user);
	bearer->auth_revision = entry->revision;
	return true;
}

/*
 * Both kinds of tokens consist of parts in base64, with dots in between.  Other
 * spellings of an accepted token would be accepted too, and anybody who has one
 * could fill the table with them.
 */
static bool
is_canonical(const char *token)
{
	for (;;)
	{
		size_t		len = strcspn(token, ".");

		if (!base64url_is_canonical(token, len))
			return false;
		if (token[len] == '\0')
			return true;
		token += len + 1;
	}
}

bool
tokens_are_off(void)
{
	return setting.none;
}

bool
token_key_is_missing(Relation store)
{
	uint64		auth_revision;

	if (likely(member_token_key_number() != 0))
		return false;
	return setting.method == NULL && store_auth_enabled(store, &auth_revision);
}

bool
token_is_ahead(Relation store, const char *token)
{
	const RecentToken *known = recent_token(token, strlen(token));
	uint64		auth_revision;

	if (setting.method != NULL || (known != NULL && known->is_reached))
		return false;
	(void) store_auth_enabled(store, &auth_revision);
	return simple_claimed_revision(token) > auth_revision;
}

bool
token_check(Relation store, const char *token, uint64 auth_revision,
			TokenBearer *bearer)
{
	TimestampTz now = GetCurrentTimestamp();
	size_t		len = strnlen(token, AUTH_TOKEN_MAX_BYTES + 1);
	const RecentToken *known = recent_token(token, len);
	RecentToken computed;
	const uint8 *digest = known != NULL ? known->digest : computed.digest;
	Accepted   *entry;
	bool		is_valid;

	if (setting.none || len == 0 || len > AUTH_TOKEN_MAX_BYTES ||
		(known == NULL && !is_canonical(token)))
		return false;
	if (known == NULL)
		digest_of(token, len, computed.digest);
	entry = find_accepted(digest, now);
	is_valid = setting.method != NULL ?
		accept_jwt(token, digest, entry, now, bearer) :
		accept_simple(store, token, len, digest, entry, auth_revision, now,
					  bearer);
	if (is_valid && known == NULL)
	{
		computed.is_reached = simple_claimed_revision(token) <= auth_revision;
		computed.application = usage_find(bearer->user);
		recent_token_add(token, len, &computed);
	}
	return is_valid;
}

Application
token_recent_application(const char *token)
{
	const RecentToken *known = recent_token(token, strlen(token));

	return known != NULL ? known->application : APPLICATION_UNNAMED;
}

bool
token_end(const char *token)
{
	uint8		digest[DIGEST_BYTES];

	if (setting.method != NULL)
		return false;
	digest_of(token, strlen(token), digest);
	member_token_end(digest, GetCurrentTimestamp());
	return true;
}

char *
token_issue(const char *user, const char *verifier, size_t verifier_len,
			uint64 auth_revision)
{
	if (setting.method != NULL)
		return jwt_sign(user, auth_revision, GetCurrentTimestamp());
	return simple_issue(user, verifier, verifier_len, auth_revision);
}
