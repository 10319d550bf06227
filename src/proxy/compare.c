/*-------------------------------------------------------------------------
 *
 * compare.c
 *	  Telling a member that has failed from a cluster that is slow.
 *
 * A late answer alone means little.  During an election or under load all members
 * are late, and sessions that moved then would only add their logins.  So one
 * session logs in to all members at once, and has each pass a read barrier.  Its
 * own member counts as silent only if another has reached a stage of this, and
 * it has not followed soon.  A dead machine falls behind at the first stage and
 * a frozen server at the second, so neither verdict waits for a whole login.  A
 * member that is cut off from the others falls behind at the barrier.
 *
 * A comparison never blocks.  The session takes its steps while it goes on
 * waiting for its own statement.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/compare.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"
#include "utils/memutils.h"

#include "connect/dial.h"
#include "proxy/internal.h"

/* A comparison that no member has led after so many ms ends without a result */
#define COMPARE_MS				1500

/* From its start to that of the next, in ms; longer if the member has passed */
#define RETRY_MS				400
#define REST_MS					1000

/*
 * The division fails on a server without the extension, where the function could
 * be anybody's.  The session there ends soon after the comparison.
 */
static const char *const pass_barrier =
"SET search_path = pg_catalog; SET client_connection_check_interval = 200; "
"SELECT 1 / count(*) FROM pg_extension WHERE extname = 'pg_quorum'; "
"SELECT quorum.read_barrier('3s')";

/* The stage that follows those of a login: the read barrier has passed */
#define STAGE_PASSED			(DIAL_STAGE_LOGGED_IN + 1)

/* The connection to one member; both are NULL when it has ended */
typedef struct Candidate
{
	Dial	   *dial;
	PGconn	   *conn;
	int			stage;			/* the highest DialStage, or STAGE_PASSED */
	ClockTime	reached_at[STAGE_PASSED + 1];	/* each stage up to that */
	bool		has_refused;	/* for a reason that says nothing of its
								 * health */
} Candidate;

typedef struct Comparison
{
	MemoryContext context;
	ClockTime	began;
	int			suspect;		/* the member of this session */
	int			ncandidates;
	Candidate	candidates[FLEXIBLE_ARRAY_MEMBER];	/* one for each member */
} Comparison;

/* NULL unless this session is making one */
static Comparison *comparison = NULL;

/* ---------- one member ---------- */

static void
close_candidate(Candidate *candidate)
{
	if (candidate->dial != NULL)
		candidate->conn = dial_end(candidate->dial);
	dial_close(candidate->conn);
	candidate->dial = NULL;
	candidate->conn = NULL;
}

static void
reach_stage(Candidate *candidate, int stage)
{
	while (candidate->stage < stage)
	{
		candidate->stage++;
		candidate->reached_at[candidate->stage] = clock_now();
	}
}

static void
ignore_notice(void *arg, const PGresult *result)
{
}

static void
step_login(Candidate *candidate)
{
	DialState	state = dial_step(candidate->dial);

	reach_stage(candidate, dial_stage(candidate->dial));
	if (state == DIAL_FAILED)
	{
		const DialFailure *failure = dial_failure(candidate->dial);

		candidate->has_refused = failure->sqlstate[0] != '\0' ||
			failure->needs_password || failure->bad_tls || failure->other_name;
		close_candidate(candidate);
	}
	if (state != DIAL_CONNECTED)
		return;
	candidate->conn = dial_end(candidate->dial);
	candidate->dial = NULL;
	(void) PQsetNoticeReceiver(candidate->conn, ignore_notice, NULL);
	if (!PQsendQuery(candidate->conn, pass_barrier))
		close_candidate(candidate);
}

static void
step_barrier(Candidate *candidate)
{
	PGconn	   *conn = candidate->conn;

	if (PQflush(conn) < 0 || !PQconsumeInput(conn))
		close_candidate(candidate);
	while (candidate->conn != NULL && !PQisBusy(conn))
	{
		PGresult   *result = PQgetResult(conn);

		if (result == NULL)
		{
			reach_stage(candidate, STAGE_PASSED);
			close_candidate(candidate);
		}
		else if (PQresultStatus(result) == PGRES_FATAL_ERROR)
		{
			candidate->has_refused = !proxy_is_unable(result);
			close_candidate(candidate);
		}
		PQclear(result);
	}
}

/* ---------- the verdict ---------- */

/*
 * When the suspect counts as silent, given how far another member has come.  For
 * its next stage it gets as long again as that one took, and some slack.  The
 * time of a barrier is not doubled, since it can include an election.
 */
static ClockTime
deadline_set_by(const Candidate *other, const Candidate *suspect)
{
	int			next = suspect->stage + 1;
	ClockTime	led_since;
	int64		took_us;

	if (other->stage < next || other->has_refused)
		return CLOCK_NEVER;
	led_since = Max(other->reached_at[next], suspect->reached_at[suspect->stage]);
	took_us = other->reached_at[Min(next, DIAL_STAGE_LOGGED_IN)] -
		comparison->began;
	return clock_plus_ms(led_since + took_us, PROXY_SLACK_MS);
}

/* The earliest of these; CLOCK_NEVER while no member is ahead of the suspect */
static ClockTime
suspect_deadline(void)
{
	const Candidate *suspect = &comparison->candidates[comparison->suspect];
	ClockTime	deadline = CLOCK_NEVER;

	for (int i = 0; i < comparison->ncandidates; i++)
	{
		ClockTime	set = deadline_set_by(&comparison->candidates[i], suspect);

		if (i != comparison->suspect)
			deadline = Min(deadline, set);
	}
	return deadline;
}

static void
condemn_suspect(void)
{
	List	   *addresses = proxy_addresses_of(list_nth(proxy_members(),
														comparison->suspect));

	proxy_note_silent(comparison->suspect);
	ereport(LOG_SERVER_ONLY,
			(errmsg("a member does not answer while another does: %s",
					addresses != NIL ? (char *) linitial(addresses) : "its address is not in the setting"),
			 errdetail("Sessions use the other members.")));
}

/* ---------- the comparison; see internal.h ---------- */

/* on_shmem_exit callback: let another session compare in the place of this */
static void
release_claim_at_exit(int code, Datum arg)
{
	if (comparison != NULL)
		proxy_defer_comparison(comparison->suspect, 0);
}

void
proxy_begin_comparison(void)
{
	static bool has_exit_callback = false;
	int			n = list_length(proxy_members());
	int			suspect = proxy_connection.member;
	MemoryContext context;
	MemoryContext old;

	if (comparison != NULL || n == 1 ||
		!proxy_claim_comparison(suspect, COMPARE_MS))
		return;
	if (!has_exit_callback)
		on_shmem_exit(release_claim_at_exit, (Datum) 0);
	has_exit_callback = true;
	context = AllocSetContextCreate(TopMemoryContext, "pg_quorum comparison",
									ALLOCSET_SMALL_SIZES);
	old = MemoryContextSwitchTo(context);
	comparison = palloc0(offsetof(Comparison, candidates) +
						 n * sizeof(Candidate));
	comparison->context = context;
	comparison->began = clock_now();
	comparison->suspect = suspect;
	comparison->ncandidates = n;
	for (int i = 0; i < n; i++)
		comparison->candidates[i].dial = proxy_dial_probe(i);
	MemoryContextSwitchTo(old);
}

ComparisonState
proxy_step_comparison(void)
{
	const Candidate *suspect;
	ClockTime	now = clock_now();
	ClockTime	deadline;

	if (comparison == NULL)
		return COMPARISON_NONE;
	for (int i = 0; i < comparison->ncandidates; i++)
	{
		Candidate  *candidate = &comparison->candidates[i];

		if (candidate->dial != NULL)
			step_login(candidate);
		if (candidate->conn != NULL)
			step_barrier(candidate);
		if (candidate->stage == STAGE_PASSED)
			proxy_note_alive(i, comparison->began);
	}

	suspect = &comparison->candidates[comparison->suspect];
	deadline = suspect_deadline();
	if (suspect->stage < STAGE_PASSED && !suspect->has_refused)
	{
		if (now >= deadline)
			condemn_suspect();
		else if (deadline != CLOCK_NEVER)
			return COMPARISON_LED;
		else if (!clock_exceeds(comparison->began, now, COMPARE_MS))
			return COMPARISON_OPEN;
	}
	proxy_end_comparison();
	return COMPARISON_NONE;
}

void
proxy_end_comparison(void)
{
	const Candidate *suspect;
	bool		has_answered;

	if (comparison == NULL)
		return;
	suspect = &comparison->candidates[comparison->suspect];
	has_answered = suspect->stage == STAGE_PASSED || suspect->has_refused;
	proxy_defer_comparison(comparison->suspect,
						   clock_plus_ms(comparison->began,
										 has_answered ? REST_MS : RETRY_MS));
	for (int i = 0; i < comparison->ncandidates; i++)
		close_candidate(&comparison->candidates[i]);
	MemoryContextDelete(comparison->context);
	comparison = NULL;
}
