/*-------------------------------------------------------------------------
 *
 * listen.c
 *	  The sockets on which the gateway accepts clients.
 *
 * There is one listener for each URL, and one socket for each of its addresses.
 * As in etcd, an address can have a URL of http and one of https.  These two
 * share a socket, and each client decides whether it uses TLS.  URLs with
 * different purposes never share a socket.
 *
 * A host name stands for those of its addresses that this machine has, and the
 * sockets follow when these change.  If /etc/hosts has the machine's own name
 * at the loopback, the address that others use for it is unknown here.  Such a
 * name stands for all addresses of the machine.
 *
 * If a socket cannot be opened, the gateway tries again every second.  It logs
 * one line when the problem begins, and one when it ends.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/listen.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "util/clock.h"
#include "connect/resolve.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/listen.h"
#include "gateway/transport/stats.h"
#include "member/process/launcher.h"
#include "settings/audit.h"
#include "settings/settings.h"
#include "address/machine.h"
#include "address/url.h"

/* Three settings, and a stand-in for each URL */
#define LISTENERS_MAX		(3 * 2 * URLS_MAX)
#define PLACES_MAX			(RESOLVE_MAX_ADDRESSES + MACHINE_ADDRESSES_MAX)
#define BACKLOG				1024

/* Time until the next look: during a lookup, after a failure, and for names */
#define LOOKUP_MS			25
#define RETRY_MS			1000
#define FOLLOW_NAME_MS		5000

/* No failure yet, so it is not logged.  The command knows this text. */
#define PROBLEM_LOOKING_UP	"its host name is being looked up"

/*
 * Connections accepted by one socket in one event loop iteration ("turn").  A
 * TLS handshake takes a millisecond or more.
 */
#define ACCEPTS_PER_TURN	64
#define TLS_ACCEPTS_PER_TURN 4

/*
 * How long no connections are accepted after file descriptors or memory ran
 * out.
 */
#define EXHAUSTED_MS		100

/* An address with a port, or the path of a Unix socket */
typedef struct Place
{
	struct sockaddr_storage address;
	socklen_t	len;
} Place;

/* A socket that is open */
typedef struct Socket
{
	Pollable	poll;
	dlist_node	node;
	Place		place;
	Purpose		purpose;
	bool		with_tls;		/* a URL of https uses it */
	bool		without_tls;	/* a URL of http uses it */
} Socket;

typedef struct Listener
{
	ClientUrl	url;
	Purpose		purpose;
	bool		is_stand_in;
	bool		open;			/* are clients served at this URL? */
	bool		failed;			/* was a socket refused at the last attempt? */
	char		problem[256];	/* why it is not open */

	/* for a host name other than "localhost" */
	bool		has_name;
	HostAddresses found;		/* by the last lookup */
	ClockTime	asked_at;		/* 0 if no lookup is under way */
} Listener;

static dlist_head sockets = DLIST_STATIC_INIT(sockets);
static Listener listeners[LISTENERS_MAX];
static int	n_listeners;
static int	n_configured;		/* the stand-ins follow these */
static Timer retry_timer;
static Timer exhausted_timer;
static bool draining;

/* ---------- accepting ---------- */

static void
watch_sockets(uint32 events)
{
	dlist_iter	iter;

	dlist_foreach(iter, &sockets)
		(void) poll_want(&dlist_container(Socket, node, iter.cur)->poll,
						 events);
}

static void
accept_again(Timer *timer)
{
	watch_sockets(EPOLLIN);
}

/*
 * File descriptors or memory ran out: accept no connections for a while.
 * Clients wait in the kernel's queue.
 */
static void
rest(void)
{
	static ClockTime logged = 0;
	int			error = errno;

	if (logged == 0 || clock_exceeds(logged, gateway_now, 60000))
	{
		errno = error;
		ereport(LOG, (errmsg("gateway could not accept a connection: %m")));
		logged = gateway_now;
	}
	watch_sockets(0);
	timer_set(&exhausted_timer, clock_plus_ms(gateway_now, EXHAUSTED_MS),
			  accept_again);
}

static void
refuse_connection(int fd)
{
	static ClockTime logged = 0;

	close(fd);
	transport_stats.refused++;
	if (logged == 0 || clock_exceeds(logged, gateway_now, 60000))
	{
		ereport(LOG,
				(errmsg("gateway refuses connections: %u of %d are in use",
						transport_stats.connections, conns_limit()),
				 errdetail("A client address may have three times as many connections as are free."),
				 errhint("The limits are pg_quorum.max_client_connections and that of open files.")));
		logged = gateway_now;
	}
}

static void
listener_ready(Pollable *pollable, uint32 events)
{
	/* poll is the first member */
	Socket	   *sock = (Socket *) pollable;
	TlsUse		tls = !sock->with_tls ? TLS_NEVER :
		sock->without_tls ? TLS_BY_CLIENT : TLS_ALWAYS;
	int			left = tls != TLS_NEVER ? TLS_ACCEPTS_PER_TURN :
		ACCEPTS_PER_TURN;

	while (left-- > 0)
	{
		struct sockaddr_storage address;
		socklen_t	len = sizeof(address);
		int			fd = accept4(sock->poll.fd,
								 (struct sockaddr *) &address, &len,
								 SOCK_NONBLOCK | SOCK_CLOEXEC);

		if (fd < 0)
		{
			if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS ||
				errno == ENOMEM)
				rest();
			return;
		}
		transport_stats.accepted++;
		if (conns_admit(&address))
			(void) conn_new(fd, tls, sock->purpose, &address);
		else
			refuse_connection(fd);
	}
}

/* ---------- sockets ---------- */

/* The file of a Unix socket; NULL for TCP */
static const char *
socket_file(const Place *place)
{
	return place->address.ss_family != AF_UNIX ? NULL :
		((const struct sockaddr_un *) &place->address)->sun_path;
}

/*
 * Remove the Unix socket that a crash has left behind.  Any other file stays,
 * and so does a socket on which somebody listens; then bind() fails.
 */
static void
remove_stale_socket(const Place *place)
{
	const char *file = socket_file(place);
	struct stat st;
	int			fd;

	if (file == NULL || lstat(file, &st) != 0 || !S_ISSOCK(st.st_mode))
		return;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	if (connect(fd, (const struct sockaddr *) &place->address,
				place->len) != 0 && errno == ECONNREFUSED)
		(void) unlink(file);
	close(fd);
}

/* Returns NULL, or with errno the step that has failed */
static const char *
start_socket(Socket *sock)
{
	const Place *place = &sock->place;
	int			on = 1;
	int			fd;

	remove_stale_socket(place);
	fd = socket(place->address.ss_family,
				SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	sock->poll.fd = fd;
	sock->poll.ready = listener_ready;
	if (fd < 0)
		return "create socket";
	(void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (place->address.ss_family == AF_INET6)
		(void) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
	if (bind(fd, (const struct sockaddr *) &place->address, place->len) != 0)
		return "bind";
	if (listen(fd, BACKLOG) != 0)
		return "listen";
	return poll_want(&sock->poll, EPOLLIN) ? NULL : "watch socket";
}

/* If that fails, the result is NULL, and *step and errno say why */
static Socket *
open_socket(const Place *place, Purpose purpose, const char **step)
{
	Socket	   *sock = calloc(1, sizeof(Socket));
	int			error;

	*step = "create socket";
	if (sock == NULL)
		return NULL;
	sock->place = *place;
	sock->purpose = purpose;
	*step = start_socket(sock);
	if (*step == NULL)
	{
		dlist_push_tail(&sockets, &sock->node);
		return sock;
	}
	error = errno;
	if (sock->poll.fd >= 0)
		close(sock->poll.fd);
	free(sock);
	errno = error;
	return NULL;
}

/*
 * Let a URL use the socket at this place, which is opened if need be.  Fails as
 * open_socket() does.  etcd refuses two URLs of one scheme at the same place.
 */
static Socket *
use_socket(const Listener *listener, const Place *place, const char **step)
{
	bool		tls = listener->url.tls;
	Socket	   *sock = NULL;
	dlist_iter	iter;

	dlist_foreach(iter, &sockets)
	{
		Socket	   *each = dlist_container(Socket, node, iter.cur);
		bool		is_used = tls ? each->with_tls : each->without_tls;

		if (sock == NULL && each->purpose == listener->purpose &&
			each->place.len == place->len &&
			memcmp(&each->place.address, &place->address, place->len) == 0 &&
			!(is_used && launcher_is_present()))
			sock = each;
	}
	if (sock == NULL)
		sock = open_socket(place, listener->purpose, step);
	if (sock != NULL)
	{
		sock->with_tls |= tls;
		sock->without_tls |= !tls;
	}
	return sock;
}

static void
mark_sockets_unused(void)
{
	dlist_iter	iter;

	dlist_foreach(iter, &sockets)
	{
		Socket	   *sock = dlist_container(Socket, node, iter.cur);

		sock->with_tls = sock->without_tls = false;
	}
}

/* Not to be called within poll_turn(), whose events refer to the sockets */
static void
close_unused_sockets(void)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &sockets)
	{
		Socket	   *sock = dlist_container(Socket, node, iter.cur);

		if (sock->with_tls || sock->without_tls)
			continue;
		if (socket_file(&sock->place) != NULL)
			(void) unlink(socket_file(&sock->place));
		poll_forget(&sock->poll);
		close(sock->poll.fd);
		dlist_delete(&sock->node);
		free(sock);
	}
}

/* ---------- the places of a URL ---------- */

/* Get the places of a URL without a name, which are at most two */
static int
fixed_places(const ClientUrl *url, Place *places)
{
	struct sockaddr_storage addresses[2];
	socklen_t	lengths[2];
	int			n = url_addresses(url, addresses, lengths, lengthof(addresses));

	for (int i = 0; i < n; i++)
		places[i] = (Place) {addresses[i], lengths[i]};
	return n;
}

/* Name servers answer with a wildcard for a name that they block */
static int
add_place(Place *places, int n, const char *address, int port)
{
	return address_parse(address, port, &places[n].address, &places[n].len) &&
		!address_is_wildcard(&places[n].address) ? n + 1 : n;
}

/* Look the URL's host up, and get its places as far as they are known */
static int
named_places(Listener *listener, Place *places)
{
	const ClientUrl *url = &listener->url;
	HostAddresses answer;
	MachineAddress own[MACHINE_ADDRESSES_MAX];
	bool		is_own_name = false;
	int			n_own;
	int			n = 0;

	if (listener->asked_at == 0)
		listener->asked_at = gateway_now;
	if (resolve_lookup(url->host, listener->asked_at, &answer))
	{
		listener->found = answer;
		listener->asked_at = 0;
	}
	for (int i = 0; i < listener->found.n; i++)
	{
		n = add_place(places, n, listener->found.text[i], url->port);
		is_own_name |= machine_is_named(url->host, listener->found.text[i]);
	}
	n_own = is_own_name ? machine_addresses(own) : 0;
	for (int i = 0; i < n_own; i++)
		n = add_place(places, n, own[i].text, url->port);
	return n;
}

/* ---------- opening ---------- */

static void
try_again(Timer *timer)
{
	listen_open();
}

/*
 * Returns why the settings do not allow the URL to be served there, or NULL.
 */
static const char *
obstacle(const Listener *listener, const Place *place)
{
	if (settings_gateway_obstacle()[0] != '\0')
		return "a setting is wrong";
	if (listener->url.tls && !tls_is_loaded())
		return "its certificate could not be loaded";
	if (!listener->url.tls && !setting_allow_plain_listen &&
		listener->purpose != PURPOSE_METRICS &&
		!address_is_loopback(&place->address))
		return "it would be reachable from other machines without TLS";
	return NULL;
}

/*
 * Does a URL with a wildcard serve this place in the same way?  The kernel
 * would refuse one of the two sockets, and so does etcd.
 */
static bool
is_covered(const Listener *listener, const Place *place)
{
	if (launcher_is_present() || address_is_wildcard(&place->address) ||
		listener->url.port == 0)
		return false;
	for (int i = 0; i < n_configured; i++)
	{
		const Listener *other = &listeners[i];
		Place		wide[2];

		if (other->url.port == listener->url.port &&
			other->url.tls == listener->url.tls &&
			other->purpose == listener->purpose && !other->failed &&
			fixed_places(&other->url, wide) == 1 &&
			address_is_wildcard(&wide[0].address) &&
			wide[0].address.ss_family == place->address.ss_family &&
			obstacle(other, &wide[0]) == NULL)
			return true;
	}
	return false;
}

static void
set_problem(Listener *listener, const char *problem, bool plain)
{
	listener->open = false;
	if (strcmp(problem, listener->problem) == 0)
		return;
	strlcpy(listener->problem, problem, sizeof(listener->problem));
	if (listener->is_stand_in || strcmp(problem, PROBLEM_LOOKING_UP) == 0)
		return;
	ereport(LOG,
			(errmsg("gateway does not listen on %s", listener->url.text),
			 errdetail("%s.", problem),
			 plain ? errhint("Use a URL of https, or set pg_quorum.allow_plain_listen.") : 0));
}

/* If the kernel has chosen the port, the log is the place to learn it */
static void
set_open(Listener *listener, const Socket *sock)
{
	struct sockaddr_storage address;
	socklen_t	len = sizeof(address);
	char		port[NI_MAXSERV];
	bool		chosen;

	if (listener->open)
		return;
	listener->open = true;
	listener->problem[0] = '\0';
	chosen = !listener->url.is_unix && listener->url.port == 0 &&
		getsockname(sock->poll.fd, (struct sockaddr *) &address, &len) == 0 &&
		getnameinfo((struct sockaddr *) &address, len, NULL, 0, port,
					sizeof(port), NI_NUMERICSERV) == 0;
	ereport(LOG,
			(errmsg("gateway listens on %s", listener->url.text),
			 chosen ? errdetail("The port is %s.", port) : 0));
}

/*
 * May a URL do without its place i, which has failed with this error?  A name
 * may have addresses of other machines, and "localhost" needs only its first.
 */
static bool
is_dispensable(const Listener *listener, int i, int error)
{
	if (!listener->has_name)
		return i > 0;
	return error == EADDRNOTAVAIL || error == EAFNOSUPPORT;
}

static void
serve_places(Listener *listener, const Place *places, int n)
{
	const Socket *first = NULL;
	bool		is_served = false;
	char		problem[256] =
		"its host name leads to no address of this machine";

	listener->failed = false;
	for (int i = 0; i < n; i++)
	{
		const char *step;
		const Socket *sock = NULL;

		if (is_covered(listener, &places[i]) ||
			(sock = use_socket(listener, &places[i], &step)) != NULL)
		{
			is_served = true;
			first = first != NULL ? first : sock;
		}
		else if (!is_dispensable(listener, i, errno))
		{
			snprintf(problem, sizeof(problem), "could not %s: %m", step);
			listener->failed = true;
		}
	}
	if (is_served && !listener->failed)
		set_open(listener, first);
	else
		set_problem(listener, problem, false);
}

static void
serve_url(Listener *listener)
{
	Place		places[PLACES_MAX];
	int			n = listener->has_name ? named_places(listener, places) :
		fixed_places(&listener->url, places);
	const char *hindrance = NULL;
	char		problem[256] = PROBLEM_LOOKING_UP;

	if (listener->has_name && listener->found.n == 0)
	{
		if (listener->found.error != 0)
			snprintf(problem, sizeof(problem),
					 "could not look up its host name: %s",
					 gai_strerror(listener->found.error));
		set_problem(listener, problem, false);
		return;
	}
	for (int i = 0; i < n && hindrance == NULL; i++)
		hindrance = obstacle(listener, &places[i]);
	if (hindrance != NULL)
		set_problem(listener, hindrance, !listener->url.tls &&
					settings_gateway_obstacle()[0] == '\0');
	else
		serve_places(listener, places, n);
}

/* In how many milliseconds the listener needs another look; LONG_MAX: never */
static long
next_look(const Listener *listener)
{
	if (listener->asked_at != 0)
		return LOOKUP_MS;
	if (!listener->open)
		return RETRY_MS;
	return listener->has_name ? FOLLOW_NAME_MS : LONG_MAX;
}

void
listen_open(void)
{
	long		wait = LONG_MAX;

	if (draining)
		return;
	mark_sockets_unused();
	for (int i = 0; i < n_listeners; i++)
	{
		serve_url(&listeners[i]);
		wait = Min(wait, next_look(&listeners[i]));
	}
	close_unused_sockets();
	if (wait != LONG_MAX)
		timer_set(&retry_timer, clock_plus_ms(gateway_now, wait), try_again);
}

static Listener *
add_listener(const ClientUrl *url, Purpose purpose)
{
	Listener   *listener = &listeners[n_listeners++];
	Place		places[2];

	memset(listener, 0, sizeof(*listener));
	listener->url = *url;
	listener->purpose = purpose;
	listener->has_name = fixed_places(url, places) == 0;
	return listener;
}

/* Add the listeners for a setting; the number of its URLs */
static int
add_setting(const char *setting, Purpose purpose)
{
	ClientUrl	urls[URLS_MAX];
	const char *problem;
	int			n = urls_parse(setting, urls, &problem);
	int			i;

	for (i = 0; i < n; i++)
		(void) add_listener(&urls[i], purpose);
	return n;
}

/*
 * Read the settings with URLs.  Called once in a process.
 */
void
listen_init(void)
{
	bool		split = add_setting(setting_listen_client_http_urls,
									PURPOSE_HTTP) > 0;

	(void) add_setting(setting_listen_client_urls,
					   split ? PURPOSE_GRPC : PURPOSE_ALL);
	(void) add_setting(setting_listen_metrics_urls, PURPOSE_METRICS);
	n_configured = n_listeners;
}

/* Is it still unknown whether a URL with this host can be served? */
static bool
is_undecided(const char *host)
{
	for (int i = 0; i < n_configured; i++)
	{
		if (strcmp(listeners[i].url.host, host) == 0 &&
			strcmp(listeners[i].problem, PROBLEM_LOOKING_UP) == 0)
			return true;
	}
	return false;
}

void
listen_stand_in(const char *host, const char *former)
{
	static char present[URL_MAX_BYTES];

	if (strcmp(former, present) == 0 || is_undecided(host))
		return;
	strlcpy(present, former, sizeof(present));
	n_listeners = n_configured;
	for (int i = 0; i < n_configured && former[0] != '\0'; i++)
	{
		const Listener *listener = &listeners[i];
		ClientUrl	url = listener->url;
		Place		places[2];

		/* what is meant for this machine alone must stay so */
		if (listener->open || strcmp(url.host, host) != 0 ||
			(fixed_places(&url, places) > 0 &&
			 address_is_loopback(&places[0].address)))
			continue;
		url_set_host(&url, former);
		add_listener(&url, listener->purpose)->is_stand_in = true;
	}
	listen_open();
}

/*
 * Does any URL use https?
 */
bool
listen_wants_tls(void)
{
	int			i;

	for (i = 0; i < n_listeners; i++)
	{
		if (listeners[i].url.tls)
			return true;
	}
	return false;
}

/*
 * Stop accepting clients, because the server stops.
 */
void
listen_close(void)
{
	int			i;

	draining = true;
	for (i = 0; i < n_listeners; i++)
		listeners[i].open = false;
	mark_sockets_unused();
	close_unused_sockets();
}

/*
 * List the URLs on which clients can connect, for the process title and the
 * status view.
 */
void
listen_describe(char *text, size_t size)
{
	int			i;

	text[0] = '\0';
	for (i = 0; i < n_listeners; i++)
	{
		if (!listeners[i].open || listeners[i].is_stand_in)
			continue;
		if (text[0] != '\0')
			strlcat(text, ",", size);
		strlcat(text, listeners[i].url.text, size);
	}
}

/*
 * Describe the first socket that could not be opened, and why.  "" if there is
 * none.
 */
const char *
listen_problem(void)
{
	static char text[URL_MAX_BYTES + 300];
	int			i;

	for (i = 0; i < n_configured; i++)
	{
		if (!listeners[i].open && listeners[i].problem[0] != '\0')
		{
			snprintf(text, sizeof(text), "not on %s: %s",
					 listeners[i].url.text, listeners[i].problem);
			return text;
		}
	}
	return "";
}
