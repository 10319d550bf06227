/*-------------------------------------------------------------------------
 *
 * logins_offer.c
 *	  Puts the certificates on record that only this member knows.
 *
 * These are its own key, and after an upgrade the certificates that its clients
 * show.  See ../registry/README.md.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/logins/logins_offer.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"

#include "authority/folder.h"
#include "member/logins/logins_offer.h"
#include "member/registry/registry.h"
#include "member/requests/client.h"
#include "member/shmem/clients.h"
#include "member/shmem/open_store.h"
#include "member/shmem/status.h"
#include "store/read/meta.h"

static bool
keeps_records(const Quorum__StoreMeta *meta)
{
	static bool is_known = false;
	static bool is_made_by_command;

	if (!is_known)
		is_made_by_command = folder_is_used();
	is_known = true;
	return is_made_by_command && meta->format >= REGISTRY_CLUSTER_VERSION;
}

uint32
logins_offer_reason(const Quorum__StoreMeta *meta)
{
	if (!keeps_records(meta))
		return 0;
	return meta->only_recorded ? 1 : 1 + clients_get_counts().digests;
}

static List *
own_key(Relation store, const Quorum__Registry *registry, uint64 index)
{
	struct x509_st *certificate = credential_own_certificate();
	const Quorum__Member *self;
	MemberStatus status;
	Credential	credential;

	member_get_status(&status);
	self = store_find_member(store, status.member_id);
	if (certificate == NULL || self == NULL || self->removed ||
		member_is_quarantined())
		return NIL;
	credential = credential_of(certificate);
	if (!credential.is_member ||
		registry_find(registry, credential.digests[0]) != NULL)
		return NIL;
	return list_make1(registry_make_record(RECORD_MEMBER, self->name,
										   credential.digests[0], index));
}

static List *
seen_clients(const Quorum__Registry *registry)
{
	List	   *records = NIL;
	ListCell   *cell;

	foreach(cell, clients_list())
	{
		const KnownClient *client = lfirst(cell);

		if (client->has_digest && client->refusal == REFUSAL_NONE &&
			registry_find(registry, client->digest) == NULL)
			records = lappend(records,
							  registry_make_record(RECORD_CLIENT, client->name,
												   client->digest, 0));
	}
	return records;
}

static List *
unknown_records(Relation store)
{
	/* first, so that a removal which is not seen here ends the key */
	const Quorum__StoreMeta *meta = store_read_meta(store);
	const Quorum__Registry *registry;

	if (!keeps_records(meta))
		return NIL;
	registry = policy_read_registry(store);

	/* the key last: an enforcement waits for it, and so for the clients */
	return list_concat(registry->only_recorded ? NIL : seen_clients(registry),
					   own_key(store, registry, meta->applied_index));
}

void
logins_offer_certificates(void)
{
	Relation	store = member_open_store();
	List	   *records = unknown_records(store);
	ListCell   *cell;

	relation_close(store, AccessShareLock);
	foreach(cell, records)
	{
		Quorum__Command command = QUORUM__COMMAND__INIT;

		command.internal = true;
		command.op_case = QUORUM__COMMAND__OP_CERTIFICATE;
		command.certificate = lfirst(cell);
		if (member_execute(&command)->error != STORE_OK)
			ereport(ERROR,
					(errmsg("the cluster has refused to record a certificate of \"%s\"",
							command.certificate->name)));
		if (command.certificate->kind == RECORD_CLIENT)
			ereport(LOG,
					(errmsg("put a certificate of client \"%s\" on record",
							command.certificate->name)));
	}
}
