/*-------------------------------------------------------------------------
 *
 * keys_rows.c
 *	  The batch of rows that a scan of quorum.keys has read.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/keys/keys_rows.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "json/pbjson.h"
#include "proxy/proxy.h"
#include "util/recode.h"
#include "settings/prefix.h"
#include "sql/keys/keys_scan.h"
#include "sql/mixed_encodings.h"
#include "store/mvcc/encoding.h"

/* Convert text in place; false if that is not possible */
bool
keys_convert(ProtobufCBinaryData *text, int from, int to)
{
	char	   *converted = recode(text->data, text->len, from, to);

	if (converted == NULL)
		return false;
	text->data = (uint8_t *) converted;
	text->len = strlen(converted);
	return true;
}

/* Set a column of the type text, and its counterpart of the type bytea */
static void
set_string(const KeysScan *scan, ProtobufCBinaryData string, KeysRow *row,
		   KeysColumn as_text, KeysColumn as_bytes)
{
	if (!scan->needed[as_text] && !scan->needed[as_bytes])
		return;
	/* a proxy makes its text from the bytes */
	if (scan->needed[as_text] || proxy_is_client())
		text_require_unambiguous(string);
	row->values[as_text - 1] = row->values[as_bytes - 1] =
		sql_bytes_datum(&string, SQL_BYTES);
	row->isnull[as_bytes - 1] = false;
	if (!scan->needed[as_text])
		return;
	if (!scan->converts)
		row->isnull[as_text - 1] = !pbjson_is_text(string.data, string.len);
	else if (keys_convert(&string, scan->member_encoding,
						  GetDatabaseEncoding()))
	{
		row->values[as_text - 1] = sql_bytes_datum(&string, SQL_BYTES);
		row->isnull[as_text - 1] = false;
	}
}

/* A proxy gets the store's own form, and makes the rows itself */
static Datum
revision_datum(int64 revision)
{
	if (unlikely(revision == 0) && !proxy_is_client())
		revision = SQL_NO_REVISION;
	return Int64GetDatum(revision);
}

/* Fill a row with the columns that are needed */
void
keys_set_row(const KeysScan *scan, const Mvccpb__KeyValue *kv, KeysRow *row)
{
	ProtobufCBinaryData value = kv->value;
	ProtobufCBinaryData key = kv->key;

	memset(row->isnull, true, sizeof(row->isnull));
	/* for a proxy, the member has done so */
	if (scan->prefix.len > 0 && !proxy_is_on())
		key = prefix_remove(scan->prefix, key);
	set_string(scan, key, row, KEYS_KEY, KEYS_KEY_BYTES);
	set_string(scan, value, row, KEYS_VALUE, KEYS_VALUE_BYTES);
	if (scan->needed[KEYS_VALUE_JSON])
		text_require_unambiguous(value);
	if (scan->needed[KEYS_VALUE_JSON] &&
		(!scan->converts ||
		 keys_convert(&value, scan->member_encoding, GetDatabaseEncoding())))
	{
		Jsonb	   *json = json_try_parse((const char *) value.data, value.len);

		row->values[KEYS_VALUE_JSON - 1] = JsonbPGetDatum(json);
		row->isnull[KEYS_VALUE_JSON - 1] = json == NULL;
	}
	row->values[KEYS_CREATE_REVISION - 1] = revision_datum(kv->create_revision);
	row->values[KEYS_MOD_REVISION - 1] = revision_datum(kv->mod_revision);
	row->values[KEYS_VERSION - 1] = Int64GetDatum(kv->version);
	row->values[KEYS_LEASE - 1] = Int64GetDatum(kv->lease);
	memset(&row->isnull[KEYS_CREATE_REVISION - 1], false, 4);
}

/* May another key be added to the batch? */
bool
keys_have_room(const KeysScan *scan)
{
	return scan->nread < (scan->returned ? BATCH : FIRST_BATCH) &&
		scan->bytes < BATCH_BYTES;
}

/* StoreKvVisit: add a row to the batch; false when the batch is full */
bool
keys_add_row(const Mvccpb__KeyValue *kv, void *arg)
{
	KeysScan   *scan = arg;
	KeysRow    *row;
	MemoryContext old;

	CHECK_FOR_INTERRUPTS();
	if (!store_permits(scan->permissions, STORE_READ,
					   (const char *) kv->key.data, kv->key.len, NULL, 0))
		return true;
	scan->rows = array_grow(scan->rows, scan->nrows, &scan->max_rows,
							sizeof(KeysRow));
	row = &scan->rows[scan->nrows];
	scan->keys_read++;
	scan->nread++;
	scan->bytes += kv->key.len + kv->value.len;
	old = MemoryContextSwitchTo(scan->batch_context);
	keys_set_row(scan, kv, row);
	MemoryContextSwitchTo(old);
	if (!scan->byte_order && scan->needed[KEYS_KEY] &&
		row->isnull[KEYS_KEY - 1])
	{
		if (scan->not_text == NULL)
		{
			old = MemoryContextSwitchTo(scan->context);
			scan->not_text = tuplestore_begin_heap(false, false, work_mem);
			MemoryContextSwitchTo(old);
		}
		tuplestore_putvalues(scan->not_text, scan->desc, row->values,
							 row->isnull);
	}
	else
		scan->nrows++;
	return keys_have_room(scan);
}

/* Empty the batch, and free the values of its rows */
void
keys_forget_rows(KeysScan *scan)
{
	MemoryContextReset(scan->batch_context);
	scan->nrows = scan->nread = scan->next_row = 0;
	scan->bytes = 0;
	scan->tried_ahead = false;
}

/* Make a batch of the next rows of the spool */
void
keys_unspool(KeysScan *scan)
{
	MemoryContext old = MemoryContextSwitchTo(scan->context);

	keys_forget_rows(scan);
	while (keys_have_room(scan) &&
		   tuplestore_gettupleslot(scan->spool, true, false, scan->stored))
	{
		HeapTuple	tuple;
		KeysRow    *row;

		scan->rows = array_grow(scan->rows, scan->nrows, &scan->max_rows,
								sizeof(KeysRow));
		row = &scan->rows[scan->nrows++];
		MemoryContextSwitchTo(scan->batch_context);
		tuple = ExecCopySlotHeapTuple(scan->stored);
		MemoryContextSwitchTo(scan->context);
		heap_deform_tuple(tuple, scan->desc, row->values, row->isnull);
		scan->nread++;
		scan->bytes += tuple->t_len;
	}
	MemoryContextSwitchTo(old);
}
