/*-------------------------------------------------------------------------
 *
 * export.c
 *	  Export: a consistent logical copy of the store, chunk by chunk.
 *
 * The copy is of the state that is published when the export begins: the keys
 * as of its revision, the leases as of its applied index, users and roles as
 * of its auth revision.  All three are versioned, so writes can continue, and
 * between two chunks the export only keeps its position.
 *
 * None of these versions may be removed before the export ends.  Other readers
 * notice when a compaction has removed what they need, and start over or give
 * up.  An export may take longer than the time between two compactions, so it
 * would never finish that way.  Instead it prevents this member from removing
 * anything, by a heavyweight lock that ends with the transaction however the
 * transaction ends.  The lock is of a kind that nothing else uses, on an
 * object that does not exist; the writer only tries to get it and never waits.
 * Compactions still take effect for all other readers; only their space is
 * freed later.
 *
 * Users and roles are few.  They are all read at the beginning, and again if
 * they have changed meanwhile.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/copy/export.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "util/bytes.h"
#include "store/auth/auth.h"
#include "store/copy/copy.h"
#include "store/provenance/reader.h"
#include "store/read/meta.h"
#include "store/read/read.h"

#include "storage/damage.h"
#include "util/compat.h"

int			store_export_bytes = 256 * 1024;

/* Approximate memory for an item in addition to its key and value */
#define ITEM_BYTES		64

typedef enum ExportPhase
{
	EXPORT_HEADER,
	EXPORT_AUTH,
	EXPORT_LEASES,
	EXPORT_PROVENANCE,
	EXPORT_KEYS,
	EXPORT_TRAILER,
	EXPORT_END
} ExportPhase;

struct StoreExport
{
	MemoryContext context;
	ExportPhase phase;
	uint32		generation;		/* of the store */
	Quorum__StoreMeta *meta;
	uint64		cluster_id;
	const char *version;
	uint64		copy;
	uint64		number;
	uint64		keys;
	uint64		leases;
	StoreAuthItem *auth_items;
	int			nauth;
	int			auth_done;
	uint64		next_lease;		/* id */
	int64		next_revision;	/* of the times and authors */
	char	   *next_key;
	uint32		next_key_len;
	uint8		digest[PG_SHA256_DIGEST_LENGTH];
};

Quorum__StoreMeta *
store_read_state(Relation tree, StoreAuthItem **auth_items, int *nauth)
{
	for (;;)
	{
		Quorum__StoreMeta *meta = store_read_meta(tree);
		MetaHead	head;

		*auth_items = read_auth_items(tree, meta, nauth);
		read_head(tree, &head);
		if (head.auth_revision == meta->auth_revision)
			return meta;
		CHECK_FOR_INTERRUPTS();
	}
}

StoreExport *
store_export_begin(Relation tree, uint64 cluster_id, const char *version)
{
	StoreExport *copy = palloc0(sizeof(StoreExport));

	copy->context = CurrentMemoryContext;
	copy->cluster_id = cluster_id;
	copy->version = pstrdup(version);
	if (!pg_strong_random(&copy->copy, sizeof(copy->copy)))
		ereport(ERROR,
				(errcode(ERRCODE_INTERNAL_ERROR),
				 errmsg("could not generate a random number")));
	copy->copy |= 1;			/* not 0 */
	copy->next_key = palloc(STORE_MAX_KEY_BYTES + 1);
	copy->next_key[0] = '\0';
	/* The smallest possible key is a single zero byte. */
	copy->next_key_len = 1;

	copy->generation = tree_generation(tree);
	copy->meta = store_read_state(tree, &copy->auth_items, &copy->nauth);
	return copy;
}

static void
fill_header(StoreExport *copy, Quorum__CopyChunk *chunk)
{
	Quorum__CopyHeader *header = palloc(sizeof(*header));

	quorum__copy_header__init(header);
	header->cluster_id = copy->cluster_id;
	header->revision = copy->meta->revision;
	header->keys = copy->meta->live_keys;
	header->auth_enabled = copy->meta->auth_enabled;
	header->version = unconstify(char *, copy->version);
	chunk->header = header;
	copy->phase = EXPORT_AUTH;
}

static void
fill_auth(StoreExport *copy, Quorum__CopyChunk *chunk)
{
	Size		bytes = 0;
	int			max = 0;

	while (copy->auth_done < copy->nauth && bytes < (Size) store_export_bytes)
	{
		const StoreAuthItem *item = &copy->auth_items[copy->auth_done++];
		Quorum__CopyAuth *auth = palloc(sizeof(*auth));

		quorum__copy_auth__init(auth);
		auth->kind = item->key.space == SPACE_ROLE ?
			QUORUM__COPY_AUTH__KIND__ROLE :
			item->key.space == SPACE_USER ? QUORUM__COPY_AUTH__KIND__USER :
			QUORUM__COPY_AUTH__KIND__USER_MAP;
		auth->name.data = (uint8_t *) item->key.data;
		auth->name.len = item->key.len;
		auth->value.data = (uint8_t *) item->value;
		auth->value.len = item->value_len;
		chunk->auth = array_grow(chunk->auth, chunk->n_auth, &max,
								 sizeof(void *));
		chunk->auth[chunk->n_auth++] = auth;
		bytes += auth->name.len + auth->value.len + ITEM_BYTES;
	}
	if (copy->auth_done == copy->nauth)
		copy->phase = EXPORT_LEASES;
}

/* Where fill_leases() collects */
typedef struct LeaseFill
{
	StoreExport *copy;
	Quorum__CopyChunk *chunk;
	int			max;
	Size		bytes;
} LeaseFill;

static bool
add_lease(const StoreLease *found, void *arg)
{
	LeaseFill  *fill = arg;
	Quorum__CopyChunk *chunk = fill->chunk;
	Quorum__CopyLease *lease;

	if (fill->bytes >= (Size) store_export_bytes)
	{
		fill->copy->next_lease = (uint64) found->id;
		return false;
	}
	lease = palloc(sizeof(*lease));
	quorum__copy_lease__init(lease);
	lease->id = found->id;
	lease->ttl = found->ttl;
	chunk->leases = array_grow(chunk->leases, chunk->n_leases, &fill->max,
							   sizeof(void *));
	chunk->leases[chunk->n_leases++] = lease;
	fill->copy->leases++;
	fill->bytes += ITEM_BYTES;
	return true;
}

static void
fill_leases(StoreExport *copy, Relation tree, Quorum__CopyChunk *chunk)
{
	LeaseFill	fill = {copy, chunk, 0, 0};

	if (store_scan_leases_at(tree, copy->meta->applied_index, copy->next_lease,
							 add_lease, &fill))
		copy->phase = EXPORT_PROVENANCE;
}

static void
fill_provenance(StoreExport *copy, Relation tree, Quorum__CopyChunk *chunk)
{
	ProvenanceReader *reader = provenance_begin(copy->meta);
	ProvenanceBlock *block = palloc(sizeof(ProvenanceBlock));
	Size		bytes = 0;
	int			max = 0;

	while (bytes < (Size) store_export_bytes)
	{
		if (!provenance_next_block(reader, tree, &copy->next_revision, block))
		{
			copy->phase = EXPORT_KEYS;
			return;
		}
		if (block->len == 0)
			continue;
		chunk->provenance = array_grow(chunk->provenance, chunk->n_provenance,
									   &max, sizeof(ProtobufCBinaryData));
		chunk->provenance[chunk->n_provenance++] =
			bytes_copy(block->bytes, block->len);
		bytes += block->len + ITEM_BYTES;
	}
}

static void
fill_keys(StoreExport *copy, Relation tree, Quorum__CopyChunk *chunk)
{
	StoreView	view;
	KeyRange	range;
	KeyVersion	version;
	ViewScan   *scan;
	Size		bytes = 0;
	int			max = 0;

	memset(&view, 0, sizeof(view));
	view.tree = tree;
	view.set = copy->meta->key_set;
	view.latest = view.current = copy->meta->revision;
	key_range_set(&range, copy->next_key, copy->next_key_len, "", 1);
	scan = view_scan_begin(&view, &range, copy->meta->revision);
	copy->phase = EXPORT_TRAILER;
	while (view_scan_next(scan, true, &version))
	{
		Quorum__CopyKey *key;

		CHECK_FOR_INTERRUPTS();
		if (bytes > 0 && bytes + version.key_len +
			version.value_len > (Size) store_export_bytes)
		{
			memcpy(copy->next_key, version.key, version.key_len);
			copy->next_key_len = version.key_len;
			copy->phase = EXPORT_KEYS;
			break;
		}
		key = palloc(sizeof(*key));
		quorum__copy_key__init(key);
		key->key = bytes_copy(version.key, version.key_len);
		key->value = bytes_copy(version.value, version.value_len);
		key->create_revision = version.create_revision;
		key->mod_revision = version.revision;
		key->version = version.version;
		key->lease = version.lease;
		chunk->keys = array_grow(chunk->keys, chunk->n_keys, &max,
								 sizeof(void *));
		chunk->keys[chunk->n_keys++] = key;
		copy->keys++;
		bytes += version.key_len + version.value_len + ITEM_BYTES;
	}
	view_scan_end(scan);
}

static void
fill_trailer(StoreExport *copy, Relation tree, Quorum__CopyChunk *chunk)
{
	Quorum__CopyTrailer *trailer = palloc(sizeof(*trailer));

	tree_require_generation(tree, copy->generation);

	/*
	 * The import would refuse a copy with a wrong number of keys, so report
	 * the damage now.
	 */
	if (copy->keys != (uint64) copy->meta->live_keys)
		ereport(ERROR,
				(errdamage(NULL),
				 errmsg("the key-value store has %llu keys at revision %lld, expected %lld",
						(unsigned long long) copy->keys,
						(long long) copy->meta->revision,
						(long long) copy->meta->live_keys),
				 errhint("Run quorum.check() on every member.")));
	quorum__copy_trailer__init(trailer);
	trailer->keys = copy->keys;
	trailer->leases = copy->leases;
	trailer->digest.data = copy->digest;
	trailer->digest.len = sizeof(copy->digest);
	chunk->trailer = trailer;
	copy->phase = EXPORT_END;
}

char *
store_export_next(StoreExport *copy, Relation tree, uint32 *len)
{
	MemoryContext result_context = CurrentMemoryContext;
	MemoryContext work_context;
	Quorum__CopyChunk chunk = QUORUM__COPY_CHUNK__INIT;
	char	   *bytes;

	if (copy->phase == EXPORT_END)
		return NULL;

	work_context = AllocSetContextCreate(result_context, "quorum export",
										 ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(work_context);
	chunk.copy = copy->copy;
	chunk.number = copy->number++;
	do
	{
		switch (copy->phase)
		{
			case EXPORT_HEADER:
				fill_header(copy, &chunk);
				break;
			case EXPORT_AUTH:
				fill_auth(copy, &chunk);
				break;
			case EXPORT_LEASES:
				fill_leases(copy, tree, &chunk);
				break;
			case EXPORT_PROVENANCE:
				fill_provenance(copy, tree, &chunk);
				break;
			case EXPORT_KEYS:
				fill_keys(copy, tree, &chunk);
				break;
			default:
				fill_trailer(copy, tree, &chunk);
				break;
		}
	} while (chunk.header == NULL && chunk.trailer == NULL &&
			 chunk.n_auth + chunk.n_leases + chunk.n_provenance + chunk.n_keys == 0);
	MemoryContextSwitchTo(result_context);
	bytes = copy_pack(&chunk, len);
	MemoryContextDelete(work_context);
	if (copy->phase != EXPORT_END)
		copy_digest(copy->digest, bytes, *len);
	return bytes;
}
