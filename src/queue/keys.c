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

size_t
queue_key_prefix_len(ProtobufCBinaryData key, int64 lease)
{
	char		digits[32];
	size_t		len = snprintf(digits, sizeof(digits), "/%lld",
							   (long long) lease);

	if (!store_queue_key_is_of(key, lease) &&
		(key.len < len || memcmp(key.data + key.len - len, digits, len) != 0))
		return 0;
	len = key.len;
	while (key.data[len - 1] != '/')
		len--;
	return len;
}

QueueKeyKind
queue_key_kind(ProtobufCBinaryData prefix, const Mvccpb__KeyValue *kv)
{
	size_t		prefix_len;

	if (kv->lease == 0)
		return QUEUE_KEY_UNLEASED;
	prefix_len = queue_key_prefix_len(kv->key, kv->lease);
	if (prefix_len == 0)
		return QUEUE_KEY_STRAY;
	if (prefix_len > prefix.len)
		return QUEUE_KEY_NESTED;
	return QUEUE_KEY_REGULAR;
}

void
queue_note_foreign(QueueForeignKeys *foreign, QueueKeyKind kind,
				   ProtobufCBinaryData key)
{
	if (kind == QUEUE_KEY_UNLEASED)
		foreign->unleased = key;
	else if (kind == QUEUE_KEY_STRAY)
		foreign->stray = key;
	else if (kind == QUEUE_KEY_NESTED)
		foreign->nested = key;
}
