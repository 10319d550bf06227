/*-------------------------------------------------------------------------
 *
 * names.c
 *	  A library for LD_PRELOAD that answers for the name server.
 *
 * The environment variable PGQ_NAMES names a file.  Its contents are the
 * answer for every host name that ends in ".test": an address; "fail", if the
 * name server reports a failure; or "hang", if it does not answer until the
 * file has other contents.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/names.c
 *
 *-------------------------------------------------------------------------
 */
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef int (*Getaddrinfo) (const char *host, const char *service,
							const struct addrinfo *hints,
							struct addrinfo **list);

/* Read the file, without its line end */
static void
read_answer(char *answer, int size)
{
	const char *path = getenv("PGQ_NAMES");
	FILE	   *file = path == NULL ? NULL : fopen(path, "r");

	if (file == NULL || fgets(answer, size, file) == NULL)
		strcpy(answer, "fail");
	if (file != NULL)
		fclose(file);
	answer[strcspn(answer, "\n")] = '\0';
}

int
getaddrinfo(const char *host, const char *service,
			const struct addrinfo *hints, struct addrinfo **list)
{
	size_t		len = host == NULL ? 0 : strlen(host);
	char		answer[64];
	Getaddrinfo real;

	*(void **) &real = dlsym(RTLD_NEXT, "getaddrinfo");
	if (len < 5 || strcmp(host + len - 5, ".test") != 0)
		return real(host, service, hints, list);
	for (;;)
	{
		read_answer(answer, sizeof(answer));
		if (strcmp(answer, "hang") != 0)
			break;
		usleep(20000);
	}
	if (strcmp(answer, "fail") == 0)
		return EAI_AGAIN;
	return real(answer, service, hints, list);
}
