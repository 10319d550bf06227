/*-------------------------------------------------------------------------
 *
 * quantity.c
 *	  Durations and sizes as the users of etcd write them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/quantity.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "utils/guc.h"

#include "settings/quantity.h"
#include "util/trim.h"

#define DIGITS		"0123456789"

typedef struct Unit
{
	const char *name;
	double		factor;
} Unit;

/* In ms.  A name comes before those that it begins with. */
static const Unit time_units[] = {
	{"ns", 1e-6}, {"us", 1e-3}, {"ms", 1}, {"s", 1000}, {"min", 60 * 1000},
	{"m", 60 * 1000}, {"h", 3600 * 1000}, {"d", 24 * 3600 * 1000}
};

/*
 * Read a decimal number and the blanks around it, and advance *text.  strtod()
 * would also take signs, exponents and "inf".
 */
static bool
take_number(const char **text, double *number)
{
	const char *start = *text + strspn(*text, BLANKS);
	size_t		len = strspn(start, DIGITS);
	char	   *end;

	if (start[len] == '.')
		len += 1 + strspn(start + len + 1, DIGITS);
	*number = strtod(start, &end);
	*text = end + strspn(end, BLANKS);
	return len > 0 && end == start + len;
}

static const Unit *
find_time_unit(const char *text)
{
	size_t		i;

	for (i = 0; i < lengthof(time_units); i++)
	{
		if (strncmp(text, time_units[i].name, strlen(time_units[i].name)) == 0)
			return &time_units[i];
	}
	return NULL;
}

bool
quantity_parse_duration(const char *text, double *ms)
{
	*ms = 0;
	do
	{
		const Unit *unit;
		double		number;

		if (!take_number(&text, &number))
			return false;
		unit = find_time_unit(text);
		if (unit == NULL)
			return false;
		*ms += number * unit->factor;
		text += strlen(unit->name);
		text += strspn(text, BLANKS);
	} while (*text != '\0');
	return true;
}

static char *
respell_duration(const char *text)
{
	double		ms;

	if (!quantity_parse_duration(text, &ms))
		return NULL;
	if (fmod(ms, 60 * 1000) == 0)
		return psprintf("%.0fmin", ms / (60 * 1000));
	if (fmod(ms, 1000) == 0)
		return psprintf("%.0fs", ms / 1000);
	return psprintf("%.15gms", ms);
}

/*
 * "8Gi", "8GiB" and "8gb" are all PostgreSQL's 8GB.  "8G" is not: Kubernetes
 * means a power of ten by it, and most other programs a power of two.
 */
static char *
respell_size(const char *text)
{
	static const char *const units[] = {"kB", "MB", "GB", "TB"};
	static const char *const endings[] = {"b", "i", "ib"};
	double		number;
	size_t		i;
	size_t		j;

	if (!take_number(&text, &number))
		return NULL;
	text = trimmed(text, strlen(text));
	for (i = 0; i < lengthof(units); i++)
	{
		for (j = 0; j < lengthof(endings); j++)
		{
			if (pg_strncasecmp(text, units[i], 1) == 0 &&
				pg_strcasecmp(text + 1, endings[j]) == 0)
				return psprintf("%.15g%s", number, units[i]);
		}
	}
	return NULL;
}

char *
quantity_respell(const char *setting, const char *text)
{
	int			flags = GetConfigOptionFlags(setting, true);
	double		unused;

	if (parse_real(text, &unused, flags, NULL))
		return NULL;
	if (flags & GUC_UNIT_TIME)
		return respell_duration(text);
	if (flags & GUC_UNIT_MEMORY)
		return respell_size(text);
	return NULL;
}
