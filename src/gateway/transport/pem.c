/*-------------------------------------------------------------------------
 *
 * pem.c
 *	  Why a file with certificates or a key cannot be read.
 *
 * OpenSSL says "no start line" or "unsupported", whatever the cause is.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/pem.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "gateway/transport/pem.h"

/* A file in DER is a SEQUENCE, whose length takes more than a byte */
#define DER_SEQUENCE	0x30
#define DER_LONG_FORM	0x80

static const char *
problem_of(const char *text, size_t len)
{
	const unsigned char *bytes = (const unsigned char *) text;

	if (len == 0)
		return "it is empty";
	if (strstr(text, "BEGIN ENCRYPTED PRIVATE KEY") != NULL ||
		strstr(text, "Proc-Type: 4,ENCRYPTED") != NULL)
		return "it is encrypted with a passphrase; remove that with \"openssl pkey\"";
	if (strstr(text, "-----BEGIN ") != NULL)
		return NULL;
	if (bytes[0] == DER_SEQUENCE &&
		((bytes[1] & DER_LONG_FORM) != 0 || (size_t) bytes[1] + 2 == len))
		return "it is binary (DER or PKCS #12); convert it to PEM";
	if (strncmp(text, "\xff\xfe", 2) == 0 || strncmp(text, "\xfe\xff", 2) == 0)
		return "it is in UTF-16; save it as ASCII";
	return "it is not in PEM format";
}

const char *
pem_problem(const char *file)
{
	char		text[32 * 1024];
	int			fd = open(file, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	ssize_t		len;
	const char *problem;

	if (fd < 0)
		return NULL;
	len = read(fd, text, sizeof(text) - 1);
	close(fd);
	if (len < 0)
		return NULL;
	text[len] = '\0';
	problem = problem_of(text, len);
	explicit_bzero(text, len);
	return problem;
}
