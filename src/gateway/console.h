/*-------------------------------------------------------------------------
 *
 * console.h
 *	  Serves the files of the console.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/console.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CONSOLE_H
#define PGQ_GATEWAY_CONSOLE_H

#include "gateway/call/page.h"

typedef struct ConsoleFile
{
	const char *name;			/* below console/; NULL ends the list */
	const unsigned char *bytes;
	size_t		len;
} ConsoleFile;

/* Written by scripts/lib/embed-console */
extern const ConsoleFile console_files[];

/* Is the console on, and does this path belong to it? */
extern bool console_has_page(const char *path);
extern void console_get(PageRequest *request);

#endif							/* PGQ_GATEWAY_CONSOLE_H */
