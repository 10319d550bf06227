/*-------------------------------------------------------------------------
 *
 * detour_serve.c
 *	  A backend renews leases for the courier of another member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/courier/detour_serve.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "executor/spi.h"
#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "storage/ipc.h"
#include "tcop/tcopprot.h"
#include "utils/memutils.h"

#include "member/courier/courier.h"
#include "member/courier/detour.h"
#include "member/leases/lease_ask.h"
#include "member/leases/lease_wire.h"
#include "member/process/procedure.h"
#include "member/shmem/status.h"

#define HEAD_BYTES				(DETOUR_HEAD_WORDS * (int) sizeof(int64))

/* The length of a message counts itself */
#define MESSAGE_MAX_BYTES		(HEAD_BYTES + DETOUR_MAX_BYTES + 4)

/* Returns false if the courier has left, or has sent anything else */
static bool
read_message(StringInfo message)
{
	pq_startmsgread();
	if (pq_getbyte() != 'd' || pq_getmessage(message, MESSAGE_MAX_BYTES) != 0)
		return false;
	return message->len > HEAD_BYTES && message->len % sizeof(int64) == 0;
}

/*
 * Is this the member that the courier means, and can it reach a leader?  Its
 * own courier must not send the question back.
 */
static bool
can_renew(const char *head)
{
	MemberStatus status;

	member_get_status(&status);
	return status.leader_id != 0 && !courier_is_needed() &&
		member_takes_part((uint64) lease_get_word(head, 0),
						  (uint64) lease_get_word(head, 1));
}

static void
append_ttls(StringInfo answer, const char *words, int count)
{
	int64	   *ids = palloc(count * sizeof(int64));
	int64	   *ttls = palloc(count * sizeof(int64));

	for (int i = 0; i < count; i++)
		ids[i] = lease_get_word(words, i);
	member_lease_renew_only(ids, count, ttls);
	for (int i = 0; i < count; i++)
		pq_sendint64(answer, ttls[i]);
}

static void
answer_message(const StringInfoData *message)
{
	StringInfoData answer;

	pq_beginmessage(&answer, 'd');
	if (can_renew(message->data))
	{
		pq_sendbyte(&answer, DETOUR_RENEWED);
		append_ttls(&answer, message->data + HEAD_BYTES,
					(message->len - HEAD_BYTES) / sizeof(int64));
	}
	else
		pq_sendbyte(&answer, DETOUR_NO_LEADER);
	pq_endmessage(&answer);
	pq_flush();
}

void
detour_serve(void)
{
	MemoryContext context = AllocSetContextCreate(TopMemoryContext,
												  "pg_quorum detour",
												  ALLOCSET_DEFAULT_SIZES);
	StringInfoData message;

	SPI_connect_ext(SPI_OPT_NONATOMIC);
	procedure_commit();

	/* CopyBothResponse: binary, no columns */
	pq_beginmessage(&message, 'W');
	pq_sendbyte(&message, 1);
	pq_sendint16(&message, 0);
	pq_endmessage(&message);
	pq_flush();

	MemoryContextSwitchTo(context);
	initStringInfo(&message);
	while (read_message(&message))
	{
		answer_message(&message);
		MemoryContextReset(context);
		initStringInfo(&message);
	}
	whereToSendOutput = DestNone;
	proc_exit(0);
}
