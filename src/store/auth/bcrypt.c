/*-------------------------------------------------------------------------
 *
 * bcrypt.c
 *	  The bcrypt hashes of passwords that etcd stores.
 *
 * The hashes are made by crypt() of the system, which is libxcrypt on current
 * Linux distributions.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/auth/bcrypt.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <crypt.h>

#include "settings/bcrypt_cost.h"
#include "store/auth/bcrypt.h"

/* A hash begins with "$2a$", the cost in two digits, "$" and 16 bytes of salt. */
#define SALT_BYTES		16

bool
bcrypt_is_valid(const char *hash, size_t len)
{
	int			cost;
	int			i;

	if (len != BCRYPT_BYTES || hash[0] != '$' || hash[1] != '2' ||
		(hash[2] != 'a' && hash[2] != 'b' && hash[2] != 'y') ||
		hash[3] != '$' || hash[6] != '$' ||
		hash[4] < '0' || hash[4] > '9' || hash[5] < '0' || hash[5] > '9')
		return false;
	cost = (hash[4] - '0') * 10 + hash[5] - '0';
	for (i = 7; i < BCRYPT_BYTES; i++)
	{
		char		c = hash[i];

		if (c != '.' && c != '/' && !(c >= '0' && c <= '9') &&
			!(c >= 'A' && c <= 'Z') && !(c >= 'a' && c <= 'z'))
			return false;
	}
	return cost >= BCRYPT_MIN_COST && cost <= BCRYPT_MAX_COST;
}

static char *
hash_with(const char *password, const char *setting)
{
	struct crypt_data *data = palloc0(sizeof(struct crypt_data));
	char	   *hash = crypt_r(password, setting, data);

	hash = hash != NULL && bcrypt_is_valid(hash, strlen(hash)) ?
		pstrdup(hash) : NULL;
	explicit_bzero(data, sizeof(struct crypt_data));
	pfree(data);
	return hash;
}

char *
bcrypt_hash(const char *password)
{
	char		random[SALT_BYTES];
	char		setting[CRYPT_GENSALT_OUTPUT_SIZE];

	if (!pg_strong_random(random, sizeof(random)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("could not generate a random number")));
	if (crypt_gensalt_rn("$2a$", setting_bcrypt_cost, random, sizeof(random),
						 setting, sizeof(setting)) == NULL)
		return NULL;
	return hash_with(password, setting);
}

bool
bcrypt_matches(const char *password, const char *hash)
{
	char	   *made = hash_with(password, hash);

	return made != NULL && strcmp(made, hash) == 0;
}
