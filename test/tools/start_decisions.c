/*-------------------------------------------------------------------------
 *
 * start_decisions.c
 *	  Print the decision at a member's start for each combination of the facts.
 *
 * The first line names the columns.  The words are those of the tables in
 * src/member/start/README.md, with which t/identity/start_decision.pl compares
 * the output.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/tools/start_decisions.c
 *
 *-------------------------------------------------------------------------
 */
#include "c.h"

#include "member/start/decision.h"

static const char *const roles[] = {
	[STORED_NOTHING] = "nothing",
	[STORED_OBSOLETE] = "obsolete",
	[STORED_JOINING] = "joining",
	[STORED_REJOINING] = "rejoining",
	[STORED_RECOVERING] = "recovering",
	[STORED_SOLE_MEMBER] = "sole",
	[STORED_MEMBER] = "member"
};

static const char *const quarantines[] = {
	[QUARANTINE_NONE] = "none",
	[QUARANTINE_AS_COPY] = "copy",
	[QUARANTINE_OTHER] = "other"
};

static const char *const file_states[] = {
	[FILES_ORIGINAL] = "original",
	[FILES_STOPPED_COPY] = "stopped-copy",
	[FILES_COPY] = "copy",
	[FILES_RESTORED] = "restored"
};

static const char *const extents[] = {
	[EXTENT_NONE] = "none",
	[EXTENT_PARTIAL] = "partial",
	[EXTENT_TOTAL] = "total",
	[EXTENT_IDENTITY] = "identity"
};

static const char *const first_starts[] = {
	[FIRST_FOUND] = "found",
	[FIRST_JOIN] = "join",
	[FIRST_ETCD] = "etcd",
	[FIRST_ETCD_REFUSED] = "refused"
};

static const char *const booleans[] = {"no", "yes"};

static const char *const creations[] = {
	[CREATE_NOTHING] = "nothing",
	[CREATE_FOUNDER] = "founder",
	[CREATE_FROM_ETCD] = "takeover",
	[CREATE_JOINER] = "joiner"
};

static const char *const recoveries[] = {
	[RECOVER_NOTHING] = "nothing",
	[RECOVER_RESUME] = "resume",
	[RECOVER_FORCED] = "forced",
	[RECOVER_MOVED] = "moved"
};

static const char *const outcomes[] = {
	[START_IDLE] = "idle",
	[START_WITHOUT_IDENTITY] = "without-identity",
	[START_ASK_WITNESSES] = "ask-witnesses",
	[START_STAY_QUARANTINED] = "stay-quarantined",
	[START_QUARANTINE] = "quarantine",
	[START_AWAIT_SAFE_SETTING] = "await-safe-setting",
	[START_ASK_TO_REJOIN] = "ask-to-rejoin",
	[START_AWAIT_REPAIR] = "await-repair",
	[START_JOIN] = "join",
	[START_GO_ON] = "go-on"
};

/* Remove the last digit in this base from *number, and return it */
static int
take_digit(size_t *number, size_t base)
{
	size_t		digit = *number % base;

	*number /= base;
	return (int) digit;
}

/* Set the facts to the combination with this number; false if there is none */
static bool
get_combination(size_t number, StartFacts *facts)
{
	facts->role = take_digit(&number, lengthof(roles));
	facts->quarantine = take_digit(&number, lengthof(quarantines));
	facts->files = take_digit(&number, lengthof(file_states));
	facts->damage = take_digit(&number, lengthof(extents));
	facts->first_start = take_digit(&number, lengthof(first_starts));
	facts->has_contents = take_digit(&number, lengthof(booleans));
	facts->has_witnesses = take_digit(&number, lengthof(booleans));
	facts->forced = take_digit(&number, lengthof(booleans));
	facts->unsafe = take_digit(&number, lengthof(booleans));
	return number == 0;
}

int
main(void)
{
	StartFacts	facts;

	printf("role quarantine files damage first-start contents witnesses forced unsafe creation recovery outcome\n");
	for (size_t number = 0; get_combination(number, &facts); number++)
	{
		StartDecision decision = start_decide(&facts);

		printf("%s %s %s %s %s %s %s %s %s %s %s %s\n",
			   roles[facts.role], quarantines[facts.quarantine],
			   file_states[facts.files], extents[facts.damage],
			   first_starts[facts.first_start], booleans[facts.has_contents],
			   booleans[facts.has_witnesses], booleans[facts.forced],
			   booleans[facts.unsafe], creations[decision.creation],
			   recoveries[decision.recovery], outcomes[decision.outcome]);
	}
	return 0;
}
