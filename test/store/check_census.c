/*-------------------------------------------------------------------------
 *
 * check_census.c
 *	  Compares the census with a recount, while prefixes and keys change.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/check_census.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "store/mvcc/changes.h"
#include "store/policy.h"
#include "store/store_int.h"
#include "store/upkeep/census.h"
#include "world.h"

/* A prefix counts up to its placeholder, so these are those of drawn keys */
static char *const prefixes[] = {"", "a{database}/", "ab{database}/",
	"aba{database}/", "b{database}:", "k{database}/", "0{database}/",
"00{database}/", "1{database}/", "none/"};

static void
draw_login(World *world)
{
	static char *const names[] = {"one", "two", "three"};
	Gen		   *gen = &world->gen;
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__Login login = QUORUM__LOGIN__INIT;
	Quorum__RolePrefix prefix = QUORUM__ROLE_PREFIX__INIT;
	Quorum__RolePrefix *all = &prefix;

	prefix.role = login.name = names[gen_number(gen, lengthof(names))];
	prefix.database = gen_chance(gen, 30) ? "other" : "";
	prefix.prefix = prefixes[gen_number(gen, lengthof(prefixes))];
	prefix.origin = gen_chance(gen, 15) ? PREFIX_RESET : PREFIX_SET;
	login.privileges = gen_chance(gen, 15) ? LOGIN_DROPPED :
		QUORUM__LOGIN__PRIVILEGES__WRITER;
	login.prefixes = &all;
	login.n_prefixes = 1;
	command.internal = true;
	command.op_case = QUORUM__COMMAND__OP_LOGIN;
	command.login = &login;

	/* test_index.c leaves the model behind */
	if (world->model->index == world->nentries)
		(void) world_apply(world, &command);
	else
	{
		world_add_command(world, &command);
		world_apply_pending(world);
	}
}

/* What a recount has found of one key */
typedef struct Counted
{
	ProtobufCBinaryData key;
	int64		keys;
	int64		bytes;
	StorePosition newest;
} Counted;

static Counted *
enter(List **counted, const void *key, size_t len)
{
	Counted    *entry;
	ListCell   *cell;

	foreach(cell, *counted)
	{
		if (bytes_same(((Counted *) lfirst(cell))->key, bytes_of(key, len)))
			return lfirst(cell);
	}
	entry = palloc0(sizeof(Counted));
	entry->key = bytes_copy(key, len);
	*counted = lcons(entry, *counted);
	return entry;
}

/* From the items of the tree, in any order */
static List *
recount(World *world)
{
	uint8		space = space_in_set(SPACE_KEY, world->store->meta->key_set);
	TreeScan   *scan = tree_scan_begin(world->tree, TREE_MAIN);
	List	   *counted = NIL;
	TreeKey		first;
	TreeItem	item;

	number_tree_key(&first, 0, 0, 0);
	tree_seek(scan, &first);
	while (tree_next(scan, &item) && item.key.space <= space)
	{
		bool		is_archived = item.key.space ==
			space_in_set(SPACE_ARCHIVE, world->store->meta->key_set);
		KeyVersion	version;
		TreeItem	original;
		Counted    *entry;

		if (!is_archived && item.key.space != space)
			continue;
		(void) tree_scan_value(scan, &item);
		item.key.space = space;
		if (is_archived &&
			tree_lookup(world->tree, TREE_MAIN, &item.key, false, &original) &&
			tree_key_compare(&original.key, &item.key) == 0)
			continue;
		decode_version(&item, &version);
		entry = enter(&counted, version.key, version.key_len);
		entry->bytes += version.key_len + version.value_len + VERSION_OVERHEAD;
		if (position_precedes(entry->newest, position_of(&version)))
		{
			entry->newest = position_of(&version);
			entry->keys = !version.tombstone;
		}
	}
	tree_scan_end(scan);
	return counted;
}

static bool
is_key_of(const Quorum__Login *login, ProtobufCBinaryData key)
{
	for (size_t i = 0; i < login->n_prefixes; i++)
	{
		const char *prefix = login->prefixes[i]->prefix;
		size_t		len = strcspn(prefix, "{");

		if (login->prefixes[i]->origin != PREFIX_RESET && len > 0 &&
			key.len >= len && memcmp(key.data, prefix, len) == 0)
			return login->privileges != LOGIN_DROPPED;
	}
	return false;
}

static void
check_role(World *world, const Quorum__Login *login, const List *counted)
{
	const Census *census = store_census(world->store);
	Holding		left = {0};
	ListCell   *cell;

	foreach(cell, census_roles(census))
	{
		if (strcmp(((CensusRole *) lfirst(cell))->name, login->name) == 0)
			left = census_holding(census, lfirst(cell));
	}
	foreach(cell, counted)
	{
		const Counted *entry = lfirst(cell);

		left.keys -= is_key_of(login, entry->key) ? entry->keys : 0;
		left.bytes -= is_key_of(login, entry->key) ? entry->bytes : 0;
	}
	if (left.keys != 0 || left.bytes != 0)
		fail(world, "role %s has " INT64_FORMAT " keys and " INT64_FORMAT " bytes too many",
			 login->name, left.keys, left.bytes);
}

/* Each key has an account that begins like it, and the sums are right */
static void
check_accounts(World *world, const List *counted)
{
	const Ledger *ledger = census_ledger(store_census(world->store));
	List	   *sums = NIL;
	ListCell   *cell;

	foreach(cell, counted)
	{
		const Counted *entry = lfirst(cell);
		const Account *account = ledger_find(ledger, entry->key);

		if (account == NULL || !bytes_have_prefix(entry->key, account->prefix))
			fail(world, "key \"%.*s\" of revision " INT64_FORMAT " has no account",
				 (int) entry->key.len, entry->key.data, entry->newest.revision);
		for (; account != NULL; account = account->outer)
		{
			Counted    *sum = enter(&sums, &account, sizeof(account));

			sum->keys += entry->keys;
			sum->bytes += entry->bytes;
		}
	}
	foreach(cell, ledger_accounts(ledger))
	{
		const Account *account = lfirst(cell);
		const Counted *sum = enter(&sums, &account, sizeof(account));

		if (sum->keys != account->keys || sum->bytes != account->bytes ||
			(sum->bytes == 0 && !account->is_named) ||
			ledger_growth(ledger, account) > account->bytes)
			fail(world, "an account has " INT64_FORMAT " keys and " INT64_FORMAT " bytes, not " INT64_FORMAT " and " INT64_FORMAT,
				 account->keys, account->bytes, sum->keys, sum->bytes);
	}
}

static void
check_census(World *world)
{
	List	   *counted = recount(world);
	ListCell   *cell;

	check_accounts(world, counted);
	foreach(cell, policy_read_logins(world->tree))
		check_role(world, lfirst(cell), counted);
}

/* A count mostly lasts through several changes of the store */
void
world_census(World *world, bool to_end)
{
	MemoryContext old_context = MemoryContextSwitchTo(world->step_context);
	Gen		   *gen = &world->gen;
	Census	   *census;

	if (gen_chance(gen, 10))
		draw_login(world);
	census = store_census(world->store);
	census_follow_logins(census, world->tree);
	do
		(void) census_step(census, world->tree,
						   1 + gen_number(gen, 1 << gen_number(gen, 10)));
	while (to_end && !census_is_complete(census));
	if (census_is_complete(census) && (to_end || gen_chance(gen, 30)))
		check_census(world);
	MemoryContextSwitchTo(old_context);
}
