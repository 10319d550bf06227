/*-------------------------------------------------------------------------
 *
 * roster.c
 *	  The members of an etcd cluster, from a .snap file and its WAL.
 *
 * The bucket "members" of the database is not to be trusted.  etcd 3.5.1 to
 * 3.5.19 never update a member there, an upgrade keeps that, and a restore by
 * etcd 3.4 leaves the members of the old cluster.  So this file does what
 * etcd's Raft does at a start: it takes the configuration of the snapshot, and
 * applies the later changes in the log.  The log also has those that etcd has
 * refused, and they are ignored by the same rules.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/roster.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "backup/roster.h"
#include "backup/schema.h"
#include "util/bytes.h"
#include "json/pbjson.h"

typedef struct Roster
{
	const char *v2_store;		/* of the snapshot, as JSON */
	const EtcdWal *wal;
	BoltReader *database;
	List	   *members;		/* Etcdserverpb__Member * */
	List	   *removed;		/* the same, since the snapshot */
} Roster;

/* ---------- members in JSON ---------- */

/* NULL if the text is no JSON object */
static Jsonb *
parse_object(const void *text, size_t len)
{
	Jsonb	   *object = json_try_parse(text, len);

	return object != NULL && JB_ROOT_IS_OBJECT(object) ? object : NULL;
}

static JsonbValue *
field(Jsonb *object, const char *name, enum jbvType type)
{
	JsonbValue *value = getKeyJsonValueFromContainer(&object->root, name,
													 strlen(name), NULL);

	return value != NULL && value->type == type ? value : NULL;
}

static bool
is_true(Jsonb *object, const char *name)
{
	JsonbValue *value = field(object, name, jbvBool);

	return value != NULL && value->val.boolean;
}

static char **
strings(Jsonb *object, const char *name, size_t *n)
{
	JsonbValue *array = field(object, name, jbvBinary);
	uint32		count = 0;
	char	  **list;

	if (array != NULL && JsonContainerIsArray(array->val.binary.data))
		count = JsonContainerSize(array->val.binary.data);
	list = palloc(count * sizeof(char *));
	*n = 0;
	for (uint32 i = 0; i < count; i++)
	{
		JsonbValue *item =
			getIthJsonbValueFromContainer(array->val.binary.data, i);

		if (item->type == jbvString)
			list[(*n)++] = pnstrdup(item->val.string.val, item->val.string.len);
	}
	return list;
}

static void
set_attributes(Etcdserverpb__Member *member, Jsonb *object)
{
	JsonbValue *name = field(object, "name", jbvString);

	if (name != NULL)
		member->name = pnstrdup(name->val.string.val, name->val.string.len);
	member->clienturls = strings(object, "clientURLs", &member->n_clienturls);
}

static Etcdserverpb__Member *
make_member(uint64 id, Jsonb *object)
{
	Etcdserverpb__Member *member = palloc(sizeof(*member));

	etcdserverpb__member__init(member);
	member->id = id;
	member->peerurls = strings(object, "peerURLs", &member->n_peerurls);
	member->islearner = is_true(object, "isLearner");
	set_attributes(member, object);
	return member;
}

/* ---------- the snapshot ---------- */

static char *
id_text(uint64 id)
{
	return psprintf("%llx", (unsigned long long) id);
}

/*
 * Where a node of the v2 store begins, or NULL.  The store is not parsed as a
 * whole, because the keys of its clients need not fit into jsonb.  No string
 * can contain the pattern, as its quotes would be escaped.
 */
static const char *
find_node(const Roster *roster, const char *folder, uint64 id, const char *leaf)
{
	return strstr(roster->v2_store,
				  psprintf("{\"Path\":\"%s%s%s\"", folder, id_text(id), leaf));
}

/* The object that is the value of a node of a member, or NULL */
static Jsonb *
read_node(const Roster *roster, uint64 id, const char *leaf)
{
	static const char tail[] = ",\"Children\":null}";
	const char *start = find_node(roster, V2_MEMBERS, id, leaf);
	const char *end = start != NULL ? strstr(start, tail) : NULL;
	Jsonb	   *node = end != NULL ?
		parse_object(start, end - start + strlen(tail)) : NULL;
	JsonbValue *value = node != NULL ? field(node, "Value", jbvString) : NULL;

	return value != NULL ?
		parse_object(value->val.string.val, value->val.string.len) : NULL;
}

/*
 * Only Raft's configuration says who votes: since 3.6, etcd makes the v2 store
 * from the bucket.  Returns false if a member is not described.
 */
static bool
read_members(Roster *roster, const uint64_t *ids, size_t n, bool learners)
{
	for (size_t i = 0; i < n; i++)
	{
		Jsonb	   *address = read_node(roster, ids[i], "/raftAttributes");
		Jsonb	   *attributes = read_node(roster, ids[i], "/attributes");
		Etcdserverpb__Member *member;

		if (address == NULL)
			return false;
		member = make_member(ids[i], address);
		member->islearner = learners;
		if (attributes != NULL)
			set_attributes(member, attributes);
		roster->members = lappend(roster->members, member);
	}
	return true;
}

/* ---------- the log ---------- */

static Etcdserverpb__Member *
find_member(List *members, uint64 id)
{
	ListCell   *cell;

	foreach(cell, members)
	{
		if (((Etcdserverpb__Member *) lfirst(cell))->id == id)
			return lfirst(cell);
	}
	return NULL;
}

static bool
was_removed(const Roster *roster, uint64 id)
{
	return find_member(roster->removed, id) != NULL ||
		find_node(roster, "/0/removed_members/", id, "") != NULL;
}

/* Does another member have one of the peer URLs of this one? */
static bool
url_is_taken(const Roster *roster, const Etcdserverpb__Member *member)
{
	ListCell   *cell;

	foreach(cell, roster->members)
	{
		const Etcdserverpb__Member *other = lfirst(cell);

		for (size_t i = 0; i < other->n_peerurls; i++)
		{
			for (size_t k = 0; k < member->n_peerurls; k++)
			{
				if (other->id != member->id &&
					strcmp(other->peerurls[i], member->peerurls[k]) == 0)
					return true;
			}
		}
	}
	return false;
}

/* What a bucket of the database has for a member; false if nothing */
static bool
find_item(const Roster *roster, const char *bucket, uint64 id, BoltItem *item)
{
	const char *key = id_text(id);

	bolt_reader_bucket(roster->database, bucket);
	while (bolt_reader_next(roster->database, item))
	{
		if (bytes_are(item->key, item->key_len, key))
			return true;
	}
	return false;
}

/*
 * Was there room for a new learner?  The limit is a flag of etcd, which is not
 * stored.  But the database knows the outcome, and so does the log if the
 * learner has run.  Failing both, the limit is the default of one, unless
 * there are more already.
 */
static bool
learner_was_added(const Roster *roster, const WalChange *change)
{
	int			learners = 0;
	BoltItem	item;
	ListCell   *cell;

	if (find_item(roster, BUCKET_MEMBERS, change->member_id, &item) ||
		find_item(roster, BUCKET_REMOVED, change->member_id, &item))
		return true;
	foreach(cell, roster->wal->changes)
	{
		const WalChange *other = lfirst(cell);

		if (other->member_id == change->member_id &&
			(other->conf == NULL || other->conf->type == WAL_MEMBER_VOTER))
			return true;
	}
	foreach(cell, roster->members)
		learners += ((Etcdserverpb__Member *) lfirst(cell))->islearner;
	return change->index > roster->wal->applied_index && learners != 1;
}

/* Returns false if the change is not valid */
static bool
reconfigure(Roster *roster, const WalChange *change)
{
	const Etcdwal__ConfChange *conf = change->conf;
	Etcdserverpb__Member *old = find_member(roster->members, conf->member_id);
	Etcdserverpb__Member *member;
	Jsonb	   *object;

	if (conf->type == WAL_MEMBER_REMOVE)
	{
		roster->members = list_delete_ptr(roster->members, old);
		if (old != NULL)
			roster->removed = lappend(roster->removed, old);
		return true;
	}
	object = parse_object(conf->context.data, conf->context.len);
	if (object == NULL)
		return false;
	member = make_member(conf->member_id, object);
	if (url_is_taken(roster, member))
		return true;
	if (conf->type == WAL_MEMBER_UPDATE)
	{
		if (old != NULL)
		{
			old->peerurls = member->peerurls;
			old->n_peerurls = member->n_peerurls;
		}
	}
	else if (is_true(object, "isPromote"))
	{
		if (old != NULL)
			old->islearner = false;
	}
	else if (old == NULL && !was_removed(roster, member->id) &&
			 (!member->islearner || learner_was_added(roster, change)))
		roster->members = lappend(roster->members, member);
	return true;
}

/* A member that starts announces its name and its client URLs. */
static bool
announce(const Roster *roster, const WalChange *change)
{
	const Etcdwal__Announcement *request = change->announcement;
	Etcdserverpb__Member *member =
		find_member(roster->members, change->member_id);
	const Etcdwal__Attributes *attributes;

	if (member == NULL)
		return true;
	if (request->set_attributes == NULL)
	{
		Jsonb	   *object = parse_object(request->value.data,
										  request->value.len);

		if (object != NULL)
			set_attributes(member, object);
		return object != NULL;
	}
	attributes = request->set_attributes->attributes;
	if (attributes == NULL)
		return false;
	member->name = attributes->name;
	member->clienturls = attributes->client_urls;
	member->n_clienturls = attributes->n_client_urls;
	return true;
}

/*
 * A snapshot need not have the name of a founder that has not run yet, as
 * after a restore.  The entry that adds it has, and so has the database.
 */
static void
find_name(const Roster *roster, Etcdserverpb__Member *member)
{
	Jsonb	   *object = NULL;
	BoltItem	item;
	ListCell   *cell;

	foreach(cell, roster->wal->changes)
	{
		const Etcdwal__ConfChange *conf = ((WalChange *) lfirst(cell))->conf;

		if (object == NULL && conf != NULL && conf->member_id == member->id &&
			conf->type == WAL_MEMBER_VOTER)
			object = parse_object(conf->context.data, conf->context.len);
	}
	if (object == NULL && find_item(roster, BUCKET_MEMBERS, member->id, &item))
		object = parse_object(item.value, item.value_len);
	if (object != NULL)
		set_attributes(member, object);
}

static int
member_cmp(const ListCell *a, const ListCell *b)
{
	uint64		x = ((Etcdserverpb__Member *) lfirst(a))->id;
	uint64		y = ((Etcdserverpb__Member *) lfirst(b))->id;

	return x < y ? -1 : x > y;
}

const char *
roster_read(const Etcdwal__RaftSnapshot *snapshot, const EtcdWal *wal,
			BoltReader *database, List **members)
{
	Roster		roster = {.v2_store = "", .wal = wal, .database = database};
	Etcdwal__SnapshotMetadata base = ETCDWAL__SNAPSHOT_METADATA__INIT;
	ListCell   *cell;

	if (snapshot != NULL)
	{
		const Etcdwal__ConfState *conf = snapshot->metadata->conf_state;

		base = *snapshot->metadata;
		roster.v2_store = snapshot->v2_store;
		if (!read_members(&roster, conf->voters, conf->n_voters, false) ||
			!read_members(&roster, conf->learners, conf->n_learners, true))
			return "Its newest .snap file does not describe all members.";
	}
	if (wal->missing_index > base.index)
		return psprintf("The members are not known, because neither its WAL nor a .snap file has log entry %llu.",
						(unsigned long long) wal->missing_index);
	foreach(cell, wal->changes)
	{
		const WalChange *change = lfirst(cell);

		/* a snapshot from the leader replaces the entries of earlier terms */
		if (change->index > base.index && change->term >= base.term &&
			!(change->conf != NULL ? reconfigure(&roster, change) :
			  announce(&roster, change)))
			return "A change of its members is not valid.";
	}
	foreach(cell, roster.members)
	{
		if (((Etcdserverpb__Member *) lfirst(cell))->name[0] == '\0')
			find_name(&roster, lfirst(cell));
	}
	list_sort(roster.members, member_cmp);
	*members = roster.members;
	return bolt_reader_wrong(database);
}
