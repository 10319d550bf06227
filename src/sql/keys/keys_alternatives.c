/*-------------------------------------------------------------------------
 *
 * keys_alternatives.c
 *	  quorum.keys: the planner finds an OR of conditions on the key.
 *
 * Each arm of the OR needs such a condition.  What else it has is left out, so
 * the ranges can be too wide.  The executor checks the whole clause again.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_alternatives.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"

#include "sql/keys/keys.h"

/* key LIKE ANY (array) and its like, as a condition with KEYS_EACH; or NULL */
static Node *
match_array(PlannerInfo *root, const ScalarArrayOpExpr *op, Index relid,
			List **values)
{
	Expr	   *plain = make_opclause(op->opno, BOOLOID, false,
									  linitial(op->args), lsecond(op->args),
									  InvalidOid, op->inputcollid);
	KeysCondition condition;
	Expr	   *value;

	if (!op->useOr ||
		!keys_match_clause(root, (Node *) plain, relid, &condition, &value))
		return NULL;
	*values = lappend(*values, value);
	return (Node *) makeInteger((int) condition | KEYS_EACH);
}

/* The conditions of one arm; NIL if it allows any key */
static List *
match_arm(PlannerInfo *root, Node *arm, Index relid, List **values)
{
	List	   *conditions = NIL;
	ListCell   *cell;

	foreach(cell, make_ands_implicit((Expr *) arm))
	{
		Node	   *found = keys_match_alternatives(root, lfirst(cell), relid,
													values);
		KeysCondition condition;
		Expr	   *value;

		if (found == NULL &&
			keys_match_clause(root, lfirst(cell), relid, &condition, &value))
		{
			Assert(condition != KEYS_ANY);
			found = (Node *) makeInteger((int) condition);
			*values = lappend(*values, value);
		}
		if (found != NULL)
			conditions = lappend(conditions, found);
	}
	return conditions;
}

Node *
keys_match_alternatives(PlannerInfo *root, Node *clause, Index relid,
						List **values)
{
	List	   *arms = NIL;
	List	   *operands = NIL;
	ListCell   *cell;

	check_stack_depth();
	if (IsA(clause, ScalarArrayOpExpr))
		return match_array(root, (ScalarArrayOpExpr *) clause, relid, values);
	if (!is_orclause(clause))
		return NULL;
	foreach(cell, ((BoolExpr *) clause)->args)
	{
		List	   *arm = match_arm(root, lfirst(cell), relid, &operands);

		if (arm == NIL)
			return NULL;
		arms = lappend(arms, arm);
	}
	*values = list_concat(*values, operands);
	return (Node *) arms;
}
