/*-------------------------------------------------------------------------
 *
 * streams.c
 *	  Connections from other members (network.h).
 *
 * Backends pass the sockets on (serve.c).  The input of a socket (wire.c)
 * consists of messages of PostgreSQL's protocol: CopyData messages, and
 * CopyDone at the end.  After the handshake of TLS, the worker only reads.  The
 * only thing to send is the reason why a sender is refused, and the backend
 * does that.
 *
 * A socket is read when the wait event set reports input, and only a limited
 * amount in each turn of the worker.  The rest stays in the kernel's buffers,
 * which slows the sender down.  There is no other backpressure.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/streams.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <sys/socket.h>
#include <unistd.h>

#include "miscadmin.h"
#include "port/pg_bswap.h"
#include "storage/fd.h"
#include "storage/latch.h"
#include "storage/shmem.h"
#include "utils/memutils.h"

#include "member/network/network.h"
#include "member/links/peer_head.h"
#include "member/links/peers.h"
#include "member/network/sockets.h"
#include "member/network/streams.h"
#include "member/trust/admission.h"
#include "member/shmem/shared.h"
#include "member/shmem/wakeup.h"

/*
 * The maximum number of sockets: all links of each peer, twice, because new
 * ones can arrive before the old ones are closed
 */
#define STREAMS_MAX				(MEMBER_MAX_PEERS * LINK_COUNT * 2)

#define STREAM_BUFFER			((size_t) 64 * 1024)

/* How much is read from one stream in a turn */
#define STREAM_TURN_BYTES		((size_t) 2 * 1024 * 1024)

typedef struct PeerStream
{
	int			fd;				/* -1: closed; the entry will be removed */
	StreamId	id;
	WatchedSocket socket;
	Wire	   *wire;
	Incoming	incoming;
	ClockTime	heard_at;		/* when its socket last had input */
	char	   *buffer;
	size_t		size;
	size_t		len;			/* bytes in the buffer that are not processed
								 * yet */
	bool		is_removed;		/* from the machine of a removed member */
} PeerStream;

StreamsShared *member_streams;
int			member_stream_sockets[2] = {-1, -1};

static PeerStream *streams[STREAMS_MAX];
static int	nstreams = 0;
static PeerStream *delivering = NULL;
static uint64 offers_seen = 0;
static ClockTime received_at = 0;	/* the last network_receive() */

static bool receive_offer(StreamOffer *offer, int *fd);

Size
network_shmem_size(void)
{
	return add_size(offsetof(StreamsShared, slots),
					mul_size(MaxBackends, sizeof(StreamSlot)));
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
network_shmem_init(void)
{
	StreamOffer offer;
	bool		found;
	int			fd;
	int			i;

	member_streams = ShmemInitStruct("pg_quorum streams", network_shmem_size(),
									 &found);
	if (found)
		return;
	memset(member_streams, 0, network_shmem_size());
	gauge_init(&member_streams->offered, 0);
	for (i = 0; i < MaxBackends; i++)
		SpinLockInit(&member_streams->slots[i].mutex);

	/* the socket pair outlasts a crash; the count and the cookies do not */
	while (receive_offer(&offer, &fd))
		if (fd >= 0)
			close(fd);
	explicit_bzero(&offer, sizeof(offer));
}

/*
 * streams_preload() -- create the socket pair that all processes inherit.
 *
 * Called in the postmaster.
 */
void
streams_preload(void)
{
	if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
				   member_stream_sockets) != 0)
		ereport(ERROR,
				(errcode_for_socket_access(),
				 errmsg("could not create a socket pair: %m")));
}

/*
 * Change the state of a slot, if it is the expected one and the slot still
 * belongs to this stream.  A refusal, which may be NULL, is passed on.
 */
static bool
set_state(const StreamId *id, StreamState expected, StreamState state,
		  const PeerError *refusal)
{
	StreamSlot *slot = &member_streams->slots[id->procno];
	bool		changes;

	SpinLockAcquire(&slot->mutex);
	changes = slot->cookie == id->cookie && slot->state == expected;
	if (changes)
		slot->state = state;
	if (changes && refusal != NULL)
	{
		strlcpy(slot->sqlstate, refusal->sqlstate, sizeof(slot->sqlstate));
		strlcpy(slot->message, refusal->message, sizeof(slot->message));
		strlcpy(slot->detail, refusal->detail, sizeof(slot->detail));
		strlcpy(slot->hint, refusal->hint, sizeof(slot->hint));
		strlcpy(slot->proof, refusal->proof, sizeof(slot->proof));
		slot->quiet = refusal->quiet;
	}
	SpinLockRelease(&slot->mutex);
	if (changes)
		wake_procno(id->procno);
	return changes;
}

/*
 * Stop reading, and let the backend end the session, or refuse the sender.
 */
static void
stream_close(PeerStream *stream, const PeerError *refusal)
{
	if (stream->fd < 0)
		return;
	socket_watch(&stream->socket, PGINVALID_SOCKET, 0);
	close(stream->fd);
	ReleaseExternalFD();
	stream->fd = -1;
	(void) set_state(&stream->id, STREAM_ADOPTED,
					 refusal != NULL ? STREAM_REFUSED : STREAM_CLOSED, refusal);
}

/*
 * Receive one offer from a backend.  Returns false if there is none.  *fd is
 * -1 if the descriptor could not be received, which happens if this process
 * has too many open files.
 */
static bool
receive_offer(StreamOffer *offer, int *fd)
{
	struct iovec part = {offer, sizeof(*offer)};
	union
	{
		struct cmsghdr head;
		char		bytes[CMSG_SPACE(sizeof(int))];
	}			control;
	struct msghdr message;
	struct cmsghdr *head;
	ssize_t		n;

	*fd = -1;
	memset(&message, 0, sizeof(message));
	message.msg_iov = &part;
	message.msg_iovlen = 1;
	message.msg_control = control.bytes;
	message.msg_controllen = sizeof(control.bytes);
	do
		n = recvmsg(member_stream_sockets[1], &message,
					MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	while (n < 0 && errno == EINTR);
	if (n != sizeof(*offer))
		return false;
	head = CMSG_FIRSTHDR(&message);
	if (head != NULL && head->cmsg_level == SOL_SOCKET &&
		head->cmsg_type == SCM_RIGHTS)
		memcpy(fd, CMSG_DATA(head), sizeof(int));
	return true;
}

/*
 * Start to read the sockets that backends have offered.
 *
 * An offer can be from before this worker was started, or its backend may have
 * ended.  Such offers are ignored.
 */
static void
adopt(void)
{
	uint64		offered = gauge_get(&member_streams->offered);
	StreamOffer offer;
	int			fd;

	if (offered == offers_seen)
		return;
	offers_seen = offered;
	while (receive_offer(&offer, &fd))
	{
		bool		possible = fd >= 0 && nstreams < STREAMS_MAX;
		PeerStream *stream;
		MemoryContext old;

		if (!set_state(&offer.id, STREAM_OFFERED,
					   possible ? STREAM_ADOPTED : STREAM_CLOSED, NULL) ||
			!possible)
		{
			if (fd >= 0)
				close(fd);
			continue;
		}
		ReserveExternalFD();
		stream = MemoryContextAllocZero(TopMemoryContext, sizeof(PeerStream));
		stream->fd = fd;
		stream->id = offer.id;
		stream->is_removed = offer.is_removed;
		stream->size = STREAM_BUFFER;
		stream->buffer = MemoryContextAlloc(TopMemoryContext, stream->size);
		old = MemoryContextSwitchTo(TopMemoryContext);
		stream->wire = wire_for_receiver(fd, offer.has_key ? &offer.key : NULL);
		MemoryContextSwitchTo(old);
		socket_watch(&stream->socket, fd, WL_SOCKET_READABLE);
		/* the receiver begins the handshake */
		stream->socket.happened = WL_SOCKET_READABLE;
		streams[nstreams++] = stream;
	}
	explicit_bzero(&offer, sizeof(offer));
}

/*
 * Process the complete frames at the beginning of the buffer.
 *
 * Returns false if the stream was closed.  *need is set to the size that the
 * buffer must have for the next frame.
 */
static bool
take_frames(PeerStream *stream, NetworkDeliver deliver, size_t *need)
{
	static const PeerError malformed = {
		PEER_MALFORMED, "invalid message from another member", "", "", "",
		false
	};
	size_t		at = 0;

	*need = WIRE_FRAME_HEAD;
	while (stream->len - at >= WIRE_FRAME_HEAD)
	{
		char	   *frame = stream->buffer + at;
		uint32		length;
		const PeerError *refusal;

		memcpy(&length, frame + 1, sizeof(uint32));
		length = pg_ntoh32(length);
		if (frame[0] == 'c' || frame[0] == 'f' || frame[0] == 'X')
		{
			stream_close(stream, NULL);
			return false;
		}
		if (frame[0] != 'd' || length < sizeof(uint32) ||
			length - sizeof(uint32) > PEER_MESSAGE_MAX)
		{
			stream_close(stream, &malformed);
			return false;
		}
		if (stream->len - at < 1 + (size_t) length)
		{
			*need = 1 + (size_t) length;
			break;
		}
		incoming_count(&stream->incoming, frame + WIRE_FRAME_HEAD,
					   length - sizeof(uint32));
		if (stream->is_removed)
			refusal = admission_refuse_removed(frame + WIRE_FRAME_HEAD,
											   length - sizeof(uint32));
		else
			refusal = deliver(frame + WIRE_FRAME_HEAD, length - sizeof(uint32),
							  stream->incoming.messages == 1);
		if (refusal != NULL)
			stream_close(stream, refusal);
		if (stream->fd < 0)
			return false;
		at += 1 + (size_t) length;
	}
	stream->len -= at;
	if (at > 0 && stream->len > 0)
		memmove(stream->buffer, stream->buffer + at, stream->len);
	return true;
}

static void
read_stream(PeerStream *stream, NetworkDeliver deliver)
{
	size_t		n;

	wire_poll(stream->wire, STREAM_TURN_BYTES);
	while ((n = wire_read(stream->wire, stream->buffer + stream->len,
						  stream->size - stream->len)) > 0)
	{
		size_t		need;

		stream->len += n;
		if (!take_frames(stream, deliver, &need))
			return;
		if (need > stream->size)
		{
			stream->buffer = repalloc_huge(stream->buffer, need);
			stream->size = need;
		}
		else if (stream->len == 0 && stream->size > STREAM_BUFFER)
		{
			pfree(stream->buffer);
			stream->size = STREAM_BUFFER;
			stream->buffer = MemoryContextAlloc(TopMemoryContext, stream->size);
		}
	}
	if (wire_state(stream->wire) == WIRE_BROKEN)
	{
		PeerError	broken = {PEER_MALFORMED, "", "", "", "", false};

		broken.message = psprintf("TLS error on a link between members: %s",
								  wire_problem(stream->wire));
		stream_close(stream, &broken);
	}
	else if (wire_state(stream->wire) == WIRE_CLOSED)
		stream_close(stream, NULL);
}

static bool
is_paused(const PeerStream *stream)
{
	return stream->fd >= 0 && stream->socket.wanted == 0;
}

/*
 * Reads the sockets for which the wait event set has reported input.
 */
void
network_receive(NetworkDeliver deliver)
{
	int			i;
	int			kept = 0;

	adopt();

	/* the answer to a message of one stream tells of all of them */
	received_at = clock_now();
	for (i = 0; i < nstreams; i++)
	{
		if (streams[i]->socket.happened != 0 || is_paused(streams[i]))
			streams[i]->heard_at = received_at;
	}
	for (i = 0; i < nstreams; i++)
	{
		PeerStream *stream = streams[i];

		if (stream->fd >= 0 && stream->socket.happened != 0)
		{
			stream->socket.happened = 0;
			delivering = stream;
			read_stream(stream, deliver);
		}
	}
	for (i = 0; i < nstreams; i++)
	{
		if (streams[i]->fd >= 0)
			streams[kept++] = streams[i];
		else
		{
			wire_free(streams[i]->wire);
			pfree(streams[i]->buffer);
			pfree(streams[i]);
		}
	}
	nstreams = kept;
}

void
network_pause(void)
{
	socket_watch(&delivering->socket, PGINVALID_SOCKET, 0);
}

void
network_resume(void)
{
	for (int i = 0; i < nstreams; i++)
	{
		if (!is_paused(streams[i]))
			continue;
		socket_watch(&streams[i]->socket, streams[i]->fd, WL_SOCKET_READABLE);
		streams[i]->socket.happened = WL_SOCKET_READABLE;
	}
}

List *
network_incoming(uint64 from)
{
	List	   *found = NIL;

	for (int i = 0; i < nstreams; i++)
	{
		PeerStream *stream = streams[i];

		if (stream->fd < 0 || stream->incoming.from != from)
			continue;
		stream->incoming.silent_ms = clock_ms_between(stream->heard_at,
													  received_at);
		found = lappend(found, &stream->incoming);
	}
	return found;
}

void
network_discard(Incoming *incoming)
{
	for (int i = 0; i < nstreams; i++)
	{
		if (&streams[i]->incoming == incoming)
			stream_close(streams[i], NULL);
	}
}

void
network_hang_up(void)
{
	int			i;

	for (i = 0; i < nstreams; i++)
		stream_close(streams[i], NULL);
}

bool
streams_have_input(void)
{
	int			i;

	for (i = 0; i < nstreams; i++)
		if (streams[i]->socket.happened != 0)
			return true;
	return gauge_get(&member_streams->offered) != offers_seen;
}
