/*-------------------------------------------------------------------------
 *
 * decision.h
 *	  What a member does at its start, as a function of the facts.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/start/decision.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_START_DECISION_H
#define PGQ_MEMBER_START_DECISION_H

/* ---------- the facts ---------- */

/* What the log and the store say that this instance is */
typedef enum StoredRole
{
	STORED_NOTHING,				/* this is its first start */
	STORED_OBSOLETE,			/* its creation was interrupted, or it is a
								 * founder that has not voted, and whose
								 * settings have changed */
	STORED_JOINING,				/* it asks to join, or awaits its first data */
	STORED_REJOINING,			/* it asks to join, and still has its old data */
	STORED_RECOVERING,			/* it has begun a new cluster from its data */
	STORED_SOLE_MEMBER,			/* of its cluster */
	STORED_MEMBER				/* one of several, which may still be founders */
} StoredRole;

/* Whether the log says that it is quarantined */
typedef enum StoredQuarantine
{
	QUARANTINE_NONE,
	QUARANTINE_AS_COPY,			/* only because its files are copies */
	QUARANTINE_OTHER
} StoredQuarantine;

/* Whether its files are those with which it last ran */
typedef enum FileState
{
	FILES_ORIGINAL,
	FILES_STOPPED_COPY,			/* copied after a clean shutdown */
	FILES_COPY,					/* copied at another or an unknown time */
	FILES_RESTORED				/* any other sign of lost writes */
} FileState;

/* How badly its relations are damaged (damage/README.md) */
typedef enum DamageExtent
{
	EXTENT_NONE,				/* or no worker has failed because of it */
	EXTENT_PARTIAL,				/* it still votes */
	EXTENT_TOTAL,				/* it can only exchange reports */
	EXTENT_IDENTITY				/* the log's meta page is lost too */
} DamageExtent;

/* What the settings say about a first start */
typedef enum FirstStart
{
	FIRST_FOUND,				/* pg_quorum.initial_cluster_state: not
								 * existing */
	FIRST_JOIN,					/* pg_quorum.initial_cluster_state: existing */
	FIRST_ETCD,					/* pg_quorum.etcd_data_dir is open */
	FIRST_ETCD_REFUSED			/* it is needed, and cannot be used */
} FirstStart;

typedef struct StartFacts
{
	StoredRole	role;
	StoredQuarantine quarantine;
	FileState	files;
	DamageExtent damage;
	FirstStart	first_start;
	bool		has_contents;	/* its store has the state of a cluster */
	bool		has_witnesses;	/* see stopped_copy_has_witnesses() */
	bool		forced;			/* pg_quorum.force_new_cluster is on, and has
								 * not acted since the server's start */
	bool		unsafe;			/* fsync or full_page_writes is off */
} StartFacts;

/* ---------- the decision ---------- */

/* Whether the log and the store are made anew, and as what */
typedef enum Creation
{
	CREATE_NOTHING,
	CREATE_FOUNDER,
	CREATE_FROM_ETCD,			/* a founder that takes etcd over */
	CREATE_JOINER
} Creation;

/* Whether it then makes a cluster of one member from its data, and why */
typedef enum Recovery
{
	RECOVER_NOTHING,
	RECOVER_RESUME,				/* that was requested before this start */
	RECOVER_FORCED,
	RECOVER_MOVED				/* the sole member's files were copied */
} Recovery;

/* What it does from then on */
typedef enum StartOutcome
{
	/* without a consensus core */
	START_IDLE,					/* until the server is restarted */
	START_WITHOUT_IDENTITY,		/* it is repaired when its cluster calls it */
	START_ASK_WITNESSES,		/* a copy that may keep its id */
	START_STAY_QUARANTINED,
	START_QUARANTINE,
	START_AWAIT_SAFE_SETTING,

	/* with an empty one */
	START_ASK_TO_REJOIN,
	START_AWAIT_REPAIR,

	/* with its log and its vote */
	START_JOIN,
	START_GO_ON
} StartOutcome;

typedef struct StartDecision
{
	Creation	creation;
	Recovery	recovery;
	bool		may_lack_writes;	/* that clients have seen; with a recovery */
	StartOutcome outcome;
} StartDecision;

/* Decide by the tables in README.md.  It reads nothing but its argument. */
extern StartDecision start_decide(const StartFacts *facts);

#endif							/* PGQ_MEMBER_START_DECISION_H */
