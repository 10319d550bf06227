/*-------------------------------------------------------------------------
 *
 * privilege.c
 *	  Checks the privilege on a function whose work another call does.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/declarations/privilege.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_proc.h"
#include "utils/acl.h"
#include "utils/catcache.h"
#include "utils/syscache.h"

#include "declarations/privilege.h"
#include "util/compat.h"

bool
function_is_granted(const char *name, Oid role)
{
	Oid			schema = get_namespace_oid("quorum", true);
	CatCList   *all = SearchSysCacheList1(PROCNAMEARGSNSP,
										  CStringGetDatum(name));
	bool		result = false;

	for (int i = 0; i < all->n_members && !result; i++)
	{
		Form_pg_proc form = (Form_pg_proc) GETSTRUCT(&all->members[i]->tuple);

		result = form->pronamespace == schema &&
			pgq_may_execute(form->oid, role);
	}
	ReleaseSysCacheList(all);
	return result;
}
