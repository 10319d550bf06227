/*-------------------------------------------------------------------------
 *
 * json_cursor.h
 *	  Read JSON text or jsonb value by value, without building a tree.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/json/json_cursor.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_JSON_CURSOR_H
#define PGQ_JSON_CURSOR_H

#include "common/jsonapi.h"
#include "utils/jsonb.h"

/* PostgreSQL's lexer for a text, which resolves escapes; palloc'd */
extern JsonLexContext *json_lexer_of(const char *text, size_t len);

typedef struct JsonCursor
{
	JsonLexContext *lexer;		/* for text; NULL for jsonb */
	Numeric		number;			/* the last one in the text, or NULL */
	JsonbIterator *iterator;	/* for jsonb */
} JsonCursor;

/*
 * The text must be valid in the database encoding, and need not end in a NUL
 * byte.  If it is not JSON, raises the same ERROR as a cast to jsonb.
 */
extern JsonCursor json_cursor_of_text(const char *text, size_t len);
extern JsonCursor json_cursor_of_jsonb(Jsonb *json);

/*
 * Read the next name or value, which is valid until the next call.  For an
 * array or object only the type is set.  The following calls read its contents,
 * and then one returns false.
 */
extern bool json_cursor_next(JsonCursor *cursor, JsonbValue *value);

/*
 * Move past the end of the innermost open array or object, which is the value.
 * Does nothing for a scalar.
 */
extern void json_cursor_skip(JsonCursor *cursor, const JsonbValue *value);

/* Free the memory of a cursor that has read all */
extern void json_cursor_close(JsonCursor *cursor);

#endif							/* PGQ_JSON_CURSOR_H */
