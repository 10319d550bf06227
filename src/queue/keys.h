/*-------------------------------------------------------------------------
 *
 * keys.h
 *	  The keys of a queue: their names, and keys that do not belong there.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/keys.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_QUEUE_KEYS_H
#define PGQ_QUEUE_KEYS_H

#include "store/store.h"
#include "util/bytes.h"

/* In place of a token: the position behind all keys of a queue */
#define QUEUE_END				PG_INT64_MAX

/*
 * Any key below the name of a lock is in its queue.  A foreign key is one that
 * no call for this lock has written.  Those behind it could wait for days, or
 * for ever.
 */
typedef enum QueueKeyKind
{
	QUEUE_KEY_REGULAR,
	QUEUE_KEY_UNLEASED,			/* foreign: it has no lease */
	QUEUE_KEY_STRAY,			/* foreign: it is not named after its lease */
	QUEUE_KEY_NESTED			/* foreign: of a lock "a/b" in the queue of
								 * "a" */
} QueueKeyKind;

/* One foreign key of each kind, for an error message; empty if there is none */
typedef struct QueueForeignKeys
{
	ProtobufCBinaryData unleased;
	ProtobufCBinaryData stray;
	ProtobufCBinaryData nested;
} QueueForeignKeys;

/* The end of the range of keys with this prefix; palloc'd */
extern ProtobufCBinaryData queue_end(ProtobufCBinaryData prefix);

/* The key of a lease in the queue with this prefix; palloc'd */
extern ProtobufCBinaryData queue_key(ProtobufCBinaryData prefix, int64 lease);

/*
 * The length of the prefix of the queue in which this key is a place, or 0 if it
 * is none.  A place ends in the id of its lease: in hexadecimal, or in decimal
 * as in the elections of Node's etcd3.
 */
extern size_t queue_key_prefix_len(ProtobufCBinaryData key, int64 lease);

/* Note a key of this kind, without a copy, unless it is regular. */
extern void queue_note_foreign(QueueForeignKeys *foreign, QueueKeyKind kind,
							   ProtobufCBinaryData key);

/* Classify a key that was found in the queue with this prefix. */
extern QueueKeyKind queue_key_kind(ProtobufCBinaryData prefix,
								   const Mvccpb__KeyValue *kv);

#endif							/* PGQ_QUEUE_KEYS_H */
