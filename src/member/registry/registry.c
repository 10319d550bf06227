/*-------------------------------------------------------------------------
 *
 * registry.c
 *	  Which certificates of the cluster's own authority are accepted.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/registry/registry.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/registry/registry.h"
#include "store/read/meta.h"
#include "util/bytes.h"

static bool
is_key(const Quorum__CertificateRecord *record)
{
	return record->kind == RECORD_MEMBER || record->kind == RECORD_SUCCESSOR;
}

const Quorum__CertificateRecord *
registry_find(const Quorum__Registry *registry, const uint8 *digest)
{
	for (size_t i = 0; i < registry->n_records; i++)
	{
		const Quorum__CertificateRecord *record = registry->records[i];

		if (record->digest.len == PG_SHA256_DIGEST_LENGTH &&
			memcmp(record->digest.data, digest, PG_SHA256_DIGEST_LENGTH) == 0)
			return record;
	}
	return NULL;
}

bool
registry_has_ended(const Quorum__Registry *registry,
				   const Quorum__CertificateRecord *record)
{
	for (size_t i = 0; is_key(record) && i < registry->n_records; i++)
	{
		const Quorum__CertificateRecord *end = registry->records[i];

		if ((end->kind == RECORD_REMOVAL || end->kind == RECORD_SUCCESSOR) &&
			end->index > record->index && strcmp(end->name, record->name) == 0)
			return true;
	}
	return false;
}

RegistryVerdict
registry_judge(const Quorum__Registry *registry, const Credential *credential)
{
	/* the nearest record decides, so no voucher outweighs a removal */
	for (int i = 0; i < credential->ndigests; i++)
	{
		const Quorum__CertificateRecord *record =
			registry_find(registry, credential->digests[i]);

		if (record != NULL && is_key(record) == credential->is_member)
			return registry_has_ended(registry, record) ? REGISTRY_REMOVED :
				REGISTRY_ACCEPTS;
	}
	return credential->ndigests > 0 && registry->only_recorded ?
		REGISTRY_UNRECORDED : REGISTRY_ACCEPTS;
}

/* Has the member with this name a key on record, or with NULL any member? */
static bool
has_key(const Quorum__Registry *registry, const char *name)
{
	for (size_t i = 0; i < registry->n_records; i++)
	{
		const Quorum__CertificateRecord *record = registry->records[i];

		if (is_key(record) &&
			(name == NULL || strcmp(record->name, name) == 0) &&
			!registry_has_ended(registry, record))
			return true;
	}
	return false;
}

const char *
registry_find_keyless(const Quorum__Registry *registry, List *members)
{
	ListCell   *cell;

	foreach(cell, members)
	{
		const Quorum__Member *member = lfirst(cell);

		if (!member->awaited && !has_key(registry, member->name))
			return member->name;
	}
	return NULL;
}

Quorum__CertificateRecord *
registry_make_record(Quorum__CertificateRecord__Kind kind, const char *name,
					 const uint8 *digest, uint64 index)
{
	Quorum__CertificateRecord *record = palloc(sizeof(*record));

	quorum__certificate_record__init(record);
	record->kind = kind;
	record->name = pstrdup(name);
	if (digest != NULL)
		record->digest = bytes_copy(digest, PG_SHA256_DIGEST_LENGTH);
	record->index = index;
	return record;
}

void
registry_add_removal(Quorum__MemberChange *change, Relation tree,
					 const Quorum__Member *target)
{
	const Quorum__Registry *registry = policy_read_registry(tree);
	List	   *others = NIL;
	ListCell   *cell;

	/* so it is below REGISTRY_CLUSTER_VERSION, and without the command */
	if (!has_key(registry, NULL))
		return;
	foreach(cell, store_read_members(tree))
	{
		if (((const Quorum__Member *) lfirst(cell))->id != target->id)
			others = lappend(others, lfirst(cell));
	}
	change->certificates = palloc(2 * sizeof(void *));
	change->certificates[change->n_certificates++] =
		registry_make_record(RECORD_REMOVAL, target->name, NULL, 0);
	if (!registry->only_recorded &&
		registry_find_keyless(registry, others) == NULL)
		change->certificates[change->n_certificates++] =
			registry_make_record(RECORD_ENFORCEMENT, "", NULL, 0);
}
