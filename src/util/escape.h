/*-------------------------------------------------------------------------
 *
 * escape.h
 *	  Spells any bytes as printable ASCII, to stand between double quotes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/escape.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_ESCAPE_H
#define PGQ_ESCAPE_H

#define ESCAPED_SIZE(len)	(4 * (len) + 1)

/* "to" has room for ESCAPED_SIZE(len) bytes.  Returns it. */
static inline char *
escape_bytes(char *to, const char *bytes, size_t len)
{
	char	   *end = to;

	for (size_t i = 0; i < len; i++)
	{
		unsigned char c = (unsigned char) bytes[i];

		if (c >= ' ' && c <= '~' && c != '"' && c != '\\')
			*end++ = (char) c;
		else
			end += sprintf(end, "\\x%02x", c);
	}
	*end = '\0';
	return to;
}

#endif							/* PGQ_ESCAPE_H */
