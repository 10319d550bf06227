/*-------------------------------------------------------------------------
 *
 * volatile_disk.c
 *	  A disk that can lose its power, as a file for a loop device.
 *
 *	 volatile_disk MEDIUM FILE
 *
 * It mounts itself on FILE with FUSE, prints "ready", and shows MEDIUM there
 * through a write cache.  It takes these lines as input:
 *
 *	 limit N	N more flushes end.  The power fails in the next one: the disk
 *				prints "failed", and answers nothing until "off".
 *	 lie		From now on a flush does nothing.
 *	 off SEED PERCENT SECTOR_BYTES
 *				The medium gets a part of the cache (write_cache.h).  Later
 *				writes go nowhere, so that the file system can be unmounted.
 *
 * It confirms each line with "done" and the line.  If it is killed, the kernel
 * fails all requests, so nothing stays stuck.  For that it must never open FILE
 * or the loop device itself.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/volatile_disk.c
 *
 *-------------------------------------------------------------------------
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "write_cache.h"

#define PAGE_BYTES		4096
#define MAX_PAGES		256
#define MAX_BYTES		(MAX_PAGES * PAGE_BYTES)
#define NO_LIMIT		(-1)

typedef enum Power
{
	POWER_ON,
	POWER_FAILED,				/* within a flush, which has no answer yet */
	POWER_OFF
} Power;

static int	kernel;
static off_t disk_bytes;
static Power power = POWER_ON;
static long flushes_left = NO_LIMIT;
static bool lies = false;

/* The latest request of the kernel */
static struct
{
	struct fuse_in_header header;
	union
	{
		struct fuse_read_in read;
		struct fuse_write_in write;
	};
	char		bytes[MAX_BYTES + PAGE_BYTES];
}			request;

/* ---------- requests of the kernel ---------- */

static void
reply(int error, void *body, size_t len)
{
	struct fuse_out_header header = {
		.len = sizeof(header) + len,
		.error = -error,
		.unique = request.header.unique
	};
	struct iovec parts[] = {{&header, sizeof(header)}, {body, len}};

	/* ENOENT: the caller has been killed */
	if (writev(kernel, parts, 2) < 0 && errno != ENOENT)
		err(1, "could not answer the kernel");
}

static void
serve_init(void)
{
	struct fuse_init_out out = {
		.major = FUSE_KERNEL_VERSION,
		.minor = FUSE_KERNEL_MINOR_VERSION,
		.flags = FUSE_BIG_WRITES | FUSE_MAX_PAGES,
		.max_write = MAX_BYTES,
		.max_pages = MAX_PAGES
	};

	reply(0, &out, sizeof(out));
}

static void
serve_getattr(void)
{
	struct fuse_attr_out out = {.attr_valid = 3600};

	out.attr.ino = FUSE_ROOT_ID;
	out.attr.mode = S_IFREG | S_IRUSR | S_IWUSR;
	out.attr.nlink = 1;
	out.attr.size = disk_bytes;
	reply(0, &out, sizeof(out));
}

/* The kernel's own cache would hold each page a second time */
static void
serve_open(void)
{
	struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO};

	reply(0, &out, sizeof(out));
}

static void
serve_read(void)
{
	size_t		count = cache_read(request.bytes, request.read.size,
								   (off_t) request.read.offset);

	reply(0, request.bytes, count);
}

static void
serve_write(void)
{
	struct fuse_write_out out = {.size = request.write.size};

	if (power == POWER_ON)
		cache_write(request.bytes, out.size, (off_t) request.write.offset);
	reply(0, &out, sizeof(out));
}

static void
serve_fsync(void)
{
	if (power == POWER_ON && flushes_left == 0)
	{
		power = POWER_FAILED;
		puts("failed");
		return;
	}
	if (flushes_left > 0)
		flushes_left--;
	if (!lies)
		cache_flush();
	reply(0, NULL, 0);
}

static void
serve(void)
{
	if (read(kernel, &request, sizeof(request)) < 0)
	{
		/* a request can be withdrawn after poll() has shown it */
		if (errno == EAGAIN || errno == ENOENT)
			return;
		err(1, "could not read a request of the kernel");
	}
	switch (request.header.opcode)
	{
		case FUSE_INIT:
			serve_init();
			break;
		case FUSE_GETATTR:
			serve_getattr();
			break;
		case FUSE_OPEN:
			serve_open();
			break;
		case FUSE_READ:
			serve_read();
			break;
		case FUSE_WRITE:
			serve_write();
			break;
		case FUSE_FSYNC:
			serve_fsync();
			break;
		case FUSE_INTERRUPT:
		case FUSE_FORGET:
			/* these take no answer */
			break;
		default:
			reply(ENOSYS, NULL, 0);
	}
}

/* ---------- lines of the test ---------- */

static void
switch_off(unsigned int seed, unsigned int percent, size_t sector_bytes)
{
	Tally		tally = cache_tear(seed, percent, sector_bytes);

	printf("kept %zu and lost %zu sectors\n", tally.kept, tally.lost);
	if (power == POWER_FAILED)
		reply(0, NULL, 0);
	power = POWER_OFF;
}

static long
next_number(void)
{
	const char *word = strtok(NULL, " \n");
	char	   *end = NULL;
	long		number = word == NULL ? -1 : strtol(word, &end, 10);

	if (number < 0 || *end != '\0')
		errx(1, "a line lacks a number");
	return number;
}

static void
obey(void)
{
	char		line[100];
	char		words[sizeof(line)];
	const char *verb;

	if (fgets(line, sizeof(line), stdin) == NULL)
		exit(0);
	memcpy(words, line, sizeof(words));
	verb = strtok(words, " ");
	if (strcmp(verb, "limit") == 0)
		flushes_left = next_number();
	else if (strcmp(verb, "lie\n") == 0)
		lies = true;
	else if (strcmp(verb, "off") == 0)
	{
		long		seed = next_number();
		long		percent = next_number();
		long		sector_bytes = next_number();

		if (sector_bytes == 0)
			errx(1, "a sector cannot be empty");
		switch_off(seed, percent, sector_bytes);
	}
	else
		errx(1, "unknown line: %s", line);
	printf("done %s", line);
}

static void
mount_on(const char *path)
{
	char		options[100];

	kernel = open("/dev/fuse", O_RDWR | O_NONBLOCK);
	if (kernel < 0)
		err(1, "could not open /dev/fuse");
	snprintf(options, sizeof(options),
			 "fd=%d,rootmode=%o,user_id=0,group_id=0,allow_other,max_read=%d",
			 kernel, S_IFREG, MAX_BYTES);
	if (mount("volatile_disk", path, "fuse", 0, options) != 0)
		err(1, "could not mount on \"%s\"", path);
}

int
main(int argc, char **argv)
{
	if (argc != 3)
		errx(2, "usage: volatile_disk MEDIUM FILE");

	/* a line in a buffer would be hidden from poll() */
	setvbuf(stdin, NULL, _IONBF, 0);
	setvbuf(stdout, NULL, _IOLBF, 0);

	/* if memory is short, this process must not wait for its own disk */
	(void) prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
	disk_bytes = cache_open(argv[1]);
	mount_on(argv[2]);
	puts("ready");
	for (;;)
	{
		struct pollfd sources[] = {
			{.fd = STDIN_FILENO, .events = POLLIN},
			{.fd = power == POWER_FAILED ? -1 : kernel, .events = POLLIN}
		};

		if (poll(sources, 2, -1) < 0)
			err(1, "could not wait");
		if (sources[0].revents != 0)
			obey();
		else
			serve();
	}
}
