/*-------------------------------------------------------------------------
 *
 * relative.c
 *	  A cluster that shares an ancestor with this one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/lineage/relative.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/relative.h"

bool
relative_works(const Roll *roll, bool never_led)
{
	if (roll->leader != 0)
		return true;
	if (never_led)
		return false;

	/* members that are damaged, or better, can vote */
	return roll_count(roll, STANDING_DAMAGED) >= roll_majority(roll);
}

/*
 * A cluster that was recovered by mistake has fewer voters than the one that it
 * has left, and an intended one gets as many again.  Revisions do not count, so
 * that writes do not change the order.
 */
bool
relative_precedes(const Relative *a, const Relative *b)
{
	if (a->uid == 0 || b->uid == 0)
		return a->uid != 0;
	if (a->works != b->works)
		return a->works;
	if (a->works && a->voters != b->voters)
		return a->voters > b->voters;
	if (a->recoveries != b->recoveries)
		return a->recoveries > b->recoveries;
	return a->uid > b->uid;
}

Quorum__Relative *
relative_encode(Relative *relative)
{
	Quorum__Relative *message;

	if (relative->uid == 0)
		return NULL;
	message = palloc(sizeof(*message));
	quorum__relative__init(message);
	message->uid = relative->uid;
	message->cluster_id = relative->cluster_id;
	message->relation = relative->relation;
	message->works = relative->works;
	message->voters = relative->voters;
	message->recoveries = relative->recoveries;
	message->revision = relative->revision;
	message->parted_at = relative->parted_at;
	message->member = relative->member;
	message->address = relative->address;
	return message;
}

void
relative_decode(const Quorum__Relative *message, Relative *relative)
{
	memset(relative, 0, sizeof(*relative));
	if (message == NULL || !contact_is_relative(message->relation))
		return;
	relative->uid = message->uid;
	relative->cluster_id = message->cluster_id;
	relative->relation = message->relation;
	relative->works = message->works;
	relative->voters = message->voters;
	relative->recoveries = message->recoveries;
	relative->revision = message->revision;
	relative->parted_at = message->parted_at;
	strlcpy(relative->member, message->member, sizeof(relative->member));
	strlcpy(relative->address, message->address, sizeof(relative->address));
}
