/*-------------------------------------------------------------------------
 *
 * dial.c
 *	  Making a libpq connection without blocking.
 *
 * libpq's asynchronous functions keep their promise only under conditions,
 * which this file meets for all callers:
 *
 * - libpq gets one address at a time.  It would wait for the name server, and
 *   would never give up an address that is silent.
 * - PQconnectPoll() is called only when the socket is ready.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/connect/dial.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <netdb.h>
#include <poll.h>
#include <unistd.h>

#include "common/pg_prng.h"
#include "miscadmin.h"
#include "nodes/pg_list.h"
#include "storage/fd.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "address/conninfo.h"
#include "connect/dial.h"
#include "connect/resolve.h"
#include "util/progress.h"

/* How often dial_wait() looks whether a lookup has ended, in ms */
#define LOOKUP_POLL_MS			2

/* One item of each of libpq's lists; "" where it is not given */
typedef struct Server
{
	const char *host;
	const char *hostaddr;
	const char *port;
} Server;

struct Dial
{
	MemoryContext context;
	MemoryContextCallback cleanup;
	int			timeout_ms;
	bool		expand_dbname;

	/* the caller's options, with room for those of a server at the end */
	const char **keywords;
	const char **values;
	int			noptions;

	List	   *servers;		/* still to try; the first is being tried */
	bool		looked_up;		/* are these the first one's addresses? */
	HostAddresses addresses;
	int			address;		/* the one that is being tried */
	ClockTime	since;			/* start of the lookup, or of this address */

	PGconn	   *conn;
	PostgresPollingStatusType polling;
	bool		has_heard;		/* has anything come from this address? */
	DialFailure failure;
};

/* ---------- failures ---------- */

/*
 * Remove what a verbose message has more than others: the SQLSTATE after the
 * severity, and last lines with the reason and the place in the source code.
 * libpq has no other way to tell the SQLSTATE of a refused connection.
 */
static void
take_sqlstate(char *message, char sqlstate[6])
{
	char	   *code = strstr(message, ":  ");
	char	   *location = strrchr(message, '\n');
	char	   *reason;

	if (code == NULL || location == NULL || location < code ||
		strspn(code + 3, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") != 5 ||
		strncmp(code + 8, ": ", 2) != 0)
		return;
	strlcpy(sqlstate, code + 3, 6);
	*location = '\0';
	if ((reason = strstr(code, "\nCONSTRAINT NAME:  ")) != NULL)
		*reason = '\0';
	memmove(code + 3, code + 10, strlen(code + 10) + 1);
}

/* Only the text tells a rejection from a connection that has just broken */
static bool
is_about_tls(const char *message)
{
	return strstr(message, "certificate ") != NULL ||
		strstr(message, " alert ") != NULL ||
		strstr(message, "private key") != NULL ||
		strstr(message, "does not support SSL") != NULL;
}

/*
 * Note a failure.  The refusal of a server says more than the silence of its
 * other addresses, so it stays.
 */
static void
note_failure(Dial *dial, const char *text)
{
	DialFailure *failure = &dial->failure;
	char	   *message;
	char	   *c;

	if (failure->sqlstate[0] != '\0' || failure->needs_password)
		return;
	message = pchomp(text);
	failure->bad_tls |= is_about_tls(message);
	take_sqlstate(message, failure->sqlstate);
	for (c = message; *c; c++)
		if (*c == '\n' || *c == '\t')
			*c = ' ';
	failure->message = message;
	failure->other_name = strstr(message, "does not match host name") != NULL;
	failure->needs_password = PQconnectionNeedsPassword(dial->conn);
}

static void
close_connection(void *arg)
{
	Dial	   *dial = arg;

	dial_close(dial->conn);
	dial->conn = NULL;
}

/* ---------- options ---------- */

/* Copy options, with room for three more and the NULL at the end */
static void
copy_options(Dial *dial, const char *const *keywords, const char *const *values)
{
	int			n = 0;
	int			i;

	while (keywords[n] != NULL)
		n++;
	dial->keywords = palloc0((n + 4) * sizeof(char *));
	dial->values = palloc0((n + 4) * sizeof(char *));
	for (i = 0; i < n; i++)
	{
		dial->keywords[i] = pstrdup(keywords[i]);
		dial->values[i] = values[i] != NULL ? pstrdup(values[i]) : NULL;
	}
	dial->noptions = n;
}

/* Fill dial->servers from libpq's lists of hosts, addresses and ports */
static void
list_servers(Dial *dial, const PQconninfoOption *options)
{
	List	   *hosts = conninfo_items(conninfo_value(options, "host"));
	List	   *hostaddrs = conninfo_items(conninfo_value(options, "hostaddr"));
	List	   *ports = conninfo_items(conninfo_value(options, "port"));
	const char *balance = conninfo_value(options, "load_balance_hosts");
	bool		shuffle = balance != NULL && strcmp(balance, "random") == 0;
	int			n = Max(Max(list_length(hosts), list_length(hostaddrs)), 1);
	int			i;

	if ((hosts != NIL && list_length(hosts) != n) ||
		(hostaddrs != NIL && list_length(hostaddrs) != n) ||
		(list_length(ports) > 1 && list_length(ports) != n))
	{
		note_failure(dial, "the lists of hosts, addresses and ports differ in length");
		return;
	}
	for (i = 0; i < n; i++)
	{
		Server	   *server = palloc(sizeof(Server));
		int			place = i;

		server->host = hosts != NIL ? list_nth(hosts, i) : "";
		server->hostaddr = hostaddrs != NIL ? list_nth(hostaddrs, i) : "";
		server->port = ports != NIL ?
			list_nth(ports, i % list_length(ports)) : "";
		if (shuffle)
			place = (int) pg_prng_uint64_range(&pg_global_prng_state, 0, i);
		dial->servers = list_insert_nth(dial->servers, place, server);
	}
}

/* Would this variable choose the server, the role or the session's settings? */
static bool
is_for_clients(const char *variable)
{
	static const char *const beginnings[] = {
		"PGHOST=", "PGHOSTADDR=", "PGPORT=", "PGDATABASE=", "PGUSER=",
		"PGSERVICE=", "PGOPTIONS=", "PGTARGETSESSIONATTRS=",
		"PGLOADBALANCEHOSTS="
	};

	for (size_t i = 0; i < lengthof(beginnings); i++)
	{
		if (strncmp(variable, beginnings[i], strlen(beginnings[i])) == 0)
			return true;
	}
	return false;
}

/*
 * The environment without the variables that were meant for psql in the shell
 * that started the server.  Those for TLS stay, since a login must not become
 * weaker in silence.  No array is freed: a lookup's thread may be reading it.
 */
static char **
environment_for_libpq(void)
{
	static char **kept;
	static int	room;
	int			n = 0;

	while (environ[n] != NULL)
		n++;
	if (n >= room)
	{
		kept = MemoryContextAllocZero(TopMemoryContext, (n + 1) * sizeof(char *));
		room = n + 1;
	}
	n = 0;
	for (char **variable = environ; *variable != NULL; variable++)
	{
		if (!is_for_clients(*variable))
			kept[n++] = *variable;
	}
	kept[n] = NULL;
	return kept;
}

/* Let libpq begin with the options.  Returns why that has failed, or NULL. */
static const char *
open_connection(Dial *dial)
{
	char	  **whole = environ;
	char	  **kept = environment_for_libpq();

	if (!AcquireExternalFD())
		return "too many open files; raise \"max_files_per_process\"";

	/* unsetenv() would take them from dblink and postgres_fdw too */
	environ = kept;
	dial->conn = PQconnectStartParams(dial->keywords, dial->values,
									  dial->expand_dbname);
	environ = whole;
	if (dial->conn != NULL)
		return NULL;
	ReleaseExternalFD();
	return "out of memory";
}

/*
 * Find the servers that the options name, perhaps through a URI or a service
 * file.  libpq combines these only when it starts to connect.  An invalid
 * sslmode stops it before it uses the network.
 */
static void
find_servers(Dial *dial)
{
	PQconninfoOption *options;
	const char *why;

	dial->keywords[dial->noptions] = "sslmode";
	dial->values[dial->noptions] = "invalid";
	why = open_connection(dial);
	options = PQconninfo(dial->conn);
	close_connection(dial);
	if (options == NULL)
	{
		note_failure(dial, why != NULL ? why : "out of memory");
		return;
	}
	list_servers(dial, options);
	PQconninfoFree(options);
}

/* ---------- steps ---------- */

static bool
needs_lookup(const Server *server)
{
	return server->hostaddr[0] == '\0' && !resolve_is_address(server->host);
}

static void
next_server(Dial *dial)
{
	dial->servers = list_delete_first(dial->servers);
	dial->looked_up = false;
	dial->since = clock_now();
}

static void
next_address(Dial *dial, const char *why)
{
	note_failure(dial, why);
	close_connection(dial);
	if (++dial->address == dial->addresses.n)
		next_server(dial);
}

/*
 * Get the addresses of the server, or give it up.  Returns false if that has to
 * wait.
 */
static bool
look_up(Dial *dial, const Server *server)
{
	const char *why = "the name server does not answer";

	dial->address = 0;
	if (!needs_lookup(server))
	{
		dial->addresses.n = 1;
		strlcpy(dial->addresses.text[0], server->hostaddr,
				RESOLVE_ADDRESS_SIZE);
	}
	else if (resolve_lookup(server->host, dial->since, &dial->addresses))
		why = gai_strerror(dial->addresses.error);
	else if (!clock_exceeds(dial->since, clock_now(), dial->timeout_ms))
		return false;

	dial->looked_up = dial->addresses.n > 0;
	if (!dial->looked_up)
	{
		note_failure(dial, psprintf("could not look up host name \"%s\": %s",
									server->host, why));
		next_server(dial);
	}
	return true;
}

/* libpq connects to the address, and checks the certificate against the name */
static void
start_address(Dial *dial, const Server *server)
{
	const char **keywords = dial->keywords + dial->noptions;
	const char **values = dial->values + dial->noptions;
	const char *why;

	keywords[0] = "host";
	values[0] = server->host;
	keywords[1] = "hostaddr";
	values[1] = dial->addresses.text[dial->address];
	keywords[2] = "port";
	values[2] = server->port[0] != '\0' ? server->port : DEF_PGPORT_STR;
	why = open_connection(dial);
	dial->polling = PGRES_POLLING_WRITING;
	dial->has_heard = false;
	dial->since = clock_now();
	if (PQstatus(dial->conn) == CONNECTION_BAD)
		next_address(dial, why != NULL ? why : PQerrorMessage(dial->conn));
	else
		(void) PQsetErrorVerbosity(dial->conn, PQERRORS_VERBOSE);
}

static bool
socket_is_ready(const Dial *dial)
{
	struct pollfd socket = {
		.fd = PQsocket(dial->conn),
		.events = dial->polling == PGRES_POLLING_READING ? POLLIN : POLLOUT
	};

	return poll(&socket, 1, 0) > 0;
}

/* Take one step of the handshake.  Returns false if that has to wait. */
static bool
shake_hands(Dial *dial, const Server *server)
{
	const char *address = dial->addresses.text[dial->address];

	if (socket_is_ready(dial))
	{
		dial->has_heard |= dial->polling == PGRES_POLLING_READING;
		dial->polling = PQconnectPoll(dial->conn);
	}
	else if (clock_exceeds(dial->since, clock_now(), dial->timeout_ms))
		next_address(dial,
					 psprintf("connection to server at \"%s\", port %s timed out",
							  address[0] != '\0' ? address : PQhost(dial->conn),
							  PQport(dial->conn)));
	else
		return false;

	if (dial->polling == PGRES_POLLING_FAILED ||
		(dial->polling == PGRES_POLLING_OK &&
		 PQsetnonblocking(dial->conn, 1) != 0))
		next_address(dial, PQerrorMessage(dial->conn));
	else if (dial->polling == PGRES_POLLING_OK && needs_lookup(server))
		resolve_prefer(server->host, address);
	return true;
}

static bool
is_connected(const Dial *dial)
{
	return dial->conn != NULL && dial->polling == PGRES_POLLING_OK;
}

/* Returns false if nothing can be done now */
static bool
advance(Dial *dial)
{
	const Server *server = linitial(dial->servers);

	if (!dial->looked_up)
		return look_up(dial, server);
	if (dial->conn != NULL)
		return shake_hands(dial, server);
	start_address(dial, server);
	return true;
}

/* ---------- interface ---------- */

Dial *
dial_start(const char *const *keywords, const char *const *values,
		   bool expand_dbname, int timeout_ms)
{
	MemoryContext context = AllocSetContextCreate(CurrentMemoryContext,
												  "pg_quorum dial",
												  ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	Dial	   *dial = palloc0(sizeof(Dial));

	dial->context = context;
	dial->cleanup.func = close_connection;
	dial->cleanup.arg = dial;
	MemoryContextRegisterResetCallback(context, &dial->cleanup);
	dial->expand_dbname = expand_dbname;
	dial->timeout_ms = timeout_ms;
	dial->since = clock_now();
	copy_options(dial, keywords, values);
	find_servers(dial);
	MemoryContextSwitchTo(old);
	return dial;
}

DialState
dial_step(Dial *dial)
{
	MemoryContext old = MemoryContextSwitchTo(dial->context);
	DialState	state = DIAL_WAITING;

	while (dial->servers != NIL && !is_connected(dial) && advance(dial))
		state = DIAL_ADVANCED;
	MemoryContextSwitchTo(old);
	if (dial->servers == NIL)
		return DIAL_FAILED;
	return is_connected(dial) ? DIAL_CONNECTED : state;
}

pgsocket
dial_socket(const Dial *dial)
{
	return dial->conn != NULL ? PQsocket(dial->conn) : PGINVALID_SOCKET;
}

int
dial_events(const Dial *dial)
{
	if (dial->conn == NULL)
		return 0;
	return dial->polling == PGRES_POLLING_READING ? WL_SOCKET_READABLE :
		WL_SOCKET_WRITEABLE;
}

DialState
dial_wait(Dial *dial, long max_ms, uint32 wait_event)
{
	ClockTime	end = max_ms < 0 ? CLOCK_NEVER :
		clock_plus_ms(clock_now(), max_ms);

	for (;;)
	{
		DialState	state = dial_step(dial);
		ClockTime	now = clock_now();
		ClockTime	next = dial->conn == NULL ?
			clock_plus_ms(now, LOOKUP_POLL_MS) :
			clock_plus_ms(dial->since, dial->timeout_ms);

		if (state == DIAL_CONNECTED || state == DIAL_FAILED || now >= end)
			return state;
		progress_sleep(max_ms);
		(void) WaitLatchOrSocket(MyLatch, WL_LATCH_SET | WL_TIMEOUT |
								 WL_EXIT_ON_PM_DEATH | dial_events(dial),
								 dial_socket(dial),
								 clock_ms_between(now, Min(next, end)),
								 wait_event);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
}

DialStage
dial_stage(const Dial *dial)
{
	if (dial->conn == NULL || PQstatus(dial->conn) == CONNECTION_STARTED)
		return DIAL_STAGE_NONE;
	if (is_connected(dial))
		return DIAL_STAGE_LOGGED_IN;
	return dial->has_heard ? DIAL_STAGE_HEARD : DIAL_STAGE_REACHED;
}

const DialFailure *
dial_failure(const Dial *dial)
{
	return &dial->failure;
}

PGconn *
dial_end(Dial *dial)
{
	PGconn	   *conn = NULL;

	if (is_connected(dial))
	{
		conn = dial->conn;
		dial->conn = NULL;
		(void) PQsetErrorVerbosity(conn, PQERRORS_DEFAULT);
	}
	MemoryContextDelete(dial->context);
	return conn;
}

void
dial_close(PGconn *conn)
{
	if (conn == NULL)
		return;
	PQfinish(conn);
	ReleaseExternalFD();
}
