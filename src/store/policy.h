/*-------------------------------------------------------------------------
 *
 * policy.h
 *	  What the operator has decided for all members: retention and logins.
 *
 * Both are replicated, so that they reach members that are down or join later.
 * They belong to the cluster, like its members: an import does not replace them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/policy.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_POLICY_H
#define PGQ_STORE_POLICY_H

#include "store/store.h"

#define LOGIN_DROPPED	QUORUM__LOGIN__PRIVILEGES__DROPPED

#define PREFIX_SET		QUORUM__ROLE_PREFIX__ORIGIN__SET
#define PREFIX_RESET	QUORUM__ROLE_PREFIX__ORIGIN__RESET
#define PREFIX_FOUND	QUORUM__ROLE_PREFIX__ORIGIN__FOUND

#define RECORD_CLIENT		QUORUM__CERTIFICATE_RECORD__KIND__CLIENT
#define RECORD_MEMBER		QUORUM__CERTIFICATE_RECORD__KIND__MEMBER
#define RECORD_SUCCESSOR	QUORUM__CERTIFICATE_RECORD__KIND__SUCCESSOR
#define RECORD_REMOVAL		QUORUM__CERTIFICATE_RECORD__KIND__REMOVAL
#define RECORD_ENFORCEMENT	QUORUM__CERTIFICATE_RECORD__KIND__ENFORCEMENT

/* From this cluster version on, all members know CertificateRecord */
#define REGISTRY_CLUSTER_VERSION	4

/* How much history to keep.  At most one field is not 0; none for "all". */
typedef struct Retention
{
	int64		revisions;
	int64		ms;
} Retention;

/*
 * Parse "all", "N revisions", or a number followed by s, m, h or d, of at most
 * a year.  False if it is none of these.
 */
extern bool policy_parse_retention(const char *amount, Retention *retention);

/*
 * Is this a valid Retention, Login, RolePrefix, Revocation, CertificateRecord
 * or WatchChange?
 */
extern bool policy_is_valid(const Quorum__Command *command);

/*
 * All logins, also the dropped ones, as a list of Quorum__Login * ordered by
 * name, with their prefixes, in the current memory context
 */
extern List *policy_read_logins(Relation tree);

/* The login of this name among those, or NULL */
extern Quorum__Login *policy_find_login(List *logins, const char *name);

/*
 * The second name of a login, and the first name of such a one; NULL for any
 * other.  Both are palloc'd.  See member/logins/second_name.c.
 */
extern char *policy_second_name(const char *name);
extern char *policy_first_name(const char *second_name);

/* The SCRAM verifier that logs in under one of the two names, or "" */
extern char *policy_verifier_for(const Quorum__Login *login, bool second_name);

/* Give a login this verifier or "", under its first name, and end all others */
extern void policy_set_only_verifier(Quorum__Login *login, char *verifier);

/* What a login has for this database, or with "" for all; NULL if nothing */
extern const Quorum__RolePrefix *policy_find_prefix(const Quorum__Login *login,
													const char *database);

/*
 * The prefixes whose keys count as those of a login, up to their placeholders:
 * ProtobufCBinaryData *, palloc'd.  None is empty, and none begins with another.
 */
extern List *policy_counted_prefixes(const Quorum__Login *login);

/* The latest revocation of each name: Quorum__Revocation *, ordered by name */
extern List *policy_read_revocations(Relation tree);

/* The stamp that this name has among those, or 0 */
extern int64 policy_find_stamp(List *revocations, const char *name);

/* The records of certificates, in the current memory context */
extern Quorum__Registry *policy_read_registry(Relation tree);

#endif							/* PGQ_STORE_POLICY_H */
