/*-------------------------------------------------------------------------
 *
 * policy.c
 *	  What the operator has decided for all members: retention and logins.
 *
 * The retention is in the meta.  Logins are items without versions, for the same
 * reasons as members (members.c).  A dropped login leaves its name, so that a
 * member that was away drops the role too.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/password.h"
#include "store/pbmem.h"
#include "store/policy.h"
#include "store/policy_apply.h"

#define DAY_MS				(INT64CONST(24) * 3600 * 1000)
#define RETENTION_MAX_DAYS	366
#define RETENTION_DIGITS	15

/* Not NAMEDATALEN: all members must refuse the same commands */
#define LOGIN_NAME_BYTES	63
#define VERIFIER_BYTES		1024

typedef struct LoginEdit
{
	char	   *name;
	char	   *data;
	size_t		len;
} LoginEdit;

bool
policy_parse_retention(const char *amount, Retention *retention)
{
	static const char units[] = "smhd";
	static const int64 unit_ms[] = {1000, 60000, 3600000, DAY_MS};
	size_t		digits = strspn(amount, "0123456789");
	const char *unit = amount + digits;
	int64		number = digits <= RETENTION_DIGITS ?
		strtoll(amount, NULL, 10) : 0;
	int64		ms;

	*retention = (Retention) {0};
	if (digits == 0 || number == 0)
		return strcmp(amount, "all") == 0;
	if (strcmp(unit, " revisions") == 0)
	{
		retention->revisions = number;
		return true;
	}
	if (strlen(unit) != 1 || strchr(units, *unit) == NULL)
		return false;
	ms = unit_ms[strchr(units, *unit) - units];
	if (number > RETENTION_MAX_DAYS * DAY_MS / ms)
		return false;
	retention->ms = number * ms;
	return true;
}

static bool
login_is_valid(const Quorum__Login *login)
{
	size_t		len = strlen(login->verifier);

	return login->name[0] != '\0' && strlen(login->name) <= LOGIN_NAME_BYTES &&
		(uint32) login->privileges <= QUORUM__LOGIN__PRIVILEGES__ADMIN &&
		len <= VERIFIER_BYTES &&
		(len == 0 || password_verifier_is_valid(login->verifier, len));
}

bool
policy_is_valid(const Quorum__Command *command)
{
	Retention	retention;

	if (command->op_case == QUORUM__COMMAND__OP_RETENTION)
		return policy_parse_retention(command->retention->amount, &retention);
	return command->op_case == QUORUM__COMMAND__OP_LOGIN &&
		login_is_valid(command->login);
}

/* Record a login with the batch.  Its edits are ordered by name. */
static void
record_login(Store *store, const Quorum__Login *login)
{
	MemoryContext old_context = MemoryContextSwitchTo(store->edit_context);
	LoginEdit  *edit = palloc(sizeof(*edit));
	int			at = 0;
	int			order = 1;

	edit->name = pstrdup(login->name);
	edit->data = pb_pack(&login->base, &edit->len);
	for (; at < list_length(store->login_edits); at++)
	{
		const LoginEdit *other = list_nth(store->login_edits, at);

		order = strcmp(edit->name, other->name);
		if (order <= 0)
			break;
	}
	if (order == 0)
		store->login_edits = list_delete_nth_cell(store->login_edits, at);
	store->login_edits = list_insert_nth(store->login_edits, at, edit);
	MemoryContextSwitchTo(old_context);
	store->nchanges++;
	store->meta->logins_index = store->meta->applied_index;
}

StoreError
policy_apply(Store *store, const Quorum__Command *command)
{
	Quorum__StoreMeta *meta = store->meta;

	if (meta->format < CLUSTER_VERSION_POLICY || store->replaying)
		return STORE_INVALID_REQUEST;
	if (command->op_case == QUORUM__COMMAND__OP_LOGIN)
		record_login(store, command->login);
	else
	{
		if (meta->retention[0] != '\0')
			pfree(meta->retention);
		meta->retention = MemoryContextStrdup(store->context,
											  command->retention->amount);
	}
	return STORE_OK;
}

void
policy_write(Store *store, ChangeSlice *slice)
{
	ListCell   *cell;

	foreach(cell, store->login_edits)
	{
		const LoginEdit *edit = lfirst(cell);
		TreeChange *change = next_change(slice);

		number_tree_key(&change->key, SPACE_LOGIN, 0, 0);
		change->key.data = edit->name;
		change->key.len = strlen(edit->name);
		change->remove = false;
		change->value = edit->data;
		change->value_len = edit->len;
	}
}

List *
policy_read_logins(Relation tree)
{
	uint32		generation = tree_generation(tree);
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	List	   *logins = NIL;
	TreeKey		first;
	TreeItem	item;

	number_tree_key(&first, SPACE_LOGIN, 0, 0);
	tree_seek(scan, &first);
	while (tree_next(scan, &item) && item.key.space == SPACE_LOGIN)
	{
		Quorum__Login *login;

		if (item.value == NULL && !tree_scan_value(scan, &item))
			continue;
		login = (Quorum__Login *)
			pb_unpack(&quorum__login__descriptor, item.value, item.value_len);
		if (login == NULL || !login_is_valid(login))
			ereport(ERROR,
					(errcode(ERRCODE_DATA_CORRUPTED),
					 errmsg("damaged login in the key-value store")));
		logins = lappend(logins, login);
	}
	tree_scan_end(scan);
	tree_require_generation(tree, generation);
	return logins;
}
