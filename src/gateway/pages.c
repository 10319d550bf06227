/*-------------------------------------------------------------------------
 *
 * pages.c
 *	  The HTTP pages /version, /health, /livez, /readyz, /metrics and
 *	  /debug/vars.
 *
 * /health is etcd's older page and answers in JSON.  /livez and /readyz each
 * run a list of checks; each check also has a page of its own, such as
 * /readyz/linearizable_read.
 *
 * Only the check of a linearizable read has to wait.  It passes when the
 * member has confirmed a read index with a majority, and fails if that takes
 * too long.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/pages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/call.h"
#include "gateway/call/errors.h"
#include "gateway/call/request.h"
#include "gateway/console.h"
#include "gateway/metrics.h"
#include "gateway/pages.h"
#include "gateway/services/health.h"
#include "gateway/services/version.h"
#include "gateway/vars.h"
#include "member/member.h"
#include "member/upkeep/watchdog.h"
#include "settings/settings.h"
#include "store/auth/access.h"
#include "store/read/meta.h"
#include "store/read/range.h"

#define TYPE_TEXT			"text/plain; charset=utf-8"
#define TYPE_JSON			"application/json"
#define TYPE_VARS			"application/json; charset=utf-8"
#define TYPE_METRICS		"text/plain; version=0.0.4; charset=utf-8"

/* Longest time that a check waits for a majority, in milliseconds */
#define BARRIER_MS			5000

#define HTTP_OK				200
#define HTTP_UNAVAILABLE	503

typedef enum CheckKind
{
	CHECK_DATA_CORRUPTION,
	CHECK_SERIALIZABLE_READ,
	CHECK_LINEARIZABLE_READ,
	CHECK_NON_LEARNER,
	CHECK_COUNT
} CheckKind;

static const char *const check_names[CHECK_COUNT] = {
	"data_corruption", "serializable_read", "linearizable_read", "non_learner"
};

/* The checks of each page, as a bit mask of 1 << CheckKind */
#define LIVEZ_CHECKS		(1 << CHECK_SERIALIZABLE_READ)
#define READYZ_CHECKS		((1 << CHECK_COUNT) - 1)

typedef struct PageState
{
	MemberCall *barrier;		/* NULL if no read index is awaited */
	bool		is_json;		/* whether the page is /health */
	int			checks;			/* bit mask of the checks to run */
	int			excluded;
	const char *failures[CHECK_COUNT];	/* NULL if the check passed */
} PageState;

/* ----------------------------------------------------------------
 *	Paths and queries
 * ----------------------------------------------------------------
 */

static bool
is_livez(const char *path)
{
	return strncmp(path, "/livez", 6) == 0;
}

/*
 * Returns the checks that a path asks for, or 0 if it is not a page of
 * checks.
 */
static int
checks_of_path(const char *path)
{
	int			all = is_livez(path) ? LIVEZ_CHECKS :
		strncmp(path, "/readyz", 7) == 0 ? READYZ_CHECKS : 0;
	const char *rest = path + (all == LIVEZ_CHECKS ? 6 : 7);
	int			i;

	if (all == 0 || *rest == '\0')
		return all;
	if (*rest != '/')
		return 0;
	for (i = 0; i < CHECK_COUNT; i++)
	{
		if (strcmp(rest + 1, check_names[i]) == 0)
			return all & (1 << i);
	}
	return 0;
}

static bool
page_is_for_monitoring(const char *path)
{
	return strcmp(path, "/health") == 0 || strcmp(path, "/metrics") == 0 ||
		checks_of_path(path) != 0;
}

static bool
page_exists(const char *path)
{
	return strcmp(path, "/version") == 0 || strcmp(path, "/debug/vars") == 0 ||
		page_is_for_monitoring(path) || console_has_page(path);
}

/*
 * Does the query string contain name=value?  If value is NULL, the name alone
 * is enough, with any value or none.  A name may occur more than once.
 */
static bool
query_has(const char *query, const char *name, const char *value)
{
	size_t		name_len = strlen(name);

	while (*query != '\0')
	{
		size_t		len = strcspn(query, "&");

		if (len >= name_len && strncmp(query, name, name_len) == 0)
		{
			if (value == NULL && (len == name_len || query[name_len] == '='))
				return true;
			if (value != NULL && len == name_len + 1 + strlen(value) &&
				query[name_len] == '=' &&
				strncmp(query + name_len + 1, value, strlen(value)) == 0)
				return true;
		}
		query += len;
		query += *query == '&';
	}
	return false;
}

/* ----------------------------------------------------------------
 *	Responses
 * ----------------------------------------------------------------
 *
 * These functions allocate no memory, because they are also called with the
 * member's answer, where an ERROR must not be raised.
 */

#define ANSWER_BYTES		2048

/* Copies a text, and escapes what a JSON string cannot contain */
static const char *
escape(char *out, size_t size, const char *text)
{
	size_t		n = 0;

	for (; *text != '\0' && n + 2 < size; text++)
	{
		if (*text == '"' || *text == '\\')
			out[n++] = '\\';
		out[n++] = (unsigned char) *text < ' ' ? ' ' : *text;
	}
	out[n] = '\0';
	return out;
}

/*
 * Replies to /health; reason is NULL if the checks have passed.  Trouble with
 * which the member still works is then named, but does not fail the page.  It
 * often concerns all members at once, and a balancer would drop them all.
 */
static void
reply_health(PageRequest *request, const char *reason)
{
	char		body[ANSWER_BYTES];
	char		escaped[ANSWER_BYTES - 64];
	bool		well = reason == NULL;
	MemberStatus status;

	if (well)
	{
		metrics_health_passed++;
		member_get_status(&status);
		if (status.reason[0] == '\0')
			member_get_gateway_problem(status.reason);
		reason = status.reason;
	}
	else
		metrics_health_failed++;
	snprintf(body, sizeof(body), "{\"health\":\"%s\",\"reason\":\"%s\"}",
			 well ? "true" : "false",
			 escape(escaped, sizeof(escaped), reason));
	page_reply(request, well ? HTTP_OK : HTTP_UNAVAILABLE, TYPE_JSON, body,
			   strlen(body));
}

/*
 * Replies to a page of checks.  The checks are listed one a line if one of
 * them failed, or if the client asked for "verbose".
 */
static void
reply_checks(PageRequest *request)
{
	const PageState *state = request->state;
	char		body[ANSWER_BYTES];
	size_t		len = 0;
	bool		well = true;
	int			i;

	for (i = 0; i < CHECK_COUNT; i++)
	{
		int			bit = 1 << i;

		if ((state->checks & bit) == 0)
			continue;
		if ((state->excluded & bit) != 0)
			len += snprintf(body + len, sizeof(body) - len,
							"[+]%s excluded: ok\n", check_names[i]);
		else if (state->failures[i] == NULL)
			len += snprintf(body + len, sizeof(body) - len, "[+]%s ok\n",
							check_names[i]);
		else
		{
			well = false;
			len += snprintf(body + len, sizeof(body) - len,
							"[-]%s failed: %s\n",
							check_names[i], state->failures[i]);
		}
	}
	if (well && !query_has(request->query, "verbose", NULL))
		len = 0;
	if (well)
		len += snprintf(body + len, sizeof(body) - len, "ok\n");
	page_reply(request, well ? HTTP_OK : HTTP_UNAVAILABLE, TYPE_TEXT, body,
			   len);
}

static void
reply_state(PageRequest *request)
{
	const PageState *state = request->state;

	if (!state->is_json)
		reply_checks(request);
	else if (state->failures[CHECK_LINEARIZABLE_READ] != NULL)
	{
		char		reason[256];

		snprintf(reason, sizeof(reason), "RANGE ERROR:%s",
				 state->failures[CHECK_LINEARIZABLE_READ]);
		reply_health(request, reason);
	}
	else
		reply_health(request, NULL);
}

/* ----------------------------------------------------------------
 *	Checks
 * ----------------------------------------------------------------
 */

/*
 * Tries to read a key from this member's own state.  Returns NULL if that
 * works, else etcd's error text.
 */
static const char *
try_read(bool is_running)
{
	StoreRangeInfo info;
	Mvccpb__KeyValue *kv;
	StoreError	error;

	if (call_store() == NULL || !is_running)
		return error_timeout.text;
	if (member_awaits_contents(call_store()))
		return errors_of_store(STORE_NOT_LOADED)->text;
	if (member_awaits_second(call_store()))
		return errors_of_store(STORE_AWAITS_SECOND)->text;
	error = store_get(call_store(), NULL, "health", strlen("health"), 0, &kv,
					  &info);
	return error == STORE_OK ? NULL : errors_of_store(error)->text;
}

/*
 * The same for a liveness probe, whose failure causes a restart.  That does not
 * help a member that waits for its data or for disk space, nor one whose raft
 * worker waits for the disk, as those of all members may at the same time.
 */
static const char *
check_liveness(void)
{
	bool		is_running = health_is_serving();
	MemberStatus status;

	/* a read could wait for a page that the worker has locked */
	if (member_worker_hangs() > 0)
		return watchdog_raft_worker_is_overdue() ? error_timeout.text : NULL;

	member_get_status(&status);
	if (status.role == MEMBER_JOINING || status.cause == CAUSE_DISK_FULL ||
		(is_running && call_store() != NULL &&
		 (member_awaits_contents(call_store()) ||
		  member_awaits_second(call_store()))))
		return NULL;
	return try_read(is_running);
}

static bool
alarm_is_on(int kind)
{
	return call_store() != NULL &&
		store_alarm_active(store_read_meta(call_store()), kind);
}

/* MemberCallDone */
static void
barrier_passed(MemberCallOutcome outcome, Quorum__Result *result,
			   const char *answer, uint32 answer_len, void *arg)
{
	PageRequest *request = arg;
	PageState  *state = request->state;

	state->barrier = NULL;
	if (outcome != MEMBER_CALL_DONE)
		state->failures[CHECK_LINEARIZABLE_READ] =
			errors_of_outcome(outcome)->text;
	reply_state(request);
}

/* In a lapse, reads may pass while clients are sent away */
static void
begin_barrier(PageRequest *request)
{
	PageState  *state = request->state;

	if (serving_is_lapse(member_serving()))
	{
		state->failures[CHECK_LINEARIZABLE_READ] = error_no_leader.text;
		reply_state(request);
		return;
	}
	state->barrier = member_call_read(gateway_requests,
									  Min(setting_request_timeout, BARRIER_MS),
									  barrier_passed, request);
}

static PageState *
new_state(PageRequest *request)
{
	request->state = MemoryContextAllocZero(request->context,
											sizeof(PageState));
	return request->state;
}

static void
get_checks(PageRequest *request, int checks)
{
	PageState  *state = new_state(request);
	int			i;

	state->checks = checks;
	for (i = 0; i < CHECK_COUNT; i++)
	{
		if (query_has(request->query, "exclude", check_names[i]))
			state->excluded |= 1 << i;
	}
	checks &= ~state->excluded;
	if ((checks & (1 << CHECK_DATA_CORRUPTION)) &&
		alarm_is_on(ETCDSERVERPB__ALARM_TYPE__CORRUPT))
		state->failures[CHECK_DATA_CORRUPTION] = "alarm activated: CORRUPT";
	else if ((checks & (1 << CHECK_DATA_CORRUPTION)) && damage_is_noted())
		state->failures[CHECK_DATA_CORRUPTION] = "this member is damaged";
	if (checks & (1 << CHECK_SERIALIZABLE_READ))
		state->failures[CHECK_SERIALIZABLE_READ] =
			is_livez(request->path) ? check_liveness() :
			try_read(health_is_serving());
	if ((checks & (1 << CHECK_NON_LEARNER)) && member_is_learner())
		state->failures[CHECK_NON_LEARNER] = "not supported for learner";
	if (checks & (1 << CHECK_LINEARIZABLE_READ))
		begin_barrier(request);
	else
		reply_state(request);
}

static void
get_health(PageRequest *request)
{
	bool		serializable = query_has(request->query, "serializable",
										 "true");
	Serving		serving = member_serving();
	MemberStatus status;
	const char *failure;

	new_state(request)->is_json = true;
	if (!query_has(request->query, "exclude", "NOSPACE") &&
		alarm_is_on(ETCDSERVERPB__ALARM_TYPE__NOSPACE))
	{
		reply_health(request, "ALARM NOSPACE");
		return;
	}
	if (!query_has(request->query, "exclude", "CORRUPT") &&
		alarm_is_on(ETCDSERVERPB__ALARM_TYPE__CORRUPT))
	{
		reply_health(request, "ALARM CORRUPT");
		return;
	}
	/* liveness probes ask for "serializable", and a restart mends nothing */
	if (!query_has(request->query, "exclude", "CORRUPT") && !serializable &&
		damage_is_noted())
	{
		DamageNote	note = damage_get();

		damage_describe(&note, status.reason, sizeof(status.reason));
		reply_health(request, status.reason);
		return;
	}
	member_get_status(&status);
	if (!serializable && status.leader_id == 0)
	{
		reply_health(request, status.reason[0] == '\0' ? "RAFT NO LEADER" :
					 psprintf("RAFT NO LEADER: %s", status.reason));
		return;
	}
	if (!serializable && status.impaired)
	{
		reply_health(request, status.reason);
		return;
	}
	if (!serializable && serving_is_lapse(serving))
	{
		reply_health(request,
					 psprintf("RAFT NO LEADER: %s", serving_describe(serving)));
		return;
	}
	if (!query_has(request->query, "exclude", "NOSPACE") &&
		member_most_disks_low())
	{
		reply_health(request, status.reason);
		return;
	}
	if (!serializable)
	{
		begin_barrier(request);
		return;
	}
	failure = check_liveness();
	reply_health(request, failure != NULL ?
				 psprintf("RANGE ERROR:%s", failure) : NULL);
}

/* ----------------------------------------------------------------
 *	The pages
 * ----------------------------------------------------------------
 */

/* Pages need no login, and one application must not learn of the others */
static bool
may_name_applications(PageRequest *request)
{
	uint64		revision;

	return page_is_for_metrics_url(request) ||
		(call_store() != NULL && !store_auth_enabled(call_store(), &revision));
}

static void
page_get(PageRequest *request)
{
	static const char version[] =
		"{\"etcdserver\":\"" GATEWAY_VERSION "\",\"etcdcluster\":\""
		GATEWAY_VERSION "\",\"storage\":\"" GATEWAY_VERSION "\"}";
	char	   *text;

	if (strcmp(request->path, "/version") == 0)
		page_reply(request, HTTP_OK, TYPE_JSON, version, strlen(version));
	else if (strcmp(request->path, "/metrics") == 0)
	{
		text = metrics_text(may_name_applications(request));
		page_reply_compressed(request, TYPE_METRICS, text, strlen(text));
	}
	else if (strcmp(request->path, "/debug/vars") == 0)
	{
		text = vars_text();
		page_reply(request, HTTP_OK, TYPE_VARS, text, strlen(text));
	}
	else if (strcmp(request->path, "/health") == 0)
		get_health(request);
	else if (checks_of_path(request->path) != 0)
		get_checks(request, checks_of_path(request->path));
	else
		console_get(request);
}

static void
page_ended(PageRequest *request)
{
	PageState  *state = request->state;

	if (state != NULL && state->barrier != NULL)
	{
		member_call_abandon(state->barrier);
		state->barrier = NULL;
	}
}

const PageService gateway_pages = {
	.exists = page_exists,
	.is_for_monitoring = page_is_for_monitoring,
	.get = page_get,
	.ended = page_ended
};
