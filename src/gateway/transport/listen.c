/*-------------------------------------------------------------------------
 *
 * listen.c
 *	  The sockets on which the gateway accepts clients.
 *
 * There is one listener for each URL.  As in etcd, an address can have a URL of
 * http and one of https.  These two share a socket, and each client decides
 * whether it uses TLS.  URLs with different purposes never share a socket.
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
#include <netdb.h>
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "util/clock.h"
#include "gateway/transport/conn.h"
#include "gateway/transport/listen.h"
#include "gateway/transport/stats.h"
#include "settings/audit.h"
#include "settings/settings.h"
#include "address/url.h"

/* Three settings; an address, and two for "localhost" as its stand-in */
#define LISTENERS_MAX		(3 * 3 * URLS_MAX)
#define BACKLOG				1024
#define RETRY_MS			1000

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

typedef struct Listener
{
	Pollable	poll;			/* the socket; unused if it is that of "owner" */
	struct Listener *owner;		/* the listener whose socket this one uses;
								 * usually itself */
	bool		allowed;		/* do the settings allow it? */
	bool		open;			/* are clients served at this URL? */
	bool		tls;
	bool		any_port;		/* the URL has the port 0 */
	Purpose		purpose;
	bool		optional;		/* a stand-in, or the second address of
								 * "localhost" */
	char		url[URL_MAX_BYTES];
	struct sockaddr_storage address;
	socklen_t	address_len;
	char		problem[256];	/* why it is not open, as last logged */
} Listener;

static Listener listeners[LISTENERS_MAX];
static int	n_listeners;
static int	n_configured;		/* the stand-ins follow these */
static Timer retry_timer;
static Timer exhausted_timer;
static bool draining;

/* ---------- accepting ---------- */

static void
accept_again(Timer *timer)
{
	int			i;

	for (i = 0; i < n_listeners; i++)
	{
		if (listeners[i].poll.fd >= 0)
			(void) poll_want(&listeners[i].poll, EPOLLIN);
	}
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
	int			i;

	if (logged == 0 || clock_exceeds(logged, gateway_now, 60000))
	{
		errno = error;
		ereport(LOG, (errmsg("gateway could not accept a connection: %m")));
		logged = gateway_now;
	}
	for (i = 0; i < n_listeners; i++)
	{
		if (listeners[i].poll.fd >= 0)
			(void) poll_want(&listeners[i].poll, 0);
	}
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

/* Do clients of this socket use TLS? */
static TlsUse
tls_use(const Listener *owner)
{
	bool		with = false;
	bool		without = false;
	int			i;

	for (i = 0; i < n_listeners; i++)
	{
		if (listeners[i].owner != owner || !listeners[i].allowed)
			continue;
		with |= listeners[i].tls;
		without |= !listeners[i].tls;
	}
	return with && without ? TLS_BY_CLIENT : with ? TLS_ALWAYS : TLS_NEVER;
}

static void
listener_ready(Pollable *pollable, uint32 events)
{
	/* poll is the first member */
	Listener   *listener = (Listener *) pollable;
	TlsUse		tls = tls_use(listener);
	int			left = tls != TLS_NEVER ? TLS_ACCEPTS_PER_TURN :
		ACCEPTS_PER_TURN;

	while (left-- > 0)
	{
		struct sockaddr_storage address;
		socklen_t	len = sizeof(address);
		int			fd = accept4(listener->poll.fd,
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
			(void) conn_new(fd, tls, listener->purpose, &address);
		else
			refuse_connection(fd);
	}
}

/* ---------- opening ---------- */

/* The file of a Unix socket; NULL for TCP */
static const char *
socket_file(const Listener *listener)
{
	return listener->address.ss_family != AF_UNIX ? NULL :
		((const struct sockaddr_un *) &listener->address)->sun_path;
}

/*
 * Remove the Unix socket that a crash has left behind.  Any other file stays,
 * and so does a socket on which somebody listens; then bind() fails.
 */
static void
remove_stale_socket(const Listener *listener)
{
	const char *file = socket_file(listener);
	struct stat st;
	int			fd;

	if (file == NULL || lstat(file, &st) != 0 || !S_ISSOCK(st.st_mode))
		return;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	if (connect(fd, (const struct sockaddr *) &listener->address,
				listener->address_len) != 0 && errno == ECONNREFUSED)
		(void) unlink(file);
	close(fd);
}

static bool
open_socket(Listener *listener, char *problem, size_t size)
{
	int			fd;
	int			on = 1;
	const char *step = "create socket";

	remove_stale_socket(listener);
	fd = socket(listener->address.ss_family,
				SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd >= 0)
	{
		(void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
		if (listener->address.ss_family == AF_INET6)
			(void) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
		step = "bind";
		if (bind(fd, (struct sockaddr *) &listener->address,
				 listener->address_len) == 0)
		{
			step = "listen";
			if (listen(fd, BACKLOG) == 0)
			{
				listener->poll.fd = fd;
				listener->poll.ready = listener_ready;
				step = "watch socket";
				if (poll_want(&listener->poll, EPOLLIN))
					return true;
				listener->poll.fd = -1;
			}
		}
	}
	snprintf(problem, size, "could not %s: %s", step, strerror(errno));
	if (fd >= 0)
		close(fd);
	return false;
}

static void
close_listener(Listener *listener)
{
	if (listener->poll.fd < 0)
		return;
	if (socket_file(listener) != NULL)
		(void) unlink(socket_file(listener));
	poll_forget(&listener->poll);
	close(listener->poll.fd);
	listener->poll.fd = -1;
}

static void
try_again(Timer *timer)
{
	listen_open();
}

/*
 * Returns why the settings do not allow this socket to be open, or NULL.
 */
static const char *
obstacle(const Listener *listener)
{
	if (settings_gateway_obstacle()[0] != '\0')
		return "a setting is wrong";
	if (listener->tls && !tls_is_loaded())
		return "its certificate could not be loaded";
	if (!listener->tls && !setting_allow_plain_listen &&
		listener->purpose != PURPOSE_METRICS &&
		!address_is_loopback(&listener->address))
		return "it would be reachable from other machines without TLS";
	return NULL;
}

static void
say_problem(Listener *listener, const char *problem, bool plain)
{
	if (strcmp(problem, listener->problem) == 0)
		return;
	strlcpy(listener->problem, problem, sizeof(listener->problem));
	ereport(LOG,
			(errmsg("gateway does not listen on %s", listener->url),
			 errdetail("%s.", problem),
			 plain ? errhint("Use a URL of https, or set pg_quorum.allow_plain_listen.") : 0));
}

/* Is the socket of this listener needed for any URL? */
static bool
is_needed(const Listener *owner)
{
	int			i;

	for (i = 0; i < n_listeners; i++)
	{
		if (listeners[i].owner == owner && listeners[i].allowed)
			return true;
	}
	return false;
}

/* If the kernel has chosen the port, the log is the place to learn it */
static void
say_open(const Listener *listener)
{
	struct sockaddr_storage address;
	socklen_t	len = sizeof(address);
	char		port[NI_MAXSERV];
	bool		chosen = listener->any_port &&
		getsockname(listener->owner->poll.fd, (struct sockaddr *) &address,
					&len) == 0 &&
		getnameinfo((struct sockaddr *) &address, len, NULL, 0, port,
					sizeof(port), NI_NUMERICSERV) == 0;

	ereport(LOG,
			(errmsg("gateway listens on %s", listener->url),
			 chosen ? errdetail("The port is %s.", port) : 0));
}

void
listen_open(void)
{
	bool		again = false;
	int			i;

	for (i = 0; i < n_listeners && !draining; i++)
	{
		const char *hindrance = obstacle(&listeners[i]);

		listeners[i].allowed = hindrance == NULL;
		if (hindrance != NULL)
			say_problem(&listeners[i], hindrance, !listeners[i].tls &&
						settings_gateway_obstacle()[0] == '\0');
	}
	for (i = 0; i < n_listeners && !draining; i++)
	{
		Listener   *listener = &listeners[i];
		Listener   *owner = listener->owner;
		bool		was_open = listener->open;
		char		problem[256];

		if (!is_needed(owner))
			close_listener(owner);
		else if (owner->poll.fd < 0 &&
				 !open_socket(owner, problem, sizeof(problem)) &&
				 listener->allowed && !listener->optional)
		{
			say_problem(listener, problem, false);
			again = true;
		}
		listener->open = listener->allowed && owner->poll.fd >= 0;
		if (listener->open && !was_open)
		{
			listener->problem[0] = '\0';
			say_open(listener);
		}
	}
	if (again)
		timer_set(&retry_timer, clock_plus_ms(gateway_now, RETRY_MS),
				  try_again);
}

/* The listener that has the socket for this address; NULL if there is none */
static Listener *
find_owner(const Listener *listener)
{
	int			i;

	for (i = 0; i < n_listeners; i++)
	{
		if (listeners[i].owner == &listeners[i] &&
			listeners[i].tls != listener->tls &&
			listeners[i].purpose == listener->purpose &&
			listeners[i].address_len == listener->address_len &&
			memcmp(&listeners[i].address, &listener->address,
				   listener->address_len) == 0)
			return &listeners[i];
	}
	return NULL;
}

static void
add_listeners(const ClientUrl *url, Purpose purpose)
{
	struct sockaddr_storage addresses[2];
	socklen_t	lengths[2];
	int			n = url_addresses(url, addresses, lengths, lengthof(addresses));
	int			i;

	for (i = 0; i < n; i++)
	{
		Listener   *listener = &listeners[n_listeners];

		memset(listener, 0, sizeof(*listener));
		listener->poll.fd = -1;
		listener->tls = url->tls;
		listener->any_port = !url->is_unix && url->port == 0;
		listener->purpose = purpose;
		listener->optional = i > 0;
		strlcpy(listener->url, url->text, sizeof(listener->url));
		listener->address = addresses[i];
		listener->address_len = lengths[i];
		listener->owner = find_owner(listener);
		if (listener->owner == NULL)
			listener->owner = listener;
		n_listeners++;
	}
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
		add_listeners(&urls[i], purpose);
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

void
listen_stand_in(const char *host, const char *former)
{
	static char present[URL_MAX_BYTES];

	if (strcmp(former, present) == 0)
		return;
	strlcpy(present, former, sizeof(present));
	while (n_listeners > n_configured)
		close_listener(&listeners[--n_listeners]);
	for (int i = 0; i < n_configured && former[0] != '\0'; i++)
	{
		const Listener *listener = &listeners[i];
		ClientUrl	urls[URLS_MAX];
		const char *problem;

		/* what is meant for this machine alone must stay so */
		if (listener->open || address_is_loopback(&listener->address) ||
			urls_parse(listener->url, urls, &problem) != 1 ||
			strcmp(urls[0].host, host) != 0)
			continue;
		url_set_host(&urls[0], former);
		add_listeners(&urls[0], listener->purpose);
	}
	for (int i = n_configured; i < n_listeners; i++)
		listeners[i].optional = true;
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
		if (listeners[i].tls)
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
	{
		close_listener(&listeners[i]);
		listeners[i].open = false;
	}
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
		if (!listeners[i].open || listeners[i].optional)
			continue;
		if (text[0] != '\0')
			strlcat(text, ",", size);
		strlcat(text, listeners[i].url, size);
	}
}

/*
 * Describe the first socket that could not be opened, and why.  "" if there is
 * none.
 */
const char *
listen_problem(void)
{
	static char text[512];
	int			i;

	for (i = 0; i < n_listeners; i++)
	{
		if (!listeners[i].open && listeners[i].problem[0] != '\0')
		{
			snprintf(text, sizeof(text), "not on %s: %s", listeners[i].url,
					 listeners[i].problem);
			return text;
		}
	}
	return "";
}
