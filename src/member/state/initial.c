/*-------------------------------------------------------------------------
 *
 * initial.c
 *	  The first members of the cluster, according to the settings.
 *
 * The ids of the first members are hashes of pg_quorum.initial_cluster_token
 * and their names, or their addresses.  So all of them compute the same ids
 * without talking to each other.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/state/initial.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/cryptohash.h"
#include "common/sha2.h"

#include "address/address.h"
#include "address/conninfo.h"
#include "member/state/initial.h"
#include "settings/cluster_setting.h"
#include "settings/settings.h"

/*
 * initial_hash() -- hash two strings to a number that is not 0: the first 8
 * bytes of their SHA-256.
 */
uint64
initial_hash(const char *a, const char *b)
{
	pg_cryptohash_ctx *ctx = pg_cryptohash_create(PG_SHA256);
	uint8		digest[PG_SHA256_DIGEST_LENGTH];
	uint64		number = 0;
	int			i;

	if (pg_cryptohash_init(ctx) < 0 ||
		pg_cryptohash_update(ctx, (const uint8 *) a, strlen(a) + 1) < 0 ||
		pg_cryptohash_update(ctx, (const uint8 *) b, strlen(b) + 1) < 0 ||
		pg_cryptohash_final(ctx, digest, sizeof(digest)) < 0)
		elog(ERROR, "could not compute a member id: %s",
			 pg_cryptohash_error(ctx));
	pg_cryptohash_free(ctx);
	for (i = 0; i < 8; i++)
		number = (number << 8) | digest[i];
	return number == 0 ? 1 : number;
}

static int
member_by_name(const ListCell *a, const ListCell *b)
{
	return strcmp(((Quorum__Member *) lfirst(a))->name,
				  ((Quorum__Member *) lfirst(b))->name);
}

static Quorum__Member *
make_member(const char *name, const char *conninfo)
{
	Quorum__Member *member = palloc(sizeof(*member));

	quorum__member__init(member);
	member->name = pstrdup(name);
	member->conninfo = pstrdup(conninfo);
	return member;
}

/*
 * initial_member() -- build the record of a first member, palloc'd.
 *
 * Its id is a hash of the cluster's token and its name.
 */
Quorum__Member *
initial_member(const char *name, const char *conninfo)
{
	Quorum__Member *member = make_member(name, conninfo);

	member->id = initial_hash(setting_initial_cluster_token, name);
	return member;
}

/*
 * initial_conninfos() -- like initial_members(), but without the ids, and with
 * the whole conninfos.
 *
 * Ids are hashes, which can only be computed in a transaction.
 */
List *
initial_conninfos(void)
{
	List	   *members = NIL;
	ListCell   *lc;

	foreach(lc, cluster_setting_members(setting_initial_cluster))
	{
		const ListedMember *listed = lfirst(lc);

		members = lappend(members, make_member(listed->name, listed->conninfo));
	}
	if (members == NIL)
		members = list_make1(make_member(setting_member_name, ""));
	list_sort(members, member_by_name);
	return members;
}

/*
 * initial_members() -- the members in pg_quorum.initial_cluster, sorted by
 * name.  Their conninfos contain the addresses only, as they are recorded.
 *
 * If the setting is empty, the list has this member only.  List and members
 * are palloc'd.
 */
List *
initial_members(void)
{
	List	   *members = initial_conninfos();
	ListCell   *lc;

	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);
		char	   *address = address_of(member->conninfo);

		if (address[0] == '\0' && member->conninfo[0] != '\0')
			ereport(ERROR,
					(errcode(ERRCODE_CONFIG_FILE_ERROR),
					 errmsg("pg_quorum.initial_cluster has no valid address for member \"%s\"", member->name),
					 errhint("Write it as for libpq, host=10.0.1.10 port=5432, or as https://10.0.1.10:5432.")));
		member->conninfo = address;
		member->configured = true;
		member->id = initial_hash(setting_initial_cluster_token, member->name);
	}
	return members;
}

uint64
initial_id_by_names(void)
{
	char	   *names = "";
	ListCell   *lc;

	foreach(lc, initial_conninfos())
		names = psprintf("%s%s;", names, ((Quorum__Member *) lfirst(lc))->name);
	return initial_hash(setting_initial_cluster_token, names);
}

List *
initial_members_by_address(void)
{
	List	   *members = initial_members();
	ListCell   *lc;
	ListCell   *url;

	foreach(lc, members)
	{
		Quorum__Member *member = lfirst(lc);

		if (member->conninfo[0] == '\0')
			return NIL;
		member->id = 0;
		foreach(url, conninfo_split(member->conninfo))
			member->id += initial_hash(setting_initial_cluster_token,
									   lfirst(url));
		for (int i = 0; i < foreach_current_index(lc); i++)
			if (((Quorum__Member *) list_nth(members, i))->id == member->id)
				return NIL;
	}
	return members;
}

uint64
initial_id_by_members(List *members)
{
	uint64		sum = 0;
	ListCell   *lc;

	foreach(lc, members)
		sum += ((Quorum__Member *) lfirst(lc))->id;
	return initial_hash("members", psprintf(UINT64_FORMAT, sum));
}

/*
 * initial_use_configured() -- replace addresses that other members have from
 * their configuration by those of this instance's.
 *
 * Records of members are sent from one member to another, with snapshots and
 * with changes.  But an address in a member's configuration may be valid on its
 * machine only.  Returns a new list.
 */
List *
initial_use_configured(List *members)
{
	List	   *result = NIL;
	List	   *own = NIL;
	ListCell   *lc;
	ListCell   *lc2;

	foreach(lc, members)
	{
		Quorum__Member *member = palloc(sizeof(*member));

		*member = *(Quorum__Member *) lfirst(lc);
		result = lappend(result, member);
		if (!member->configured && !member->former_configured)
			continue;
		if (own == NIL)
			own = initial_members();
		foreach(lc2, own)
		{
			const Quorum__Member *configured = lfirst(lc2);

			if (strcmp(configured->name, member->name) != 0 ||
				configured->conninfo[0] == '\0')
				continue;
			if (member->configured)
				member->conninfo = configured->conninfo;
			/* a move changes the setting, at first on the member itself */
			else if (strcmp(member->name, setting_member_name) != 0 &&
					 strcmp(member->conninfo, configured->conninfo) != 0)
				member->former_conninfo = configured->conninfo;
		}
	}
	return result;
}
