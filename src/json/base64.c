/*-------------------------------------------------------------------------
 *
 * base64.c
 *	  Base64 for the JSON forms of protobuf messages.
 *
 * PostgreSQL's own functions do not fit.  The one behind SQL's encode() breaks
 * lines, and both accept only one alphabet and only padded text.  The JSON
 * mapping of protobuf requires that readers accept both alphabets, with or
 * without padding.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/base64.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/evp.h>

#include "utils/memutils.h"

#include "base64.h"

/*
 * base64_append() -- see base64.h.
 */
void
base64_append(StringInfo buf, const void *data, size_t len)
{
	size_t		encoded = (len + 2) / 3 * 4;

	if (encoded >= MaxAllocSize)
		ereport(ERROR,
				(errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				 errmsg("value is too large for a JSON form")));
	enlargeStringInfo(buf, (int) encoded);
	buf->len += EVP_EncodeBlock((unsigned char *) buf->data + buf->len, data,
								(int) len);
}

/*
 * base64url_append() -- see base64.h.
 */
void
base64url_append(StringInfo buf, const void *data, size_t len)
{
	int			start = buf->len;
	char	   *c;

	base64_append(buf, data, len);
	while (buf->len > start && buf->data[buf->len - 1] == '=')
		buf->data[--buf->len] = '\0';
	for (c = buf->data + start; *c != '\0'; c++)
	{
		if (*c == '+')
			*c = '-';
		else if (*c == '/')
			*c = '_';
	}
}

/* The value of a digit in either alphabet, or -1 */
static int
digit_value(char c)
{
	if (c >= 'A' && c <= 'Z')
		return c - 'A';
	if (c >= 'a' && c <= 'z')
		return c - 'a' + 26;
	if (c >= '0' && c <= '9')
		return c - '0' + 52;
	if (c == '+' || c == '-')
		return 62;
	if (c == '/' || c == '_')
		return 63;
	return -1;
}

/*
 * base64_decode() -- see base64.h.
 */
int64
base64_decode(const char *text, size_t len, uint8 *dst)
{
	uint8	   *start = dst;
	uint32		bits = 0;
	int			nbits = 0;
	size_t		digits = len;
	size_t		i;

	while (digits > 0 && len - digits < 2 && text[digits - 1] == '=')
		digits--;
	/* if there is padding, it must complete the last group of four */
	if (digits < len && len % 4 != 0)
		return -1;
	if (digits % 4 == 1)
		return -1;

	for (i = 0; i < digits; i++)
	{
		int			value = digit_value(text[i]);

		if (value < 0)
			return -1;
		bits = bits << 6 | value;
		nbits += 6;
		if (nbits >= 8)
		{
			nbits -= 8;
			*dst++ = (uint8) (bits >> nbits);
			bits &= (1u << nbits) - 1;
		}
	}
	return dst - start;
}

/*
 * base64url_is_canonical() -- see base64.h.
 */
bool
base64url_is_canonical(const char *text, size_t len)
{
	size_t		i;
	int			last = 0;

	for (i = 0; i < len; i++)
	{
		last = digit_value(text[i]);
		if (last < 0 || text[i] == '+' || text[i] == '/')
			return false;
	}
	/* the last digit has two or four bits that stand for nothing */
	switch (len % 4)
	{
		case 0:
			return true;
		case 2:
			return (last & 15) == 0;
		case 3:
			return (last & 3) == 0;
		default:
			return false;
	}
}
