/*-------------------------------------------------------------------------
 *
 * load.h
 *	  Reads a database file of etcd as a copy of the store.
 *
 * The file is a snapshot, as "etcdctl snapshot save" makes it, or the file
 * member/snap/db of an etcd that does not run.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/load.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BACKUP_LOAD_H
#define PGQ_BACKUP_LOAD_H

#include "bolt/reader.h"
#include "command.pb-c.h"
#include "copy.pb-c.h"
#include "nodes/pg_list.h"

typedef struct Load Load;

/*
 * If these bytes are the beginning of such a file, begin with an empty one, in
 * the current memory context; else return NULL.  20 bytes are enough to tell.
 * It is kept in a temporary file until the end of the transaction or
 * load_end().
 */
extern Load *load_begin(const void *bytes, size_t len);

/*
 * Read a database where it is.  Returns NULL and sets *wrong if it is damaged.
 * It ends with the current memory context, and needs no load_end().
 */
extern Load *load_open(uint64 size, BoltInput input, void *arg,
					   const char **wrong);

/* Add the next bytes of the file */
extern void load_add(Load *load, const void *bytes, size_t len);

/*
 * After the last byte: check the digest, if there is one, and go to the
 * beginning.  Returns NULL, or a sentence that says what is wrong with the
 * file.  Can be called again, to begin again.
 */
extern const char *load_start(Load *load);

/*
 * Fill in the next chunk of a copy (src/store/copy/copy.h), apart from its numbers
 * and the trailer's contents.  Uses the current memory context, and memory that
 * is valid until the next call.  Returns NULL, or a sentence that says what is
 * wrong.  After the trailer there is no next chunk.
 */
extern const char *load_next(Load *load, Quorum__CopyChunk *chunk);

/*
 * A framed file (load.c) contains the packed chunks of a copy.  They are read
 * with load_next_frame() in place of load_next().
 */
extern bool load_is_framed(const Load *load);
extern const char *load_next_frame(Load *load, char **bytes, size_t *len);

/*
 * For those who read more of a database, after load_open() or load_start() and
 * before load_next().  load_number() returns 0 for a key that is missing.
 */
extern BoltReader *load_reader(Load *load);
extern uint64 load_number(Load *load, const char *bucket, const char *key);
extern const char *load_revision(Load *load, int64 *revision);

/*
 * The retention, logins and revocations of the cluster that made the file, as a
 * list of valid Quorum__Command *.  *with_logins is false if the file does not
 * tell which logins there were.  Returns NULL, or what is wrong.
 */
extern const char *load_policy(Load *load, List **commands, bool *with_logins);

/* Add a request to the copy (proto/copy.proto), or a user without a password */
extern void load_add_request(Load *load, const Quorum__Command *command);
extern int	load_count_requests(const Load *load);
extern void load_lose_password(Load *load, const char *user);

/* Number of users whose password is missing, or not accepted by this store */
extern int	load_lost_passwords(const Load *load);

/* Their names, as a new list of char * */
extern List *load_users_without_password(const Load *load);

extern void load_end(Load *load);

#endif							/* PGQ_BACKUP_LOAD_H */
