/*-------------------------------------------------------------------------
 *
 * clients.c
 *	  The clients of this member, and their certificates.
 *
 * A member notes the certificates that its clients show, for the diagnosis, the
 * metrics and the command, and for the registry after an upgrade.
 *
 * Anybody who reaches a port can show any number of certificates, with any
 * names.  So the table has a share for each kind of client, and an entry gives
 * way only to one of its kind, and only while it has no connection.
 *
 * An entry stays until its room is needed, but is shown only for some minutes
 * after its last use.  So a certificate that was once accepted is recognized
 * when its authority has ended.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/clients.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/shmem.h"
#include "utils/timestamp.h"

#include "member/shmem/clients.h"
#include "member/shmem/shared.h"
#include "util/compat.h"

/* Longer than the two minutes for which gRPC may wait between attempts */
#define SHOWN_FOR_MS	(10 * 60 * 1000)

/* Enough for several reports to pass through the leader */
#define NEW_FOR_MS		5000

#define PROVEN_ROOM		512
#define ANONYMOUS_ROOM	32
#define STRANGERS_ROOM	16
#define ROOM			(PROVEN_ROOM + ANONYMOUS_ROOM + STRANGERS_ROOM)

/* The tickets below this one are the numbers of the entries, from 1 */
#define UNLISTED		(ROOM + 1)

typedef enum Share
{
	SHARE_PROVEN,
	SHARE_ANONYMOUS,			/* served without a certificate */
	SHARE_STRANGERS				/* refused, with a name that proves nothing */
} Share;

typedef struct Entry
{
	KnownClient client;
	ClientArrival arrival;		/* the same, in short */
	ClockTime	made_at;
	ClockTime	used_at;		/* when a connection last began or ended */
	bool		is_replaced;	/* see note_replacement() */
} Entry;

typedef struct ClientTable
{
	LWLock		lock;
	ClientCounts counts;
	int			nentries;
	Entry		entries[ROOM];
} ClientTable;

/* The connections of this process, by their tickets */
static uint32 own_connections[UNLISTED + 1];

Size
clients_shmem_size(void)
{
	return MAXALIGN(sizeof(ClientTable));
}

void
clients_shmem_init(void)
{
	ClientTable *table;
	bool		found;

	table = ShmemInitStruct("pg_quorum clients", sizeof(ClientTable), &found);
	member_shared->clients = table;
	if (found)
		return;
	memset(table, 0, offsetof(ClientTable, entries));
	LWLockInitialize(&table->lock, pgq_new_lock_tranche("pg_quorum clients"));
}

const char *
refusal_name(Refusal refusal)
{
	static const char *const names[REFUSAL_KINDS] = {
		[REFUSAL_OTHER] = "other",
		[REFUSAL_EXPIRED] = "expired",
		[REFUSAL_NOT_YET_VALID] = "not_yet_valid",
		[REFUSAL_REVOKED] = "revoked",
		[REFUSAL_UNKNOWN_AUTHORITY] = "unknown_authority",
		[REFUSAL_NO_CERTIFICATE] = "no_certificate",
		[REFUSAL_UNRECORDED] = "unrecorded"
	};

	return names[refusal];
}

bool
client_expires_soon(const KnownClient *client)
{
	return client->is_proven && client->refusal == REFUSAL_NONE &&
		timestamptz_to_time_t(GetCurrentTimestamp()) >= client->renew_from;
}

/* ---------- writing ---------- */

static Share
share_of(const KnownClient *client)
{
	if (client->is_proven)
		return SHARE_PROVEN;
	return client->refusal == REFUSAL_NONE ? SHARE_ANONYMOUS : SHARE_STRANGERS;
}

static uint32
hash_text(const char *text)
{
	return hash_bytes((const unsigned char *) text, (int) strlen(text));
}

static ClientArrival
arrival_of(const KnownClient *client)
{
	return (ClientArrival) {
		.fingerprint = client->fingerprint,
		.name = hash_text(client->name),
		.place = hash_combine(hash_text(client->address), client->uses_sql)
	};
}

/* The entry of this client in a share, or NULL */
static Entry *
find(const KnownClient *client, Share share)
{
	ClientTable *table = member_shared->clients;

	for (int i = 0; i < table->nentries; i++)
	{
		const KnownClient *other = &table->entries[i].client;

		if (other->fingerprint == client->fingerprint &&
			other->uses_sql == client->uses_sql && share_of(other) == share &&
			(client->fingerprint != 0 ||
			 strcmp(other->address, client->address) == 0))
			return &table->entries[i];
	}
	return NULL;
}

/* A blank entry for a further client of a share, or NULL */
static Entry *
make_room(Share share)
{
	ClientTable *table = member_shared->clients;
	static const int rooms[] = {PROVEN_ROOM, ANONYMOUS_ROOM, STRANGERS_ROOM};
	Entry	   *oldest = NULL;
	Entry	   *entry;
	int			taken = 0;

	for (int i = 0; i < table->nentries; i++)
	{
		entry = &table->entries[i];
		if (share_of(&entry->client) != share)
			continue;
		taken++;
		if (entry->client.connections == 0 &&
			(oldest == NULL || entry->used_at < oldest->used_at))
			oldest = entry;
	}
	entry = taken < rooms[share] ? &table->entries[table->nentries++] : oldest;
	if (entry != NULL)
		*entry = (Entry) {.made_at = clock_now()};
	return entry;
}

/* Note an attempt to connect.  Returns NULL if there is no room. */
static Entry *
note_attempt(const KnownClient *client)
{
	Entry	   *entry = find(client, share_of(client));
	uint32		connections;

	if (entry == NULL)
	{
		entry = make_room(share_of(client));
		member_shared->clients->counts.digests += client->has_digest;
	}
	if (entry == NULL)
		return NULL;
	connections = entry->client.connections;
	entry->client = *client;
	entry->client.connections = connections;
	entry->arrival = arrival_of(client);
	entry->used_at = clock_now();
	entry->is_replaced = false;
	return entry;
}

/*
 * A client that comes with a new certificate, to any member, needs no more
 * advice about its old one.  If another program at its address still uses
 * that, the next attempt shows it again.
 */
static void
note_replacement(const ClientArrival *arrival)
{
	ClientTable *table = member_shared->clients;

	for (int i = 0; i < table->nentries; i++)
	{
		Entry	   *old = &table->entries[i];

		if (old->arrival.fingerprint != arrival->fingerprint &&
			old->arrival.place == arrival->place &&
			(old->arrival.name == arrival->name ||
			 old->client.refusal == REFUSAL_NO_CERTIFICATE))
			old->is_replaced = true;
	}
}

void
clients_hear_of(const ClientArrival *arrival)
{
	ClientTable *table = member_shared->clients;

	LWLockAcquire(&table->lock, LW_EXCLUSIVE);
	note_replacement(arrival);
	LWLockRelease(&table->lock);
}

static void
uncount(ClientTicket ticket, uint32 connections)
{
	ClientTable *table = member_shared->clients;

	LWLockAcquire(&table->lock, LW_EXCLUSIVE);
	if (ticket == UNLISTED)
		table->counts.unlisted -= connections;
	else
	{
		table->entries[ticket - 1].client.connections -= connections;
		table->entries[ticket - 1].used_at = clock_now();
	}
	own_connections[ticket] -= connections;
	LWLockRelease(&table->lock);
}

static void
uncount_all(int code, Datum arg)
{
	for (ClientTicket ticket = 1; ticket <= UNLISTED; ticket++)
		if (own_connections[ticket] > 0)
			uncount(ticket, own_connections[ticket]);
}

ClientTicket
clients_enter(const KnownClient *client)
{
	ClientTable *table = member_shared->clients;
	static bool uncounts_at_exit = false;
	ClientArrival arrival = arrival_of(client);
	ClientTicket ticket = UNLISTED;
	Entry	   *entry;

	if (!uncounts_at_exit)
		on_shmem_exit(uncount_all, 0);
	uncounts_at_exit = true;

	LWLockAcquire(&table->lock, LW_EXCLUSIVE);
	if (client->is_proven)
		note_replacement(&arrival);
	entry = note_attempt(client);
	if (entry != NULL)
	{
		entry->client.connections++;
		ticket = (int) (entry - table->entries) + 1;
	}
	else
		table->counts.unlisted++;
	own_connections[ticket]++;
	LWLockRelease(&table->lock);
	return ticket;
}

void
clients_leave(ClientTicket ticket)
{
	if (ticket != 0)
		uncount(ticket, 1);
}

void
clients_refuse(const KnownClient *client, Refusal refusal)
{
	ClientTable *table = member_shared->clients;
	KnownClient refused = *client;
	const Entry *earlier;

	LWLockAcquire(&table->lock, LW_EXCLUSIVE);
	earlier = find(client, SHARE_PROVEN);
	if (earlier != NULL)
	{
		refused = earlier->client;
		memcpy(refused.address, client->address, sizeof(refused.address));
	}
	refused.refusal = refusal;
	(void) note_attempt(&refused);
	table->counts.refusals[refusal]++;
	LWLockRelease(&table->lock);
}

/* ---------- reading ---------- */

static bool
is_shown(const Entry *entry)
{
	return entry->client.connections > 0 ||
		(!entry->is_replaced &&
		 !clock_exceeds(entry->used_at, clock_now(), SHOWN_FOR_MS));
}

List *
clients_list(void)
{
	ClientTable *table = member_shared->clients;
	List	   *clients = NIL;

	LWLockAcquire(&table->lock, LW_SHARED);
	for (int i = 0; i < table->nentries; i++)
	{
		KnownClient *copy;

		if (!is_shown(&table->entries[i]))
			continue;
		copy = palloc(sizeof(*copy));
		*copy = table->entries[i].client;
		clients = lappend(clients, copy);
	}
	LWLockRelease(&table->lock);
	return clients;
}

ClientCounts
clients_get_counts(void)
{
	ClientTable *table = member_shared->clients;
	ClientCounts counts;

	LWLockAcquire(&table->lock, LW_SHARED);
	counts = table->counts;
	LWLockRelease(&table->lock);
	return counts;
}

/* Of a troubled client; the lowest is the most urgent */
static pg_time_t
urgency_of(const KnownClient *client)
{
	if (!client->is_proven)
		return PG_INT64_MAX;
	if (client->refusal == REFUSAL_REVOKED)
		return PG_INT64_MAX - 1;	/* somebody has wanted that */
	return client->refusal != REFUSAL_NONE ? PG_INT64_MIN : client->expires;
}

static void
add_trouble(ClientReport *report, const KnownClient *client)
{
	KnownClient *troubles = report->troubles;
	int			at = report->ntroubles;

	if (report->ntroubles < CLIENT_TROUBLES)
		report->ntroubles++;
	else
		report->left_off++;
	for (; at > 0 && urgency_of(client) < urgency_of(&troubles[at - 1]); at--)
	{
		if (at < CLIENT_TROUBLES)
			troubles[at] = troubles[at - 1];
	}
	if (at < CLIENT_TROUBLES)
		troubles[at] = *client;
}

/* The latest stranger stands for all, so that they cannot swell the reports */
static void
add_troubles(ClientReport *report)
{
	ClientTable *table = member_shared->clients;
	const Entry *stranger = NULL;

	for (int i = 0; i < table->nentries; i++)
	{
		const Entry *entry = &table->entries[i];
		const KnownClient *client = &entry->client;

		if ((client->refusal == REFUSAL_NONE && !client_expires_soon(client)) ||
			!is_shown(entry))
			continue;
		if (client->is_proven)
			add_trouble(report, client);
		else if (stranger == NULL || entry->used_at > stranger->used_at)
			stranger = entry;
	}
	if (stranger != NULL && report->ntroubles < CLIENT_TROUBLES)
		add_trouble(report, &stranger->client);
}

static void
add_arrivals(ClientReport *report)
{
	ClientTable *table = member_shared->clients;

	for (int i = 0; i < table->nentries; i++)
	{
		const Entry *entry = &table->entries[i];

		if (entry->client.is_proven && entry->client.refusal == REFUSAL_NONE &&
			report->narrivals < CLIENT_ARRIVALS &&
			!clock_exceeds(entry->made_at, clock_now(), NEW_FOR_MS))
			report->arrivals[report->narrivals++] = entry->arrival;
	}
}

void
clients_get_report(ClientReport *report)
{
	ClientTable *table = member_shared->clients;

	memset(report, 0, sizeof(*report));
	LWLockAcquire(&table->lock, LW_SHARED);
	add_troubles(report);
	add_arrivals(report);
	LWLockRelease(&table->lock);
}
