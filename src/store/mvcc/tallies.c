/*-------------------------------------------------------------------------
 *
 * tallies.c
 *	  The items that say how many keys there are between two bounds.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/tallies.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/damage.h"
#include "store/mvcc/tallies.h"

/* Before the upper bound in a tree key: the level, and whether it is the end */
#define KEY_HEADER		2

/* Before the lower bound in a value: three varints */
#define VALUE_HEADER_MAX	30

StaticAssertDecl(KEY_HEADER + STORE_MAX_KEY_BYTES < TREE_MAX_KEY_BYTES,
				 "any key must be possible as a bound");

static TreeKey
tally_key(const TallyScan *tallies, Bound upper, char *buffer)
{
	/* no stored bound lies between a longer one and its beginning */
	size_t		len = Min(upper.len, TREE_MAX_KEY_BYTES - KEY_HEADER);

	buffer[0] = (char) tallies->level;
	buffer[1] = (char) bound_is_end(upper);
	if (!bound_is_end(upper))
		memcpy(buffer + KEY_HEADER, upper.data, len);
	return (TreeKey) {.space = tallies->space, .len = KEY_HEADER + len,
		.data = buffer};
}

void
tallies_begin(TallyScan *tallies, Relation tree, KeySet set, int level,
			  Bound from)
{
	tallies->scan = tree_scan_begin(tree, TREE_MAIN);
	tallies->space = space_in_set(SPACE_TALLY, set);
	tallies->level = level;
	tallies_skip(tallies, from);
}

void
tallies_skip(TallyScan *tallies, Bound to)
{
	char		buffer[TREE_MAX_KEY_BYTES];
	TreeKey		key = tally_key(tallies, to, buffer);

	key.minor = 1;				/* after the tally that ends there */
	tree_skip(tallies->scan, &key);
}

static const char *
get_number(const char *p, const char *end, int64 *number)
{
	uint64		value = 0;

	p = varint_get(p, end, &value);
	if (p == NULL || value > PG_INT64_MAX)
		ereport(ERROR,
				(errdamage(NULL),
				 errmsg("damaged count of keys in the key-value store"),
				 errhint("Run quorum.check() to look for damaged pages.")));
	*number = (int64) value;
	return p;
}

/* The bounds are valid until the next call */
bool
tallies_next(TallyScan *tallies, Tally *tally)
{
	TreeItem	item;
	const char *p;
	const char *end;

	do
	{
		if (!tree_next(tallies->scan, &item) ||
			item.key.space != tallies->space || item.key.len < KEY_HEADER ||
			(uint8) item.key.data[0] != tallies->level)
			return false;
	} while (item.value == NULL && !tree_scan_value(tallies->scan, &item));

	end = item.value + item.value_len;
	p = get_number(item.value, end, &tally->count);
	p = get_number(p, end, &tally->written.revision);
	p = get_number(p, end, &tally->written.sub);
	tally->lower = bytes_of(p, end - p);
	tally->upper = item.key.data[1] ? BOUND_END :
		bytes_of(item.key.data + KEY_HEADER, item.key.len - KEY_HEADER);
	return true;
}

void
tallies_end(TallyScan *tallies)
{
	tree_scan_end(tallies->scan);
}

/* The change that writes a tally of the scan's level; palloc'd */
TreeChange
tally_change(const TallyScan *tallies, const Tally *tally)
{
	char	   *value = palloc(VALUE_HEADER_MAX + tally->lower.len +
							   KEY_HEADER + tally->upper.len);
	char	   *p = value;

	Assert(tally->count >= 0 && bound_order(tally->lower, tally->upper) < 0);
	p += varint_put(p, tally->count);
	p += varint_put(p, tally->written.revision);
	p += varint_put(p, tally->written.sub);
	memcpy(p, tally->lower.data, tally->lower.len);
	p += tally->lower.len;
	return (TreeChange) {.key = tally_key(tallies, tally->upper, p),
		.value = value, .value_len = p - value};
}
