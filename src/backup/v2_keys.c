/*-------------------------------------------------------------------------
 *
 * v2_keys.c
 *	  Looks for keys that clients have written with etcd's API v2.
 *
 * They are not in the database, but in the newest .snap file and the entries
 * after it.  The log does not say what came of a condition or a time to live.
 * In doubt a key counts: at least it shows that somebody uses this API.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/v2_keys.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/hsearch.h"

#include "backup/v2_keys.h"
#include "json/pbjson.h"
#include "util/bytes.h"

/* Find or enter a deletion.  Paths have no limit, so the table has hashes. */
static bool
deletion(HTAB *deleted, const char *path, size_t len, bool recursive,
		 HASHACTION action)
{
	uint64		hash = hash_bytes_extended((const unsigned char *) path,
										   (int) len, recursive);

	return hash_search(deleted, &hash, action, NULL) != NULL;
}

static bool
is_deleted(HTAB *deleted, const char *path)
{
	size_t		len = strlen(path);

	for (size_t end = 1; end <= len; end++)
	{
		if ((end == len || path[end] == '/') &&
			deletion(deleted, path, end, true, HASH_FIND))
			return true;
	}
	return deletion(deleted, path, len, false, HASH_FIND);
}

/* Go back through the log, so that the table has the later deletions */
static const char *
find_in_log(HTAB *deleted, const EtcdWal *wal, uint64 after)
{
	for (int i = list_length(wal->changes) - 1; i >= 0; i--)
	{
		const WalChange *change = list_nth(wal->changes, i);
		const Etcdwal__Announcement *request = change->announcement;
		const char *method;
		const char *path;

		/* with these conditions, a request makes no new key */
		if (change->member_id != 0 || change->index <= after ||
			request->prev_exist || request->prev_index != 0 ||
			request->prev_value.len > 0)
			continue;
		method = pnstrdup((char *) request->method.data, request->method.len);
		path = pnstrdup((char *) request->path.data, request->path.len);
		if (strcmp(method, "DELETE") == 0)
			(void) deletion(deleted, path, strlen(path), request->recursive,
							HASH_ENTER);
		/* etcd chooses the name of this key */
		if (strcmp(method, "POST") == 0)
			path = psprintf("%s/", path);
		else if (strcmp(method, "PUT") != 0)
			continue;
		if (!request->dir && !is_deleted(deleted, path))
			return path;
	}
	return NULL;
}

/* A string of JSON, with its escapes if jsonb cannot have it */
static const char *
unquote(const char *text, size_t len)
{
	Jsonb	   *json = json_try_parse(text, len);
	JsonbValue	value;

	if (json == NULL || !JsonbExtractScalar(&json->root, &value))
		return pnstrdup(text + 1, len - 2);
	return pnstrdup(value.val.string.val, value.val.string.len);
}

/* The patterns are safe for the reason that roster.c gives. */
static const char *
find_in_snapshot(HTAB *deleted, const char *node)
{
	while ((node = strstr(node, "{\"Path\":\"" V2_KEYS)) != NULL)
	{
		static const char children[] = ",\"Children\":";
		const char *start = strchr(node, ':') + 1;
		const char *end = strstr(start, ",\"CreatedIndex\":");
		const char *path;

		node = end != NULL ? strstr(end, children) : NULL;
		if (node == NULL)
			break;
		path = unquote(start, end - start);
		if (node[strlen(children)] != '{' && !is_deleted(deleted, path))
			return path;
	}
	return NULL;
}

const char *
v2_keys_find(const Etcdwal__RaftSnapshot *snapshot, const EtcdWal *wal)
{
	HASHCTL		control = {
		.keysize = sizeof(uint64),
		.entrysize = sizeof(uint64),
		.hcxt = CurrentMemoryContext
	};
	HTAB	   *deleted = hash_create("quorum v2 deletions", 64, &control,
									  HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
	const char *path = find_in_log(deleted, wal, snapshot != NULL ?
								   snapshot->metadata->index : 0);

	if (path == NULL && snapshot != NULL)
		path = find_in_snapshot(deleted, snapshot->v2_store);
	hash_destroy(deleted);
	return path != NULL ? path + strlen(V2_KEYS) : NULL;
}
