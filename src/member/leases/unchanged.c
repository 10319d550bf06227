/*-------------------------------------------------------------------------
 *
 * unchanged.c
 *	  Asks the leader whether keys are as this member has them.
 *
 * A renewal counts only if the holder's key still exists.  A read barrier would
 * wait for all changes of other applications, and the lock would expire on a
 * member that is behind, or while a long command is applied.  So the leader does
 * not wait for its own apply either, unless one of these commands names the key.
 *
 * The question has a revision, and then the length and the bytes of each key.
 * The answer is 1 if all exist and none has changed after that revision.  The
 * numbers are those of lease_wire.h.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/unchanged.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/memutils.h"

#include "member/leases/lease_table.h"
#include "member/leases/lease_wire.h"
#include "member/leases/unchanged.h"
#include "member/reports/staleness.h"
#include "member/requests/client.h"
#include "member/shmem/revision.h"
#include "member/shmem/status.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "storage/log/logring.h"
#include "store/leases/touch.h"
#include "store/read/range.h"
#include "util/bytes.h"
#include "util/pbmem.h"

#define WORD_BYTES				((int) sizeof(int64))

/* The most of the log that is read ahead of the apply */
#define AHEAD_MAX_BYTES			((Size) 16 * 1024 * 1024)

/* The cluster version that has the question */
#define UNCHANGED_CLUSTER_VERSION	4

/* ---------- the session's side ---------- */

/* A healthy member's state is up to three heartbeat intervals old */
static bool
passes_barrier(void)
{
	return member_staleness() / 1000 <= 4 * setting_heartbeat_interval &&
		member_try_read_barrier(BARRIER_FIRST_MS);
}

static bool
leader_has_question(void)
{
	MemberStatus status;

	member_get_status(&status);
	return status.cluster_version >= UNCHANGED_CLUSTER_VERSION;
}

static void
append_word(StringInfo question, int64 number)
{
	char		word[WORD_BYTES];

	lease_put_word(word, 0, number);
	appendBinaryStringInfo(question, word, WORD_BYTES);
}

static bool
leader_agrees(const StringInfoData *question)
{
	uint32		len;
	char	   *answer = member_ask_leader(QUESTION_UNCHANGED, question->data,
										   question->len, -1, &len);

	return len == WORD_BYTES && lease_get_word(answer, 0) == 1;
}

bool
member_keys_are_current(const ProtobufCBinaryData *keys, int n)
{
	StringInfoData question;

	if (likely(passes_barrier()))
		return true;
	if (!leader_has_question())
		return false;
	initStringInfo(&question);
	append_word(&question, member_published_revision());
	for (int i = 0; i < n; i++)
	{
		if (question.len + WORD_BYTES + keys[i].len > QUESTION_MAX_BYTES)
		{
			if (!leader_agrees(&question))
				return false;
			question.len = WORD_BYTES;
		}
		append_word(&question, keys[i].len);
		appendBinaryStringInfo(&question, (char *) keys[i].data, keys[i].len);
	}
	return leader_agrees(&question);
}

/* ---------- the leader's side ---------- */

/*
 * Decode the committed entries up to an index.  Returns false if they are too
 * many.  All holders ask during a long apply, so the commands are kept.
 */
static bool
read_ahead(Ahead *ahead, uint64 last)
{
	MemoryContext old;

	if (ahead->context == NULL)
		*ahead = (Ahead) {.last = worker->applied,
			.context = AllocSetContextCreate(worker->lessor->context,
											 "pg_quorum entries ahead",
											 ALLOCSET_DEFAULT_SIZES)};
	old = MemoryContextSwitchTo(ahead->context);
	while (ahead->last < last && ahead->bytes < AHEAD_MAX_BYTES)
	{
		LogEntry   *entry;
		Quorum__Command *command;

		if (logring_read(worker->log_rel, ahead->last + 1, ahead->last + 1, 0,
						 &entry) == 0)
			break;
		command = (Quorum__Command *)
			pb_unpack(&quorum__command__descriptor, entry->data, entry->size);
		if (command == NULL)
			break;
		ahead->commands = lappend(ahead->commands, command);
		ahead->bytes += entry->size;
		ahead->last++;
	}
	MemoryContextSwitchTo(old);
	return ahead->last >= last;
}

/* May an entry after the applied one, and up to this index, change the key? */
static bool
may_change(const Mvccpb__KeyValue *kv, uint64 last)
{
	Ahead	   *ahead;
	ListCell   *cell;

	if (worker->applied >= last)
		return false;
	if (worker->lessor == NULL || !read_ahead(ahead = &worker->lessor->ahead, last))
		return true;
	foreach(cell, ahead->commands)
		if (store_command_may_touch(lfirst(cell), kv->key, kv->lease))
			return true;
	return false;
}

void
unchanged_forget_ahead(void)
{
	Ahead	   *ahead = &worker->lessor->ahead;

	if (ahead->context != NULL)
		MemoryContextDelete(ahead->context);
	ahead->context = NULL;
}

/* False in doubt, if the read index is not applied yet */
static bool
is_unchanged(ProtobufCBinaryData key, int64 since, uint64 read_index)
{
	Mvccpb__KeyValue *kv;
	StoreRangeInfo info;

	return store_get(worker->tree_rel, NULL, (const char *) key.data, key.len, 0,
					 &kv, &info) == STORE_OK &&
		kv != NULL && kv->mod_revision <= since && !may_change(kv, read_index);
}

static bool
are_all_unchanged(const Question *question)
{
	const char *next = question->payload;
	const char *end = next + question->len;
	int64		since;

	if (question->len < WORD_BYTES)
		return false;
	since = lease_get_word(next, 0);
	for (next += WORD_BYTES; end - next >= WORD_BYTES;)
	{
		int64		len = lease_get_word(next, 0);

		next += WORD_BYTES;
		if (len < 0 || len > end - next ||
			!is_unchanged(bytes_of(next, len), since, question->ticket.index))
			return false;
		next += len;
	}
	return next == end;
}

/* In doubt, it is asked again when the read index is applied */
QuestionVerdict
unchanged_answer(Question *question, char **answer, uint32 *len)
{
	bool		unchanged = are_all_unchanged(question);

	if (!unchanged && worker->applied < question->ticket.index)
	{
		question->apply_index = question->ticket.index;
		return QUESTION_WAITS;
	}
	*len = WORD_BYTES;
	*answer = palloc(WORD_BYTES);
	lease_put_word(*answer, 0, unchanged);
	return QUESTION_ANSWERED;
}
