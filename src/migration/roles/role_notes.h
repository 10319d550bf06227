/*-------------------------------------------------------------------------
 *
 * role_notes.h
 *	  Keeps what statements have done to managed roles under earlier releases.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/roles/role_notes.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MIGRATION_ROLE_NOTES_H
#define PGQ_MIGRATION_ROLE_NOTES_H

#include "member/logins/logins_role.h"

/* The login that this member has last applied to a role which may differ */
typedef struct RoleNote
{
	char	   *name;
	int			privileges;
	uint64		salt;			/* a hash of the verifier's salt; 0: none */
} RoleNote;

typedef struct RoleNotes
{
	List	   *items;			/* of RoleNote * */
	bool		are_stored;
	bool		name_all;		/* not only the roles that differ */
} RoleNotes;

/* The stored notes.  In any database. */
extern RoleNotes role_notes_read(void);

/*
 * The same for an update of the roles, with those that a member without notes
 * would have kept.  logins are those of the store with this meta; followers is
 * LoginsFile.roles.
 */
extern RoleNotes role_notes_for(List *logins, List *followers,
								const Quorum__StoreMeta *meta);

/* The note of this name, or NULL */
extern RoleNote *role_notes_find(const RoleNotes *notes, const char *name);

/* What the login gives its role, but for the changes that this member keeps */
extern RoleAccess role_notes_wanted(const RoleNotes *notes,
									const Quorum__Login *login);

/* After the role has got that: renew its note, or delete it if none is needed */
extern void role_notes_update(RoleNotes *notes, const Quorum__Login *login);

/* Store them in this transaction.  The caller holds logins_lock(). */
extern void role_notes_write(const RoleNotes *notes);

#endif							/* PGQ_MIGRATION_ROLE_NOTES_H */
