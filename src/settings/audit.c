/*-------------------------------------------------------------------------
 *
 * audit.c
 *	  Finds the settings that PostgreSQL has refused.
 *
 * PostgreSQL reads its configuration before it loads the library, and keeps
 * our settings as placeholders.  If it refuses such a value when the setting is
 * defined, or if the name is never defined, it warns and goes on with the
 * default.  But a default acts: it founds a cluster of one, or asks clients for
 * no certificate.  So the placeholders are remembered and tried again, and one
 * that is refused is an obstacle until a valid value is in force.
 *
 * A value that is refused at a reload is only reported, since the former one
 * stays in force.
 *
 * Each process inherits the refusals of the start from the postmaster, and
 * decides from its own settings whether they still count.  So none can go on
 * before it has itself loaded the corrected value.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/audit.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/guc.h"
#include "utils/guc_tables.h"
#include "utils/memutils.h"
#include "utils/varlena.h"

#include "settings/audit.h"
#include "settings/prefix.h"
#include "settings/quantity.h"
#include "settings/settings.h"

#include "util/compat.h"
#include "util/reason.h"

#define PREFIX			"pg_quorum"
#define TEXT_BYTES		512

/* A line of a configuration file, or an option of the command line */
typedef struct Entry
{
	char	   *name;
	char	   *value;
	GucSource	source;
	const char *cause;			/* why it was refused at the start */
} Entry;

static List *placeholders;
static List *refused;			/* at the start, and not known to be corrected */

static char member_obstacle[TEXT_BYTES];
static char gateway_obstacle[TEXT_BYTES];
static char problem[TEXT_BYTES];

/* ---------- one entry ---------- */

/* The defined setting of this name, or NULL */
static struct config_generic *
find_setting(const char *name)
{
	int			n;
	struct config_generic **all = pgq_guc_variables(&n);

	while (n-- > 0)
	{
		if (pg_strcasecmp(all[n]->name, name) == 0)
			return (all[n]->flags & GUC_CUSTOM_PLACEHOLDER) ? NULL : all[n];
	}
	return NULL;
}

/* Has the name our prefix, or is it one of ours with a mistyped prefix? */
static bool
is_ours(const char *name)
{
	const char *dot = strchr(name, '.');
	int			len = dot != NULL ? (int) (dot - name) : 0;

	if (pg_strncasecmp(name, PREFIX ".", strlen(PREFIX ".")) == 0 ||
		pg_strcasecmp(name, PREFIX_SETTING) == 0)
		return true;
	if (dot == NULL || find_setting(name) != NULL ||
		find_setting(psprintf(PREFIX "%s", dot)) == NULL)
		return false;
	return pg_strncasecmp(name, "quorum.", strlen("quorum.")) == 0 ||
		varstr_levenshtein(name, len, PREFIX, strlen(PREFIX), 1, 1, 1, true) <= 2;
}

/* PostgreSQL's error for this value, or NULL.  Nothing is changed. */
static ErrorData *
try_value(const char *name, const char *value)
{
	MemoryContext context = CurrentMemoryContext;
	bool		exit_on_error = ExitOnAnyError;
	uint32		holdoff = InterruptHoldoffCount;
	ErrorData  *volatile error = NULL;

	ExitOnAnyError = false;
	PG_TRY();
	{
		(void) set_config_option(name, value, PGC_POSTMASTER, PGC_S_FILE,
								 GUC_ACTION_SET, false, ERROR, false);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
	}
	PG_END_TRY();
	ExitOnAnyError = exit_on_error;
	InterruptHoldoffCount = holdoff;	/* an ERROR resets it */
	return error;
}

/* Why PostgreSQL refuses the entry, or NULL */
static const char *
cause_of(const Entry *entry)
{
	ErrorData  *error;

	if (find_setting(entry->name) == NULL)
		return psprintf("There is no setting \"%s\".", entry->name);
	error = try_value(entry->name, entry->value);
	if (error == NULL)
		return NULL;
	/* our check hooks give a detail; the message might quote a secret */
	if (error->detail != NULL)
		return psprintf("The setting \"%s\" is wrong.  %s", entry->name,
						error->detail);
	return psprintf("The setting \"%s\" is wrong: %s.%s%s", entry->name,
					error->message, error->hint != NULL ? "  " : "",
					error->hint != NULL ? error->hint : "");
}

/* Rewrite a duration or size of etcd as PostgreSQL's; false if it is none */
static bool
respell(Entry *entry)
{
	char	   *value = quantity_respell(entry->name, entry->value);

	if (value != NULL)
		entry->value = value;
	return value != NULL;
}

/* Is this duration or size the present one?  A real is shown with 6 digits. */
static bool
is_in_force(const Entry *entry)
{
	double		present = strtod(GetConfigOption(entry->name, false, false),
								 NULL);
	double		wanted;

	return parse_real(entry->value, &wanted, find_setting(entry->name)->flags,
					  NULL) && fabs(wanted - present) <= 0.5 + 1e-5 * present;
}

static Entry *
make_entry(const char *name, const char *value, GucSource source)
{
	Entry	   *entry = palloc0(sizeof(Entry));

	entry->name = pstrdup(name);
	entry->value = pstrdup(value);
	entry->source = source;
	return entry;
}

/* ---------- the start of the server ---------- */

void
audit_remember(void)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	int			n;
	struct config_generic **all = pgq_guc_variables(&n);
	int			i;

	for (i = 0; i < n; i++)
	{
		const char *name = all[i]->name;

		if (all[i]->flags & GUC_CUSTOM_PLACEHOLDER)
			placeholders = lappend(placeholders,
								   make_entry(name,
											  GetConfigOption(name, false, false),
											  all[i]->source));
	}
	MemoryContextSwitchTo(old);
}

void
audit_start(void)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	ListCell   *lc;

	foreach(lc, placeholders)
	{
		Entry	   *entry = lfirst(lc);

		if (!is_ours(entry->name) || cause_of(entry) == NULL)
			continue;
		(void) respell(entry);
		entry->cause = cause_of(entry);
		if (entry->cause != NULL)
		{
			refused = lappend(refused, entry);
			continue;
		}
		SetConfigOption(entry->name, entry->value, PGC_POSTMASTER,
						entry->source);
		ereport(LOG,
				(errmsg("parameter \"%s\" is taken as \"%s\"", entry->name,
						entry->value),
				 errhint("Write it like this, or a reload cannot change it.")));
	}
	MemoryContextSwitchTo(old);
}

/* ---------- later ---------- */

static Entry *
find_entry(List *entries, const char *name)
{
	ListCell   *lc;

	foreach(lc, entries)
	{
		if (pg_strcasecmp(((Entry *) lfirst(lc))->name, name) == 0)
			return lfirst(lc);
	}
	return NULL;
}

/*
 * Our entries in the configuration files; of each name the last, which counts.
 * Returns false if some may be missing, because a file has an error.
 */
static bool
read_files(List **entries)
{
	ConfigVariable *head = NULL;
	ConfigVariable *tail = NULL;
	const ConfigVariable *line;
	bool		complete;

	complete = ParseConfigFile(ConfigFileName, true, NULL, 0, 0, DEBUG2,
							   &head, &tail) &&
		ParseConfigFile(PG_AUTOCONF_FILENAME, false, NULL, 0, 0, DEBUG2,
						&head, &tail);
	*entries = NIL;
	for (line = head; line != NULL; line = line->next)
	{
		if (line->ignore || !is_ours(line->name))
			continue;
		*entries = list_delete_ptr(*entries, find_entry(*entries, line->name));
		*entries = lappend(*entries,
						   make_entry(line->name, line->value, PGC_S_FILE));
	}
	return complete;
}

/* Why this process has the default in place of an entry; NULL if it has not */
static const char *
why_default(Entry entry)
{
	struct config_generic *setting = find_setting(entry.name);
	bool		needs_restart;
	const char *cause;

	if (setting == NULL)
		return cause_of(&entry);
	if (setting->reset_source != PGC_S_DEFAULT)
		return NULL;
	needs_restart = respell(&entry) || setting->context == PGC_POSTMASTER;
	cause = cause_of(&entry);
	return cause != NULL ? cause :
		psprintf("The corrected setting \"%s\" needs a %s.",
				 entry.name, needs_restart ? "restart" : "reload");
}

/* Why a refusal of the start still counts; NULL if it has been corrected */
static const char *
why_obstacle(const Entry *start, List *entries, bool complete)
{
	struct config_generic *setting = find_setting(start->name);
	Entry	   *entry = find_entry(entries, start->name);
	const char *why = NULL;
	ListCell   *lc;

	if (start->source != PGC_S_FILE)
		return start->cause;
	/* the server has started as a member, and would found a cluster now */
	if (pg_strcasecmp(start->name, "pg_quorum.proxy_for") == 0 &&
		setting_proxy_for[0] != '\0')
		return "The corrected setting \"pg_quorum.proxy_for\" needs a restart.";
	if (setting != NULL && setting->reset_source != PGC_S_DEFAULT)
		return NULL;
	if (entry != NULL)
		return why_default(*entry);
	if (!complete)
		return start->cause;

	/* a misspelt name is gone: any of the entries may be its correction */
	foreach(lc, entries)
	{
		if (setting == NULL && why == NULL)
			why = why_default(*(Entry *) lfirst(lc));
	}
	return why;
}

/* Why a reload does not load this entry; NULL if it does, or need not */
static const char *
why_not_reloaded(Entry entry)
{
	struct config_generic *setting = find_setting(entry.name);
	const char *cause;

	if (setting == NULL)
		return cause_of(&entry);
	if (setting->reset_source > PGC_S_FILE || cause_of(&entry) == NULL)
		return NULL;
	(void) respell(&entry);
	cause = cause_of(&entry);
	if (cause == NULL && is_in_force(&entry))
		return NULL;
	if (cause == NULL)
		cause = psprintf("A reload takes the setting \"%s\" only with PostgreSQL's units: write \"%s\".",
						 entry.name, entry.value);
	return psprintf("%s  Its former value stays in force.", cause);
}

/* Keep the first text.  It is shown in databases of any encoding. */
static void
keep_first(char *kept, const char *text)
{
	char	   *c;

	if (kept[0] != '\0')
		return;
	strlcpy(kept, text, TEXT_BYTES);
	for (c = kept; *c != '\0'; c++)
	{
		if (*c < ' ' || *c > '~')
			*c = '?';
	}
}

static void
note_problem(const char *text, bool report)
{
	keep_first(problem, text);
	if (report)
		ereport(WARNING,
				(errcode(ERRCODE_CONFIG_FILE_ERROR),
				 errmsg("the configuration of pg_quorum has an error"),
				 errdetail("%s", text)));
}

static void
note_obstacle(const char *name, const char *why, bool report)
{
	bool		stops_member = !settings_is_of_gateway(name);
	char	   *text = psprintf("%s  %s", why, stops_member ?
								"So this instance takes no part." :
								"So the gateway serves no client.");

	if (stops_member)
		keep_first(member_obstacle, text);
	keep_first(gateway_obstacle, text);
	note_problem(text, report);
}

void
settings_audit(bool report)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum settings",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	List	   *entries;
	bool		complete = read_files(&entries);
	ListCell   *lc;

	member_obstacle[0] = gateway_obstacle[0] = problem[0] = '\0';
	foreach(lc, refused)
	{
		const Entry *start = lfirst(lc);
		const char *why = why_obstacle(start, entries, complete);

		if (why == NULL)
			refused = foreach_delete_current(refused, lc);
		else
			note_obstacle(start->name, why, report);
	}
	foreach(lc, entries)
	{
		Entry	   *entry = lfirst(lc);
		const char *why = find_entry(refused, entry->name) != NULL ? NULL :
			why_not_reloaded(*entry);

		if (why != NULL)
			note_problem(why, report);
	}
	if (settings_conflict() != NULL)
		note_problem(settings_conflict(), report);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(context);
}

const char *
settings_member_obstacle(void)
{
	return member_obstacle;
}

const char *
settings_gateway_obstacle(void)
{
	return gateway_obstacle;
}

const char *
settings_problem(void)
{
	return problem;
}

void
settings_require_right(void)
{
	static bool right = false;

	if (likely(refused == NIL || right))
		return;
	settings_audit(false);
	if (member_obstacle[0] != '\0')
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("misconfigured"),
				 errmsg("the configuration of pg_quorum has an error"),
				 errdetail("%s", member_obstacle)));
	right = true;
}

bool
settings_reserve_is_set(void)
{
	static const struct config_generic *setting = NULL;

	if (setting == NULL)
		setting = find_setting("pg_quorum.disk_reserve");
	return setting->source != PGC_S_DEFAULT;
}
