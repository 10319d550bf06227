/*-------------------------------------------------------------------------
 *
 * takeover.c
 *	  Founding a cluster from the data directories of etcd.
 *
 * Each member takes the ids and the members from its own directory.  The store
 * begins empty, and serves no client (StoreMeta.awaits_contents).  The members
 * tell each other how new their directories are.  A leader that has heard a
 * majority loads its directory through the log, or hands over to a member that
 * has a newer one.  Each leader begins the load anew.  Its last command opens the
 * store to clients.  README.md says why no acknowledged write is lost.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/membership/takeover.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "backup/etcd_dir.h"
#include "util/fault.h"
#include "address/address.h"
#include "member/links/peers.h"
#include "member/membership/identity.h"
#include "member/membership/takeover.h"
#include "member/requests/requests.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"
#include "settings/settings.h"
#include "store/read/meta.h"

/* Commands of the load that may be proposed and not applied */
#define LOAD_WINDOW				16

typedef struct Takeover
{
	EtcdDir    *dir;
	Quorum__EtcdPosition position;
	int			voters;			/* of etcd, also those that have never run */

	/* the load */
	uint64		term;			/* in which it has begun; 0: it has not */
	uint64		import;			/* its random number */
	bool		proposed;		/* all of it */
	StoreError	error;			/* of the first command that was refused */
	ClockTime	logged_at;
} Takeover;

static const Quorum__EtcdPosition none = QUORUM__ETCD_POSITION__INIT;

const char *
takeover_refusal(void)
{
	return member_shared->takeover_refusal;
}

static void
refuse(const char *why)
{
	snprintf(member_shared->takeover_refusal, MEMBER_REASON_LEN,
			 "The data directory of etcd cannot be taken over.  %s", why);
	ereport(LOG,
			(errmsg("could not take over the data directory of etcd"),
			 errdetail_internal("%s", why),
			 errhint("Correct pg_quorum.member_name or the directory, as the cause requires, and start the server again.")));
}

/* ---------- the directory ---------- */

const char *
takeover_check_members(const EtcdDir *dir)
{
	const Etcdserverpb__Member *self = NULL;
	bool		name_is_listed = false;
	ListCell   *lc;

	if (list_length(dir->members) > RAFT_MAX_MEMBERS)
		return psprintf("It has more than %d members.", RAFT_MAX_MEMBERS);
	foreach(lc, dir->members)
	{
		const Etcdserverpb__Member *member = lfirst(lc);

		if (member->id == dir->member_id)
			self = member;
		name_is_listed |= strcmp(member->name, setting_member_name) == 0;
		if (strlen(member->name) >= MEMBER_NAME_LEN)
			return psprintf("The name of member \"%s\" is too long.",
							member->name);
		if (address_from_urls(member->peerurls, member->n_peerurls) == NULL)
			return psprintf("Member \"%s\" has a peer URL that is not http or https with a host and a port.  Change it in etcd.",
							member->name);
	}
	if (self == NULL)
		return "Its member was removed from the cluster, or has not finished joining it.";
	if (self->name[0] == '\0')
		return "Its member has not finished joining the cluster.  Run etcd until it has.";
	if (name_is_listed && strcmp(self->name, setting_member_name) != 0)
		return psprintf("It belongs to member \"%s\", not to \"%s\".",
						self->name, setting_member_name);
	return NULL;
}

static bool
awaits_etcd(const Quorum__StoreMeta *meta)
{
	return meta->awaits_contents && !meta->origin->restore;
}

/*
 * After a discovery in DNS, each etcd has made up a name of its own for a
 * founder that has not published one.  Such names count only with all_names.
 */
static uint64
hash_members(List *records, bool all_names)
{
	uint64		hash = 0;
	ListCell   *lc;

	foreach(lc, records)
	{
		const Quorum__Member *record = lfirst(lc);
		bool		named = all_names || record->n_client_urls > 0;

		hash ^= initial_hash(psprintf(UINT64_FORMAT " %d %d", record->id,
									  record->is_learner, record->promote),
							 named ? record->name : "");
	}
	return hash;
}

/* Was the store made from a directory like the one that is open? */
static bool
fits(const Quorum__StoreMeta *meta)
{
	Founding	plan = {.origin = QUORUM__ORIGIN__INIT};

	plan.origin.majority = meta->origin->majority;
	takeover_plan(&plan);
	if (meta->origin->etcd_urls == 0)
	{
		/* release 1.1 has begun the takeover */
		plan.origin.etcd_members = hash_members(plan.members, true);
		plan.origin.etcd_urls = 0;
	}
	return founding_difference(meta->origin, &plan.origin) == NULL;
}

static void
close_directory(void)
{
	etcd_dir_close(worker->takeover->dir);
	pfree(worker->takeover);
	worker->takeover = NULL;
	worker->etcd_position = NULL;
}

/*
 * The directory is read anew at each start, because etcd may have run again
 * since an attempt that failed.
 */
bool
takeover_open(void)
{
	const Quorum__StoreMeta *founded = NULL;
	const char *wrong = NULL;
	MemoryContext old;
	Takeover   *t;
	EtcdDir    *dir;
	ListCell   *lc;

	if (setting_etcd_data_dir[0] == '\0')
		return true;
	if (identity_load() && store_is_formatted(worker->tree_rel) &&
		!founding_pending())
		founded = store_read_meta(worker->tree_rel);
	if (founded != NULL && !awaits_etcd(founded))
		return true;
	old = MemoryContextSwitchTo(worker->context);
	dir = etcd_dir_open(setting_etcd_data_dir, &wrong);
	MemoryContextSwitchTo(old);
	if (dir == NULL)
	{
		refuse(wrong);
		return false;
	}
	t = worker->takeover = MemoryContextAllocZero(worker->context,
												  sizeof(Takeover));
	t->dir = dir;
	wrong = takeover_check_members(dir);
	if (wrong == NULL && founded != NULL && !fits(founded))
		wrong = "Its cluster or its members are not those with which the takeover has begun.";
	if (wrong != NULL)
	{
		refuse(wrong);
		close_directory();
		return false;
	}
	foreach(lc, dir->members)
		t->voters += !((Etcdserverpb__Member *) lfirst(lc))->islearner;
	quorum__etcd_position__init(&t->position);
	t->position.term = dir->last_term;
	t->position.index = dir->last_index;
	t->position.revision = dir->revision;
	worker->etcd_position = &t->position;
	ereport(LOG,
			(errmsg("found a data directory of etcd, whose log ends at index " UINT64_FORMAT " of term " UINT64_FORMAT,
					dir->last_index, dir->last_term)));
	return true;
}

/* A member that has never run is one that was added and has not joined */
static Quorum__Member *
record_of(const Etcdserverpb__Member *member)
{
	Quorum__Member *record = palloc(sizeof(Quorum__Member));

	quorum__member__init(record);
	record->id = member->id;
	record->name = member->name;
	record->conninfo = address_from_urls(member->peerurls, member->n_peerurls);
	record->n_client_urls = member->n_clienturls;
	record->client_urls = member->clienturls;
	record->awaited = member->name[0] == '\0';
	record->is_learner = member->islearner || record->awaited;
	record->promote = record->is_learner && !member->islearner;
	return record;
}

void
takeover_plan(Founding *plan)
{
	const EtcdDir *dir;
	ListCell   *lc;

	Assert(worker->takeover != NULL);
	dir = worker->takeover->dir;
	plan->cluster_id = plan->origin.etcd_cluster = dir->cluster_id;
	plan->member_id = dir->member_id;
	plan->members = NIL;
	foreach(lc, dir->members)
	{
		Quorum__Member *record = record_of(lfirst(lc));
		const char *id = psprintf(UINT64_FORMAT, record->id);

		plan->members = lappend(plan->members, record);
		plan->origin.etcd_urls += initial_hash(id, record->conninfo);
		for (size_t i = 0; i < record->n_client_urls; i++)
			plan->origin.etcd_urls += initial_hash(id, record->client_urls[i]);
	}
	/* founders of release 1.1 begin with another store, and must not fit */
	plan->origin.etcd_members = hash_members(plan->members, false) ^
		plan->origin.etcd_urls;
}

void
takeover_continue_term(void)
{
	MemberMeta *meta = &worker->meta;
	uint64		etcd_term;

	if (worker->takeover == NULL || meta->joining)
		return;
	etcd_term = Max(worker->takeover->dir->term, worker->takeover->dir->last_term);
	if (etcd_term <= meta->term)
		return;
	if (founding_pending())
		meta->etcd_term = etcd_term;
	meta->term = etcd_term;

	/*
	 * With its vote used up, this member stores a higher term before it
	 * elects a leader.  founding_pending() relies on that.
	 */
	meta->vote = meta->member_id;
}

/* ---------- who loads ---------- */

/* A directory counts only if the cluster was founded from its kind */
void
takeover_receive(uint64 from, const Quorum__PeerBatch *batch)
{
	Peer	   *peer;

	if (likely(!awaits_etcd(store_meta(worker->store))) ||
		(peer = peers_find(from)) == NULL)
		return;
	peer->etcd_position = batch->etcd_position == NULL ||
		founding_difference(store_meta(worker->store)->origin, batch->origin) ?
		none : *batch->etcd_position;
}

static int
position_compare(const Quorum__EtcdPosition *a, const Quorum__EtcdPosition *b)
{
	if (a->term != b->term)
		return a->term < b->term ? -1 : 1;
	if (a->index != b->index)
		return a->index < b->index ? -1 : 1;
	return a->revision < b->revision ? -1 : a->revision > b->revision;
}

static bool
voted_in_etcd(const Takeover *t, uint64 id)
{
	ListCell   *lc;

	foreach(lc, t != NULL ? t->dir->members : NIL)
	{
		const Etcdserverpb__Member *member = lfirst(lc);

		if (member->id == id)
			return !member->islearner;
	}
	return false;
}

/*
 * Has the operator given the other members up, by pg_quorum.force_new_cluster
 * or quorum.new_cluster()?
 */
static bool
is_forced(const Takeover *t)
{
	return worker->npeers == 0 &&
		(worker->meta.forced_at != 0 ||
		 worker->meta.cluster_id != t->dir->cluster_id);
}

/* What the voters that can be reached have told of their directories */
typedef struct Survey
{
	int			heard;			/* voters of etcd, with this member */
	Peer	   *newer;			/* has the newest, if this member has not */
	bool		first;			/* none with an equal one has a lower id */
} Survey;

static Survey
survey(void)
{
	const Takeover *t = worker->takeover;
	const Quorum__EtcdPosition *newest = t != NULL ? &t->position : &none;
	Survey		result = {.first = true};

	result.heard = voted_in_etcd(t, worker->meta.member_id);
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];
		int			order;

		if (peer->is_learner || peer->etcd_position.index == 0 ||
			!peers_connected(peer))
			continue;
		result.heard += voted_in_etcd(t, peer->id);
		order = position_compare(&peer->etcd_position, newest);
		if (order > 0)
		{
			result.newer = peer;
			newest = &peer->etcd_position;
		}
		if (order > 0 || (order == 0 && peer->id < worker->meta.member_id))
			result.first = false;
	}
	return result;
}

/*
 * Clients are waiting, so the member that will load does not let an election
 * timeout pass first.
 */
void
takeover_tick(void)
{
	struct raft_status status;

	if (worker->takeover == NULL || worker->phase != PHASE_RUNNING)
		return;
	raft_status(worker->raft, &status);
	if (status.leader == 0 && !status.learner && founding_pending() &&
		survey().first)
		(void) raft_campaign(worker->raft);
}

/* ---------- the load ---------- */

static void
give_up(const char *why)
{
	refuse(why);
	phase_enter_later(PHASE_STARTING_OVER);
}

/* Why the store has refused a command of the load */
static const char *
explain(StoreError error)
{
	switch (error)
	{
		case STORE_REQUEST_TOO_LARGE:
			return "A value in it is too large.";
		case STORE_NUMBER_OUT_OF_RANGE:
			return "Its revision is too high.";
		default:
			return "Its keys, leases or users do not fit together.";
	}
}

/* Begin the load if this leader is the one to do it.  t may be NULL. */
static bool
begin_load(Takeover *t, uint64 term)
{
	Survey		others = survey();

	if (others.newer != NULL)
	{
		ereport(LOG,
				(errmsg("handing leadership over to member \"%s\"",
						others.newer->name),
				 errdetail("It has a newer data directory of etcd.")));
		(void) raft_transfer(worker->raft, others.newer->id);
		return false;
	}
	if (t == NULL)
		return false;
	if (others.heard <= t->voters / 2 && !is_forced(t))
	{
		if (worker_may_log(&t->logged_at))
			ereport(LOG,
					(errmsg("waiting for the data directories of a majority of etcd"),
					 errdetail("Only %d of its %d voters can be compared.",
							   others.heard, t->voters),
					 errhint("Start the others.  If they are lost, use pg_quorum.force_new_cluster.")));
		return false;
	}
	if (t->dir->unloadable != NULL)
	{
		give_up(t->dir->unloadable);
		return false;
	}
	t->term = term;
	t->import = world_random_number();
	t->proposed = false;
	t->error = STORE_OK;
	t->logged_at = clock_now();
	etcd_dir_begin(t->dir, t->import);
	ereport(LOG,
			(errmsg("loading the data directory of etcd, with a database of " UINT64_FORMAT " bytes",
					t->dir->size)));
	return true;
}

static void
propose_next(Takeover *t)
{
	const char *wrong = NULL;
	Quorum__Command *command = etcd_dir_next(t->dir, &wrong);

	if (command == NULL)
	{
		give_up(wrong);
		return;
	}
	command->import->takeover = true;
	t->proposed = command->import->last;
	if (!requests_propose(command))
		t->term = 0;
	worker_again();
	if (clock_exceeds(t->logged_at, clock_now(), LOG_PROGRESS_MS))
	{
		t->logged_at = clock_now();
		ereport(LOG,
				(errmsg("loaded " UINT64_FORMAT " changes of keys from the data directory of etcd",
						t->dir->keys)));
	}
}

static void
finish(Takeover *t)
{
	ereport(LOG,
			(errmsg("etcd is taken over at revision " INT64_FORMAT,
					store_meta(worker->store)->revision)));
	if (t->dir->lost_passwords > 0)
		ereport(WARNING,
				(errmsg("%d users were taken over without their passwords",
						t->dir->lost_passwords),
				 errhint("Set them with quorum.user_change_password().")));
	close_directory();
}

void
takeover_run(void)
{
	Takeover   *t = worker->takeover;
	struct raft_status status;

	if (likely(!awaits_etcd(store_meta(worker->store))))
	{
		if (t != NULL)
			finish(t);
		return;
	}

	/* an earlier leader's load may be complete in the log */
	raft_status(worker->raft, &status);
	if (status.role != RAFT_LEADER || status.transferee != 0 ||
		worker->applied_term != status.term)
		return;
	if ((t == NULL || t->term != status.term) && !begin_load(t, status.term))
		return;
	if (t->error != STORE_OK)
		give_up(explain(t->error));
	else if (!t->proposed && status.last - worker->applied < LOAD_WINDOW &&
			 !(FAULT_WANTED("hold_takeover") && t->dir->keys > 0))
		propose_next(t);
}

void
takeover_applied(const Quorum__Command *command, StoreError error)
{
	Takeover   *t = worker->takeover;

	if (unlikely(t != NULL) && t->error == STORE_OK && command != NULL &&
		command->op_case == QUORUM__COMMAND__OP_IMPORT &&
		command->import->copy == t->import)
		t->error = error;
}

const char *
takeover_progress(void)
{
	const Quorum__ImportState *import = store_meta(worker->store)->import;

	if (import != NULL)
		return psprintf("The cluster is taking etcd over, and has loaded " UINT64_FORMAT " changes of keys.",
						import->keys);
	return "The cluster is taking etcd over.  It needs the data directories of a majority of etcd's members.";
}
