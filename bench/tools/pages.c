/*-------------------------------------------------------------------------
 *
 * pages.c
 *	  Pages of ten keys from a random start, with the count of all that follow.
 *
 * "page" reads the present.  "old_page" reads the revision of three seconds ago,
 * while options.rate transactions a second change ten keys each.  A transaction
 * also moves a gap: it deletes one key, and puts back the one that was missing.
 * So the count depends on the revision, and can be checked.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/pages.c
 *
 *-------------------------------------------------------------------------
 */
#include "grpc.h"

#define PAGE_KEYS		10
#define UPDATES			8
#define LAG				(3 * SECOND)
#define NO_GAP			(-1)

/* The store after a transaction */
typedef struct State
{
	int64_t		time;
	int64_t		revision;
	int64_t		gap;
	struct State *next;
} State;

typedef struct Client
{
	Connection *connection;
	int64_t		began;
	int64_t		count;
} Client;

static State initial = {.gap = NO_GAP};
static State *being_read = &initial;
static State *newest = &initial;
static bool is_writing;

static void start_page(Client *client);

static void
take_page(void *arg, Slice answer)
{
	Client	   *client = arg;

	expect_keys(answer, PAGE_KEYS);
	if ((int64_t) number_of(answer, 4) != client->count)
		fail("page", "its count is wrong");
	count_operation(client->began, now_us());
	if (!time_is_up())
		start_page(client);
}

static void
start_page(Client *client)
{
	Bytes	   *range = new_request();
	int64_t		first = random_below(options.keys - PAGE_KEYS);

	client->began = now_us();
	while (being_read->next != NULL &&
		   being_read->next->time <= client->began - LAG)
		being_read = being_read->next;
	client->count = options.keys - first - (being_read->gap >= first);
	add_key(range, 1, first);
	add_key(range, 2, options.keys);
	add_number(range, 3, PAGE_KEYS);
	add_number(range, 4, being_read->revision);
	call(client->connection, KV_RANGE, take_page, client);
}

static void
take_write(void *state, Slice answer)
{
	newest->next = state;
	newest = state;
	newest->time = now_us();
	newest->revision = revision_of(answer);
	is_writing = false;
}

/* The keys are random steps apart, within one lap, so that none comes twice. */
static int64_t
step_from(int64_t key)
{
	return (key + 1 + random_below(options.keys / (UPDATES + 2))) % options.keys;
}

static void
start_write(bool with_gap)
{
	State	   *state = allocate(1, sizeof(State));
	Bytes	   *txn = new_request();
	int64_t		key = newest->gap == NO_GAP ? 0 : newest->gap;

	for (int i = 0; i <= UPDATES; i++, key = step_from(key))
		add_put_on_success(txn, key);
	state->gap = with_gap ? key : NO_GAP;
	if (with_gap)
	{
		size_t		op = begin_field(txn, 2);
		size_t		range = begin_field(txn, 3);

		add_key(txn, 1, key);
		end_field(txn, range);
		end_field(txn, op);
	}
	is_writing = true;
	call(connection_of_client(0), KV_TXN, take_write, state);
}

static void
write_without_gap(void)
{
	start_write(false);
	finish_calls();
	being_read = newest;
}

void
run_pages(bool old)
{
	static Client *clients;
	int64_t		writes = 0;

	if (options.keys <= PAGE_KEYS)
		fail("--keys", "pages need more than ten keys");
	clients = allocate(options.clients, sizeof(Client));
	if (old)
		write_without_gap();
	start_measuring(old ? LAG : WARM_UP);
	for (int i = 0; i < options.clients; i++)
	{
		clients[i].connection = connection_of_client(i);
		start_page(&clients[i]);
	}
	while (calls_in_flight() > 0)
	{
		if (old && !is_writing && !time_is_up() && writes < operations_due())
		{
			start_write(true);
			writes++;
		}
		pump(10);
	}
	if (old)
		write_without_gap();
}
