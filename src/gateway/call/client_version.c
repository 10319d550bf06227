/*-------------------------------------------------------------------------
 *
 * client_version.c
 *	  Counts calls by the version of the API that their clients use.
 *
 * etcd's client library sends the version in the metadata
 * "client-api-version".
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/client_version.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>

#include "util/bytes.h"
#include "gateway/call/stats.h"

/* The first entry is for clients that name no version */
static ClientVersion versions[CLIENT_VERSIONS_MAX] = {{.name = "unknown"}};
static int	nversions = 1;

static bool
is_version(const char *value, size_t len)
{
	size_t		i;

	for (i = 0; i < len; i++)
	{
		if (!isalnum((unsigned char) value[i]) && value[i] != '.' &&
			value[i] != '-' && value[i] != '+')
			return false;
	}
	return len > 0 && len < CLIENT_VERSION_LEN;
}

/*
 * client_version_find() -- the entry for a version.
 *
 * Versions that cannot be a label of a metric count as unknown.  So do those
 * for which there is no entry left, because any client can send any number of
 * them.
 */
ClientVersion *
client_version_find(const char *value, size_t len)
{
	int			i;

	if (!is_version(value, len))
		return &versions[0];
	for (i = 1; i < nversions; i++)
	{
		if (bytes_are(value, len, versions[i].name))
			return &versions[i];
	}
	if (nversions == CLIENT_VERSIONS_MAX)
		return &versions[0];
	memcpy(versions[nversions].name, value, len);
	return &versions[nversions++];
}

const ClientVersion *
client_version_at(int number)
{
	return number < nversions ? &versions[number] : NULL;
}
