/*-------------------------------------------------------------------------
 *
 * bad_pages.c
 *	  Pages that a disk has lost, and how a server finds them.
 *
 * A bad page stays bad until it is written or cut off.  The raft worker gets a
 * real ERROR when it reads one.  A client only notes the damage and reads on,
 * so that the workloads need not know of it.
 *
 * This file also takes the place of damage_file.c and scrubber.c in
 * src/member/damage.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/bad_pages.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "bad_pages.h"
#include "member/damage/damage_file.h"
#include "member/damage/repair.h"

/* As in scrubber.c: the pause before a damaged member reads its pages again */
#define RECHECK_TIME	(10 * SECOND)

typedef struct BadPage
{
	bool		exists;
	StorageKind kind;
	BlockNumber block;			/* 0: it has zeroes; others cannot be read */
} BadPage;

/* By server.  These runs replace no disk. */
static BadPage bad_pages[SIM_MAX_SERVERS];
static DamageNote saved_notes[SIM_MAX_SERVERS];

/* ---------- the disk ---------- */

void
bad_pages_spoil_one(SimServer *server)
{
	StorageKind kind = sim_one_in(3) ? STORAGE_LOG : STORAGE_TREE;
	const SimFile *file = server->disk->files[kind];
	BlockNumber block;

	Assert(server->up && file->nblocks > 1);

	/* the low blocks are those that are in use most often */
	block = (BlockNumber) sim_spread(1, file->nblocks - 1);
	bad_pages[server->number] = (BadPage) {true, kind, block};
	sim_trait("bad_log", kind == STORAGE_LOG);
	sim_trace("block %u of \"%s\" goes bad at %s", block,
			  NameStr(file->class.relname), server->name);
	sim_count("damage: pages that cannot be read");
}

void
bad_pages_lose_first(SimServer *server, StorageKind kind)
{
	/* a page that was never written cannot be lost */
	server->disk->flushed = disk_wal_end(server->disk);
	if (server->up)
		sim_server_crash(server);
	disk_zero_page(server->disk, kind, 0);
	bad_pages[server->number] = (BadPage) {true, kind, 0};
	sim_trait("lost_log", kind == STORAGE_LOG);
	sim_trace("%s loses the first page of its %s", server->name,
			  kind == STORAGE_LOG ? "log" : "store");
	sim_count("damage: first pages lost");
	sim_server_start(server);
}

bool
bad_pages_exist(const SimServer *server)
{
	BadPage    *page = &bad_pages[server->number];

	/* the file may have become shorter */
	if (server->up && page->block >= server->disk->files[page->kind]->nblocks)
		page->exists = false;
	return page->exists;
}

void
bad_pages_recover(SimServer *server)
{
	Assert(!bad_pages_exist(server) || bad_pages[server->number].block != 0);
	sim_trace("the disk of %s reads all pages again", server->name);
	bad_pages[server->number].exists = false;
}

static bool
is_bad(const SimFile *file, BlockNumber block)
{
	const BadPage *page = &bad_pages[file->server->number];

	return bad_pages_exist(file->server) && page->kind == file->kind &&
		page->block == block;
}

void
bad_pages_read(SimFile *file, BlockNumber block)
{
	if (block == 0 || sim.checking || !is_bad(file, block))
		return;
	if (sim.process == sim.server->worker_process)
		ereport(ERROR,
				(errdamage_at(&file->relation, block, DAMAGE_PAGE),
				 errmsg("invalid page in block %u of relation \"%s\"", block,
						NameStr(file->class.relname))));
	storage_note_damage(&file->relation, block, DAMAGE_PAGE);
}

void
bad_pages_written(SimFile *file, BlockNumber block)
{
	if (is_bad(file, block))
		bad_pages[file->server->number].exists = false;
}

/* ---------- the note of damage ---------- */

void
damage_file_load(void)
{
	member_shared->damage = saved_notes[sim.server->number];
}

void
damage_file_update(void)
{
	DamageNote	note = damage_get();

	saved_notes[sim.server->number] = (DamageNote) {
		.found_at = note.found_at,
		.in_log = note.in_log,
		.block = note.block,
		.kind = note.kind,
		.repairs = note.repairs,
		.repaired_at = note.repaired_at
	};
}

/* ---------- the scrubber ---------- */

/* Read all pages.  Returns false, and notes the damage, if one is bad. */
static bool
scan_all_pages(void)
{
	const BadPage *page = &bad_pages[sim.server->number];

	sim_sleep(sim_spread(10 * MS, 3 * SECOND));
	if (!bad_pages_exist(sim.server))
		return true;
	damage_note(page->kind == STORAGE_LOG, page->block, DAMAGE_PAGE);
	return false;
}

static bool
may_scrub(void)
{
	return worker != NULL &&
		(worker->phase == PHASE_RUNNING || worker->cause == CAUSE_DAMAGED);
}

static void
scrubber_main(void *arg)
{
	for (;;)
	{
		DamageNote	before;
		uint64		to_verify;

		sim_sleep(damage_is_noted() ? RECHECK_TIME : SECOND);
		if (!may_scrub())
			continue;
		before = damage_get();
		to_verify = repair_peer_damage_id();
		if (before.found_at != 0)
		{
			if (scan_all_pages())
				damage_note_sound(&before, false);
		}
		else if (to_verify != 0 && to_verify != before.verified)
		{
			if (scan_all_pages())
				damage_note_verified(to_verify);
		}
		else if (sim_one_in(10))
			(void) scan_all_pages();
	}
}

void
bad_pages_start_server(SimServer *server)
{
	storage_damage_hook = damage_note;
	damage_file_load();
	(void) sim_spawn(server, "scrubber", scrubber_main, NULL);
}
