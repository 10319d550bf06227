/*-------------------------------------------------------------------------
 *
 * reports.c
 *	  What the members tell each other about their health.
 *
 * A few times a second, a batch that is sent anyway carries the report of its
 * sender.  Followers rarely talk to each other, so the leader passes on the
 * reports of all, and adds how far each one is behind.  Then the diagnosis
 * (src/health) and the judge's rulings are the same on every member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/reports.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/lineage/relative.h"
#include "member/lineage/search.h"
#include "member/lineage/yield.h"
#include "member/links/link.h"
#include "member/network/reserve.h"
#include "member/reports/ages.h"
#include "member/reports/backlog.h"
#include "member/reports/client_report.h"
#include "member/reports/effort.h"
#include "member/reports/naming.h"
#include "member/reports/reports.h"
#include "member/reports/standing.h"
#include "member/state/timeouts.h"
#include "member/usage/recent_use.h"
#include "member/volume/sizes.h"

Repair
reports_own_repair(void)
{
	if (!damage_is_noted() || worker->role == MEMBER_LEADER ||
		(worker->phase != PHASE_RUNNING && worker->phase != PHASE_DAMAGED) ||
		clock_exceeds(worker->repair_at, clock_now(), ELECTION_OVER_MS))
		return REPAIR_DENIED;
	return worker->repair;
}

static DamageReport
describe_damage(void)
{
	DamageNote	note = damage_get();

	return (DamageReport) {note.found_at, worker->handicap,
	reports_own_repair(), note.repairs, note.repaired_at, note.verified};
}

static Quorum__DamageReport *
encode_damage(const DamageReport *report)
{
	Quorum__DamageReport *message;

	if (report->found_at == 0 && report->repairs == 0 && report->verified == 0)
		return NULL;
	message = palloc(sizeof(*message));
	quorum__damage_report__init(message);
	message->found_at = report->found_at;
	message->handicap = report->handicap;
	message->repair = report->repair;
	message->repairs = report->repairs;
	message->repaired_at = report->repaired_at;
	message->verified = report->verified;
	return message;
}

static DamageReport
decode_damage(const Quorum__DamageReport *message)
{
	if (message == NULL)
		return (DamageReport) {0};
	return (DamageReport) {message->found_at,
		Min(message->handicap, HANDICAP_STOPPED),
		message->repair <= REPAIR_DUE ? message->repair : REPAIR_DENIED,
	message->repairs, message->repaired_at, message->verified};
}

static Quorum__Effort *
encode_effort(const Effort *effort)
{
	Quorum__Effort *message;

	if (!effort->known)
		return NULL;
	message = palloc(sizeof(*message));
	quorum__effort__init(message);
	message->slow_disk = effort->slow_disk;
	message->flush_ms = effort->flush_ms;
	message->waiting = effort->waiting;
	message->working = effort->working;
	message->unflushed = effort->unflushed;
	return message;
}

static Effort
decode_effort(const Quorum__Effort *message)
{
	if (message == NULL)
		return (Effort) {0};
	return (Effort) {
		.known = true,
		.slow_disk = message->slow_disk,
		.flush_ms = message->flush_ms,
		.waiting = message->waiting,
		.working = message->working,
		.unflushed = message->unflushed
	};
}

static Quorum__CatchUpReport *
encode_catch_up(const CatchUpReport *report)
{
	Quorum__CatchUpReport *message;

	if (report->term == 0 || worker->role != MEMBER_LEADER)
		return NULL;
	message = palloc(sizeof(*message));
	quorum__catch_up_report__init(message);
	message->by_snapshot = report->by_snapshot;
	message->bytes_left = report->bytes_left;
	message->rate = report->rate;
	message->write_rate = report->write_rate;
	message->outlook = report->outlook;
	message->seconds_left = report->seconds_left;
	message->bottleneck = report->bottleneck;
	return message;
}

static CatchUpReport
decode_catch_up(const Quorum__CatchUpReport *message, uint64 term)
{
	if (message == NULL)
		return (CatchUpReport) {0};
	return (CatchUpReport) {
		.term = term,
		.by_snapshot = message->by_snapshot,
		.bytes_left = message->bytes_left,
		.rate = message->rate,
		.write_rate = message->write_rate,
		.outlook = message->outlook <= OUTLOOK_NO_GAIN ? message->outlook :
		OUTLOOK_UNKNOWN,
		.seconds_left = message->seconds_left,
		.bottleneck = message->bottleneck <= BOTTLENECK_PROCESSOR ?
		message->bottleneck : BOTTLENECK_UNKNOWN
	};
}

static void
describe_self(MemberReport *report)
{
	Room		room = sizes_room();

	memset(report, 0, sizeof(*report));
	strlcpy(report->version, PGQ_VERSION, sizeof(report->version));
	report->size = gauge_get(&member_shared->space_in_use);
	report->disk_free = room.free;
	if (room.store_growth != ROOM_UNLIMITED)
		report->size_that_fits = report->size + room.store_growth;
	report->stalled = gauge_get(&member_shared->stalled_workers) > 0;
	report->clients = reserve_clients();
	report->room = reserve_room();
	clients_get_report(&report->client_report);
	report->damage = describe_damage();
	report->effort = effort_get();
	if (!clock_exceeds(worker->catch_up_at, clock_now(), SHOWN_MS))
		report->catch_up = worker->catch_up;
	for (int i = 0; i < Min(worker->npeers, MEMBER_MAX_PEERS); i++)
	{
		Peer	   *peer = &worker->peers[i];

		if (standing_seen(peer) < STANDING_SUSPENDED)
			report->unreached[report->nunreached++] = peer->id;
	}

	/* without its list of members it must not take itself for the only one */
	if (worker->store_lost && worker->npeers == 0 && worker->meta.npins > 0)
		report->unreached[report->nunreached++] = worker->meta.pins[0].id;
	if (worker->links != NULL)
	{
		report->lag = worker->links->lag;
		report->lag_term = worker->links->lag_term;
	}
	report->relative = *search_best_relative();
	report->never_led = worker->last_leader == 0;
	memcpy(report->outlived, worker->meta.outlived, sizeof(report->outlived));
}

static bool
is_leading(void)
{
	return worker->role == MEMBER_LEADER && worker->raft != NULL;
}

void
reports_get(Peer *peer, MemberReport *report)
{
	struct raft_status status;
	struct raft_peer_status progress;

	if (peer == NULL)
		describe_self(report);
	else
		*report = peer->report;
	report->standing = standing_of(peer);
	if (!is_leading())
		return;
	raft_status(worker->raft, &status);
	if (peer != NULL)
		report->damage.repair = peer->repair;
	report->catch_up = peer != NULL ? backlog_report(peer) :
		(CatchUpReport) {0};
	report->lag = report->lag_term = 0;
	if (peer == NULL)
		report->lag_term = status.term;
	else if (peers_progress(peer->id, &progress) && progress.match != 0)
	{
		report->lag = status.last - progress.match;
		report->lag_term = status.term;
	}
}

/* The report of a peer as a message; NULL stands for this member */
static Quorum__Report *
encode(Peer *peer)
{
	Quorum__Report *message = palloc(sizeof(*message));
	MemberReport *report = palloc(sizeof(*report));

	reports_get(peer, report);
	quorum__report__init(message);
	message->id = peer != NULL ? peer->id : worker->meta.member_id;
	message->version = report->version;
	message->relative = relative_encode(&report->relative);
	message->yields_to = peer == NULL ? yield_encode() : NULL;
	message->never_led = report->never_led;
	message->outlived = report->outlived;
	message->n_outlived = report->outlived[0] != 0 ? MEMBER_OUTLIVED : 0;
	message->size = report->size;
	message->disk_free = report->disk_free;
	message->size_that_fits = report->size_that_fits;
	message->stalled = report->stalled;
	message->clients = report->clients;
	message->room = report->room;
	message->client_report = client_report_encode(&report->client_report);
	recent_use_attach(message);
	message->damage = encode_damage(&report->damage);
	message->effort = encode_effort(&report->effort);
	message->catch_up = encode_catch_up(&report->catch_up);
	message->unreached = report->unreached;
	message->n_unreached = report->nunreached;
	message->has_lag = is_leading() && report->lag_term != 0;
	message->lag = message->has_lag ? report->lag : 0;
	message->standing = report->standing;
	return message;
}

void
reports_attach(Peer *peer, Quorum__PeerBatch *batch)
{
	ClockTime	now = clock_now();

	if (!clock_exceeds(peer->reported_at, now, RETRY_MS))
		return;
	peer->reported_at = now;
	ages_attach(batch);
	batch->reports = palloc((worker->npeers + 1) * sizeof(Quorum__Report *));
	batch->reports[batch->n_reports++] = encode(NULL);
	for (int i = 0; is_leading() && i < worker->npeers; i++)
		batch->reports[batch->n_reports++] = encode(&worker->peers[i]);
	if (!naming_must_send(&peer->naming_sent_at))
		return;
	for (size_t i = 0; i < batch->n_reports; i++)
	{
		ProtobufCBinaryData naming = naming_get(batch->reports[i]->id);

		if (batch->reports[i]->id != peer->id)
			batch->reports[i]->naming = bytes_copy(naming.data, naming.len);
	}
}

static void
decode(const Quorum__Report *message, MemberReport *report)
{
	strlcpy(report->version, message->version, sizeof(report->version));
	relative_decode(message->relative, &report->relative);
	report->never_led = message->never_led;
	for (size_t i = 0; i < MEMBER_OUTLIVED; i++)
		report->outlived[i] = i < message->n_outlived ?
			message->outlived[i] : 0;
	report->size = message->size;
	report->disk_free = message->disk_free;
	report->size_that_fits = message->size_that_fits;
	report->stalled = message->stalled;
	report->clients = message->clients;
	report->room = message->room;
	client_report_take(message->client_report, &report->client_report);
	report->damage = decode_damage(message->damage);
	report->effort = decode_effort(message->effort);
	report->nunreached = (int) Min(message->n_unreached, MEMBER_MAX_PEERS);
	for (int i = 0; i < report->nunreached; i++)
		report->unreached[i] = message->unreached[i];
}

void
reports_receive(uint64 from, const Quorum__PeerBatch *batch)
{
	struct raft_status status;

	if (batch->n_reports == 0)
		return;
	ages_receive(batch);
	yield_receive(batch->reports[0]->yields_to);
	raft_status(worker->raft, &status);

	/* its core hears nothing, but only a leader knows its own lag */
	if (worker->phase == PHASE_DAMAGED && batch->reports[0]->has_lag)
		status.leader = from;
	for (size_t i = 0; i < batch->n_reports; i++)
	{
		const Quorum__Report *message = batch->reports[i];
		Peer	   *peer = peers_find(message->id);
		uint64		lag_term = message->has_lag ? status.term : 0;

		if (peer != NULL && (message->id == from || from == status.leader))
		{
			decode(message, &peer->report);
			naming_set(peer->id, message->naming);
			recent_use_take(message);
		}
		if (from != status.leader)
			continue;
		if (peer != NULL)
		{
			peer->report.lag = message->lag;
			peer->report.lag_term = lag_term;
			peer->report.catch_up = decode_catch_up(message->catch_up,
													status.term);
			peer->report.standing = Min(message->standing, STANDING_WORKS);
		}
		else if (message->id == worker->meta.member_id)
		{
			worker->links->lag = message->lag;
			worker->links->lag_term = lag_term;
			worker->catch_up = decode_catch_up(message->catch_up, status.term);
			worker->catch_up_at = clock_now();
			worker->repair = decode_damage(message->damage).repair;
			worker->repair_at = clock_now();
		}
	}
}
