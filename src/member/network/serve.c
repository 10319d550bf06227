/*-------------------------------------------------------------------------
 *
 * serve.c
 *	  A backend's side of a connection from another member.
 *
 * A member connects as any client does, so that pg_hba.conf, SCRAM,
 * certificates and TLS apply to it, and calls quorum.raft_stream().  The call
 * puts the connection into COPY mode and lasts until the connection ends.
 * Each CopyData message contains one batch of messages.  The backend sends
 * nothing back except an error.
 *
 * The backend passes the descriptor of its socket to the raft worker, which
 * reads the socket itself (streams.c) and checks the sender.  The backend then
 * only waits for the end.  This saves two context switches and a copy for each
 * message.  With TLS, the workers begin a session of their own for that
 * (wire.c).  If they cannot, the backend decrypts the input and relays it to a
 * socket pair, whose other end the worker reads like any other socket.
 *
 * When the server is shut down, the worker needs the messages of the other
 * members until it ends (leave.c).  So these sessions end after it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/serve.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/socket.h>
#include <unistd.h>

#include "executor/spi.h"
#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "tcop/dest.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "member/network/serve.h"
#include "member/network/streams.h"
#include "member/process/procedure.h"
#include "member/shmem/wakeup.h"
#include "member/shmem/shared.h"
#include "member/shmem/shutdown.h"
#include "member/state/timeouts.h"
#include "member/trust/confine.h"
#include "util/compat.h"
#include "util/reason.h"

#define RELAY_BYTES				((size_t) 64 * 1024)

static StreamSlot *
my_stream(void)
{
	return &member_streams->slots[pgq_my_procno()];
}

static StreamState
my_state(void)
{
	StreamSlot *slot = my_stream();
	StreamState state;

	SpinLockAcquire(&slot->mutex);
	state = slot->state;
	SpinLockRelease(&slot->mutex);
	return state;
}

/* With the new cookie, the worker cannot mistake this for an earlier stream */
static void
reset_stream(StreamState state)
{
	StreamSlot *slot = my_stream();

	SpinLockAcquire(&slot->mutex);
	slot->cookie++;
	slot->state = state;
	SpinLockRelease(&slot->mutex);
}

/*
 * before_shmem_exit callback: when this backend ends, the worker must stop
 * reading its socket.  Shutting the socket down makes the worker's descriptor
 * report the end of the input.
 */
static void
end_stream_at_exit(int code, Datum arg)
{
	if (my_state() != STREAM_NONE)
		(void) shutdown(MyProcPort->sock, SHUT_RDWR);
	reset_stream(STREAM_NONE);
	gauge_add(&member_shared->peer_sessions, -1);
}

static bool
socket_is_plain(void)
{
	if (MyProcPort->ssl_in_use)
		return false;
#ifdef ENABLE_GSS
	if (be_gssapi_get_enc(MyProcPort))
		return false;
#endif
	return true;
}

/*
 * Derive the key for the workers from the TLS session of this connection.
 */
static bool
derive_key(WireKey *key)
{
#ifdef USE_OPENSSL
	return wire_derive_key(MyProcPort->ssl, key);
#else
	return wire_derive_key(NULL, key);
#endif
}

/*
 * Send a descriptor to the worker, and the key if it must begin a TLS session.
 */
static bool
send_descriptor(int descriptor, bool with_key)
{
	StreamOffer offer;
	struct iovec part = {&offer, sizeof(offer)};
	union
	{
		struct cmsghdr head;
		char		bytes[CMSG_SPACE(sizeof(int))];
	}			control;
	struct msghdr message;
	bool		sent;

	memset(&offer, 0, sizeof(offer));
	offer.id.procno = pgq_my_procno();
	offer.id.cookie = my_stream()->cookie;
	offer.has_key = with_key;
	offer.is_removed = confine_is_removed();
	memset(&control, 0, sizeof(control));
	memset(&message, 0, sizeof(message));
	message.msg_iov = &part;
	message.msg_iovlen = 1;
	message.msg_control = control.bytes;
	message.msg_controllen = sizeof(control.bytes);
	control.head.cmsg_level = SOL_SOCKET;
	control.head.cmsg_type = SCM_RIGHTS;
	control.head.cmsg_len = CMSG_LEN(sizeof(int));
	memcpy(CMSG_DATA(&control.head), &descriptor, sizeof(int));
	sent = (!with_key || derive_key(&offer.key)) &&
		sendmsg(member_stream_sockets[0], &message,
				MSG_DONTWAIT) == sizeof(offer);
	explicit_bzero(&offer, sizeof(offer));
	return sent;
}

/*
 * End the session without a message to the client, which has disconnected or
 * must connect again.
 */
static void
end_session(void)
{
	whereToSendOutput = DestNone;
	proc_exit(0);
}

/* What die() does, outside of a signal handler */
static void
terminate_session(void)
{
	ProcDiePending = true;
	InterruptPending = true;
	CHECK_FOR_INTERRUPTS();
}

/*
 * End the session if it has to end.
 */
static void
check_end(void)
{
	CHECK_FOR_INTERRUPTS();
	if (gauge_get(&member_shared->peers_dismissed) != 0)
		end_session();
	if (!ShutdownRequestPending || shutdown_must_stay())
		return;
	if (shutdown_is_known())
		end_session();
	terminate_session();
}

/*
 * The worker has refused the sender: send the reason to the client and end the
 * session.
 *
 * The input that the client still sends is read and ignored for a moment.
 * Closing a socket with unread input would reset the connection, and the
 * client might not receive the error message.
 *
 * The proof is in a field that the server does not log.
 */
static void
refuse(const StreamSlot *slot)
{
	ClockTime	until = clock_plus_ms(clock_now(), RECHECK_MS);
	static uint32 wait_event = 0;
	char		forgotten[8192];

	if (slot->quiet)
		SetConfigOption("log_min_messages", "panic", PGC_SUSET, PGC_S_SESSION);
	PG_TRY();
	{
		const char *s = slot->sqlstate;

		ereport(ERROR,
				(errcode(MAKE_SQLSTATE(s[0], s[1], s[2], s[3], s[4])),
				 errmsg_internal("%s", slot->message),
				 slot->detail[0] ? errdetail_internal("%s", slot->detail) : 0,
				 slot->hint[0] ? errhint("%s", slot->hint) : 0,
				 err_generic_string(PG_DIAG_CONSTRAINT_NAME, slot->proof)));
	}
	PG_CATCH();
	{
		EmitErrorReport();
		FlushErrorState();
	}
	PG_END_TRY();

	for (;;)
	{
		long		left = clock_ms_between(clock_now(), until);
		ssize_t		n;

		if (left <= 0)
			break;
		(void) WaitLatchOrSocket(MyLatch, WL_LATCH_SET | WL_SOCKET_READABLE |
								 WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
								 MyProcPort->sock, left,
								 pgq_wait_event(&wait_event, "QuorumPeerEnd"));
		ResetLatch(MyLatch);
		check_end();
		n = recv(MyProcPort->sock, forgotten, sizeof(forgotten), MSG_DONTWAIT);
		if (n == 0 || (n < 0 && errno != EAGAIN && errno != EWOULDBLOCK &&
					   errno != EINTR))
			break;
	}
	end_session();
}

/*
 * End the session if it has to end, or if the worker has closed its stream.
 */
static void
check_stream(void)
{
	StreamSlot *slot = my_stream();
	StreamState state = my_state();

	if (state == STREAM_REFUSED)
		refuse(slot);
	if (state == STREAM_CLOSED)
		end_session();
	check_end();
}

/*
 * Wait for the latch, and for these events of a socket unless they are 0.
 * Returns whether one of them has happened.
 */
static bool
wait_for_worker(pgsocket socket, int events)
{
	static uint32 wait_event = 0;
	int			rc;

	rc = WaitLatchOrSocket(MyLatch,
						   WL_LATCH_SET | WL_EXIT_ON_PM_DEATH | events |
						   (ShutdownRequestPending ? WL_TIMEOUT : 0),
						   socket, POLL_MS,
						   pgq_wait_event(&wait_event, "QuorumPeerStream"));
	ResetLatch(MyLatch);
	return (rc & events) != 0;
}

static void
wait_for_client(void)
{
	static uint32 wait_event = 0;
	WaitEvent	event;

	ModifyWaitEvent(FeBeWaitSet, FeBeWaitSetSocketPos, WL_SOCKET_READABLE,
					NULL);
	if (WaitEventSetWait(FeBeWaitSet,
						 ShutdownRequestPending ? POLL_MS : RECHECK_MS,
						 &event, 1,
						 pgq_wait_event(&wait_event, "QuorumPeerRead")) == 0)
		return;
	if (event.events & WL_POSTMASTER_DEATH)
		proc_exit(1);
	if (event.events & WL_LATCH_SET)
		ResetLatch(MyLatch);
}

static void
report_not_ready(void)
{
	ereport(ERROR,
			(errcode(ERRCODE_CANNOT_CONNECT_NOW),
			 errreason("starting"),
			 errmsg("member is not ready to receive messages")));
}

/*
 * Raise ERROR 57P03 unless the worker is running and takes messages.
 */
static void
require_worker(void)
{
	MemberRole	role = member_shared->status.role;

	if (role == MEMBER_STOPPED || role == MEMBER_IDLE)
		report_not_ready();
}

/*
 * Pass a socket to the worker, and wait until it has taken it.  Raises ERROR
 * 57P03 if it cannot.
 */
static void
hand_over(int descriptor, bool with_key)
{
	reset_stream(STREAM_OFFERED);
	/* if the worker ends after this check, the next one finds the offer */
	if (member_shared->worker_procno < 0 ||
		!send_descriptor(descriptor, with_key))
	{
		reset_stream(STREAM_NONE);
		report_not_ready();
	}
	gauge_add(&member_streams->offered, 1);
	wake_worker();

	/* while the worker hangs, the sender's attempts must not pile up */
	while (my_state() == STREAM_OFFERED)
	{
		check_end();
		if (wait_for_worker(MyProcPort->sock, WL_SOCKET_CLOSED) &&
			my_state() == STREAM_OFFERED)
			end_session();
	}
}

/*
 * Wait for input from the client, and decrypt it.  Returns 0 at its end.
 */
static size_t
read_client(char *bytes)
{
	for (;;)
	{
		ssize_t		n;

		check_stream();
		MyProcPort->noblock = true;
		n = secure_read(MyProcPort, bytes, RELAY_BYTES);
		if (n >= 0 || (errno != EAGAIN && errno != EINTR))
			return Max(n, 0);
		wait_for_client();
	}
}

/*
 * Is this input the CopyFail message with which the sender takes the offer?  It
 * comes in one record of TLS, and nothing follows it.
 */
static bool
is_switch(const char *bytes, size_t len)
{
	return len == WIRE_FRAME_HEAD + sizeof(WIRE_SWITCH) && bytes[0] == 'f' &&
		memcmp(bytes + WIRE_FRAME_HEAD, WIRE_SWITCH, sizeof(WIRE_SWITCH)) == 0;
}

/*
 * Write to the socket pair.  Returns false if the worker has closed its end.
 */
static bool
write_worker(int socket, const char *bytes, size_t len)
{
	while (len > 0)
	{
		ssize_t		n = send(socket, bytes, len, MSG_NOSIGNAL);

		if (n >= 0)
		{
			bytes += n;
			len -= n;
		}
		else if (errno != EAGAIN && errno != EINTR)
			return false;
		else
		{
			check_stream();
			(void) wait_for_worker(socket, WL_SOCKET_WRITEABLE);
		}
	}
	return true;
}

/*
 * Pass the input on to the worker until one of the two ends.  bytes has its
 * beginning.
 */
static void
relay(char *bytes, size_t len)
{
	int			pair[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
				   pair) != 0)
		ereport(ERROR,
				(errcode_for_socket_access(),
				 errmsg("could not create a socket pair: %m")));
	hand_over(pair[1], false);
	close(pair[1]);
	while (len > 0 && write_worker(pair[0], bytes, len))
		len = read_client(bytes);
	close(pair[0]);
}

/*
 * Let the worker receive the input of the client, until the session ends.
 */
static void
serve(void)
{
	if (socket_is_plain())
		hand_over(MyProcPort->sock, false);
	else
	{
		char	   *bytes = palloc(RELAY_BYTES);
		size_t		len = read_client(bytes);

		if (len == 0)
			end_session();
		if (is_switch(bytes, len))
			hand_over(MyProcPort->sock, true);
		else
			relay(bytes, len);
	}
	for (;;)
	{
		check_stream();
		(void) wait_for_worker(PGINVALID_SOCKET, 0);
	}
}

/*
 * Name this TLS session to the client.  If it has the same one, it may switch.
 */
static void
offer_switch(void)
{
	StringInfoData message;
	WireKey		key;
	bool		derived = derive_key(&key);

	explicit_bzero(key.secret, sizeof(key.secret));
	if (!derived)
		return;
	pq_beginmessage(&message, 'S');
	pq_sendstring(&message, WIRE_OFFER);
	pq_sendstring(&message, key.name);
	pq_endmessage(&message);
}

/*
 * member_serve_peer() -- receive messages from the client, which is another
 * member, until it disconnects.
 *
 * The caller has checked the privileges.  It must be a procedure that may
 * commit, because no snapshot, lock or xid may be held while this waits.
 * Raises ERROR 57P03 if the worker is not running.  Otherwise it ends the
 * session, and does not return.
 */
void
member_serve_peer(void)
{
	StringInfoData answer;

	member_require_preload();
	require_worker();
	if (whereToSendOutput != DestRemote || MyProcPort == NULL)
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errreason("not_supported"),
				 errmsg("there is no client to take messages from")));

	SPI_connect_ext(SPI_OPT_NONATOMIC);
	procedure_commit();

	offer_switch();
	/* CopyInResponse: binary, no columns */
	pq_beginmessage(&answer, 'G');
	pq_sendbyte(&answer, 1);
	pq_sendint16(&answer, 0);
	pq_endmessage(&answer);
	pq_flush();

	gauge_add(&member_shared->peer_sessions, 1);
	before_shmem_exit(end_stream_at_exit, (Datum) 0);
	shutdown_handle_sigterm();

	/* after an error too, the rest of the input is not for this backend */
	PG_TRY();
	{
		serve();
	}
	PG_CATCH();
	{
		HOLD_INTERRUPTS();
		EmitErrorReport();
		FlushErrorState();
	}
	PG_END_TRY();
	end_session();
}
