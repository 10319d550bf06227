/*-------------------------------------------------------------------------
 *
 * stored_rows.c
 *	  The census of the store as rows for shared memory and for refusals.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/stored_rows.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/admission/stored_rows.h"

static void
set_prefix(StoredRow *row, ProtobufCBinaryData prefix)
{
	row->prefix_len = Min(prefix.len, sizeof(row->prefix));
	memcpy(row->prefix, prefix.data, row->prefix_len);
}

StoredRow
stored_row_of_role(const Census *census, const CensusRole *role)
{
	Holding		holding = census_holding(census, role);
	StoredRow	row = {.keys = holding.keys, .bytes = holding.bytes,
	.quota = role->quota};

	strlcpy(row.role, role->name, sizeof(row.role));
	set_prefix(&row, *(ProtobufCBinaryData *) linitial(role->prefixes));
	return row;
}

StoredRow
stored_row_of_account(const Account *account)
{
	StoredRow	row = {.keys = account->keys, .bytes = account->bytes};

	set_prefix(&row, account->prefix);
	return row;
}

/* Large writes are refused well before the whole share is taken */
static bool
fills(Margin margin, int64 growth)
{
	return growth > 0 && !margin_has_share(margin, 4 * growth, 0);
}

/* A row that fills the store must not be left out for its size */
static bool
matters_more(const StoredRow *a, const StoredRow *b)
{
	return a->fills != b->fills ? a->fills : a->bytes > b->bytes;
}

/* Add a row to a list of those that matter most, which is in that order */
static List *
keep(List *rows, int most, const StoredRow *row)
{
	int			at = list_length(rows);
	StoredRow  *copy;

	while (at > 0 && matters_more(row, list_nth(rows, at - 1)))
		at--;
	if (at == most)
		return rows;
	copy = list_length(rows) == most ? llast(rows) : palloc(sizeof(StoredRow));
	*copy = *row;
	return list_insert_nth(list_truncate(rows, most - 1), at, copy);
}

static int
larger_first(const ListCell *a, const ListCell *b)
{
	const StoredRow *one = lfirst(a);
	const StoredRow *other = lfirst(b);

	return (one->bytes < other->bytes) - (one->bytes > other->bytes);
}

void
stored_rows_publish(const Census *census, Margin margin)
{
	const Ledger *ledger = census_ledger(census);
	List	   *roles = NIL;
	List	   *others = NIL;
	List	   *rows;
	ListCell   *cell;

	foreach(cell, census_roles(census))
	{
		StoredRow	row = stored_row_of_role(census, lfirst(cell));

		row.fills = fills(margin, census_holding(census, lfirst(cell)).growth);
		roles = keep(roles, STORED_ROLES, &row);
	}
	foreach(cell, ledger_accounts(ledger))
	{
		const Account *account = lfirst(cell);
		StoredRow	row;

		if (account->is_named)
			continue;
		row = stored_row_of_account(account);
		row.fills = fills(margin, ledger_growth(ledger, account));
		others = keep(others, STORED_PREFIXES, &row);
	}
	rows = list_concat(roles, others);
	list_sort(rows, larger_first);
	stored_publish(rows, census_is_complete(census));
}
