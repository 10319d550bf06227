/*-------------------------------------------------------------------------
 *
 * keys_columns.c
 *	  From the columns of a row of quorum.keys to a key and its value.
 *
 * Several columns show the same bytes.  A statement may assign more than one of
 * them, as a copy of a row and an object mapper do.  They must then agree.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_columns.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "optimizer/appendinfo.h"
#include "optimizer/optimizer.h"
#include "utils/rel.h"

#include "util/bytes.h"
#include "json/pbjson.h"
#include "sql/keys/keys_modify.h"
#include "sql/mixed_encodings.h"

/* The columns that show the same bytes, the most exact first; 0 ends them */
static const KeysColumn key_forms[] = {KEYS_KEY_BYTES, KEYS_KEY, 0};
static const KeysColumn value_forms[] = {KEYS_VALUE_BYTES, KEYS_VALUE,
KEYS_VALUE_JSON, 0};

static const char *
name_of(const KeysAssignment *assignment, KeysColumn column)
{
	return NameStr(TupleDescAttr(RelationGetDescr(assignment->table),
								 column - 1)->attname);
}

static bool
is_assigned(const KeysAssignment *assignment, KeysColumn column)
{
	return assignment->old == NULL ||
		bms_is_member(KEYS_COLUMN_BIT(column), assignment->assigned);
}

/* For a column of variable length.  A trigger can change any column. */
static bool
is_changed(const KeysAssignment *assignment, KeysColumn column)
{
	const KeysRow *row = assignment->row;
	const KeysRow *old = assignment->old;
	int			i = (int) column - 1;

	if (old == NULL)
		return true;
	if (row->isnull[i] || old->isnull[i])
		return row->isnull[i] != old->isnull[i];
	return !bytes_same(bytes_of_datum(row->values[i]),
					   bytes_of_datum(old->values[i]));
}

/*
 * Does the statement write back a row that was read in its present state?  Only
 * then is it certain that a column which stays the same was not edited.
 */
static bool
is_written_back(const KeysAssignment *assignment)
{
	int			i = KEYS_MOD_REVISION - 1;

	return assignment->old != NULL &&
		is_assigned(assignment, KEYS_MOD_REVISION) &&
		!assignment->row->isnull[i] &&
		DatumGetInt64(assignment->row->values[i]) != 0 &&
		DatumGetInt64(assignment->row->values[i]) ==
		DatumGetInt64(assignment->old->values[i]);
}

/* What the store would keep for a column that is not null */
static ProtobufCBinaryData
stored_bytes(const KeysAssignment *assignment, KeysColumn column)
{
	Datum		datum = assignment->row->values[column - 1];
	ProtobufCBinaryData text;
	uint8	   *converted;

	if (column == KEYS_VALUE_JSON)
	{
		Jsonb	   *json = DatumGetJsonbP(datum);

		text = bytes_of_string(JsonbToCString(NULL, &json->root,
											  (int) VARSIZE(json)));
	}
	else
		text = bytes_of_datum(datum);
	if (column == KEYS_KEY_BYTES || column == KEYS_VALUE_BYTES)
		return text;
	text_require_unambiguous(text);
	converted = pg_do_encoding_conversion(text.data, (int) text.len,
										  GetDatabaseEncoding(),
										  assignment->encoding);
	return converted == text.data ? text : bytes_of_string((char *) converted);
}

/* Does a column that is not null show these bytes? */
static bool
shows(const KeysAssignment *assignment, KeysColumn column,
	  ProtobufCBinaryData bytes)
{
	Jsonb	   *given;
	Jsonb	   *json;

	if (column != KEYS_VALUE_JSON)
		return bytes_same(stored_bytes(assignment, column), bytes);
	if (assignment->encoding != GetDatabaseEncoding() &&
		!keys_convert(&bytes, assignment->encoding, GetDatabaseEncoding()))
		return false;
	given = DatumGetJsonbP(assignment->row->values[column - 1]);
	json = json_try_parse((const char *) bytes.data, bytes.len);
	return json != NULL && compareJsonbContainers(&json->root, &given->root) == 0;
}

/*
 * A column that cannot show the bytes is NULL, and an object mapper writes that
 * back.  But value || 'x' is NULL too, and was meant as a change.
 */
static void
refuse_computed_null(const KeysAssignment *assignment, const KeysColumn *forms)
{
	for (const KeysColumn *form = forms; *form != 0; form++)
	{
		if (assignment->row->isnull[*form - 1] &&
			list_member_int(assignment->computed, (int) *form))
			ereport(ERROR,
					(errcode(ERRCODE_NOT_NULL_VIOLATION),
					 errmsg("null value in column \"%s\" of quorum.keys",
							name_of(assignment, *form)),
					 errdetail("The column was null before, because the stored bytes are not %s.",
							   *form == KEYS_VALUE_JSON ? "JSON" : "text"),
					 errhint("Change %s, or skip such rows with %s IS NOT NULL.",
							 name_of(assignment, forms[0]),
							 name_of(assignment, *form)),
					 errtablecol(assignment->table, *form)));
	}
}

/* The bytes that the row has in these columns */
static ProtobufCBinaryData
bytes_in(const KeysAssignment *assignment, const KeysColumn *forms)
{
	bool		written_back = is_written_back(assignment);
	bool		changed = false;
	ProtobufCBinaryData bytes = {0};
	KeysColumn	source = 0;

	for (const KeysColumn *form = forms; *form != 0; form++)
	{
		if (is_changed(assignment, *form))
			changed = true;
		else if (written_back || !is_assigned(assignment, *form))
			continue;
		if (assignment->row->isnull[*form - 1])
			continue;
		if (source == 0)
		{
			source = *form;
			bytes = stored_bytes(assignment, source);
		}
		else if (!shows(assignment, *form, bytes))
			ereport(ERROR,
					(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
					 errmsg("columns \"%s\" and \"%s\" of quorum.keys contradict each other",
							name_of(assignment, *form),
							name_of(assignment, source)),
					 errhint("Assign only one of them.  In an object mapper, map only one.")));
	}
	if (!changed)
	{
		refuse_computed_null(assignment, forms);
		return bytes_of_datum(assignment->old->values[forms[0] - 1]);
	}
	if (source == 0)
		ereport(ERROR,
				(errcode(ERRCODE_NOT_NULL_VIOLATION),
				 errmsg("null value in column \"%s\" of quorum.keys",
						name_of(assignment, forms[1])),
				 errtablecol(assignment->table, forms[1])));
	return bytes;
}

/*
 * The store sets the revisions and the version.  They may come with the rest of
 * a row, but a statement that assigns nothing else is a mistake.
 */
static void
require_writable_column(const KeysAssignment *assignment)
{
	for (int column = 1; column <= KEYS_COLUMNS; column++)
	{
		if ((column < KEYS_CREATE_REVISION || column > KEYS_VERSION) &&
			is_assigned(assignment, column))
			return;
	}
	ereport(ERROR,
			(errcode(ERRCODE_GENERATED_ALWAYS),
			 errmsg("the revisions and the version of a key cannot be updated"),
			 errdetail("The store sets them with each write.")));
}

void
keys_from_columns(const KeysAssignment *assignment, Mvccpb__KeyValue *kv)
{
	const KeysRow *row = assignment->row;

	require_writable_column(assignment);
	kv->key = bytes_in(assignment, key_forms);
	kv->value = bytes_in(assignment, value_forms);
	kv->lease = row->isnull[KEYS_LEASE - 1] ? 0 :
		DatumGetInt64(row->values[KEYS_LEASE - 1]);
}

/* Bulk updates keep some rows as they are by CASE or COALESCE */
static bool
is_computed_from(Expr *expression, Index relid, const KeysColumn *forms)
{
	Bitmapset  *columns = NULL;

	while (IsA(expression, RelabelType))
		expression = ((RelabelType *) expression)->arg;
	if (IsA(expression, Var) || IsA(expression, CaseExpr) ||
		IsA(expression, CoalesceExpr))
		return false;
	pull_varattnos((Node *) expression, relid, &columns);
	for (const KeysColumn *form = forms; *form != 0; form++)
	{
		if (bms_is_member(KEYS_COLUMN_BIT(*form), columns))
			return true;
	}
	return false;
}

List *
keys_plan_computed(PlannerInfo *root, ModifyTable *plan, Index relid, int index)
{
	List	   *entries = plan->onConflictSet;
	List	   *columns = plan->onConflictCols;
	List	   *computed = NIL;

	if (plan->operation == CMD_UPDATE)
		get_translated_update_targetlist(root, relid, &entries, &columns);
	for (int i = 0; i < list_length(columns); i++)
	{
		int			column = list_nth_int(columns, i);

		if (is_computed_from(list_nth_node(TargetEntry, entries, i)->expr, relid,
							 column == KEYS_KEY ? key_forms : value_forms))
			computed = lappend_int(computed, column);
	}
	return computed;
}
