/*-------------------------------------------------------------------------
 *
 * roster.c
 *	  The members of an etcd cluster, from its database and its WAL.
 *
 * etcd describes a member in JSON, both in the database and in an entry that
 * changes the configuration.  It ignores a change that does not fit its
 * members, and so does this file.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/roster.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "backup/replay.h"
#include "backup/roster.h"
#include "backup/schema.h"
#include "json/pbjson.h"
#include "store/pbmem.h"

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

/* NULL if the text is no JSON object */
static Etcdserverpb__Member *
parse_member(uint64 id, const uint8 *text, size_t len, bool *promote)
{
	Jsonb	   *object = json_try_parse((const char *) text, len);
	Etcdserverpb__Member *member = palloc(sizeof(*member));
	JsonbValue *name;

	if (object == NULL || !JB_ROOT_IS_OBJECT(object))
		return NULL;
	etcdserverpb__member__init(member);
	member->id = id;
	name = field(object, "name", jbvString);
	if (name != NULL)
		member->name = pnstrdup(name->val.string.val, name->val.string.len);
	member->peerurls = strings(object, "peerURLs", &member->n_peerurls);
	member->clienturls = strings(object, "clientURLs", &member->n_clienturls);
	member->islearner = is_true(object, "isLearner");
	*promote = is_true(object, "isPromote");
	return member;
}

static uint64
parse_id(const BoltItem *item)
{
	return strtoull(pnstrdup((const char *) item->key, item->key_len), NULL, 16);
}

static Etcdserverpb__Member *
find_member(const EtcdDir *dir, uint64 id)
{
	ListCell   *cell;

	foreach(cell, dir->members)
	{
		if (((Etcdserverpb__Member *) lfirst(cell))->id == id)
			return lfirst(cell);
	}
	return NULL;
}

static bool
was_removed(const EtcdDir *dir, uint64 id)
{
	for (int i = 0; i < dir->nremoved; i++)
	{
		if (dir->removed[i] == id)
			return true;
	}
	return false;
}

static void
remove_member(EtcdDir *dir, uint64 id)
{
	Size		size = (dir->nremoved + 1) * sizeof(uint64);

	dir->members = list_delete_ptr(dir->members, find_member(dir, id));
	dir->removed = dir->removed == NULL ? palloc(size) :
		repalloc(dir->removed, size);
	dir->removed[dir->nremoved++] = id;
}

/* Does another member have one of the peer URLs of this one? */
static bool
url_is_taken(const EtcdDir *dir, const Etcdserverpb__Member *member)
{
	ListCell   *cell;

	foreach(cell, dir->members)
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

/* Returns false if the change is not valid */
static bool
change_members(EtcdDir *dir, const Etcdwal__ConfChange *change)
{
	Etcdserverpb__Member *old;
	Etcdserverpb__Member *member;
	bool		promote;

	if (change == NULL)
		return false;
	old = find_member(dir, change->member_id);
	if (change->type == WAL_MEMBER_REMOVE)
	{
		if (old != NULL)
			remove_member(dir, old->id);
		return true;
	}
	member = parse_member(change->member_id, change->context.data,
						  change->context.len, &promote);
	if (member == NULL)
		return false;
	if (was_removed(dir, member->id) || url_is_taken(dir, member))
		return true;
	if (change->type == WAL_MEMBER_UPDATE)
	{
		if (old != NULL)
		{
			old->peerurls = member->peerurls;
			old->n_peerurls = member->n_peerurls;
		}
	}
	else if (promote && old != NULL)
		old->islearner = false;
	else if (!promote && old == NULL)
		dir->members = lappend(dir->members, member);
	return true;
}

/* A member that starts announces its name and its client URLs. */
static void
set_attributes(EtcdDir *dir, const Etcdwal__SetAttributes *request)
{
	Etcdserverpb__Member *member = find_member(dir, request->member_id);

	if (member == NULL || request->attributes == NULL)
		return;
	member->name = request->attributes->name;
	member->clienturls = request->attributes->client_urls;
	member->n_clienturls = request->attributes->n_client_urls;
}

static const char *
read_buckets(EtcdDir *dir, BoltReader *reader)
{
	BoltItem	item;

	bolt_reader_bucket(reader, BUCKET_MEMBERS);
	while (bolt_reader_next(reader, &item))
	{
		bool		promote;
		Etcdserverpb__Member *member =
			parse_member(parse_id(&item), item.value, item.value_len, &promote);

		if (member == NULL || member->id == 0)
			return "A member in it is not valid.";
		dir->members = lappend(dir->members, member);
	}
	bolt_reader_bucket(reader, BUCKET_REMOVED);
	while (bolt_reader_next(reader, &item))
		remove_member(dir, parse_id(&item));
	return NULL;
}

static const char *
read_entries(EtcdDir *dir, List *entries)
{
	ListCell   *cell;

	foreach(cell, entries)
	{
		const Etcdwal__Entry *entry = lfirst(cell);
		Etcdwal__Request *request;

		if (entry->type == WAL_ENTRY_CONF_CHANGE &&
			!change_members(dir, (Etcdwal__ConfChange *)
							pb_unpack(&etcdwal__conf_change__descriptor,
									  entry->data.data, entry->data.len)))
			return "A change of its members is not valid.";
		if (replay_unpack(entry, &request) && request != NULL &&
			request->op_case == ETCDWAL__REQUEST__OP_SET_ATTRIBUTES)
			set_attributes(dir, request->set_attributes);
	}
	return NULL;
}

/*
 * roster_read() -- see roster.h.
 *
 * A restored directory has only the entries that add its members.  etcd 3.4
 * leaves those of the old cluster in the database.
 */
const char *
roster_read(EtcdDir *dir, BoltReader *reader, const EtcdWal *wal)
{
	const char *wrong = wal->founders != NIL &&
		(uint64) list_length(wal->founders) == wal->applied_index ?
		read_entries(dir, wal->founders) : read_buckets(dir, reader);

	if (wrong == NULL)
		wrong = read_entries(dir, wal->entries);
	return wrong != NULL ? wrong : bolt_reader_wrong(reader);
}
