/*-------------------------------------------------------------------------
 *
 * admission.c
 *	  The rule that says which keys of a queue hold a lock or a semaphore.
 *
 * The keys of a queue are ordered by create revision.  A key is admitted if its
 * permits and those of all older keys fit into the capacity of each of them.
 * So callers that disagree get the least capacity, and the holder of a lock is
 * alone.
 *
 * All of src/queue decides by these functions.  They are in this lower layer
 * because the state machine needs them too, for a deletion that applies only
 * while its key waits.  Members of different releases apply the same log, so
 * the results must not change without a new cluster version.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/leases/admission.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "store/leases/admission.h"

#define MAX_DIGITS		10

/* If *rest begins with this text, go past it */
static bool
skip_text(ProtobufCBinaryData *rest, const char *text)
{
	size_t		len = strlen(text);

	if (rest->len < len || memcmp(rest->data, text, len) != 0)
		return false;
	rest->data += len;
	rest->len -= len;
	return true;
}

/* Go past a number, and return it; 1 unless it is positive */
static int64
skip_number(ProtobufCBinaryData *rest)
{
	int64		number = 0;

	for (int i = 0; i < MAX_DIGITS && rest->len > 0; i++)
	{
		if (rest->data[0] < '0' || rest->data[0] > '9')
			break;
		number = number * 10 + (rest->data[0] - '0');
		rest->data++;
		rest->len--;
	}
	return Max(number, 1);
}

/* Go past the end of a JSON string that has begun */
static void
skip_string(ProtobufCBinaryData *rest)
{
	while (rest->len > 0 && !skip_text(rest, "\""))
	{
		size_t		step = rest->data[0] == '\\' && rest->len > 1 ? 2 : 1;

		rest->data += step;
		rest->len -= step;
	}
}

QueueTerms
admission_named_terms(int64 lease, ProtobufCBinaryData value)
{
	int64		permits = 1;

	/* the value of an election's key is the client's own, and may be JSON */
	if (lease < 0 && skip_text(&value, ADMISSION_BEFORE_HOLDER "\""))
		skip_string(&value);
	else if (skip_text(&value, ADMISSION_BEFORE_PERMITS))
		permits = skip_number(&value);
	else
		return (QueueTerms) {1, 1};

	if (!skip_text(&value, ADMISSION_BEFORE_CAPACITY))
		return (QueueTerms) {1, 1};
	return (QueueTerms) {permits, skip_number(&value)};
}

bool
admission_uses_values(int64 capacity)
{
	/* any older key keeps a lock from being admitted */
	return capacity > 1;
}

QueueTerms
admission_terms(bool ignores_capacities, int64 capacity, int64 lease,
				ProtobufCBinaryData value)
{
	QueueTerms	terms = {1, capacity};

	if (!admission_uses_values(capacity))
		return terms;
	if (!ignores_capacities)
		return admission_named_terms(lease, value);
	terms.permits = store_queue_permits((const char *) value.data, value.len);
	return terms;
}

int64
admission_excess(int64 limit, int64 permits_ahead, int64 permits)
{
	Assert(limit >= 1 && permits >= 1);
	return Max(permits_ahead + permits - limit, 0);
}
