/*-------------------------------------------------------------------------
 *
 * count_forms.c
 *	  The forms of count() without range_end, and count_keys().
 *
 * With quorum in the search path, count(column) must stay PostgreSQL's
 * aggregate.  That takes "any", so a function for text would be the better
 * match.  But of two with the same types, the one in pg_catalog hides the other.
 * So the only form that can be called with one argument takes "any" too.  If
 * quorum comes first in the path, such a call needs its schema.
 *
 * All other forms need a second argument, and there is one for each that can
 * come next by name.  They give their type to a parameter that has none.
 *
 * These forms and count_keys() are stand-ins for the full form (stand_in.h).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/kv/count_forms.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "parser/analyze.h"
#include "parser/parse_coerce.h"
#include "parser/scansup.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "migration/catalog.h"
#include "util/as_text.h"
#include "sql/kv/stand_in.h"
#include "sql/sql.h"

#include "util/compat.h"
#include "util/reason.h"

/* key, range_end, prefix, revision, serializable, max_staleness */
#define ALL_ARGUMENTS	6

static post_parse_analyze_hook_type previous_hook;

/* The first argument as a text or a bytea; returns which */
static Oid
get_key(FunctionCallInfo fcinfo, NullableDatum *key)
{
	Oid			type = getBaseType(get_fn_expr_argtype(fcinfo->flinfo, 0));
	Oid			text_type = TEXTOID;

	*key = fcinfo->args[0];
	if (type == BYTEAOID || type == TEXTOID)
		return type;
	if (!can_coerce_type(1, &type, &text_type, COERCION_IMPLICIT))
		ereport(ERROR,
				(errcode(ERRCODE_UNDEFINED_FUNCTION),
				 errreason("invalid_argument"),
				 errmsg("quorum.count() takes no key of type %s",
						format_type_be(type)),
				 errhint("Cast the key to text or bytea.  For the aggregate, let pg_catalog come before quorum in the search path.")));
	if (!key->isnull)
		key->value = type == UNKNOWNOID ?
			CStringGetTextDatum(DatumGetCString(key->value)) :
			PointerGetDatum(argument_as_text(fcinfo, 0));
	return TEXTOID;
}

/* count(key, ...) with the last of the arguments: call the form that has all */
PG_FUNCTION_INFO_V1(quorum_count_form);
Datum
quorum_count_form(PG_FUNCTION_ARGS)
{
	LOCAL_FCINFO(call, ALL_ARGUMENTS);
	int			omitted = ALL_ARGUMENTS - PG_NARGS();
	Oid			key = get_key(fcinfo, &call->args[0]);
	Oid			types[] = {key, key, BOOLOID, INT8OID, BOOLOID, INTERVALOID};
	Oid			full_form = stand_in_original(fcinfo, "count", types,
											  ALL_ARGUMENTS);
	FmgrInfo	function;

	if (!pgq_may_execute(full_form, GetUserId()) &&
		!catalog_grants_count_forms(declarations_installed_version()))
		stand_in_refuse(full_form);
	for (int i = 1; i < ALL_ARGUMENTS; i++)
		call->args[i] = i > omitted ? fcinfo->args[i - omitted] :
			(NullableDatum) {0, true};
	fmgr_info(full_form, &function);
	InitFunctionCallInfoData(*call, &function, ALL_ARGUMENTS, InvalidOid, NULL,
							 NULL);
	return FunctionCallInvoke(call);
}

/* The symbol of the short forms until the update; see migration/catalog.c */
PG_FUNCTION_INFO_V1(quorum_count_short);
Datum
quorum_count_short(PG_FUNCTION_ARGS)
{
	return quorum_count_form(fcinfo);
}

/* Is the function at this place of a statement count(), without a schema? */
static bool
is_bare_count(const char *text, int location)
{
	if (location < 0)
		return false;
	text += location;
	text += *text == '"';
	if (pg_strncasecmp(text, "count", strlen("count")) != 0)
		return false;
	text += strlen("count");
	text += *text == '"';
	while (scanner_isspace(*text))
		text++;
	return *text == '(';
}

/* For a call with one argument */
static void
check_call(ParseState *parser, const FuncExpr *call)
{
	Node	   *key = linitial(call->args);

	if (IsA(key, NamedArgExpr))
		key = (Node *) ((NamedArgExpr *) key)->arg;
	else if (is_bare_count(parser->p_sourcetext, call->location) &&
			 (function_traits(call->funcid) & FN_ONCE))
		ereport(ERROR,
				(errcode(ERRCODE_AMBIGUOUS_FUNCTION),
				 errreason("invalid_argument"),
				 errmsg("quorum.count() hides the aggregate count()"),
				 errhint("Let pg_catalog come before quorum in the search path, or name the schema of the function."),
				 parser_errposition(parser, call->location)));

	/* "any" leaves the parameter in quorum.count($1) unknown */
	if (IsA(key, Param) && exprType(key) == UNKNOWNOID &&
		parser->p_coerce_param_hook != NULL &&
		(function_traits(call->funcid) & FN_ONCE))
		(void) parser->p_coerce_param_hook(parser, (Param *) key, TEXTOID, -1,
										   -1);
}

static bool
check_calls(Node *node, void *parser)
{
	if (node == NULL)
		return false;
	if (IsA(node, Query) && ((Query *) node)->utilityStmt != NULL)
		return check_calls((Node *) UtilityContainsQuery(((Query *) node)->utilityStmt),
						   parser);
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, pgq_walker(check_calls),
								 parser, 0);
	if (IsA(node, FuncExpr) && list_length(((FuncExpr *) node)->args) == 1)
		check_call(parser, (FuncExpr *) node);
	return expression_tree_walker(node, pgq_walker(check_calls), parser);
}

/* Is the word in the text, in any case?  It must begin with c. */
static bool
mentions(const char *text, const char *word)
{
	for (; (text = strpbrk(text, "cC")) != NULL; text++)
	{
		if (pg_strncasecmp(text, word, strlen(word)) == 0)
			return true;
	}
	return false;
}

/*
 * Every statement passes here, and most are spared the walk.  pg_catalog comes
 * first unless the path names it.
 */
static void
after_analysis(ParseState *parser, Query *query, PgqJumbleState *jumble)
{
	if ((parser->p_coerce_param_hook != NULL ||
		 mentions(namespace_search_path, "catalog")) &&
		parser->p_sourcetext != NULL && mentions(parser->p_sourcetext, "count"))
		(void) check_calls((Node *) query, parser);
	if (previous_hook != NULL)
		previous_hook(parser, query, jumble);
}

void
sql_install_count_hook(void)
{
	previous_hook = post_parse_analyze_hook;
	post_parse_analyze_hook = after_analysis;
}
