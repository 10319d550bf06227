/*-------------------------------------------------------------------------
 *
 * record.c
 *	  An event as one block of bytes, in the feed or in a reader's buffer.
 *
 * Each session reads the records of its events, so reading must cost next to
 * nothing.  Unpacking a protobuf message would allocate and copy.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/feed/record.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "sql/notify/feed/record.h"
#include "util/bytes.h"

typedef struct RecordVersion
{
	int64		create_revision;
	int64		mod_revision;
	int64		version;
	int64		lease;
	uint32		value_len;
	bool		has_value;
} RecordVersion;

/* The key follows, and then the values that it has */
typedef struct RecordHead
{
	uint32		len;
	uint16		key_len;
	bool		is_put;
	bool		has_prev;
	int64		sub;
	RecordVersion kv;
	RecordVersion prev_kv;
} RecordHead;

static RecordVersion
version_of(const Mvccpb__KeyValue *kv, bool whole)
{
	return (RecordVersion) {
		.create_revision = kv->create_revision,
		.mod_revision = kv->mod_revision,
		.version = kv->version,
		.lease = kv->lease,
		.value_len = (uint32) kv->value.len,
		.has_value = whole || kv->value.len <= RECORD_MAX_VALUE
	};
}

static uint32
stored_len(const RecordVersion *version)
{
	return version->has_value ? version->value_len : 0;
}

static void
append_bytes(StringInfo records, const uint8 *data, Size len)
{
	if (len > 0)
		appendBinaryStringInfoNT(records, (const char *) data, (int) len);
}

void
record_append(StringInfo records, const Mvccpb__Event *event, int64 sub,
			  bool whole)
{
	RecordHead	head = {
		.key_len = (uint16) event->kv->key.len,
		.is_put = watch_kind_of(event) == WATCH_PUT,
		.has_prev = event->prev_kv != NULL,
		.sub = sub,
		.kv = version_of(event->kv, whole)
	};

	if (head.has_prev)
		head.prev_kv = version_of(event->prev_kv, whole);
	head.len = sizeof(head) + head.key_len + stored_len(&head.kv) +
		stored_len(&head.prev_kv);
	append_bytes(records, (const uint8 *) &head, sizeof(head));
	append_bytes(records, event->kv->key.data, head.key_len);
	append_bytes(records, event->kv->value.data, stored_len(&head.kv));
	if (head.has_prev)
		append_bytes(records, event->prev_kv->value.data,
					 stored_len(&head.prev_kv));
}

static Mvccpb__KeyValue *
read_version(const RecordVersion *version, ProtobufCBinaryData key,
			 const char *value, Mvccpb__KeyValue *kv)
{
	mvccpb__key_value__init(kv);
	kv->key = key;
	kv->create_revision = version->create_revision;
	kv->mod_revision = version->mod_revision;
	kv->version = version->version;
	kv->lease = version->lease;
	kv->value.len = version->value_len;
	kv->value.data = version->has_value ? (uint8 *) value : NULL;
	return kv;
}

Size
record_read(const char *bytes, Size len, Change *change)
{
	Mvccpb__Event *event = &change->event;
	RecordHead	head;
	ProtobufCBinaryData key;
	const char *value;

	if (len < sizeof(head))
		return 0;
	memcpy(&head, bytes, sizeof(head));
	if (len < head.len)
		return 0;
	key = bytes_of(bytes + sizeof(head), head.key_len);
	value = bytes + sizeof(head) + head.key_len;

	change->position = (StorePosition) {head.kv.mod_revision, head.sub};
	mvccpb__event__init(event);
	event->type = head.is_put ? MVCCPB__EVENT__EVENT_TYPE__PUT :
		MVCCPB__EVENT__EVENT_TYPE__DELETE;
	event->kv = read_version(&head.kv, key, value, &change->kv);
	if (head.has_prev)
		event->prev_kv = read_version(&head.prev_kv, key,
									  value + stored_len(&head.kv),
									  &change->prev_kv);
	return head.len;
}

bool
change_lacks_value(const Change *change, bool prev_value)
{
	const Mvccpb__KeyValue *prev = prev_value ? change->event.prev_kv : NULL;

	return change->kv.value.data == NULL ||
		(prev != NULL && prev->value.data == NULL);
}
