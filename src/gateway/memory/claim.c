/*-------------------------------------------------------------------------
 *
 * claim.c
 *	  Claims: the right of an answer to its memory.
 *
 * README.md explains the rules, and why every claim gets its turn.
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

/* Nor does a small answer on a connection that holds less than this */
#define LIGHT_CONN_BYTES	(256 * 1024)

typedef struct ClassClaims
{
	size_t		held;
	int			answers;		/* that hold it */
	pairingheap line;			/* of ConnClaims whose queue may go on */
	uint64		serving;		/* the ticket that was served last */
} ClassClaims;

static int	compare_tickets(const pairingheap_node *a,
							const pairingheap_node *b, void *arg);

static ClassClaims classes[SIZE_CLASSES] = {
	{.line.ph_compare = compare_tickets},
	{.line.ph_compare = compare_tickets},
	{.line.ph_compare = compare_tickets}
};

static int	queued;				/* number of claims in CLAIM_QUEUED */
static size_t promised;			/* to small and medium answers being built */
static Stream *builder;			/* of the one large answer being built */
static ClockTime crowded_at;	/* when other large answers last kept that one
								 * in CLAIM_OUTGROWN */

/* ---------- sizes ---------- */

static SizeClass
class_of(size_t size)
{
	if (size <= SMALL_BYTES)
		return SIZE_SMALL;
	return size <= MEDIUM_BYTES ? SIZE_MEDIUM : SIZE_LARGE;
}

/* The size with which a claim begins.  Only a large one grows. */
static size_t
first_size(SizeClass size_class)
{
	if (size_class == SIZE_LARGE)
		return 0;
	return size_class == SIZE_MEDIUM ? MEDIUM_BYTES : SMALL_BYTES;
}

static bool
needs_no_claim(const Stream *stream, size_t size)
{
	if (size <= TINY_BYTES)
		return true;
	return size <= SMALL_BYTES && stream->conn->buffered < LIGHT_CONN_BYTES;
}

/* ---------- the line of a class ---------- */

/* A pairing heap returns its greatest element first */
static int
compare_tickets(const pairingheap_node *a, const pairingheap_node *b, void *arg)
{
	uint64		x = pairingheap_const_container(ConnClaims, node, a)->ticket;
	uint64		y = pairingheap_const_container(ConnClaims, node, b)->ticket;

	return (x < y) - (x > y);
}

static bool
is_within_budget(const Conn *conn, SizeClass size_class)
{
	return conn->claims[size_class].held < budget_of_connection(size_class);
}

/* Addresses take turns: the nth connection of one waits for n rounds */
static void
join_line(Conn *conn, SizeClass size_class)
{
	ConnClaims *own = &conn->claims[size_class];

	conn->address->in_line[size_class]++;
	own->ticket = classes[size_class].serving +
		conn->address->in_line[size_class];
	pairingheap_add(&classes[size_class].line, &own->node);
}

static void
leave_line(Conn *conn, SizeClass size_class)
{
	ConnClaims *own = &conn->claims[size_class];

	pairingheap_remove(&classes[size_class].line, &own->node);
	own->ticket = 0;
	conn->address->in_line[size_class]--;
}

/* A connection is in the line while a claim waits for others than itself */
static void
update_line(Conn *conn, SizeClass size_class)
{
	ConnClaims *own = &conn->claims[size_class];
	bool		belongs = conn->state != CONN_DEAD &&
		!dlist_is_empty(&own->queue) && is_within_budget(conn, size_class);

	if (belongs && own->ticket == 0)
		join_line(conn, size_class);
	else if (!belongs && own->ticket != 0)
		leave_line(conn, size_class);
}

static bool
has_line(SizeClass size_class)
{
	return !pairingheap_is_empty(&classes[size_class].line);
}

/* One answer does not use up its class, however large and slow it is */
static bool
is_used_up(SizeClass size_class)
{
	return classes[size_class].answers > 1 &&
		classes[size_class].held >= budget_of_class(size_class);
}

/* May another answer of a class begin? */
static bool
has_room(SizeClass size_class)
{
	if (is_used_up(size_class))
		return false;
	if (size_class == SIZE_LARGE)
		return builder == NULL;
	/* one always may, since the memory could be taken for good, by watches */
	if (classes[size_class].held == 0)
		return true;
	if (size_class == SIZE_MEDIUM && claims_need_all())
		return false;
	return budget_allows(LEVEL_ANSWERS, promised + first_size(size_class));
}

/* ---------- the states of a claim ---------- */

static void
resize(Stream *stream, size_t size)
{
	Claim	   *claim = &stream->claim;
	ssize_t		more = (ssize_t) size - (ssize_t) claim->size;

	classes[claim->size_class].answers += (size > 0) - (claim->size > 0);
	claim->size = size;
	classes[claim->size_class].held += more;
	stream->conn->claims[claim->size_class].held += more;
	update_line(stream->conn, claim->size_class);
}

/* Go to CLAIM_NONE, but keep the size */
static void
leave_state(Stream *stream)
{
	Claim	   *claim = &stream->claim;

	if (claim->state == CLAIM_QUEUED)
	{
		dlist_delete(&claim->node);
		queued--;
	}
	else if (stream == builder)
		builder = NULL;
	else if (claim->state == CLAIM_BUILDING)
		promised -= claim->size;
	claim->state = CLAIM_NONE;
}

static void
begin_waiting(Stream *stream)
{
	Claim	   *claim = &stream->claim;

	claim->state = CLAIM_QUEUED;
	dlist_push_tail(&stream->conn->claims[claim->size_class].queue,
					&claim->node);
	queued++;
	update_line(stream->conn, claim->size_class);
}

static void
begin_building(Stream *stream)
{
	Claim	   *claim = &stream->claim;

	claim->state = CLAIM_BUILDING;
	resize(stream, first_size(claim->size_class));
	promised += claim->size;
	if (claim->size_class == SIZE_LARGE)
		builder = stream;
}

/* ---------- large answers ---------- */

static bool
other_large_answers_exist(void)
{
	return classes[SIZE_LARGE].held > builder->claim.size;
}

/* Is there much other memory that clients will give back, or be closed for? */
static bool
much_is_in_transit(void)
{
	return budget_is_much(transport_stats.unfinished + transport_stats.unread +
						  classes[SIZE_SMALL].held + classes[SIZE_MEDIUM].held);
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

static ClaimResult
grow_large(Stream *stream, size_t size)
{
	Claim	   *claim = &stream->claim;
	MemoryLevel level = claim->last_try ? LEVEL_LIMIT : LEVEL_LARGE_ANSWERS;

	Assert(stream == builder);
	if (size > budget_level(LEVEL_LARGE_ANSWERS))
		return refuse(size);
	if (budget_allows(level, size - claim->size))
	{
		resize(stream, size);
		return CLAIM_GRANTED;
	}
	if (claim->last_try)
		return refuse(size);
	resize(stream, 0);
	claim->state = CLAIM_OUTGROWN;
	crowded_at = gateway_now;
	return CLAIM_LATER;
}

static bool
builder_is_outgrown(void)
{
	return builder != NULL && builder->claim.state == CLAIM_OUTGROWN;
}

/*
 * Memory in transit is waited for only until stalled clients have been closed,
 * since busy ones may never leave less of it.
 */
static void
grant_last_try(void)
{
	if (other_large_answers_exist())
	{
		crowded_at = gateway_now;
		return;
	}
	if (much_is_in_transit() &&
		!clock_exceeds(crowded_at, gateway_now, 2 * STALL_MS))
		return;
	builder->claim.state = CLAIM_BUILDING;
	builder->claim.last_try = true;
	stream_handler->granted(builder);
}

/* ---------- for a stream ---------- */

ClaimResult
claim_grow(Stream *stream, size_t size)
{
	Claim	   *claim = &stream->claim;
	Conn	   *conn = stream->conn;
	SizeClass	size_class = class_of(size);

	if (conn == NULL)
		return CLAIM_NEVER;
	Assert(claim->state == CLAIM_NONE || claim->state == CLAIM_BUILDING);
	if (size <= claim->size || needs_no_claim(stream, size))
		return CLAIM_GRANTED;
	if (stream == builder)
		return grow_large(stream, size);

	claim_release(stream);
	claim->size_class = size_class;
	if (has_line(size_class) || !has_room(size_class) ||
		!is_within_budget(conn, size_class))
	{
		begin_waiting(stream);
		return CLAIM_LATER;
	}
	begin_building(stream);
	return stream == builder ? grow_large(stream, size) : CLAIM_GRANTED;
}

void
claim_finish(Stream *stream, size_t size)
{
	if (stream->claim.state != CLAIM_BUILDING)
		return;
	leave_state(stream);
	stream->claim.state = CLAIM_BUILT;
	resize(stream, size);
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
	leave_state(stream);
	resize(stream, 0);
}

/* ---------- for connections ---------- */

void
claims_begin(Conn *conn)
{
	for (SizeClass c = 0; c < SIZE_CLASSES; c++)
	{
		conn->claims[c].conn = conn;
		dlist_init(&conn->claims[c].queue);
	}
}

void
claims_end(Conn *conn)
{
	Assert(conn->state == CONN_DEAD);
	for (SizeClass c = 0; c < SIZE_CLASSES; c++)
		update_line(conn, c);
}

static void
grant_next(SizeClass size_class)
{
	ClassClaims *all = &classes[size_class];
	ConnClaims *first = pairingheap_container(ConnClaims, node,
											  pairingheap_first(&all->line));
	Stream	   *stream = dlist_head_element(Stream, claim.node, &first->queue);

	all->serving = first->ticket;
	leave_line(first->conn, size_class);
	leave_state(stream);
	begin_building(stream);
	stream_handler->granted(stream);
}

void
claims_grant(void)
{
	if (builder_is_outgrown())
		grant_last_try();
	for (SizeClass c = 0; c < SIZE_CLASSES; c++)
	{
		while (has_line(c) && has_room(c))
			grant_next(c);
	}
}

/* ---------- for those who take memory back ---------- */

size_t
claims_held_by(const Conn *conn)
{
	size_t		held = 0;

	for (SizeClass c = 0; c < SIZE_CLASSES; c++)
		held += conn->claims[c].held;
	return held;
}

size_t
claims_held(void)
{
	size_t		held = 0;

	for (SizeClass c = 0; c < SIZE_CLASSES; c++)
		held += classes[c].held;
	return held;
}

int
claims_waiting(void)
{
	return queued + (builder_is_outgrown() ? 1 : 0);
}

bool
claims_wait_on(Conn *conn)
{
	for (SizeClass c = 0; c < SIZE_CLASSES; c++)
	{
		if (!dlist_is_empty(&conn->claims[c].queue))
			return true;
	}
	return false;
}

bool
claims_hold_up_others(const Conn *conn)
{
	for (SizeClass c = 0; c < SIZE_CLASSES; c++)
	{
		if (conn->claims[c].held > 0 && has_line(c) && is_used_up(c))
			return true;
	}
	return false;
}

bool
claims_need_all(void)
{
	if (builder_is_outgrown())
		return !other_large_answers_exist();
	return builder != NULL && builder->claim.last_try;
}

bool
memory_is_short(void)
{
	return !budget_allows(LEVEL_SHORT, promised) || builder_is_outgrown() ||
		claims_need_all();
}
