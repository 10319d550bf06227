/*-------------------------------------------------------------------------
 *
 * bcrypt_cost.h
 *	  The setting pg_quorum.bcrypt_cost.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/bcrypt_cost.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_BCRYPT_COST_H
#define PGQ_SETTINGS_BCRYPT_COST_H

/*
 * The cost is the logarithm of the number of rounds.  etcd's default is 10,
 * which takes about 50 milliseconds, during which the gateway serves nobody.
 * With ours, a hash takes about as long as the SCRAM verifier beside it.
 */
#define BCRYPT_MIN_COST		4
#define BCRYPT_DEFAULT_COST 7
#define BCRYPT_MAX_COST		12

extern int	setting_bcrypt_cost;

extern void bcrypt_cost_define(void);

#endif							/* PGQ_SETTINGS_BCRYPT_COST_H */
