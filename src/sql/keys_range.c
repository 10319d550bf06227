/*-------------------------------------------------------------------------
 *
 * keys_range.c
 *	  From the conditions of a scan of quorum.keys to a range of keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys_range.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "lib/qunique.h"
#include "mb/pg_wchar.h"
#include "utils/lsyscache.h"

#include "recode.h"
#include "sql/keys_scan.h"

#include "compat.h"

/* Compare two ProtobufCBinaryData as the store does, for qsort() */
int
keys_compare(const void *a, const void *b)
{
	const ProtobufCBinaryData *x = a;
	const ProtobufCBinaryData *y = b;
	int			cmp = memcmp(x->data, y->data, Min(x->len, y->len));

	return cmp != 0 ? cmp : x->len < y->len ? -1 : x->len > y->len ? 1 : 0;
}

static ProtobufCBinaryData
datum_bytes(Datum datum)
{
	struct varlena *value = PG_DETOAST_DATUM_PACKED(datum);
	ProtobufCBinaryData bytes;

	bytes.data = (uint8_t *) VARDATA_ANY(value);
	bytes.len = VARSIZE_ANY_EXHDR(value);
	return bytes;
}

/*
 * The store accepts bounds that are one byte longer than the longest key.  No
 * comparison with a key gets further than that.
 */
static ProtobufCBinaryData
cut_bound(ProtobufCBinaryData bound)
{
	bound.len = Min(bound.len, STORE_MAX_KEY_BYTES + 1);
	return bound;
}

/* The smallest key after this one */
ProtobufCBinaryData
keys_after(ProtobufCBinaryData key)
{
	ProtobufCBinaryData after;

	after.len = key.len + 1;
	after.data = palloc0(after.len);
	memcpy(after.data, key.data, key.len);
	return after;
}

static void
raise_start(KeysScan *scan, ProtobufCBinaryData key)
{
	if (keys_compare(&key, &scan->request.key) > 0)
		scan->request.key = cut_bound(key);
}

/* The end is exclusive; the range has no end as long as it is empty */
static void
lower_end(KeysScan *scan, ProtobufCBinaryData key)
{
	if (scan->request.range_end.len == 0 ||
		keys_compare(&key, &scan->request.range_end) < 0)
		scan->request.range_end = cut_bound(key);
}

static void
set_prefix(KeysScan *scan, ProtobufCBinaryData prefix)
{
	ProtobufCBinaryData end;
	uint32		len;

	if (prefix.len == 0)
		return;
	raise_start(scan, prefix);
	end.data = (uint8_t *) store_prefix_end((const char *) prefix.data,
											prefix.len, &len);
	end.len = len;
	/* no end: the prefix consists of bytes 0xff */
	if (end.len > 1 || end.data[0] != 0)
		lower_end(scan, end);
}

/*
 * Append to prefix what a LIKE pattern begins with, without its escapes.
 * Returns the position of the rest of the pattern.
 */
size_t
keys_pattern_prefix(const char *pattern, size_t len, StringInfo prefix)
{
	size_t		i;

	for (i = 0; i < len && pattern[i] != '%' && pattern[i] != '_'; i++)
	{
		if (pattern[i] == '\\' && ++i == len)
			break;
		appendStringInfoChar(prefix, pattern[i]);
	}
	return i;
}

static ProtobufCBinaryData
pattern_prefix(ProtobufCBinaryData pattern)
{
	StringInfoData prefix;

	initStringInfo(&prefix);
	(void) keys_pattern_prefix((char *) pattern.data, pattern.len, &prefix);
	pattern.data = (uint8_t *) prefix.data;
	pattern.len = prefix.len;
	return pattern;
}

/*
 * Convert an operand to the member's encoding; false if no key can match.  A
 * bound keeps its ASCII characters up to the first other one, and then includes
 * all keys that go on with such a character.
 */
static bool
convert_operand(KeysScan *scan, KeysCondition condition,
				ProtobufCBinaryData *value)
{
	size_t		ascii = recode_ascii_length(value->data, value->len);
	bool		is_end = condition == KEYS_LESS || condition == KEYS_LESS_EQUAL;

	if (ascii == value->len)
		return true;
	if (!is_end && condition != KEYS_GREATER && condition != KEYS_GREATER_EQUAL)
		return keys_convert(value, GetDatabaseEncoding(),
							scan->member_encoding);

	value->len = ascii + (is_end ? STORE_MAX_KEY_BYTES + 1 : 1);
	value->data = memcpy(palloc(value->len), value->data, ascii);
	memset(value->data + ascii, is_end ? 0xff : 0x7f, value->len - ascii);
	scan->widened = true;
	return true;
}

/*
 * keys_of_array() -- see keys_scan.h.
 */
int
keys_of_array(KeysScan *scan, ArrayType *array, ProtobufCBinaryData **keys)
{
	bool		converts = scan->converts &&
		getBaseType(ARR_ELEMTYPE(array)) != BYTEAOID;
	Datum	   *elements;
	bool	   *isnull;
	int			nkeys = 0;
	int			n;
	int			i;

	deconstruct_array(array, ARR_ELEMTYPE(array), -1, false, TYPALIGN_INT,
					  &elements, &isnull, &n);
	*keys = palloc((n + 1) * sizeof(ProtobufCBinaryData));
	for (i = 0; i < n; i++)
	{
		ProtobufCBinaryData key;

		if (isnull[i])
			continue;
		key = datum_bytes(elements[i]);
		if (!converts || convert_operand(scan, KEYS_EQUAL, &key))
			(*keys)[nkeys++] = key;
	}
	qsort(*keys, nkeys, sizeof(ProtobufCBinaryData), keys_compare);
	return (int) qunique(*keys, nkeys, sizeof(ProtobufCBinaryData),
						 keys_compare);
}

/* Returns false if no key can satisfy the condition */
static bool
add_condition(KeysScan *scan, KeysCondition condition, ExprState *expression,
			  ExprContext *econtext)
{
	ProtobufCBinaryData value;
	bool		converts = scan->converts && !keys_is_bytes(expression->expr);
	bool		isnull;
	Datum		datum = ExecEvalExpr(expression, econtext, &isnull);

	if (isnull)
		return false;
	if (condition == KEYS_ANY)
	{
		if (scan->keys == NULL)
			scan->nkeys = keys_of_array(scan, DatumGetArrayTypeP(datum),
										&scan->keys);
		return true;
	}
	value = datum_bytes(datum);
	if (condition == KEYS_LIKE)
		value = pattern_prefix(value);
	if (converts && !convert_operand(scan, condition, &value))
		return false;
	switch (condition)
	{
		case KEYS_LESS:
			/* an empty end would mean that there is none */
			if (value.len == 0)
				return false;
			lower_end(scan, value);
			break;
		case KEYS_LESS_EQUAL:
			lower_end(scan, keys_after(value));
			break;
		case KEYS_EQUAL:
			raise_start(scan, value);
			lower_end(scan, keys_after(value));
			break;
		case KEYS_GREATER_EQUAL:
			raise_start(scan, value);
			break;
		case KEYS_GREATER:
			raise_start(scan, keys_after(value));
			break;
		case KEYS_STARTS_WITH:
		case KEYS_LIKE:
			set_prefix(scan, value);
			break;
		case KEYS_ANY:
			break;
	}
	return true;
}

/*
 * Set the range, or the list of keys.  A range of a single key becomes a list,
 * since that is faster to read.
 */
void
keys_set_range(ForeignScanState *node, KeysScan *scan)
{
	static uint8_t first[] = {0};
	Etcdserverpb__RangeRequest *request = &scan->request;
	ProtobufCBinaryData key;
	ListCell   *condition;
	ListCell   *value;

	etcdserverpb__range_request__init(request);
	request->keys_only = scan->keys_only;
	scan->widened = false;
	scan->keys = NULL;
	scan->nkeys = scan->next_key = 0;
	forboth(condition, scan->conditions, value, scan->values)
	{
		if (!add_condition(scan, lfirst_int(condition), lfirst(value),
						   node->ss.ps.ps_ExprContext))
		{
			scan->finished = true;
			return;
		}
	}
	if (scan->keys != NULL)
		return;

	/* in etcd's request, these mean the first key, and all keys to the last */
	if (request->key.len == 0)
	{
		request->key.data = first;
		request->key.len = 1;
	}
	if (request->range_end.len == 0)
	{
		request->range_end.data = first;
		request->range_end.len = 1;
		return;
	}
	if (keys_compare(&request->key, &request->range_end) >= 0)
	{
		scan->finished = true;
		return;
	}
	key = request->key;
	if (request->range_end.len == key.len + 1 &&
		request->range_end.data[key.len] == 0 &&
		memcmp(request->range_end.data, key.data, key.len) == 0)
	{
		scan->keys = palloc(sizeof(ProtobufCBinaryData));
		scan->keys[0] = key;
		scan->nkeys = 1;
	}
}
