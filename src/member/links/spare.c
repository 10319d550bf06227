/*-------------------------------------------------------------------------
 *
 * spare.c
 *	  A second connection for a link that seems dead.
 *
 * Silence does not tell a dead connection from a slow one, or from a peer that
 * hangs.  So a link that is silent is only doubted.  It goes on using its
 * connection, and dials a spare.  The one that the peer reports on first stays.
 * If all members are slow, a doubt costs a login, and loses no message.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/spare.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/links/arrivals.h"
#include "member/links/moving.h"
#include "member/links/sending.h"
#include "member/links/spare.h"
#include "member/state/timeouts.h"

/*
 * A spare must deliver more than the largest packet.  Where those are lost, it
 * would be no better, and would only hide that the link is stalled.
 */
#define TRIAL_BYTES		10000

/*
 * The silence after which a link is doubted.  A connection that was slow to
 * open has a long way.  No client waits for a snapshot, and all of it would be
 * sent again.
 */
static long
patience_ms(const Link *link)
{
	long		opening = clock_ms_between(link->current.dialed_at,
										   link->ready_at);

	if (link->kind == LINK_STATE)
		return LINK_TIMEOUT_MS;
	return LINK_DOUBT_MS + Min(opening, LINK_DOUBT_MS);
}

/*
 * Ask for an answer on the spare.  This also reports on the peer's spare, for
 * which there may be no other way.
 */
static void
try_spare(Link *link)
{
	Quorum__PeerBatch batch = QUORUM__PEER_BATCH__INIT;
	bool		is_trial = link->spare.sent == 0;
	uint64		trial = link->spare.awaited;

	if (is_trial)
	{
		batch.padding.len = TRIAL_BYTES;
		batch.padding.data = palloc0(TRIAL_BYTES);
	}
	arrivals_attach(link->peer, &batch);
	link->peer->probe_due = true;
	if (!sending_put(link, &link->spare, &batch))
		worker_again();

	/* the peer need not keep up with the questions that follow the trial */
	link->spare.awaited = is_trial ? link->spare.sent : trial;
}

static void
give_up_spare(Link *link)
{
	sending_close(&link->spare);
	link_pause(link);
	if (link->kind == LINK_EXPRESS)
		moving_try_other(link->peer);
}

void
spare_suspect(Link *link)
{
	LinkConnection *current = &link->current;
	Quorum__PeerBatch empty = QUORUM__PEER_BATCH__INIT;
	ClockTime	now = clock_now();

	if (link->ready && !arrivals_are_awaited(current))
		link_put(link, &empty);
	if (!link->ready)
		return;
	arrivals_await(current);
	current->moved_at = Min(current->moved_at,
							clock_plus_ms(now, -patience_ms(link)));
	current->missed_at = now;
	link->doubted = true;
	worker_again();
}

/* What has struck the express link has probably struck the others too */
static void
take_spare(Link *link)
{
	ereport(LOG,
			(errmsg("replaced a silent connection to member \"%s\"",
					link->peer->name)));
	if (link->kind == LINK_EXPRESS)
	{
		spare_suspect(link->peer->links[LINK_BULK]);
		spare_suspect(link->peer->links[LINK_STATE]);
	}
	link_take_spare(link);
}

void
spare_tick(Link *link)
{
	long		silence = link->ready ? arrivals_silence(link) : 0;

	if (!link->doubted && silence >= patience_ms(link))
	{
		link->doubted = true;
		worker_again();
	}

	/* the peer answers, and a new connection may at least pass small packets */
	if (link->kind != LINK_EXPRESS &&
		silence >= patience_ms(link) + LINK_DEAD_MS)
		link_close(link);
	else if (link->spare.sent == 0)
		return;
	else if (clock_exceeds(link->spare.dialed_at, clock_now(), LINK_DEAD_MS))
		give_up_spare(link);
	else
		try_spare(link);
}

void
spare_poll(Link *link)
{
	OutgoingState state;

	if (!link->doubted)
		return;

	/* a report may first tell of bytes that came just before the silence */
	if (arrivals_silence(link) < patience_ms(link) / 2)
	{
		link->doubted = false;
		link->pause_ms = LINK_PAUSE_MIN_MS;
		sending_close(&link->spare);
		return;
	}
	if (link->spare.out == NULL)
	{
		if (timer_is_set(&link->pause))
			return;
		sending_open(link, &link->spare);
	}
	state = network_poll(link->spare.out);
	if (state == OUTGOING_FAILED)
	{
		link_report_failure(link, network_error(link->spare.out));
		give_up_spare(link);
	}
	else if (state == OUTGOING_OPENING)
		return;
	else if (link->spare.sent == 0)
		try_spare(link);
	else if (!arrivals_are_awaited(&link->spare))
		take_spare(link);
}
