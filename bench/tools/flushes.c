/*-------------------------------------------------------------------------
 *
 * flushes.c
 *	  Write and flush a file as PostgreSQL does its WAL, and nothing else.
 *
 *	  flushes FILE BYTES SECONDS
 *
 * It makes the file, prints "ready", and waits for the end of its input, so
 * that several can begin at once.  Then it appends so many bytes and flushes
 * them, again and again, and prints the number of flushes a second.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  bench/tools/flushes.c
 *
 *-------------------------------------------------------------------------
 */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#define WAL_PAGE		8192L
#define WAL_FILE		(16L * 1024 * 1024)
#define MAX_BYTES		(1024L * 1024)

static char pages[MAX_BYTES + 2 * WAL_PAGE];

static double
now(void)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return (double) time.tv_sec + (double) time.tv_nsec / 1e9;
}

/* Write the whole pages that have these bytes of the file. */
static void
write_pages(int fd, long from, long bytes)
{
	long		start = from / WAL_PAGE * WAL_PAGE;
	long		end = (from + bytes + WAL_PAGE - 1) / WAL_PAGE * WAL_PAGE;

	if (pwrite(fd, pages, end - start, start) != end - start)
		err(1, "could not write file");
}

static void
flush(int fd)
{
	if (fdatasync(fd) != 0)
		err(1, "could not flush file");
}

/* All its blocks exist, as in a recycled WAL file, so a flush needs no journal. */
static int
make_file(const char *path)
{
	int			fd = open(path, O_WRONLY | O_CREAT | O_EXCL, 0600);

	if (fd < 0)
		err(1, "could not create file \"%s\"", path);
	if (unlink(path) != 0)
		err(1, "could not remove file \"%s\"", path);
	for (long at = 0; at < WAL_FILE; at += WAL_PAGE)
		write_pages(fd, at, WAL_PAGE);
	flush(fd);
	return fd;
}

static double
flushes_per_second(int fd, long bytes, double seconds)
{
	double		began = now();
	long		count = 0;
	long		at = 0;

	while (now() - began < seconds)
	{
		if (at + bytes > WAL_FILE)
			at = 0;
		write_pages(fd, at, bytes);
		flush(fd);
		at += bytes;
		count++;
	}
	return (double) count / (now() - began);
}

int
main(int argc, char **argv)
{
	long		bytes = argc == 4 ? strtol(argv[2], NULL, 10) : 0;
	double		seconds = argc == 4 ? strtod(argv[3], NULL) : 0;
	int			fd;

	if (bytes < 1 || bytes > MAX_BYTES || seconds <= 0)
		errx(2, "usage: flushes FILE BYTES SECONDS, with at most %ld bytes", MAX_BYTES);

	/* a virtual disk may skip zeros */
	if (getrandom(pages, sizeof(pages), 0) != (ssize_t) sizeof(pages))
		err(1, "could not generate random bytes");
	fd = make_file(argv[1]);
	if (puts("ready") == EOF || fflush(stdout) != 0)
		err(1, "could not write to standard output");
	while (getchar() != EOF)
		continue;
	printf("%f\n", flushes_per_second(fd, bytes, seconds));
	return 0;
}
