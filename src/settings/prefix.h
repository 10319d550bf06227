/*-------------------------------------------------------------------------
 *
 * prefix.h
 *	  The setting quorum.prefix: where the keys of a session are in the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/prefix.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_PREFIX_H
#define PGQ_SETTINGS_PREFIX_H

#include "util/bytes.h"

#define PREFIX_SETTING			"quorum.prefix"
#define PREFIX_PLACEHOLDER		"{database}"

/* With the longest name of a database in place of each placeholder */
#define MAX_PREFIX_BYTES		512

/* As it was set; prefix_current() has replaced its placeholder */
extern char *setting_prefix;

/* What ALTER ROLE gave this session when it began; NULL if nothing */
extern char *prefix_of_role;

/* Register the setting with PostgreSQL */
extern void prefix_define(void);

/* May the setting have this value? */
extern bool prefix_is_valid(const char *prefix);

/* The same, with an ERROR that names the cause */
extern void prefix_require_valid(const char *prefix);

static inline bool
prefix_is_set(void)
{
	return unlikely(setting_prefix[0] != '\0');
}

/*
 * A palloc'd copy of the setting, with the database's name for each
 * placeholder
 */
extern ProtobufCBinaryData prefix_expand(void);

/*
 * The prefix of this session, palloc'd unless it is empty.  A zero byte follows
 * it.  It has only ASCII characters that JSON does not escape.  What outlasts a
 * call must keep it, since the setting can change.
 */
static inline ProtobufCBinaryData
prefix_current(void)
{
	return prefix_is_set() ? prefix_expand() : bytes_of("", 0);
}

/* A session's key as it is in the store.  An empty one stays invalid. */
static inline ProtobufCBinaryData
prefix_add(ProtobufCBinaryData prefix, ProtobufCBinaryData key)
{
	return prefix.len == 0 || key.len == 0 ? key :
		bytes_concat(prefix, key.data, key.len);
}

/* The same for a range as in etcd.  One without end ends with the prefix. */
extern void prefix_add_to_range(ProtobufCBinaryData prefix,
								ProtobufCBinaryData *key,
								ProtobufCBinaryData *range_end);

/* Has a session with this prefix a name for this key of the store? */
static inline bool
prefix_covers(ProtobufCBinaryData prefix, ProtobufCBinaryData key)
{
	return prefix.len == 0 ||
		(key.len > prefix.len &&
		 memcmp(key.data, prefix.data, prefix.len) == 0);
}

/* That name, which points into the key; the whole key if there is none */
static inline ProtobufCBinaryData
prefix_remove(ProtobufCBinaryData prefix, ProtobufCBinaryData key)
{
	return prefix.len == 0 || !prefix_covers(prefix, key) ? key :
		bytes_of(key.data + prefix.len, key.len - prefix.len);
}

/* ERROR 55000 unless the session still has the prefix with which it began */
extern void prefix_require_same(ProtobufCBinaryData prefix);

#endif							/* PGQ_SETTINGS_PREFIX_H */
