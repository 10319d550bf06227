/*-------------------------------------------------------------------------
 *
 * old_parser.c
 *	  llhttp's functions, on top of http-parser.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/old_parser.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/http/old_parser.h"

/*
 * http-parser does not report the end of the URL or of a header's value.  That
 * shows when the next header begins, or the head ends.
 */
static int
complete_text(llhttp_t *parser)
{
	llhttp_cb	callback = parser->on_text_complete;

	parser->on_text_complete = NULL;
	return callback == NULL ? 0 : callback(parser);
}

static int
on_message_begin(http_parser *inner)
{
	llhttp_t   *parser = inner->data;

	return parser->settings->on_message_begin(parser);
}

static int
on_url(http_parser *inner, const char *at, size_t len)
{
	llhttp_t   *parser = inner->data;

	parser->on_text_complete = parser->settings->on_url_complete;
	return parser->settings->on_url(parser, at, len);
}

static int
on_header_field(http_parser *inner, const char *at, size_t len)
{
	llhttp_t   *parser = inner->data;

	if (complete_text(parser) != 0)
		return -1;

	/* http-parser would take "Content-Length : 1", which a proxy may ignore */
	if (memchr(at, ' ', len) != NULL)
		return -1;
	return parser->settings->on_header_field(parser, at, len);
}

static int
on_header_value(http_parser *inner, const char *at, size_t len)
{
	llhttp_t   *parser = inner->data;

	parser->on_text_complete = parser->settings->on_header_value_complete;
	return parser->settings->on_header_value(parser, at, len);
}

static int
on_headers_complete(http_parser *inner)
{
	llhttp_t   *parser = inner->data;
	bool		has_length = (inner->flags & F_CONTENTLENGTH) != 0;
	int			result;

	if (complete_text(parser) != 0)
		return -1;
	parser->content_length = has_length ? inner->content_length : 0;
	parser->flags = inner->flags;
	parser->http_major = inner->http_major;
	parser->http_minor = inner->http_minor;
	parser->method = inner->method;
	parser->upgrade = inner->upgrade;
	parser->in_chunks = (inner->flags & F_CHUNKED) != 0;
	result = parser->settings->on_headers_complete(parser);
	inner->upgrade = parser->upgrade;
	return result;
}

static int
on_chunk_header(http_parser *inner)
{
	llhttp_t   *parser = inner->data;

	parser->chunk_left = inner->content_length;
	return 0;
}

static int
on_body(http_parser *inner, const char *at, size_t len)
{
	llhttp_t   *parser = inner->data;

	if (parser->in_chunks)
	{
		parser->chunk_left -= len;
		if (parser->chunk_left == 0)
			parser->due = '\r';
	}
	return parser->settings->on_body(parser, at, len);
}

static int
on_message_complete(http_parser *inner)
{
	llhttp_t   *parser = inner->data;
	int			result = parser->settings->on_message_complete(parser);

	if (result != 0 && result != HPE_PAUSED)
		return result;
	if (result == HPE_PAUSED || inner->upgrade)
		http_parser_pause(inner, 1);
	return 0;
}

static const http_parser_settings inner_settings = {
	.on_message_begin = on_message_begin,
	.on_url = on_url,
	.on_header_field = on_header_field,
	.on_header_value = on_header_value,
	.on_headers_complete = on_headers_complete,
	.on_chunk_header = on_chunk_header,
	.on_body = on_body,
	.on_message_complete = on_message_complete
};

/* The settings must last as long as the parser, which must not be moved. */
void
llhttp_init(llhttp_t *parser, enum http_parser_type type,
			const llhttp_settings_t *settings)
{
	/* llhttp has no limit, so the caller has its own */
	http_parser_set_max_header_size(PG_UINT32_MAX);

	memset(parser, 0, sizeof(llhttp_t));
	http_parser_init(&parser->inner, type);
	parser->inner.data = parser;
	parser->settings = settings;
}

/* Prepare for the next message, also after a pause. */
void
llhttp_reset(llhttp_t *parser)
{
	http_parser_init(&parser->inner, parser->inner.type);
	parser->on_text_complete = NULL;
	parser->in_chunks = false;
	parser->chunk_left = 0;
	parser->due = 0;
}

/*
 * May this byte come next between the data of chunks?  http-parser does not
 * check that the lines end with CR and LF, so a proxy could see other requests
 * than we do.
 */
static bool
accept_framing(llhttp_t *parser, char byte)
{
	char		due = parser->due;

	parser->due = byte == '\r' ? '\n' : 0;
	return due != 0 ? byte == due : byte != '\n';
}

/*
 * Parse until the input ends, a callback pauses, or there is an error.  The
 * input must not go on after the end of a head.
 */
llhttp_errno_t
llhttp_execute(llhttp_t *parser, const char *data, size_t len)
{
	const char *end = data + len;

	while (data < end && HTTP_PARSER_ERRNO(&parser->inner) == HPE_OK)
	{
		size_t		piece = end - data;

		if (parser->chunk_left > 0)
			piece = Min(piece, parser->chunk_left);
		else if (parser->in_chunks)
		{
			if (!accept_framing(parser, *data))
				return HPE_STRICT;
			piece = 1;
		}
		data += http_parser_execute(&parser->inner, &inner_settings, data,
									piece);
	}
	parser->stopped_at = data;
	return HTTP_PARSER_ERRNO(&parser->inner);
}

/* After a pause: the first byte of the input that is not parsed */
const char *
llhttp_get_error_pos(const llhttp_t *parser)
{
	return parser->stopped_at;
}

/* May another message follow the present one? */
int
llhttp_should_keep_alive(const llhttp_t *parser)
{
	return http_should_keep_alive(&parser->inner);
}

/* The method as a request has it, such as "GET" */
const char *
llhttp_method_name(enum http_method method)
{
	return http_method_str(method);
}
