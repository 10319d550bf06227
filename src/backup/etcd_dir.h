/*-------------------------------------------------------------------------
 *
 * etcd_dir.h
 *	  Reads the data directory of etcd.
 *
 * Nothing here needs a transaction, and nothing in the directory is changed.
 * What is wrong with it is returned in whole sentences, which also say what to
 * do.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/etcd_dir.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BACKUP_ETCD_DIR_H
#define PGQ_BACKUP_ETCD_DIR_H

#include "nodes/pg_list.h"

#include "command.pb-c.h"

typedef struct EtcdDir
{
	uint64		cluster_id;
	uint64		member_id;

	/*
	 * Etcdserverpb__Member *, as of the end of the log.  A member that has
	 * never run may have no name.  This member is missing if it was removed.
	 */
	List	   *members;

	/* The end of the log.  README.md says which directory is the newest. */
	uint64		last_term;
	uint64		last_index;

	uint64		term;			/* of the hard state */
	uint64		applied_index;	/* the database's consistent index */
	int64		revision;		/* of the database */
	int			nrequests;		/* writes that only the WAL has */
	uint64		size;			/* of the database, in bytes */

	/*
	 * It is a backup of pg_quorum as "etcdutl snapshot restore" has left it,
	 * without --bump-revision.  So clients may have seen later revisions.
	 */
	bool		is_own_backup;

	/*
	 * Why the contents cannot be loaded, or NULL.  The fields above are valid
	 * all the same, and another member's directory may be newer.
	 */
	const char *unloadable;

	/* Of the load so far: changes of keys, and users without their password */
	uint64		keys;
	int			lost_passwords;
} EtcdDir;

/*
 * Open a folder with member/snap and member/wal, in a memory context below
 * the current one.  Returns NULL and sets *wrong if it cannot be read, is
 * damaged, or etcd still runs.  etcd cannot start until the directory is
 * closed, or the context is deleted.
 */
extern EtcdDir *etcd_dir_open(const char *path, const char **wrong);

/*
 * Begin the load, or begin it again.  import is a random number other than 0.
 * All revisions are raised alike, so that dir->revision becomes revision.
 */
extern void etcd_dir_begin(EtcdDir *dir, uint64 import, int64 revision);

/*
 * The next command of the import, in the current memory context.  Returns NULL
 * and sets *wrong if the contents are damaged or do not fit.  The cluster
 * version must be 2 or higher.
 *
 * Nothing is visible until the command with import->last is applied, and then
 * everything is, with the writes in the WAL.
 */
extern Quorum__Command *etcd_dir_next(EtcdDir *dir, const char **wrong);

extern void etcd_dir_close(EtcdDir *dir);

/* What a load would meet */
typedef struct EtcdTrial
{
	const EtcdDir *dir;			/* NULL if it cannot be opened */
	List	   *problems;		/* char *, each of which stops the load */
	List	   *warnings;
	const char *version;		/* of the cluster; NULL if it is not stored */
	uint64		key_bytes;		/* of all changes */
	uint64		value_bytes;
} EtcdTrial;

/*
 * Go through a load and discard its commands.  This takes no lock, and etcd may
 * be running.  Everything stays in the current memory context.
 */
extern EtcdTrial etcd_dir_try(const char *path);

#endif							/* PGQ_BACKUP_ETCD_DIR_H */
