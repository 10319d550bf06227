/*-------------------------------------------------------------------------
 *
 * items.c
 *	  Steps over the items of a poll, of which each can fail alone.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/sql/poll/items.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/proc.h"

#include "sql/poll/items.h"
#include "store/auth/access.h"
#include "util/subxact.h"

/* After so many ms, a step leaves its further work to the next poll */
#define STEP_MS					50

typedef struct Walk
{
	Poll	   *poll;
	const List *items;
	PollStep	step;
	int			next;
} Walk;

bool
poll_is_refusal(const ErrorData *error)
{
	switch (ERRCODE_TO_CATEGORY(error->sqlerrcode))
	{
		case ERRCODE_DATA_EXCEPTION:
		case ERRCODE_INVALID_TRANSACTION_STATE:
		case ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION:
		case ERRCODE_PROGRAM_LIMIT_EXCEEDED:
			return true;
		case ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE:
			return error->constraint_name != NULL &&
				(strcmp(error->constraint_name, "lock_blocked") == 0 ||
				 strcmp(error->constraint_name, "lock_lost") == 0);
		default:
			return error->sqlerrcode == ERRCODE_DISK_FULL;
	}
}

static void
walk_on(void *arg)
{
	Walk	   *walk = arg;

	while (walk->next < list_length(walk->items))
	{
		PollItem   *item = list_nth(walk->items, walk->next++);

		CHECK_FOR_INTERRUPTS();
		walk->step(walk->poll, item);
	}
}

void
poll_refuse(PollItem *item, const char *code, const char *reason,
			const char *message)
{
	quorum__poll_answer__init(&item->answer);
	item->answer.error = palloc(sizeof(Quorum__PollError));
	quorum__poll_error__init(item->answer.error);
	item->answer.error->code = pstrdup(code);
	if (reason != NULL)
		item->answer.error->reason = pstrdup(reason);
	item->answer.error->message = poll_utf8(message);
	item->answered = true;
}

List *
poll_select(Poll *poll, bool (*wanted) (const PollItem *))
{
	List	   *items = NIL;

	for (int i = 0; i < poll->nitems; i++)
	{
		if (!poll->items[i].answered && wanted(&poll->items[i]))
			items = lappend(items, &poll->items[i]);
	}
	return items;
}

void
poll_each(Poll *poll, const List *items, PollStep step)
{
	Walk		walk = {poll, items, step, 0};
	int			ms = STEP_MS;

	if (StatementTimeout > 0)
		ms = Min(ms, StatementTimeout / 8 + 1);
	poll->deadline = clock_plus_ms(clock_now(), ms);
	while (walk.next < list_length(items))
	{
		ErrorData  *error = subxact_try(walk_on, &walk, poll_is_refusal);

		if (error != NULL)
			poll_refuse(list_nth(items, walk.next - 1),
						unpack_sql_state(error->sqlerrcode),
						error->constraint_name,
						error->detail == NULL ? error->message :
						psprintf("%s: %s", error->message, error->detail));
	}
}

void
poll_require_access(Poll *poll, bool write, ProtobufCBinaryData key,
					ProtobufCBinaryData end)
{
	Relation	store = poll->source.tree;

	if (poll->source.rights != 0)
		sql_check(store_check_access(store, sql_caller(store),
									 write ? STORE_WRITE : STORE_READ,
									 (char *) key.data, key.len,
									 (char *) end.data, end.len),
				  &(StoreRangeInfo) {0});
}

bool
poll_read_holds(StoreError error)
{
	if (error == STORE_COMPACTED || error == STORE_FUTURE_REVISION)
		return false;
	sql_check(error, &(StoreRangeInfo) {0});
	return true;
}

ProtobufCBinaryData
poll_utf8(const char *text)
{
	/* its bytes may be anything, and a conversion would refuse them */
	if (GetDatabaseEncoding() == PG_SQL_ASCII)
		return bytes_of_string(text);
	return bytes_of_string(pg_server_to_any(text, (int) strlen(text), PG_UTF8));
}
