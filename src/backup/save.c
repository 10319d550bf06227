/*-------------------------------------------------------------------------
 *
 * save.c
 *	  Writes the store as a snapshot file of etcd.
 *
 * etcd's database has the changes in the order of their revisions.  The store
 * has them by key; its revision index begins at the compacted revision and
 * lacks the keys that have not changed since.  So saving has these phases:
 *
 * SCAN		Read the versions of all keys, and give them to a sorter.
 * SORT		Finish sorting.
 * MEASURE	Go through the sorted versions to find out where each page will be
 *			(src/bolt/writer.h).
 * WRITE	Go through them again, and output the database.
 *
 * Nothing is output before WRITE.  Long values, which the store keeps on pages
 * of their own, are not sorted but read during WRITE.  For the others, reading
 * them in the order of the revisions would cost more: each is on another page.
 *
 * The file says nothing about the version of etcd that made it, neither in
 * "clusterVersion" nor in "storageVersion".  etcd refuses a database of a newer
 * version than its own.  Without them, every version from 3.4 on takes the file,
 * and adds them as in an upgrade from 3.5.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/save.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <openssl/evp.h>

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/json.h"
#include "utils/memutils.h"

#include "backup/save.h"
#include "backup/schema.h"
#include "backup/sorter.h"
#include "bolt/writer.h"
#include "storage/damage.h"
#include "util/clock.h"
#include "leasepb.pb-c.h"
#include "address/address.h"
#include "member/shmem/open_store.h"
#include "member/lineage/ancestry.h"
#include "migration/backups/backups.h"
#include "store/auth/auth.h"
#include "store/copy/copy.h"
#include "store/auth/password.h"
#include "util/pbmem.h"
#include "store/named_watches.h"
#include "store/policy.h"
#include "store/mvcc/values.h"
#include "store/mvcc/versions.h"
#include "store/provenance/reader.h"
#include "store/read/meta.h"

/* A step ends after this many bytes of output */
#define STEP_BYTES		(256 * 1024)

/* A warning names at most this many users */
#define NAMED_USERS		10

/* Check the clock once for this many items */
#define CLOCK_EVERY		32

/*
 * A sorted record is a byte with these flags and the packed KeyValue.  If the
 * value is long, it is the flags, the length of the packed KeyValue and the key
 * instead.
 */
#define RECORD_TOMBSTONE	0x01
#define RECORD_LONG			0x02
#define RECORD_LONG_HEAD	5

typedef enum SavePhase
{
	SAVE_SCAN,
	SAVE_SORT,
	SAVE_MEASURE,
	SAVE_WRITE,
	SAVE_END
} SavePhase;

/* An item of a small bucket, all of which are kept in memory */
typedef struct SmallItem
{
	const char *key;
	uint32		key_len;
	const char *value;
	uint32		value_len;
} SmallItem;

typedef struct SmallBucket
{
	SmallItem  *items;
	int			n;
	int			max;
} SmallBucket;

/* The buckets, in the order of their names */
enum
{
	IN_ALARM,
	IN_AUTH,
	IN_ROLES,
	IN_USERS,
	IN_CLUSTER,
	IN_KEY,						/* not in memory */
	IN_LEASE,					/* not in memory */
	IN_MEMBERS,
	IN_REMOVED,
	IN_META,
	IN_PROVENANCE,				/* not in memory */
	BUCKETS
};

static const char *const bucket_names[BUCKETS] = {
	BUCKET_ALARM, BUCKET_AUTH, BUCKET_ROLES, BUCKET_USERS, BUCKET_CLUSTER,
	BUCKET_KEY, BUCKET_LEASE, BUCKET_MEMBERS, BUCKET_REMOVED, BUCKET_META,
	BUCKET_PROVENANCE
};

struct Save
{
	uint32		generation;		/* of the store, when it began */
	MemoryContext context;
	MemoryContext step_context; /* reset after each step */
	MemoryContext item_context; /* reset after each item */
	SaveOutput	output;
	void	   *arg;
	EVP_MD_CTX *digest;
	MemoryContextCallback cleanup;
	SavePhase	phase;
	Quorum__StoreMeta *meta;
	SmallBucket small[BUCKETS];

	/* SCAN */
	TreeKey		next;			/* where to continue; points to next_key */
	char		next_key[TREE_MAX_KEY_BYTES];
	char		key[TREE_MAX_KEY_BYTES];	/* of the last version seen */
	uint32		key_len;
	bool		old_seen;		/* a version at or below the compacted
								 * revision was seen */
	Sorter	   *sorter;

	/* MEASURE and WRITE */
	BoltLayout	layout;
	BoltWriter *writer;
	int			bucket;			/* the current one */
	bool		begun;			/* has it begun? */
	uint64		next_lease;		/* id */
	int64		next_revision;	/* of the times and authors */

	/* the current step */
	ClockTime	deadline;
	Size		bytes;			/* output so far */
	int			items;
};

static bool
step_is_over(Save *save)
{
	CHECK_FOR_INTERRUPTS();
	return save->bytes >= STEP_BYTES ||
		(++save->items % CLOCK_EVERY == 0 && clock_now() >= save->deadline);
}

/* ----------------------------------------------------------------
 *	Small buckets
 * ----------------------------------------------------------------
 */

static void
add_small(Save *save, int bucket, const char *key, uint32 key_len,
		  const void *value, uint32 value_len)
{
	SmallBucket *small = &save->small[bucket];
	SmallItem  *item;

	if (small->n == small->max)
	{
		small->max = Max(small->max * 2, 16);
		small->items = small->items == NULL ?
			palloc(small->max * sizeof(SmallItem)) :
			repalloc_huge(small->items, small->max * sizeof(SmallItem));
	}
	item = &small->items[small->n++];
	item->key = key;
	item->key_len = key_len;
	item->value = value;
	item->value_len = value_len;
}

static void
add_number(Save *save, int bucket, const char *key, uint64 number)
{
	uint64	   *value = palloc(sizeof(uint64));

	*value = pg_hton64(number);
	add_small(save, bucket, key, strlen(key), value, sizeof(uint64));
}

static int
compare_items(const void *a, const void *b)
{
	const SmallItem *x = a;
	const SmallItem *y = b;

	return bytes_compare(x->key, x->key_len, y->key, y->key_len);
}

/* Find the PostgreSQL roles that the user map assigns to a user */
static void
find_mapped_roles(Quorum__UserExtras *extras, const TreeKey *user,
				  const StoreAuthItem *map, int nmap)
{
	extras->mapped_roles = palloc(nmap * sizeof(ProtobufCBinaryData));
	for (int i = 0; i < nmap; i++)
	{
		if (bytes_equal(map[i].value, map[i].value_len, user->data, user->len))
			extras->mapped_roles[extras->n_mapped_roles++] =
				bytes_copy(map[i].key.data, map[i].key.len);
	}
}

/*
 * etcd knows bcrypt hashes only.  A user who has none keeps the SCRAM-SHA-256
 * verifier, which pg_quorum accepts and in etcd matches no password.  Returns
 * whether this is such a user.
 */
static bool
add_user(Save *save, const StoreAuthItem *item, const StoreAuthItem *map,
		 int nmap)
{
	Authpb__User *user = (Authpb__User *)
		auth_unpack(&authpb__user__descriptor, item->value, item->value_len);
	size_t		hash_len;
	const char *hash = password_bcrypt_part((char *) user->password.data,
											user->password.len, &hash_len);
	Quorum__UserExtras extras = QUORUM__USER_EXTRAS__INIT;
	uint8_t    *value;
	size_t		len;

	if (hash_len > 0 && hash_len < user->password.len)
	{
		extras.verifier = user->password;
		user->password.data = (uint8_t *) hash;
		user->password.len = hash_len;
	}
	find_mapped_roles(&extras, &item->key, map, nmap);
	migrate_stored_user(user);
	value = palloc(authpb__user__get_packed_size(user) +
				   quorum__user_extras__get_packed_size(&extras));
	len = authpb__user__pack(user, value);
	len += quorum__user_extras__pack(&extras, value + len);
	pfree(extras.mapped_roles);
	add_small(save, IN_USERS, item->key.data, item->key.len, value, len);
	/* without authentication, an application needs no password in etcd */
	return hash_len == 0 && user->password.len > 0 &&
		(user->application == NULL || save->meta->auth_enabled);
}

/*
 * Has the user the role root, and a way to log in to etcd?  The option
 * no_password shows that it is meant to do so with a certificate.
 */
static bool
can_manage_etcd(const StoreAuthItem *item)
{
	Authpb__User *user = (Authpb__User *)
		auth_unpack(&authpb__user__descriptor, item->value, item->value_len);

	if (user->password.len == 0 &&
		(user->options == NULL || !user->options->no_password))
		return false;
	for (size_t i = 0; i < user->n_roles; i++)
	{
		if (strcmp(user->roles[i], STORE_ROOT) == 0)
			return true;
	}
	return false;
}

/* Add a name to a list for a message.  A name can have any bytes. */
static void
append_name(StringInfo names, const TreeKey *name)
{
	uint32		i;

	appendStringInfoString(names, names->len > 0 ? ", \"" : "\"");
	for (i = 0; i < name->len; i++)
	{
		uint8		c = name->data[i];

		if (c >= ' ' && c <= '~')
			appendStringInfoChar(names, c);
		else
			appendStringInfo(names, "\\x%02x", c);
	}
	appendStringInfoChar(names, '"');
}

static void
add_auth(Save *save, const StoreAuthItem *items, int n)
{
	char	   *enabled = palloc(1);
	StringInfoData names;
	bool		is_managed = !save->meta->auth_enabled;
	int			unhashed = 0;
	int			map = n;
	int			i;

	/* the user map comes last */
	while (map > 0 && items[map - 1].key.space == SPACE_USER_MAP)
		map--;
	initStringInfo(&names);
	*enabled = save->meta->auth_enabled ? 1 : 0;
	add_small(save, IN_AUTH, KEY_AUTH_ENABLED, strlen(KEY_AUTH_ENABLED),
			  enabled, 1);
	add_number(save, IN_AUTH, KEY_AUTH_REVISION, save->meta->auth_revision);
	for (i = 0; i < n; i++)
	{
		if (items[i].key.space == SPACE_USER)
		{
			if (add_user(save, &items[i], items + map, n - map) &&
				unhashed++ < NAMED_USERS)
				append_name(&names, &items[i].key);
			is_managed = is_managed || can_manage_etcd(&items[i]);
		}
		else if (items[i].key.space == SPACE_ROLE)
			add_small(save, IN_ROLES, items[i].key.data, items[i].key.len,
					  items[i].value, items[i].value_len);
	}
	if (unhashed > 0)
		ereport(WARNING,
				(errmsg_plural("%d user cannot log in if this snapshot file is restored into etcd",
							   "%d users cannot log in if this snapshot file is restored into etcd",
							   unhashed, unhashed),
				 errdetail("There is no bcrypt hash for %s%s.  pg_quorum restores all passwords.",
						   names.data,
						   unhashed > NAMED_USERS ? " and others" : ""),
				 errhint("Before you move to etcd, set these passwords again, with at most 72 bytes.")));
	if (!is_managed)
		ereport(WARNING,
				(errmsg("user \"root\" has no password"),
				 errdetail("If this snapshot file is restored into etcd, nobody can take a snapshot there or disable authentication."),
				 errhint("Run \"pg_quorum auth on\", which gives root a password, or call quorum.user_change_password().")));
}

static void
add_member(Save *save, const Quorum__Member *member)
{
	char	   *id = psprintf("%llx", (unsigned long long) member->id);
	StringInfoData json;
	ListCell   *lc;
	size_t		i;

	if (member->removed)
	{
		add_small(save, IN_REMOVED, id, strlen(id), "removed",
				  strlen("removed"));
		return;
	}
	initStringInfo(&json);
	appendStringInfo(&json, "{\"id\":" UINT64_FORMAT ",\"peerURLs\":[",
					 member->id);
	foreach(lc, address_to_urls(member->conninfo))
	{
		if (foreach_current_index(lc) > 0)
			appendStringInfoChar(&json, ',');
		escape_json(&json, lfirst(lc));
	}
	appendStringInfoChar(&json, ']');
	if (member->is_learner)
		appendStringInfoString(&json, ",\"isLearner\":true");
	appendStringInfoString(&json, ",\"name\":");
	escape_json(&json, member->name);
	appendStringInfoString(&json, ",\"clientURLs\":[");
	for (i = 0; i < member->n_client_urls; i++)
	{
		if (i > 0)
			appendStringInfoChar(&json, ',');
		escape_json(&json, member->client_urls[i]);
	}
	appendStringInfoString(&json, "]}");
	add_small(save, IN_MEMBERS, id, strlen(id), json.data, json.len);
}

static void
append_ids(StringInfo json, const char *name, const uint64_t *ids, size_t n)
{
	size_t		i;

	if (n == 0)
		return;
	appendStringInfo(json, "\"%s\":[", name);
	for (i = 0; i < n; i++)
		appendStringInfo(json, "%s" UINT64_FORMAT, i > 0 ? "," : "",
						 (uint64) ids[i]);
	appendStringInfoString(json, "],");
}

/* raftpb.ConfState */
static void
add_conf_state(Save *save)
{
	const Quorum__Configuration *conf = save->meta->configuration;
	StringInfoData json;

	if (conf == NULL)
		return;
	initStringInfo(&json);
	appendStringInfoChar(&json, '{');
	append_ids(&json, "voters", conf->voters, conf->n_voters);
	append_ids(&json, "learners", conf->learners, conf->n_learners);
	append_ids(&json, "voters_outgoing", conf->outgoing, conf->n_outgoing);
	append_ids(&json, "learners_next", conf->learners_next,
			   conf->n_learners_next);
	appendStringInfo(&json, "\"auto_leave\":%s}",
					 conf->auto_leave ? "true" : "false");
	add_small(save, IN_META, KEY_CONF_STATE, strlen(KEY_CONF_STATE),
			  json.data, json.len);
}

static void
add_meta(Save *save)
{
	const Quorum__StoreMeta *meta = save->meta;
	size_t		i;

	add_number(save, IN_META, KEY_INDEX, meta->applied_index);
	add_number(save, IN_META, KEY_TERM, meta->applied_term);
	add_conf_state(save);
	if (meta->compacted_revision > 0)
	{
		char	   *revision = palloc(TOMBSTONE_BYTES);
		uint32		len = encode_revision(revision, meta->compacted_revision,
										  0, false);

		add_small(save, IN_META, KEY_COMPACT_SCHEDULED,
				  strlen(KEY_COMPACT_SCHEDULED), revision, len);
		add_small(save, IN_META, KEY_COMPACT_FINISHED,
				  strlen(KEY_COMPACT_FINISHED), revision, len);
	}
	for (i = 0; i < meta->n_alarms; i++)
	{
		size_t		len;
		char	   *alarm = pb_pack(&meta->alarms[i]->base, &len);

		add_small(save, IN_ALARM, alarm, len, "", 0);
	}
}

static void
add_label(Save *save)
{
	uint64	   *label = palloc(4 * sizeof(uint64));

	label[0] = pg_hton64(member_stored_cluster_id());
	label[1] = pg_hton64(save->meta->applied_index);
	label[2] = pg_hton64(save->meta->revision);
	label[3] = pg_hton64(save->meta->live_keys);
	add_small(save, IN_META, KEY_LABEL, strlen(KEY_LABEL), label,
			  4 * sizeof(uint64));
}

static void
add_command(Save *save, const char *key, const Quorum__Command *command)
{
	size_t		len;
	char	   *value = pb_pack(&command->base, &len);

	add_small(save, IN_META, key, strlen(key), value, len);
}

static void
add_retention(Save *save)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__Retention retention = QUORUM__RETENTION__INIT;

	retention.amount = save->meta->retention;
	command.op_case = QUORUM__COMMAND__OP_RETENTION;
	command.retention = &retention;
	if (retention.amount[0] != '\0')
		add_command(save, KEY_RETENTION, &command);
}

static void
add_watches(Save *save, Relation tree)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__WatchChange change = QUORUM__WATCH_CHANGE__INIT;
	Quorum__NamedWatch *watch;
	ListCell   *cell;

	command.op_case = QUORUM__COMMAND__OP_WATCH_CHANGE;
	command.watch_change = &change;
	change.records = &watch;
	change.n_records = 1;
	foreach(cell, named_watches_read(tree))
	{
		watch = lfirst(cell);
		add_command(save, psprintf(KEY_WATCH "%s", watch->channel), &command);
	}
}

static void
add_logins(Save *save, Relation tree)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	ListCell   *cell;

	add_small(save, IN_META, KEY_WITH_LOGINS, strlen(KEY_WITH_LOGINS), "1", 1);
	command.op_case = QUORUM__COMMAND__OP_LOGIN;
	foreach(cell, policy_read_logins(tree))
	{
		Quorum__Login *login = lfirst(cell);
		bool		dropped = login->privileges == LOGIN_DROPPED;

		if (dropped && login->imported)
			continue;
		login->imported = false;
		command.login = login;
		add_command(save, psprintf("%s%s", dropped ? KEY_DROPPED : KEY_LOGIN,
								   login->name), &command);
	}
	command.op_case = QUORUM__COMMAND__OP_REVOCATION;
	foreach(cell, policy_read_revocations(tree))
	{
		command.revocation = lfirst(cell);
		add_command(save,
					psprintf(KEY_REVOCATION "%s", command.revocation->name),
					&command);
	}
}

/* ----------------------------------------------------------------
 *	SCAN
 * ----------------------------------------------------------------
 */

/*
 * Does etcd's database have this version?  All that are newer than the compacted
 * revision, and the newest other one of each key.  The caller must leave the
 * latter out if it is a tombstone, except at the compacted revision itself.
 */
static bool
is_kept(Save *save, const KeyVersion *version)
{
	if (!bytes_equal(version->key, version->key_len, save->key, save->key_len))
	{
		memcpy(save->key, version->key, version->key_len);
		save->key_len = version->key_len;
		save->old_seen = false;
	}
	if (version->revision > save->meta->revision)
		return false;
	if (version->revision <= save->meta->compacted_revision)
	{
		if (save->old_seen)
			return false;
		save->old_seen = true;
	}
	return true;
}

/* The caller keeps compactions away, but the store may have been replaced */
static void
missing_version(const Save *save, Relation tree)
{
	tree_require_generation(tree, save->generation);
	ereport(ERROR,
			(errdamage(NULL),
			 errmsg("a value is missing in the key-value store"),
			 errhint("Run quorum.check() to look for damaged pages.")));
}

/* As a KeyValue.  etcd stores nothing but the key of a deleted key. */
static void
set_kv(const KeyVersion *version, Mvccpb__KeyValue *kv)
{
	version_to_kv(version, kv);
	if (version->tombstone)
	{
		kv->mod_revision = 0;
		kv->value.len = 0;
	}
}

static void
sort_version(Save *save, Relation tree, VersionScan *scan, TreeItem *item)
{
	bool		is_long = item->value == NULL;
	uint32		stored_len = item->value_len;
	KeyVersion	version;
	Mvccpb__KeyValue kv;
	SortRecord	record;
	uint32		size;
	char	   *data;

	/* of a long value, the header is enough, and the length of the rest */
	if (is_long && !versions_head(scan, VERSION_HEADER_MAX, item))
		missing_version(save, tree);
	decode_version(item, &version);
	version.value_len += stored_len - item->value_len;
	is_long |= version.apart;
	if (version.tombstone &&
		version.revision < save->meta->compacted_revision)
		return;

	set_kv(&version, &kv);
	if (version.apart)
		kv.value.len = version.value_len;
	size = mvccpb__key_value__get_packed_size(&kv);
	record.major = version.revision;
	record.minor = version.sub;
	record.len = is_long ? RECORD_LONG_HEAD + version.key_len : 1 + size;
	record.data = data = palloc(record.len);
	data[0] = (version.tombstone ? RECORD_TOMBSTONE : 0) |
		(is_long ? RECORD_LONG : 0);
	if (is_long)
	{
		memcpy(data + 1, &size, sizeof(size));
		memcpy(data + RECORD_LONG_HEAD, version.key, version.key_len);
	}
	else
		(void) mvccpb__key_value__pack(&kv, (uint8_t *) data + 1);
	sorter_add(save->sorter, &record);
}

static void
sort_item(Save *save, Relation tree, VersionScan *scan, TreeItem *item)
{
	MemoryContext old_context = MemoryContextSwitchTo(save->item_context);

	sort_version(save, tree, scan, item);
	MemoryContextSwitchTo(old_context);
	MemoryContextReset(save->item_context);
}

/* Returns true at the end */
static bool
scan_keys(Save *save, Relation tree)
{
	VersionScan *scan = versions_begin(tree, save->meta->key_set, VERSIONS_ALL,
									   NULL);
	bool		at_end = true;
	TreeItem	item;
	KeyVersion	version;

	versions_seek(scan, &save->next);
	while (versions_next(scan, &item) &&
		   decode_version_key(&item.key, save->meta->key_set, &version))
	{
		if (step_is_over(save))
		{
			memcpy(save->next_key, item.key.data, item.key.len);
			save->next = item.key;
			save->next.data = save->next_key;
			at_end = false;
			break;
		}
		if (is_kept(save, &version))
			sort_item(save, tree, scan, &item);
	}
	versions_end(scan);
	return at_end;
}

/* ----------------------------------------------------------------
 *	MEASURE and WRITE
 * ----------------------------------------------------------------
 */

/* Look up a long version, and pack it as a KeyValue of the expected size */
static char *
read_version(const Save *save, Relation tree, VersionScan *scan, KeySet set,
			 const SortRecord *record, uint32 size)
{
	const char *key = record->data + RECORD_LONG_HEAD;
	uint32		key_len = record->len - RECORD_LONG_HEAD;
	Mvccpb__KeyValue kv;
	KeyVersion	version;
	TreeKey		tree_key;
	TreeItem	item;
	char	   *value;

	version_tree_key(&tree_key, set, key, key_len, record->major,
					 record->minor);
	if (!versions_find(scan, &tree_key, &item) ||
		(item.value == NULL && !versions_value(scan, &item)))
		missing_version(save, tree);
	decode_version(&item, &version);
	if (!value_read(tree, &version, PG_UINT32_MAX))
		missing_version(save, tree);
	set_kv(&version, &kv);
	if (mvccpb__key_value__get_packed_size(&kv) != size)
		missing_version(save, tree);
	value = MemoryContextAllocHuge(CurrentMemoryContext, (Size) size + 1);
	(void) mvccpb__key_value__pack(&kv, (uint8_t *) value);
	return value;
}

/* Add the next change to the database; false if there is none */
static bool
put_key(Save *save, Relation tree, VersionScan *scan)
{
	char		key[TOMBSTONE_BYTES];
	SortRecord	record;
	uint32		key_len;
	uint32		size;
	const char *value;

	if (!sorter_next(save->sorter, &record))
		return false;
	value = record.data + 1;
	size = record.len - 1;
	if (record.data[0] & RECORD_LONG)
	{
		memcpy(&size, record.data + 1, sizeof(size));
		value = save->phase == SAVE_WRITE ?
			read_version(save, tree, scan, save->meta->key_set, &record,
						 size) : NULL;
	}
	key_len = encode_revision(key, record.major, record.minor,
							  record.data[0] & RECORD_TOMBSTONE);
	bolt_writer_put(save->writer, key, key_len, value, size);
	return true;
}

/* Add changes to the database; returns true after the last one */
static bool
put_keys(Save *save, Relation tree)
{
	VersionScan *scan = versions_begin(tree, save->meta->key_set, VERSIONS_ALL,
									   NULL);
	MemoryContext old_context = MemoryContextSwitchTo(save->item_context);
	bool		more;

	do
	{
		more = put_key(save, tree, scan);
		MemoryContextReset(save->item_context);
	} while (more && !step_is_over(save));
	MemoryContextSwitchTo(old_context);
	versions_end(scan);
	return !more;
}

static bool
put_lease(const StoreLease *lease, void *arg)
{
	Save	   *save = arg;
	Leasepb__Lease stored = LEASEPB__LEASE__INIT;
	uint64		id = pg_hton64((uint64) lease->id);
	uint8_t		value[64];

	if (step_is_over(save))
	{
		save->next_lease = (uint64) lease->id;
		return false;
	}
	stored.id = lease->id;
	stored.ttl = lease->ttl;
	stored.remainingttl = lease->remaining;
	bolt_writer_put(save->writer, &id, sizeof(id), value,
					leasepb__lease__pack(&stored, value));
	return true;
}

/* Returns true after the last block */
static bool
put_provenance(Save *save, Relation tree)
{
	ProvenanceReader *reader = provenance_begin(save->meta);
	ProvenanceBlock *block = palloc(sizeof(ProvenanceBlock));

	while (provenance_next_block(reader, tree, &save->next_revision, block))
	{
		if (block->nrecords > 0)
		{
			uint64		first = pg_hton64((uint64) block->records[0].revision);

			bolt_writer_put(save->writer, &first, sizeof(first), block->bytes,
							block->len);
		}
		if (step_is_over(save))
			return false;
	}
	return true;
}

static void
put_small(Save *save, const SmallBucket *small)
{
	int			i;

	for (i = 0; i < small->n; i++)
		bolt_writer_put(save->writer, small->items[i].key,
						small->items[i].key_len, small->items[i].value,
						small->items[i].value_len);
}

/* Add a part of the database; returns true at its end */
static bool
put_some(Save *save, Relation tree)
{
	while (save->bucket < BUCKETS)
	{
		bool		done = true;

		if (!save->begun)
		{
			bolt_writer_bucket(save->writer, bucket_names[save->bucket]);
			save->begun = true;
		}
		if (save->bucket == IN_KEY)
			done = put_keys(save, tree);
		else if (save->bucket == IN_LEASE)
			done = store_scan_leases_at(tree, save->meta->applied_index,
										save->next_lease, put_lease, save);
		else if (save->bucket == IN_PROVENANCE)
			done = put_provenance(save, tree);
		else
			put_small(save, &save->small[save->bucket]);
		if (!done)
			return false;
		save->bucket++;
		save->begun = false;
	}
	return true;
}

static void
output(const void *bytes, size_t len, void *arg)
{
	Save	   *save = arg;

	if (EVP_DigestUpdate(save->digest, bytes, len) != 1)
		elog(ERROR, "could not compute the digest of a snapshot");
	save->output(bytes, len, save->arg);
	save->bytes += len;
}

static void
begin_database(Save *save, bool write)
{
	MemoryContext old_context = MemoryContextSwitchTo(save->context);

	save->phase = write ? SAVE_WRITE : SAVE_MEASURE;
	save->writer = bolt_writer_begin(write ? &save->layout : NULL, output,
									 save);
	save->bucket = 0;
	save->next_lease = 0;
	save->next_revision = 0;
	MemoryContextSwitchTo(old_context);
}

static void
finish_file(Save *save)
{
	uint8		digest[SNAPSHOT_DIGEST_BYTES];

	if (EVP_DigestFinal_ex(save->digest, digest, NULL) != 1)
		elog(ERROR, "could not compute the digest of a snapshot");
	save->output(digest, sizeof(digest), save->arg);
	save->phase = SAVE_END;
}

/* ----------------------------------------------------------------
 *	The interface
 * ----------------------------------------------------------------
 */

static void
free_digest(void *arg)
{
	EVP_MD_CTX_free(((Save *) arg)->digest);
}

Save *
save_begin(Relation tree, bool with_logins, SaveOutput output, void *arg)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "quorum snapshot",
												  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old_context = MemoryContextSwitchTo(context);
	Save	   *save = palloc0(sizeof(Save));
	StoreAuthItem *auth_items;
	ListCell   *cell;
	int			nauth;
	int			i;

	save->generation = tree_generation(tree);
	save->context = context;
	save->step_context = AllocSetContextCreate(context, "quorum snapshot step",
											   ALLOCSET_DEFAULT_SIZES);
	save->item_context = AllocSetContextCreate(context, "quorum snapshot item",
											   ALLOCSET_DEFAULT_SIZES);
	save->output = output;
	save->arg = arg;
	save->cleanup.func = free_digest;
	save->cleanup.arg = save;
	MemoryContextRegisterResetCallback(context, &save->cleanup);
	save->digest = EVP_MD_CTX_new();
	if (save->digest == NULL ||
		EVP_DigestInit_ex(save->digest, EVP_sha256(), NULL) != 1)
		elog(ERROR, "could not compute the digest of a snapshot");
	save->sorter = sorter_create();

	save->meta = store_read_state(tree, &auth_items, &nauth);
	number_tree_key(&save->next, space_in_set(SPACE_KEY, save->meta->key_set),
					0, 0);
	add_auth(save, auth_items, nauth);
	foreach(cell, store_read_member_records(tree))
		if (((Quorum__Member *) lfirst(cell))->id != LINEAGE_RECORD)
			add_member(save, lfirst(cell));
	add_meta(save);
	add_label(save);
	add_number(save, IN_META, BUCKET_PROVENANCE, save->meta->revision);
	add_retention(save);
	add_watches(save, tree);
	if (with_logins)
		add_logins(save, tree);
	for (i = 0; i < BUCKETS; i++)
		qsort(save->small[i].items, save->small[i].n, sizeof(SmallItem),
			  compare_items);
	MemoryContextSwitchTo(old_context);
	return save;
}

bool
save_step(Save *save, Relation tree, int64 usec)
{
	MemoryContext old_context = MemoryContextSwitchTo(save->step_context);

	save->deadline = clock_now() + usec;
	save->bytes = 0;
	switch (save->phase)
	{
		case SAVE_SCAN:
			if (scan_keys(save, tree))
				save->phase = SAVE_SORT;
			break;
		case SAVE_SORT:
			if (sorter_prepare(save->sorter))
				begin_database(save, false);
			break;
		case SAVE_MEASURE:
			if (put_some(save, tree))
			{
				bolt_writer_end(save->writer, &save->layout);
				sorter_rewind(save->sorter);
				begin_database(save, true);
			}
			break;
		case SAVE_WRITE:
			if (put_some(save, tree))
			{
				bolt_writer_end(save->writer, NULL);
				finish_file(save);
			}
			break;
		case SAVE_END:
			break;
	}
	MemoryContextSwitchTo(old_context);
	MemoryContextReset(save->step_context);
	return save->phase == SAVE_END;
}

uint64
save_size(const Save *save)
{
	return save->layout.pages == 0 ? 0 :
		save->layout.pages * BOLT_PAGE_BYTES + SNAPSHOT_DIGEST_BYTES;
}

void
save_end(Save *save)
{
	MemoryContextDelete(save->context);
}
