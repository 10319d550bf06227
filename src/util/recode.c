/*-------------------------------------------------------------------------
 *
 * recode.c
 *	  Conversion between encodings that raises no errors.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/recode.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "mb/pg_wchar.h"

#include "recode.h"

size_t
recode_ascii_length(const void *data, size_t len)
{
	const char *bytes = data;
	size_t		i = 0;

	while (i < len && bytes[i] != '\0' && !IS_HIGHBIT_SET(bytes[i]))
		i++;
	return i;
}

char *
recode(const void *data, size_t len, int from, int to)
{
	size_t		size = len * MAX_CONVERSION_GROWTH + 1;
	char	   *converted;
	Oid			conversion;

	if (recode_ascii_length(data, len) == len)
		return pnstrdup(data, len);
	if (!IsTransactionState())
		return NULL;
	conversion = FindDefaultConversionProc(from, to);
	if (!OidIsValid(conversion))
		return NULL;
	converted = palloc(size);
	if (pg_do_encoding_conversion_buf(conversion, from, to,
									  (unsigned char *) data, (int) len,
									  (unsigned char *) converted, (int) size,
									  true) == (int) len)
		return converted;
	pfree(converted);
	return NULL;
}
