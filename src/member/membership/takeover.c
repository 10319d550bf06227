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
#include "member/membership/revision_clock.h"
#include "member/membership/takeover.h"
#include "member/reports/reach.h"
#include "member/requests/requests.h"
#include "member/state/initial.h"
#include "member/state/timeouts.h"
#include "member/world/world.h"
#include "migration/member/origin.h"
#include "settings/settings.h"
#include "store/read/meta.h"

/* Commands of the load that may be proposed and not applied */
#define LOAD_WINDOW				16

/* It exists while this member has its directory open */
typedef struct Takeover
{
	EtcdDir    *dir;
	Quorum__EtcdPosition position;	/* how new the directory is */
	int			voters;			/* of etcd, also those that have never run */

	/* the load */
	uint64		load_term;		/* in which it has begun; 0: it has not */
	uint64		import_id;		/* the random number in its commands */
	bool		all_proposed;
	StoreError	error;			/* of the first command that was refused */
	ClockTime	logged_at;
} Takeover;

/* Stands for a missing directory, and is older than any other */
static const Quorum__EtcdPosition no_position = QUORUM__ETCD_POSITION__INIT;

const char *
takeover_refusal(void)
{
	return member_shared->takeover_refusal;
}

/* Log the reason, and keep it for takeover_refusal() */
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
		if (strcmp(member->name, setting_member_name) == 0)
			name_is_listed = true;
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

/* A store that is to be restored from a copy awaits its contents too */
static bool
awaits_takeover(const Quorum__StoreMeta *meta)
{
	return meta->awaits_contents && !meta->origin->restore;
}

/*
 * After a discovery in DNS, each etcd has made up a name of its own for a
 * founder that has not published one.  So such names do not count.
 */
static uint64
hash_members(List *records)
{
	uint64		hash = 0;
	ListCell   *lc;

	foreach(lc, records)
	{
		const Quorum__Member *record = lfirst(lc);

		hash ^= initial_hash(psprintf(UINT64_FORMAT " %d %d", record->id,
									  record->is_learner, record->promote),
							 record->n_client_urls > 0 ? record->name : "");
	}
	return hash;
}

/* Was the store made from a directory like the one that is open? */
static bool
store_fits_directory(const Quorum__StoreMeta *meta)
{
	Founding	plan = {0};

	founding_init_origin(&plan.origin, meta->origin->cluster_version);
	plan.origin.majority = meta->origin->majority;
	takeover_plan(&plan);
	origin_in_stored_form(&plan.origin, plan.members, meta->origin);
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
 * The meta of a store with which this member may have taken part; else NULL.
 * This loads worker->meta, which founding_pending() needs.
 */
static const Quorum__StoreMeta *
read_founded_store(void)
{
	if (!identity_load())
		return NULL;
	if (!store_is_formatted(worker->tree_rel) || founding_pending())
		return NULL;
	return store_read_meta(worker->tree_rel);
}

static Takeover *
create_takeover(EtcdDir *dir)
{
	Takeover   *takeover = MemoryContextAllocZero(worker->context,
												  sizeof(Takeover));
	ListCell   *lc;

	takeover->dir = dir;
	foreach(lc, dir->members)
	{
		const Etcdserverpb__Member *member = lfirst(lc);

		if (!member->islearner)
			takeover->voters++;
	}
	quorum__etcd_position__init(&takeover->position);
	takeover->position.term = dir->last_term;
	takeover->position.index = dir->last_index;
	takeover->position.revision = dir->revision;
	return takeover;
}

/*
 * The directory is read anew at each start, because etcd may have run again
 * since an attempt that failed.
 */
bool
takeover_open(void)
{
	const Quorum__StoreMeta *founded;
	const char *problem = NULL;
	MemoryContext old;
	EtcdDir    *dir;

	if (setting_etcd_data_dir[0] == '\0')
		return true;
	founded = read_founded_store();
	if (founded != NULL && !awaits_takeover(founded))
		return true;
	old = MemoryContextSwitchTo(worker->context);
	dir = etcd_dir_open(setting_etcd_data_dir, &problem);
	MemoryContextSwitchTo(old);
	if (dir == NULL)
	{
		refuse(problem);
		return false;
	}
	worker->takeover = create_takeover(dir);
	problem = takeover_check_members(dir);
	if (problem == NULL && founded != NULL && !store_fits_directory(founded))
	{
		/*
		 * its store is from the others, and its outdated directory is of no
		 * use
		 */
		if (worker->meta.took_members)
		{
			close_directory();
			return true;
		}
		problem = "Its cluster or its members are not those with which the takeover has begun.";
	}
	if (problem != NULL)
	{
		refuse(problem);
		close_directory();
		return false;
	}
	worker->etcd_position = &worker->takeover->position;
	ereport(LOG,
			(errmsg("found a data directory of etcd, whose log ends at index " UINT64_FORMAT " of term " UINT64_FORMAT,
					dir->last_index, dir->last_term)));
	return true;
}

/* A member that has never run is one that was added and has not joined */
static Quorum__Member *
make_member_record(const Etcdserverpb__Member *member)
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
	uint64		urls = 0;
	ListCell   *lc;

	Assert(worker->takeover != NULL);
	dir = worker->takeover->dir;
	plan->cluster_id = dir->cluster_id;
	plan->origin.etcd_cluster = dir->cluster_id;
	plan->member_id = dir->member_id;
	plan->members = NIL;
	foreach(lc, dir->members)
	{
		Quorum__Member *record = make_member_record(lfirst(lc));
		const char *id = psprintf(UINT64_FORMAT, record->id);

		plan->members = lappend(plan->members, record);
		urls += initial_hash(id, record->conninfo);
		for (size_t i = 0; i < record->n_client_urls; i++)
			urls += initial_hash(id, record->client_urls[i]);
	}
	plan->origin.etcd_members = hash_members(plan->members) ^ urls;
	plan->origin.digest += urls;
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

void
takeover_receive(uint64 from, const Quorum__PeerBatch *batch)
{
	const Quorum__StoreMeta *meta = store_meta(worker->store);
	Peer	   *peer;

	if (likely(!awaits_takeover(meta)))
		return;
	peer = peers_find(from);
	if (peer == NULL)
		return;

	/* a directory counts only if it has the ids and members of this cluster */
	if (batch->etcd_position != NULL &&
		founding_difference(meta->origin, batch->origin) == NULL)
		peer->etcd_position = *batch->etcd_position;
	else
		peer->etcd_position = no_position;
}

/*
 * Positive if a is newer, negative if b is.  The logs are compared as in Raft's
 * elections; between equal ones, the revision of the database decides.
 */
static int
position_compare(const Quorum__EtcdPosition *a, const Quorum__EtcdPosition *b)
{
	if (a->term != b->term)
		return a->term < b->term ? -1 : 1;
	if (a->index != b->index)
		return a->index < b->index ? -1 : 1;
	if (a->revision != b->revision)
		return a->revision < b->revision ? -1 : 1;
	return 0;
}

/* Does the open directory list this member as a voter?  False if none is open. */
static bool
was_etcd_voter(uint64 id)
{
	ListCell   *lc;

	if (worker->takeover == NULL)
		return false;
	foreach(lc, worker->takeover->dir->members)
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
is_forced(const Takeover *takeover)
{
	return worker->npeers == 0 &&
		(worker->meta.forced_at != 0 ||
		 worker->meta.cluster_id != takeover->dir->cluster_id);
}

/* How this member's directory compares with those of the connected voters */
typedef struct Comparison
{
	int			voters;			/* of etcd that were compared, with this one */
	Peer	   *newer;			/* has the newest; NULL if this member has */
	bool		own_is_best;	/* it is the newest, and no member with an
								 * equal one has a lower id */
} Comparison;

/*
 * Compare our position in etcd's log with those of the connected voters.  The
 * newest is best, and among equals that of the lowest member id.
 */
static Comparison
compare_directories(void)
{
	const Quorum__EtcdPosition *newest = &no_position;
	Comparison	result = {.own_is_best = true};

	if (worker->takeover != NULL)
		newest = &worker->takeover->position;
	if (was_etcd_voter(worker->meta.member_id))
		result.voters++;
	for (int i = 0; i < worker->npeers; i++)
	{
		Peer	   *peer = &worker->peers[i];
		int			order;

		if (peer->is_learner || peer->etcd_position.index == 0)
			continue;

		/* an idle link stays open to a member that has given its directory up */
		if (!reach_is_reached(peer))
			continue;
		if (was_etcd_voter(peer->id))
			result.voters++;
		order = position_compare(&peer->etcd_position, newest);
		if (order > 0)
		{
			result.newer = peer;
			newest = &peer->etcd_position;
		}
		if (order > 0 || (order == 0 && peer->id < worker->meta.member_id))
			result.own_is_best = false;
	}
	return result;
}

void
takeover_tick(void)
{
	struct raft_status status;

	if (worker->takeover == NULL || worker->phase != PHASE_RUNNING)
		return;
	raft_status(worker->raft, &status);
	if (status.leader == 0 && !status.learner && founding_pending() &&
		compare_directories().own_is_best)
		(void) raft_campaign(worker->raft);
}

/* ---------- the load ---------- */

/* Refuse the takeover, and start over into the idle phase */
static void
give_up(const char *why)
{
	refuse(why);
	phase_enter_later(PHASE_STARTING_OVER);
}

/* Why the store has refused a command of the load */
static const char *
explain_refusal(StoreError error)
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

/* A takeover of etcd loses no write, but a return to a backup does. */
static int64
revision_after_load(const EtcdDir *dir)
{
	if (!dir->is_own_backup || setting_keep_revisions)
		return dir->revision;
	return revision_clock_recover(dir->revision);
}

/*
 * Begin the load and return true, if this leader is the one to do it.  takeover
 * is NULL if it has no directory, and can only hand over.
 */
static bool
begin_load(Takeover *takeover, uint64 term)
{
	Comparison	comparison = compare_directories();

	if (comparison.newer != NULL)
	{
		ereport(LOG,
				(errmsg("handing leadership over to member \"%s\"",
						comparison.newer->name),
				 errdetail("It has a newer data directory of etcd.")));
		(void) raft_transfer(worker->raft, comparison.newer->id);
		return false;
	}
	if (takeover == NULL)
		return false;
	if (comparison.voters <= takeover->voters / 2 && !is_forced(takeover))
	{
		if (worker_may_log(&takeover->logged_at))
			ereport(LOG,
					(errmsg("waiting for the data directories of a majority of etcd"),
					 errdetail("Only %d of its %d voters can be compared.",
							   comparison.voters, takeover->voters),
					 errhint("Start the others.  If they are lost, use pg_quorum.force_new_cluster.")));
		return false;
	}
	if (takeover->dir->unloadable != NULL)
	{
		give_up(takeover->dir->unloadable);
		return false;
	}
	takeover->load_term = term;
	takeover->import_id = world_random_number();
	takeover->all_proposed = false;
	takeover->error = STORE_OK;
	takeover->logged_at = clock_now();
	etcd_dir_begin(takeover->dir, takeover->import_id,
				   revision_after_load(takeover->dir));
	ereport(LOG,
			(errmsg("loading the data directory of etcd, with a database of " UINT64_FORMAT " bytes",
					takeover->dir->size)));
	return true;
}

static void
propose_next(Takeover *takeover)
{
	const char *problem = NULL;
	Quorum__Command *command = etcd_dir_next(takeover->dir, &problem);

	if (command == NULL)
	{
		give_up(problem);
		return;
	}
	command->import->takeover = true;
	takeover->all_proposed = command->import->last;

	/* a load cannot go on without one of its commands, so begin it again */
	if (!requests_propose(command))
		takeover->load_term = 0;
	worker_again();
	if (clock_exceeds(takeover->logged_at, clock_now(), LOG_PROGRESS_MS))
	{
		takeover->logged_at = clock_now();
		ereport(LOG,
				(errmsg("loaded " UINT64_FORMAT " changes of keys from the data directory of etcd",
						takeover->dir->keys)));
	}
}

static void
finish_takeover(Takeover *takeover)
{
	ereport(LOG,
			(errmsg("etcd is taken over at revision " INT64_FORMAT,
					store_meta(worker->store)->revision)));
	if (takeover->dir->lost_passwords > 0)
		ereport(WARNING,
				(errmsg("%d users were taken over without their passwords",
						takeover->dir->lost_passwords),
				 errhint("Set them with quorum.user_change_password().")));
	close_directory();
}

void
takeover_run(void)
{
	Takeover   *takeover = worker->takeover;
	struct raft_status status;

	if (likely(!awaits_takeover(store_meta(worker->store))))
	{
		if (takeover != NULL)
			finish_takeover(takeover);
		return;
	}

	/* apply the log first: an earlier leader's load may be complete in it */
	raft_status(worker->raft, &status);
	if (status.role != RAFT_LEADER || status.transferee != 0 ||
		worker->applied_term != status.term)
		return;
	if (takeover == NULL || takeover->load_term != status.term)
	{
		if (!begin_load(takeover, status.term))
			return;
	}
	if (takeover->error != STORE_OK)
	{
		give_up(explain_refusal(takeover->error));
		return;
	}
	if (takeover->all_proposed || status.last - worker->applied >= LOAD_WINDOW)
		return;
	if (FAULT_WANTED("hold_takeover") && takeover->dir->keys > 0)
		return;
	propose_next(takeover);
}

void
takeover_applied(const Quorum__Command *command, StoreError error)
{
	Takeover   *takeover = worker->takeover;

	if (likely(takeover == NULL) || takeover->error != STORE_OK)
		return;
	if (command != NULL && command->op_case == QUORUM__COMMAND__OP_IMPORT &&
		command->import->copy == takeover->import_id)
		takeover->error = error;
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
