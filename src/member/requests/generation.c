/*-------------------------------------------------------------------------
 *
 * generation.c
 *	  A proxy's write never gets into the log after a later one.
 *
 * A proxy's session that gives up on a member goes on with another one.  The
 * first may still have a write, and propose it at any later time.  So the
 * session numbers its connections, and each command names this generation.  A
 * command of a new generation supersedes all earlier generations:
 *
 * - A member that has applied it refuses their commands.
 * - A command says how far its member had applied the log.  The leader refuses
 *	 it if it has proposed a superseding command after that index.
 * - The leader knows only its own term.  So a member sends such commands only
 *	 when it has applied an entry of that term.
 *
 * No clock is involved, and applying a command is the same as without this.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/generation.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "storage/ipc.h"
#include "storage/proc.h"
#include "utils/guc.h"

#include "member/requests/generation.h"
#include "member/state/worker_state.h"

#include "util/compat.h"

/* Number of superseding commands that the leader remembers one by one */
#define REMEMBERED				256

/* A superseding command that this leader has proposed */
typedef struct Proposal
{
	uint64		index;			/* its entry is not later than this */
	uint64		session;
	uint64		generation;
} Proposal;

typedef struct Generations
{
	uint64		term;
	uint64		count;
	uint64		newest;			/* highest index of all */
	uint64		forgotten;		/* highest index of those not in the ring */
	Proposal	ring[REMEMBERED];
} Generations;

static char *setting;

/* ---------- the session on a member ---------- */

static bool
parse_setting(const char *text, SlotSender *sender)
{
	char	   *end;

	sender->session = strtou64(text, &end, 16);
	sender->generation = *end == '/' ? strtou64(end + 1, &end, 10) : 0;
	return *end == '\0' &&
		(sender->session == 0) == (sender->generation == 0);
}

static bool
check_setting(char **value, void **extra, GucSource source)
{
	SlotSender	sender;

	return parse_setting(*value, &sender) &&
		(sender.session == 0 || source == PGC_S_SESSION);
}

static void
set_sender(SlotSender sender)
{
	RequestSlot *slot = slot_at(pgq_my_procno());

	SpinLockAcquire(&slot->mutex);
	slot->sender = sender;
	SpinLockRelease(&slot->mutex);
}

/* Runs after the slot has been released, so no command loses its sender */
static void
forget_sender(int code, Datum arg)
{
	set_sender((SlotSender) {0});
}

static void
assign_setting(const char *value, void *extra)
{
	static bool registered = false;
	SlotSender	sender = {0};

	(void) parse_setting(value, &sender);
	if (MyProc == NULL || (sender.session == 0 && !registered))
		return;
	if (!registered)
		on_shmem_exit(forget_sender, (Datum) 0);
	registered = true;
	sender.supersedes = sender.generation > 1;
	set_sender(sender);
}

void
generation_install(void)
{
	DefineCustomStringVariable(GENERATION_SETTING,
							   "Names the session of a proxy, and its connection.",
							   "For internal use.",
							   &setting, "", PGC_USERSET,
							   GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE |
							   GUC_DISALLOW_IN_FILE | GUC_NO_RESET_ALL,
							   check_setting, assign_setting, NULL);
}

bool
generation_is_superseded(void)
{
	RequestSlot *slot = slot_at(pgq_my_procno());
	bool		superseded;

	SpinLockAcquire(&slot->mutex);
	superseded = slot->sender.superseded;
	SpinLockRelease(&slot->mutex);
	return superseded;
}

/* ---------- its member's worker ---------- */

/* A detached command is exempt: it only takes back what its session has done */
static bool
has_sender(const RequestSlot *slot)
{
	return !slot->head.detached && slot->sender.session != 0;
}

bool
generation_must_wait(const RequestSlot *slot, uint64 term)
{
	return has_sender(slot) && worker->applied_term != term;
}

/*
 * A proxy sends a statement only when it has the answer to the previous one.
 * So if another one follows the refusal, the connection was not superseded.
 */
bool
generation_refuses(RequestSlot *slot)
{
	if (!has_sender(slot) || !slot->sender.superseded)
		return false;
	slot->sender.superseded = false;
	return true;
}

/* protobuf merges concatenated messages into one */
size_t
generation_stamp(const RequestSlot *slot, char *end)
{
	Quorum__Command command = QUORUM__COMMAND__INIT;
	Quorum__Sender sender = QUORUM__SENDER__INIT;

	if (!has_sender(slot))
		return 0;
	sender.session = slot->sender.session;
	sender.generation = slot->sender.generation;
	sender.supersedes = slot->sender.supersedes;
	sender.applied = worker->applied;
	command.sender = &sender;
	Assert(quorum__command__get_packed_size(&command) <= GENERATION_STAMP_BYTES);
	return quorum__command__pack(&command, (uint8_t *) end);
}

void
generation_applied(const Quorum__Command *command)
{
	int			i;

	if (command == NULL || command->sender == NULL ||
		!command->sender->supersedes)
		return;
	for (i = 0; i < MaxBackends; i++)
	{
		SlotSender *local = &slot_at(i)->sender;

		SpinLockAcquire(&slot_at(i)->mutex);
		if (local->session == command->sender->session)
		{
			if (local->generation < command->sender->generation)
				local->superseded = true;
			else if (local->generation == command->sender->generation)
				local->supersedes = false;	/* once is enough */
		}
		SpinLockRelease(&slot_at(i)->mutex);
	}
}

/* The snapshot may include a superseding command of any session */
void
generation_skipped_log(void)
{
	int			i;

	for (i = 0; i < MaxBackends; i++)
	{
		SpinLockAcquire(&slot_at(i)->mutex);
		slot_at(i)->sender.superseded = true;
		SpinLockRelease(&slot_at(i)->mutex);
	}
}

/* ---------- the leader ---------- */

void
generation_create(void)
{
	worker->generations = palloc0(sizeof(Generations));
}

/* May a command have superseded the sender without its member knowing? */
static bool
may_be_superseded(const Quorum__Sender *sender, uint64 index)
{
	Generations *proposed = worker->generations;
	uint64		i;

	if (sender->applied >= Min(proposed->newest, index - 1))
		return false;
	if (sender->applied < proposed->forgotten)
		return true;
	for (i = 0; i < Min(proposed->count, REMEMBERED); i++)
		if (proposed->ring[i].session == sender->session &&
			proposed->ring[i].generation > sender->generation)
			return true;
	return false;
}

bool
generation_admits(const Quorum__Command *command, uint64 term, uint64 index)
{
	Generations *proposed = worker->generations;
	const Quorum__Sender *sender = command->sender;

	if (sender == NULL)
		return true;
	if (proposed->term != term)
	{
		memset(proposed, 0, sizeof(*proposed));
		proposed->term = term;
	}
	if (may_be_superseded(sender, index))
		return false;
	if (sender->supersedes)
	{
		Proposal   *place = &proposed->ring[proposed->count++ % REMEMBERED];

		proposed->forgotten = Max(proposed->forgotten, place->index);
		proposed->newest = Max(proposed->newest, index);
		*place = (Proposal) {index, sender->session, sender->generation};
	}
	return true;
}
