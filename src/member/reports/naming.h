/*-------------------------------------------------------------------------
 *
 * naming.h
 *	  Finds where the members give one name different meanings.
 *
 * A name is a key as an SQL session writes it, and the rules are the prefixes
 * and the encoding that turn it into a key of the store.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/naming.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_NAMING_H
#define PGQ_MEMBER_NAMING_H

#include "util/clock.h"
#include "peer.pb-c.h"
#include "settings/prefix.h"

#define NAMING_KIND(name)		QUORUM__NAMING_RULE__KIND__##name
#define NAMING_MAX_DIFFERENCES	16

/* A member whose rule is not the most common one */
typedef struct NamingDifference
{
	Quorum__NamingRule__Kind kind;
	char		role[NAMEDATALEN];	/* empty: all */
	char		database[NAMEDATALEN];	/* empty: all */
	uint64		member;
	bool		is_set;
	char		value[MAX_PREFIX_BYTES + 1];
	uint64		model;			/* a member that has the common value */
	char		model_value[MAX_PREFIX_BYTES + 1];
} NamingDifference;

typedef struct NamingDifferences
{
	int			count;
	NamingDifference items[NAMING_MAX_DIFFERENCES];
} NamingDifferences;

extern Size naming_shmem_size(void);
extern void naming_shmem_init(void);

/* For a process that has no role's or database's settings: the flusher */
extern void naming_note_server_prefix(void);

/* For the raft worker, outside of a transaction: read and compare the rules */
extern bool naming_survey_is_due(void);
extern void naming_survey(void);

/* The packed Naming of a member, or nothing.  Valid until it changes. */
extern ProtobufCBinaryData naming_get(uint64 member);
extern void naming_set(uint64 member, ProtobufCBinaryData naming);

/* Is it time to send the rules to a peer again?  If so, this sets *sent_at. */
extern bool naming_must_send(ClockTime *sent_at);

/* What the last survey has found.  For any process. */
extern void naming_get_differences(NamingDifferences *differences);

#endif							/* PGQ_MEMBER_NAMING_H */
