/*-------------------------------------------------------------------------
 *
 * slow_calls.c
 *	  The log of slow calls, for SQL and for etcd's API.
 *
 * Under overload every call is slow.  So a period has only a few lines, of
 * which one application cannot take all, and a line at its end counts the rest.
 *
 * A stalled disk makes calls slow, and may have the server's log too.  A session
 * or the gateway that wrote a line would hang there, and renew no more leases.
 * So they leave their lines in shared memory, and the flusher writes them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/usage/slow_calls.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/shmem.h"
#include "storage/spin.h"

#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"
#include "member/usage/slow_calls.h"
#include "util/escape.h"

#define PERIOD_MS				10000
#define LINES					10
#define LINES_OF_APPLICATION	3

#define LINE_BYTES				1024

typedef struct Period
{
	ClockTime	began;			/* with its first slow call */
	int			nlines;
	int			nwritten;
	Application logged[LINES];
	uint64		left_out;
} Period;

typedef struct SlowShared
{
	slock_t		mutex;
	Period		period;
	char		lines[LINES][LINE_BYTES];
	uint64		left_out;		/* of periods that are over; not logged yet */
} SlowShared;

Size
slow_calls_shmem_size(void)
{
	return MAXALIGN(sizeof(SlowShared));
}

void
slow_calls_shmem_init(void)
{
	bool		found;
	SlowShared *shared = ShmemInitStruct("pg_quorum slow calls", sizeof(SlowShared), &found);

	usage_parts()->slow = shared;
	if (found)
		return;
	memset(shared, 0, sizeof(SlowShared));
	SpinLockInit(&shared->mutex);
}

/* ---------- the key ---------- */

static void
note_operations(CallKey *to, Etcdserverpb__RequestOp *const *ops, size_t n)
{
	/* each member of the union points to a message */
	if (n > 0 && ops[0]->request_case != ETCDSERVERPB__REQUEST_OP__REQUEST__NOT_SET)
		call_key_note_request(to, &ops[0]->request_range->base);
}

void
call_key_note_request(CallKey *to, const ProtobufCMessage *request)
{
	const ProtobufCMessageDescriptor *type = request->descriptor;

	if (type == &etcdserverpb__range_request__descriptor)
		call_key_note(to, ((const Etcdserverpb__RangeRequest *) request)->key);
	else if (type == &etcdserverpb__put_request__descriptor)
		call_key_note(to, ((const Etcdserverpb__PutRequest *) request)->key);
	else if (type == &etcdserverpb__delete_range_request__descriptor)
		call_key_note(to,
					  ((const Etcdserverpb__DeleteRangeRequest *) request)->key);
	else if (type == &etcdserverpb__txn_request__descriptor)
	{
		const Etcdserverpb__TxnRequest *txn = (const void *) request;

		note_operations(to, txn->success, txn->n_success);
		note_operations(to, txn->failure, txn->n_failure);
		if (txn->n_compare > 0)
			call_key_note(to, txn->compare[0]->key);
	}
}

/* ---------- the log ---------- */

/* The caller holds the mutex */
static void
end_period_if_over(SlowShared *shared, ClockTime now)
{
	Period	   *period = &shared->period;

	if (period->nwritten == period->nlines &&
		clock_exceeds(period->began, now, PERIOD_MS))
	{
		shared->left_out += period->left_out;
		*period = (Period) {0};
	}
}

/* Returns false if no line waits to be written */
static bool
take_line(char *line, uint64 *left_out)
{
	SlowShared *shared = usage_parts()->slow;
	ClockTime	now = clock_now();
	bool		waits;

	SpinLockAcquire(&shared->mutex);
	end_period_if_over(shared, now);
	*left_out = shared->left_out;
	shared->left_out = 0;
	waits = shared->period.nwritten < shared->period.nlines;
	if (waits)
		memcpy(line, shared->lines[shared->period.nwritten++], LINE_BYTES);
	SpinLockRelease(&shared->mutex);
	return waits;
}

void
slow_calls_write(void)
{
	char		line[LINE_BYTES];
	uint64		left_out;
	bool		has_line;

	do
	{
		has_line = take_line(line, &left_out);
		if (left_out > 0)
			ereport(LOG,
					(errmsg("slow calls that were not logged: %llu",
							(unsigned long long) left_out)));
		if (has_line)
			ereport(LOG, (errmsg("slow call: %s", line)));
	} while (has_line);
}

/* Returns false if the period has no room for it */
static bool
add_line(Application application, const char *line)
{
	SlowShared *shared = usage_parts()->slow;
	Period	   *period = &shared->period;
	ClockTime	now = clock_now();
	int			own = 0;
	bool		is_free;

	SpinLockAcquire(&shared->mutex);
	end_period_if_over(shared, now);
	if (period->nlines == 0)
		period->began = now;
	for (int i = 0; i < period->nlines; i++)
		own += period->logged[i] == application;
	is_free = period->nlines < LINES && own < LINES_OF_APPLICATION;
	if (is_free)
	{
		memcpy(shared->lines[period->nlines], line, LINE_BYTES);
		period->logged[period->nlines++] = application;
	}
	else
		period->left_out++;
	SpinLockRelease(&shared->mutex);
	return is_free;
}

void
slow_calls_report(const SlowCall *call)
{
	const CallKey *key = call->key;
	const char *name = usage_name(call->application);
	char		shown_name[ESCAPED_SIZE(NAMEDATALEN)];
	char		shown_key[ESCAPED_SIZE(sizeof(key->data))];
	char		of_key[sizeof(shown_key) + 16] = "";
	char		line[LINE_BYTES] = "";

	usage_add(call->application, USAGE_SLOW_CALLS, 1);
	escape_bytes(shown_name, name, strnlen(name, NAMEDATALEN));
	escape_bytes(shown_key, key->data, Min(key->len, sizeof(key->data)));
	if (key->len > 0)
		snprintf(of_key, sizeof(of_key), ", key \"%s\"%s", shown_key,
				 key->len > sizeof(key->data) ? "..." : "");
	snprintf(line, sizeof(line), "%s %s %lld ms, application \"%s\" at %s%s",
			 call->name, call->failed ? "failed after" : "took",
			 (long long) (call->usec / 1000), shown_name, call->address, of_key);
	if (add_line(call->application, line))
		wake_procno(member_shared->flusher_procno);
}
