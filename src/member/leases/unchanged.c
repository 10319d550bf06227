/*-------------------------------------------------------------------------
 *
 * unchanged.c
 *	  Asks the leader whether keys are as this member has them.
 *
 * A renewal counts only if the holder's key still exists.  A read barrier would
 * wait for all changes of other applications, and the lock would expire on a
 * member that is behind.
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

#include "member/leases/lease_wire.h"
#include "member/leases/unchanged.h"
#include "member/reports/staleness.h"
#include "member/shmem/revision.h"
#include "member/shmem/status.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"
#include "store/read/range.h"
#include "util/bytes.h"

#define WORD_BYTES				((int) sizeof(int64))

/* The cluster version that has the question */
#define UNCHANGED_CLUSTER_VERSION	4

/* ---------- the session's side ---------- */

/* A healthy member's state is up to three heartbeat intervals old */
static bool
is_worth_asking(void)
{
	MemberStatus status;

	if (member_staleness() / 1000 <= 4 * setting_heartbeat_interval)
		return false;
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
member_keys_are_unchanged(const ProtobufCBinaryData *keys, int n)
{
	StringInfoData question;

	if (likely(!is_worth_asking()))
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

/* StoreKvVisit */
static bool
note_revision(const Mvccpb__KeyValue *kv, void *arg)
{
	*(int64 *) arg = kv->mod_revision;
	return true;
}

static bool
is_unchanged(ProtobufCBinaryData key, int64 since)
{
	Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
	StoreRangeInfo info;
	int64		changed = PG_INT64_MAX;

	request.key = key;
	request.keys_only = true;
	return store_range(worker->tree_rel, NULL, &request, false, note_revision,
					   &changed, &info) == STORE_OK && changed <= since;
}

static bool
are_all_unchanged(const char *next, const char *end)
{
	int64		since = lease_get_word(next, 0);

	for (next += WORD_BYTES; end - next >= WORD_BYTES;)
	{
		int64		len = lease_get_word(next, 0);

		next += WORD_BYTES;
		if (len < 0 || len > end - next ||
			!is_unchanged(bytes_of(next, len), since))
			return false;
		next += len;
	}
	return next == end;
}

QuestionVerdict
unchanged_answer(Question *question, char **answer, uint32 *len)
{
	const char *payload = question->payload;

	if (worker->applied < question->ticket.index)
		return QUESTION_WAITS;
	*len = WORD_BYTES;
	*answer = palloc(WORD_BYTES);
	lease_put_word(*answer, 0, question->len >= WORD_BYTES &&
				   are_all_unchanged(payload, payload + question->len));
	return QUESTION_ANSWERED;
}
