/*-------------------------------------------------------------------------
 *
 * store.c
 *	  Findings about the store: alarms, quota and free space.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/store.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "health/damage.h"
#include "health/diagnosis.h"
#include "member/shmem/shared.h"
#include "member/volume/sizes.h"
#include "settings/settings.h"

#define COMPACT_SQL	"SELECT quorum.compact(quorum.revision(), physical => true)"
#define DISARM_SQL	"SELECT quorum.alarm_disarm(alarm => 'NOSPACE')"

/* The command removes no member of its own machine.  NULL: any will do. */
static const char *
where_to_remove(const Diagnosis *d, const Known *member)
{
	if (!member->is_self || d->tool != TOOL_COMMAND)
		return NULL;
	for (const Known *m = d->members; m < d->members + d->nmembers; m++)
		if (m != member && is_working_voter(m))
			return m->record->name;
	return NULL;
}

static void
examine_corruption(Diagnosis *d)
{
	Finding    *finding;
	bool		named = false;

	for (size_t i = 0; i < d->meta->n_alarms; i++)
	{
		for (int j = 0; j < d->nmembers; j++)
		{
			const Quorum__Member *record = d->members[j].record;

			if (d->meta->alarms[i]->alarm != ETCDSERVERPB__ALARM_TYPE__CORRUPT ||
				d->meta->alarms[i]->memberid != record->id)
				continue;
			named = true;
			finding = finding_add(d, "corrupt", SEVERITY_CRITICAL,
								  "The contents of member \"%s\" differ from those of the others (alarm CORRUPT).  Check its disk, remove it, and %s.",
								  record->name,
								  d->tool == TOOL_COMMAND ?
								  "run \"pg_quorum rejoin\" there, with a token from \"pg_quorum token\"" :
								  "add it again with an empty data directory");
			finding_mend(d, finding,
						 psprintf("SELECT quorum.member_remove('%016llx')",
								  (unsigned long long) record->id),
						 psprintf("pg_quorum remove %s",
								  shell_word(record->name)),
						 psprintf("etcdctl member remove %llx",
								  (unsigned long long) record->id));
			finding->run_on = where_to_remove(d, &d->members[j]);
		}
	}
	if (named)
		return;
	finding = finding_add(d, "corrupt", SEVERITY_CRITICAL,
						  "The alarm CORRUPT names no present member.  Compare quorum.hash_kv() on all members, replace those that differ, and then disarm it.");
	finding_mend(d, finding, "SELECT quorum.alarm_disarm()",
				 "pg_quorum psql -c 'SELECT quorum.alarm_disarm()'",
				 "etcdctl alarm disarm");
}

static void
examine_quota(Diagnosis *d)
{
	double		size = (double) gauge_get(&member_shared->space_in_use);
	bool		full = setting_quota_bytes > 0 &&
		size > NEARLY_FULL * setting_quota_bytes;
	bool		has_history = d->meta->compacted_revision < d->meta->revision;
	const char *compact = psprintf("etcdctl compaction --physical %lld",
								   (long long) d->meta->revision);
	const char *quota = d->tool == TOOL_ETCD ? "--quota-backend-bytes" :
		"pg_quorum.quota_bytes";
	Finding    *finding;

	if (d->nospace && full && has_history)
	{
		finding = finding_add(d, "no-space", SEVERITY_CRITICAL,
							  "The store has reached its quota (alarm NOSPACE).  %sStop what writes too much.  To keep the history, raise %s and disarm the alarm.  Otherwise delete what is not needed, and run the command, which discards the history of all applications.",
							  fillers_name_largest(d), quota);
		finding_mend(d, finding, COMPACT_SQL "; " DISARM_SQL,
					 "pg_quorum psql -c \"" COMPACT_SQL "\" -c \"" DISARM_SQL "\"",
					 psprintf("%s && etcdctl alarm disarm", compact));
	}
	else if (d->nospace)
	{
		finding = finding_add(d, "no-space", SEVERITY_CRITICAL,
							  "The alarm NOSPACE is on.  %s",
							  full ? psprintf("%sDelete keys or raise %s, and then disarm it.",
											  fillers_name_largest(d), quota) :
							  "The store is below this member's quota, so disarm it.");
		finding_mend(d, finding, DISARM_SQL,
					 "pg_quorum psql -c \"" DISARM_SQL "\"",
					 "etcdctl alarm disarm");
	}
	else if (full)
	{
		finding = finding_add(d, "quota", SEVERITY_WARNING,
							  "The store has reached %d %% of its quota.  %sStop what writes too much, or raise %s.  Old values and deleted keys take space until a compaction, which discards the history of all applications: %s",
							  (int) Min(100 * size / setting_quota_bytes, 100),
							  fillers_name_largest(d), quota,
							  d->tool == TOOL_ETCD ? compact : COMPACT_SQL);
		fillers_advise_look(d, finding);
	}
}

void
blame_reserve(Finding *finding)
{
	Sizes		sizes = sizes_get();
	Room		room = room_plan(&sizes);

	sizes.disks.reserve = ROOM_DEFAULT_RESERVE;
	if (room.state == ROOM_AMPLE || room_plan(&sizes).state != ROOM_AMPLE)
		return;
	finding->text = psprintf("%s  Or lower pg_quorum.disk_reserve, which is the cause: it is set to %llu MB, and by default the %llu MB that are free would be enough.",
							 finding->text,
							 (unsigned long long) (room.reserve >> 20),
							 (unsigned long long) (room.free >> 20));
}

/* Warn until the member's status says that its disk is low */
static void
examine_free_space(Diagnosis *d)
{
	Room		room = sizes_room();
	Finding    *finding;

	if (room.state == ROOM_AMPLE)
		return;
	if (room.state != ROOM_SHORT && d->status.trouble == TROUBLE_DISKS)
		return;
	finding = finding_add(d, "disk-low", SEVERITY_WARNING,
						  "The disk of this member has %d MB left before its reserve, at which writes can be refused.  Enlarge the volume or remove other files from it, or delete keys and compact the history.",
						  (int) (Max(room.spare, 0) >> 20));
	blame_reserve(finding);
}

void
examine_store(Diagnosis *d)
{
	examine_damage(d);
	if (d->meta == NULL || !d->takes_part)
		return;
	if (d->corrupt)
		examine_corruption(d);
	examine_fillers(d);
	examine_quota(d);
	examine_free_space(d);
}
