/*-------------------------------------------------------------------------
 *
 * contact.c
 *	  Words for what a member finds at the addresses of others.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/contact.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/shmem/contact.h"

static const struct
{
	const char *name;
	const char *phrase;
}			words[] =

{
	[CONTACT_UNKNOWN] = {"unknown", "has not been tried yet"},
	[CONTACT_ANSWERS] = {"answers", "answers"},
	[CONTACT_SILENT] = {"silent", "does not answer"},
	[CONTACT_NOT_READY] = {"not_ready", "answers, but takes no messages now"},
	[CONTACT_CERTIFICATE] = {"certificate", "answers, but it and this member do not accept each other's certificates"},
	[CONTACT_LOGIN] = {"login", "answers, but refuses the login of this member"},
	[CONTACT_VERSION] = {"version", "answers, but its version of pg_quorum cannot talk to this one"},
	[CONTACT_DISOWNS] = {"disowns", "answers that this instance was removed, or is a copy"},
	[CONTACT_NO_EXTENSION] = {"no_extension", "answers, but its server lacks the extension"},
	[CONTACT_NOT_JOINED] = {"not_joined", "answers, but has not joined yet"},
	[CONTACT_QUARANTINED] = {"quarantined", "answers, but is quarantined"},
	[CONTACT_OTHER_MEMBER] = {"other_member", "is not the instance that answers at its address"},
	[CONTACT_OTHER_CLUSTER] = {"other_cluster", "answers, but belongs to another cluster"},
	[CONTACT_SUCCESSOR] = {"successor", "belongs to a new cluster that was recovered from this one"},
	[CONTACT_PREDECESSOR] = {"predecessor", "belongs to the cluster from which this one was recovered"},
	[CONTACT_SIBLING] = {"sibling", "belongs to a second cluster that was recovered from the same one as this"}
};

const char *
contact_name(Contact contact)
{
	return words[contact].name;
}

const char *
contact_phrase(Contact contact)
{
	return words[contact].phrase;
}
