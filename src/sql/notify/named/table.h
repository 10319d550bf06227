/*-------------------------------------------------------------------------
 *
 * table.h
 *	  The named watches that are rows of quorum.named_watch.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/notify/named/table.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_NOTIFY_NAMED_TABLE_H
#define PGQ_NOTIFY_NAMED_TABLE_H

#include "access/htup.h"

#include "store/named_watches.h"

/* InvalidOid if this database does not have the extension */
extern Oid	named_table_oid(void);

/* The watch in a row.  It may not be valid. */
extern Quorum__NamedWatch *named_table_decode(Relation table, HeapTuple row);

/* The row of a channel, or for NULL all: a list of Quorum__NamedWatch * */
extern List *named_table_read(const char *channel);

/*
 * Both wait for a transaction that changes this row; false if nothing is done
 */
extern bool named_table_insert(const Quorum__NamedWatch *watch);
extern bool named_table_delete(const char *channel);

#endif							/* PGQ_NOTIFY_NAMED_TABLE_H */
