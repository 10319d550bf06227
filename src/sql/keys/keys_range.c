/*-------------------------------------------------------------------------
 *
 * keys_range.c
 *	  From the conditions of a scan of quorum.keys to ranges of keys.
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
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "util/bytes.h"
#include "util/recode.h"
#include "util/secret_hash.h"
#include "settings/prefix.h"
#include "proxy/proxy.h"
#include "sql/keys/keys_scan.h"
#include "sql/mixed_encodings.h"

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
raise_start(KeysRange *range, ProtobufCBinaryData key)
{
	if (keys_compare(&key, &range->start) > 0)
		range->start = cut_bound(key);
}

/* The end is exclusive; the range has no end as long as it is empty */
static void
lower_end(KeysRange *range, ProtobufCBinaryData key)
{
	if (range->end.len == 0 || keys_compare(&key, &range->end) < 0)
		range->end = cut_bound(key);
}

static void
set_prefix(KeysRange *range, ProtobufCBinaryData prefix)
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
convert_operand(const KeysScan *scan, KeysCondition condition,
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
 * A proxy sends its text as bytes.  But it makes up the end of a range, which
 * need not be ASCII although its text is.
 */
static void
check_operand(bool is_text, KeysCondition condition, ProtobufCBinaryData value)
{
	if (is_text || (proxy_is_client() && condition != KEYS_LESS &&
					condition != KEYS_LESS_EQUAL))
		text_require_unambiguous(value);
}

/* The distinct elements of an array of text or bytea, in their order */
static int
keys_of_array(const KeysScan *scan, ArrayType *array, ProtobufCBinaryData **keys)
{
	bool		is_text = getBaseType(ARR_ELEMTYPE(array)) != BYTEAOID;
	bool		converts = scan->converts && is_text;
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
		check_operand(is_text, KEYS_EQUAL, key);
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
narrow(KeysRange *range, KeysCondition condition,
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
keys_narrow_range(KeysRange *range, KeysCondition condition,
				  Datum operand)
{
	return narrow(range, condition, operand_bytes(condition, operand));
}

/* The least key.  As the end of etcd's range, it means that there is none. */
static const ProtobufCBinaryData zero = {1, (uint8_t *) ""};

/*
 * keys_request_range() -- see keys.h.
 */
bool
keys_request_range(KeysRange range, Etcdserverpb__RangeRequest *request)
{
	raise_start(&range, zero);
	request->key = range.start;
	request->range_end = range.end.len > 0 ? range.end : zero;
	return !keys_range_is_empty(range);
}

/* The conditions take their operands one after the other */
typedef struct Evaluation
{
	const KeysScan *scan;
	const KeysOperands *operands;
	int			next;
	bool		is_text;		/* the last one */
} Evaluation;

/* Returns false for NULL */
static bool
next_operand(Evaluation *evaluation, Datum *datum)
{
	const KeysOperands *operands = evaluation->operands;
	ExprState  *expression = list_nth(operands->values, evaluation->next++);
	bool		isnull;

	evaluation->is_text = !keys_is_bytes(expression->expr);
	*datum = ExecEvalExpr(expression, operands->econtext, &isnull);
	return !isnull;
}

/* Returns false if no key can satisfy the condition */
static bool
apply(const Evaluation *evaluation, KeysRange *range, KeysCondition condition,
	  Datum operand)
{
	ProtobufCBinaryData value = operand_bytes(condition, operand);

	check_operand(evaluation->is_text, condition, value);
	if (evaluation->is_text && evaluation->scan->converts &&
		!convert_operand(evaluation->scan, condition, &value))
		return false;
	return narrow(range, condition, value);
}

/* The keys that satisfy the condition with some element of the next operand */
static KeysRanges
allowed_by_array(Evaluation *evaluation, KeysCondition condition)
{
	KeysRanges	allowed = {0};
	ArrayIterator elements;
	Datum		datum;
	bool		isnull;

	if (!next_operand(evaluation, &datum))
		return allowed;
	elements = array_create_iterator(DatumGetArrayTypeP(datum), 0, NULL);
	while (array_iterate(elements, &datum, &isnull))
	{
		KeysRange	range = {.start = zero};

		CHECK_FOR_INTERRUPTS();
		if (!isnull && apply(evaluation, &range, condition, datum))
			keys_add_range(&allowed, range);
	}
	keys_merge_ranges(&allowed);
	return allowed;
}

static KeysSought allowed_by_all(Evaluation *evaluation, const List *conditions);

static KeysRanges
allowed_by_any(Evaluation *evaluation, const List *arms)
{
	KeysRanges	allowed = {0};

	check_stack_depth();
	for (int i = 0; i < list_length(arms); i++)
	{
		KeysRanges	arm = allowed_by_all(evaluation, list_nth(arms, i)).ranges;

		for (int j = 0; j < arm.count; j++)
			keys_add_range(&allowed, arm.items[j]);
	}
	keys_merge_ranges(&allowed);
	return allowed;
}

/* The first list of keys replaces the ranges.  An arm of an OR has none. */
static KeysSought
allowed_by_all(Evaluation *evaluation, const List *conditions)
{
	KeysSought	sought = {0};
	KeysRange	range = {.start = zero};
	KeysRanges	alternatives = {0};
	bool		has_alternatives = false;
	bool		possible = true;

	for (int i = 0; i < list_length(conditions); i++)
	{
		Node	   *node = list_nth(conditions, i);
		Datum		datum;

		if (IsA(node, List) || (intVal(node) & KEYS_EACH) != 0)
		{
			KeysRanges	allowed = IsA(node, List) ?
				allowed_by_any(evaluation, (const List *) node) :
				allowed_by_array(evaluation, intVal(node) & ~KEYS_EACH);

			alternatives = has_alternatives ?
				keys_intersect(alternatives, allowed) : allowed;
			has_alternatives = true;
		}
		else if (!possible)
			evaluation->next++;
		else if (!next_operand(evaluation, &datum))
			possible = false;
		else if (intVal(node) != KEYS_ANY)
			possible = apply(evaluation, &range, intVal(node), datum);
		else if (sought.keys == NULL)
			sought.nkeys = keys_of_array(evaluation->scan,
										 DatumGetArrayTypeP(datum),
										 &sought.keys);
	}
	if (!possible)
		return (KeysSought) {0};
	if (sought.keys == NULL)
		keys_add_range(&sought.ranges, range);
	if (has_alternatives)
		sought.ranges = keys_intersect(sought.ranges, alternatives);
	return sought;
}

static bool
is_single_key(KeysRange range)
{
	return range.end.len == range.start.len + 1 &&
		range.end.data[range.start.len] == 0 &&
		memcmp(range.end.data, range.start.data, range.start.len) == 0;
}

/* A range of a single key becomes a list, since that is faster to read */
KeysSought
keys_sought(const KeysScan *scan, const KeysOperands *operands)
{
	Evaluation	evaluation = {.scan = scan, .operands = operands};
	KeysSought	sought = allowed_by_all(&evaluation, operands->conditions);

	if (sought.ranges.count == 1 && is_single_key(sought.ranges.items[0]))
		return (KeysSought) {.keys = &sought.ranges.items[0].start, .nkeys = 1};
	return sought;
}

/* The keys of the store that a range stands for under a prefix */
KeysRange
keys_prefixed_range(ProtobufCBinaryData prefix, KeysRange range)
{
	if (prefix.len == 0)
		return range;
	if (range.end.len == 0)
		range.end = zero;
	prefix_add_to_range(prefix, &range.start, &range.end);
	return (KeysRange) {cut_bound(range.start), cut_bound(range.end)};
}

/* On a member: turn the ranges or the list into keys of the store */
void
keys_add_prefix(KeysScan *scan)
{
	KeysSought *sought = &scan->sought;

	for (int i = 0; i < sought->nkeys; i++)
		sought->keys[i] = prefix_add(scan->prefix, sought->keys[i]);
	for (int i = 0; i < sought->ranges.count; i++)
		sought->ranges.items[i] = keys_prefixed_range(scan->prefix,
													  sought->ranges.items[i]);
}
