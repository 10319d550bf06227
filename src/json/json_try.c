/*-------------------------------------------------------------------------
 *
 * json_try.c
 *	  Convert arbitrary bytes to jsonb without raising errors.
 *
 * A view over data of any kind must not fail because one value looks like JSON
 * and is not.  In PostgreSQL 15, input functions cannot report an error
 * without raising it, and catching errors would need a subtransaction for each
 * value.  Therefore everything that could make jsonb_in() fail is checked
 * before it is called.  PostgreSQL's JSON parser checks syntax and escapes,
 * and returns an error code.  The nesting depth, since that parser is
 * recursive, and the range of numbers are checked here.  So are escapes of
 * characters that the database encoding lacks.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/json_try.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <ctype.h>

#include "common/jsonapi.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"

#include "json_cursor.h"
#include "pbjson.h"
#include "util/recode.h"
#include "util/compat.h"

/*
 * Deepest nesting accepted.  jsonb_in() fails at a depth that depends on
 * max_stack_depth.  This limit is below that depth for the usual settings.
 */
#define MAX_NESTING		500

/* Most digits of a numeric before and after the decimal point */
#define NUMERIC_MAX_INTEGRAL	131072
#define NUMERIC_MAX_FRACTIONAL	16383

/*
 * Is the text nested too deeply?  This counts the brackets outside strings,
 * whether or not they match.  The parser stops at the first one that does not
 * match, so it never recurses deeper than the depth counted here.
 */
static bool
nested_too_deep(const char *text, size_t len)
{
	int			depth = 0;
	bool		quoted = false;
	size_t		i;

	for (i = 0; i < len; i++)
	{
		char		c = text[i];

		if (quoted)
		{
			if (c == '\\')
				i++;
			else if (c == '"')
				quoted = false;
		}
		else if (c == '"')
			quoted = true;
		else if (c == '[' || c == '{')
		{
			if (++depth > MAX_NESTING)
				return true;
		}
		else if (c == ']' || c == '}')
			depth--;
	}
	return false;
}

/* The number in a \uXXXX at the start of a string; 0 if there is none */
static pg_wchar
escaped_code(const char *text)
{
	char		digits[5] = {0};
	int			i;

	if (text[0] != '\\' || text[1] != 'u')
		return 0;
	for (i = 0; i < 4; i++)
	{
		digits[i] = text[2 + i];
		if (!isxdigit((unsigned char) digits[i]))
			return 0;
	}
	return (pg_wchar) strtoul(digits, NULL, 16);
}

/* Does the database encoding, which is not UTF8, have this character? */
static bool
encoding_has(pg_wchar code)
{
	unsigned char utf8[MAX_MULTIBYTE_CHAR_LEN];
	char	   *converted;

	unicode_to_utf8(code, utf8);
	converted = recode(utf8, pg_utf_mblen(utf8), PG_UTF8,
					   GetDatabaseEncoding());
	if (converted == NULL)
		return false;
	pfree(converted);
	return true;
}

/*
 * Would the parser raise an error for the escape of a character that the
 * database encoding lacks?  Since PostgreSQL 16 it returns an error code.
 */
static bool
escape_raises_error(const char *text)
{
	if (PG_VERSION_NUM >= 160000 || GetDatabaseEncoding() == PG_UTF8)
		return false;
	while ((text = strchr(text, '\\')) != NULL && text[1] != '\0')
	{
		pg_wchar	code = escaped_code(text);

		if (is_utf16_surrogate_first(code) &&
			is_utf16_surrogate_second(escaped_code(text + 6)))
		{
			text += 6;
			code = surrogate_pair_to_codepoint(code, escaped_code(text));
		}
		if (code > 0x7f && !encoding_has(code))
			return true;
		text += 2;
	}
	return false;
}

/* Is this JSON number in the range of numeric? */
static bool
number_fits(const char *token)
{
	int64		integral = 0;
	int64		fractional = 0;
	int64		exponent = 0;
	bool		negative = false;

	if (*token == '-')
		token++;
	for (; *token >= '0' && *token <= '9'; token++)
		integral++;
	if (*token == '.')
	{
		for (token++; *token >= '0' && *token <= '9'; token++)
			fractional++;
	}
	if (*token == 'e' || *token == 'E')
	{
		token++;
		if (*token == '+' || *token == '-')
			negative = *token++ == '-';
		for (; *token >= '0' && *token <= '9'; token++)
		{
			exponent = exponent * 10 + (*token - '0');
			if (exponent > NUMERIC_MAX_INTEGRAL)
				return false;
		}
	}
	if (negative)
		exponent = -exponent;
	return integral + exponent <= NUMERIC_MAX_INTEGRAL &&
		fractional - exponent <= NUMERIC_MAX_FRACTIONAL;
}

/* Callback of the JSON parser for each scalar */
static PgqJsonAction
check_scalar(void *state, char *token, JsonTokenType type)
{
	bool	   *fits = state;

	if (type == JSON_TOKEN_NUMBER && !number_fits(token))
		*fits = false;
	PGQ_JSON_ACTION_DONE;
}

/*
 * json_try_parse() -- see pbjson.h.
 */
Jsonb *
json_try_parse(const char *text, size_t len)
{
	bool		fits = true;
	JsonSemAction actions = {0};
	JsonLexContext *lex;
	char	   *copy;
	Jsonb	   *json;

	if (len == 0 || !pbjson_is_text(text, len) || nested_too_deep(text, len))
		return NULL;

	copy = pnstrdup(text, len);
	actions.semstate = &fits;
	actions.scalar = check_scalar;
	lex = json_lexer_of(copy, len);
	if (escape_raises_error(copy) ||
		pg_parse_json(lex, &actions) != JSON_SUCCESS || !fits)
	{
		pfree(copy);
		return NULL;
	}
	json = DatumGetJsonbP(DirectFunctionCall1(jsonb_in, CStringGetDatum(copy)));
	pfree(copy);
	return json;
}
