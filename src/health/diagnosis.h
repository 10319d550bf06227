/*-------------------------------------------------------------------------
 *
 * diagnosis.h
 *	  The parts of a diagnosis, for the files of this folder.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/health/diagnosis.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_HEALTH_DIAGNOSIS_H
#define PGQ_HEALTH_DIAGNOSIS_H

#include "nodes/pg_list.h"

#include "health/applications.h"
#include "member/reports/serving.h"
#include "member/shmem/status.h"
#include "settings/tool.h"
#include "store/store.h"

/*
 * For a member whose peers have another authority.  It cannot tell whether they
 * have shut it out, or are new and empty.
 */
#define SHUT_OUT_ADVICE \
	"If the other machines have lost their data, this member may have the only copy of the data: " \
	"stop the members there, and run \"pg_quorum recover\" here.  " \
	"Only if they have the data and work without this member, it needs \"pg_quorum destroy\" and \"pg_quorum join\"."

/* The part of a quota from which there is a warning */
#define NEARLY_FULL		0.8

typedef enum Answer
{
	ANSWER_UNKNOWN,
	ANSWER_NO,
	ANSWER_YES
} Answer;

typedef enum Severity
{
	SEVERITY_CRITICAL,			/* clients fail */
	SEVERITY_WARNING,			/* something has failed, or will */
	SEVERITY_ADVICE
} Severity;

typedef struct Finding
{
	const char *id;
	Severity	severity;
	const char *text;
	const char *command;		/* NULL: no command mends it */
	const char *run_on;			/* name of a member; NULL: any */
	int			seconds;		/* for which it has lasted; 0: not known */
} Finding;

/* A member, as far as this one knows it */
typedef struct Known
{
	const Quorum__Member *record;
	const char *host;			/* NULL: it has no address */
	bool		is_self;
	Answer		reachable;
	Contact		contact;		/* by this member's own link */
	bool		suspended;
	bool		disk_low;
	bool		older;
	MemberReport report;
	uint64		rtt_usec;		/* 0: not known */
} Known;

typedef struct Diagnosis
{
	/* facts.c */
	Tool		tool;
	MemberStatus status;
	Serving		serving;
	MemberReport report;		/* its own, also while it has no members */
	bool		starting;
	bool		takes_part;		/* it hears the others, if they run */
	const Quorum__StoreMeta *meta;	/* NULL without a store */
	bool		nospace;		/* the alarms */
	bool		corrupt;
	Known	   *members;		/* sorted by name */
	int			nmembers;
	const Known *leader;		/* NULL: none is known */
	Roll		roll;			/* the members, for the judge */
	int			voters;
	int			working;		/* voters that take part */

	/* relatives.c */
	const Quorum__Lineage *lineage; /* NULL without a store */
	Relative	cluster;		/* this one */
	Relative	relative;		/* the foremost that a member finds */
	bool		yields;			/* this one should join that */

	/* applications.c */
	const char *viewer;			/* the only one that may be named; NULL: all */
	List	   *applications;	/* of ApplicationRow */

	/* verdict.c */
	const char *sentence;
	Answer		works;
	int			survives;		/* -1: not known */

	List	   *findings;
} Diagnosis;

/* facts.c */
extern void facts_gather(Diagnosis *d, Relation store);
extern bool facts_cannot_reach(const Known *from, const Known *to);
extern Ruling facts_judge(const Diagnosis *d, JudgeStep step, uint64 member);
extern const char *facts_host(const char *conninfo);	/* NULL: it has none */

/* document.c */
extern const char *public_address(const char *conninfo);

/* relatives.c; the last returns whether advice about members would mislead */
extern void relatives_gather(Diagnosis *d, Relation store);
extern Ruling relatives_judge_founding(const Diagnosis *d, Ruling ruling);
extern bool examine_relatives(Diagnosis *d);

/* fillers.c: a sentence about who has most of the store, or "" */
extern const char *fillers_name_largest(const Diagnosis *d);

/* Let the command of a finding list who has how much */
extern void fillers_advise_look(const Diagnosis *d, Finding *finding);

/* overload.c; names an application within a sentence */
extern const char *application_subject(const ApplicationRow *row);

/* slow.c */
extern bool has_slow_disk(const Diagnosis *d, const Known *member);

/* store.c; names disk_reserve in a finding, if that setting causes it */
extern void blame_reserve(Finding *finding);

/* verdict.c */
extern void verdict_reach(Diagnosis *d);

/* Does the member count for a majority now? */
static inline bool
is_working_voter(const Known *member)
{
	return !member->record->is_learner &&
		standing_takes_part(member->report.standing);
}

/* Does the status say that this member serves nobody, only for a slow flush? */
static inline bool
is_only_slow(const Diagnosis *d)
{
	return d->status.trouble == TROUBLE_SLOW_DISK && d->takes_part &&
		d->status.cause == CAUSE_NONE;
}

/* Has a leader said in the last seconds that this member catches up? */
static inline bool
is_catching_up(const Diagnosis *d)
{
	return d->report.catch_up.term != 0;
}

/* finding.c */
extern Finding *finding_add(Diagnosis *d, const char *id, Severity severity,
							const char *format, ...) pg_attribute_printf(4, 5);

/* Set the command of a finding, for each Tool.  NULL: there is none. */
extern void finding_mend(const Diagnosis *d, Finding *finding, const char *sql,
						 const char *command, const char *etcd);

/* The same for a command that must run on this member */
extern void finding_mend_here(const Diagnosis *d, Finding *finding,
							  const char *sql, const char *command,
							  const char *etcd);

/* A word of a shell command, quoted if necessary */
extern const char *shell_word(const char *word);

/* The findings about this member, the others, the store, and the setup */
extern void examine_self(Diagnosis *d);
extern void examine_members(Diagnosis *d);
extern void examine_slowness(Diagnosis *d);
extern void examine_fillers(Diagnosis *d);
extern void examine_overload(Diagnosis *d);
extern void examine_store(Diagnosis *d);
extern void examine_setup(Diagnosis *d);
extern void examine_names(Diagnosis *d);
extern void examine_connections(Diagnosis *d);
extern void examine_certificates(Diagnosis *d);
extern void examine_clients(Diagnosis *d);
extern void examine_listeners(Diagnosis *d);

/* May the current role learn who the clients are? */
extern bool may_see_clients(void);

/* The field "clients", as JSON */
extern const char *clients_document(void);

/* The command for a member whose certificate is not valid */
extern const char *expiry_remedy(void);

/* Those about stalled workers; returns whether there are any */
extern bool examine_stalls(Diagnosis *d);

#endif							/* PGQ_HEALTH_DIAGNOSIS_H */
