/*-------------------------------------------------------------------------
 *
 * password.c
 *	  Passwords of the store's users and their verifiers.
 *
 * The process that receives a password makes a SCRAM-SHA-256 verifier of it
 * with PostgreSQL's own code, and a bcrypt hash, which is what etcd stores.
 * Only these go into the log and the store, with a space between them.  Users
 * who log in are checked against the former.  The latter is for etcd's snapshot
 * files; users from such a file have only that, and are checked against it.
 *
 * Making a verifier or checking a password takes thousands of rounds of
 * hashing on purpose.  That is done here, in the client's backend or the
 * gateway, never in the raft worker.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/password.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/crypt.h"
#include "libpq/scram.h"
#include "utils/memutils.h"

#include "settings/bcrypt_cost.h"
#include "store/auth/access.h"
#include "store/auth/bcrypt.h"
#include "store/auth/password.h"

#define VERIFIER_PREFIX		"SCRAM-SHA-256$"

/*
 * Stricter than PostgreSQL's own parser, which accepts other spellings of the
 * number, and cuts one that does not fit in an int.
 */
static bool
scram_is_valid(const char *verifier, size_t len)
{
	size_t		at = strlen(VERIFIER_PREFIX);
	int			iterations = 0;

	if (len <= at || memcmp(verifier, VERIFIER_PREFIX, at) != 0)
		return false;
	for (; at < len && verifier[at] >= '0' && verifier[at] <= '9'; at++)
	{
		iterations = iterations * 10 + (verifier[at] - '0');
		if (iterations > PASSWORD_MAX_ITERATIONS)
			return false;
	}
	return iterations > 0 && at < len && verifier[at] == ':';
}

/* Length of the SCRAM-SHA-256 verifier, with which a verifier begins */
static size_t
scram_length(const char *verifier, size_t len)
{
	const char *space = len > 0 ? memchr(verifier, ' ', len) : NULL;

	if (space != NULL)
		return space - verifier;
	return bcrypt_is_valid(verifier, len) ? 0 : len;
}

const char *
password_bcrypt_part(const char *verifier, size_t len, size_t *part_len)
{
	size_t		scram = scram_length(verifier, len);
	size_t		at = scram == 0 ? 0 : Min(scram + 1, len);

	*part_len = bcrypt_is_valid(verifier + at, len - at) ? len - at : 0;
	return verifier + at;
}

bool
password_verifier_is_valid(const char *verifier, size_t len)
{
	size_t		scram = scram_length(verifier, len);
	size_t		bcrypt;

	(void) password_bcrypt_part(verifier, len, &bcrypt);
	if (scram == 0 || scram < len)
		return bcrypt > 0 && (scram == 0 || scram_is_valid(verifier, scram));
	return scram_is_valid(verifier, scram);
}

/*
 * Make a SCRAM-SHA-256 verifier.  From PostgreSQL 16 on the setting
 * scram_iterations says with how many iterations.
 */
static char *
build_scram(const char *password)
{
#if PG_VERSION_NUM >= 160000
	int			wanted = scram_sha_256_iterations;
	char	   *verifier;

	scram_sha_256_iterations = Min(wanted, PASSWORD_MAX_ITERATIONS);
	PG_TRY();
	{
		verifier = pg_be_scram_build_secret(password);
	}
	PG_FINALLY();
	{
		scram_sha_256_iterations = wanted;
	}
	PG_END_TRY();
	return verifier;
#else
	return pg_be_scram_build_secret(password);
#endif
}

/*
 * Make a verifier.  bcrypt would not distinguish long passwords by their ends,
 * so they get no hash.
 */
static char *
build_verifier(const char *password)
{
	char	   *bcrypt = strlen(password) <= BCRYPT_MAX_PASSWORD ?
		bcrypt_hash(password) : NULL;

	if (bcrypt == NULL)
		return build_scram(password);
	/* whoever guesses passwords would try them on the cheaper of the two */
	if (setting_bcrypt_cost > BCRYPT_DEFAULT_COST)
		return bcrypt;
	return psprintf("%s %s", build_scram(password), bcrypt);
}

char *
password_verifier(const char *password)
{
	switch (get_password_type(password))
	{
		case PASSWORD_TYPE_SCRAM_SHA_256:
			if (!password_verifier_is_valid(password, strlen(password)))
				ereport(ERROR,
						(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
						 errmsg("password verifier is not acceptable"),
						 errdetail("The number of iterations must be between 1 and %d.",
								   PASSWORD_MAX_ITERATIONS)));
			return pstrdup(password);
		case PASSWORD_TYPE_MD5:
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("password must not be an MD5 hash"),
					 errhint("Give the password, or its SCRAM-SHA-256 verifier.")));
			break;
		case PASSWORD_TYPE_PLAINTEXT:
			break;
	}
	if (password[0] == '\0')
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("password must not be empty")));
	if (strlen(password) > PASSWORD_MAX_BYTES)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("password must not be longer than %d bytes",
						PASSWORD_MAX_BYTES)));
	return build_verifier(password);
}

char *
password_verifier_of_text(const char *password)
{
	Assert(strlen(password) <= PASSWORD_MAX_BYTES);
	return build_verifier(password);
}

char *
password_unknown_verifier(void)
{
	char		random[33];
	int			i;

	if (!pg_strong_random(random, sizeof(random)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("could not generate a random password")));
	for (i = 0; i < (int) sizeof(random) - 1; i++)
		random[i] = 'a' + (uint8) random[i] % 26;
	random[sizeof(random) - 1] = '\0';
	return build_scram(random);
}

/*
 * A verifier of a random password, made once in each process.  It is checked
 * if there is no such user, so that this takes the same time as a wrong
 * password.
 */
static const char *
nobodys_verifier(void)
{
	static char *verifier = NULL;

	if (verifier == NULL)
		verifier = MemoryContextStrdup(TopMemoryContext,
									   password_unknown_verifier());
	return verifier;
}

/* Does the password fit the verifier?  Without one it does not. */
static bool
check_password(const char *user, const char *password, const char *verifier)
{
	size_t		scram;

	if (verifier == NULL)
	{
		(void) scram_verify_plain_password(user, password, nobodys_verifier());
		return false;
	}
	scram = scram_length(verifier, strlen(verifier));
	if (scram == 0)
		return bcrypt_matches(password, verifier);
	return scram_verify_plain_password(user, password,
									   pnstrdup(verifier, scram));
}

const char *
password_next_verifier(const Authpb__User *user)
{
	const char *next = user != NULL && user->application != NULL ?
		user->application->next_verifier : "";

	return password_verifier_is_valid(next, strlen(next)) ? next : NULL;
}

StoreError
password_authenticate(Relation store, const char *user, const char *password,
					  uint64 *auth_revision, const char **fitting)
{
	Authpb__User *found;
	const char *verifier = NULL;

	if (!store_auth_enabled(store, auth_revision))
		return STORE_AUTH_NOT_ENABLED;
	found = store_find_user(store, user, auth_revision);
	/* a restore has brought back the user of a login that was dropped */
	if (found != NULL && found->application != NULL &&
		found->application->privileges == QUORUM__LOGIN__PRIVILEGES__DROPPED)
		found = NULL;
	if (found != NULL &&
		password_verifier_is_valid((char *) found->password.data,
								   found->password.len))
		verifier = pnstrdup((char *) found->password.data, found->password.len);

	if (!check_password(user, password, verifier))
	{
		verifier = password_next_verifier(found);
		if (verifier == NULL || !check_password(user, password, verifier))
			return STORE_AUTH_FAILED;
	}
	if (fitting != NULL)
		*fitting = verifier;
	return STORE_OK;
}
