/*-------------------------------------------------------------------------
 *
 * services.c
 *	  Services for the fuzz targets.
 * This file has etcd's methods with simple handlers, and replacements for the
 * other parts of the gateway that the protocol code calls.
 *
 * The input determines what a handler does.  So the targets test calls that
 * answer immediately, later, in many parts or with an error, calls that pause,
 * and calls that end by themselves.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/fuzz/services.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/memutils.h"

#include "etcdserverpb.pb-c.h"
#include "every.pb-c.h"
#include "gateway/call/admit.h"
#include "gateway/call/caller.h"
#include "gateway/call/errors.h"
#include "gateway/call/leader.h"
#include "gateway/call/run.h"
#include "gateway/call/turn.h"
#include "gateway/token/token.h"
#include "gateway/transport/poll.h"
#include "gateway/transport/tls.h"
#include "health.pb-c.h"
#include "member/process/launcher.h"
#include "member/shmem/open_store.h"
#include "member/shmem/status.h"
#include "member/trust/client_identity.h"
#include "member/usage/slow_calls.h"
#include "settings/settings.h"
#include "util/pbmem.h"
#include "v3electionpb.pb-c.h"
#include "v3lockpb.pb-c.h"

#include "fuzz.h"

/* ---------- settings ---------- */

int			setting_client_memory = 64 * 1024;
char	   *setting_advertise_client_urls = "http://x:2379";
int			setting_console = CONSOLE_READ;
char	   *setting_cors = "http://tools.example";
bool		setting_enable_grpc_gateway = true;
char	   *setting_host_whitelist = "x,localhost";
char	   *setting_listen_client_urls = "";
char	   *setting_listen_client_http_urls = "";
int			setting_grpc_keepalive_interval = 7200;
int			setting_grpc_keepalive_min_time = 5;
int			setting_grpc_keepalive_timeout = 20;
int			setting_max_client_connections = 1000;
int			setting_max_concurrent_streams = 100;
int			setting_max_txn_ops = 128;
int			setting_max_request_bytes = 100 * 1024;
int			setting_request_timeout = 5000;

/* ---------- event loop ---------- */

Relation	gateway_store;
MemoryContext gateway_context;
MemoryContext handler_context;

bool
turn_open(void)
{
	return true;
}

bool
poll_want(Pollable *pollable, uint32 events)
{
	return true;
}

void
poll_forget(Pollable *pollable)
{
}

/* ---------- the table of clients: not kept ---------- */

KnownClient
client_identify(int socket, const struct stack_st_X509 *chain, bool is_proven)
{
	return (KnownClient) {0};
}

ClientTicket
clients_enter(const KnownClient *client)
{
	return 1;
}

void
clients_leave(ClientTicket ticket)
{
}

/* ---------- TLS: not supported ---------- */

Tls *
tls_new(int fd)
{
	return NULL;
}

void
tls_free(Tls *tls)
{
}

TlsResult
tls_handshake(Tls *tls)
{
	return TLS_FAILED;
}

bool
tls_is_h2(const Tls *tls)
{
	return false;
}

char *
tls_peer_user(const Tls *tls)
{
	return NULL;
}

ClientTicket
tls_count_client(const Tls *tls)
{
	return 0;
}

TlsResult
tls_read(Tls *tls, uint8 *data, size_t size, size_t *len)
{
	return TLS_FAILED;
}

TlsResult
tls_write(Tls *tls, const uint8 *data, size_t size, size_t *len)
{
	return TLS_FAILED;
}

size_t
tls_memory(const Tls *tls)
{
	return 0;
}

void
tls_goodbye(Tls *tls)
{
}

/* ---------- pages ---------- */

static bool
page_exists(const char *path)
{
	return strcmp(path, "/version") == 0 || strcmp(path, "/health") == 0;
}

static void
page_get(PageRequest *request)
{
	if (request->query[0] == 'e')
		elog(ERROR, "no page");
	if (request->query[0] != 'l')
		page_reply(request, 200, "text/plain", "ok\n", 3);
}

static void
page_ended(PageRequest *request)
{
}

static const PageService pages = {
	.exists = page_exists,
	.is_for_monitoring = page_exists,
	.get = page_get,
	.ended = page_ended
};

/* ---------- calls ---------- */

static const uint8 *draws;
static size_t draws_left;

void
fuzz_services_seed(const uint8 *data, size_t len)
{
	draws = data;
	draws_left = len;
}

static uint8
draw(void)
{
	if (draws_left == 0)
		return 0;
	draws_left--;
	return *draws++;
}

bool
admit_call(Call *call, const ProtobufCMessage *message)
{
	return true;
}

bool
member_awaits_second(Relation store)
{
	return false;
}

bool
member_awaits_contents(Relation store)
{
	return false;
}

/* There is always a leader. */
bool
member_is_starting(void)
{
	return false;
}

bool
leader_is_awaited(const Call *call)
{
	return false;
}

void
leader_need_begin(LeaderNeed *need, Call *call)
{
}

void
leader_need_end(LeaderNeed *need)
{
}

bool
caller_is_awaited(CallerWait *wait, const Call *call)
{
	return false;
}

void
caller_wait_end(CallerWait *wait)
{
}

Application
caller_application(const Call *call)
{
	return call->token == NULL ? APPLICATION_UNNAMED : (uint8) call->token[0];
}

const CallError error_no_space = {GRPC_RESOURCE_EXHAUSTED, "no space"};
const CallError error_no_memory = {GRPC_RESOURCE_EXHAUSTED, "no memory"};
const CallError error_too_many_requests = {GRPC_UNKNOWN, "too many requests"};

/* Nothing is counted or logged. */
int			setting_slow_call_duration = -1;

void
usage_add(Application application, UsageCounter counter, uint64 n)
{
}

void
call_key_note_request(CallKey *to, const ProtobufCMessage *request)
{
}

void
slow_calls_report(const SlowCall *call)
{
}

bool
launcher_is_present(void)
{
	return true;
}

bool
token_key_is_missing(Relation store)
{
	return false;
}

const CallError *
errors_of_sqlstate(int sqlstate)
{
	static const CallError internal = {GRPC_INTERNAL, "internal error"};

	return &internal;
}

static void
answer(Call *call, bool last)
{
	ProtobufCMessage *response =
		palloc0(call->method->response->sizeof_message);

	protobuf_c_message_init(call->method->response, response);
	if (last)
		call_reply(call, response);
	else
		call_send(call, response);
}

static void
answer_later(Call *call, void *arg)
{
	answer(call, true);
}

/* Send a large answer in parts that calls share */
static void
send_much(Call *call)
{
	SharedBytes *bytes = shared_bytes_new(100000);
	int			i;

	memset(bytes->data, 0, bytes->len);
	for (i = 0; i < 20 && !call_is_congested(call); i++)
		call_send_packed(call, (const uint8 *) "\n\0", 2, bytes);
	shared_bytes_release(bytes);
}

static void
handle(Call *call, const ProtobufCMessage *message)
{
	bool		streams = call->method->server_streams;
	uint8		what = draw();

	/* the message must be valid: it must be possible to read all of it */
	(void) protobuf_c_message_get_packed_size(message);
	switch (what % 8)
	{
		case 0:
		case 1:
			answer(call, !streams);
			break;
		case 2:
			call_finish(call, what / 8 % 17, what & 0x80 ? "etcdserver: \"no\"\n\x01 100% \xff" : NULL);
			break;
		case 3:
			call_run_later(call, answer_later, NULL);
			break;
		case 4:
			ereport(ERROR,
					(errmsg("handler failed")));
			break;
		case 5:
			if (streams)
				send_much(call);
			else
				answer(call, true);
			break;
		case 6:
			call_pause(call);
			if (what & 0x80)
				call_resume(call);
			break;
		case 7:
			break;				/* never answer */
	}
}

static void
handle_half_closed(Call *call)
{
	call_finish(call, GRPC_OK, NULL);
}

static void
handle_drained(Call *call)
{
	answer(call, false);
}

static void
handle_ended(Call *call)
{
}

#define UNARY(name_, json_, in_, out_) \
	{.path = name_, .json_paths = {json_}, .request = &in_, .response = &out_, \
	 .message = handle, .ended = handle_ended}
#define STREAM(name_, json_, client_, in_, out_) \
	{.path = name_, .json_paths = {json_}, .request = &in_, .response = &out_, \
	 .client_streams = client_, .server_streams = true, .message = handle, \
	 .half_closed = handle_half_closed, .drained = handle_drained, \
	 .ended = handle_ended}

static const Method kv_methods[] = {
	UNARY("/etcdserverpb.KV/Range", "/kv/range",
		  etcdserverpb__range_request__descriptor,
		  etcdserverpb__range_response__descriptor),
	UNARY("/etcdserverpb.KV/Put", "/kv/put",
		  etcdserverpb__put_request__descriptor,
		  etcdserverpb__put_response__descriptor),
	UNARY("/etcdserverpb.KV/Txn", "/kv/txn",
		  etcdserverpb__txn_request__descriptor,
		  etcdserverpb__txn_response__descriptor),
	STREAM("/etcdserverpb.KV/RangeStream", NULL, false,
		   etcdserverpb__range_request__descriptor,
		   etcdserverpb__range_stream_response__descriptor),
	{.path = NULL}
};

static const Method watch_methods[] = {
	STREAM("/etcdserverpb.Watch/Watch", "/watch", true,
		   etcdserverpb__watch_request__descriptor,
		   etcdserverpb__watch_response__descriptor),
	{.path = NULL}
};

static const Method lease_methods[] = {
	STREAM("/etcdserverpb.Lease/LeaseKeepAlive", "/lease/keepalive", true,
		   etcdserverpb__lease_keep_alive_request__descriptor,
		   etcdserverpb__lease_keep_alive_response__descriptor),
	{.path = NULL}
};

void
fuzz_services_init(void)
{
	/* no more is needed for the forms that calls have */
	static const Method *const tables[] = {
		kv_methods, watch_methods, lease_methods, NULL
	};

	gateway_context = AllocSetContextCreate((MemoryContext) NULL, "gateway", ALLOCSET_DEFAULT_SIZES);
	handler_context = AllocSetContextCreate(gateway_context, "handler", ALLOCSET_DEFAULT_SIZES);
	CurrentMemoryContext = gateway_context;
	calls_init(tables, &pages);
}

/* ---------- messages ---------- */

static void
try_message(const ProtobufCMessageDescriptor *descriptor, const uint8 *data,
			size_t len)
{
	ProtobufCMessage *message = pb_unpack(descriptor, data, len);
	ProtobufCMessage *again;
	uint8	   *packed;
	size_t		size;

	if (message == NULL)
		return;
	/*
	 * Pack the decoded message: it must have the computed size.  Decode that:
	 * the result must have the same size.  This second step may fail, because
	 * protobuf-c keeps unknown fields even if they are malformed.
	 */
	size = protobuf_c_message_get_packed_size(message);
	packed = palloc(size + 1);
	if (protobuf_c_message_pack(message, packed) != size)
		abort();
	again = pb_unpack(descriptor, packed, size);
	if (again != NULL && protobuf_c_message_get_packed_size(again) != size)
		abort();
	fuzz_json_of(message);
}

static const ProtobufCServiceDescriptor *const services[] = {
	&etcdserverpb__kv__descriptor,
	&etcdserverpb__watch__descriptor,
	&etcdserverpb__lease__descriptor,
	&etcdserverpb__cluster__descriptor,
	&etcdserverpb__maintenance__descriptor,
	&etcdserverpb__auth__descriptor,
	&v3lockpb__lock__descriptor,
	&v3electionpb__election__descriptor,
	&grpc__health__v1__health__descriptor
};

static unsigned
count_methods(void)
{
	unsigned	n = 0;
	int			i;

	for (i = 0; i < lengthof(services); i++)
		n += services[i]->n_methods;
	return n;
}

unsigned
fuzz_message_count(void)
{
	return 2 * count_methods() + 1;
}

const ProtobufCMessageDescriptor *
fuzz_message(unsigned which)
{
	unsigned	nmethods = count_methods();
	unsigned	method = which % nmethods;
	int			i;

	if (which == 2 * nmethods)
		return &fuzz__every__descriptor;
	for (i = 0; method >= services[i]->n_methods; i++)
		method -= services[i]->n_methods;
	return which < nmethods ? services[i]->methods[method].input :
				services[i]->methods[method].output;
}

void
fuzz_all_messages(const uint8 *data, size_t len)
{
	unsigned	i;

	MemoryContextSwitchTo(handler_context);
	fuzz_stack_begins();
	/*
	 * omit the last message: jsonb does not support -0 in its floating-point
	 * fields
	 */
	for (i = 0; i < 2 * count_methods(); i++)
		try_message(fuzz_message(i), data, len);
	MemoryContextSwitchTo(gateway_context);
	MemoryContextReset(handler_context);
}
