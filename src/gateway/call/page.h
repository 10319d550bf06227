/*-------------------------------------------------------------------------
 *
 * page.h
 *	  Pages: answers to plain HTTP requests, such as /health and /metrics.
 *
 * src/gateway/pages.c produces them.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/page.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_PAGE_H
#define PGQ_GATEWAY_PAGE_H

#include "utils/palloc.h"

/* A request for a page.  Valid until page_reply() or ended() was called */
typedef struct PageRequest
{
	const char *path;			/* without the query; NUL-terminated */
	const char *query;			/* after the '?', not decoded; "" if there is
								 * none */
	MemoryContext context;		/* lives as long as the request */
	void	   *state;			/* belongs to the PageService */
	const char *const *headers; /* for the answer, as in Stream; may be set by
								 * the PageService */
	bool		ended;			/* the request has ended; page_reply() does
								 * nothing */
} PageRequest;

typedef struct PageService
{
	/* Is there a page with this path?  If not, the client gets status 404 */
	bool		(*exists) (const char *path);

	/* Is it one of the metrics and health checks? */
	bool		(*is_for_monitoring) (const char *path);

	/*
	 * Produce the page, and call page_reply() now or later.  Runs in a
	 * transaction, and may raise an ERROR (the client then gets status 500).
	 * Also called when the store cannot be opened; call_store() then returns
	 * NULL.
	 */
	void		(*get) (PageRequest *request);

	/* The client has gone before it was answered.  Must not raise an ERROR */
	void		(*ended) (PageRequest *request);
} PageService;

/* Has it come to one of pg_quorum.listen_metrics_urls? */
extern bool page_is_for_metrics_url(PageRequest *request);

/* Answer a request, and end it.  The body is copied */
extern void page_reply(PageRequest *request, int status,
					   const char *content_type, const char *body, size_t len);

/* The same with status 200, and compressed if the client accepts that */
extern void page_reply_compressed(PageRequest *request,
								  const char *content_type, const char *body,
								  size_t len);

#endif							/* PGQ_GATEWAY_PAGE_H */
