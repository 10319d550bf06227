/*-------------------------------------------------------------------------
 *
 * registry.h
 *	  Which certificates of the cluster's own authority are accepted.
 *
 * README.md has the rules.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/registry/registry.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REGISTRY_H
#define PGQ_MEMBER_REGISTRY_H

#include "authority/credential.h"
#include "store/policy.h"

typedef enum RegistryVerdict
{
	REGISTRY_ACCEPTS,
	REGISTRY_REMOVED,			/* the key of a machine that was removed */
	REGISTRY_UNRECORDED
} RegistryVerdict;

/* Raises no error, so it may be called in a handshake */
extern RegistryVerdict registry_judge(const Quorum__Registry *registry,
									  const Credential *credential);

/* The record with this digest, ended or not; NULL if there is none */
extern const Quorum__CertificateRecord *registry_find(const Quorum__Registry *registry,
													  const uint8 *digest);

/* Is this the record of a key whose member was removed or succeeded since? */
extern bool registry_has_ended(const Quorum__Registry *registry,
							   const Quorum__CertificateRecord *record);

/*
 * The name of one of these Quorum__Member * that has no key on record, and so
 * would be shut out by an enforcement; or NULL
 */
extern const char *registry_find_keyless(const Quorum__Registry *registry,
										 List *members);

/* A new record.  The digest is NULL for the kinds that have none. */
extern Quorum__CertificateRecord *registry_make_record(Quorum__CertificateRecord__Kind kind,
													   const char *name,
													   const uint8 *digest,
													   uint64 index);

/* Let a change that removes this member end the access of its machine */
extern void registry_add_removal(Quorum__MemberChange *change, Relation tree,
								 const Quorum__Member *target);

#endif							/* PGQ_MEMBER_REGISTRY_H */
