/*-------------------------------------------------------------------------
 *
 * registry_file.h
 *	  This member's copy of the registry, outside the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/registry/registry_file.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_REGISTRY_FILE_H
#define PGQ_MEMBER_REGISTRY_FILE_H

#include "member/registry/registry.h"

/*
 * In any process, also outside a transaction.  Without a file the registry is
 * empty.  One that cannot be read accepts nothing of the own authority.
 */
extern Quorum__Registry *registry_file_read(void);

/* registry_judge() by the file, which leaves no memory behind */
extern RegistryVerdict registry_file_judge(const Credential *credential);

/* Has the file these contents? */
extern bool registry_file_is(const Quorum__Registry *registry);

/* Replace it durably.  Writers must take turns.  Can raise ERROR. */
extern void registry_file_write(const Quorum__Registry *registry);

#endif							/* PGQ_MEMBER_REGISTRY_FILE_H */
