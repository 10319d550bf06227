/*-------------------------------------------------------------------------
 *
 * entry_rules.h
 *	  How the log entries of each cluster version are applied.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/entry_rules.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MIGRATION_ENTRY_RULES_H
#define PGQ_MIGRATION_ENTRY_RULES_H

#include "command.pb-c.h"

/* Where an entry's effect differs from today's.  Today's rules are all zero. */
typedef struct EntryRules
{
	size_t		max_key_bytes;	/* a lower limit; 0: none */
	bool		allows_negative_leases;
	bool		allows_long_range_ends;
	bool		keeps_values_with_versions;
	bool		ignores_planned_revision;	/* of an import */
	bool		ignores_found_tokens;	/* see StoreMeta.found_token */
	bool		keeps_permission_copies;	/* at a grant or revocation */
	bool		drops_ended_leases; /* from imported history */
	bool		lacks_archive;	/* and the tallies */
	bool		lacks_long_numbers; /* of sequential keys: just the revision */
	bool		ignores_sequential; /* the field of Command */
	bool		ignores_capacities; /* of the other keys in a lock's queue */
	bool		lacks_provenance;	/* the times and authors of revisions */
} EntryRules;

/* The rules for the entry that follows this state of the store */
extern const EntryRules *entry_rules(const Quorum__StoreMeta *meta);

/* The rules for a command that is yet to be proposed */
extern const EntryRules present_entry_rules;

#endif							/* PGQ_MIGRATION_ENTRY_RULES_H */
