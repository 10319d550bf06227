/*-------------------------------------------------------------------------
 *
 * wal.h
 *	  Reads etcd's WAL: the part of its Raft log that its database lacks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/wal.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BACKUP_WAL_H
#define PGQ_BACKUP_WAL_H

#include "nodes/pg_list.h"

#include "etcdwal.pb-c.h"

/* The types of a Record */
#define WAL_RECORD_METADATA		1
#define WAL_RECORD_ENTRY		2
#define WAL_RECORD_STATE		3
#define WAL_RECORD_CRC			4
#define WAL_RECORD_SNAPSHOT		5

/* Those of an Entry */
#define WAL_ENTRY_NORMAL		0
#define WAL_ENTRY_CONF_CHANGE	1

/* Those of a ConfChange; the fourth adds a learner */
#define WAL_MEMBER_VOTER		0	/* adds one, or promotes a learner */
#define WAL_MEMBER_REMOVE		1
#define WAL_MEMBER_UPDATE		2

/* The folders of the members and of the clients' keys in etcd's v2 store */
#define V2_MEMBERS				"/0/members/"
#define V2_KEYS					"/1"

/*
 * An entry about a member, or with member_id 0 about a key of the API v2.  It
 * has one of the two messages.
 */
typedef struct WalChange
{
	uint64		index;
	uint64		term;
	uint64		member_id;
	Etcdwal__ConfChange *conf;
	Etcdwal__Announcement *announcement;
} WalChange;

typedef struct EtcdWal
{
	uint64		cluster_id;
	uint64		member_id;
	uint64		term;			/* of the hard state */
	uint64		commit_index;

	/* The last entry that the database contains */
	uint64		applied_index;
	uint64		applied_term;

	/* The log so far: the terms of "length" entries, from first_index on */
	uint64		first_index;
	uint64		length;
	uint64	   *terms;
	uint64		max_length;
	List	   *entries;		/* Etcdwal__Entry *, after applied_index */
	List	   *changes;		/* WalChange *, also up to applied_index */
	uint64		missing_index;	/* the last entry that was not read */

	bool		have_crc;
	uint32		crc;			/* of the data of all records so far */
} EtcdWal;

/* All functions allocate in the current memory context. */
extern EtcdWal *wal_begin(uint64 applied_index, uint64 applied_term);

/*
 * Read the next segment.  Only the last may end with a torn write.  Returns
 * NULL, or a sentence that says what is wrong.
 */
extern const char *wal_read_segment(EtcdWal *wal, const uint8 *bytes,
									size_t len, bool last);

/* After the last segment: the end of the log, which the database may hold */
extern void wal_last(const EtcdWal *wal, uint64 *index, uint64 *term);

/* Are the database and wal->entries together all of the log? */
extern bool wal_is_complete(const EtcdWal *wal);

/* The contents of a .snap file; NULL if it is damaged */
extern Etcdwal__RaftSnapshot *wal_unpack_snapshot(ProtobufCBinaryData bytes);

#endif							/* PGQ_BACKUP_WAL_H */
