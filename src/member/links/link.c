/*-------------------------------------------------------------------------
 *
 * link.c
 *	  One connection to another member.
 *
 * A link connects as any client does, checks that quorum.raft_stream() belongs
 * to the extension, and calls it.  This puts the connection into COPY mode.
 * After that, each CopyData message
 * contains one batch of messages.  The peer sends no answers on the link.  If
 * it sends anything, it is an error message, and the link ends.
 *
 * Data that the peer does not read stays in the socket buffer of the peer,
 * then in that of this member, and then in libpq's output buffer.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/link.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#ifdef __linux__
#include <linux/tcp.h>
#include <netinet/in.h>
#endif

#include "common/pg_prng.h"
#include "libpq-fe.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "member/links/connection.h"
#include "member/links/instances.h"
#include "member/links/link.h"
#include "member/links/peer_head.h"
#include "member/links/proof.h"
#include "member/shared/stats.h"
#include "settings/settings.h"

#define CONNECT_TIMEOUT_MS		5000
#define RETRY_MIN_MS			50
#define RETRY_MAX_MS			2000
/*
 * Pauses before the next attempt after a refusal, in ms.  RETRY_REFUSED_MS is
 * the general one.
 */
#define RETRY_REFUSED_MS		5000
/*
 * after the server of the peer had no free connection.  Others may wait for the
 * next one too, so the link must try often to get it.
 */
#define RETRY_FULL_MS			100
/* after PEER_NOT_YET: the peer has not joined yet */
#define RETRY_NOT_YET_MS		300
/* after PEER_NOT_ADMITTED: this instance may not join */
#define RETRY_JOIN_MS			2000
#define BLOCKED_TIMEOUT_MS		10000
/*
 * A link that has been ready for this long, in ms, is considered as accepted
 * by the peer.
 */
#define SETTLED_MS				2000

/*
 * Also asks whether the library there is release 0836451, which would answer
 * each batch with an error.  It can be told by a setting that it lacks.
 */
#define LINK_CHECK_QUERY \
	"SELECT CASE WHEN pg_catalog.current_setting('pg_quorum.commit_mode', true) IS NULL" \
	" THEN EXISTS (SELECT FROM pg_catalog.pg_settings WHERE name = 'pg_quorum.request_timeout') END" \
	" FROM (" PEER_FUNCTIONS_QUERY ") AS functions"

bool		links_changed = true;

/* The number of the last batch that was sent, on any link */
static uint32 batches = 0;

Link *
link_create(Peer *peer, LinkKind kind)
{
	Link	   *link = MemoryContextAllocZero(worker->context, sizeof(Link));

	link->peer = peer;
	link->kind = kind;
	link->state = LINK_DOWN;
	link->retry_ms = RETRY_MIN_MS;
	link->wanted = kind != LINK_STATE;
	link->event_pos = -1;
	quorum__peer_batch__init(&link->batch);
	return link;
}

static char *
on_one_line(char *message)
{
	char	   *c;

	for (c = message; *c; c++)
		if (*c == '\n' || *c == '\t')
			*c = ' ';
	return message;
}

/*
 * libpq's last error message on one line, palloc'd.
 */
static char *
link_message(Link *link)
{
	return on_one_line(pchomp(PQerrorMessage(link->conn)));
}

static void
link_hang_up(Link *link)
{
	if (link->dial != NULL)
		link->conn = dial_end(link->dial);
	dial_close(link->conn);
	link->dial = NULL;
	link->conn = NULL;
}

/*
 * link_close() -- close a link.
 *
 * If why is not NULL, the link has failed for this reason.  The reason is
 * logged unless it is the same as the last time.
 */
void
link_close(Link *link, const char *why)
{
	bool		was_ready = link->state == LINK_READY;

	if (why != NULL &&
		(link->last_error == NULL || strcmp(link->last_error, why) != 0))
	{
		ereport(LOG,
				(errmsg("could not talk to member \"%s\": %s", link->peer->name,
						why)));
		if (link->last_error)
			pfree(link->last_error);
		link->last_error = MemoryContextStrdup(worker->context, why);
	}
	if (why != NULL)
		stats_add_peer(link->peer->id, PEER_STAT_FAILURES, 1);
	link_hang_up(link);
	link->state = LINK_DOWN;
	link->too_old = false;
	link->blocked = false;
	link->bytes_waiting = 0;
	link->has_input = false;
	link->event_pos = -1;
	links_changed = true;

	/*
	 * wait longer after each failure; a random part keeps the members from
	 * connecting to each other at the same moments
	 */
	link->retry_at = clock_plus_ms(clock_now(), link->retry_ms / 2 +
								   pg_prng_uint64_range(&pg_global_prng_state,
														0, link->retry_ms));
	link->retry_ms = Max(Min(link->retry_ms * 2, RETRY_MAX_MS),
						 Min(link->retry_ms, RETRY_REFUSED_MS));

	/* another version may be installed there before it comes back */
	if (was_ready && link->kind == LINK_EXPRESS)
		link->peer->version = 0;
	if (was_ready && worker->raft != NULL && link->kind == LINK_BULK)
		(void) raft_report_unreachable(worker->raft, link->peer->id);
	if (link->kind == LINK_STATE)
		peer_callbacks->state_lost(link->peer->id);
}

void
link_free(Link *link)
{
	link_hang_up(link);
	if (link->last_error != NULL)
		pfree(link->last_error);
	pfree(link);
}

/*
 * Start to connect.  No part of the conninfo may be logged, because it can
 * contain a password.
 */
static void
link_connect(Link *link)
{
	PeerConnection params;
	MemoryContext old;

	if (!peers_connection(link->peer->name, link->peer->conninfo, &params))
	{
		link_close(link, params.problem);
		link->retry_ms = RETRY_MAX_MS;
		return;
	}
	old = MemoryContextSwitchTo(worker->context);
	link->dial = dial_start(params.keywords, params.values, false,
							CONNECT_TIMEOUT_MS);
	MemoryContextSwitchTo(old);
	link->withheld = params.withheld;
	link->state = LINK_CONNECTING;
}

/*
 * Write as much of libpq's output as the socket accepts.
 */
static void
link_flush(Link *link)
{
	int			rc = PQflush(link->conn);

	if (rc < 0)
	{
		link_close(link, link_message(link));
		return;
	}
	if (rc == 0)
		link->bytes_waiting = 0;
	else if (!link->blocked)
		link->since = clock_now();
	link->blocked = rc == 1;
}

/*
 * Send a query, and wait for its result in this state.
 */
static void
link_query(Link *link, const char *query, LinkState state)
{
	if (PQsendQuery(link->conn, query) != 1)
	{
		link_close(link, link_message(link));
		return;
	}
	link->state = state;
	link->since = clock_now();
	links_changed = true;
	link_flush(link);
}

/*
 * The connection could not be established.
 */
static void
link_failed(Link *link, const DialFailure *failure)
{
	if (strcmp(failure->sqlstate, "53300") == 0)
		link->retry_ms = RETRY_FULL_MS;
	/* a server without memory logs many lines for each attempt */
	else if (strcmp(failure->sqlstate, "53200") == 0)
		link->retry_ms = RETRY_REFUSED_MS;
	if (link->withheld && failure->needs_password)
		link_close(link, "it asks for a password, which is not sent to an address that pg_quorum.peer_conninfo does not name");
	else
		link_close(link, failure->message);
}

/*
 * Go on connecting.  Then check what quorum.raft_stream() is there.
 */
static void
link_dial(Link *link)
{
	switch (dial_step(link->dial))
	{
		case DIAL_WAITING:
			break;
		case DIAL_ADVANCED:
			links_changed = true;
			break;
		case DIAL_CONNECTED:
			link->conn = dial_end(link->dial);
			link->dial = NULL;
			link_query(link, LINK_CHECK_QUERY, LINK_CHECKING);
			break;
		case DIAL_FAILED:
			link_failed(link, dial_failure(link->dial));
			break;
	}
}

/* ---------- answers ---------- */

/*
 * The peer has refused the connection or ended the stream: act on the SQLSTATE
 * of its error, and close the link.
 *
 * Only an error that a member has proved to be its own has a lasting effect.
 */
static void
link_refused(Link *link, const PGresult *res)
{
	const char *sqlstate = PQresultErrorField(res, PG_DIAG_SQLSTATE);
	const char *message = PQresultErrorField(res, PG_DIAG_MESSAGE_PRIMARY);
	char	   *why = pchomp(message ? message : PQresultErrorMessage(res));
	int			retry_ms = 0;

	if (why[0] == '\0')
		why = "connection closed";
	if (sqlstate == NULL)
		sqlstate = "";
	if (strcmp(sqlstate, "55000") == 0)
		link->retry_ms = RETRY_REFUSED_MS;
	else if ((strcmp(sqlstate, PEER_TWIN) == 0 ||
			  strcmp(sqlstate, PEER_REMOVED) == 0) &&
			 !proof_is_valid(sqlstate,
							 PQresultErrorField(res, PG_DIAG_CONSTRAINT_NAME)))
	{
		link->peer->refuses = true;
		link->retry_ms = RETRY_REFUSED_MS;
	}
	else if (strcmp(sqlstate, PEER_TWIN) == 0)
		phase_quarantine(CAUSE_LOST_STATE,
						 "Another instance bears this member's identity: this one is a copy, or was restored from one.");
	else if (strcmp(sqlstate, PEER_REMOVED) == 0)
	{
		phase_quarantine(CAUSE_REMOVED, NULL);
		retry_ms = RETRY_REFUSED_MS;
	}
	else if (strcmp(sqlstate, PEER_NOT_YET) == 0)
		retry_ms = RETRY_NOT_YET_MS;
	else if (strcmp(sqlstate, PEER_NOT_ADMITTED) == 0)
	{
		const char *detail = PQresultErrorField(res, PG_DIAG_MESSAGE_DETAIL);

		peer_callbacks->not_admitted(why, detail);
		retry_ms = RETRY_JOIN_MS;
	}
	else if (strcmp(sqlstate, PEER_NOT_REPLACED) == 0)
	{
		peer_callbacks->not_replaced();
		retry_ms = RETRY_JOIN_MS;
	}
	/* failures with a pause of their own are reported in other ways */
	link_close(link, retry_ms == 0 ? why : NULL);
	if (retry_ms > 0)
		link->retry_at = clock_plus_ms(clock_now(), retry_ms);
}

/*
 * Read the result of LINK_CHECK_QUERY.  If all is well, call
 * quorum.raft_stream() to enter COPY mode.
 */
static void
link_check(Link *link)
{
	PGresult   *res;

	if (PQconsumeInput(link->conn) != 1)
	{
		link_close(link, link_message(link));
		return;
	}
	while (!PQisBusy(link->conn))
	{
		res = PQgetResult(link->conn);
		if (res == NULL)
		{
			link->too_old = false;
			link_query(link, "CALL quorum.raft_stream()", LINK_ENTERING);
			return;
		}
		if (PQresultStatus(res) != PGRES_TUPLES_OK)
			link_close(link, link_message(link));
		else if (PQntuples(res) != 1)
			link_close(link, "extension \"pg_quorum\" does not exist in its database");
		else if (strcmp(PQgetvalue(res, 0, 0), "t") == 0)
		{
			/* one line in the log for all links */
			link_close(link, link->kind != LINK_EXPRESS ? NULL :
					   "its pg_quorum is too old; restart all members with the new version");
			link->too_old = true;
		}
		PQclear(res);
		if (link->state != LINK_CHECKING)
			return;
	}
}

/*
 * Read the answer to the call of quorum.raft_stream().
 */
static void
link_enter(Link *link)
{
	PGresult   *res;

	if (PQconsumeInput(link->conn) != 1)
	{
		link_close(link, link_message(link));
		return;
	}
	if (PQisBusy(link->conn))
		return;
	res = PQgetResult(link->conn);
	if (PQresultStatus(res) != PGRES_COPY_IN)
	{
		link_refused(link, res);
		PQclear(res);
		return;
	}
	PQclear(res);
	link->state = LINK_READY;
	link->ready_at = link->acked_at = clock_now();
	stats_add_peer(link->peer->id, PEER_STAT_CONNECTS, 1);
	link->retry_ms = RETRY_MIN_MS;
	/* a joining instance may not know the ids of the peers */
	if (link->kind == LINK_EXPRESS && !worker->meta.joining)
	{
		/* another instance may be there now */
		link->peer->heard = link->peer->met = link->peer->founders = 0;
		peers_greet(link->peer);
	}
}

/*
 * The peer has sent something on a link in COPY mode, which means that it ends
 * the stream.  libpq does not return an error before COPY mode has ended, so
 * end that first.
 */
static void
link_ended(Link *link)
{
	PGresult   *res;

	(void) PQputCopyEnd(link->conn, NULL);
	if (PQconsumeInput(link->conn) != 1)
	{
		link_close(link, link_message(link));
		return;
	}
	if (PQisBusy(link->conn))
	{
		/* the error message is not complete; do not wait for the rest */
		link_close(link, "connection closed");
		return;
	}
	res = PQgetResult(link->conn);
	link_refused(link, res);
	PQclear(res);
}

/*
 * link_poll() -- make as much progress with a link as is possible without
 * waiting.
 */
void
link_poll(Link *link, ClockTime now)
{
	if (link->state == LINK_DOWN && link->wanted && now >= link->retry_at)
		link_connect(link);
	switch (link->state)
	{
		case LINK_DOWN:
			break;

		case LINK_CONNECTING:
			link_dial(link);
			break;

		case LINK_CHECKING:
		case LINK_ENTERING:
			if (link->blocked)
				link_flush(link);
			if (link->state == LINK_CHECKING)
				link_check(link);
			else if (link->state == LINK_ENTERING)
				link_enter(link);
			if ((link->state == LINK_CHECKING ||
				 link->state == LINK_ENTERING) &&
				clock_exceeds(link->since, now, CONNECT_TIMEOUT_MS))
				link_close(link, "no answer in time");
			break;

		case LINK_READY:
			if (link->has_input)
			{
				link->has_input = false;
				link_ended(link);
				break;
			}
			if (link->last_error != NULL &&
				clock_exceeds(link->ready_at, now, SETTLED_MS))
			{
				pfree(link->last_error);
				link->last_error = NULL;
				if (link->kind == LINK_EXPRESS)
					link->peer->refuses = false;
				ereport(LOG,
						(errmsg("talking to member \"%s\" again",
								link->peer->name)));
			}
			if (link->blocked)
			{
				link_flush(link);
				if (link->state == LINK_READY && link->blocked &&
					clock_exceeds(link->since, now, BLOCKED_TIMEOUT_MS))
					link_close(link, "nothing was taken in time");
			}
			break;
	}
}

/*
 * link_retry_now() -- end the pause before the next attempt to connect.
 */
void
link_retry_now(Link *link)
{
	link->retry_ms = Min(link->retry_ms, RETRY_MIN_MS);
	if (link->state == LINK_DOWN)
		link->retry_at = Min(link->retry_at, clock_now());
}

/*
 * Pass a batch to libpq, in pieces if it is long.  bytes has room for a header
 * in front of the batch.  The header of each further piece is written over the
 * end of the piece before it, which libpq has copied by then.
 */
static bool
put_pieces(Link *link, PeerHead *head, char *bytes)
{
	do
	{
		size_t		size = Min(head->length - head->offset, PEER_PIECE_BYTES);

		memcpy(bytes + head->offset, head, sizeof(PeerHead));
		if (PQputCopyData(link->conn, bytes + head->offset,
						  sizeof(PeerHead) + size) != 1)
			return false;
		head->offset += size;
	} while (head->offset < head->length);
	return true;
}

/*
 * link_batches_sent() -- the number of the last batch that was sent on any
 * link.
 */
uint32
link_batches_sent(void)
{
	return batches;
}

/*
 * link_put_to() -- send one batch of messages.
 *
 * to is the id of the receiving member.  It is 0 if the receiver is the
 * instance at the link's address, whatever its id is.
 */
void
link_put_to(Link *link, uint64 to, Quorum__PeerBatch *batch)
{
	size_t		size;
	char	   *bytes;
	PeerHead	head;

	if (phase_is_unfounded())
	{
		batch->founders = worker->founders;
		batch->founders_stored = worker->meta.npins > 0;
	}
	batch->newest_version = CLUSTER_VERSION_NEWEST;
	size = quorum__peer_batch__get_packed_size(batch);
	bytes = MemoryContextAllocHuge(CurrentMemoryContext,
								   sizeof(PeerHead) + size);

	head.magic = PEER_MAGIC;
	head.version = PEER_VERSION(Max(link->peer->version,
									CLUSTER_VERSION_OLDEST));
	head.cluster_id = worker->meta.cluster_id;
	head.cluster_uid = worker->cluster_uid;
	head.from = worker->meta.member_id;
	head.from_instance = worker->meta.instance;
	head.to = to;
	head.to_instance = to != 0 ? instances_known(link->peer) : 0;
	head.incarnation = worker->meta.incarnation;
	head.nonce = worker->nonce;
	head.heard_nonce = to != 0 ? link->peer->heard_nonce : 0;
	head.heard_batch = to != 0 ? link->peer->heard_batch : 0;
	head.asks = to != 0 && (link->peer->newcomer != 0 || link->peer->probe_due);
	link->peer->probe_due = false;
	head.link = link->kind;
	head.batch = ++batches;
	head.length = size;
	head.offset = 0;
	quorum__peer_batch__pack(batch, (uint8_t *) bytes + sizeof(PeerHead));

	if (put_pieces(link, &head, bytes))
	{
		stats_add(STAT_MESSAGES_SENT, batch->n_messages);
		stats_add(STAT_BYTES_SENT, sizeof(PeerHead) + size);
		stats_add_peer(link->peer->id, PEER_STAT_MESSAGES_SENT,
					   batch->n_messages);
		stats_add_peer(link->peer->id, PEER_STAT_BYTES_SENT,
					   sizeof(PeerHead) + size);
		link->bytes_waiting += sizeof(PeerHead) + size;
		link_flush(link);
	}
	else
		link_close(link, link_message(link));
	pfree(bytes);
}

/*
 * link_socket() -- the socket of the link; PGINVALID_SOCKET if it has none.
 */
pgsocket
link_socket(const Link *link)
{
	return link->dial != NULL ? dial_socket(link->dial) : PQsocket(link->conn);
}

/*
 * link_is_stalled() -- has TCP lost data, and delivered none for an election
 * timeout?  If so, this stays true until the link works again.
 *
 * A peer that is slow to read causes no loss.
 */
bool
link_is_stalled(Link *link)
{
#ifdef __linux__
	struct tcp_info info = {0};
	socklen_t	size = sizeof(info);
	ClockTime	now = clock_now();

	if (link->state == LINK_READY &&
		getsockopt(link_socket(link), IPPROTO_TCP, TCP_INFO, &info, &size) == 0)
	{
		if (info.tcpi_lost == 0 || info.tcpi_bytes_acked != link->acked)
			link->acked_at = now;
		link->acked = info.tcpi_bytes_acked;
		link->stalled = clock_exceeds(link->acked_at, now,
									  setting_election_timeout);
	}
#endif
	return link->stalled;
}

/*
 * link_events() -- the socket events that the link waits for.
 */
uint32
link_events(const Link *link)
{
	if (link->state == LINK_CONNECTING)
		return dial_events(link->dial);
	if (link->blocked)
		return WL_SOCKET_READABLE | WL_SOCKET_WRITEABLE;
	return WL_SOCKET_READABLE;
}
