/*-------------------------------------------------------------------------
 *
 * proxy.c
 *	  TCP connections that a test can interrupt.
 *
 *	proxy NAME:LISTEN_PORT:TARGET_PORT...
 *
 * Forwards connections on 127.0.0.1.  If several links have the same
 * LISTEN_PORT, a connection that a worker of the server with the cluster_name
 * *_nA has made belongs to the link whose name begins with "A>", and any other
 * to the first of them.  The bytes may be encrypted, so /proc tells who it is.
 *
 * Each line "NAME MODE" on standard input changes the mode of a link:
 *
 *	pass	forward; data that was frozen is forwarded too
 *	cut		reset all existing connections, and every new one
 *	slow	forward only a few megabytes per second
 *	late	delay what the client sends by 2.5 to 5 seconds
 *	freeze	neither send nor receive: data stays in buffers, and a new
 *			connection gets no answer, as when a network loses packets
 *	strand	freeze the existing connections, and tell their clients that they
 *			have ended; forward new ones, whose data so overtakes the old
 *
 * Answers each line with "ok" on standard output.  Exits at the end of its
 * input, so it cannot outlive the test.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/proxy.c
 *
 *-------------------------------------------------------------------------
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define MAX_LINKS		64
#define MAX_CONNS		512
#define BUFFER_SIZE		65536

/*
 * Speed of slow links: this many bytes, then a pause (of all links, but short)
 */
#define SLOW_BYTES		8192
#define SLOW_PAUSE_NS	2000000

/* A late link holds its buffer for this time, and reads nothing meanwhile */
#define LATE_MS			2500
#define LATE_POLL_MS	20

typedef enum Mode
{
	MODE_PASS,
	MODE_CUT,
	MODE_FREEZE,
	MODE_SLOW,
	MODE_LATE,
	MODE_STRAND
} Mode;

typedef struct Link
{
	char		name[32];
	int			port;
	int			target_port;
	int			listener;		/* -1: the first link with this port has it */
	Mode		mode;
} Link;

/* One direction of a connection: data read but not yet written */
typedef struct Flow
{
	char		data[BUFFER_SIZE];
	int			start;
	int			end;
	long long	due;			/* ms; the data is not written before */
	bool		eof;			/* the source has ended */
	bool		closed;			/* the other side was shut down */
} Flow;

typedef struct Conn
{
	Link	   *link;
	bool		stranded;		/* it existed when MODE_STRAND was set */
	int			fd[2];			/* the client's and the server's side */
	Flow		flow[2];		/* flow[i] comes from fd[i] */
} Conn;

static Link links[MAX_LINKS];
static int	nlinks;
static Conn *conns[MAX_CONNS];
static int	nconns;

static void
fail(const char *what)
{
	fprintf(stderr, "proxy: %s: %s\n", what, strerror(errno));
	exit(1);
}

static long long
now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static void
set_nonblocking(int fd)
{
	int			one = 1;

	fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
}

static struct sockaddr_in
loopback(int port)
{
	struct sockaddr_in addr;

	memset(&addr, 0, sizeof(addr));
	addr.sin_family = AF_INET;
	addr.sin_port = htons((uint16_t) port);
	addr.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	return addr;
}

static void
add_link(const char *spec)
{
	Link	   *link = &links[nlinks];
	int			one = 1;
	int			i;
	struct sockaddr_in addr;

	if (nlinks == MAX_LINKS ||
		sscanf(spec, "%31[^:]:%d:%d", link->name, &link->port,
			   &link->target_port) != 3)
	{
		fprintf(stderr, "proxy: a link is NAME:LISTEN_PORT:TARGET_PORT\n");
		exit(1);
	}
	nlinks++;
	link->listener = -1;
	for (i = 0; i < nlinks - 1; i++)
		if (links[i].port == link->port)
			return;
	link->listener = socket(AF_INET, SOCK_STREAM, 0);
	setsockopt(link->listener, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	addr = loopback(link->port);
	if (bind(link->listener, (struct sockaddr *) &addr, sizeof(addr)) < 0)
		fail("could not bind");
	if (listen(link->listener, 64) < 0)
		fail("could not listen");
	set_nonblocking(link->listener);
}

/* Close with a reset, so that both sides notice immediately */
static void
drop_conn(int i)
{
	struct linger linger = {1, 0};
	int			side;

	for (side = 0; side < 2; side++)
	{
		setsockopt(conns[i]->fd[side], SOL_SOCKET, SO_LINGER, &linger,
				   sizeof(linger));
		close(conns[i]->fd[side]);
	}
	free(conns[i]);
	conns[i] = conns[--nconns];
}

/* The inode of the socket that is connected from one port to another, or 0 */
static unsigned long
socket_inode(int from_port, int to_port)
{
	FILE	   *table = fopen("/proc/net/tcp", "r");
	char		ends[32];
	char		line[256];
	unsigned long inode = 0;

	if (table == NULL)
		fail("could not open /proc/net/tcp");
	snprintf(ends, sizeof(ends), ":%04X %08X:%04X", from_port,
			 htonl(INADDR_LOOPBACK), to_port);
	while (inode == 0 && fgets(line, sizeof(line), table) != NULL)
	{
		const char *rest = strstr(line, ends);

		/* state, queues, timer, retransmissions, user, probes, inode */
		if (rest != NULL)
			sscanf(rest + strlen(ends), "%*s %*s %*s %*s %*s %*s %lu", &inode);
	}
	fclose(table);
	return inode;
}

/* The number of the member whose worker this process is, or 0 */
static int
member_of(const char *process)
{
	char		path[64];
	char		title[256] = "";
	char	   *end;
	FILE	   *file;

	snprintf(path, sizeof(path), "%s/cmdline", process);
	if ((file = fopen(path, "r")) == NULL)
		return 0;
	end = fgets(title, sizeof(title), file) ?
		strstr(title, ": pg_quorum ") : NULL;
	fclose(file);
	if (end == NULL)
		return 0;
	*end = '\0';
	end = strrchr(title, '_');
	return end != NULL && end[1] == 'n' ? (int) strtol(end + 2, NULL, 10) : 0;
}

static bool
has_socket(const char *process, unsigned long inode)
{
	char		pattern[64];
	glob_t		files;
	struct stat file;
	bool		found = false;

	snprintf(pattern, sizeof(pattern), "%s/fd/*", process);
	glob(pattern, GLOB_NOSORT, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc && !found; i++)
		found = stat(files.gl_pathv[i], &file) == 0 &&
			S_ISSOCK(file.st_mode) && file.st_ino == inode;
	globfree(&files);
	return found;
}

/* The link of a connection that the listener of "first" has accepted */
static Link *
find_link(Link *first, int client_port)
{
	unsigned long inode = socket_inode(client_port, first->port);
	char		prefix[16] = "";
	glob_t		processes;

	glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes);
	for (size_t i = 0; i < processes.gl_pathc && prefix[0] == '\0'; i++)
	{
		int			member = member_of(processes.gl_pathv[i]);

		if (member != 0 && has_socket(processes.gl_pathv[i], inode))
			snprintf(prefix, sizeof(prefix), "%d>", member);
	}
	globfree(&processes);
	for (int i = 0; i < nlinks; i++)
		if (links[i].port == first->port &&
			strncmp(links[i].name, prefix, strlen(prefix)) == 0)
			return &links[i];
	return first;
}

static void
accept_conn(Link *link)
{
	struct sockaddr_in addr = {0};
	socklen_t	length = sizeof(addr);
	int			client;
	struct linger linger = {1, 0};
	Conn	   *conn;

	client = accept(link->listener, (struct sockaddr *) &addr, &length);
	if (client < 0)
		return;
	link = find_link(link, ntohs(addr.sin_port));
	if (link->mode == MODE_CUT || nconns == MAX_CONNS)
	{
		setsockopt(client, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
		close(client);
		return;
	}
	set_nonblocking(client);
	conn = calloc(1, sizeof(Conn));
	conn->link = link;
	conn->fd[0] = client;
	conn->fd[1] = -1;
	conns[nconns++] = conn;
}

/*
 * Give the accepted connections their other side.  A server must not see one
 * that is frozen, since its shutdown would wait a minute for the login.
 */
static void
connect_servers(void)
{
	for (int i = nconns - 1; i >= 0; i--)
	{
		Conn	   *conn = conns[i];
		struct sockaddr_in addr = loopback(conn->link->target_port);

		if (conn->fd[1] >= 0 || conn->stranded ||
			conn->link->mode == MODE_FREEZE)
			continue;

		/* on the loopback interface, connect() succeeds or fails immediately */
		conn->fd[1] = socket(AF_INET, SOCK_STREAM, 0);
		if (connect(conn->fd[1], (struct sockaddr *) &addr, sizeof(addr)) < 0)
			drop_conn(i);
		else
			set_nonblocking(conn->fd[1]);
	}
}

/* Move the data of one direction; false if the connection is broken */
static bool
pump(Conn *conn, int side, bool readable, bool writable)
{
	Flow	   *flow = &conn->flow[side];
	ssize_t		n;

	if (readable && !flow->eof && flow->start == flow->end)
	{
		if (conn->link->mode == MODE_SLOW)
		{
			const struct timespec pause = {0, SLOW_PAUSE_NS};

			nanosleep(&pause, NULL);
			n = read(conn->fd[side], flow->data, SLOW_BYTES);
		}
		else
			n = read(conn->fd[side], flow->data, BUFFER_SIZE);
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			return false;
		flow->start = 0;
		flow->end = n > 0 ? (int) n : 0;
		flow->eof = n == 0;
		writable = side == 1 || conn->link->mode != MODE_LATE;
		flow->due = writable ? 0 : now_ms() + LATE_MS;
	}
	if (writable && flow->start < flow->end)
	{
		n = send(conn->fd[!side], flow->data + flow->start,
				 flow->end - flow->start, MSG_NOSIGNAL);
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			return false;
		if (n > 0)
			flow->start += (int) n;
	}
	if (flow->eof && flow->start == flow->end && !flow->closed)
	{
		shutdown(conn->fd[!side], SHUT_WR);
		flow->closed = true;
	}
	return !(conn->flow[0].closed && conn->flow[1].closed);
}

static void
obey(char *line)
{
	static const char *const modes[] = {"pass", "cut", "freeze", "slow",
	"late", "strand"};
	char		name[32];
	char		mode[16];
	int			i;
	int			m;

	if (sscanf(line, "%31s %15s", name, mode) != 2)
		return;
	for (m = 0; m <= MODE_STRAND && strcmp(modes[m], mode) != 0; m++)
		;
	for (i = 0; i < nlinks && m <= MODE_STRAND; i++)
		if (strcmp(links[i].name, name) == 0)
			links[i].mode = (Mode) m;
	for (i = nconns - 1; i >= 0; i--)
	{
		if (strcmp(conns[i]->link->name, name) != 0)
			continue;
		conns[i]->stranded = m == MODE_STRAND;
		if (m == MODE_STRAND)
			shutdown(conns[i]->fd[0], SHUT_WR);
		else if (m == MODE_CUT)
			drop_conn(i);
	}
	printf("ok\n");
	fflush(stdout);
}

/* Read commands; returns false at the end of the input */
static bool
read_commands(void)
{
	static char buffer[1024];
	static size_t used;
	char	   *newline;
	ssize_t		n = read(STDIN_FILENO, buffer + used,
						 sizeof(buffer) - 1 - used);

	if (n <= 0)
		return n < 0 && errno == EINTR;
	used += (size_t) n;
	buffer[used] = '\0';
	while ((newline = strchr(buffer, '\n')) != NULL)
	{
		*newline = '\0';
		obey(buffer);
		used -= (size_t) (newline + 1 - buffer);
		memmove(buffer, newline + 1, used + 1);
	}
	return true;
}

int
main(int argc, char **argv)
{
	static struct pollfd fds[1 + MAX_LINKS + 2 * MAX_CONNS];
	int			i;

	signal(SIGPIPE, SIG_IGN);
	for (i = 1; i < argc; i++)
		add_link(argv[i]);
	printf("ok\n");
	fflush(stdout);
	for (;;)
	{
		int			nfds = 0;
		int			timeout = -1;
		int			polled;

		connect_servers();
		fds[nfds].fd = STDIN_FILENO;
		fds[nfds++].events = POLLIN;
		for (i = 0; i < nlinks; i++)
		{
			/* poll() ignores negative descriptors */
			fds[nfds].fd = links[i].mode == MODE_FREEZE ? -1 :
				links[i].listener;
			fds[nfds++].events = POLLIN;
		}
		for (i = 0; i < nconns; i++)
		{
			int			side;

			for (side = 0; side < 2; side++)
			{
				const Flow *from = &conns[i]->flow[side];
				const Flow *to = &conns[i]->flow[!side];
				short		events = 0;

				if (!from->eof && from->start == from->end)
					events |= POLLIN;
				if (to->start < to->end && to->due > now_ms())
					timeout = LATE_POLL_MS;
				else if (to->start < to->end)
					events |= POLLOUT;
				fds[nfds].fd = events == 0 || conns[i]->stranded ||
					conns[i]->link->mode == MODE_FREEZE ?
					-1 : conns[i]->fd[side];
				fds[nfds++].events = events;
			}
		}
		if (poll(fds, (nfds_t) nfds, timeout) < 0)
		{
			if (errno == EINTR)
				continue;
			fail("poll");
		}
		polled = nconns;
		for (i = polled - 1; i >= 0; i--)
		{
			const struct pollfd *fd = &fds[1 + nlinks + 2 * i];
			short		ready[2];
			int			side;
			bool		alive = true;

			for (side = 0; side < 2; side++)
				ready[side] = fd[side].fd < 0 ? 0 : fd[side].revents;
			for (side = 0; side < 2 && alive; side++)
				if (ready[side] || ready[!side])
					alive = pump(conns[i], side,
								 (ready[side] &
								  (POLLIN | POLLHUP | POLLERR)) != 0,
								 (ready[!side] & POLLOUT) != 0);
			if (!alive)
				drop_conn(i);
		}
		for (i = 0; i < nlinks; i++)
			if (fds[1 + i].fd >= 0 && fds[1 + i].revents)
				accept_conn(&links[i]);
		if (fds[0].revents && !read_commands())
			return 0;
	}
}
