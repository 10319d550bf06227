/*-------------------------------------------------------------------------
 *
 * etcd_dirs.c
 *	  Data directories of etcd, in the place of src/backup/etcd_dir.c.
 *
 * The simulated etcd has had two leaders.  Each member has a prefix of the
 * second one's log, or entries of the first one that were never committed.
 * Such a stale tail may be longer than all other logs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/sim/etcd_dirs.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "backup/etcd_dir.h"
#include "etcd_dirs.h"
#include "store/copy/copy.h"
#include "util/bytes.h"

typedef struct OpenDir
{
	EtcdDir		dir;			/* must be first */
	MemoryContext context;
	const SimEtcdDir *source;
	uint64		import;
	int64		planned;		/* the revision that the load gives the store */
	CopyState	state;			/* of the load */
} OpenDir;

SimEtcd		sim_etcd;

static int	keys_per_chunk;

/* ---------- what etcd has done ---------- */

uint64
etcd_dirs_leader_term(uint64 index)
{
	return index < sim_etcd.term_begins ? sim_etcd.term - 1 : sim_etcd.term;
}

uint64
etcd_dirs_entry_term(const SimEtcdDir *dir, uint64 index)
{
	if (dir->has_stale_tail)
		return sim_etcd.term - 1;
	return etcd_dirs_leader_term(index);
}

char *
etcd_dirs_peer_url(const SimServer *server)
{
	return psprintf("http://%s:2380", server->name);
}

/* The directory of a member that the last leader has not needed */
static void
draw_lagging(SimEtcdDir *dir)
{
	int64		acknowledged = (int64) sim_etcd.acknowledged;

	dir->has_stale_tail = sim_one_in(2);
	if (dir->has_stale_tail)
		dir->last_index = sim_between((int64) sim_etcd.term_begins,
									  acknowledged + 20);
	else
		dir->last_index = sim_between(1, acknowledged);
}

void
etcd_dirs_draw(void)
{
	int			majority = sim.nfounders / 2 + 1;
	int			first = (int) sim_between(0, sim.nfounders - 1);

	keys_per_chunk = (int) sim_spread(1, 10);
	sim_etcd.cluster_id = sim_between(1, PG_INT64_MAX);
	sim_etcd.term = sim_spread(3, 1000);
	sim_etcd.acknowledged = sim_spread(2, 200);
	sim_etcd.term_begins = sim_between(1, (int64) sim_etcd.acknowledged);
	for (int i = 0; i < sim.nfounders; i++)
	{
		int			number = (first + i) % sim.nfounders;
		SimEtcdDir *dir = &sim_etcd.dirs[number];

		sim_etcd.member_ids[number] = sim_between(1, PG_INT64_MAX);
		if (i < majority)
			dir->last_index = sim_etcd.acknowledged + sim_between(0, 2);
		else
			draw_lagging(dir);

		/* it may have campaigned in vain */
		dir->term = etcd_dirs_entry_term(dir, dir->last_index);
		if (sim_one_in(4))
			dir->term += sim_between(1, 5);
	}
}

/* ---------- opening a directory ---------- */

static char **
url_array(char *url)
{
	char	  **urls = palloc(sizeof(char *));

	urls[0] = url;
	return urls;
}

static List *
list_members(const SimEtcdDir *source)
{
	int			client_port = source->flaw == DIR_OLD_MEMBERS ? 4001 : 2379;
	List	   *members = NIL;

	for (int i = 0; i < sim.nfounders; i++)
	{
		SimServer  *server = &sim.servers[i];
		Etcdserverpb__Member *member = palloc(sizeof(Etcdserverpb__Member));

		etcdserverpb__member__init(member);
		member->id = sim_etcd.member_ids[i];
		member->name = server->name;
		member->n_peerurls = 1;
		member->peerurls = url_array(etcd_dirs_peer_url(server));
		member->n_clienturls = 1;
		member->clienturls =
			url_array(psprintf("http://%s:%d", server->name, client_port));
		members = lappend(members, member);
	}
	return members;
}

EtcdDir *
etcd_dir_open(const char *path, const char **wrong)
{
	const SimEtcdDir *source = &sim_etcd.dirs[sim.server->number];
	MemoryContext context;
	MemoryContext old;
	OpenDir    *self;

	if (source->flaw == DIR_UNREADABLE)
	{
		*wrong = "The simulated directory cannot be read.";
		return NULL;
	}
	context = AllocSetContextCreate(CurrentMemoryContext, "etcd directory",
									ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(context);
	self = palloc0(sizeof(OpenDir));
	self->context = context;
	self->source = source;
	self->dir.cluster_id = sim_etcd.cluster_id;
	self->dir.member_id = sim_etcd.member_ids[sim.server->number];
	self->dir.members = list_members(source);
	self->dir.last_index = source->last_index;
	self->dir.last_term = etcd_dirs_entry_term(source, source->last_index);
	self->dir.term = source->term;
	self->dir.applied_index = source->last_index;
	self->dir.revision = (int64) source->last_index + 1;
	if (source->flaw == DIR_UNLOADABLE)
		self->dir.unloadable = "The simulated directory cannot be loaded.";
	MemoryContextSwitchTo(old);
	return &self->dir;
}

void
etcd_dir_close(EtcdDir *dir)
{
	MemoryContextDelete(((OpenDir *) dir)->context);
}

/* ---------- the load ---------- */

void
etcd_dir_begin(EtcdDir *dir, uint64 import, int64 revision)
{
	OpenDir    *self = (OpenDir *) dir;

	memset(&self->state, 0, sizeof(self->state));
	self->import = import;
	self->planned = revision;
	dir->keys = 0;
	sim_count("takeovers: loads begun");
}

static Quorum__CopyKey *
make_key(const SimEtcdDir *source, uint64 index)
{
	Quorum__CopyKey *key = palloc(sizeof(Quorum__CopyKey));
	uint64	   *term = palloc(sizeof(uint64));

	*term = etcd_dirs_entry_term(source, index);
	quorum__copy_key__init(key);
	key->key = bytes_of_string(psprintf("%c%d", ETCD_KEY_LETTER, (int) index));
	key->value = bytes_of(term, sizeof(uint64));
	key->create_revision = (int64) index + 1;
	key->mod_revision = key->create_revision;
	key->version = 1;
	return key;
}

/* Put the header, the next keys or the trailer into an empty chunk */
static void
fill_chunk(const OpenDir *self, Quorum__CopyChunk *chunk)
{
	uint64		keys_left = self->dir.last_index - self->state.keys;

	if (self->state.next == 0)
	{
		chunk->header = palloc(sizeof(Quorum__CopyHeader));
		quorum__copy_header__init(chunk->header);
		chunk->header->history = true;
		chunk->header->revision = self->dir.revision;
	}
	else if (keys_left > 0)
	{
		chunk->n_keys = Min(keys_left, (uint64) keys_per_chunk);
		chunk->keys = palloc(chunk->n_keys * sizeof(Quorum__CopyKey *));
		for (size_t i = 0; i < chunk->n_keys; i++)
			chunk->keys[i] = make_key(self->source, self->state.keys + i + 1);
	}
	else
	{
		chunk->trailer = palloc(sizeof(Quorum__CopyTrailer));
		quorum__copy_trailer__init(chunk->trailer);
	}
}

static Quorum__Command *
make_command(const OpenDir *self, const Quorum__CopyChunk *chunk)
{
	Quorum__Command *command = palloc(sizeof(Quorum__Command));
	Quorum__ImportRequest *request = palloc(sizeof(Quorum__ImportRequest));
	uint32		len;

	quorum__import_request__init(request);
	request->copy = self->import;
	request->number = chunk->number;
	request->items.data = (uint8 *) copy_pack(chunk, &len);
	request->items.len = len;
	request->last = chunk->trailer != NULL;
	if (chunk->header != NULL)
		request->planned_revision = self->planned;
	quorum__command__init(command);
	command->internal = true;
	command->op_case = QUORUM__COMMAND__OP_IMPORT;
	command->import = request;
	return command;
}

Quorum__Command *
etcd_dir_next(EtcdDir *dir, const char **wrong)
{
	OpenDir    *self = (OpenDir *) dir;
	Quorum__CopyChunk chunk = QUORUM__COPY_CHUNK__INIT;

	/* reading is slow, so that faults strike during the load */
	if (!sim.checking)
		sim_work(sim_spread(100, 200 * MS));
	if (self->source->flaw == DIR_BREAKS_IN_LOAD &&
		self->state.keys > dir->last_index / 2)
	{
		*wrong = "The simulated directory is damaged.";
		return NULL;
	}
	fill_chunk(self, &chunk);
	copy_number(&self->state, self->import, &chunk);
	*wrong = copy_admit(&self->state, &chunk);
	sim_check(*wrong == NULL, "a simulated chunk is not valid: %s", *wrong);
	dir->keys = self->state.keys;
	return make_command(self, &chunk);
}
