/*-------------------------------------------------------------------------
 *
 * keys_plan.c
 *	  How the planner uses the order of the keys in quorum.keys.
 *
 * quorum.keys is a foreign table, because only that lets the planner pass
 * conditions to the code that reads the rows: a function in a view always
 * returns all of them.  The conditions only limit what is read.  The executor
 * checks them again, except the first list of keys, which the scan must apply
 * exactly.
 *
 * The column "key" has the collation "C", which is the order of the store.  An
 * inequality with another collation is not used.  Equality and prefixes only
 * need a deterministic collation.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_plan.c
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
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/planmain.h"
#include "optimizer/restrictinfo.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/selfuncs.h"

#include "declarations/table_privilege.h"
#include "proxy/proxy.h"
#include "sql/sql.h"
#include "sql/keys/keys.h"

#include "util/compat.h"

/* Cost of finding one key, in units of cpu_tuple_cost */
#define FIND_COST				50

/* The same for each key of a descending scan */
#define LOOKUP_COST				2

/* On a proxy, the costs of a row and of a round trip, in the same units */
#define SEND_COST				5
#define ROUND_TRIP_COST			2000

/* The least estimate for a range, which can grow while its plan is cached */
#define MIN_KEYS				100

/* Rows that a proxy fetches first if the query may not need all */
#define FEW_ROWS				20

static get_relation_stats_hook_type previous_stats_hook = NULL;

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
	/* in another collation, other letters can differ only in their case */
	else if (operator == OID_TEXT_REGEXEQ_OP && collation == C_COLLATION_OID)
		*condition = KEYS_REGEX;
	else if (get_opcode(operator) == F_STARTS_WITH)
		*condition = KEYS_STARTS_WITH;
	else
		return false;
	return true;
}

/*
 * If these clauses all compare the same column of the key for equality, return
 * an array of the values; otherwise NULL.  PostgreSQL also writes IN as OR if
 * the list contains columns.
 */
static Node *
alternative_keys(PlannerInfo *root, List *clauses, Index relid)
{
	ArrayExpr  *array = makeNode(ArrayExpr);
	ListCell   *cell;

	foreach(cell, clauses)
	{
		KeysCondition condition;
		Expr	   *value;

		if (!keys_match_clause(root, lfirst(cell), relid, &condition, &value) ||
			condition != KEYS_EQUAL ||
			(array->elements != NIL &&
			 keys_is_bytes(value) != keys_is_bytes(linitial(array->elements))))
			return NULL;
		array->elements = lappend(array->elements, value);
		array->element_typeid = keys_is_bytes(value) ? BYTEAOID : TEXTOID;
	}
	array->array_typeid = get_array_type(array->element_typeid);
	array->location = -1;
	return (Node *) array;
}

/*
 * Is this clause a condition on the key?  Returns the expression with which the
 * key is compared.
 */
bool
keys_match_clause(PlannerInfo *root, Node *clause, Index relid,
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
	else if (is_orclause(clause))
	{
		right = alternative_keys(root, ((BoolExpr *) clause)->args, relid);
		if (right == NULL)
			return false;
		*condition = KEYS_ANY;
	}
	else
		return false;

	if (bms_is_member(relid, pull_varnos(root, right)) ||
		contain_volatile_functions(right) || contain_subplans(right))
		return false;
	*value = (Expr *) right;
	return true;
}

/* Does this clause limit what the scan reads? */
static bool
limits_scan(PlannerInfo *root, const RestrictInfo *info, Index relid)
{
	KeysCondition condition;
	Expr	   *value;
	List	   *values = NIL;

	return keys_match_clause(root, (Node *) info->clause, relid, &condition,
							 &value) ||
		keys_match_alternatives(root, (Node *) info->clause, relid,
								&values) != NULL;
}

/* ----------------------------------------------------------------
 *	Sizes and paths
 * ----------------------------------------------------------------
 */

/* Does this condition limit a range, rather than name keys? */
static bool
is_range(KeysCondition condition)
{
	return condition != KEYS_EQUAL && condition != KEYS_ANY;
}

/* Does every key that the scan reads pass the table's own clauses? */
bool
keys_range_is_exact(PlannerInfo *root, const RelOptInfo *rel)
{
	ListCell   *cell;

	foreach(cell, rel->baserestrictinfo)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;

		if (!keys_match_clause(root, (Node *) info->clause,
						  rel->relid, &condition, &value) ||
			!is_range(condition) || condition == KEYS_LIKE ||
			!keys_is_bytes(value))
			return false;
	}
	return true;
}

/* The value of an operand, if the planner can know it; otherwise NULL */
static Const *
known_value(PlannerInfo *root, Expr *value)
{
	Node	   *node = strip_relabel(estimate_expression_value(root,
															   (Node *) value));

	return IsA(node, Const) ? (Const *) node : NULL;
}

/*
 * How many keys the scan reads with these clauses (RestrictInfo).  rel->tuples
 * already reflects the bounds that are known.
 */
static double
keys_read(PlannerInfo *root, const RelOptInfo *rel, List *clauses)
{
	double		keys = rel->tuples;
	int			starts = 0;
	int			ends = 0;
	ListCell   *cell;

	foreach(cell, clauses)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;

		if (!keys_match_clause(root, (Node *) info->clause, rel->relid,
						  &condition, &value))
		{
			if (limits_scan(root, info, rel->relid))
				keys = Min(keys, rel->tuples *
						   clause_selectivity(root, (Node *) info,
											  (int) rel->relid, JOIN_INNER,
											  NULL));
		}
		else if (condition == KEYS_EQUAL)
			keys = 1;
		else if (condition == KEYS_ANY)
			keys = Min(keys, pgq_array_length(root, (Node *) value));
		else if (known_value(root, value) == NULL)
		{
			if (condition != KEYS_LESS && condition != KEYS_LESS_EQUAL)
				starts++;
			if (condition != KEYS_GREATER && condition != KEYS_GREATER_EQUAL)
				ends++;
		}
	}
	/* a start and an end are one range */
	keys = Min(keys,
			   rel->tuples * pow(KEYS_RANGE_SELECTIVITY, Max(starts, ends)));
	return clamp_row_est(keys);
}

/*
 * get_relation_stats_hook: a foreign table has no index that could tell that
 * its keys are unique.  The planner would assume 200 different ones, and so
 * expect far too many rows from a join.
 */
static bool
mark_keys_unique(PlannerInfo *root, RangeTblEntry *rte, AttrNumber column,
				 VariableStatData *data)
{
	if (rte->relkind == RELKIND_FOREIGN_TABLE &&
		(column == KEYS_KEY || column == KEYS_KEY_BYTES) &&
		data->rel != NULL && data->rel->fdwroutine != NULL &&
		data->rel->fdwroutine->GetForeignRelSize == keys_get_rel_size)
		data->isunique = true;
	return previous_stats_hook != NULL &&
		previous_stats_hook(root, rte, column, data);
}

void
sql_install_keys_hook(void)
{
	previous_stats_hook = get_relation_stats_hook;
	get_relation_stats_hook = mark_keys_unique;
	table_privilege_install_hook();
}

/*
 * May the planner look how many keys a range has?  PostgreSQL checks privileges
 * only later.  On a proxy, only a join is worth the round trip.
 */
static bool
may_look(PlannerInfo *root, const RelOptInfo *rel, Oid table)
{
	Oid			role = OidIsValid(rel->userid) ? rel->userid : GetUserId();

	if (proxy_is_on() && bms_membership(root->all_baserels) != BMS_MULTIPLE)
		return false;
	return table_is_granted(table, role, ACL_SELECT);
}

/*
 * The number of keys within the known bounds of the table's own clauses.  Adds
 * the clauses that are not conditions on the key to *others.
 */
static double
keys_in_bounds(PlannerInfo *root, const RelOptInfo *rel, Oid table,
			   List **others)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	KeysRange	range = {0};
	ListCell   *cell;

	foreach(cell, rel->baserestrictinfo)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;
		Const	   *bound;

		if (!limits_scan(root, info, rel->relid))
			*others = lappend(*others, info);
		else if (keys_match_clause(root, (Node *) info->clause, rel->relid,
								   &condition, &value) &&
				 is_range(condition) &&
				 (bound = known_value(root, value)) != NULL &&
				 (bound->constisnull ||
				  !keys_narrow_range(&range, condition, bound->constvalue)))
			return 0;
	}
	if (!keys_request_range(range, &request))
		return 0;
	return keys_estimate(&request, may_look(root, rel, table));
}

bool
keys_is_table(Oid table)
{
	return get_rel_relkind(table) == RELKIND_FOREIGN_TABLE &&
		table == get_relname_relid("keys", get_namespace_oid("quorum", true));
}

/* No other foreign table can use the server: it could have other columns */
void
keys_require_table(Oid table)
{
	if (!keys_is_table(table))
		ereport(ERROR,
				(errcode(ERRCODE_FDW_ERROR),
				 errmsg("the server \"pg_quorum\" can only be used by quorum.keys")));
}

/*
 * The old row of an UPDATE or DELETE has the type record.  A join passes only
 * one whole row on, and the statement's own references need the table's type.
 */
static void
set_type_of_old_row(PlannerInfo *root, RelOptInfo *rel, Oid table)
{
	List	   *outputs = get_tlist_exprs(root->processed_tlist, true);
	ListCell   *cell;

	foreach(cell, list_concat(outputs, rel->reltarget->exprs))
	{
		Var		   *var = lfirst(cell);

		if (IsA(var, Var) && (Index) var->varno == rel->relid &&
			var->varattno == InvalidAttrNumber)
			var->vartype = get_rel_type_id(table);
	}
}

/*
 * GetForeignRelSize
 *
 * The planner takes the range for the whole table.  A join usually implies the
 * range that the query names, and the planner would otherwise apply both
 * selectivities.  Too few rows cause worse plans than too many.
 */
void
keys_get_rel_size(PlannerInfo *root, RelOptInfo *rel, Oid table)
{
	List	   *others = NIL;

	keys_require_table(table);
	/* through a parent table, PostgreSQL would return all rows */
	if (planner_rt_fetch(rel->relid, root)->tablesample != NULL)
		keys_refuse("TABLESAMPLE", "Use a condition such as random() < 0.1.");
	/* where MERGE names the table itself, the parser has refused it */
	if (root->parse->commandType == CMD_MERGE &&
		bms_is_member((int) rel->relid, root->all_result_relids))
		keys_refuse("MERGE",
					"Use INSERT ... ON CONFLICT, UPDATE ... FROM or DELETE ... USING.");
	keys_check_ctid_range(root, rel);
	if (rel->relid == (Index) root->parse->resultRelation)
		set_type_of_old_row(root, rel, table);
	rel->tuples = rint(keys_in_bounds(root, rel, table, &others));
	rel->tuples = Max(rel->tuples, MIN_KEYS);
	set_baserel_size_estimates(root, rel);
	rel->rows = keys_read(root, rel, rel->baserestrictinfo) *
		clauselist_selectivity(root, others, 0, JOIN_INNER, NULL);
	rel->rows = clamp_row_est(rel->rows);
}

/* Can keys_readahead.c fetch the keys for these join clauses together? */
static bool
can_read_ahead(PlannerInfo *root, const RelOptInfo *rel, List *clauses)
{
	ListCell   *cell;

	foreach(cell, clauses)
	{
		if (limits_scan(root, lfirst(cell), rel->relid))
			return true;
	}
	return false;
}

/*
 * Add a path.  fdw_private tells the order of the rows: that of key_bytes, or
 * that of key; and whether it is descending.
 */
static void
add_keys_path(PlannerInfo *root, RelOptInfo *rel, List *pathkeys,
			  bool byte_order, bool descending, Relids outer)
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
	if (proxy_is_on() &&
		(param == NULL || !can_read_ahead(root, rel, param->ppi_clauses)))
		startup += ROUND_TRIP_COST * cpu_tuple_cost;
	total = startup +
		read * (2 * cpu_tuple_cost + rel->baserestrictcost.per_tuple);

	if (descending)
		total += read * LOOKUP_COST * cpu_tuple_cost;

	/* without an order, keys that are not text need not be put off */
	if (pathkeys == NIL)
		byte_order = true;
	if (proxy_is_on())
		total += read * SEND_COST * cpu_tuple_cost;
	add_path(rel, (Path *)
			 pgq_foreignscan_path(root, rel, Max(rows, 1), startup, total,
								  pathkeys, outer,
								  list_make2(makeInteger(byte_order),
											 makeInteger(descending))));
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
		Relids		outer;
		ListCell   *other;
		bool		known = false;

		if (!join_clause_is_movable_to(info, rel) ||
			!limits_scan(root, info, rel->relid))
			continue;
		outer = bms_union(info->clause_relids, rel->lateral_relids);
		outer = bms_del_member(outer, rel->relid);
		foreach(other, done)
			known = known || bms_equal(outer, lfirst(other));
		if (known || bms_is_empty(outer))
			continue;
		done = lappend(done, outer);
		add_keys_path(root, rel, NIL, false, false, outer);
	}
}

/* Do the table's own clauses exclude the keys that are not text? */
static bool
has_only_text(const RelOptInfo *rel)
{
	ListCell   *cell;

	foreach(cell, rel->baserestrictinfo)
	{
		Node	   *clause = (Node *) lfirst_node(RestrictInfo, cell)->clause;
		ListCell   *var;

		if (IsA(clause, NullTest) &&
			((NullTest *) clause)->nulltesttype == IS_NOT_NULL)
			clause = (Node *) list_make1(((NullTest *) clause)->arg);
		else if (IsA(clause, OpExpr) && op_strict(((OpExpr *) clause)->opno))
			clause = (Node *) ((OpExpr *) clause)->args;
		else if (IsA(clause, FuncExpr) &&
				 func_strict(((FuncExpr *) clause)->funcid))
			clause = (Node *) ((FuncExpr *) clause)->args;
		else
			continue;
		foreach(var, (List *) clause)
		{
			if (is_key(lfirst(var), rel->relid) &&
				!keys_is_bytes((Expr *) strip_relabel(lfirst(var))))
				return true;
		}
	}
	return false;
}

/*
 * Add the path for the order that the query asks for, if that is the reverse of
 * a column's.  Keys that are not text cannot come first: to find them, all
 * keys must be read.
 */
static void
add_descending_path(PlannerInfo *root, RelOptInfo *rel, List *ascending,
					bool byte_order)
{
	PathKey    *wanted;
	const PathKey *own;

	if (ascending == NIL || root->query_pathkeys == NIL)
		return;
	wanted = linitial(root->query_pathkeys);
	own = linitial(ascending);
	if (wanted->pk_eclass == own->pk_eclass &&
		wanted->pk_opfamily == own->pk_opfamily &&
		pgq_pathkey_direction(wanted) != pgq_pathkey_direction(own) &&
		(byte_order || !wanted->pk_nulls_first || has_only_text(rel)))
		add_keys_path(root, rel, list_make1(wanted), byte_order, true,
					  rel->lateral_relids);
}

/* GetForeignPaths */
void
keys_get_paths(PlannerInfo *root, RelOptInfo *rel, Oid table)
{
	List	   *text_order = column_order(root, rel, KEYS_KEY);
	List	   *byte_order = column_order(root, rel, KEYS_KEY_BYTES);

	add_keys_path(root, rel, text_order, false, false, rel->lateral_relids);
	if (byte_order != NIL)
		add_keys_path(root, rel, byte_order, true, false, rel->lateral_relids);
	add_descending_path(root, rel, text_order, false);
	add_descending_path(root, rel, byte_order, true);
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

/* Conditions as EXPLAIN shows them.  *next counts the operands. */
static void
append_conditions(StringInfo text, PlannerInfo *root, const List *conditions,
				  const List *values, int *next)
{
	static const char *const names[] = {"<", "<=", "=", ">=", ">", "^@", "~~",
	"~", "= ANY"};

	for (int i = 0; i < list_length(conditions); i++)
	{
		Node	   *node = list_nth(conditions, i);
		const List *arms = (const List *) node;

		if (i > 0)
			appendStringInfoString(text, " AND ");
		if (IsA(node, Integer))
		{
			Expr	   *value = list_nth(values, (*next)++);

			appendStringInfo(text, "%s %s%s %s",
							 keys_is_bytes(value) ? "key_bytes" : "key",
							 names[intVal(node) & ~KEYS_EACH],
							 intVal(node) & KEYS_EACH ? " ANY" : "",
							 value_text(root, value));
			continue;
		}
		for (int arm = 0; arm < list_length(arms); arm++)
		{
			appendStringInfoString(text, arm == 0 ? "(" : " OR ");
			append_conditions(text, root, list_nth(arms, arm), values, next);
		}
		appendStringInfoChar(text, ')');
	}
}

/*
 * The rows of a range that a proxy fetches first; 0: all.  A query with LIMIT
 * or EXISTS, a cursor and a join on a range may stop early.
 */
static int
first_fetch(PlannerInfo *root, const ForeignPath *path)
{
	if (root->tuple_fraction <= 0 && path->path.param_info == NULL)
		return 0;
	return (int) Min(Max(root->limit_tuples, FEW_ROWS), PG_INT32_MAX);
}

/* GetForeignPlan */
ForeignScan *
keys_get_plan(PlannerInfo *root, RelOptInfo *rel, Oid table, ForeignPath *path,
			  List *tlist, List *clauses, Plan *outer_plan)
{
	List	   *conditions = NIL;
	List	   *values = NIL;
	List	   *others = NIL;
	List	   *columns = NIL;
	List	   *filters = extract_actual_clauses(clauses, false);
	List	   *rechecks = NIL;
	List	   *private;
	Bitmapset  *used = NULL;
	StringInfoData text;
	ListCell   *cell;
	int			column = -1;
	int			shown = 0;

	keys_plan_locks(root, rel->relid);
	initStringInfo(&text);
	pull_varattnos((Node *) rel->reltarget->exprs, rel->relid, &used);
	foreach(cell, clauses)
	{
		RestrictInfo *info = lfirst_node(RestrictInfo, cell);
		KeysCondition condition;
		Expr	   *value;

		if (IsA(info->clause, CurrentOfExpr))
			keys_refuse("WHERE CURRENT OF",
						"Fetch the column key, and name that key in WHERE.");
		pull_varattnos((Node *) info->clause, rel->relid, &used);
		if (info->pseudoconstant)
			continue;
		if (!keys_match_clause(root, (Node *) info->clause, rel->relid,
							   &condition, &value))
		{
			others = lappend(others, info->clause);
			continue;
		}

		/*
		 * The scan reads exactly the keys of the first list.  A filter would
		 * search the whole list again for each of them.
		 */
		if (condition == KEYS_ANY && rechecks == NIL)
		{
			rechecks = list_make1(info->clause);
			filters = list_delete_ptr(filters, info->clause);
		}
		conditions = lappend(conditions, makeInteger((int) condition));
		values = lappend(values, value);
	}
	foreach(cell, others)
	{
		Node	   *condition = keys_match_alternatives(root, lfirst(cell),
														rel->relid, &values);

		if (condition != NULL)
			conditions = lappend(conditions, condition);
	}
	append_conditions(&text, root, conditions, values, &shown);
	keys_check_system_columns(used);
	while ((column = bms_next_member(used, column)) >= 0)
		columns = lappend_int(columns,
							  column + FirstLowInvalidHeapAttributeNumber);

	private = list_make5(conditions, columns, linitial(path->fdw_private),
						 makeString(text.data),
						 makeInteger(first_fetch(root, path)));
	private = lappend(private, makeInteger(-1));
	private = lappend(private, lsecond(path->fdw_private));
	return make_foreignscan(tlist, filters, rel->relid, values, private, NIL,
							rechecks, outer_plan);
}
