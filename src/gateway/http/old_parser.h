/*-------------------------------------------------------------------------
 *
 * old_parser.h
 *	  The part of llhttp's interface that http1.c uses, for a system that has
 *	  only its predecessor http-parser.
 *
 * The names of methods, flags and errors are the same in both libraries.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/http/old_parser.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_OLD_PARSER_H
#define PGQ_GATEWAY_OLD_PARSER_H

#include <http_parser.h>

/* http-parser has no result of its own for an upgrade */
#define HPE_PAUSED_UPGRADE	HPE_PAUSED

typedef enum http_errno llhttp_errno_t;
typedef struct llhttp_t llhttp_t;

typedef int (*llhttp_cb) (llhttp_t *parser);
typedef int (*llhttp_data_cb) (llhttp_t *parser, const char *at, size_t len);

/* All callbacks must be set.  Only on_message_complete may pause. */
typedef struct llhttp_settings_t
{
	llhttp_cb	on_message_begin;
	llhttp_data_cb on_url;
	llhttp_cb	on_url_complete;
	llhttp_data_cb on_header_field;
	llhttp_data_cb on_header_value;
	llhttp_cb	on_header_value_complete;
	llhttp_cb	on_headers_complete;
	llhttp_data_cb on_body;
	llhttp_cb	on_message_complete;
} llhttp_settings_t;

struct llhttp_t
{
	void	   *data;			/* the caller's */

	/* Valid from on_headers_complete on, which may clear upgrade */
	uint64		content_length;
	uint16		flags;
	uint16		http_major;
	uint16		http_minor;
	uint8		method;
	uint8		upgrade;

	/* Private to old_parser.c */
	http_parser inner;
	const llhttp_settings_t *settings;
	llhttp_cb	on_text_complete;	/* due for the URL or the value so far */
	const char *stopped_at;
	bool		in_chunks;		/* within a chunked body, or its trailer */
	uint64		chunk_left;		/* bytes of data that the chunk still has */
	char		due;			/* the CR or LF that must come next, or 0 */
};

extern void llhttp_init(llhttp_t *parser, enum http_parser_type type,
						const llhttp_settings_t *settings);
extern void llhttp_reset(llhttp_t *parser);
extern llhttp_errno_t llhttp_execute(llhttp_t *parser, const char *data,
									 size_t len);
extern const char *llhttp_get_error_pos(const llhttp_t *parser);
extern int	llhttp_should_keep_alive(const llhttp_t *parser);
extern const char *llhttp_method_name(enum http_method method);

#endif							/* PGQ_GATEWAY_OLD_PARSER_H */
