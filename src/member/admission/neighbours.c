/*-------------------------------------------------------------------------
 *
 * neighbours.c
 *	  Which applications have commands in the log, and what these cost.
 *
 * The log shows the applications of all members, but only by the names that
 * authentication needs.  A member knows those of its own clients in any case.
 * The two can differ for one caller, such as a superuser, so each is compared
 * only with its own kind.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/neighbours.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "member/admission/neighbours.h"
#include "member/requests/slots.h"
#include "member/state/timeouts.h"
#include "member/state/worker_state.h"

/* Stands for the members' own commands */
#define NOBODY					MAX_APPLICATIONS

typedef struct Admitted
{
	uint64		number;
	Application application;
} Admitted;

typedef struct Neighbours
{
	Admitted   *admitted;		/* by the index of the slot */
	Application last_admitted;
	Application last_logged;
	ClockTime	changed_at;		/* one of these two; 0: never */

	/* the batch: whose command is evaluated, and the time of each so far */
	Application current;
	ClockTime	since;
	int64		usec[NOBODY + 1];
	Application seen[NOBODY + 1];
	int			nseen;
} Neighbours;

void
neighbours_create(void)
{
	Neighbours *neighbours = palloc0(sizeof(Neighbours));

	neighbours->admitted =
		palloc0(member_shared->requests->slot_count * sizeof(Admitted));
	neighbours->last_admitted = neighbours->last_logged = NOBODY;
	neighbours->current = NOBODY;
	worker->neighbours = neighbours;
}

static void
note(Application *last, Application application)
{
	if (*last != application && *last != NOBODY)
		worker->neighbours->changed_at = clock_now();
	*last = application;
}

void
neighbours_note_admitted(uint64 number, Application application)
{
	worker->neighbours->admitted[SLOT_INDEX(number)] =
		(Admitted) {number, application};
	note(&worker->neighbours->last_admitted, application);
}

static Application
application_of(const Quorum__Command *command)
{
	Neighbours *neighbours = worker->neighbours;
	const char *name = command->user[0] != '\0' ? command->user : command->role;
	Application named = neighbours->last_logged;
	uint32		index = SLOT_INDEX(command->request);

	if (command->internal && name[0] == '\0')
		named = NOBODY;
	else if (named == NOBODY || strcmp(name, usage_name(named)) != 0)
	{
		named = usage_find(name);
		note(&neighbours->last_logged, named);
	}
	if (command->origin == member_shared->run_id &&
		index < (uint32) member_shared->requests->slot_count &&
		neighbours->admitted[index].number == command->request)
		return neighbours->admitted[index].application;
	return named;
}

void
neighbours_note_applying(const Quorum__Command *command)
{
	Neighbours *neighbours = worker->neighbours;
	Application application = command != NULL ? application_of(command) : NOBODY;
	Application before = neighbours->current;
	ClockTime	now;

	if (application == before && neighbours->since != 0)
		return;
	now = clock_now();
	if (neighbours->since != 0)
	{
		if (neighbours->usec[before] == 0)
			neighbours->seen[neighbours->nseen++] = before;
		neighbours->usec[before] += Max(now - neighbours->since, 1);
	}
	neighbours->current = application;
	neighbours->since = now;
}

/* The tree is written for all commands together, so each bears a part of that */
void
neighbours_charge(int64 usec)
{
	Neighbours *neighbours = worker->neighbours;
	int64		evaluating = 0;

	for (int i = 0; i < neighbours->nseen; i++)
		evaluating += neighbours->usec[neighbours->seen[i]];
	while (neighbours->nseen > 0)
	{
		Application application = neighbours->seen[--neighbours->nseen];

		if (application != NOBODY)
			usage_add(application, USAGE_USEC,
					  neighbours->usec[application] * usec / evaluating);
		neighbours->usec[application] = 0;
	}
	neighbours->since = 0;
}

bool
neighbours_exist(void)
{
	ClockTime	changed_at = worker->neighbours->changed_at;

	return changed_at != 0 &&
		!clock_exceeds(changed_at, clock_now(), NEIGHBOURS_MS);
}
