/*-------------------------------------------------------------------------
 *
 * catchup.c
 *	  Streaming a snapshot to a member that is too far behind.
 *
 * When the log does not contain the entries any more that a follower needs,
 * the core asks for a snapshot.  No snapshot is stored on disk.  Instead the
 * store itself is streamed as of its applied index.  It is sent in chunks on a
 * link of its own, while writes continue.
 *
 * The receiver builds the new store beside its current one.  With the last
 * chunk it gets the core's snapshot message.  If its core accepts that, the
 * new store replaces the current one in a single step.
 *
 * Both sides may crash at any time.  An incomplete copy is discarded at the
 * next start or when another stream begins, and the leader's core asks for a
 * snapshot again.
 *
 * The last chunk can be on its way for any time.  So the core waits until the
 * receiver acknowledges the snapshot.  In case it never does, the last chunk is
 * repeated, which a receiver answers when it has nothing left of the stream.
 *
 * While a snapshot is streamed, compaction removes nothing from the store.
 * The log is kept from the snapshot's index on, so that the receiver can
 * continue from there (upkeep/trim.c).  The snapshot is given up if there is no
 * room for either.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/catchup.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "member/leases/keywait.h"
#include "member/shmem/recent_changes.h"
#include "member/leases/released.h"
#include "member/leases/session_places.h"
#include "member/links/codec.h"
#include "member/membership/catchup.h"
#include "member/requests/requests.h"
#include "member/shmem/shared.h"
#include "member/shmem/stats.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"
#include "store/copy/snapshot.h"
#include "store/read/meta.h"

#define CHUNK_BYTES				(256 * 1024)

/* While clients are served, a pause is this many times as long as a chunk */
#define REST_FACTOR				4

/* A snapshot that is sent */
typedef struct Stream
{
	uint64		peer_id;
	uint64		number;			/* identifies this stream */
	uint64		term;			/* term of the core's snapshot message */
	uint64		index;			/* applied index of the snapshot */
	uint64		index_term;
	Quorum__StoreMeta *meta;
	StoreSnapshotReader *reader;
	uint32		generation;		/* of the store, when it began */
	MemoryContext context;
	uint64		next_chunk;
	uint64		bytes_sent;
	char	   *pending;		/* a chunk that could not be sent yet */
	uint32		pending_len;
	bool		have_pending;
	bool		done;			/* the last chunk was sent, */
	ClockTime	done_at;		/* and when it last was */
	struct Stream *next;
} Stream;

/* A snapshot that is received */
typedef struct Incoming
{
	bool		complete;		/* passed to the core, which may now ask to
								 * install it */
	uint64		from;
	uint64		stream;
	uint64		next_chunk;
	struct raft_snap snap;		/* what the state's meta says */
	StoreSnapshotWriter *writer;
	MemoryContext context;
} Incoming;

typedef struct Catchup
{
	Stream	   *streams;
	Timer		rest;			/* until their next chunks */
	uint64		held_from;		/* size of the store when the streams began to
								 * hold compaction back */
	int64		held_revision;	/* the last compaction that they held back */
	Incoming   *incoming;		/* NULL: none */
	ClockTime	version_logged;
} Catchup;

void
catchup_create(void)
{
	worker->catchup = MemoryContextAllocZero(worker->context, sizeof(Catchup));
}

/* ---------- sender ---------- */

/* Nothing more is read from the store, so compaction may go on */
static void
stream_release_store(Stream *stream)
{
	if (stream->reader == NULL)
		return;
	store_snapshot_end(stream->reader);
	stream->reader = NULL;
	worker->catchup->held_revision =
		store_meta(worker->store)->compacted_revision;
}

static void
stream_end(Stream *stream)
{
	Stream	  **link = &worker->catchup->streams;

	while (*link != stream)
		link = &(*link)->next;
	*link = stream->next;
	stream_release_store(stream);
	MemoryContextDelete(stream->context);
}

/*
 * Nothing more of this snapshot will arrive.  If all was sent, the core probes
 * whether it is installed.  Otherwise it asks for another one.
 */
static void
stream_stop(Stream *stream)
{
	if (worker->raft != NULL)
		(void) raft_report_snapshot(worker->raft, stream->peer_id,
									stream->done ? RAFT_SNAP_OK :
									RAFT_SNAP_FAILED);
	stream_end(stream);
}

static Stream *
stream_to(uint64 peer_id)
{
	Stream	   *stream;

	for (stream = worker->catchup->streams; stream != NULL;
		 stream = stream->next)
		if (stream->peer_id == peer_id)
			return stream;
	return NULL;
}

/*
 * Is compaction removing what earlier streams have kept?  The next snapshot
 * would contain that too, and one after the other would never let it finish.
 */
static bool
compaction_comes_first(void)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);

	return !catchup_active() && !worker->history_held &&
		meta->compact_done_revision <
		Min(worker->catchup->held_revision, meta->compacted_revision);
}

/*
 * catchup_start() -- start to stream a snapshot to a peer, because the core
 * has asked for it.
 *
 * Must be called in a turn of the worker.  Replaces an earlier stream to the
 * same peer.
 */
void
catchup_start(Peer *peer, const struct raft_msg *msg)
{
	Stream	   *stream = stream_to(peer->id);
	MemoryContext context;
	MemoryContext old;

	if (stream != NULL)
		stream_end(stream);

	/*
	 * Without checksums, own damage might not show while it is read.  A member
	 * that applies nothing takes no snapshot.
	 */
	if (damage_is_noted() ||
		peer->report.damage.handicap >= HANDICAP_NO_APPLY ||
		compaction_comes_first())
	{
		(void) raft_report_snapshot(worker->raft, peer->id, RAFT_SNAP_FAILED);
		return;
	}
	if (!catchup_active())
		worker->catchup->held_from = gauge_get(&member_shared->space_in_use);

	context = AllocSetContextCreate(worker->context, "pg_quorum state stream",
									ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(context);
	stream = palloc0(sizeof(Stream));
	stream->context = context;
	stream->peer_id = peer->id;
	stream->number = world_random_number();
	stream->term = msg->term;
	stream->reader = store_snapshot_begin(worker->tree_rel, &stream->meta);
	stream->generation = store_generation(worker->tree_rel);
	stream->index = stream->meta->applied_index;
	stream->index_term = stream->meta->applied_term;
	MemoryContextSwitchTo(old);
	stream->next = worker->catchup->streams;
	worker->catchup->streams = stream;
	ereport(LOG,
			(errmsg("streaming the state at index " UINT64_FORMAT " to member \"%s\"",
					stream->index, peer->name)));
}

/* Send the pending items, or the last chunk if there are none */
static bool
send_chunk(const Stream *stream, Peer *peer, uint64 number)
{
	Quorum__PeerBatch batch;
	Quorum__StateChunk chunk;
	Quorum__PeerSnapshot snapshot;

	quorum__peer_batch__init(&batch);
	quorum__state_chunk__init(&chunk);
	batch.chunk = &chunk;
	chunk.stream = stream->number;
	chunk.number = number;
	if (chunk.number == 0)
		chunk.meta = stream->meta;
	chunk.term = stream->term;
	if (stream->pending_len > 0)
	{
		chunk.items.data = (uint8_t *) stream->pending;
		chunk.items.len = stream->pending_len;
	}
	else
	{
		chunk.last = true;
		quorum__peer_snapshot__init(&snapshot);
		snapshot.index = stream->index;
		snapshot.term = stream->index_term;
		snapshot.configuration = stream->meta->configuration;
		chunk.snapshot = &snapshot;
	}
	return peers_send_state(peer, &batch);
}

/*
 * Send the next chunk.  Returns false if the link does not accept it now.  If
 * the link has failed, the stream is gone then.
 */
static bool
stream_send(Stream *stream, Peer *peer)
{
	if (!stream->have_pending)
	{
		MemoryContext old = MemoryContextSwitchTo(stream->context);

		stream->pending_len = store_snapshot_next(stream->reader,
												  worker->tree_rel,
												  CHUNK_BYTES,
												  &stream->pending);
		stream->have_pending = true;
		MemoryContextSwitchTo(old);
	}
	if (!send_chunk(stream, peer, stream->next_chunk))
		return false;

	stream->next_chunk++;
	stream->bytes_sent += stream->pending_len;
	stream->have_pending = false;
	if (stream->pending_len > 0)
		pfree(stream->pending);
	else
	{
		stream->done = true;
		stream->done_at = clock_now();
		stream_release_store(stream);
		stats_add(STAT_SNAPSHOTS_SENT, 1);
		ereport(LOG,
				(errmsg("state at index " UINT64_FORMAT " sent to member \"%s\" in " UINT64_FORMAT " chunks",
						stream->index, peer->name, stream->next_chunk)));
	}
	(void) raft_report_snapshot(worker->raft, peer->id, RAFT_SNAP_ALIVE);
	return true;
}

/*
 * Returns whether there is more to send at once.  Otherwise the link wakes the
 * worker when it takes more.
 */
static bool
stream_run(Stream *stream, Peer *peer)
{
	if (!stream->done)
		return stream_send(stream, peer);
	if (clock_exceeds(stream->done_at, clock_now(), RECHECK_MS))
	{
		stream->done_at = clock_now();
		(void) send_chunk(stream, peer, stream->next_chunk - 1);
	}
	return false;
}

/* Does the core still wait for this snapshot? */
static bool
stream_is_awaited(const Stream *stream)
{
	struct raft_peer_status progress;

	return worker->role == MEMBER_LEADER &&
		peers_progress(stream->peer_id, &progress) &&
		progress.state == RAFT_SNAPSHOT;
}

/*
 * catchup_run() -- send a chunk of each stream.  Must be called in a turn.
 *
 * A fast link would take all of the worker's time, so it pauses between two
 * chunks if it serves clients.
 */
void
catchup_run(bool serves_clients)
{
	ClockTime	began = clock_now();
	bool		more = false;
	Incoming   *in = worker->catchup->incoming;
	Stream	   *stream;
	Stream	   *next;

	for (stream = worker->catchup->streams; stream != NULL; stream = next)
	{
		Peer	   *peer = peers_find(stream->peer_id);

		next = stream->next;
		if (!stream_is_awaited(stream))
			stream_end(stream);
		else if (peer == NULL || damage_is_noted() ||
				 stream->generation != store_generation(worker->tree_rel))
			stream_stop(stream);
		else if (!timer_is_set(&worker->catchup->rest))
			more |= stream_run(stream, peer);
	}
	if (more && serves_clients)
	{
		ClockTime	now = clock_now();

		worker_wake_at(&worker->catchup->rest,
					   now + REST_FACTOR * Min(now - began, STEP_USEC));
	}
	else if (more)
		worker_again();

	/* its sender has given it up, and the log has come instead */
	if (in != NULL && !worker->applying && worker->applied >= in->snap.index)
		catchup_discard();
}

/*
 * catchup_keep_within() -- give up the snapshots after which the log does not
 * continue, as it begins at first.  Give up all if the store has grown by more
 * than room while compaction waits for them.
 */
void
catchup_keep_within(uint64 first, uint64 room)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	uint64		size = gauge_get(&member_shared->space_in_use);
	bool		store_fits = size <= worker->catchup->held_from + room ||
		meta->compact_done_revision >= meta->compacted_revision;
	Stream	   *stream;
	Stream	   *next;

	for (stream = worker->catchup->streams; stream != NULL; stream = next)
	{
		const Peer *peer = peers_find(stream->peer_id);

		next = stream->next;
		if (stream->done || (store_fits && stream->index + 1 >= first))
			continue;
		ereport(LOG,
				(errmsg("gave up streaming the state to member \"%s\"",
						peer != NULL ? peer->name : "?"),
				 errdetail("There is no room for what has been written since it began."),
				 errhint("The link to that member, or its disk, is too slow for the writes.")));
		stream_stop(stream);
	}
}

/*
 * Is a snapshot being sent?  Then compaction must not remove anything from the
 * store.
 */
bool
catchup_active(void)
{
	Stream	   *stream;

	for (stream = worker->catchup->streams; stream != NULL;
		 stream = stream->next)
		if (!stream->done)
			return true;
	return false;
}

SnapshotProgress
catchup_progress(uint64 peer_id)
{
	const Stream *stream = stream_to(peer_id);

	if (stream == NULL)
		return (SnapshotProgress) {0};
	return (SnapshotProgress) {stream->index, stream->bytes_sent, stream->done};
}

/* The argument for store_index_spare() */
int64
catchup_spares(void)
{
	int64		revision = 0;
	Stream	   *stream;

	for (stream = worker->catchup->streams; stream != NULL;
		 stream = stream->next)
		if (!stream->done)
			revision = Max(revision, store_snapshot_spares(stream->reader));
	return revision;
}

/*
 * The receiver has reported that it has no use for more of the snapshot.
 */
void
catchup_report(uint64 from, const Quorum__StateReport *report)
{
	Stream	   *stream = stream_to(from);

	if (stream != NULL && stream->number == report->stream && report->failed)
		stream_stop(stream);
}

/*
 * The link for snapshots was closed, so the receiver may have missed a chunk.
 */
void
catchup_peer_lost(uint64 id)
{
	Stream	   *stream = stream_to(id);

	if (stream != NULL)
		stream_stop(stream);
}

/* ---------- receiver ---------- */

/*
 * catchup_discard() -- discard a snapshot that was received but not installed.
 *
 * If the worker ends instead, the next start does so.
 */
void
catchup_discard(void)
{
	Incoming   *in = worker->catchup->incoming;

	if (in == NULL)
		return;
	store_install_abort(in->writer, worker->tree_rel);
	MemoryContextDelete(in->context);
	worker->catchup->incoming = NULL;
}

/* Does the store's file hold a part of a snapshot? */
bool
catchup_is_receiving(void)
{
	return worker->catchup->incoming != NULL;
}

static bool
incoming_has(uint64 from, const Quorum__StateChunk *chunk)
{
	const Incoming *in = worker->catchup->incoming;

	return in != NULL && in->from == from && in->stream == chunk->stream;
}

/*
 * Tell the sender of a chunk that its snapshot is of no use.  Returns false.
 * The rest of an old stream can arrive beside a new one, which goes on.
 */
static bool
incoming_fail(uint64 from, const Quorum__StateChunk *chunk)
{
	Peer	   *peer = peers_find(from);
	Quorum__PeerBatch *batch = peer != NULL ? peers_batch(peer) : NULL;

	if (incoming_has(from, chunk))
		catchup_discard();
	if (batch != NULL)
	{
		batch->report = palloc(sizeof(Quorum__StateReport));
		quorum__state_report__init(batch->report);
		batch->report->stream = chunk->stream;
		batch->report->failed = true;
	}
	return false;
}

/*
 * Can a state with this meta be installed?  If so, describe it for the core.
 */
static bool
describe_state(const Quorum__StoreMeta *meta, struct raft_snap *snap)
{
	if (meta == NULL)
		return false;
	if (meta->format < CLUSTER_VERSION_OLDEST ||
		meta->format > CLUSTER_VERSION_NEWEST)
	{
		if (worker_may_log(&worker->catchup->version_logged))
			ereport(LOG,
					(errmsg("cannot install snapshot from another member: the cluster version is %u, this pg_quorum knows versions %u to %u",
							meta->format, CLUSTER_VERSION_OLDEST,
							CLUSTER_VERSION_NEWEST),
					 errhint("Install the version of pg_quorum that the other members have.")));
		return false;
	}
	memset(snap, 0, sizeof(*snap));
	snap->index = meta->applied_index;
	snap->term = meta->applied_term;
	/* the store fills in a field of two bytes if it is missing */
	return quorum__store_meta__get_packed_size(meta) + 2 <= TREE_MAX_META_BYTES &&
		decode_configuration(meta->configuration, &snap->conf);
}

/* The first chunk has arrived.  NULL: its state cannot be installed. */
static Incoming *
incoming_begin(uint64 from, const Quorum__StateChunk *chunk)
{
	struct raft_snap snap;
	MemoryContext old;
	Incoming   *in;

	if (!describe_state(chunk->meta, &snap))
		return NULL;
	old = MemoryContextSwitchTo(AllocSetContextCreate(worker->context,
													  "pg_quorum incoming state",
													  ALLOCSET_DEFAULT_SIZES));
	in = palloc0(sizeof(Incoming));
	in->from = from;
	in->stream = chunk->stream;
	in->snap = snap;
	in->writer = store_install_begin(worker->tree_rel, chunk->meta);
	in->context = MemoryContextSwitchTo(old);
	ereport(LOG, (errmsg("receiving the state at index " UINT64_FORMAT,
						 snap.index)));
	return in;
}

/*
 * catchup_receive() -- process a chunk of a snapshot.  Must be called in a
 * turn.
 *
 * Returns true if the snapshot is complete and was passed to the core.  The
 * caller must then carry out the core's output, which installs the snapshot if
 * the core accepts it, and call catchup_discard().
 */
bool
catchup_receive(uint64 from, const Quorum__StateChunk *chunk)
{
	Incoming   *in;
	struct raft_msg msg = {0};

	if (chunk->number == 0 && chunk->term >= worker->meta.term)
	{
		catchup_discard();
		worker->catchup->incoming = incoming_begin(from, chunk);
	}
	in = worker->catchup->incoming;
	if (!incoming_has(from, chunk) || chunk->number > in->next_chunk)
		return incoming_fail(from, chunk);
	if (in->complete || chunk->number < in->next_chunk)
		return false;
	in->next_chunk++;

	if (chunk->items.len > 0)
	{
		MemoryContext old = MemoryContextSwitchTo(in->context);
		bool		fine = store_install_chunk(in->writer, worker->tree_rel,
											   (const char *) chunk->items.data,
											   chunk->items.len);

		MemoryContextSwitchTo(old);
		if (!fine)
		{
			ereport(LOG,
					(errmsg("chunk " UINT64_FORMAT " of the state is damaged",
							chunk->number)));
			return incoming_fail(from, chunk);
		}
	}
	if (!chunk->last)
		return false;
	if (!store_install_is_complete(in->writer))
		return incoming_fail(from, chunk);

	msg.type = RAFT_MSG_SNAP;
	msg.from = from;
	msg.to = worker->meta.member_id;
	msg.term = chunk->term;
	msg.snap = &in->snap;
	in->complete = true;
	if (raft_step(worker->raft, &msg, NULL) == RAFT_OK)
		return true;
	catchup_discard();
	return false;
}

/*
 * catchup_install() -- replace the store by the received snapshot, because the
 * core has accepted it.
 *
 * Called by ready_run(), in a turn.
 */
void
catchup_install(const struct raft_snap *snap)
{
	Incoming   *in = worker->catchup->incoming;
	List	   *places;
	MemoryContext old;

	if (in == NULL || !in->complete)
		elog(ERROR, "no state is there to be installed");
	Assert(snap->index == in->snap.index && snap->index > worker->applied);
	places = session_places_list(worker->tree_rel);
	/* before the state is replaced: the worker may fail after that */
	requests_overtaken();
	worker->lsn_written =
		store_install_finish(in->writer, worker->tree_rel, worker->log_rel,
							 &worker->meta, sizeof(MemberMeta));
	MemoryContextDelete(in->context);
	worker->catchup->incoming = NULL;

	old = MemoryContextSwitchTo(worker->context);
	store_close(worker->store);
	worker->store = store_open(worker->tree_rel);
	store_on_compaction(worker->store, history_needed);
	logring_close(worker->ring);
	worker->ring = logring_open(worker->log_rel);
	MemoryContextSwitchTo(old);

	worker->applied = worker->apply_to = snap->index;
	worker->applied_term = snap->term;
	released_forget();
	session_places_check(worker->tree_rel, places);
	publish_store_replaced(store_meta(worker->store)->revision);
	publish_revision(store_meta(worker->store)->revision, ALL_KEY_GROUPS);
	keywait_start();
	recent_changes_start(worker->store);
	worker->peers_changed = true;
	stats_add(STAT_SNAPSHOTS_RECEIVED, 1);
	ereport(LOG, (errmsg("state at index " UINT64_FORMAT " installed",
						 snap->index)));
}
