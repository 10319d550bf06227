/*-------------------------------------------------------------------------
 *
 * payload.h
 *	  The JSON payloads of notifications.
 *
 * Private to src/sql/notify/.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/payload.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_PAYLOAD_H
#define PGQ_NOTIFY_PAYLOAD_H

#include "watch/cursor.h"

/* Longest payload that NOTIFY accepts, in bytes */
#define NOTIFY_MAX_PAYLOAD		(BLCKSZ - NAMEDATALEN - 128 - 1)

/* The results are palloc'd.  With max_bytes 0 the length is not limited. */
extern char *payload_event(const Mvccpb__Event *event, bool prev_value,
						   Size max_bytes);

/* The payload of an event without the first bytes of its key, a prefix */
extern const char *payload_without_prefix(const char *payload, Size prefix_len);

extern char *payload_end(CursorStatus why, const WatchSource *source);
extern char *payload_revision(int64 revision);

/* On a proxy: events come from a database with this encoding */
extern void payload_set_encoding(int encoding);

/* Can these bytes be written as a JSON string in this database's encoding? */
extern bool payload_is_text(const char *bytes, Size len);

#endif							/* PGQ_NOTIFY_PAYLOAD_H */
