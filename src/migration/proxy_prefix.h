/*-------------------------------------------------------------------------
 *
 * proxy_prefix.h
 *	  Refuses the prefixes of a proxy that meant other keys in release 1.4.0.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/proxy_prefix.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MIGRATION_PROXY_PREFIX_H
#define PGQ_MIGRATION_PROXY_PREFIX_H

/*
 * login is the prefix of the proxy's login, and prefix that of a session.  ERROR
 * if the keys of that session would move without notice.
 */
extern void proxy_prefix_require_one_meaning(const char *login,
											 const char *prefix,
											 bool may_set_prefix);

#endif							/* PGQ_MIGRATION_PROXY_PREFIX_H */
