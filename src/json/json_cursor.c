/*-------------------------------------------------------------------------
 *
 * json_cursor.c
 *	  Read JSON text or jsonb value by value, without building a tree.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/json_cursor.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/jsonfuncs.h"

#include "json/json_cursor.h"

JsonLexContext *
json_lexer_of(const char *text, size_t len)
{
#if PG_VERSION_NUM >= 170000
	return makeJsonLexContextCstringLen(NULL, text, len, GetDatabaseEncoding(),
										true);
#else
	return makeJsonLexContextCstringLen(unconstify(char *, text), (int) len,
										GetDatabaseEncoding(), true);
#endif
}

static void
free_lexer(JsonLexContext *lexer)
{
	pfree(lexer->strval->data);
	pfree(lexer->strval);
	pfree(lexer);
}

JsonCursor
json_cursor_of_text(const char *text, size_t len)
{
	JsonLexContext *checker = json_lexer_of(text, len);
	JsonSemAction no_actions = {0};
	JsonCursor	cursor = {0};

	/* after this, next_in_text() need not know the grammar */
	pg_parse_json_or_ereport(checker, &no_actions);
	free_lexer(checker);

	cursor.lexer = json_lexer_of(text, len);
	return cursor;
}

JsonCursor
json_cursor_of_jsonb(Jsonb *json)
{
	return (JsonCursor) {.iterator = JsonbIteratorInit(&json->root)};
}

void
json_cursor_close(JsonCursor *cursor)
{
	if (cursor->lexer != NULL)
		free_lexer(cursor->lexer);
	if (cursor->number != NULL)
		pfree(cursor->number);
}

static Numeric
read_number(JsonCursor *cursor)
{
	const JsonLexContext *lexer = cursor->lexer;
	char	   *token = pnstrdup(lexer->token_start,
								 lexer->token_terminator - lexer->token_start);
	Datum		number = DirectFunctionCall3(numeric_in, CStringGetDatum(token),
											 ObjectIdGetDatum(InvalidOid),
											 Int32GetDatum(-1));

	pfree(token);
	if (cursor->number != NULL)
		pfree(cursor->number);
	cursor->number = DatumGetNumeric(number);
	return cursor->number;
}

static bool
next_in_text(JsonCursor *cursor, JsonbValue *value)
{
	JsonLexContext *lexer = cursor->lexer;

	do
	{
		if (json_lex(lexer) != JSON_SUCCESS)
			elog(ERROR, "invalid token in JSON that has been checked");
	} while (lexer->token_type == JSON_TOKEN_COMMA ||
			 lexer->token_type == JSON_TOKEN_COLON);

	switch (lexer->token_type)
	{
		case JSON_TOKEN_OBJECT_START:
			value->type = jbvObject;
			return true;
		case JSON_TOKEN_ARRAY_START:
			value->type = jbvArray;
			return true;
		case JSON_TOKEN_STRING:
			value->type = jbvString;
			value->val.string.val = lexer->strval->data;
			value->val.string.len = lexer->strval->len;
			return true;
		case JSON_TOKEN_NUMBER:
			value->type = jbvNumeric;
			value->val.numeric = read_number(cursor);
			return true;
		case JSON_TOKEN_TRUE:
		case JSON_TOKEN_FALSE:
			value->type = jbvBool;
			value->val.boolean = lexer->token_type == JSON_TOKEN_TRUE;
			return true;
		case JSON_TOKEN_NULL:
			value->type = jbvNull;
			return true;
		default:
			return false;
	}
}

bool
json_cursor_next(JsonCursor *cursor, JsonbValue *value)
{
	JsonbIteratorToken token;

	CHECK_FOR_INTERRUPTS();
	if (cursor->lexer != NULL)
		return next_in_text(cursor, value);
	token = JsonbIteratorNext(&cursor->iterator, value, false);
	return token != WJB_END_OBJECT && token != WJB_END_ARRAY &&
		token != WJB_DONE;
}

static bool
is_container(const JsonbValue *value)
{
	return value->type == jbvObject || value->type == jbvArray;
}

void
json_cursor_skip(JsonCursor *cursor, const JsonbValue *value)
{
	int			depth = is_container(value) ? 1 : 0;

	while (depth > 0)
	{
		JsonbValue	inner;

		if (!json_cursor_next(cursor, &inner))
			depth--;
		else if (is_container(&inner))
			depth++;
	}
}
