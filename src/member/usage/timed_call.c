/*-------------------------------------------------------------------------
 *
 * timed_call.c
 *	  Counts and times the calls of an SQL session.
 *
 * An application is charged with processor time, or the victims of an overload,
 * whose calls last long, would look like its cause.  But that clock costs a
 * system call, so it is read only now and then.  The charge is limited to the
 * time that was spent within calls, since a session may do other work too.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/usage/timed_call.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "storage/ipc.h"

#include "member/shmem/shared.h"
#include "member/usage/timed_call.h"

#define CHARGE_EVERY_MS		100

/* What has not been charged yet */
typedef struct Bill
{
	Application application;
	int64		usec;			/* within calls */
	ClockTime	charged_at;
	int64		processor_usec; /* clock_used_us() at that time */
} Bill;

TimedCall  *timed_call;

static Bill bill;
static ClockTime waited_at;

/* ---------- the processor's time ---------- */

static void
charge(void)
{
	int64		used = clock_used_us();

	usage_add(bill.application, USAGE_USEC,
			  Min(bill.usec, used - bill.processor_usec));
	bill.usec = 0;
	bill.processor_usec = used;
}

static void
charge_at_exit(int code, Datum arg)
{
	charge();
}

/* Returns the time that the running step has taken since its last wait */
static int64
add_to_bill(const TimedCall *call, ClockTime now)
{
	int64		usec = now - Max(call->step_began, waited_at);

	if (unlikely(bill.application != call->application) && bill.usec > 0)
		charge();
	bill.application = call->application;
	bill.usec += usec;
	if (unlikely(clock_exceeds(bill.charged_at, now, CHARGE_EVERY_MS)))
	{
		bill.charged_at = now;
		charge();
	}
	return usec;
}

void
timed_call_note_wait(void)
{
	ClockTime	now;

	if (timed_call == NULL)
		return;
	now = clock_now();
	(void) add_to_bill(timed_call, now);
	waited_at = now;
}

/* ---------- the log ---------- */

/*
 * "quorum_put_text_any" becomes "quorum.put()".  The catalog cannot be asked
 * while an ERROR is under way.
 */
static void
spell_function(char *to, size_t size, const char *name)
{
	static const char *const forms[] = {
		"_hidden", "_any", "_text", "_bytea", "_bigint", "_interval",
		"_seconds", "_json", "_range"
	};
	size_t		len;

	if (strncmp(name, "quorum_", strlen("quorum_")) == 0)
		name += strlen("quorum_");
	len = strlen(name);
	for (size_t i = 0; i < lengthof(forms); i++)
	{
		size_t		cut = strlen(forms[i]);

		if (len > cut && strncmp(name + len - cut, forms[i], cut) == 0)
			len -= cut;
	}
	snprintf(to, size, "quorum.%.*s()", (int) len, name);
}

static pg_noinline void
report_slow(const TimedCall *call, bool failed)
{
	char		function[NAMEDATALEN];
	SlowCall	slow = {call->application, "[local]", call->name, &call->key,
	call->usec, failed};

	if (MyProcPort != NULL && MyProcPort->remote_host != NULL)
		slow.address = MyProcPort->remote_host;
	if (call->is_function)
	{
		spell_function(function, sizeof(function), call->name);
		slow.name = function;
	}
	slow_calls_report(&slow);
}

/* ---------- calls ---------- */

static void
begin_call(TimedCall *call, const char *name)
{
	static bool has_begun_one = false;

	if (unlikely(!has_begun_one))
	{
		on_shmem_exit(charge_at_exit, 0);
		has_begun_one = true;
	}
	call->application = usage_of_session();
	call->name = name;

	/* one within another, such as a scan for a change, is a part of that */
	if (timed_call == NULL)
		usage_add(call->application, USAGE_CALLS, 1);
}

static void
end_step(TimedCall *call, TimedCall *outer)
{
	if (waited_at >= call->step_began)
		call->usec = 0;
	call->usec += add_to_bill(call, clock_now());
	timed_call = outer;
}

/* The errors of class 53 say that something is short */
static pg_noinline void
fail(TimedCall *call, TimedCall *outer)
{
	int			sqlstate = geterrcode();

	end_step(call, outer);
	if (outer != NULL)
		return;
	if (ERRCODE_TO_CATEGORY(sqlstate) == ERRCODE_INSUFFICIENT_RESOURCES)
		usage_add(call->application, sqlstate == ERRCODE_DISK_FULL ?
				  USAGE_SPACE_REFUSALS : USAGE_REFUSALS, 1);
	if (call_is_slow(call->usec))
		report_slow(call, true);
	call->usec = 0;
}

void
timed_call_step(TimedCall *call, const char *name, void (*step) (void *arg),
				void *arg)
{
	TimedCall  *outer = timed_call;

	/* the step will say that the library was not preloaded */
	if (unlikely(member_shared == NULL))
	{
		step(arg);
		return;
	}
	if (call->name == NULL)
		begin_call(call, name);
	call->step_began = clock_now();
	timed_call = call;
	PG_TRY();
	{
		step(arg);
	}
	PG_CATCH();
	{
		fail(call, outer);
		PG_RE_THROW();
	}
	PG_END_TRY();
	end_step(call, outer);
}

void
timed_call_end(TimedCall *call)
{
	if (unlikely(call_is_slow(call->usec)) && call->name != NULL &&
		timed_call == NULL)
		report_slow(call, false);
}

void
timed_call_run(const char *name, void (*step) (void *arg), void *arg)
{
	TimedCall	call = {0};

	timed_call_step(&call, name, step, arg);
	timed_call_end(&call);
}

typedef struct Invocation
{
	PGFunction	body;
	FunctionCallInfo fcinfo;
	Datum		result;
} Invocation;

static void
invoke(void *arg)
{
	Invocation *invocation = arg;

	invocation->result = invocation->body(invocation->fcinfo);
}

Datum
timed_call_function(const char *name, PGFunction body, FunctionCallInfo fcinfo)
{
	Invocation	invocation = {body, fcinfo, 0};
	TimedCall	call = {.is_function = true};

	timed_call_step(&call, name, invoke, &invocation);
	timed_call_end(&call);
	return invocation.result;
}
