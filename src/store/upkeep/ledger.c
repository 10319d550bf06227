/*-------------------------------------------------------------------------
 *
 * ledger.c
 *	  Keys and bytes by prefix, in the writer's memory.
 *
 * A key counts for each named prefix that it has.  If it has none, it counts
 * for its first component.  There can be as many components as keys.  So those
 * with the same first byte form a group, and a group with too many accounts
 * shortens its prefixes until enough of them are the same.  Random keys of one
 * application then blur only the accounts that begin like them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/upkeep/ledger.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/upkeep/ledger.h"

#define COMPONENT_BYTES		64

/* So many digits in a row are a serial number, and no part of a name */
#define SERIAL_DIGITS		3

int			ledger_group_limit = 128;

typedef struct Group
{
	List	   *accounts;		/* ordered by prefix; none is empty */
	size_t		dropped;		/* from COMPONENT_BYTES, for its prefixes */
} Group;

struct Ledger
{
	MemoryContext context;
	uint64		period;
	List	   *named;			/* ordered by prefix */
	Group		groups[PG_UINT8_MAX + 1];
};

static Account *
account_at(const List *accounts, int at)
{
	return list_nth(accounts, at);
}

/* The number of accounts whose prefix is not greater than these bytes */
static int
count_up_to(const List *accounts, ProtobufCBinaryData bytes)
{
	int			low = 0;
	int			high = list_length(accounts);

	while (low < high)
	{
		int			middle = (low + high) / 2;

		if (bytes_order(account_at(accounts, middle)->prefix, bytes) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* The prefix is in the same chunk of memory */
static Account *
make_account(ProtobufCBinaryData prefix)
{
	Account    *account = palloc0(sizeof(Account) + prefix.len);

	account->prefix = bytes_of(memcpy(account + 1, prefix.data, prefix.len),
							   prefix.len);
	return account;
}

/* ---------- named accounts ---------- */

static Account *
find_named(const Ledger *ledger, ProtobufCBinaryData key)
{
	int			at = count_up_to(ledger->named, key);
	Account    *account = at > 0 ? account_at(ledger->named, at - 1) : NULL;

	while (account != NULL && !bytes_have_prefix(key, account->prefix))
		account = account->outer;
	return account;
}

Ledger *
ledger_create(MemoryContext parent, const List *prefixes)
{
	MemoryContext context = AllocSetContextCreate(parent, "quorum ledger",
												  ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	Ledger	   *ledger = palloc0(sizeof(Ledger));
	ListCell   *cell;

	ledger->context = context;
	foreach(cell, prefixes)
	{
		Account    *account = make_account(*(ProtobufCBinaryData *) lfirst(cell));

		account->is_named = true;
		account->outer = find_named(ledger, account->prefix);
		ledger->named = lappend(ledger->named, account);
	}
	MemoryContextSwitchTo(old);
	return ledger;
}

void
ledger_destroy(Ledger *ledger)
{
	if (ledger != NULL)
		MemoryContextDelete(ledger->context);
}

bool
ledger_names(const Ledger *ledger, const List *prefixes)
{
	if (list_length(ledger->named) != list_length(prefixes))
		return false;
	for (int i = 0; i < list_length(prefixes); i++)
	{
		if (!bytes_same(account_at(ledger->named, i)->prefix,
						*(ProtobufCBinaryData *) list_nth(prefixes, i)))
			return false;
	}
	return true;
}

/* ---------- the other accounts ---------- */

/* Many applications begin all keys with a slash */
static size_t
start_of_name(ProtobufCBinaryData key)
{
	return key.len > 1 && key.data[0] == '/';
}

static int
group_of(ProtobufCBinaryData key)
{
	return key.len > 0 ? key.data[start_of_name(key)] : 0;
}

/* Up to the first separator, or without one, up to a serial number */
static ProtobufCBinaryData
component_of(const Group *group, ProtobufCBinaryData key)
{
	size_t		len = Min(key.len, COMPONENT_BYTES);
	size_t		end = len;
	int			digits = 0;

	for (size_t i = start_of_name(key) + 1; i < len; i++)
	{
		if (key.data[i] == '/' || key.data[i] == ':')
		{
			end = i + 1;
			break;
		}
		digits = key.data[i] >= '0' && key.data[i] <= '9' ? digits + 1 : 0;
		if (digits == SERIAL_DIGITS)
			end = Min(end, i + 1 - digits);
	}
	return bytes_of(key.data, Min(end, COMPONENT_BYTES - group->dropped));
}

/* Also returns where the account is in its group, or belongs */
static Account *
find_unnamed(const Group *group, ProtobufCBinaryData component, int *at)
{
	*at = count_up_to(group->accounts, component);
	if (*at == 0 ||
		!bytes_same(account_at(group->accounts, *at - 1)->prefix, component))
		return NULL;
	return account_at(group->accounts, --*at);
}

static void
remove_account(Group *group, int at)
{
	pfree(account_at(group->accounts, at));
	group->accounts = list_delete_nth_cell(group->accounts, at);
	if (group->accounts == NIL)
		group->dropped = 0;
}

static void
add_growth(const Ledger *ledger, Account *account, int64 bytes)
{
	int64		growth = ledger_growth(ledger, account) + bytes;

	account->growth = Max(growth, 0);
	account->period = ledger->period;
}

/* Take one byte from the longest prefixes that a group may have */
static void
shorten_prefixes(Ledger *ledger, Group *group)
{
	size_t		longest = COMPONENT_BYTES - ++group->dropped;
	Account    *last = NULL;

	for (int at = 0; at < list_length(group->accounts);)
	{
		Account    *account = account_at(group->accounts, at);

		account->prefix.len = Min(account->prefix.len, longest);
		if (last != NULL && bytes_same(last->prefix, account->prefix))
		{
			last->keys += account->keys;
			last->bytes += account->bytes;
			add_growth(ledger, last, ledger_growth(ledger, account));
			remove_account(group, at);
			continue;
		}
		last = account;
		at++;
	}
}

/* ---------- all accounts ---------- */

const Account *
ledger_find(const Ledger *ledger, ProtobufCBinaryData key)
{
	const Group *group = &ledger->groups[group_of(key)];
	Account    *named = find_named(ledger, key);
	int			at;

	return named != NULL ? named :
		find_unnamed(group, component_of(group, key), &at);
}

List *
ledger_accounts(const Ledger *ledger)
{
	List	   *accounts = list_copy(ledger->named);

	for (size_t i = 0; i < lengthof(ledger->groups); i++)
		accounts = list_concat(accounts, ledger->groups[i].accounts);
	return accounts;
}

bool
ledger_has_one_user(const Ledger *ledger)
{
	int			users = 0;

	for (int i = 0; i < list_length(ledger->named); i++)
		users += account_at(ledger->named, i)->bytes > 0;
	for (size_t i = 0; i < lengthof(ledger->groups); i++)
		users += list_length(ledger->groups[i].accounts);
	return users <= 1;
}

static void
book(Ledger *ledger, Account *account, int keys, int64 bytes, int64 growth)
{
	add_growth(ledger, account, growth);
	for (; account != NULL; account = account->outer)
	{
		account->keys += keys;
		account->bytes += bytes;
	}
}

static void
book_key(Ledger *ledger, ProtobufCBinaryData key, int keys, int64 bytes,
		 int64 growth)
{
	Account    *account = find_named(ledger, key);
	Group	   *group = &ledger->groups[group_of(key)];
	ProtobufCBinaryData component;
	int			at;

	if (account != NULL)
	{
		book(ledger, account, keys, bytes, growth);
		return;
	}
	component = component_of(group, key);
	account = find_unnamed(group, component, &at);
	if (account == NULL)
	{
		MemoryContext old;

		/* only a damaged store loses a version that it never had */
		if (bytes <= 0)
			return;
		old = MemoryContextSwitchTo(ledger->context);
		account = make_account(component);
		group->accounts = list_insert_nth(group->accounts, at, account);
		MemoryContextSwitchTo(old);
	}
	book(ledger, account, keys, Max(bytes, -account->bytes), growth);
	if (account->bytes == 0)
		remove_account(group, at);
	while (list_length(group->accounts) > ledger_group_limit)
		shorten_prefixes(ledger, group);
}

void
ledger_add(Ledger *ledger, ProtobufCBinaryData key, int keys, int64 bytes)
{
	book_key(ledger, key, keys, bytes, 0);
}

void
ledger_change(Ledger *ledger, ProtobufCBinaryData key, int keys, int64 bytes)
{
	book_key(ledger, key, keys, bytes, bytes);
}

/* ---------- growth ---------- */

int64
ledger_growth(const Ledger *ledger, const Account *account)
{
	return account != NULL && account->period == ledger->period ?
		account->growth : 0;
}

void
ledger_begin_period(Ledger *ledger)
{
	ledger->period++;
}

void
ledger_take_growth(Ledger *ledger, const Ledger *from)
{
	List	   *accounts = ledger_accounts(ledger);
	ListCell   *cell;

	ledger_begin_period(ledger);
	foreach(cell, accounts)
	{
		Account    *account = lfirst(cell);
		int64		growth = ledger_growth(from,
										   ledger_find(from, account->prefix));

		add_growth(ledger, account, Min(growth, account->bytes));
	}
	list_free(accounts);
}
