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

/*
 * The results are palloc'd.  The key lacks its first prefix_len bytes.  With
 * max_bytes 0 the length is not limited.
 */
extern char *payload_event(const Mvccpb__Event *event, bool prev_value,
						   int prefix_len, Size max_bytes);
extern char *payload_end(CursorStatus why, int64 compacted);
extern char *payload_revision(int64 revision);

/* Puts a notification into the output without blocking; returns its length */
extern int	payload_send(int pid, const char *channel, const char *payload);

/*
 * The events come from a database with this encoding.  Returns true if
 * payload_event() then needs a transaction.
 */
extern bool payload_set_encoding(int encoding);

/* Can these bytes be written as a JSON string in this database's encoding? */
extern bool payload_is_text(const char *bytes, Size len);

#endif							/* PGQ_NOTIFY_PAYLOAD_H */
