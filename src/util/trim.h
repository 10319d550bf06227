/*-------------------------------------------------------------------------
 *
 * trim.h
 *	  The blanks around the parts of a setting.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/trim.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_TRIM_H
#define PGQ_SETTINGS_TRIM_H

#define BLANKS		" \t\r\n\f\v"

/* A copy of len bytes of a string without the blanks around them, palloc'd */
static inline char *
trimmed(const char *text, size_t len)
{
	for (; len > 0 && strchr(BLANKS, *text) != NULL; len--)
		text++;
	while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL)
		len--;
	return pnstrdup(text, len);
}

#endif							/* PGQ_SETTINGS_TRIM_H */
