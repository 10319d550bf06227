/*-------------------------------------------------------------------------
 *
 * console.c
 *	  Serves the files of the console.
 *
 * They are compiled into the library, so they always fit the API that it has.
 * They contain nothing about the cluster, and need no authentication.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/console.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/string.h"

#include "gateway/call/origin.h"
#include "gateway/console.h"
#include "gateway/transport/stream.h"
#include "settings/settings.h"

#define TYPE_TEXT	"text/plain; charset=utf-8"

/*
 * The page runs only its own scripts, talks only to this gateway, cannot turn
 * a string into markup, and cannot be shown within another page.
 */
static const char policy[] =
"default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
"connect-src 'self'; base-uri 'none'; form-action 'none'; "
"frame-ancestors 'none'; require-trusted-types-for 'script'; "
"trusted-types 'none'";

static const char *const file_headers[] = {
	"content-security-policy", policy,
	"x-content-type-options", "nosniff",
	"x-frame-options", "DENY",
	"cross-origin-opener-policy", "same-origin",
	"cross-origin-resource-policy", "same-origin",
	"referrer-policy", "same-origin",
	"cache-control", "no-cache",
	NULL
};

StaticAssertDecl(lengthof(file_headers) / 2 <= OWN_HEADERS_MAX_NUMBER,
				 "the console has too many headers");

static const char *const redirect_headers[] = {"location", CONSOLE_PATH, NULL};

static const char *
type_of(const char *name)
{
	if (pg_str_endswith(name, ".js"))
		return "text/javascript; charset=utf-8";
	if (pg_str_endswith(name, ".css"))
		return "text/css; charset=utf-8";
	if (pg_str_endswith(name, ".svg"))
		return "image/svg+xml";
	return "text/html; charset=utf-8";
}

static bool
lacks_slash(const char *path)
{
	return strcmp(path, "/console") == 0;
}

bool
console_has_page(const char *path)
{
	return setting_console != CONSOLE_OFF &&
		(lacks_slash(path) ||
		 strncmp(path, CONSOLE_PATH, strlen(CONSOLE_PATH)) == 0);
}

static void
get_file(PageRequest *request, const char *name)
{
	static const char missing[] = "404 page not found\n";

	for (const ConsoleFile *file = console_files; file->name != NULL; file++)
	{
		if (strcmp(file->name, name) == 0)
		{
			page_reply_compressed(request, type_of(name),
								  (const char *) file->bytes, file->len);
			return;
		}
	}
	page_reply(request, 404, TYPE_TEXT, missing, strlen(missing));
}

/* Answers a request for a path that console_has_page() has accepted */
void
console_get(PageRequest *request)
{
	static const char no_api[] =
		"Not Found: the console needs pg_quorum.enable_grpc_gateway\n";
	const char *name;

	if (!setting_enable_grpc_gateway)
	{
		page_reply(request, 404, TYPE_TEXT, no_api, strlen(no_api));
		return;
	}
	if (lacks_slash(request->path))
	{
		request->headers = redirect_headers;
		page_reply(request, 302, TYPE_TEXT, "", 0);
		return;
	}
	request->headers = file_headers;
	name = request->path + strlen(CONSOLE_PATH);
	if (strcmp(name, "mode") == 0)
	{
		const char *mode = setting_console == CONSOLE_EDIT ? "edit" : "read";

		page_reply(request, 200, TYPE_TEXT, mode, strlen(mode));
	}
	else
		get_file(request, *name == '\0' ? "index.html" : name);
}
