/*-------------------------------------------------------------------------
 *
 * import_access.h
 *	  What an import changes about who has access.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/copy/import_access.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SQL_IMPORT_ACCESS_H
#define PGQ_SQL_IMPORT_ACCESS_H

#include "nodes/pg_list.h"

/* Is a login that exists among what load_policy() has returned? */
extern bool import_has_logins(List *commands);

/*
 * ERROR if the caller may not import these.  Must precede the next two.
 * is_first: the cluster awaits its contents.
 */
extern void import_check_logins(List *commands, bool is_first);

/* Give what load_policy() has returned to a cluster that awaits its contents */
extern void import_first_policy(List *commands);

/*
 * The same for any other cluster, which takes only logins, and names them.
 * is_strict: the copy has etcd's authentication.
 */
extern void import_logins(List *commands, bool with_logins, bool is_strict);

/* Before the store is replaced; and after it, to tell what differs */
typedef struct ImportUsers ImportUsers;
extern ImportUsers *import_read_users(void);
extern void import_report_users(const ImportUsers *before);

#endif							/* PGQ_SQL_IMPORT_ACCESS_H */
