/*-------------------------------------------------------------------------
 *
 * keys_range.c
 *	  From the conditions of a scan of quorum.keys to a range of keys.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_range.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "lib/qunique.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "util/bytes.h"
#include "util/recode.h"
#include "util/secret_hash.h"
#include "settings/prefix.h"
#include "sql/keys/keys_scan.h"
#include "store/auth/permission.h"

#include "util/compat.h"

/* Compare two ProtobufCBinaryData as the store does, for qsort() */
int
keys_compare(const void *a, const void *b)
{
	return bytes_order(*(const ProtobufCBinaryData *) a,
					   *(const ProtobufCBinaryData *) b);
}

static uint32
hash_key(const void *key, Size size)
{
	const ProtobufCBinaryData *bytes = key;

	return secret_hash(bytes->data, bytes->len);
}

static int
match_key(const void *a, const void *b, Size size)
{
	return keys_compare(a, b);
}

HTAB *
keys_create_hash(const char *name, Size entry_size, MemoryContext context)
{
	HASHCTL		control = {
		.keysize = sizeof(ProtobufCBinaryData),
		.entrysize = entry_size,
		.hash = hash_key,
		.match = match_key,
		.hcxt = context
	};

	return hash_create(name, 16, &control,
					   HASH_ELEM | HASH_FUNCTION | HASH_COMPARE | HASH_CONTEXT);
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
	return bytes_concat(key, "", 1);
}

static void
raise_start(Etcdserverpb__RangeRequest *range, ProtobufCBinaryData key)
{
	if (keys_compare(&key, &range->key) > 0)
		range->key = cut_bound(key);
}

/* The end is exclusive; the range has no end as long as it is empty */
static void
lower_end(Etcdserverpb__RangeRequest *range, ProtobufCBinaryData key)
{
	if (range->range_end.len == 0 || keys_compare(&key, &range->range_end) < 0)
		range->range_end = cut_bound(key);
}

static void
set_prefix(Etcdserverpb__RangeRequest *range, ProtobufCBinaryData prefix)
{
	ProtobufCBinaryData end;
	uint32		len;

	if (prefix.len == 0)
		return;
	raise_start(range, prefix);
	end.data = (uint8_t *) store_prefix_end((const char *) prefix.data,
											prefix.len, &len);
	end.len = len;
	/* no end: the prefix consists of bytes 0xff */
	if (end.len > 1 || end.data[0] != 0)
		lower_end(range, end);
}

/* What a LIKE pattern begins with, without its escapes */
static ProtobufCBinaryData
pattern_prefix(ProtobufCBinaryData pattern)
{
	ProtobufCBinaryData prefix = {0, palloc(pattern.len + 1)};
	const uint8_t *p = pattern.data;
	const uint8_t *end = p + pattern.len;

	for (; p < end && *p != '%' && *p != '_'; p++)
	{
		if (*p == '\\' && ++p == end)
			break;
		prefix.data[prefix.len++] = *p;
	}
	return prefix;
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
		key = bytes_of_datum(elements[i]);
		if (!converts || convert_operand(scan, KEYS_EQUAL, &key))
			(*keys)[nkeys++] = key;
	}
	qsort(*keys, nkeys, sizeof(ProtobufCBinaryData), keys_compare);
	return (int) qunique(*keys, nkeys, sizeof(ProtobufCBinaryData),
						 keys_compare);
}

/* The part of an operand that limits the range */
static ProtobufCBinaryData
operand_bytes(KeysCondition condition, Datum operand)
{
	ProtobufCBinaryData value = bytes_of_datum(operand);

	if (condition == KEYS_REGEX)
	{
		bool		exact;
		const char *prefix = regexp_fixed_prefix(DatumGetTextPP(operand), false,
												 C_COLLATION_OID, &exact);

		return bytes_of_string(prefix != NULL ? prefix : "");
	}
	return condition == KEYS_LIKE ? pattern_prefix(value) : value;
}

/* Returns false if no key can satisfy the condition */
static bool
narrow(Etcdserverpb__RangeRequest *range, KeysCondition condition,
	   ProtobufCBinaryData value)
{
	switch (condition)
	{
		case KEYS_LESS:
			/* an empty end would mean that there is none */
			if (value.len == 0)
				return false;
			lower_end(range, value);
			break;
		case KEYS_LESS_EQUAL:
			lower_end(range, keys_after(value));
			break;
		case KEYS_EQUAL:
			raise_start(range, value);
			lower_end(range, keys_after(value));
			break;
		case KEYS_GREATER_EQUAL:
			raise_start(range, value);
			break;
		case KEYS_GREATER:
			raise_start(range, keys_after(value));
			break;
		case KEYS_STARTS_WITH:
		case KEYS_LIKE:
		case KEYS_REGEX:
			set_prefix(range, value);
			break;
		case KEYS_ANY:
			break;
	}
	return true;
}

/*
 * keys_narrow_range() -- see keys.h.
 */
bool
keys_narrow_range(Etcdserverpb__RangeRequest *range, KeysCondition condition,
				  Datum operand)
{
	return narrow(range, condition, operand_bytes(condition, operand));
}

/*
 * keys_complete_range() -- see keys.h.
 */
bool
keys_complete_range(Etcdserverpb__RangeRequest *range)
{
	/* in etcd's request, this means the first key, or all keys to the last */
	static const ProtobufCBinaryData zero = {1, (uint8_t *) ""};

	if (range->key.len == 0)
		range->key = zero;
	if (range->range_end.len > 0)
		return keys_compare(&range->key, &range->range_end) < 0;
	range->range_end = zero;
	return true;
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
	value = operand_bytes(condition, datum);
	if (converts && !convert_operand(scan, condition, &value))
		return false;
	return narrow(&scan->request, condition, value);
}

/*
 * Set the range, or the list of keys.  A range of a single key becomes a list,
 * since that is faster to read.
 */
void
keys_set_range(ForeignScanState *node, KeysScan *scan)
{
	Etcdserverpb__RangeRequest *request = &scan->request;
	ProtobufCBinaryData key;
	ListCell   *condition;
	ListCell   *value;

	etcdserverpb__range_request__init(request);
	request->keys_only = scan->keys_only;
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

	if (!keys_complete_range(request))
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

/* On a member: turn the range or the list into keys of the store */
void
keys_add_prefix(KeysScan *scan)
{
	Etcdserverpb__RangeRequest *request = &scan->request;

	for (int i = 0; i < scan->nkeys; i++)
		scan->keys[i] = prefix_add(scan->prefix, scan->keys[i]);
	prefix_add_to_range(scan->prefix, &request->key, &request->range_end);
	request->key = cut_bound(request->key);
	request->range_end = cut_bound(request->range_end);
}

/*
 * On a member: let the request be the next part of the whole range that the
 * role may read.  Returns false if there is none.
 */
bool
keys_next_part(KeysScan *scan)
{
	const IntervalSet *readable = &scan->permissions->allowed[STORE_READ];
	Etcdserverpb__RangeRequest *part = &scan->request;

	while (scan->next_part < readable->n)
	{
		int			i = scan->next_part++;
		const KeyInterval *interval =
			&readable->intervals[scan->descending ? readable->n - 1 - i : i];

		*part = scan->whole;
		if (bytes_same(part->range_end, bytes_of("", 1)))
			part->range_end.len = 0;
		raise_start(part, bytes_of(interval->start, interval->start_len));
		if (!interval->open)
			lower_end(part, bytes_of(interval->end, interval->end_len));
		if (keys_complete_range(part))
			return true;
	}
	return false;
}
