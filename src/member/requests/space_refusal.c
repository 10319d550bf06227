/*-------------------------------------------------------------------------
 *
 * space_refusal.c
 *	  Why there is no space for a command.
 *
 * A refusal names only the keys that the command writes.  Those of others are
 * none of its client's business.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/space_refusal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"

#include "member/requests/space_refusal.h"
#include "member/shmem/shared.h"
#include "settings/settings.h"
#include "util/reason.h"

/* A key can have any bytes */
static char *
printable_prefix(const StoredRow *row)
{
	StringInfoData text;

	initStringInfo(&text);
	for (int i = 0; i < row->prefix_len; i++)
	{
		uint8		byte = row->prefix[i];

		if (byte >= ' ' && byte <= '~')
			appendStringInfoChar(&text, byte);
		else
			appendStringInfo(&text, "\\x%02x", byte);
	}
	return text.data;
}

void
space_refusal_report(int elevel, const SpaceRefusal *refusal)
{
	const StoredRow *holder = &refusal->holder;

	switch (refusal->cause)
	{
		case SPACE_QUOTA_OF_STORE:
			ereport(elevel,
					(errcode(ERRCODE_DISK_FULL),
					 errmsg("store has reached its size limit"),
					 errdetail("%llu bytes are in use, pg_quorum.quota_bytes is %.0f.",
							   (unsigned long long)
							   gauge_get(&member_shared->space_in_use),
							   setting_quota_bytes),
					 errhint("Delete keys and compact old revisions, or raise the limit; then call quorum.alarm_disarm().")));
			break;
		case SPACE_QUOTA_OF_ROLE:
			ereport(elevel,
					(errcode(ERRCODE_DISK_FULL), errreason("role_quota"),
					 errmsg("role \"%s\" has reached its quota", holder->role),
					 errdetail("Its keys take %lld bytes with their history, and the quota is %lld.",
							   (long long) holder->bytes,
							   (long long) holder->quota),
					 errhint("Raise it with \"pg_quorum role %s --quota SIZE\".  Old and deleted values count until a compaction removes them.",
							 holder->role)));
			break;
		case SPACE_SHARE_OF_PREFIX:
			ereport(elevel,
					(errcode(ERRCODE_DISK_FULL), errreason("store_almost_full"),
					 errmsg("store is almost full, and the keys that begin with \"%s\" have used their share",
							printable_prefix(holder)),
					 errdetail("They take %lld bytes with their history.  The rest is kept for other keys.",
							   (long long) holder->bytes),
					 errhint("Raise pg_quorum.quota_bytes, or enlarge the disks.  Old and deleted values count until a compaction removes them.")));
			break;
		case SPACE_ONLY_SMALL_WRITES:
			ereport(elevel,
					(errcode(ERRCODE_DISK_FULL), errreason("store_almost_full"),
					 errmsg("store is too full for a write of this size"),
					 errdetail("The rest is kept for locks and small writes."),
					 errhint("\"pg_quorum doctor\" names the keys that fill it.")));
			break;
		case SPACE_SHARE_OF_LEASES:
			ereport(elevel,
					(errcode(ERRCODE_DISK_FULL), errreason("too_many_leases"),
					 holder->role[0] != '\0' ?
					 errmsg("role \"%s\" has too many leases", holder->role) :
					 errmsg("clients without a name have too many leases"),
					 errdetail("At least %lld of them have a TTL of about %lld s.  The rest of the room is kept for others.",
							   (long long) holder->keys,
							   (long long) refusal->ttl),
					 errhint("Revoke the leases that are no longer needed.")));
			break;
	}
}
