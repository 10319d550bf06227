/*-------------------------------------------------------------------------
 *
 * streams.c
 *	  Connections from other members that the raft worker reads itself.
 *
 * Backends pass the sockets on (serve.c).  The input consists of messages of
 * PostgreSQL's protocol: CopyData messages with one batch each, and CopyDone
 * at the end.  The worker only reads.  The only thing to send is the reason
 * why a sender is refused, and the backend does that.
 *
 * A socket is read when the wait event set reports input, and only a limited
 * amount in each turn of the worker.  The rest stays in the kernel's buffers,
 * which slows the sender down.  There is no other backpressure.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/streams.c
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

#include "member/links/admission.h"
#include "member/links/inbox.h"
#include "member/links/streams.h"
#include "member/shared/shared.h"

#define STREAM_BUFFER			((size_t) 64 * 1024)

/*
 * How much is read from one stream in a turn.  A frame that has been started
 * is read to its end.
 */
#define STREAM_TURN_BYTES		((size_t) 2 * 1024 * 1024)

#define FRAME_HEAD				5	/* message type, and a length that includes
									 * itself */

typedef struct PeerStream
{
	int			fd;				/* -1: closed; the entry will be removed */
	int			procno;			/* of the backend that offered it */
	uint64		cookie;
	bool		readable;
	bool		heard;			/* has a batch been accepted? */
	char	   *buffer;
	size_t		size;
	size_t		len;			/* bytes in the buffer that are not processed
								 * yet */
} PeerStream;

StreamsShared *member_streams;
int			member_stream_sockets[2] = {-1, -1};

static PeerStream *streams[STREAMS_MAX];
static int	nstreams = 0;
static uint32 offers_seen = 0;
static bool events_stale = false;

Size
streams_shmem_size(void)
{
	return add_size(offsetof(StreamsShared, slots),
					mul_size(MaxBackends, sizeof(StreamSlot)));
}

/*
 * Called from the shared memory start-up hook with AddinShmemInitLock held.
 */
void
streams_shmem_init(void)
{
	bool		found;
	int			i;

	member_streams = ShmemInitStruct("pg_quorum streams", streams_shmem_size(),
									 &found);
	if (found)
		return;
	memset(member_streams, 0, streams_shmem_size());
	pg_atomic_init_u32(&member_streams->offered, 0);
	for (i = 0; i < MaxBackends; i++)
		pg_atomic_init_u32(&member_streams->slots[i].state, STREAM_NONE);
}

/*
 * streams_preload() -- create the socket pair that all processes inherit.
 *
 * Called in the postmaster.  If this fails, backends read the messages of
 * peers themselves.
 */
void
streams_preload(void)
{
	if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
				   member_stream_sockets) != 0)
	{
		ereport(LOG,
				(errmsg("could not create a socket pair: %m")));
		member_stream_sockets[0] = member_stream_sockets[1] = -1;
	}
}

/*
 * Tell the backend that its stream has ended, and why.
 */
static void
set_state(const PeerStream *stream, StreamState state)
{
	StreamSlot *slot = &member_streams->slots[stream->procno];
	uint32		expected = STREAM_ADOPTED;

	if (slot->cookie == stream->cookie &&
		pg_atomic_compare_exchange_u32(&slot->state, &expected, state))
		wake_procno(stream->procno);
}

static void
stream_close(PeerStream *stream, StreamState state)
{
	if (stream->fd < 0)
		return;
	close(stream->fd);
	ReleaseExternalFD();
	stream->fd = -1;
	stream->readable = false;
	events_stale = true;
	set_state(stream, state);
}

/*
 * Let the backend refuse the sender.  Without a refusal, it finds the reason in
 * the head.
 */
static void
stream_refuse(PeerStream *stream, const PeerHead *head, const char *refusal)
{
	StreamSlot *slot = &member_streams->slots[stream->procno];

	slot->head = *head;
	strlcpy(slot->refusal, refusal != NULL ? refusal : "", REFUSAL_LEN);
	stream_close(stream, STREAM_REFUSED);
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
 * streams_adopt() -- start to read the sockets that backends have offered.
 *
 * An offer can be from before this worker was started, or its backend may have
 * ended.  Such offers are ignored.
 */
void
streams_adopt(void)
{
	uint32		offered = pg_atomic_read_u32(&member_streams->offered);
	StreamOffer offer;
	int			fd;

	if (offered == offers_seen)
		return;
	offers_seen = offered;
	while (receive_offer(&offer, &fd))
	{
		StreamSlot *slot = &member_streams->slots[offer.procno];
		uint32		expected = STREAM_OFFERED;
		PeerStream *stream;

		if (slot->cookie != offer.cookie)
		{
			if (fd >= 0)
				close(fd);
			continue;
		}
		if (fd < 0 || nstreams == STREAMS_MAX || worker->raft == NULL)
		{
			if (fd >= 0)
				close(fd);
			if (pg_atomic_compare_exchange_u32(&slot->state, &expected,
											   STREAM_CLOSED))
				wake_procno(offer.procno);
			continue;
		}
		if (!pg_atomic_compare_exchange_u32(&slot->state, &expected,
											STREAM_ADOPTED))
		{
			close(fd);
			continue;
		}
		ReserveExternalFD();
		stream = MemoryContextAllocZero(worker->context, sizeof(PeerStream));
		stream->fd = fd;
		stream->procno = offer.procno;
		stream->cookie = offer.cookie;
		stream->size = STREAM_BUFFER;
		stream->buffer = MemoryContextAlloc(worker->context, stream->size);
		streams[nstreams++] = stream;
		events_stale = true;
	}
}

/*
 * Process the complete frames at the beginning of the buffer.
 *
 * Returns false if the stream was closed.  *need is set to the size that the
 * buffer must have for the next frame.
 */
static bool
take_frames(PeerStream *stream, StreamDeliver deliver, size_t *need)
{
	size_t		at = 0;

	*need = FRAME_HEAD;
	while (stream->len - at >= FRAME_HEAD)
	{
		char	   *frame = stream->buffer + at;
		uint32		length;
		PeerHead	head = {0};
		bool		welcome;
		bool		misdirected;
		const char *refusal;

		memcpy(&length, frame + 1, sizeof(uint32));
		length = pg_ntoh32(length);
		if (frame[0] == 'c' || frame[0] == 'f' || frame[0] == 'X')
		{
			stream_close(stream, STREAM_CLOSED);
			return false;
		}
		if (frame[0] != 'd' || length < sizeof(uint32) ||
			length - sizeof(uint32) > PEER_MESSAGE_MAX)
		{
			stream_refuse(stream, &head, NULL);
			return false;
		}
		if (stream->len - at < 1 + (size_t) length)
		{
			*need = 1 + (size_t) length;
			break;
		}
		refusal = admission_too_old(frame + FRAME_HEAD,
									length - sizeof(uint32));
		if (refusal != NULL || length < sizeof(uint32) + sizeof(PeerHead))
		{
			stream_refuse(stream, &head, refusal);
			return false;
		}
		memcpy(&head, frame + FRAME_HEAD, sizeof(PeerHead));
		welcome = inbox_sender_is_welcome(&head, &misdirected);
		if ((welcome || misdirected) &&
			(head.to == 0 || peers_find(head.from) == NULL))
			refusal = admission_refusal(worker->tree_rel, &head,
										frame + FRAME_HEAD + sizeof(PeerHead),
										length - sizeof(uint32) -
										sizeof(PeerHead));
		if (!welcome || refusal != NULL)
		{
			stream_refuse(stream, &head, refusal);
			return false;
		}
		if (!stream->heard)
		{
			stream->heard = true;
			peers_came_back(head.from);
		}
		deliver(frame + FRAME_HEAD, length - sizeof(uint32));
		if (stream->fd < 0)
			return false;		/* a message has caused it to be closed */
		at += 1 + (size_t) length;
	}
	stream->len -= at;
	if (at > 0 && stream->len > 0)
		memmove(stream->buffer, stream->buffer + at, stream->len);
	return true;
}

static void
read_stream(PeerStream *stream, StreamDeliver deliver)
{
	size_t		total = 0;

	while (total < STREAM_TURN_BYTES)
	{
		ssize_t		n = recv(stream->fd, stream->buffer + stream->len,
							 stream->size - stream->len, MSG_DONTWAIT);
		size_t		room = stream->size - stream->len;
		size_t		need;

		if (n < 0)
		{
			if (errno == EINTR)
				continue;
			if (errno != EAGAIN && errno != EWOULDBLOCK)
				stream_close(stream, STREAM_CLOSED);
			return;
		}
		if (n == 0)
		{
			stream_close(stream, STREAM_CLOSED);
			return;
		}
		stream->len += n;
		total += n;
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
			stream->buffer = MemoryContextAlloc(worker->context, stream->size);
		}
		if ((size_t) n < room)
			return;				/* the socket is empty now */
	}
}

/*
 * streams_take() -- read the streams, and call deliver() for each batch.
 *
 * Reads the streams for which the wait event set reported input.  If all is
 * true, tries all of them.  That is needed between the slices of a long
 * operation, when the worker has not called WaitEventSetWait().
 */
void
streams_take(StreamDeliver deliver, bool all)
{
	int			i;
	int			kept = 0;

	for (i = 0; i < nstreams; i++)
	{
		PeerStream *stream = streams[i];

		if (stream->fd >= 0 && (stream->readable || all))
		{
			stream->readable = false;
			read_stream(stream, deliver);
		}
	}
	for (i = 0; i < nstreams; i++)
	{
		if (streams[i]->fd >= 0)
			streams[kept++] = streams[i];
		else
		{
			pfree(streams[i]->buffer);
			pfree(streams[i]);
		}
	}
	nstreams = kept;
}

/*
 * streams_close_all() -- close all streams, because the member stops receiving
 * messages or the worker ends.
 *
 * Must be safe in an exit callback.
 */
void
streams_close_all(void)
{
	int			i;

	for (i = 0; i < nstreams; i++)
		stream_close(streams[i], STREAM_CLOSED);
}

/* Has a backend offered a socket that the worker has not taken yet? */
bool
streams_offered(void)
{
	return pg_atomic_read_u32(&member_streams->offered) != offers_seen;
}

bool
streams_readable(void)
{
	int			i;

	for (i = 0; i < nstreams; i++)
		if (streams[i]->readable)
			return true;
	return false;
}

bool
streams_events_stale(void)
{
	return events_stale;
}

/*
 * Add all sockets to a new wait event set.
 */
void
streams_add_events(WaitEventSet *set)
{
	int			i;

	for (i = 0; i < nstreams; i++)
		if (streams[i]->fd >= 0)
			AddWaitEventToSet(set, WL_SOCKET_READABLE, streams[i]->fd, NULL,
							  streams[i]);
	events_stale = false;
}

/*
 * Note that the wait event set has reported input on a stream.
 */
void
streams_event(void *stream)
{
	((PeerStream *) stream)->readable = true;
}
