/*-------------------------------------------------------------------------
 *
 * policy.c
 *	  What the operator has decided for all members: retention and logins.
 *
 * The retention is in the meta.  Logins are items without versions, for the same
 * reasons as members (members.c).  A dropped login leaves its name, so that a
 * member that was away drops the role too.
 *
 * Each prefix is an item that follows its login, with the key "role\0database".
 * One that was only found on a member has another zero byte, and readers skip
 * it if both exist.  So no command reads an item: it can be applied again, and
 * a new password cannot undo a new prefix.
 *
 * Likewise each revocation is an item of its own, so none can undo another.
 * Its key, "\0name\0stamp", comes before all logins.  So it is with the
 * records of certificates, whose keys begin with two zero bytes.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/policy.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/sha2.h"
#include "lib/stringinfo.h"
#include "utils/memutils.h"

#include "settings/prefix.h"
#include "storage/damage.h"
#include "store/auth/password.h"
#include "util/pbmem.h"
#include "store/policy.h"
#include "store/policy_apply.h"
#include "store/read/meta.h"

#define DAY_MS				(INT64CONST(24) * 3600 * 1000)
#define RETENTION_MAX_DAYS	366
#define RETENTION_DIGITS	15

/* Not NAMEDATALEN: all members must refuse the same commands */
#define LOGIN_NAME_BYTES	63
#define VERIFIER_BYTES		1024
#define RECORD_NAME_BYTES	255

/* Where each kind of item begins in the keyspace */
#define FIRST_RECORD		bytes_of("\0\0", 2)
#define FIRST_REVOCATION	bytes_of("\0\1", 2)
#define FIRST_LOGIN			bytes_of("\1", 1)

/* The command allows no "~" in a name, and a URL needs no escape for it */
#define SECOND_NAME_SUFFIX	"~2"

typedef struct LoginEdit
{
	ProtobufCBinaryData key;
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
role_prefix_is_valid(const Quorum__RolePrefix *prefix)
{
	return prefix->role[0] != '\0' &&
		strlen(prefix->role) <= LOGIN_NAME_BYTES &&
		strlen(prefix->database) <= LOGIN_NAME_BYTES &&
		(uint32) prefix->origin <= PREFIX_FOUND &&
		prefix_is_valid(prefix->prefix);
}

static bool
revocation_is_valid(const Quorum__Revocation *revocation)
{
	return revocation->name[0] != '\0' &&
		strlen(revocation->name) <= LOGIN_NAME_BYTES &&
		revocation->stamp > 0 && revocation->stamp < PG_INT64_MAX;
}

static bool
verifier_is_valid(const char *verifier)
{
	size_t		len = strlen(verifier);

	return len == 0 ||
		(len <= VERIFIER_BYTES && password_verifier_is_valid(verifier, len));
}

static bool
certificate_is_valid(const Quorum__CertificateRecord *record)
{
	bool		has_digest = record->kind < RECORD_REMOVAL;

	return (uint32) record->kind <= RECORD_ENFORCEMENT &&
		strlen(record->name) <= RECORD_NAME_BYTES &&
		record->digest.len == (has_digest ? PG_SHA256_DIGEST_LENGTH : 0);
}

static bool
login_is_valid(const Quorum__Login *login)
{
	for (size_t i = 0; i < login->n_prefixes; i++)
	{
		if (!role_prefix_is_valid(login->prefixes[i]) ||
			strcmp(login->prefixes[i]->role, login->name) != 0)
			return false;
	}
	return login->name[0] != '\0' && strlen(login->name) <= LOGIN_NAME_BYTES &&
		(uint32) login->privileges <= QUORUM__LOGIN__PRIVILEGES__ADMIN &&
		(uint64) login->revocation < PG_INT64_MAX &&
		verifier_is_valid(login->verifier) &&
		verifier_is_valid(login->next_verifier);
}

bool
policy_is_valid(const Quorum__Command *command)
{
	Retention	retention;

	if (command->op_case == QUORUM__COMMAND__OP_RETENTION)
		return policy_parse_retention(command->retention->amount, &retention);
	if (command->op_case == QUORUM__COMMAND__OP_ROLE_PREFIX)
		return role_prefix_is_valid(command->role_prefix);
	if (command->op_case == QUORUM__COMMAND__OP_REVOCATION)
		return revocation_is_valid(command->revocation);
	if (command->op_case == QUORUM__COMMAND__OP_CERTIFICATE)
		return certificate_is_valid(command->certificate);
	if (command->op_case == QUORUM__COMMAND__OP_WATCH_CHANGE)
		return validate_watch_change(command->watch_change) == STORE_OK;
	return command->op_case == QUORUM__COMMAND__OP_LOGIN &&
		login_is_valid(command->login);
}

/* Record an item with the batch.  Its edits are ordered by key. */
static void
record_item(Store *store, ProtobufCBinaryData key,
			const ProtobufCMessage *value)
{
	MemoryContext old_context = MemoryContextSwitchTo(store->edit_context);
	LoginEdit  *edit = palloc(sizeof(*edit));
	int			at = 0;
	int			order = 1;

	edit->key = bytes_copy(key.data, key.len);
	edit->data = pb_pack(value, &edit->len);
	for (; at < list_length(store->login_edits); at++)
	{
		const LoginEdit *other = list_nth(store->login_edits, at);

		order = bytes_order(edit->key, other->key);
		if (order <= 0)
			break;
	}
	if (order == 0)
		store->login_edits = list_delete_nth_cell(store->login_edits, at);
	store->login_edits = list_insert_nth(store->login_edits, at, edit);
	MemoryContextSwitchTo(old_context);
	store->nchanges++;
}

static void
record_prefix(Store *store, const Quorum__RolePrefix *prefix)
{
	StringInfoData key;

	initStringInfo(&key);
	appendStringInfoString(&key, prefix->role);
	appendStringInfoChar(&key, '\0');
	appendStringInfoString(&key, prefix->database);
	if (prefix->origin == PREFIX_FOUND)
		appendStringInfoChar(&key, '\0');
	record_item(store, bytes_of(key.data, key.len), &prefix->base);
	pfree(key.data);
	/* a logins worker would drop the role that is being handed over */
	if (!prefix->awaits_login)
		store->meta->logins_index = store->meta->applied_index;
}

static void
record_revocation(Store *store, char *name, int64 stamp)
{
	Quorum__Revocation revocation = QUORUM__REVOCATION__INIT;
	StringInfoData key;

	revocation.name = name;
	revocation.stamp = stamp;
	initStringInfo(&key);
	appendStringInfoChar(&key, '\0');
	appendBinaryStringInfo(&key, name, (int) strlen(name) + 1);
	appendStringInfo(&key, "%016llx", (unsigned long long) stamp);
	record_item(store, bytes_of(key.data, key.len), &revocation.base);
	pfree(key.data);
	store->meta->logins_index = store->meta->applied_index;
}

void
policy_record_certificate(Store *store, const Quorum__CertificateRecord *record)
{
	Quorum__CertificateRecord item = *record;
	StringInfoData key;

	if (!certificate_is_valid(record))
		return;
	store->meta->logins_index = store->meta->applied_index;
	if (record->kind == RECORD_ENFORCEMENT)
	{
		store->meta->only_recorded = true;
		return;
	}
	initStringInfo(&key);
	appendBinaryStringInfo(&key, (char *) FIRST_RECORD.data,
						   (int) FIRST_RECORD.len);
	if (record->kind == RECORD_REMOVAL)
	{
		item.index = store->meta->applied_index;

		/*
		 * that machine may have the key for tokens; no auth revision is so
		 * high
		 */
		store->meta->auth_enabled_at = (UINT64CONST(1) << 63) | item.index;
		appendStringInfo(&key, "%016llx", (unsigned long long) item.index);
	}
	else
		appendBinaryStringInfo(&key, (char *) record->digest.data,
							   (int) record->digest.len);
	record_item(store, bytes_of(key.data, key.len), &item.base);
	pfree(key.data);
}

static void
record_login(Store *store, const Quorum__Login *login)
{
	Quorum__Login alone = *login;

	if (login->revocation != 0)
		record_revocation(store, login->name, login->revocation);
	alone.n_prefixes = 0;
	alone.revocation = 0;
	alone.unchanged_since = 0;
	record_item(store, bytes_of_string(login->name), &alone.base);
	for (size_t i = 0; i < login->n_prefixes; i++)
		record_prefix(store, login->prefixes[i]);
	store->meta->logins_index = store->meta->applied_index;
}

StoreError
policy_apply(Store *store, const Quorum__Command *command)
{
	Quorum__StoreMeta *meta = store->meta;

	if (store->replaying)
		return STORE_INVALID_REQUEST;
	if (command->op_case == QUORUM__COMMAND__OP_LOGIN)
	{
		if (command->login->unchanged_since != 0 &&
			command->login->unchanged_since < meta->logins_index)
			return STORE_GUARD_FAILED;
		record_login(store, command->login);
	}
	else if (command->op_case == QUORUM__COMMAND__OP_REVOCATION)
		record_revocation(store, command->revocation->name,
						  command->revocation->stamp);
	else if (command->op_case == QUORUM__COMMAND__OP_CERTIFICATE)
		policy_record_certificate(store, command->certificate);
	else if (command->op_case == QUORUM__COMMAND__OP_ROLE_PREFIX)
		record_prefix(store, command->role_prefix);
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
		change->key.data = (char *) edit->key.data;
		change->key.len = edit->key.len;
		change->remove = false;
		change->value = edit->data;
		change->value_len = edit->len;
	}
}

Quorum__Login *
policy_find_login(List *logins, const char *name)
{
	ListCell   *cell;

	foreach(cell, logins)
	{
		if (strcmp(((Quorum__Login *) lfirst(cell))->name, name) == 0)
			return lfirst(cell);
	}
	return NULL;
}

char *
policy_second_name(const char *name)
{
	return psprintf("%s" SECOND_NAME_SUFFIX, name);
}

char *
policy_first_name(const char *second_name)
{
	size_t		len = strlen(second_name);
	size_t		suffix = strlen(SECOND_NAME_SUFFIX);

	if (len <= suffix ||
		strcmp(second_name + len - suffix, SECOND_NAME_SUFFIX) != 0)
		return NULL;
	return pnstrdup(second_name, len - suffix);
}

/* The next verifier may be followed by a hash for etcd's snapshots */
char *
policy_verifier_for(const Quorum__Login *login, bool second_name)
{
	if ((login->uses_second_name != 0) == second_name)
		return login->verifier;
	return pnstrdup(login->next_verifier, strcspn(login->next_verifier, " "));
}

void
policy_set_only_verifier(Quorum__Login *login, char *verifier)
{
	login->verifier = verifier;
	login->next_verifier = "";
	login->uses_second_name = false;
}

const Quorum__RolePrefix *
policy_find_prefix(const Quorum__Login *login, const char *database)
{
	for (size_t i = 0; i < login->n_prefixes; i++)
	{
		if (strcmp(login->prefixes[i]->database, database) == 0)
			return login->prefixes[i];
	}
	return NULL;
}

List *
policy_counted_prefixes(const Quorum__Login *login)
{
	List	   *counted = NIL;

	for (size_t i = 0; i < login->n_prefixes; i++)
	{
		const char *text = login->prefixes[i]->prefix;
		ProtobufCBinaryData *prefix = palloc(sizeof(*prefix));
		bool		is_wanted;
		ListCell   *cell;

		*prefix = bytes_of(text, strcspn(text, "{"));
		is_wanted = prefix->len > 0 && login->prefixes[i]->origin != PREFIX_RESET;
		foreach(cell, counted)
		{
			const ProtobufCBinaryData *other = lfirst(cell);

			if (bytes_have_prefix(*prefix, *other))
				is_wanted = false;
			else if (is_wanted && bytes_have_prefix(*other, *prefix))
				counted = foreach_delete_current(counted, cell);
		}
		if (is_wanted)
			counted = lappend(counted, prefix);
	}
	return counted;
}

/* Begin a scan at this key of the keyspace */
static TreeScan *
scan_from(Relation tree, ProtobufCBinaryData key)
{
	TreeScan   *scan = tree_scan_begin(tree, TREE_MAIN);
	TreeKey		first;

	number_tree_key(&first, SPACE_LOGIN, 0, 0);
	first.data = (char *) key.data;
	first.len = key.len;
	tree_seek(scan, &first);
	return scan;
}

/* Add the prefix in this item to the login before it, if it belongs there */
static void
read_prefix(Quorum__Login *login, const TreeItem *item)
{
	Size		size = (login->n_prefixes + 1) * sizeof(Quorum__RolePrefix *);
	Quorum__RolePrefix *prefix = (Quorum__RolePrefix *)
		pb_unpack(&quorum__role_prefix__descriptor, item->value,
				  item->value_len);

	if (prefix == NULL || !role_prefix_is_valid(prefix))
		ereport(ERROR,
				(errdamage(NULL),
				 errmsg("damaged prefix of a role in the key-value store")));
	if (strcmp(prefix->role, login->name) != 0 ||
		policy_find_prefix(login, prefix->database) != NULL)
		return;
	login->prefixes = login->n_prefixes == 0 ? palloc(size) :
		repalloc(login->prefixes, size);
	login->prefixes[login->n_prefixes++] = prefix;
}

List *
policy_read_logins(Relation tree)
{
	uint32		generation = tree_generation(tree);
	TreeScan   *scan = scan_from(tree, FIRST_LOGIN);
	List	   *logins = NIL;
	TreeItem	item;

	while (tree_next(scan, &item) && item.key.space == SPACE_LOGIN)
	{
		Quorum__Login *login;

		if (item.value == NULL && !tree_scan_value(scan, &item))
			continue;
		if (memchr(item.key.data, '\0', item.key.len) != NULL)
		{
			if (logins != NIL)
				read_prefix(llast(logins), &item);
			continue;
		}
		login = (Quorum__Login *)
			pb_unpack(&quorum__login__descriptor, item.value, item.value_len);
		if (login == NULL || !login_is_valid(login))
			ereport(ERROR,
					(errdamage(NULL),
					 errmsg("damaged login in the key-value store")));
		logins = lappend(logins, login);
	}
	tree_scan_end(scan);
	tree_require_generation(tree, generation);
	return logins;
}

List *
policy_read_revocations(Relation tree)
{
	uint32		generation = tree_generation(tree);
	TreeScan   *scan = scan_from(tree, FIRST_REVOCATION);
	List	   *revocations = NIL;
	Quorum__Revocation *last = NULL;
	TreeItem	item;

	while (tree_next(scan, &item) && item.key.space == SPACE_LOGIN &&
		   item.key.len > 0 && item.key.data[0] == '\0')
	{
		Quorum__Revocation *next;

		if (item.value == NULL && !tree_scan_value(scan, &item))
			continue;
		next = (Quorum__Revocation *)
			pb_unpack(&quorum__revocation__descriptor, item.value,
					  item.value_len);
		if (next == NULL || !revocation_is_valid(next))
			ereport(ERROR,
					(errdamage(NULL),
					 errmsg("damaged revocation in the key-value store")));
		if (last != NULL && strcmp(last->name, next->name) == 0)
			revocations = list_delete_last(revocations);
		revocations = lappend(revocations, next);
		last = next;
	}
	tree_scan_end(scan);
	tree_require_generation(tree, generation);
	return revocations;
}

int64
policy_find_stamp(List *revocations, const char *name)
{
	ListCell   *cell;

	foreach(cell, revocations)
	{
		const Quorum__Revocation *revocation = lfirst(cell);

		if (strcmp(revocation->name, name) == 0)
			return revocation->stamp;
	}
	return 0;
}

Quorum__Registry *
policy_read_registry(Relation tree)
{
	uint32		generation = tree_generation(tree);
	Quorum__Registry *registry = palloc(sizeof(*registry));
	List	   *records = NIL;
	ListCell   *cell;
	TreeScan   *scan;
	TreeItem	item;

	/* the meta first: the items that it counts on are written before it */
	quorum__registry__init(registry);
	registry->only_recorded = store_read_meta(tree)->only_recorded;
	scan = scan_from(tree, FIRST_RECORD);
	while (tree_next(scan, &item) && item.key.space == SPACE_LOGIN &&
		   bytes_order(bytes_of(item.key.data, item.key.len),
					   FIRST_REVOCATION) < 0)
	{
		Quorum__CertificateRecord *record;

		if (item.value == NULL && !tree_scan_value(scan, &item))
			continue;
		record = (Quorum__CertificateRecord *)
			pb_unpack(&quorum__certificate_record__descriptor, item.value,
					  item.value_len);
		if (record == NULL || !certificate_is_valid(record))
			ereport(ERROR,
					(errdamage(NULL),
					 errmsg("damaged record of a certificate in the key-value store")));
		records = lappend(records, record);
	}
	tree_scan_end(scan);
	tree_require_generation(tree, generation);
	registry->records = palloc(sizeof(void *) * list_length(records));
	foreach(cell, records)
		registry->records[registry->n_records++] = lfirst(cell);
	return registry;
}
