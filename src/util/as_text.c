/*-------------------------------------------------------------------------
 *
 * as_text.c
 *	  Arguments of any type as text.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/as_text.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "parser/parse_coerce.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "as_text.h"

#include "compat.h"

/*
 * argument_as_text() -- see as_text.h.
 *
 * Some types have a cast to text that differs from their output function:
 * boolean gives "true", not "t".  The function of a cast can also take a type
 * modifier and a flag.  Such a cast is not used, nor one that the caller may
 * not execute.
 */
text *
argument_as_text(FunctionCallInfo fcinfo, int argno)
{
	Oid			type = get_fn_expr_argtype(fcinfo->flinfo, argno);
	Datum		value = PG_GETARG_DATUM(argno);
	Oid			function;
	bool		is_varlena;

	if (!OidIsValid(type))
		elog(ERROR, "could not determine the type of argument %d", argno + 1);
	switch (find_coercion_pathway(TEXTOID, type, COERCION_EXPLICIT, &function))
	{
		case COERCION_PATH_RELABELTYPE:
			return DatumGetTextPP(value);
		case COERCION_PATH_FUNC:
			if (get_func_nargs(function) == 1 &&
				pgq_may_execute(function, GetUserId()))
				return DatumGetTextPP(OidFunctionCall1(function, value));
			break;
		default:
			break;
	}
	getTypeOutputInfo(type, &function, &is_varlena);
	return cstring_to_text(OidOutputFunctionCall(function, value));
}
