/*-------------------------------------------------------------------------
 *
 * key_groups.c
 *	  Groups of keys, so that a change wakes only those who may wait for it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/key_groups.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"

#include "store/mvcc/key_groups.h"

/*
 * Length of the first component of a key, or 0 if the key has no slash after
 * its first byte.  Keys may begin with a slash, as those of Kubernetes do.
 */
static uint32
first_component(const char *key, uint32 key_len)
{
	const char *slash = key_len < 2 ? NULL : memchr(key + 1, '/', key_len - 1);

	return slash == NULL ? 0 : (uint32) (slash - key);
}

KeyGroups
key_groups_of_key(const char *key, uint32 key_len)
{
	uint32		len = first_component(key, key_len);

	return (KeyGroups) 1 << hash_bytes((const unsigned char *) key,
									   len > 0 ? len : key_len) % KEY_GROUPS;
}

KeyGroups
key_groups_of_range(const char *key, uint32 key_len, const char *end,
					uint32 end_len)
{
	uint32		len = first_component(key, key_len);
	int			order;

	if (end_len == 0)
		return key_groups_of_key(key, key_len);
	/* a single zero byte means that the range has no end */
	if (len == 0 || (end_len == 1 && end[0] == '\0'))
		return ALL_KEY_GROUPS;
	/* all keys with this component are before the component and '/' + 1 */
	order = memcmp(end, key, Min(len, end_len));
	if (order > 0 ||
		(order == 0 && end_len > len &&
		 ((unsigned char) end[len] > '/' + 1 ||
		  (end[len] == '/' + 1 && end_len > len + 1))))
		return ALL_KEY_GROUPS;
	return key_groups_of_key(key, key_len);
}
