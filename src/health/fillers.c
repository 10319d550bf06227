/*-------------------------------------------------------------------------
 *
 * fillers.c
 *	  Findings that name who takes the space of the store.
 *
 * A compaction holds for all keys, so no command here discards history.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/fillers.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/fmgrprotos.h"

#include "health/diagnosis.h"

#define LOOK_SQL \
	"SELECT name, prefix, keys, bytes, quota FROM quorum.applications ORDER BY bytes DESC NULLS LAST"

#define HISTORY_ADVICE \
	"Old values and deleted keys take space until their history is compacted"

static const char *
size_text(uint64 bytes)
{
	return TextDatumGetCString(DirectFunctionCall1(pg_size_pretty,
												   Int64GetDatum(bytes)));
}

static const char *
keys_of(const ApplicationRow *row)
{
	const char *keys = psprintf("the keys that begin with \"%s\"", row->prefix);

	return application_is_only_prefix(row) ? keys :
		psprintf("%s, of %s", keys, application_subject(row));
}

/* Much space for few keys shows that it is their history */
static const char *
extent_of(const ApplicationRow *row)
{
	return psprintf("%s for %llu key%s with history", size_text(row->bytes),
					(unsigned long long) row->keys, row->keys == 1 ? "" : "s");
}

const char *
fillers_name_largest(const Diagnosis *d)
{
	const ApplicationRow *largest = NULL;

	for (int i = 0; i < list_length(d->applications); i++)
	{
		const ApplicationRow *row = list_nth(d->applications, i);

		if (row->is_measured &&
			row->bytes > (largest != NULL ? largest->bytes : 0))
			largest = row;
	}
	if (largest == NULL || d->viewer != NULL)
		return "";
	return psprintf("The largest part, %s, is taken by %s.  ",
					extent_of(largest), keys_of(largest));
}

void
fillers_advise_look(const Diagnosis *d, Finding *finding)
{
	finding_mend(d, finding, LOOK_SQL, "pg_quorum psql -c '" LOOK_SQL "'",
				 "pg_quorum psql -c '" LOOK_SQL "'");
}

static void
report_filler(Diagnosis *d, const ApplicationRow *row)
{
	Finding    *finding;

	finding = finding_add(d, "fills-store", SEVERITY_WARNING,
						  "Space is short, so writes to %s are refused, or soon will be.  They take %s.  Stop what writes too much%s.  " HISTORY_ADVICE ".  So raise pg_quorum.quota_bytes or enlarge the disks, or wait until the retention has passed.  quorum.compact() helps at once, but discards the history of all applications.",
						  keys_of(row), extent_of(row),
						  row->keys > 0 ? ", and delete what is not needed" : "");
	fillers_advise_look(d, finding);
}

static void
report_quota(Diagnosis *d, const ApplicationRow *row)
{
	Finding    *finding;

	finding = finding_add(d, "application-quota", SEVERITY_WARNING,
						  "Application \"%s\" has reached %d %% of its quota of %s, beyond which its writes are refused.  Its prefix \"%s\" takes %s.  Let it write less, or raise its quota.  " HISTORY_ADVICE ".",
						  row->text,
						  (int) Min(100 * (double) row->bytes / row->quota, 100),
						  size_text(row->quota), row->prefix, extent_of(row));
	fillers_advise_look(d, finding);
	if (d->tool == TOOL_COMMAND)
		finding->command = psprintf("pg_quorum role %s --quota SIZE",
									shell_word(row->text));
}

void
examine_fillers(Diagnosis *d)
{
	for (int i = 0; i < list_length(d->applications); i++)
	{
		const ApplicationRow *row = list_nth(d->applications, i);

		if (row->fills)
			report_filler(d, row);
		if (row->quota > 0 && (double) row->bytes > NEARLY_FULL * row->quota)
			report_quota(d, row);
	}
}
