/*-------------------------------------------------------------------------
 *
 * ledger.h
 *	  Keys and bytes by prefix, in the writer's memory.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/ledger.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_LEDGER_H
#define PGQ_STORE_LEDGER_H

#include "nodes/pg_list.h"

#include "util/bytes.h"

/* The keys that begin with a prefix */
typedef struct Account
{
	ProtobufCBinaryData prefix;
	bool		is_named;		/* the prefix was given to ledger_create() */
	struct Account *outer;		/* the next named one that has these keys */
	int64		keys;			/* these two are also in the outer ones */
	int64		bytes;
	int64		growth;			/* see ledger_growth() */
	uint64		period;			/* of the growth */
} Account;

typedef struct Ledger Ledger;

/* The most unnamed accounts with one first byte; tests lower it */
extern int	ledger_group_limit;

/* With a named account for each ProtobufCBinaryData * of a sorted list */
extern Ledger *ledger_create(MemoryContext parent, const List *prefixes);
extern void ledger_destroy(Ledger *ledger);
extern bool ledger_names(const Ledger *ledger, const List *prefixes);

/* The innermost account of a key; NULL if it would be a new one */
extern const Account *ledger_find(const Ledger *ledger, ProtobufCBinaryData key);

/* All of them, in a new list.  They last until the ledger changes. */
extern List *ledger_accounts(const Ledger *ledger);

/* Is there at most one account with any bytes? */
extern bool ledger_has_one_user(const Ledger *ledger);

/* Both numbers may be negative.  The first is for what was there before. */
extern void ledger_add(Ledger *ledger, ProtobufCBinaryData key, int keys,
					   int64 bytes);
extern void ledger_change(Ledger *ledger, ProtobufCBinaryData key, int keys,
						  int64 bytes);

/*
 * The bytes that changes have added since the period began, less those removed
 * after them.  0 for NULL.
 */
extern int64 ledger_growth(const Ledger *ledger, const Account *account);
extern void ledger_begin_period(Ledger *ledger);

/* Continue the period of another ledger, for the accounts that both have */
extern void ledger_take_growth(Ledger *ledger, const Ledger *from);

#endif							/* PGQ_STORE_LEDGER_H */
