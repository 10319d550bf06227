/*-------------------------------------------------------------------------
 *
 * diskgate.c
 *	  Runs a command whose flushes can be delayed, and whose disk can stall.
 *
 *	  diskgate CONTROL flushes|writes COMMAND...
 *
 * The file CONTROL contains a Control.  It is mapped, so a change takes effect
 * at once, in the command and in all that it starts.  The disk is the file
 * system that a process has at /srv.
 *
 * A filter of seccomp hands each flush, and with "writes" each write too, to a
 * keeper, which lets it go on when its time has come.  Unlike slowdisk.c, this
 * reaches programs that do not use the C library.  Unlike in a frozen file
 * system, SIGKILL ends a process that waits, so a test that is interrupted
 * leaves nothing behind.  It needs root, and Linux 5.19.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/diskgate.c
 *
 *-------------------------------------------------------------------------
 */
#include <err.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* The headers of older systems lack it. */
#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
#define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5)
#endif

#define lengthof(array) (sizeof(array) / sizeof((array)[0]))

#define MAX_HELD		1024
#define LOOK_AGAIN_MS	20		/* at the Control, while a call is held */

typedef struct Control
{
	int64_t		flush_delay_ms;
	int64_t		stalled;
} Control;

typedef struct HeldCall
{
	uint64_t	id;
	int64_t		since_ms;
	bool		is_flush;
} HeldCall;

/* A message that carries one file descriptor */
typedef struct Envelope
{
	struct msghdr message;
	struct iovec vector;
	char		byte;
	char		rights[CMSG_SPACE(sizeof(int))] __attribute__((aligned));
} Envelope;

/* The first argument of each of these is the file. */
static const int flushes[] = {SYS_fsync, SYS_fdatasync};
static const int writes[] = {SYS_write, SYS_writev, SYS_pwrite64, SYS_pwritev,
SYS_pwritev2, SYS_ftruncate, SYS_fallocate, SYS_sync_file_range};

static const volatile Control *control;
static HeldCall held[MAX_HELD];
static int	nheld;

static int64_t
now_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
}

static bool
is_on_disk(const struct seccomp_notif *call)
{
	char		path[64];
	struct stat file;
	struct stat disk;

	snprintf(path, sizeof(path), "/proc/%u/fd/%d", call->pid,
			 (int) call->data.args[0]);
	if (stat(path, &file) != 0)
		return false;
	snprintf(path, sizeof(path), "/proc/%u/root/srv", call->pid);
	return stat(path, &disk) == 0 && disk.st_dev == file.st_dev;
}

static void
release(int listener, uint64_t id)
{
	struct seccomp_notif_resp answer = {
		.id = id,
		.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE
	};

	/* This fails if the process was killed meanwhile. */
	(void) ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
}

static void
receive_call(int listener)
{
	struct seccomp_notif call = {0};
	bool		is_flush;
	bool		must_wait;

	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0)
		return;
	is_flush = call.data.nr == SYS_fsync || call.data.nr == SYS_fdatasync;
	must_wait = control->stalled || (is_flush && control->flush_delay_ms > 0);
	if (must_wait && is_on_disk(&call))
		held[nheld++] = (HeldCall) {call.id, now_ms(), is_flush};
	else
		release(listener, call.id);
}

/* Returns the time until the next call can be due, for poll(). */
static int
release_due_calls(int listener)
{
	int64_t		next = LOOK_AGAIN_MS;

	for (int i = nheld - 1; i >= 0 && !control->stalled; i--)
	{
		int64_t		delay = held[i].is_flush ? control->flush_delay_ms : 0;
		int64_t		left = held[i].since_ms + delay - now_ms();

		if (left <= 0)
		{
			release(listener, held[i].id);
			held[i] = held[--nheld];
		}
		else if (left < next)
			next = left;
	}
	return nheld > 0 ? (int) next : -1;
}

/* Returns when the last process with the filter has ended. */
static void
keep_gate(int listener)
{
	for (;;)
	{
		int			timeout = release_due_calls(listener);
		struct pollfd event = {listener, nheld < MAX_HELD ? POLLIN : 0, 0};

		if (poll(&event, 1, timeout) <= 0)
			continue;
		if (!(event.revents & POLLIN))
			return;
		receive_call(listener);
	}
}

static struct cmsghdr *
prepare_envelope(Envelope *envelope)
{
	struct cmsghdr *header;

	memset(envelope, 0, sizeof(*envelope));
	envelope->vector = (struct iovec) {&envelope->byte, 1};
	envelope->message.msg_iov = &envelope->vector;
	envelope->message.msg_iovlen = 1;
	envelope->message.msg_control = envelope->rights;
	envelope->message.msg_controllen = sizeof(envelope->rights);
	header = CMSG_FIRSTHDR(&envelope->message);
	header->cmsg_level = SOL_SOCKET;
	header->cmsg_type = SCM_RIGHTS;
	header->cmsg_len = CMSG_LEN(sizeof(int));
	return header;
}

static void
run_keeper(int channel)
{
	Envelope	envelope;
	struct cmsghdr *header = prepare_envelope(&envelope);
	int			listener;

	/* Whoever reads the command's output must see its end. */
	dup2(channel, 0);
	closefrom(1);
	setsid();
	if (recvmsg(0, &envelope.message, 0) != 1)
		return;
	memcpy(&listener, CMSG_DATA(header), sizeof(listener));
	keep_gate(listener);
}

/*
 * Returns the socket on which the keeper expects the listener.  The keeper is
 * a grandchild, so that the command has no child that it does not know.
 */
static int
start_keeper(void)
{
	int			channel[2];
	pid_t		child;
	int			status;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, channel) != 0)
		err(1, "could not create a socket");
	child = fork();
	if (child == 0)
	{
		pid_t		keeper = fork();

		if (keeper == 0)
			run_keeper(channel[1]);
		_exit(keeper < 0);
	}
	if (child < 0 || waitpid(child, &status, 0) != child || status != 0)
		errx(1, "could not start the keeper");
	close(channel[1]);
	return channel[0];
}

static void
add_calls(struct sock_fprog *program, const int *calls, size_t count)
{
	for (size_t i = 0; i < count; i++)
	{
		program->filter[program->len++] = (struct sock_filter)
			BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, calls[i], 0, 1);
		program->filter[program->len++] = (struct sock_filter)
			BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF);
	}
}

/* Returns the listener.  Signals do not shorten a wait, as with a disk. */
static int
install_filter(bool with_writes)
{
	struct sock_filter code[2 * (lengthof(flushes) + lengthof(writes)) + 2] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr))
	};
	struct sock_fprog program = {1, code};
	int			listener;

	add_calls(&program, flushes, lengthof(flushes));
	if (with_writes)
		add_calls(&program, writes, lengthof(writes));
	code[program.len++] = (struct sock_filter)
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
	listener = (int) syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
							 SECCOMP_FILTER_FLAG_NEW_LISTENER |
							 SECCOMP_FILTER_FLAG_SPEC_ALLOW |
							 SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV,
							 &program);
	if (listener < 0)
		err(1, "could not install a filter of seccomp");
	return listener;
}

static void
map_control(const char *path)
{
	int			fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		err(1, "could not open \"%s\"", path);
	control = mmap(NULL, sizeof(Control), PROT_READ, MAP_SHARED, fd, 0);
	if (control == MAP_FAILED)
		err(1, "could not map \"%s\"", path);
	close(fd);
}

int
main(int argc, char **argv)
{
	Envelope	envelope;
	struct cmsghdr *header = prepare_envelope(&envelope);
	int			channel;
	int			listener;

	if (argc < 4 ||
		(strcmp(argv[2], "flushes") != 0 && strcmp(argv[2], "writes") != 0))
		errx(2, "usage: diskgate CONTROL flushes|writes COMMAND...");
	map_control(argv[1]);
	channel = start_keeper();
	listener = install_filter(strcmp(argv[2], "writes") == 0);
	memcpy(CMSG_DATA(header), &listener, sizeof(listener));

	/* A message about a failure would wait for a keeper. */
	if (sendmsg(channel, &envelope.message, 0) != 1)
		_exit(1);
	close(listener);
	execvp(argv[3], argv + 3);
	err(127, "could not execute \"%s\"", argv[3]);
}
