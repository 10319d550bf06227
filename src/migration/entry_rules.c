/*-------------------------------------------------------------------------
 *
 * entry_rules.c
 *	  How the log entries of each cluster version are applied.
 *
 * A log can end in entries that this member has not applied.  They cannot be
 * rewritten at the start: the member does not know which are committed, and
 * other members may have applied them before their upgrade.  If an entry had
 * another effect here than there, the stores would differ for ever.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/migration/entry_rules.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "migration/entry_rules.h"
#include "migration/releases.h"

#define UP_TO_VERSION_3 \
	.ignores_capacities = true, \
	.lacks_long_numbers = true, \
	.lacks_provenance = true, \
	.ignores_sequential = true

#define UP_TO_VERSION_2 \
	UP_TO_VERSION_3, \
	.keeps_permission_copies = true, \
	.drops_ended_leases = true, \
	.lacks_archive = true

#define UP_TO_VERSION_1 \
	UP_TO_VERSION_2, \
	.max_key_bytes = 2048, \
	.keeps_values_with_versions = true, \
	.ignores_planned_revision = true, \
	.ignores_found_tokens = true

const EntryRules present_entry_rules = {0};

static const EntryRules by_cluster_version[] = {
	[1] = {UP_TO_VERSION_1},
	[2] = {UP_TO_VERSION_2},
	[3] = {UP_TO_VERSION_3},
};

/*
 * Release 1.0.0 has cluster version 1 too.  Its entries are those before the
 * cluster's secret, which the first leader of a later release records.
 */
static const EntryRules before_secret = {
	UP_TO_VERSION_1,
	.allows_negative_leases = true,
	.allows_long_range_ends = true
};

const EntryRules *
entry_rules(const Quorum__StoreMeta *meta)
{
	Assert(meta->format >= CLUSTER_VERSION_OLDEST);
	if (likely(meta->format >= lengthof(by_cluster_version)))
		return &present_entry_rules;
	if (meta->format == 1 && meta->secret.len == 0)
		return &before_secret;
	return &by_cluster_version[meta->format];
}
