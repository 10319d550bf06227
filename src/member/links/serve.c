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
 * If the connection is not encrypted, the backend passes the descriptor of its
 * socket to the raft worker, which reads the socket itself (streams.c).  The
 * backend then only waits for the end.  This saves two context switches and a
 * copy for each message.  If the connection is encrypted, or the worker cannot
 * be reached, the backend reads the messages and puts them into the worker's
 * ring buffer (inbox.c).  In both cases the worker checks the sender.
 *
 * When the server is shut down, the worker needs the messages of the other
 * members until it ends (leave.c).  So these sessions end after it.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/serve.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/socket.h>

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

#include "member/links/inbox.h"
#include "member/links/peer_head.h"
#include "member/links/serve.h"
#include "member/links/streams.h"
#include "member/shared/procedure.h"
#include "member/shared/wakeup.h"
#include "member/shared/shared.h"
#include "member/shared/shutdown.h"
#include "member/shared/timeouts.h"
#include "compat.h"

/* Is a message being received? */
static volatile sig_atomic_t within_message = false;

/* Is this session counted in peer_sessions? */
static bool counted = false;

static StreamSlot *
my_stream(void)
{
	return &member_streams->slots[pgq_my_procno()];
}

/*
 * before_shmem_exit callback: when this backend ends, the worker must stop
 * reading its socket.  Shutting the socket down makes the worker's descriptor
 * report the end of the input.
 */
static void
end_stream_at_exit(int code, Datum arg)
{
	if (pg_atomic_exchange_u32(&my_stream()->state, STREAM_NONE) != STREAM_NONE)
		(void) shutdown(MyProcPort->sock, SHUT_RDWR);
}

static void
count_off(void)
{
	if (counted)
		pg_atomic_fetch_sub_u32(&member_shared->peer_sessions, 1);
	counted = false;
}

static void
count_off_at_exit(int code, Datum arg)
{
	count_off();
}

static void
count_in(void)
{
	static bool registered = false;

	if (!registered)
		before_shmem_exit(count_off_at_exit, (Datum) 0);
	registered = true;
	pg_atomic_fetch_add_u32(&member_shared->peer_sessions, 1);
	counted = true;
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
 * Send the descriptor of this backend's socket to the worker.
 */
static bool
send_descriptor(uint64 cookie)
{
	StreamId	offer;
	struct iovec part = {&offer, sizeof(offer)};
	union
	{
		struct cmsghdr head;
		char		bytes[CMSG_SPACE(sizeof(int))];
	}			control;
	struct msghdr message;
	int			descriptor = MyProcPort->sock;

	memset(&offer, 0, sizeof(offer));
	offer.procno = pgq_my_procno();
	offer.cookie = cookie;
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
	return sendmsg(member_stream_sockets[0], &message,
				   MSG_DONTWAIT) == sizeof(offer);
}

/*
 * Offer this backend's socket to the worker.  Returns false if the worker
 * cannot take it.
 */
static bool
hand_over(void)
{
	static bool exit_callback_registered = false;
	StreamSlot *slot = my_stream();
	uint32		expected = STREAM_OFFERED;

	if (member_stream_sockets[0] < 0 || !socket_is_plain() ||
		member_shared->worker_procno < 0)
		return false;
	if (!exit_callback_registered)
	{
		before_shmem_exit(end_stream_at_exit, (Datum) 0);
		exit_callback_registered = true;
	}
	pg_atomic_exchange_u32(&slot->state, STREAM_OFFERED);
	if (!send_descriptor(slot->cookie))
	{
		pg_atomic_exchange_u32(&slot->state, STREAM_NONE);
		return false;
	}
	pg_atomic_fetch_add_u32(&member_streams->offered, 1);
	/* if the worker ended meanwhile, it may not have seen the offer */
	if (member_shared->worker_procno < 0 &&
		pg_atomic_compare_exchange_u32(&slot->state, &expected, STREAM_NONE))
		return false;
	wake_worker();
	return true;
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

/*
 * Signal handler for SIGTERM.
 *
 * Within a message the session ends at once, because the rest of the message
 * may never come.
 */
static void
note_sigterm(SIGNAL_ARGS)
{
	if (within_message)
		die(PGQ_PASSED_SIGNAL_ARGS);
	else
		SignalHandlerForShutdownRequest(PGQ_PASSED_SIGNAL_ARGS);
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
	if (pg_atomic_read_u32(&member_shared->peers_dismissed) != 0)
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
 * The worker reads this backend's socket: wait until it stops.
 */
static void
wait_for_worker(void)
{
	static uint32 wait_event = 0;
	StreamSlot *slot = my_stream();

	for (;;)
	{
		switch ((StreamState) pg_atomic_read_u32(&slot->state))
		{
			case STREAM_OFFERED:
			case STREAM_ADOPTED:
				break;
			case STREAM_REFUSED:
				refuse(slot);
				break;
			case STREAM_NONE:
			case STREAM_CLOSED:
				end_session();
				break;
		}
		check_end();
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH |
						 (ShutdownRequestPending ? WL_TIMEOUT : 0),
						 POLL_MS,
						 pgq_wait_event(&wait_event, "QuorumPeerStream"));
		ResetLatch(MyLatch);
	}
}

/*
 * Wait for the next message, and return its type.
 */
static int
next_message(void)
{
	static uint32 wait_event = 0;
	WaitEvent	event;
	unsigned char type;
	int			rc;

	for (;;)
	{
		check_end();
		if (pg_atomic_read_u32(&my_stream()->state) == STREAM_REFUSED)
			refuse(my_stream());
		pq_startmsgread();
		rc = pq_getbyte_if_available(&type);
		if (rc > 0)
			return type;
		if (rc < 0)
			end_session();
		pq_endmsgread();
		ModifyWaitEvent(FeBeWaitSet, FeBeWaitSetSocketPos, WL_SOCKET_READABLE,
						NULL);
		if (WaitEventSetWait(FeBeWaitSet,
							 ShutdownRequestPending ? POLL_MS :
							 RECHECK_MS, &event, 1,
							 pgq_wait_event(&wait_event,
											"QuorumPeerRead")) == 0)
			continue;
		if (event.events & WL_POSTMASTER_DEATH)
			proc_exit(1);
		if (event.events & WL_LATCH_SET)
			ResetLatch(MyLatch);
	}
}

/*
 * Raise ERROR 57P03 unless the worker is running and takes messages.
 */
static void
require_worker(void)
{
	MemberRole	role = member_shared->status.role;

	if (role == MEMBER_STOPPED || role == MEMBER_IDLE)
		ereport(ERROR,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errmsg("member is not ready to receive messages")));
}

/*
 * Read the messages in this backend and put them into the worker's ring
 * buffer, until the client ends COPY mode.
 */
static void
read_here(void)
{
	StringInfoData data;
	InboxItem	item = {{pgq_my_procno(), my_stream()->cookie}, 0, true};
	bool		done = false;

	pg_atomic_exchange_u32(&my_stream()->state, STREAM_ADOPTED);
	initStringInfo(&data);
	while (!done)
	{
		int			type = next_message();

		HOLD_CANCEL_INTERRUPTS();
		within_message = true;
		if (pq_getmessage(&data, sizeof(uint32) + PEER_MESSAGE_MAX))
			end_session();
		RESUME_CANCEL_INTERRUPTS();

		switch (type)
		{
			case 'd':			/* CopyData */
				require_worker();
				item.len = data.len;
				inbox_put(&item, data.data);
				item.first = false;
				break;
			case 'c':			/* CopyDone */
			case 'f':			/* CopyFail */
				done = true;
				break;
			case 'H':			/* Flush */
			case 'S':			/* Sync */
				break;
			case 'X':			/* Terminate */
				end_session();
				break;
			default:
				ereport(FATAL,
						(errcode(ERRCODE_PROTOCOL_VIOLATION),
						 errmsg("unexpected message of type 0x%02X from another member", type)));
		}
		within_message = false;
	}
	pfree(data.data);
}

/*
 * member_serve_peer() -- receive messages from the client, which is another
 * member, until it disconnects.
 *
 * The caller has checked the privileges.  It must be a procedure that may
 * commit, because no snapshot, lock or xid may be held while this waits.
 * Raises ERROR 57P03 if the worker is not running.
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
				 errmsg("there is no client to take messages from")));

	SPI_connect_ext(SPI_OPT_NONATOMIC);
	procedure_commit();

	/* CopyInResponse: binary, no columns */
	pq_beginmessage(&answer, 'G');
	pq_sendbyte(&answer, 1);
	pq_sendint16(&answer, 0);
	pq_endmessage(&answer);
	pq_flush();

	count_in();
	my_stream()->cookie =
		pg_atomic_fetch_add_u64(&member_shared->next_number, 1);
	pqsignal(SIGTERM, note_sigterm);
	PG_TRY();
	{
		if (hand_over())
			wait_for_worker();
		read_here();
	}
	PG_FINALLY();
	{
		within_message = false;
		count_off();
		pqsignal(SIGTERM, die);
		if (ShutdownRequestPending)
			ProcDiePending = InterruptPending = true;
	}
	PG_END_TRY();
	SPI_finish();
}
