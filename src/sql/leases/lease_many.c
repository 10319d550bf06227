/*-------------------------------------------------------------------------
 *
 * lease_many.c
 *	  SQL function lease_keepalive_many().
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/leases/lease_many.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type_d.h"
#include "utils/array.h"

#include "member/member.h"
#include "proxy/proxy.h"
#include "sql/sql.h"
#include "sql/prefixed.h"

/*
 * lease_keepalive_many(ids): the TTL of each lease in seconds, null for a
 * lease that does not exist
 */
SQL_FUNCTION(quorum_lease_keepalive_many)
{
	ArrayType  *array;
	Datum	   *values;
	bool	   *nulls;
	int64	   *ids;
	int64	   *ttls;
	int			dims[1];
	int			lower[1] = {1};
	int			n;
	int			i;

	sql_require_writable("lease_keepalive_many");
	sql_require_argument(fcinfo, 0, "ids");
	array = PG_GETARG_ARRAYTYPE_P(0);
	if (ARR_NDIM(array) > 1)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("ids must be an array of one dimension")));
	deconstruct_array(array, INT8OID, sizeof(int64), FLOAT8PASSBYVAL,
					  TYPALIGN_DOUBLE, &values, &nulls, &n);
	if (n == 0)
		PG_RETURN_ARRAYTYPE_P(construct_empty_array(INT8OID));

	/* no lease has the id 0, so it can stand for null elements */
	ids = palloc(n * sizeof(int64));
	ttls = palloc(n * sizeof(int64));
	for (i = 0; i < n; i++)
		ids[i] = nulls[i] ? 0 : DatumGetInt64(values[i]);
	sql_require_contents();
	for (i = 0; i < n && prefix_is_set(); i++)
		ids[i] = prefix_hides_lease(ids[i]) ? 0 : ids[i];
	sql_require_leases(ids, n);
	member_lease_renew_only(ids, n, ttls);
	for (i = 0; i < n; i++)
	{
		values[i] = Int64GetDatum(ttls[i]);
		nulls[i] = ttls[i] == 0;
	}
	dims[0] = n;
	PG_RETURN_ARRAYTYPE_P(construct_md_array(values, nulls, 1, dims, lower,
											 INT8OID, sizeof(int64),
											 FLOAT8PASSBYVAL, TYPALIGN_DOUBLE));
}
