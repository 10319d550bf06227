/*-------------------------------------------------------------------------
 *
 * bcrypt_cost.c
 *	  The setting pg_quorum.bcrypt_cost.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/bcrypt_cost.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/guc.h"

#include "settings/bcrypt_cost.h"

int			setting_bcrypt_cost = BCRYPT_DEFAULT_COST;

void
bcrypt_cost_define(void)
{
	DefineCustomIntVariable("pg_quorum.bcrypt_cost",
							"Sets the cost of the bcrypt hashes of new passwords.",
							NULL, &setting_bcrypt_cost, BCRYPT_DEFAULT_COST,
							BCRYPT_MIN_COST, BCRYPT_MAX_COST,
							PGC_SIGHUP, 0, NULL, NULL, NULL);
}
