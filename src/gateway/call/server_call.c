/*-------------------------------------------------------------------------
 *
 * server_call.c
 *	  Begin and end of calls, and the StreamHandler for the transport.
 *
 * A call that has ended is not cleaned up at once, but after the running
 * service function has returned (run.c).  So a service can end a call
 * anywhere, and its state still exists until the service returns.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/server_call.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/errors.h"
#include "gateway/http/gzip.h"
#include "gateway/call/run.h"
#include "gateway/call/server_call.h"
#include "settings/settings.h"

/* Longest text of an error */
#define ERROR_KEPT_BYTES	1024

/* etcd's text; clients compare it */
#define TEXT_STOPPED		"etcdserver: server stopped"

/*
 * The number of fields that a request may have: this many for each operation
 * that a transaction may have, but never less than the minimum.
 */
#define FIELDS_PER_TXN_OP	200
#define MIN_MAX_FIELDS		10000

CallStats	call_stats;
const PageService *page_service;

/* ---------- beginning and end ---------- */

/*
 * Keep the text of an error until the client has read it.  It can quote a whole
 * request, so it is cut.  Without memory, only the code is sent.
 */
static void
keep_error(ServerCall *sc, const char *message)
{
	sc->error = strndup(message, ERROR_KEPT_BYTES);
	if (sc->error != NULL)
		stream_keep(&sc->stream, strlen(sc->error));
}

static void
deadline_fires(Timer *timer)
{
	ServerCall *sc = (ServerCall *) ((char *) timer -
									 offsetof(ServerCall, deadline));

	server_call_finish(sc, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
}

/* Can a call of this method go on for any time? */
static bool
may_last(const Method *method)
{
	return method->server_streams || method->client_streams ||
		method->waits_for_others;
}

void
server_call_begin(ServerCall *sc, const Method *method, const Codec *codec)
{
	Call	   *call = &sc->call;

	call->method = method;
	call->peer_user = stream_peer_user(&sc->stream);
	sc->codec = codec;
	sc->began = gateway_now;
	if (method != NULL)
	{
		stream_count_client(&sc->stream);
		sc->stream.endless_body = method->client_streams;
		sc->stream.brief = !may_last(method);
		sc->stream.urgent = method->renews_leases;
		sc->stats = method_stats(method);
		sc->stats->started++;
		if (sc->version == NULL)
			sc->version = client_version_find(NULL, 0);
		if (method->client_streams || method->server_streams)
			sc->version->streams++;
		else
			sc->version->unary++;
	}
	call_stats.calls++;
	if (sc->has_timeout)
	{
		call->deadline = gateway_now + sc->timeout_us;
		timer_set(&sc->deadline, call->deadline, deadline_fires);
	}
	if (method != NULL)
		leader_need_begin(&sc->leader_need, call);
}

/* For call_connection_failed_at() */
static void
note_failure(ServerCall *sc)
{
	const Method *method = sc->call.method;

	if (sc->code != GRPC_OK && method != NULL && !method->renews_leases)
		stream_note_failure(&sc->stream);
}

/* Count the refusals that are for lack of something, and not for a mistake */
static void
count_refusal(const Call *call, const char *message)
{
	if (strcmp(message, error_no_space.text) == 0)
		usage_add(call->application, USAGE_SPACE_REFUSALS, 1);
	else if (strcmp(message, error_too_many_requests.text) == 0 ||
			 strcmp(message, error_no_memory.text) == 0)
		usage_add(call->application, USAGE_REFUSALS, 1);
}

void
server_call_end(ServerCall *sc, GrpcCode code)
{
	if (!sc->finished)
	{
		sc->finished = true;
		sc->code = code;
	}
	sc->stream.wants_body = false;
	if (sc->over || sc->reaped)
		return;
	timer_clear(&sc->deadline);
	timer_clear(&sc->patience);
	leader_need_end(&sc->leader_need);
	note_failure(sc);
	server_call_add_over(sc);
}

void
server_call_finish(ServerCall *sc, GrpcCode code, const char *message)
{
	if (sc->finished)
		return;
	Assert(sc->codec != NULL);
	sc->finished = true;
	sc->code = code;
	if (message != NULL && code != GRPC_OK)
	{
		keep_error(sc, message);
		count_refusal(&sc->call, message);
		if (strcmp(message, error_too_many_requests.text) == 0)
			overload_note_refusal(sc);
	}
	stream_drop_input(&sc->stream);
	if (sc->unwritten != NULL && sc->stream.conn != NULL)
	{
		/* run.c writes the rest of the answer, and then ends the call */
		server_call_make_runnable(sc);
		return;
	}
	if (sc->stream.conn != NULL)
	{
		sc->codec->finish(sc);
		sc->stream.out_done = true;
		stream_wake(&sc->stream);
	}
	server_call_end(sc, code);
}

void
server_call_free(ServerCall *sc)
{
	Assert(!sc->waiting && !sc->over);
	timer_clear(&sc->deadline);
	free(sc->path);
	free((char *) sc->call.token);
	free(sc->host);
	free(sc->origin);
	free(sc->stream.allow_origin);
	free(sc->error);
	stream_free(&sc->stream);
}

/* ---------- messages of the client ---------- */

void
server_call_add_message(ServerCall *sc, size_t wire_len)
{
	call_stats.bytes_in += sc->stream.partial_len;
	if (sc->stats != NULL)
		sc->stats->messages_in++;
	stream_add_message(&sc->stream, wire_len);
	server_call_make_runnable(sc);
}

/*
 * The largest message that is accepted; etcd has the same rule.
 */
size_t
server_call_max_message(void)
{
	return (size_t) setting_max_request_bytes + 512 * 1024;
}

/*
 * End the call because a message is larger than that.
 */
void
server_call_refuse_size(ServerCall *sc, size_t size)
{
	char		text[128];

	snprintf(text, sizeof(text),
			 "grpc: received message larger than max (%zu vs. %zu)",
			 size, server_call_max_message());
	server_call_finish(sc, GRPC_RESOURCE_EXHAUSTED, text);
}

/*
 * A message of two megabytes can have a million fields, which take a second to
 * decode.  The largest request that is useful is a transaction, in which
 * transactions are nested.
 */
size_t
server_call_max_fields(void)
{
	return Max((size_t) setting_max_txn_ops * FIELDS_PER_TXN_OP,
			   MIN_MAX_FIELDS);
}

void
server_call_refuse_fields(ServerCall *sc)
{
	server_call_finish(sc, GRPC_INVALID_ARGUMENT,
					   "etcdserver: too many operations in txn request");
}

/* ---------- pages ---------- */

static ServerCall *
server_call_of_page(PageRequest *request)
{
	return (ServerCall *) ((char *) request - offsetof(ServerCall, page));
}

bool
page_is_for_metrics_url(PageRequest *request)
{
	const Stream *stream = &server_call_of_page(request)->stream;

	return stream->conn != NULL && stream_purpose(stream) == PURPOSE_METRICS;
}

/*
 * Answer a request for a page; see page.h.
 */
void
page_reply(PageRequest *request, int status, const char *content_type,
		   const char *body, size_t len)
{
	ServerCall *sc = server_call_of_page(request);

	if (request->ended || sc->finished)
		return;
	sc->stream.headers = request->headers;
	stream_answer(&sc->stream, status, content_type, body, len);
	server_call_end(sc, GRPC_OK);
}

void
page_reply_compressed(PageRequest *request, const char *content_type,
					  const char *body, size_t len)
{
	ServerCall *sc = server_call_of_page(request);
	SharedBytes *packed = sc->accepts_gzip ?
		gzip_at_once((const uint8 *) body, len, NULL) : NULL;

	if (packed == NULL)
	{
		page_reply(request, 200, content_type, body, len);
		return;
	}
	sc->stream.gzip = true;
	page_reply(request, 200, content_type, (const char *) packed->data,
			   packed->len);
	shared_bytes_release(packed);
}

/* ---------- what happens to a stream ---------- */

static void
take_body(Stream *stream, const uint8 *data, size_t len)
{
	ServerCall *sc = server_call_of_stream(stream);

	if (sc->codec != NULL && !sc->finished)
		sc->codec->body(sc, data, len);
	else
		stream_consumed(stream, len);
}

static void
complete_body(Stream *stream)
{
	ServerCall *sc = server_call_of_stream(stream);

	if (sc->is_page)
		server_call_make_runnable(sc);
	if (sc->codec != NULL && !sc->finished)
		sc->codec->body_complete(sc);
}

static void
note_drained(Stream *stream)
{
	ServerCall *sc = server_call_of_stream(stream);

	sc->tell_drained = true;
	server_call_make_runnable(sc);
}

static void
note_granted(Stream *stream)
{
	ServerCall *sc = server_call_of_stream(stream);

	call_run_later(&sc->call, sc->start_over.function, sc->start_over.arg);
}

static void
refuse_malformed(Stream *stream, int status, const char *text)
{
	ServerCall *sc = server_call_of_stream(stream);

	if (sc->codec != NULL)
		server_call_finish(sc, GRPC_INVALID_ARGUMENT, text);
	else
		stream_answer(stream, status, "text/plain; charset=utf-8", text,
					  strlen(text));
}

static void
cancel(Stream *stream)
{
	ServerCall *sc = server_call_of_stream(stream);

	if (sc->codec != NULL)
		server_call_finish(sc, GRPC_CANCELLED, NULL);
}

/*
 * StreamHandler.shutdown.  Ends the calls that would not end by themselves.
 */
static void
shut_down(Stream *stream)
{
	ServerCall *sc = server_call_of_stream(stream);
	const Method *method = sc->call.method;

	if (sc->codec != NULL && !sc->finished && method != NULL &&
		may_last(method))
		server_call_finish(sc, GRPC_UNAVAILABLE, TEXT_STOPPED);
}

/*
 * StreamHandler.released.  If the call has not ended yet, the client has gone,
 * and the call is cancelled.
 */
static void
release(Stream *stream)
{
	ServerCall *sc = server_call_of_stream(stream);

	sc->call.peer_user = NULL;	/* belongs to the connection */
	if (sc->reaped || (sc->codec == NULL && !sc->is_page))
		server_call_free(sc);
	else
		server_call_end(sc, GRPC_CANCELLED);
}

static const StreamHandler handler = {
	.size = sizeof(ServerCall),
	.header = route_header,
	.websocket = route_websocket,
	.websocket_max = json_max_request,
	.head_complete = route_head_complete,
	.body = take_body,
	.body_complete = complete_body,
	.drained = note_drained,
	.granted = note_granted,
	.malformed = refuse_malformed,
	.closed = cancel,
	.shutdown = shut_down,
	.released = release
};

/* ---------- the beginning of the process ---------- */

void
calls_init(const Method *const *services, const PageService *pages)
{
	methods_init(services);
	json_init();
	page_service = pages;
	stream_handler = &handler;
}
