/*-------------------------------------------------------------------------
 *
 * keys.c
 *	  The keys of a queue: their names, and keys that do not belong there.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/queue/keys.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "queue/keys.h"

ProtobufCBinaryData
queue_end(ProtobufCBinaryData prefix)
{
	uint32		len;
	char	   *end = store_prefix_end((char *) prefix.data, prefix.len, &len);

	return bytes_of(end, len);
}

ProtobufCBinaryData
queue_key(ProtobufCBinaryData prefix, int64 lease)
{
	char		digits[32];
	int			len = snprintf(digits, sizeof(digits), "%llx",
							   (unsigned long long) lease);

	return bytes_concat(prefix, digits, len);
}

QueueKeyKind
queue_key_kind(ProtobufCBinaryData prefix, const Mvccpb__KeyValue *kv)
{
	if (kv->lease == 0)
		return QUEUE_KEY_UNLEASED;

	/*
	 * A negative id is that of a lease which belongs to one key.  Of such
	 * keys, only those of acquire() are named after their lease.
	 */
	if (kv->lease < 0 && !store_queue_key_is_of(kv->key, kv->lease))
		return QUEUE_KEY_MARKER;

	/* a key that is not named after its lease can be an etcd client's place */
	if (memchr(kv->key.data + prefix.len, '/', kv->key.len - prefix.len) &&
		store_queue_key_is_of(kv->key, kv->lease))
		return QUEUE_KEY_NESTED;
	return QUEUE_KEY_REGULAR;
}
