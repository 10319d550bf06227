/*-------------------------------------------------------------------------
 *
 * probe.c
 *	  Telling a member that hangs from a call that takes long.
 *
 * The kernel of a frozen member still answers TCP's keepalives, and a call such
 * as lock() can be silent for days.  So while calls are silent, one of their
 * sessions opens another connection at intervals.  Any answer to that, also a
 * refusal, shows that the server runs.  The sessions share the result.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/proxy/probe.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "storage/shmem.h"
#include "storage/spin.h"

#include "connect/dial.h"
#include "proxy/internal.h"
#include "proxy/proxy.h"

/* The silence of a call before a probe, and the pause between two, in ms */
#define PROBE_EVERY_MS			2000

/* Time for the member to answer a probe, in ms */
#define PROBE_MS				5000

typedef struct Probes
{
	slock_t		mutex;
	uint64		server;			/* a hash of its address */
	ClockTime	next_at;
	ClockTime	failed_at;		/* start of the last one if it failed, or 0 */
} Probes;

static Probes *places;

Size
proxy_probes_size(void)
{
	return PROXY_PLACES * sizeof(Probes);
}

void
proxy_probes_init(void)
{
	bool		found;
	int			i;

	places = ShmemInitStruct("pg_quorum probes", proxy_probes_size(), &found);
	if (found)
		return;
	memset(places, 0, proxy_probes_size());
	for (i = 0; i < PROXY_PLACES; i++)
		SpinLockInit(&places[i].mutex);
}

static uint64
add_hash(uint64 hash, const char *text)
{
	return hash_bytes_extended((const unsigned char *) text, (int) strlen(text),
							   hash);
}

/* A conninfo or its name can stand for several servers; ask the right one */
Dial *
proxy_dial_probe(int member)
{
	const char *const keywords[] = {"dbname", "host", "hostaddr", "port",
		"application_name", NULL};
	const char *values[] = {list_nth(proxy_members(), member), NULL, NULL, NULL,
		"pg_quorum probe", NULL};
	const PGconn *conn = proxy_connection.conn;

	if (conn != NULL && member == proxy_connection.member)
	{
		values[1] = PQhost(conn);
		values[2] = PQhostaddr(conn);
		values[3] = PQport(conn);
	}
	return dial_start(keywords, values, true, 2 * PROBE_MS);
}

static bool
server_answers(void)
{
	Dial	   *dial = proxy_dial_probe(proxy_connection.member);
	DialState	state = dial_wait(dial, PROBE_MS, proxy_wait_event());

	dial_close(dial_end(dial));
	return state == DIAL_CONNECTED || state == DIAL_FAILED;
}

bool
proxy_member_hangs(ClockTime silent_since)
{
	const PGconn *conn = proxy_connection.conn;
	Probes	   *probes = &places[proxy_member_place(proxy_connection.member)];
	ClockTime	now = clock_now();
	uint64		server;
	bool		hangs;
	bool		due;

	if (!clock_exceeds(silent_since, now, PROBE_EVERY_MS))
		return false;
	server = add_hash(add_hash(add_hash(0, PQhost(conn)), PQhostaddr(conn)),
					  PQport(conn));
	SpinLockAcquire(&probes->mutex);
	if (probes->server != server)
		probes->next_at = probes->failed_at = 0;
	probes->server = server;
	hangs = probes->failed_at > silent_since;
	due = !hangs && now >= probes->next_at;
	if (due)					/* this session may end during the probe */
		probes->next_at = clock_plus_ms(now, PROBE_MS + PROBE_EVERY_MS);
	SpinLockRelease(&probes->mutex);
	if (!due)
		return hangs;

	hangs = !server_answers();
	if (hangs)
		proxy_note_silent(proxy_connection.member);
	SpinLockAcquire(&probes->mutex);
	if (probes->server == server)
	{
		probes->failed_at = hangs ? now : 0;
		probes->next_at = hangs ? 0 : clock_plus_ms(now, PROBE_EVERY_MS);
	}
	SpinLockRelease(&probes->mutex);
	return hangs;
}
