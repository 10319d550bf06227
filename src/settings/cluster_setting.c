/*-------------------------------------------------------------------------
 *
 * cluster_setting.c
 *	  Parses the setting pg_quorum.initial_cluster.
 *
 * Each member is written as name=conninfo or name=URL.  Between members is a
 * semicolon or, as in etcd, a comma.  A conninfo can have commas of its own,
 * so a comma counts only if the next member visibly begins after it.
 *
 * As in etcd, a member with several URLs is written once for each of them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/settings/cluster_setting.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "settings/cluster_setting.h"
#include "address/conninfo.h"
#include "settings/settings.h"
#include "util/trim.h"

#define MEMBERS_MAX		16

/* Of all URLs of a member, which must fit into its record */
#define URLS_BYTES_MAX	1024

/* The text after "word =", or NULL if it does not begin like that */
static const char *
after_equals(const char *text)
{
	size_t		len;

	text += strspn(text, BLANKS);
	len = strcspn(text, "=,;'" BLANKS);
	text += len + strspn(text + len, BLANKS);
	return len > 0 && *text == '=' ? text + 1 + strspn(text + 1, BLANKS) : NULL;
}

/* Does the text begin with name=scheme:// or with name=option= ? */
static bool
begins_member(const char *text)
{
	const char *address = after_equals(text);

	return address != NULL &&
		(after_equals(address) != NULL ||
		 strncmp(address + strcspn(address, ":,;" BLANKS), "://", 3) == 0);
}

/* The separator after the first member, or the end of the text */
static const char *
member_end(const char *text)
{
	const char *address = after_equals(text);
	bool		is_url = address != NULL && url_is_http(address);
	bool		quoted = false;

	for (; *text != '\0' && *text != ';'; text++)
	{
		if (*text == '\'')
			quoted = !quoted;
		if (*text == ',' && !quoted && (is_url || begins_member(text + 1)))
			break;
	}
	return text;
}

/* The conninfo is NULL if there is no equals sign */
static ListedMember *
read_member(const char *start, const char *end)
{
	ListedMember *member = palloc(sizeof(ListedMember));
	const char *equals = memchr(start, '=', end - start);

	member->name = trimmed(start, (equals != NULL ? equals : end) - start);
	member->conninfo = equals == NULL ? NULL :
		trimmed(equals + 1, end - equals - 1);
	return member;
}

static bool
has_url(const ListedMember *member)
{
	return member->conninfo != NULL && url_is_http(member->conninfo);
}

static List *
add_member(List *members, ListedMember *member)
{
	ListCell   *lc;

	if (!has_url(member))
		return lappend(members, member);
	/* "etcdctl member add" prints those that have not joined without a name */
	if (member->name[0] == '\0')
		return members;
	foreach(lc, members)
	{
		ListedMember *same = lfirst(lc);

		if (strcmp(same->name, member->name) == 0 && has_url(same))
		{
			same->conninfo = psprintf("%s,%s", same->conninfo,
									  member->conninfo);
			return members;
		}
	}
	return lappend(members, member);
}

List *
cluster_setting_members(const char *text)
{
	List	   *members = NIL;

	for (;;)
	{
		const char *end;

		text += strspn(text, ",;" BLANKS);
		if (*text == '\0')
			return members;
		end = member_end(text);
		members = add_member(members, read_member(text, end));
		text = end;
	}
}

static const char *
member_problem(const ListedMember *member, List *earlier)
{
	ListCell   *lc;

	if (member->conninfo == NULL || member->name[0] == '\0')
		return "Each member is written as name=conninfo or name=URL, with a semicolon between members.";
	if (strlen(member->name) > MEMBER_NAME_MAX)
		return psprintf("A member name has at most %d bytes.", MEMBER_NAME_MAX);
	if (has_url(member) && strlen(member->conninfo) > URLS_BYTES_MAX)
		return psprintf("The URLs of a member have at most %d bytes together.",
						URLS_BYTES_MAX);
	foreach(lc, earlier)
	{
		if (strcmp(((ListedMember *) lfirst(lc))->name, member->name) == 0)
			return "A member name occurs twice.";
	}
	return conninfo_problem(member->conninfo);
}

const char *
cluster_setting_problem(const char *text)
{
	List	   *members = cluster_setting_members(text);
	List	   *earlier = NIL;
	ListCell   *lc;

	if (members == NIL && text[strspn(text, BLANKS)] != '\0')
		return "It has separators, but no member.";
	if (list_length(members) > MEMBERS_MAX)
		return psprintf("A cluster has at most %d members.", MEMBERS_MAX);
	foreach(lc, members)
	{
		const char *problem = member_problem(lfirst(lc), earlier);

		/* not the name: it may be the rest of a password with a semicolon */
		if (problem != NULL)
			return psprintf("%s  See member %d of the list.", problem,
							list_length(earlier) + 1);
		earlier = lappend(earlier, lfirst(lc));
	}
	return NULL;
}
