/*-------------------------------------------------------------------------
 *
 * jsonb.c
 *	  jsonb for the fuzz targets.
 *
 * PostgreSQL's own parser is used, but the result is a tree instead of jsonb's
 * binary format.  Code that uses jsonb's functions and macros sees the same as
 * in a server: keys are in jsonb's order, the last one of equal keys is kept,
 * and a scalar is in an array of its own.  Strings are allocated with exactly
 * their length, since jsonb does not end strings with a NUL byte.
 *
 * The parser in the library for client programs does not check the stack
 * depth, as a server's parser does.  Therefore the callbacks, which it calls
 * at each level, check it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/fuzz/jsonb.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/jsonapi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/jsonb.h"
#include "utils/jsonfuncs.h"

#include "fuzz.h"
#include "json/json_cursor.h"
#include "util/compat.h"

/*
 * An array or object that is being read.  The values of an object are key,
 * value, key, value, ...
 */
typedef struct Level
{
	struct Level *outer;
	uint32		nvalues;
	uint32		room;
	JsonbValue *values;
} Level;

typedef struct Reader
{
	Level	   *level;
	JsonbContainer *root;
} Reader;

/* The values are stored in place of the children, at an aligned address */
static JsonbValue *
values_of(JsonbContainer *container)
{
	return (JsonbValue *) MAXALIGN(container->children);
}

static JsonbContainer *
make_container(uint32 flags, const JsonbValue *values, uint32 n)
{
	Jsonb	   *json = palloc(MAXALIGN(sizeof(Jsonb)) + n * sizeof(JsonbValue));

	json->root.header = flags | ((flags & JB_FOBJECT) != 0 ? n / 2 : n);
	if (n > 0)
		memcpy(values_of(&json->root), values, n * sizeof(JsonbValue));
	return &json->root;
}

/* ---------- reading ---------- */

static void
begin_level(Reader *reader)
{
	Level	   *level = palloc0(sizeof(Level));

	check_stack_depth();
	level->room = 4;
	level->values = palloc(level->room * sizeof(JsonbValue));
	level->outer = reader->level;
	reader->level = level;
}

static void
add_value(Reader *reader, const JsonbValue *value)
{
	Level	   *level = reader->level;

	if (level == NULL)
	{
		reader->root = value->type == jbvBinary ? value->val.binary.data :
			make_container(JB_FARRAY | JB_FSCALAR, value, 1);
		return;
	}
	if (level->nvalues == level->room)
	{
		level->room *= 2;
		level->values = repalloc(level->values,
								 level->room * sizeof(JsonbValue));
	}
	level->values[level->nvalues++] = *value;
}

/*
 * Sort by jsonb's order of keys.  Of equal keys the last one is sorted first,
 * and that one is kept.
 */
static int
compare_pairs(const void *left, const void *right)
{
	const JsonbPair *a = left;
	const JsonbPair *b = right;
	int			result = a->key.val.string.len - b->key.val.string.len;

	if (result == 0)
		result = memcmp(a->key.val.string.val, b->key.val.string.val,
						a->key.val.string.len);
	if (result == 0)
		result = a->order > b->order ? -1 : 1;
	return result;
}

static bool
same_key(const JsonbValue *a, const JsonbValue *b)
{
	return a->val.string.len == b->val.string.len &&
		memcmp(a->val.string.val, b->val.string.val, a->val.string.len) == 0;
}

static void
sort_object(Level *level)
{
	uint32		npairs = level->nvalues / 2;
	JsonbPair  *pairs = palloc(npairs * sizeof(JsonbPair));
	uint32		i;

	for (i = 0; i < npairs; i++)
		pairs[i] = (JsonbPair) {level->values[2 * i], level->values[2 * i + 1],
			i};
	qsort(pairs, npairs, sizeof(JsonbPair), compare_pairs);
	level->nvalues = 0;
	for (i = 0; i < npairs; i++)
	{
		if (i > 0 && same_key(&pairs[i].key, &pairs[i - 1].key))
			continue;
		level->values[level->nvalues++] = pairs[i].key;
		level->values[level->nvalues++] = pairs[i].value;
	}
	pfree(pairs);
}

static void
end_level(Reader *reader, uint32 flags)
{
	Level	   *level = reader->level;
	JsonbValue	value = {.type = jbvBinary};

	if (flags == JB_FOBJECT)
		sort_object(level);
	value.val.binary.data = make_container(flags, level->values,
										   level->nvalues);
	reader->level = level->outer;
	pfree(level->values);
	pfree(level);
	add_value(reader, &value);
}

static void
add_string(Reader *reader, const char *text)
{
	JsonbValue	value = {.type = jbvString};

	value.val.string.len = (int) strlen(text);
	value.val.string.val = palloc(value.val.string.len);
	memcpy(value.val.string.val, text, value.val.string.len);
	add_value(reader, &value);
}

static PgqJsonAction
on_level_start(void *state)
{
	begin_level(state);
	PGQ_JSON_ACTION_DONE;
}

static PgqJsonAction
on_object_end(void *state)
{
	end_level(state, JB_FOBJECT);
	PGQ_JSON_ACTION_DONE;
}

static PgqJsonAction
on_array_end(void *state)
{
	end_level(state, JB_FARRAY);
	PGQ_JSON_ACTION_DONE;
}

static PgqJsonAction
on_field(void *state, char *name, bool isnull)
{
	add_string(state, name);
	pfree(name);
	PGQ_JSON_ACTION_DONE;
}

static PgqJsonAction
on_scalar(void *state, char *token, JsonTokenType type)
{
	JsonbValue	value = {.type = jbvNull};

	switch (type)
	{
		case JSON_TOKEN_STRING:
			add_string(state, token);
			pfree(token);
			PGQ_JSON_ACTION_DONE;
		case JSON_TOKEN_NUMBER:
			value.type = jbvNumeric;
			value.val.numeric = fuzz_numeric(token);
			break;
		case JSON_TOKEN_TRUE:
		case JSON_TOKEN_FALSE:
			value.type = jbvBool;
			value.val.boolean = type == JSON_TOKEN_TRUE;
			break;
		default:
			break;
	}
	add_value(state, &value);
	pfree(token);
	PGQ_JSON_ACTION_DONE;
}

static void
parse(JsonLexContext *lex, JsonSemAction *actions)
{
	JsonParseErrorType result = pg_parse_json(lex, actions);

	if (result == JSON_UNICODE_CODE_POINT_ZERO)
		ereport(ERROR,
				(errcode(ERRCODE_UNTRANSLATABLE_CHARACTER),
				 errmsg("unsupported Unicode escape sequence")));
	if (result != JSON_SUCCESS)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_TEXT_REPRESENTATION),
				 errmsg("invalid input syntax for type json"),
				 errdetail("Code %d of the parser.", (int) result)));
}

static PgqJsonAction
on_checked_level(void *state)
{
	check_stack_depth();
	PGQ_JSON_ACTION_DONE;
}

/* Only to check a text: the caller's actions are not run */
#if PG_VERSION_NUM >= 180000
bool
pg_parse_json_or_errsave(JsonLexContext *lex, const JsonSemAction *sem,
						 struct Node *escontext)
#elif PG_VERSION_NUM >= 160000
bool
pg_parse_json_or_errsave(JsonLexContext *lex, JsonSemAction *sem,
						 struct Node *escontext)
#else
void
pg_parse_json_or_ereport(JsonLexContext *lex, JsonSemAction *sem)
#endif
{
	JsonSemAction actions = {0};

	actions.object_start = actions.array_start = on_checked_level;
	parse(lex, &actions);
#if PG_VERSION_NUM >= 160000
	return true;
#endif
}

Datum
jsonb_in(PG_FUNCTION_ARGS)
{
	char	   *text = PG_GETARG_CSTRING(0);
	Reader		reader = {NULL, NULL};
	JsonSemAction actions = {0};

	actions.semstate = &reader;
	actions.object_start = actions.array_start = on_level_start;
	actions.object_end = on_object_end;
	actions.array_end = on_array_end;
	actions.object_field_start = on_field;
	actions.scalar = on_scalar;
	parse(json_lexer_of(text, strlen(text)), &actions);
	PG_RETURN_POINTER((char *) reader.root - offsetof(Jsonb, root));
}

struct varlena *
pg_detoast_datum(struct varlena *datum)
{
	return datum;
}

/* ---------- looking ---------- */

JsonbIterator *
JsonbIteratorInit(JsonbContainer *container)
{
	JsonbIterator *it = palloc0(sizeof(JsonbIterator));

	it->container = container;
	it->nElems = JsonContainerSize(container);
	it->state = JsonContainerIsObject(container) ? JBI_OBJECT_START :
		JBI_ARRAY_START;
	return it;
}

/* Always descends into nested values */
JsonbIteratorToken
JsonbIteratorNext(JsonbIterator **it_p, JsonbValue *value, bool skip_nested)
{
	JsonbIterator *it = *it_p;
	bool		object;

	if (it == NULL)
		return WJB_DONE;
	if (skip_nested)
		abort();
	object = JsonContainerIsObject(it->container);
	if (it->state == JBI_OBJECT_START || it->state == JBI_ARRAY_START)
	{
		it->state = object ? JBI_OBJECT_KEY : JBI_ARRAY_ELEM;
		value->type = object ? jbvObject : jbvArray;
		return object ? WJB_BEGIN_OBJECT : WJB_BEGIN_ARRAY;
	}
	if ((uint32) it->curIndex == (object ? 2 * it->nElems : it->nElems))
	{
		*it_p = it->parent;
		pfree(it);
		return object ? WJB_END_OBJECT : WJB_END_ARRAY;
	}
	*value = values_of(it->container)[it->curIndex++];
	if (value->type == jbvBinary)
	{
		*it_p = JsonbIteratorInit(value->val.binary.data);
		(*it_p)->parent = it;
		return JsonbIteratorNext(it_p, value, false);
	}
	if (!object)
		return WJB_ELEM;
	return it->curIndex % 2 == 1 ? WJB_KEY : WJB_VALUE;
}
