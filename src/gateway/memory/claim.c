/*-------------------------------------------------------------------------
 *
 * claim.c
 *	  Claims: the right of an answer to memory, and to the time for building it.
 *
 * README.md explains the rules.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/memory/claim.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/memory/claim.h"
#include "gateway/memory/shed.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/stats.h"

/* Such an answer takes no more than its call does anyway, and needs no claim */
#define TINY_BYTES			4096

/* Nor does one of SHORT_BYTES on a connection that holds less than this */
#define LIGHT_CONN_BYTES	(256 * 1024)

/* After so many slices in its place, an answer gets a second one beside it */
#define LONE_SLICES			64

/* For the slices that it has had, a connection lets at most so many others pass */
#define MAX_YIELD			64

/* See claim_is_crowded() */
#define CROWD				64

/* An answer that is given up after such a wait shows an overload, for so long */
#define STALE_MS			500
#define OVERLOAD_MS			1000

typedef struct ApplicationClaims
{
	size_t		held[SIZE_CLASSES];
	Stream	   *blocked[SIZE_CLASSES];	/* the first that lacks memory */
	dlist_head	placed;			/* claims with a place, the oldest first */
	int			places;			/* their number */
	int			awaiting_place;
	ClockTime	overloaded_until;
} ApplicationClaims;

static ApplicationClaims applications[MAX_APPLICATIONS];

/* Connections with waiting claims, in no order */
static dlist_head line = DLIST_STATIC_INIT(line);
static uint64 serving;			/* the highest ticket that was served */

static size_t held[SIZE_CLASSES];
static size_t paused;			/* part of that, of claims that wait */
static size_t promised;			/* the sum of Claim.unused */
static int	queued;				/* number of claims in CLAIM_QUEUED */
static int	blocked;			/* number of those in "blocked" */

/* A large answer that lacks memory although there is no other one */
static Stream *needy;
static ClockTime needy_since;

/* ---------- counting ---------- */

static SizeClass
class_of(size_t size)
{
	return size <= SMALL_BYTES ? SIZE_SMALL : SIZE_LARGE;
}

static ApplicationClaims *
application_of(const Stream *stream)
{
	return &applications[stream->claim.application];
}

/* Add a claim to all sums, or with a sign of -1 take it out */
static void
count(Stream *stream, ssize_t sign)
{
	Claim	   *claim = &stream->claim;
	ConnClaims *own = &stream->conn->claims;
	SizeClass	size_class = class_of(claim->size);

	held[size_class] += sign * claim->size;
	application_of(stream)->held[size_class] += sign * claim->size;
	promised += sign * claim->unused;
	if (claim->state == CLAIM_QUEUED)
	{
		paused += sign * claim->size;
		own->paused += sign * claim->size;
	}
	else
		own->held[size_class] += sign * claim->size;
}

static void
set_claim(Stream *stream, ClaimState state, size_t size, size_t unused)
{
	count(stream, -1);
	stream->claim.state = state;
	stream->claim.size = size;
	stream->claim.unused = unused;
	count(stream, 1);
}

/* What is left of a sum of a class without this claim */
static size_t
others(const Stream *stream, const size_t sums[], SizeClass size_class)
{
	size_t		size = stream->claim.size;

	return sums[size_class] - (class_of(size) == size_class ? size : 0);
}

/* ---------- memory ---------- */

static bool
needs_no_claim(const Stream *stream, size_t size)
{
	if (size <= TINY_BYTES)
		return true;
	return size <= SHORT_BYTES && stream->conn->buffered < LIGHT_CONN_BYTES;
}

/* If not, the client could not take another answer any sooner for having it */
static bool
is_within_budget(const Stream *stream, SizeClass size_class)
{
	return others(stream, stream->conn->claims.held, size_class) <
		budget_of_connection(size_class);
}

static bool
is_last_try(void)
{
	return needy != NULL && needy->claim.state == CLAIM_BUILDING;
}

static bool
has_memory(const Stream *stream, size_t size)
{
	SizeClass	size_class = class_of(size);
	size_t		more = promised + size - stream->claim.size;
	size_t		of_connection;
	size_t		of_application;

	if (is_last_try() && (stream == needy || size_class == SIZE_LARGE))
		return stream == needy && budget_allows(LEVEL_LIMIT, more);

	/* one always may, since the memory could be taken for good, by watches */
	if (others(stream, held, size_class) == 0)
		return size_class == SIZE_SMALL ||
			budget_allows(LEVEL_LARGE_ANSWERS, more);
	if (size_class == SIZE_SMALL && needy != NULL)
		return false;
	of_connection = others(stream, stream->conn->claims.held, size_class);
	of_application = others(stream, application_of(stream)->held, size_class);
	return budget_allows(LEVEL_LIMIT,
						 more + budget_reserve(of_connection + size,
											   of_application + size));
}

/* Answers of about the size of one that waits could pass it for ever */
static bool
would_overtake(const Stream *stream, size_t size)
{
	const Stream *first = application_of(stream)->blocked[class_of(size)];

	return first != NULL && first != stream && size > first->claim.wanted / 2;
}

/* The client gets only etcd's words, so the log names the setting */
static ClaimResult
refuse(size_t size)
{
	static ClockTime logged = 0;

	if (logged != 0 && !clock_exceeds(logged, gateway_now, LOG_MS))
		return CLAIM_NEVER;
	ereport(LOG,
			(errmsg("gateway refuses a response that needs at least %zu bytes of memory",
					size),
			 errhint("Read the range in pages, or increase \"pg_quorum.client_memory\".")));
	logged = gateway_now;
	return CLAIM_NEVER;
}

/* ---------- places ---------- */

/* Each further place takes four times as long to open */
static bool
has_free_place(ApplicationClaims *application)
{
	return application->places == 0 ||
		dlist_tail_element(Claim, node, &application->placed)->slices >=
		(int64) LONE_SLICES << 2 * (application->places - 1);
}

static void
take_place(Stream *stream)
{
	Claim	   *claim = &stream->claim;

	claim->has_place = claim->is_long = true;
	claim->slices = 0;
	dlist_push_tail(&application_of(stream)->placed, &claim->node);
	application_of(stream)->places++;
}

static void
leave_place(Stream *stream)
{
	if (!stream->claim.has_place)
		return;
	stream->claim.has_place = false;
	dlist_delete(&stream->claim.node);
	application_of(stream)->places--;
}

/* ---------- the line ---------- */

/* Addresses take turns: the nth connection of one waits for n rounds */
static void
join_line(Conn *conn)
{
	ConnClaims *own = &conn->claims;

	own->ticket = serving + ++conn->address->in_line +
		Min(own->slices, MAX_YIELD);
	own->slices = 0;
	dlist_push_tail(&line, &own->node);
}

static void
leave_line(Conn *conn)
{
	dlist_delete(&conn->claims.node);
	conn->claims.ticket = 0;
	conn->address->in_line--;
}

static void
update_line(Conn *conn)
{
	bool		belongs = conn->state != CONN_DEAD && claims_wait_on(conn);

	if (belongs && conn->claims.ticket == 0)
		join_line(conn);
	else if (!belongs && conn->claims.ticket != 0)
		leave_line(conn);
}

static void
enqueue(Stream *stream, int queue, size_t kept)
{
	Claim	   *claim = &stream->claim;

	leave_place(stream);
	set_claim(stream, CLAIM_QUEUED, kept, Min(claim->unused, kept));
	claim->queue = queue;
	if (claim->queued_at == 0)
		claim->queued_at = gateway_now;
	dlist_push_tail(&stream->conn->claims.queues[queue], &claim->node);
	queued++;
	if (queue == PLACE_QUEUE)
		application_of(stream)->awaiting_place++;
	update_line(stream->conn);
}

static void
set_blocked(ApplicationClaims *application, SizeClass size_class, Stream *stream)
{
	blocked += (stream != NULL) - (application->blocked[size_class] != NULL);
	application->blocked[size_class] = stream;
}

static void
dequeue(Stream *stream)
{
	Claim	   *claim = &stream->claim;
	ApplicationClaims *application = application_of(stream);

	dlist_delete(&claim->node);
	queued--;
	if (claim->queue == PLACE_QUEUE)
		application->awaiting_place--;
	else if (application->blocked[claim->queue] == stream)
		set_blocked(application, claim->queue, NULL);
	update_line(stream->conn);
}

/* ---------- whose turn it is ---------- */

static bool
is_overloaded(const Stream *stream)
{
	return gateway_now < application_of(stream)->overloaded_until;
}

static bool
has_waited_long(const Stream *stream)
{
	return stream->claim.queued_at != 0 &&
		clock_exceeds(stream->claim.queued_at, gateway_now, STALE_MS);
}

/* Under overload the oldest would be given up while they are built */
static bool
is_stale(const Stream *stream)
{
	return is_overloaded(stream) && has_waited_long(stream);
}

static Stream *
next_in_queue(dlist_head *queue)
{
	Stream	   *oldest = dlist_head_element(Stream, claim.node, queue);

	return is_stale(oldest) ? dlist_tail_element(Stream, claim.node, queue) :
		oldest;
}

static bool
goes_before(const Stream *a, const Stream *b)
{
	if (b == NULL)
		return true;
	if (is_stale(a) != is_stale(b))
		return is_stale(b);
	if (is_stale(a))
		return a->claim.queued_at > b->claim.queued_at;
	if (a->conn->claims.ticket != b->conn->claims.ticket)
		return a->conn->claims.ticket < b->conn->claims.ticket;
	return a->claim.queued_at < b->claim.queued_at;
}

static bool
needs_place(const Stream *stream)
{
	return stream->claim.queue == PLACE_QUEUE ||
		(stream->claim.queue == SIZE_LARGE && stream->claim.is_long);
}

/* Could a waiting claim be granted?  Notes it if it lacks memory. */
static bool
examine(Stream *stream)
{
	Claim	   *claim = &stream->claim;
	ApplicationClaims *application = application_of(stream);

	if (claim->queue != PLACE_QUEUE)
	{
		Stream	   *first = application->blocked[claim->queue];

		if (!is_within_budget(stream, claim->queue))
			return false;
		if (!has_memory(stream, claim->wanted))
		{
			if (goes_before(stream, first))
				set_blocked(application, claim->queue, stream);
			return false;
		}
		if (would_overtake(stream, claim->wanted) && !goes_before(stream, first))
			return false;
	}
	return !needs_place(stream) || has_free_place(application);
}

/* Forget who lacks memory, so that it is found out anew */
static void
clear_blocked(void)
{
	for (int i = 0; blocked > 0; i++)
	{
		for (SizeClass c = 0; c < SIZE_CLASSES; c++)
			set_blocked(&applications[i], c, NULL);
	}
}

/* The first claim that can be granted, or NULL */
static Stream *
find_next(void)
{
	Stream	   *best = NULL;
	dlist_iter	iter;

	dlist_foreach(iter, &line)
	{
		ConnClaims *own = dlist_container(ConnClaims, node, iter.cur);

		for (int q = 0; q < CLAIM_QUEUES; q++)
		{
			Stream	   *stream;

			if (dlist_is_empty(&own->queues[q]))
				continue;
			stream = next_in_queue(&own->queues[q]);
			if (examine(stream) && goes_before(stream, best))
				best = stream;
		}
	}
	return best;
}

static void
grant(Stream *stream, size_t size, size_t unused)
{
	Conn	   *conn = stream->conn;

	serving = Max(serving, conn->claims.ticket);
	leave_line(conn);
	dequeue(stream);
	set_claim(stream, CLAIM_BUILDING, size, unused);
	if (needs_place(stream) || stream == needy)
		take_place(stream);
	stream_handler->granted(stream);
}

/* ---------- the last try ---------- */

/* Is there much other memory that clients will give back, or be closed for? */
static bool
much_is_in_transit(void)
{
	return budget_is_much(transport_stats.unfinished + transport_stats.unread +
						  held[SIZE_SMALL]);
}

static Stream *
find_needy(void)
{
	if (blocked == 0 || held[SIZE_LARGE] > 0)
		return NULL;
	for (int i = 0; i < MAX_APPLICATIONS; i++)
	{
		if (applications[i].blocked[SIZE_LARGE] != NULL)
			return applications[i].blocked[SIZE_LARGE];
	}
	return NULL;
}

/*
 * Memory in transit is waited for only until stalled clients have been closed,
 * since busy ones may never leave less of it.
 */
static void
grant_last_try(void)
{
	if (needy == NULL)
		needy_since = gateway_now;
	needy = find_needy();
	if (needy != NULL &&
		(!much_is_in_transit() ||
		 clock_exceeds(needy_since, gateway_now, 2 * STALL_MS)))
		grant(needy, 0, 0);
}

/* ---------- for a stream ---------- */

static void
begin(Stream *stream)
{
	Assert(stream->claim.state == CLAIM_NONE ||
		   stream->claim.state == CLAIM_BUILDING);
	stream->claim.state = CLAIM_BUILDING;
}

static void
end(Stream *stream, ClaimState state, size_t size)
{
	if (stream->claim.state == CLAIM_QUEUED)
		dequeue(stream);
	leave_place(stream);
	if (stream == needy)
		needy = NULL;
	set_claim(stream, state, size, 0);
}

static ClaimResult
await_memory(Stream *stream, size_t wanted)
{
	stream->claim.wanted = wanted;
	stream->claim.has_waited = true;
	enqueue(stream, class_of(wanted), 0);
	return CLAIM_LATER;
}

ClaimResult
claim_grow(Stream *stream, size_t size)
{
	Claim	   *claim = &stream->claim;
	SizeClass	size_class = class_of(size);
	size_t		most = budget_level(LEVEL_LARGE_ANSWERS);

	if (stream->conn == NULL)
		return CLAIM_NEVER;
	if (size <= claim->size)
	{
		if (claim->unused > claim->size - size)
			set_claim(stream, claim->state, claim->size, claim->size - size);
		return CLAIM_GRANTED;
	}
	if (needs_no_claim(stream, size))
		return CLAIM_GRANTED;
	if (size > most)
		return refuse(size);

	begin(stream);
	if (stream != needy &&
		(claim->size == 0 || class_of(claim->size) != size_class) &&
		!is_within_budget(stream, size_class))
		return await_memory(stream, size);
	if (has_memory(stream, size) &&
		(claim->has_waited || !would_overtake(stream, size)))
	{
		set_claim(stream, CLAIM_BUILDING, size, 0);
		return CLAIM_GRANTED;
	}
	if (stream == needy)
		return refuse(size);

	/* ask for more than was lacking, or it could start over for each key */
	return await_memory(stream, Min(size + size / 8,
									size_class == SIZE_SMALL ? SMALL_BYTES : most));
}

bool
claims_have_plenty(size_t more)
{
	return blocked == 0 && needy == NULL &&
		budget_allows(LEVEL_SHORT, promised + more);
}

ClaimResult
claim_slice(Stream *stream)
{
	Claim	   *claim = &stream->claim;
	ApplicationClaims *application;

	if (stream->conn == NULL)
		return CLAIM_GRANTED;
	begin(stream);
	application = application_of(stream);
	if (!claim->has_place && application->awaiting_place == 0 &&
		has_free_place(application))
		take_place(stream);
	if (claim->has_place)
	{
		claim->slices++;
		stream->conn->claims.slices++;
		return CLAIM_GRANTED;
	}
	if (budget_is_little(paused + claim->size))
	{
		enqueue(stream, PLACE_QUEUE, claim->size);
		return CLAIM_PAUSED;
	}
	enqueue(stream, PLACE_QUEUE, 0);
	return CLAIM_LATER;
}

bool
claim_is_crowded(const Stream *stream)
{
	int			n = 0;
	dlist_iter	iter;

	if (queued < CROWD || stream->conn == NULL ||
		stream->claim.state != CLAIM_NONE)
		return false;
	dlist_foreach(iter, &stream->conn->claims.queues[PLACE_QUEUE])
	{
		if (++n == CROWD)
			return true;
	}
	return false;
}

bool
claim_is_surplus(const Stream *stream)
{
	return stream->claim.state == CLAIM_QUEUED &&
		stream->claim.queue == PLACE_QUEUE && is_overloaded(stream);
}

void
claim_finish(Stream *stream, size_t size)
{
	if (stream->claim.state == CLAIM_BUILDING)
		end(stream, CLAIM_BUILT, size);
}

void
claim_abandon(Stream *stream)
{
	if (stream->claim.state != CLAIM_BUILT)
		claim_release(stream);
}

void
claim_release(Stream *stream)
{
	if (stream->claim.state == CLAIM_NONE)
		return;
	if (stream->claim.state != CLAIM_BUILT && has_waited_long(stream))
		application_of(stream)->overloaded_until =
			clock_plus_ms(gateway_now, OVERLOAD_MS);
	end(stream, CLAIM_NONE, 0);
}

/* ---------- for connections ---------- */

void
claims_begin(Conn *conn)
{
	for (int q = 0; q < CLAIM_QUEUES; q++)
		dlist_init(&conn->claims.queues[q]);
}

void
claims_end(Conn *conn)
{
	Assert(conn->state == CONN_DEAD);
	update_line(conn);
}

void
claims_grant(void)
{
	Stream	   *stream;

	if (queued == 0)
		return;
	clear_blocked();
	if (!is_last_try() && held[SIZE_LARGE] > 0)
		needy = NULL;

	/* the first search only finds those that must not be overtaken */
	if (find_next() != NULL)
	{
		while ((stream = find_next()) != NULL)
		{
			Claim	   *claim = &stream->claim;

			if (stream == needy)
				needy = NULL;
			if (claim->queue == PLACE_QUEUE)
				grant(stream, claim->size, claim->unused);
			else
				grant(stream, claim->wanted, claim->wanted);
		}
	}
	if (!is_last_try())
		grant_last_try();
}

/* ---------- for those who take memory back ---------- */

size_t
claims_held_by(const Conn *conn)
{
	return conn->claims.held[SIZE_SMALL] + conn->claims.held[SIZE_LARGE] +
		conn->claims.paused;
}

size_t
claims_held(void)
{
	return held[SIZE_SMALL] + held[SIZE_LARGE];
}

int
claims_waiting(void)
{
	return queued;
}

bool
claims_wait_on(Conn *conn)
{
	for (int q = 0; q < CLAIM_QUEUES; q++)
	{
		if (!dlist_is_empty(&conn->claims.queues[q]))
			return true;
	}
	return false;
}

bool
claims_hold_up_others(const Conn *conn)
{
	return blocked > 0 && claims_held_by(conn) > 0;
}

bool
claims_need_all(void)
{
	return needy != NULL;
}

bool
memory_is_short(void)
{
	return !budget_allows(LEVEL_SHORT, promised) || needy != NULL;
}
