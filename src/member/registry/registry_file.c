/*-------------------------------------------------------------------------
 *
 * registry_file.c
 *	  This member's copy of the registry, outside the store.
 *
 * A client is authenticated before its session has a database, and a member
 * that rejoins has no store for a while.  The file is a packed Registry, which
 * the logins worker writes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/registry/registry_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "member/registry/registry_file.h"
#include "util/pbmem.h"

#define REGISTRY_FILE	"pg_quorum.certificates"
#define REGISTRY_DRAFT	REGISTRY_FILE ".tmp"

/* False if the file exists, but cannot be read */
static bool
read_bytes(StringInfo bytes)
{
	FILE	   *file = AllocateFile(REGISTRY_FILE, PG_BINARY_R);
	bool		is_read = file != NULL || errno == ENOENT;
	char		piece[8192];
	size_t		len;

	initStringInfo(bytes);
	if (file == NULL)
		return is_read;
	while ((len = fread(piece, 1, sizeof(piece), file)) > 0)
		appendBinaryStringInfo(bytes, piece, (int) len);
	is_read = ferror(file) == 0;
	FreeFile(file);
	return is_read;
}

Quorum__Registry *
registry_file_read(void)
{
	Quorum__Registry *registry = NULL;
	StringInfoData bytes;

	if (read_bytes(&bytes))
		registry = (Quorum__Registry *)
			pb_unpack(&quorum__registry__descriptor, bytes.data, bytes.len);
	if (registry != NULL)
		return registry;
	ereport(LOG,
			(errmsg("could not read file \"%s\"", REGISTRY_FILE),
			 errhint("quorum.apply_logins() writes the file again.")));
	registry = palloc(sizeof(*registry));
	quorum__registry__init(registry);
	registry->only_recorded = true;
	return registry;
}

RegistryVerdict
registry_file_judge(const Credential *credential)
{
	MemoryContext context;
	MemoryContext old_context;
	RegistryVerdict verdict;

	if (credential->ndigests == 0)
		return REGISTRY_ACCEPTS;
	context = AllocSetContextCreate(CurrentMemoryContext, "pg_quorum registry",
									ALLOCSET_SMALL_SIZES);
	old_context = MemoryContextSwitchTo(context);
	verdict = registry_judge(registry_file_read(), credential);
	MemoryContextSwitchTo(old_context);
	MemoryContextDelete(context);
	return verdict;
}

bool
registry_file_is(const Quorum__Registry *registry)
{
	size_t		len;
	const char *packed = pb_pack(&registry->base, &len);
	StringInfoData bytes;

	return read_bytes(&bytes) && (size_t) bytes.len == len &&
		memcmp(bytes.data, packed, len) == 0;
}

void
registry_file_write(const Quorum__Registry *registry)
{
	size_t		len;
	const char *packed = pb_pack(&registry->base, &len);
	FILE	   *file = AllocateFile(REGISTRY_DRAFT, PG_BINARY_W);

	if (file == NULL || fwrite(packed, 1, len, file) != len ||
		FreeFile(file) != 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", REGISTRY_DRAFT)));
	(void) durable_rename(REGISTRY_DRAFT, REGISTRY_FILE, ERROR);
}
