/*-------------------------------------------------------------------------
 *
 * call.c
 *	  The functions with which services answer and control their calls.
 *
 * They are called from everywhere in the event loop, also from callbacks that
 * must not raise an ERROR, so they never raise one.  If there is no memory,
 * they close the connection or end the call.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/call.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/server_call.h"

/* ---------- to the client ---------- */

void
call_send(Call *call, const ProtobufCMessage *message)
{
	ServerCall *sc = server_call_of(call);

	if (sc->finished)
		return;
	if (sc->stats != NULL)
		sc->stats->messages_out++;
	sc->codec->send(sc, message);
}

void
call_send_packed(Call *call, const uint8 *head, size_t head_len,
				 SharedBytes *body)
{
	ServerCall *sc = server_call_of(call);

	if (sc->finished)
		return;
	if (sc->stats != NULL)
		sc->stats->messages_out++;
	sc->codec->send_packed(sc, head, head_len, body);
}

void
call_reply(Call *call, const ProtobufCMessage *message)
{
	call_send(call, message);
	call_finish(call, GRPC_OK, NULL);
}

void
call_reply_packed(Call *call, const uint8 *head, size_t head_len,
				  SharedBytes *body)
{
	call_send_packed(call, head, head_len, body);
	call_finish(call, GRPC_OK, NULL);
}

void
call_finish(Call *call, GrpcCode code, const char *message)
{
	server_call_finish(server_call_of(call), code, message);
}

bool
call_is_congested(const Call *call)
{
	return congestion_check(&server_call_of(call)->stream);
}

size_t
call_queued_bytes(const Call *call)
{
	return server_call_of(call)->stream.out_bytes;
}

/* ---------- memory ---------- */

void
call_hold(Call *call, ssize_t n)
{
	stream_keep(&server_call_of(call)->stream, n);
}

void
call_hold_shared(Call *call, size_t size)
{
	stream_hold_shared(&server_call_of(call)->stream, size);
}

static ClaimResult
note_claim(ServerCall *sc, ClaimResult result,
		   void (*start_over) (Call *call, void *arg), void *arg)
{
	if (result == CLAIM_LATER || result == CLAIM_PAUSED)
	{
		sc->start_over.function = start_over;
		sc->start_over.arg = arg;
		overload_limit_wait(sc);
	}
	return result;
}

ClaimResult
call_claim(Call *call, size_t size, void (*start_over) (Call *call, void *arg),
		   void *arg)
{
	ServerCall *sc = server_call_of(call);

	return note_claim(sc, claim_grow(&sc->stream, size), start_over, arg);
}

ClaimResult
call_claim_slice(Call *call, void (*start_over) (Call *call, void *arg),
				 void *arg)
{
	ServerCall *sc = server_call_of(call);

	return note_claim(sc, claim_slice(&sc->stream), start_over, arg);
}

bool
call_is_crowded(const Call *call)
{
	return claim_is_crowded(&server_call_of(call)->stream);
}

void
call_finish_claim(Call *call, size_t size)
{
	claim_finish(&server_call_of(call)->stream, size);
}

/* ---------- from the client ---------- */

const void *
call_connection(const Call *call)
{
	return server_call_of(call)->stream.conn;
}

ClockTime
call_connection_failed_at(const Call *call)
{
	return stream_last_failure(&server_call_of(call)->stream);
}

const void *
call_client(const Call *call)
{
	return stream_client(&server_call_of(call)->stream);
}

const char *
call_peer_name(const Call *call)
{
	return stream_peer_name(&server_call_of(call)->stream);
}

void
call_pause(Call *call)
{
	server_call_of(call)->paused = true;
}

void
call_resume(Call *call)
{
	ServerCall *sc = server_call_of(call);

	sc->paused = false;
	if (!sc->finished)
		server_call_make_runnable(sc);
}

void
call_run_later(Call *call, void (*function) (Call *call, void *arg), void *arg)
{
	ServerCall *sc = server_call_of(call);
	LaterCall  *later;

	if (sc->finished)
		return;
	for (later = sc->later_head; later != NULL; later = later->next)
	{
		if (later->function == function && later->arg == arg)
			return;
	}
	later = malloc(sizeof(LaterCall));
	if (later == NULL)
	{
		server_call_finish(sc, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	later->next = NULL;
	later->function = function;
	later->arg = arg;
	if (sc->later_tail == NULL)
		sc->later_head = later;
	else
		sc->later_tail->next = later;
	sc->later_tail = later;
	server_call_make_runnable(sc);
}
