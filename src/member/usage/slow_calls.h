/*-------------------------------------------------------------------------
 *
 * slow_calls.h
 *	  The log of slow calls, for SQL and for etcd's API.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/usage/slow_calls.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SLOW_CALLS_H
#define PGQ_SLOW_CALLS_H

#include "etcdserverpb.pb-c.h"
#include "member/shmem/usage.h"
#include "settings/settings.h"
#include "util/clock.h"

/* The beginning of the first key that a call names.  Begins zeroed. */
typedef struct CallKey
{
	uint8		len;			/* one more than fits, if the key was cut */
	char		data[63];
} CallKey;

static inline void
call_key_note(CallKey *to, ProtobufCBinaryData key)
{
	if (to->len > 0 || key.len == 0)
		return;
	to->len = (uint8) Min(key.len, sizeof(to->data) + 1);
	memcpy(to->data, key.data, Min(key.len, sizeof(to->data)));
}

/* The same for a request of etcd's service KV; others have no key */
extern void call_key_note_request(CallKey *to, const ProtobufCMessage *request);

static inline bool
call_is_slow(int64 usec)
{
	return usec >= setting_slow_call_duration * INT64CONST(1000) &&
		setting_slow_call_duration >= 0;
}

typedef struct SlowCall
{
	Application application;
	const char *address;		/* of the client */
	const char *name;			/* of the function or method */
	const CallKey *key;
	int64		usec;
	bool		failed;
} SlowCall;

/* Count it, and have it logged if the rate allows.  Raises no ERROR. */
extern void slow_calls_report(const SlowCall *call);

/* For the flusher: log the lines that wait, and the number of those left out */
extern void slow_calls_write(void);

extern Size slow_calls_shmem_size(void);
extern void slow_calls_shmem_init(void);

#endif							/* PGQ_SLOW_CALLS_H */
