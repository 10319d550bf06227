/*-------------------------------------------------------------------------
 *
 * schema.h
 *	  What etcd stores in its database.
 *
 * etcd's database is a bbolt database (src/bolt) with these buckets:
 *
 *	alarm			AlarmMember -> nothing
 *	auth			"authEnabled" -> 1 or 0 in a byte; "authRevision"
 *	authRoles		name -> authpb.Role
 *	authUsers		name -> authpb.User, with a bcrypt hash of the password
 *	cluster			"clusterVersion", "downgrade"
 *	key				revision -> mvccpb.KeyValue
 *	lease			id -> leasepb.Lease
 *	members			id, hexadecimal -> JSON
 *	members_removed	id, hexadecimal -> "removed"
 *	meta			"consistent_index", "term", "confState" (JSON),
 *					"scheduledCompactRev", "finishedCompactRev",
 *					"storageVersion"
 *
 * Numbers are big-endian and have 8 bytes.  A revision is the number of the
 * revision, "_", and the number of the change within it; "t" follows if the
 * change is a deletion.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/schema.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BACKUP_SCHEMA_H
#define PGQ_BACKUP_SCHEMA_H

#include "port/pg_bswap.h"

#define BUCKET_ALARM			"alarm"
#define BUCKET_AUTH				"auth"
#define BUCKET_ROLES			"authRoles"
#define BUCKET_USERS			"authUsers"
#define BUCKET_CLUSTER			"cluster"
#define BUCKET_KEY				"key"
#define BUCKET_LEASE			"lease"
#define BUCKET_MEMBERS			"members"
#define BUCKET_REMOVED			"members_removed"
#define BUCKET_META				"meta"

/*
 * etcd ignores this one.  It has the blocks of src/store/provenance, each under
 * the number of its first revision.  If a file has it, "meta" has a key of the
 * same name, with the revision at which it was written.
 */
#define BUCKET_PROVENANCE		"pg_quorum.provenance"

#define KEY_AUTH_ENABLED		"authEnabled"
#define KEY_AUTH_REVISION		"authRevision"
#define KEY_CLUSTER_VERSION		"clusterVersion"
#define KEY_INDEX				"consistent_index"
#define KEY_TERM				"term"
#define KEY_CONF_STATE			"confState"
#define KEY_COMPACT_SCHEDULED	"scheduledCompactRev"
#define KEY_COMPACT_FINISHED	"finishedCompactRev"

/* Keys of "meta" that etcd ignores.  Each value is a packed Command. */
#define KEY_POLICY				"pg_quorum/"
#define KEY_RETENTION			KEY_POLICY "retention"
#define KEY_LOGIN				KEY_POLICY "login/"

/* More packed Commands, and a mark that the file has all logins */
#define KEY_DROPPED				"pg_quorum.dropped/"
#define KEY_REVOCATION			"pg_quorum.revocation/"
#define KEY_WATCH				"pg_quorum.watch/"
#define KEY_WITH_LOGINS			"pg_quorum.with_logins" /* even if none */

/*
 * For the command (src/inspect), four numbers: the cluster's id, the applied
 * index, the revision, and the number of keys.
 */
#define KEY_LABEL				"pg_quorum.label"

/*
 * A snapshot is a database followed by its SHA-256 digest.  A database consists
 * of whole blocks, so the size tells whether there is a digest.
 */
#define SNAPSHOT_BLOCK_BYTES	512
#define SNAPSHOT_DIGEST_BYTES	32

#define REVISION_BYTES			17
#define TOMBSTONE_BYTES			18	/* a revision and "t" */

/* Returns the length */
static inline uint32
encode_revision(char *buffer, int64 revision, int64 sub, bool tombstone)
{
	uint64		number = pg_hton64((uint64) revision);

	memcpy(buffer, &number, 8);
	buffer[8] = '_';
	number = pg_hton64((uint64) sub);
	memcpy(buffer + 9, &number, 8);
	buffer[17] = 't';
	return tombstone ? TOMBSTONE_BYTES : REVISION_BYTES;
}

/* False if the bytes are not a revision */
static inline bool
decode_revision(const uint8 *bytes, uint32 len, int64 *revision, int64 *sub,
				bool *tombstone)
{
	uint64		number;

	if ((len != REVISION_BYTES && len != TOMBSTONE_BYTES) || bytes[8] != '_')
		return false;
	memcpy(&number, bytes, 8);
	*revision = (int64) pg_ntoh64(number);
	memcpy(&number, bytes + 9, 8);
	*sub = (int64) pg_ntoh64(number);
	*tombstone = len == TOMBSTONE_BYTES && bytes[17] == 't';
	return *revision >= 0 && *sub >= 0;
}

#endif							/* PGQ_BACKUP_SCHEMA_H */
