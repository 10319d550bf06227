/*-------------------------------------------------------------------------
 *
 * finding.c
 *	  Making a finding.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/finding.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "health/diagnosis.h"

Finding *
finding_add(Diagnosis *d, const char *id, Severity severity,
			const char *format, ...)
{
	Finding    *finding = palloc0(sizeof(Finding));
	StringInfoData text;
	int			needed;

	initStringInfo(&text);
	do
	{
		va_list		args;

		va_start(args, format);
		needed = appendStringInfoVA(&text, format, args);
		va_end(args);
		enlargeStringInfo(&text, needed);
	} while (needed != 0);
	finding->id = id;
	finding->severity = severity;
	finding->text = text.data;
	d->findings = lappend(d->findings, finding);
	return finding;
}

void
finding_mend(const Diagnosis *d, Finding *finding, const char *sql,
			 const char *command, const char *etcd)
{
	finding->command = d->tool == TOOL_COMMAND ? command :
		d->tool == TOOL_ETCD ? etcd : sql;
}

void
finding_mend_here(const Diagnosis *d, Finding *finding, const char *sql,
				  const char *command, const char *etcd)
{
	finding_mend(d, finding, sql, command, etcd);
	if (finding->command != NULL && d->status.name[0] != '\0')
		finding->run_on = d->status.name;
}

const char *
shell_word(const char *word)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyz"
		"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:/,";
	StringInfoData quoted;

	if (word[0] != '\0' && word[strspn(word, plain)] == '\0')
		return word;
	initStringInfo(&quoted);
	appendStringInfoChar(&quoted, '\'');
	for (; *word != '\0'; word++)
	{
		if (*word == '\'')
			appendStringInfoString(&quoted, "'\\'");
		appendStringInfoChar(&quoted, *word);
	}
	appendStringInfoChar(&quoted, '\'');
	return quoted.data;
}
