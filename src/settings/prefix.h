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

#include "lib/stringinfo.h"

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

/*
 * With a proxy, the prefix has two parts: that of its login on the members, and
 * below it that of its session.  Each side has one in the setting, and this
 * returns both.  NULL if there is no other part.
 */
extern ProtobufCBinaryData (*prefix_hook) (ProtobufCBinaryData own);

/* If not, prefix_current() is empty */
static inline bool
prefix_is_set(void)
{
	return unlikely(setting_prefix[0] != '\0' || prefix_hook != NULL);
}

/* Has somebody chosen the setting's present value for this very database? */
extern bool prefix_is_of_database(void);

/* A palloc'd copy of a value, with this name for each placeholder */
extern ProtobufCBinaryData prefix_in_database(const char *value,
											  const char *database);

/* The same for the setting and this database */
extern ProtobufCBinaryData prefix_own(void);

/* Append a name as it stands for a placeholder: in ASCII, without separators */
extern void prefix_append_name(StringInfo text, const char *name);

/*
 * One prefix below another; palloc'd.  A zero byte must follow the inner one.
 * ERROR 54000 if they are too long.
 */
extern ProtobufCBinaryData prefix_join(ProtobufCBinaryData outer,
									   ProtobufCBinaryData inner);

/*
 * The prefix of this session, palloc'd unless it is empty.  A zero byte follows
 * it.  It has only ASCII characters that JSON does not escape.  What outlasts a
 * call must keep it, since the setting can change.
 */
static inline ProtobufCBinaryData
prefix_current(void)
{
	if (!prefix_is_set())
		return bytes_of("", 0);
	return prefix_hook != NULL ? prefix_hook(prefix_own()) : prefix_own();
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

/* The same for all keys of a range as in etcd */
extern bool prefix_covers_range(ProtobufCBinaryData prefix,
								ProtobufCBinaryData key,
								ProtobufCBinaryData range_end);

/* A key's name, which points into the key; the whole key if there is none */
static inline ProtobufCBinaryData
prefix_remove(ProtobufCBinaryData prefix, ProtobufCBinaryData key)
{
	return prefix.len == 0 || !prefix_covers(prefix, key) ? key :
		bytes_of(key.data + prefix.len, key.len - prefix.len);
}

/* ERROR 55000 unless the session still has the prefix with which it began */
extern void prefix_require_same(ProtobufCBinaryData prefix);

#endif							/* PGQ_SETTINGS_PREFIX_H */
