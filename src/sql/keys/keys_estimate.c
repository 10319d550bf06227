/*-------------------------------------------------------------------------
 *
 * keys_estimate.c
 *	  quorum.keys: how many keys a range has, for the planner.
 *
 * One prefix can contain three keys, or nearly all.  That decides whether a
 * join should read the range or look its keys up.  The table has no statistics,
 * so a member asks its tree, and a proxy asks the planner of its member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_estimate.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "proxy/connection.h"
#include "proxy/proxy.h"
#include "settings/prefix.h"
#include "sql/sql.h"
#include "sql/keys/keys.h"
#include "store/command.h"
#include "store/read/meta.h"

/* Number of keys that a proxy assumes if it does not ask */
#define PROXY_KEYS				100000

static bool
is_open(const Etcdserverpb__RangeRequest *range)
{
	return range->range_end.len == 1 && range->range_end.data[0] == 0;
}

static bool
is_everything(const Etcdserverpb__RangeRequest *range)
{
	return range->key.len == 1 && range->key.data[0] == 0 && is_open(range);
}

/* The estimate without a look at the range */
static double
guess(const Etcdserverpb__RangeRequest *range, double all_keys)
{
	return is_everything(range) ? all_keys : all_keys * KEYS_RANGE_SELECTIVITY;
}

static double
estimate_on_member(const Etcdserverpb__RangeRequest *range, bool look)
{
	Relation	store = sql_begin_read(true);
	double		all_keys = (double) store_read_meta(store)->live_keys;
	double		keys = guess(range, all_keys);
	double		versions;
	Etcdserverpb__RangeRequest stored = *range;

	prefix_add_to_range(prefix_current(), &stored.key, &stored.range_end);
	if (look && !is_everything(&stored) &&
		store_validate_range(&stored) == STORE_OK &&
		store_estimate(store, sql_caller(store), &stored,
					   &versions) == STORE_OK)
		keys = Min(versions, all_keys);
	sql_end_read(store);
	return keys;
}

/* ProxyResultVisit: the first line of EXPLAIN has the number of rows */
static void
take_estimate(const PGresult *result, void *arg)
{
	double	   *keys = arg;
	const char *rows;

	if (*keys < 0 && PQntuples(result) > 0 &&
		(rows = strstr(PQgetvalue(result, 0, 0), " rows=")) != NULL)
		*keys = strtod(rows + strlen(" rows="), NULL);
}

static double
estimate_on_proxy(const Etcdserverpb__RangeRequest *range, bool look)
{
	const char *bounds[2];
	const char *end = is_open(range) ? "" : " AND key_bytes < $2::bytea";
	double		keys = -1;

	bounds[0] = proxy_bytea(range->key.data, range->key.len);
	bounds[1] = proxy_bytea(range->range_end.data, range->range_end.len);
	if (look)
		proxy_execute(psprintf("EXPLAIN SELECT FROM quorum.keys WHERE key_bytes >= $1::bytea%s",
							   end),
					  is_open(range) ? 1 : 2, bounds, PROXY_READ, take_estimate,
					  &keys);
	return keys >= 0 ? keys : guess(range, PROXY_KEYS);
}

/*
 * keys_estimate() -- see keys.h.
 */
double
keys_estimate(const Etcdserverpb__RangeRequest *range, bool look)
{
	return proxy_is_on() ? estimate_on_proxy(range, look) :
		estimate_on_member(range, look);
}
