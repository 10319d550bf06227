/*-------------------------------------------------------------------------
 *
 * keys_plan.c
 *	  How the planner uses the order of the keys in quorum.keys.
 *
 * quorum.keys is a foreign table, because only that lets the planner pass
 * conditions to the code that reads the rows: a function in a view always
 * returns all of them.  The conditions only limit what is read.  The executor
 * checks them again, except the first list of keys, which the scan must apply
 * exactly.  The others must be exact only if a proxy passes a LIMIT on to its
 * member.
 *
 * The column "key" has the collation "C", which is the order of the store.  An
 * inequality with another collation is not used.  Equality and prefixes only
 * need a deterministic collation.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys_plan.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <math.h>

#include "access/stratnum.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_opfamily.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/planmain.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

#include "proxy/proxy.h"
#include "sql.h"
#include "sql/keys.h"

#include "compat.h"

/* Cost of finding one key, in units of cpu_tuple_cost */
#define FIND_COST				50

/* Number of keys that a proxy, which does not know it, assumes */
#define PROXY_KEYS				100000

/* Expected part of the keys that a range contains */
#define RANGE_SELECTIVITY		0.005

static get_relation_stats_hook_type previous_stats_hook = NULL;

static bool passes_limit(PlannerInfo *root, const RelOptInfo *rel,
						 List *clauses, List *pathkeys, bool byte_order);

/* ----------------------------------------------------------------
 *	Conditions
 * ----------------------------------------------------------------
 */

static Node *
strip_relabel(Node *node)
{
	while (node != NULL && IsA(node, RelabelType))
		node = (Node *) ((RelabelType *) node)->arg;
	return node;
}

/* Is this the column key or key_bytes of the table? */
static bool
is_key(Node *node, Index relid)
{
	Var		   *var = (Var *) strip_relabel(node);

	return var != NULL && IsA(var, Var) && (Index) var->varno == relid &&
		var->varlevelsup == 0 &&
		(var->varattno == KEYS_KEY || var->varattno == KEYS_KEY_BYTES);
}

/* Is this operand of a condition compared with key_bytes, and not with key? */
bool
keys_is_bytes(const Expr *value)
{
	Oid			type = getBaseType(exprType((const Node *) value));

	return type == BYTEAOID || type == BYTEAARRAYOID;
}

/* Are strings equal in this collation only if their bytes are? */
static bool
is_deterministic(Oid collation)
{
	return collation == C_COLLATION_OID ||
		(OidIsValid(collation) && get_collation_isdeterministic(collation));
}

/*
 * The condition that an operator with the key on its left side stands for.
 *
 * The scan takes the value for a string of bytes with a length.  So both sides
 * must have the type text or bytea: a text can also be compared with a name,
 * which is an array of characters.
 */
static bool
operator_condition(Oid operator, Oid collation, KeysCondition *condition)
{
	int			strategy;
	Oid			left;
	Oid			right;

	op_input_types(operator, &left, &right);
	if (left != right || (left != TEXTOID && left != BYTEAOID))
		return false;
	if (left == BYTEAOID)
		collation = C_COLLATION_OID;
	if (!is_deterministic(collation))
		return false;
	strategy = get_op_opfamily_strategy(operator, left == BYTEAOID ?
										BYTEA_BTREE_FAM_OID :
										TEXT_BTREE_FAM_OID);
	if (strategy == BTEqualStrategyNumber)
	{
		*condition = KEYS_EQUAL;
		return true;
	}
	if (strategy != 0 && collation != C_COLLATION_OID)
		return false;
	switch (strategy)
	{
		case BTLessStrategyNumber:
			*condition = KEYS_LESS;
			return true;
		case BTLessEqualStrategyNumber:
			*condition = KEYS_LESS_EQUAL;
			return true;
		case BTGreaterEqualStrategyNumber:
			*condition = KEYS_GREATER_EQUAL;
			return true;
		case BTGreaterStrategyNumber:
			*condition = KEYS_GREATER;
			return true;
		default:
			break;
	}
	if (operator == OID_TEXT_LIKE_OP || operator == OID_BYTEA_LIKE_OP)
		*condition = KEYS_LIKE;
	else if (get_opcode(operator) == F_STARTS_WITH)
		*condition = KEYS_STARTS_WITH;
	else
		return false;
	return true;
}

/*
 * Is this clause a condition on the key?  Returns the expression with which the
 * key is compared.
 */
static bool
match_clause(PlannerInfo *root, Node *clause, Index relid,
			 KeysCondition *condition, Expr **value)
{
	Node	   *left;
	Node	   *right;
	Oid			operator;
	Oid			collation;

	if (IsA(clause, OpExpr) && list_length(((OpExpr *) clause)->args) == 2)
	{
		OpExpr	   *op = (OpExpr *) clause;

		left = linitial(op->args);
		right = lsecond(op->args);
		operator = op->opno;
		collation = op->inputcollid;
		if (!is_key(left, relid))
		{
			Node	   *swap = left;

			left = right;
			right = swap;
			operator = get_commutator(operator);
		}
		if (!is_key(left, relid) || !OidIsValid(operator) ||
			!operator_condition(operator, collation, condition))
			return false;
	}
	else if (IsA(clause, ScalarArrayOpExpr) &&
			 ((ScalarArrayOpExpr *) clause)->useOr)
	{
		ScalarArrayOpExpr *op = (ScalarArrayOpExpr *) clause;

		left = linitial(op->args);
		right = lsecond(op->args);
		if (!is_key(left, relid) ||
			!operator_condition(op->opno, op->inputcollid, condition) ||
			*condition != KEYS_EQUAL)
			return false;
		*condition = KEYS_ANY;
	}
	else if (IsA(clause, FuncExpr) &&
			 ((FuncExpr *) clause)->funcid == F_STARTS_WITH)
	{
		FuncExpr   *call = (FuncExpr *) clause;

		left = linitial(call->args);
		right = lsecond(call->args);
		if (!is_key(left, relid) || !is_deterministic(call->inputcollid))
			return false;
		*condition = KEYS_STARTS_WITH;
	}
	else
		return false;

	if (bms_is_member(relid, pull_varnos(root, right)) ||
		contain_volatile_functions(right) || contain_subplans(right))
		return false;
	*value = (Expr *) right;
	return true;
}

/* ----------------------------------------------------------------
 *	Sizes and paths
 * ----------------------------------------------------------------
 */

/* How many of the keys the scan reads with these clauses (RestrictInfo) */
static double
keys_read(PlannerInfo *root, const RelOptInfo *rel, List *clauses)
{
	double		keys = Max(rel->tuples, 1);
	int			starts = 0;
	int			ends = 0;
	ListCell   *cell;

	foreach(cell, clauses)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;

		if (!match_clause(root, (Node *) info->clause, rel->relid,
						  &condition, &value))
			continue;
		if (condition == KEYS_EQUAL)
			keys = 1;
		else if (condition == KEYS_ANY)
			keys = Min(keys, pgq_array_length(root, (Node *) value));
		else
		{
			if (condition != KEYS_LESS && condition != KEYS_LESS_EQUAL)
				starts++;
			if (condition != KEYS_GREATER && condition != KEYS_GREATER_EQUAL)
				ends++;
		}
	}
	/* a start and an end are one range */
	keys = Min(keys, rel->tuples * pow(RANGE_SELECTIVITY, Max(starts, ends)));
	return clamp_row_est(keys);
}

/*
 * get_relation_stats_hook: a foreign table has no index that could tell that
 * its keys are unique.  The planner would assume 200 different ones, and so
 * expect far too many rows from a join.
 *
 * But a join usually implies the range that the query names, and the planner
 * would apply both selectivities.  Too few rows cause worse plans than too many.
 */
static bool
mark_keys_unique(PlannerInfo *root, RangeTblEntry *rte, AttrNumber column,
				 VariableStatData *data)
{
	if (rte->relkind == RELKIND_FOREIGN_TABLE &&
		(column == KEYS_KEY || column == KEYS_KEY_BYTES) &&
		data->rel != NULL && data->rel->fdwroutine != NULL &&
		data->rel->fdwroutine->GetForeignRelSize == keys_get_rel_size &&
		keys_read(root, data->rel, data->rel->baserestrictinfo) >=
		data->rel->tuples)
		data->isunique = true;
	return previous_stats_hook != NULL &&
		previous_stats_hook(root, rte, column, data);
}

void
sql_install_keys_hook(void)
{
	previous_stats_hook = get_relation_stats_hook;
	get_relation_stats_hook = mark_keys_unique;
}

/*
 * GetForeignRelSize
 *
 * A scan returns the columns of quorum.keys, so no other foreign table can use
 * the server: its columns could have other types.
 */
void
keys_get_rel_size(PlannerInfo *root, RelOptInfo *rel, Oid table)
{
	if (table != get_relname_relid("keys", get_namespace_oid("quorum", false)))
		ereport(ERROR,
				(errcode(ERRCODE_FDW_ERROR),
				 errmsg("the server \"pg_quorum\" can only be used by quorum.keys")));
	if (proxy_is_on())
		rel->tuples = PROXY_KEYS;
	else
	{
		Relation	store = sql_begin_read(true);
		Quorum__StoreMeta *meta = store_read_meta(store);

		sql_end_read(store);
		rel->tuples = (double) meta->live_keys;
	}
	set_baserel_size_estimates(root, rel);
	rel->rows = Max(Min(rel->rows, keys_read(root, rel, rel->baserestrictinfo)), 1);
}

/* Is one of these clauses (RestrictInfo) a condition on the column key? */
static bool
has_text_condition(PlannerInfo *root, const RelOptInfo *rel, List *clauses)
{
	ListCell   *cell;

	foreach(cell, clauses)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;

		if (match_clause(root, (Node *) info->clause, rel->relid,
						 &condition, &value) && !keys_is_bytes(value))
			return true;
	}
	return false;
}

/*
 * Add a path.  fdw_private tells the order of the rows: that of key_bytes, or
 * that of key.
 */
static void
add_keys_path(PlannerInfo *root, RelOptInfo *rel, List *pathkeys,
			  bool byte_order, Relids outer)
{
	ParamPathInfo *param = outer == NULL ? NULL :
		get_baserel_parampathinfo(root, rel, outer);
	List	   *clauses = rel->baserestrictinfo;
	double		rows = rel->rows;
	double		read;
	Cost		startup;
	Cost		total;

	if (param != NULL)
	{
		clauses = list_concat_copy(clauses, param->ppi_clauses);
		rows = Min(param->ppi_rows, keys_read(root, rel, clauses));
	}
	read = keys_read(root, rel, clauses);
	startup = FIND_COST * cpu_tuple_cost + rel->baserestrictcost.startup;
	total = startup +
		read * (2 * cpu_tuple_cost + rel->baserestrictcost.per_tuple);

	/* the order of the store puts no row off; but see is_exact() */
	if (pathkeys == NIL && !has_text_condition(root, rel, clauses))
		byte_order = true;
	/* a proxy fetches all rows before it returns one */
	if (proxy_is_on() &&
		!passes_limit(root, rel, clauses, pathkeys, byte_order))
		startup = total;
	add_path(rel, (Path *)
			 pgq_foreignscan_path(root, rel, Max(rows, 1), startup, total,
								  pathkeys, outer,
								  list_make1(makeInteger(byte_order))));
}

/* The order of the rows by a column, if something in the query needs it */
static List *
column_order(PlannerInfo *root, RelOptInfo *rel, KeysColumn column)
{
	bool		bytes = column == KEYS_KEY_BYTES;
	Var		   *var = makeVar(rel->relid, column, bytes ? BYTEAOID : TEXTOID,
							  -1, bytes ? InvalidOid : C_COLLATION_OID, 0);

	return pgq_expression_pathkey(root, (Expr *) var,
								  bytes ? ByteaLessOperator : TextLessOperator,
								  rel->relids);
}

/* ec_matches_callback: is this member of an equivalence class the key? */
static bool
member_is_key(PlannerInfo *root, RelOptInfo *rel, EquivalenceClass *ec,
			  EquivalenceMember *member, void *arg)
{
	return is_key((Node *) member->em_expr, rel->relid);
}

/*
 * Add a path for each set of other tables that a join clause compares the key
 * with, for nested loops that look up one key after the other
 */
static void
add_join_paths(PlannerInfo *root, RelOptInfo *rel)
{
	List	   *clauses = list_copy(rel->joininfo);
	List	   *done = NIL;
	ListCell   *cell;

	if (rel->has_eclass_joins)
		clauses = list_concat(
			clauses,
			generate_implied_equalities_for_column(root, rel, member_is_key,
												   NULL,
												   rel->lateral_referencers));
	foreach(cell, clauses)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;
		Relids		outer;
		ListCell   *other;
		bool		known = false;

		if (!join_clause_is_movable_to(info, rel) ||
			!match_clause(root, (Node *) info->clause, rel->relid,
						  &condition, &value))
			continue;
		outer = bms_union(info->clause_relids, rel->lateral_relids);
		outer = bms_del_member(outer, rel->relid);
		foreach(other, done)
			known = known || bms_equal(outer, lfirst(other));
		if (known || bms_is_empty(outer))
			continue;
		done = lappend(done, outer);
		add_keys_path(root, rel, NIL, false, outer);
	}
}

/* GetForeignPaths */
void
keys_get_paths(PlannerInfo *root, RelOptInfo *rel, Oid table)
{
	List	   *byte_order = column_order(root, rel, KEYS_KEY_BYTES);

	add_keys_path(root, rel, column_order(root, rel, KEYS_KEY), false,
				  rel->lateral_relids);
	if (byte_order != NIL)
		add_keys_path(root, rel, byte_order, true, rel->lateral_relids);
	add_join_paths(root, rel);
}

/* ----------------------------------------------------------------
 *	The plan
 * ----------------------------------------------------------------
 */

/* An operand as EXPLAIN shows it */
static const char *
value_text(PlannerInfo *root, Expr *value)
{
	Node	   *node = strip_relabel((Node *) value);

	if (IsA(node, Const) && !((Const *) node)->constisnull)
	{
		Const	   *constant = (Const *) node;
		Oid			output;
		bool		is_varlena;

		getTypeOutputInfo(constant->consttype, &output, &is_varlena);
		return quote_literal_cstr(OidOutputFunctionCall(output,
														constant->constvalue));
	}
	if (IsA(node, Var))
	{
		RangeTblEntry *rte = planner_rt_fetch(((Var *) node)->varno, root);

		return psprintf("%s.%s", quote_identifier(rte->eref->aliasname),
						quote_identifier(get_rte_attribute_name(
											 rte, ((Var *) node)->varattno)));
	}
	if (IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXTERN)
		return psprintf("$%d", ((Param *) node)->paramid);
	return "(expression)";
}

/* Is this a constant LIKE pattern whose only wildcard is a last %? */
static bool
is_prefix_pattern(Expr *value)
{
	Const	   *constant = (Const *) value;
	char	   *pattern;
	StringInfoData prefix;

	if (!IsA(value, Const) || constant->constisnull ||
		constant->consttype != TEXTOID)
		return false;
	pattern = TextDatumGetCString(constant->constvalue);
	initStringInfo(&prefix);
	pattern += keys_pattern_prefix(pattern, strlen(pattern), &prefix);
	return strcmp(pattern, "%") == 0;
}

/*
 * Do the rows that satisfy this condition come before all others in its range?
 * Keys that are not text satisfy no condition on the column key, and they are
 * the last ones only in the order of that column.
 */
static bool
is_exact(KeysCondition condition, Expr *value, bool byte_order)
{
	/* with a list of keys, the scan ignores the other conditions */
	if (condition == KEYS_ANY)
		return false;
	if (byte_order && !keys_is_bytes(value))
		return false;
	return condition != KEYS_LIKE || is_prefix_pattern(value);
}

/* Is this LIMIT or OFFSET absent, or the same whenever it is evaluated? */
static bool
is_fixed(Node *node)
{
	Node	   *bare = strip_implicit_coercions(node);

	return bare == NULL || IsA(bare, Const) ||
		(IsA(bare, Param) && ((Param *) bare)->paramkind == PARAM_EXTERN &&
		 !contain_mutable_functions(node));
}

/*
 * Does the query's LIMIT count the rows of the table, in this order?
 * root->limit_tuples does not tell, because it is only an estimate.
 */
static bool
limit_applies(PlannerInfo *root, const RelOptInfo *rel, List *pathkeys)
{
	Query	   *query = root->parse;

	if (query->limitCount == NULL ||
		query->limitOption == LIMIT_OPTION_WITH_TIES ||
		!is_fixed(query->limitCount) || !is_fixed(query->limitOffset))
		return false;
	if (query->hasAggs || query->groupClause != NIL ||
		query->groupingSets != NIL || root->hasHavingQual ||
		query->distinctClause != NIL || query->hasWindowFuncs ||
		query->hasTargetSRFs || query->rowMarks != NIL)
		return false;
	return bms_equal(rel->relids, root->all_baserels) &&
		pathkeys_contained_in(root->sort_pathkeys, pathkeys);
}

/* Can a proxy pass the query's LIMIT on to its member? */
static bool
passes_limit(PlannerInfo *root, const RelOptInfo *rel, List *clauses,
			 List *pathkeys, bool byte_order)
{
	ListCell   *cell;

	foreach(cell, clauses)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;

		if (!match_clause(root, (Node *) info->clause, rel->relid,
						  &condition, &value) ||
			!is_exact(condition, value, byte_order))
			return false;
	}
	return limit_applies(root, rel, pathkeys);
}

/* A LIMIT or OFFSET as EXPLAIN shows it */
static const char *
count_text(PlannerInfo *root, Node *node)
{
	if (!IsA(node, Const))
		return value_text(root, (Expr *) strip_implicit_coercions(node));
	if (((Const *) node)->constisnull)
		return "NULL";
	return psprintf(INT64_FORMAT, DatumGetInt64(((Const *) node)->constvalue));
}

/* GetForeignPlan */
ForeignScan *
keys_get_plan(PlannerInfo *root, RelOptInfo *rel, Oid table, ForeignPath *path,
			  List *tlist, List *clauses, Plan *outer_plan)
{
	static const char *const names[] = {"<", "<=", "=", ">=", ">", "^@", "~~",
	"= ANY"};
	List	   *conditions = NIL;
	List	   *values = NIL;
	List	   *columns = NIL;
	List	   *filters = extract_actual_clauses(clauses, false);
	List	   *rechecks = NIL;
	List	   *private;
	Bitmapset  *used = NULL;
	StringInfoData text;
	ListCell   *cell;
	int			column = -1;
	bool		byte_order = intVal(linitial(path->fdw_private)) != 0;
	StringInfoData limit;

	initStringInfo(&text);
	pull_varattnos((Node *) rel->reltarget->exprs, rel->relid, &used);
	foreach(cell, clauses)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;

		pull_varattnos((Node *) info->clause, rel->relid, &used);
		if (info->pseudoconstant ||
			!match_clause(root, (Node *) info->clause, rel->relid,
						  &condition, &value))
			continue;
		/*
		 * The scan reads exactly the keys of the first list.  A filter would
		 * search the whole list again for each of them.
		 */
		if (condition == KEYS_ANY && rechecks == NIL)
		{
			rechecks = list_make1(info->clause);
			filters = list_delete_ptr(filters, info->clause);
		}
		conditions = lappend_int(conditions, condition);
		values = lappend(values, value);
		appendStringInfo(&text, "%s%s %s %s", text.len > 0 ? " AND " : "",
						 keys_is_bytes(value) ? "key_bytes" : "key",
						 names[condition], value_text(root, value));
	}
	while ((column = bms_next_member(used, column)) >= 0)
		columns = lappend_int(columns,
							  column + FirstLowInvalidHeapAttributeNumber);

	initStringInfo(&limit);
	if (proxy_is_on() &&
		passes_limit(root, rel, clauses, path->path.pathkeys, byte_order))
	{
		Node	   *count = root->parse->limitCount;
		Node	   *offset = root->parse->limitOffset;

		values = lappend(values, copyObject(count));
		appendStringInfoString(&limit, count_text(root, count));
		if (offset != NULL)
		{
			values = lappend(values, copyObject(offset));
			appendStringInfo(&limit, " + %s", count_text(root, offset));
		}
	}

	private = list_make5(conditions, columns, linitial(path->fdw_private),
						 makeString(text.data), makeString(limit.data));
	private = lappend(private, makeInteger(-1));
	return make_foreignscan(tlist, filters, rel->relid, values, private, NIL,
							rechecks, outer_plan);
}
