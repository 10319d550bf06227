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

#include "member/member.h"
#include "sql/locks/leased.h"
#include "sql/poll/items.h"
#include "store/auth/access.h"
#include "util/subxact.h"

/* After so many ms, a step leaves its further work to the next poll */
#define STEP_MS					50

/* The state of poll_for_each(), which outlasts a failed subtransaction */
typedef struct ItemLoop
{
	Poll	   *poll;
	const List *items;
	PollItemStep step;
	int			current;		/* index of the item that is being served */
} ItemLoop;

bool
poll_is_item_error(const ErrorData *error)
{
	/* errreason() puts the reason into this field */
	const char *reason = error->constraint_name;

	switch (ERRCODE_TO_CATEGORY(error->sqlerrcode))
	{
		case ERRCODE_DATA_EXCEPTION:
		case ERRCODE_INVALID_TRANSACTION_STATE:
		case ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION:
		case ERRCODE_PROGRAM_LIMIT_EXCEEDED:
			return true;
		case ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE:
			if (reason == NULL)
				return false;
			return strcmp(reason, "lock_blocked") == 0 ||
				strcmp(reason, "lock_lost") == 0;
		default:
			return error->sqlerrcode == ERRCODE_DISK_FULL;
	}
}

void
poll_fail_item(PollItem *item, const char *sqlstate, const char *reason,
			   const char *message)
{
	Quorum__PollError *error = palloc(sizeof(Quorum__PollError));

	quorum__poll_error__init(error);
	error->code = pstrdup(sqlstate);
	if (reason != NULL)
		error->reason = pstrdup(reason);
	error->message = poll_utf8(message);

	quorum__poll_answer__init(&item->answer);
	item->answer.error = error;
	item->answered = true;
	item->polled.answer = POLLED_FAILED;
}

List *
poll_select(Poll *poll, PollItemFilter filter)
{
	List	   *items = NIL;

	for (int i = 0; i < poll->nitems; i++)
	{
		PollItem   *item = &poll->items[i];

		if (!item->answered && filter(poll, item))
			items = lappend(items, item);
	}
	return items;
}

static void
run_remaining_items(void *arg)
{
	ItemLoop   *loop = arg;

	for (; loop->current < list_length(loop->items); loop->current++)
	{
		CHECK_FOR_INTERRUPTS();
		loop->step(loop->poll, list_nth(loop->items, loop->current));
	}
}

void
poll_for_each(Poll *poll, const List *items, PollItemStep step)
{
	ItemLoop	loop = {.poll = poll, .items = items, .step = step};
	int			step_ms = STEP_MS;

	/* all steps of a poll together must stay well within statement_timeout */
	if (StatementTimeout > 0)
		step_ms = Min(step_ms, StatementTimeout / 8 + 1);
	poll->deadline = clock_plus_ms(clock_now(), step_ms);

	/* one subtransaction serves all items up to the next that fails */
	while (loop.current < list_length(items))
	{
		ErrorData  *error = subxact_try(run_remaining_items, &loop,
										poll_is_item_error);
		const char *message;

		if (error == NULL)
			break;
		message = error->message;
		if (error->detail != NULL)
			message = psprintf("%s: %s", error->message, error->detail);
		poll_fail_item(list_nth(items, loop.current),
					   unpack_sql_state(error->sqlerrcode),
					   error->constraint_name, message);
		loop.current++;
	}
}

void
poll_require_access(Poll *poll, bool write, ProtobufCBinaryData key,
					ProtobufCBinaryData end)
{
	Relation	store = poll->source.tree;
	bool		auth_enabled = poll->source.rights != 0;
	StoreError	error;

	if (!auth_enabled)
		return;
	error = store_check_access(store, sql_caller(store),
							   write ? STORE_WRITE : STORE_READ,
							   (char *) key.data, key.len,
							   (char *) end.data, end.len);
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
}

bool
poll_check_read(StoreError error)
{
	if (error == STORE_COMPACTED || error == STORE_FUTURE_REVISION)
		return false;
	if (error != STORE_OK)
		sql_raise(error, 0, 0);
	return true;
}

int64
poll_parse_ttl(int64 ttl_ms)
{
	int64		seconds;

	if (ttl_ms <= 0)
		ereport(ERROR,
				(errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				 errmsg("time to live of a lease must be positive")));
	seconds = (ttl_ms - 1) / 1000 + 1;
	return Max(seconds, member_min_lease_ttl());
}

char *
poll_parse_name(ProtobufCBinaryData name, const char *field)
{
	/* the copy ends with a zero byte, and may be returned as it is */
	ProtobufCBinaryData utf8 = bytes_copy(name.data, name.len);
	char	   *text = pg_any_to_server((char *) utf8.data, (int) utf8.len,
										PG_UTF8);

	return leased_name(text, field);
}

ProtobufCBinaryData
poll_utf8(const char *text)
{
	/* in SQL_ASCII any bytes are text, and a conversion would refuse some */
	if (GetDatabaseEncoding() == PG_SQL_ASCII)
		return bytes_of_string(text);
	return bytes_of_string(pg_server_to_any(text, (int) strlen(text), PG_UTF8));
}
