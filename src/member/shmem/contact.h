/*-------------------------------------------------------------------------
 *
 * contact.h
 *	  What a member finds at the addresses of others.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/contact.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SHMEM_CONTACT_H
#define PGQ_MEMBER_SHMEM_CONTACT_H

/* The outcome of this member's last attempt to talk to a peer */
typedef enum Contact
{
	CONTACT_UNKNOWN,			/* no attempt has ended yet */
	CONTACT_ANSWERS,
	CONTACT_SILENT,

	/* A server refuses.  It may be the member, and vote with the others. */
	CONTACT_NOT_READY,			/* it starts, stops, or is out of resources */
	CONTACT_CERTIFICATE,		/* one side rejects that of the other */
	CONTACT_LOGIN,
	CONTACT_VERSION,			/* one of the two is too old */
	CONTACT_DISOWNS,			/* it calls this instance removed, or a copy */

	/* A server refuses, and has no vote in this cluster */
	CONTACT_NO_EXTENSION,
	CONTACT_NOT_JOINED,
	CONTACT_QUARANTINED,
	CONTACT_OTHER_MEMBER,		/* or another instance */
	CONTACT_OTHER_CLUSTER,		/* which has proved no relation to this one */
	CONTACT_SUCCESSOR,			/* its cluster was recovered from this one */
	CONTACT_PREDECESSOR,		/* this cluster was recovered from that */
	CONTACT_SIBLING				/* both were recovered from a third */
} Contact;

static inline bool
contact_refuses(Contact contact)
{
	return contact > CONTACT_SILENT;
}

/* Does a server refuse that may be a working member of this cluster? */
static inline bool
contact_may_vote(Contact contact)
{
	return contact_refuses(contact) && contact <= CONTACT_DISOWNS;
}

static inline bool
contact_is_relative(Contact contact)
{
	return contact >= CONTACT_SUCCESSOR && contact <= CONTACT_SIBLING;
}

/* A stable word for programs: "silent", "other_cluster", ... */
extern const char *contact_name(Contact contact);

/* The rest of a sentence that begins with: Member "n1" */
extern const char *contact_phrase(Contact contact);

#endif							/* PGQ_MEMBER_SHMEM_CONTACT_H */
