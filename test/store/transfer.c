/*-------------------------------------------------------------------------
 *
 * transfer.c
 *	  Moves a world to another tree with a snapshot, while it goes on.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  test/store/transfer.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/relation.h"
#include "storage/storage.h"
#include "utils/rel.h"

#include "build_requests.h"
#include "store/copy/snapshot.h"

#define LOG_TABLE	"store_test_transfer_log"

static void
drop_relation(Relation relation)
{
	char	   *name = pstrdup(RelationGetRelationName(relation));

	relation_close(relation, NoLock);
	drop_table(name);
}

void
world_transfer(World *world, uint32 chunk_bytes, void (*meanwhile) (World *world))
{
	Relation	sender = world->tree;
	Relation	receiver = make_tree(psprintf("store_test_after_%u", RelationGetRelid(sender)));
	Relation	log = make_log(LOG_TABLE);
	Quorum__StoreMeta *meta;
	StoreSnapshotReader *reader = store_snapshot_begin(sender, &meta);
	StoreSnapshotWriter *writer = store_install_begin(receiver, meta);
	char	   *chunk;
	uint32		len;

	logring_format(log, 0, 0, "log", 3);
	while ((len = store_snapshot_next(reader, sender, chunk_bytes, &chunk)) > 0)
	{
		expect(store_install_chunk(writer, receiver, chunk, len));
		if (meanwhile != NULL)
			meanwhile(world);
		store_index_spare(world->store, store_snapshot_spares(reader));
		while (store_index_step(world->store, sender))
			continue;
	}
	store_snapshot_end(reader);
	store_install_finish(writer, receiver, log, "log", 3);

	world->tree = receiver;
	world_replay(world);
	drop_relation(sender);
	drop_relation(log);
}
