/*-------------------------------------------------------------------------
 *
 * wal.c
 *	  Reads etcd's WAL: the part of its Raft log that its database lacks.
 *
 * A segment is a sequence of frames: a length in eight little-endian bytes, a
 * Record (proto/etcdwal.proto), and padding.  A length of zero ends it, since
 * segments are allocated in advance.  Each record has the CRC-32C of the data
 * of all records up to it, those of earlier segments too.
 *
 * The WAL is only appended to.  An entry replaces those with its index and all
 * higher ones.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/backup/wal.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "port/pg_crc32c.h"
#include "utils/memutils.h"

#include "backup/wal.h"
#include "bolt/page.h"
#include "util/bytes.h"
#include "util/pbmem.h"

#define LENGTH_BYTES	8

/* What a disk writes completely or not at all */
#define SECTOR_BYTES	512

#define UNPACK(name, bytes) \
	((void *) pb_unpack(&etcdwal__##name##__descriptor, (bytes).data, \
						(bytes).len))

EtcdWal *
wal_begin(uint64 applied_index, uint64 applied_term)
{
	EtcdWal    *wal = palloc0(sizeof(EtcdWal));

	wal->applied_index = applied_index;
	wal->applied_term = applied_term;
	wal->max_length = 1024;
	wal->terms = palloc(wal->max_length * sizeof(uint64));
	return wal;
}

/* The term of an entry; 0 if the log does not have it */
static uint64
term_at(const EtcdWal *wal, uint64 index)
{
	return index - wal->first_index < wal->length ?
		wal->terms[index - wal->first_index] : 0;
}

/* Make this the last entry.  After a gap, the log begins with it. */
static void
end_log_with(EtcdWal *wal, uint64 index, uint64 term)
{
	if (index - wal->first_index > wal->length)
	{
		wal->first_index = index;
		wal->missing_index = index - 1;
	}
	wal->length = index - wal->first_index;
	while (wal->changes != NIL &&
		   ((WalChange *) llast(wal->changes))->index >= index)
		wal->changes = list_delete_last(wal->changes);
	while (wal->entries != NIL &&
		   (wal->length == 0 ||
			((Etcdwal__Entry *) llast(wal->entries))->index >= index))
	{
		protobuf_c_message_free_unpacked(llast(wal->entries), &pb_allocator);
		wal->entries = list_delete_last(wal->entries);
	}
	if (wal->length == wal->max_length)
	{
		wal->max_length *= 2;
		wal->terms = repalloc_huge(wal->terms,
								   wal->max_length * sizeof(uint64));
	}
	wal->terms[wal->length++] = term;
}

/* The member that tells its attributes; 0 if this is another request */
static uint64
announced_member(const Etcdwal__Announcement *request)
{
	const char *path = (const char *) request->path.data;

	if (request->set_attributes != NULL)
		return request->set_attributes->member_id;
	if (!bytes_are(request->method.data, request->method.len, "PUT") ||
		!bytes_begin_with(path, request->path.len, V2_MEMBERS))
		return 0;
	path = pnstrdup(path, request->path.len);
	return strtoull(path + strlen(V2_MEMBERS), NULL, 16);
}

/* Is it a client's request of the API v2?  Its value is freed then. */
static bool
take_v2_request(Etcdwal__Announcement *request)
{
	if (request == NULL || request->method.len == 0 ||
		!bytes_begin_with(request->path.data, request->path.len, V2_KEYS))
		return false;
	if (request->value.len > 0)
		pfree(request->value.data);
	request->value = bytes_of(NULL, 0);
	return true;
}

/* Note an entry if it is a WalChange.  Returns false if it is not valid. */
static bool
take_change(EtcdWal *wal, const Etcdwal__Entry *entry)
{
	WalChange	change = {.index = entry->index, .term = entry->term};

	if (entry->type == WAL_ENTRY_CONF_CHANGE)
	{
		change.conf = UNPACK(conf_change, entry->data);
		if (change.conf == NULL)
			return false;
		change.member_id = change.conf->member_id;
	}
	else if (entry->data.len > 0)
		change.announcement = UNPACK(announcement, entry->data);
	if (change.announcement != NULL)
		change.member_id = announced_member(change.announcement);

	if (change.member_id != 0 || take_v2_request(change.announcement))
		wal->changes = lappend(wal->changes, memcpy(palloc(sizeof(change)),
													&change, sizeof(change)));
	else if (change.announcement != NULL)
		protobuf_c_message_free_unpacked(&change.announcement->base,
										 &pb_allocator);
	return true;
}

static bool
take_entry(EtcdWal *wal, Etcdwal__Entry *entry)
{
	if (entry == NULL || entry->index == 0 || entry->term == 0)
		return false;
	end_log_with(wal, entry->index, entry->term);
	if (!take_change(wal, entry))
		return false;
	if (entry->index > wal->applied_index)
		wal->entries = lappend(wal->entries, entry);
	else
		protobuf_c_message_free_unpacked(&entry->base, &pb_allocator);
	return true;
}

/*
 * A snapshot that does not match the log has come from the leader, and replaces
 * the log.  But etcd writes this record first, and may have crashed before it
 * replaced the database.
 */
static bool
take_snapshot(EtcdWal *wal, const Etcdwal__Snapshot *snapshot)
{
	if (snapshot == NULL)
		return false;
	if (snapshot->index <= wal->applied_index &&
		snapshot->index >= wal->first_index &&
		term_at(wal, snapshot->index) != snapshot->term)
	{
		end_log_with(wal, snapshot->index, snapshot->term);
		wal->missing_index = snapshot->index;
	}
	return true;
}

static bool
take_state(EtcdWal *wal, Etcdwal__HardState *state)
{
	if (state == NULL)
		return false;
	wal->term = state->term;
	wal->commit_index = state->commit;
	protobuf_c_message_free_unpacked(&state->base, &pb_allocator);
	return true;
}

/* Each segment repeats the ids. */
static bool
take_metadata(EtcdWal *wal, const Etcdwal__Metadata *metadata)
{
	if (metadata == NULL ||
		(wal->member_id != 0 && (metadata->member_id != wal->member_id ||
								 metadata->cluster_id != wal->cluster_id)))
		return false;
	wal->member_id = metadata->member_id;
	wal->cluster_id = metadata->cluster_id;
	return true;
}

static bool
take_record(EtcdWal *wal, const Etcdwal__Record *record)
{
	switch (record->type)
	{
		case WAL_RECORD_METADATA:
			return take_metadata(wal, UNPACK(metadata, record->data));
		case WAL_RECORD_ENTRY:
			return take_entry(wal, UNPACK(entry, record->data));
		case WAL_RECORD_STATE:
			return take_state(wal, UNPACK(hard_state, record->data));
		case WAL_RECORD_SNAPSHOT:
			return take_snapshot(wal, UNPACK(snapshot, record->data));
		case WAL_RECORD_CRC:
			return true;
		default:
			return false;
	}
}

/* The first record that is read gives the checksum of what came before. */
static bool
check_crc(EtcdWal *wal, const Etcdwal__Record *record)
{
	pg_crc32c	crc = wal->have_crc ? wal->crc : record->crc;

	if (!wal->have_crc && record->type != WAL_RECORD_CRC)
		return false;
	/* finishing is its own inverse */
	FIN_CRC32C(crc);
	COMP_CRC32C(crc, record->data.data, record->data.len);
	FIN_CRC32C(crc);
	wal->crc = crc;
	wal->have_crc = true;
	return crc == record->crc;
}

/* Was the part of a frame that lies in one of its sectors never written? */
static bool
is_torn(const uint8 *segment, size_t from, size_t end)
{
	static const uint8 zeros[SECTOR_BYTES] = {0};

	while (from < end)
	{
		size_t		len = Min(SECTOR_BYTES - from % SECTOR_BYTES, end - from);

		if (memcmp(segment + from, zeros, len) == 0)
			return true;
		from += len;
	}
	return false;
}

static const char *
damaged(size_t frame, const char *how)
{
	return psprintf("The record at byte %zu %s.", frame, how);
}

/*
 * wal_read_segment() -- see wal.h.
 *
 * etcd acknowledges nothing before it is flushed, so nothing is lost with a
 * torn write.
 */
const char *
wal_read_segment(EtcdWal *wal, const uint8 *bytes, size_t len, bool last)
{
	size_t		frame = 0;

	while (len - frame >= LENGTH_BYTES && bolt_get64(bytes + frame) != 0)
	{
		/* if the highest bit is set, the highest byte has the padding */
		uint64		field = bolt_get64(bytes + frame);
		uint64		size = field & (PG_UINT64_MAX >> 8);
		uint64		padded = size + (field >> 63 ? (field >> 56) & 7 : 0);
		size_t		start = frame + LENGTH_BYTES;
		Etcdwal__Record *record;

		if (padded > len - start)
			return last && frame > 0 ? NULL : damaged(frame, "is not complete");
		record = (Etcdwal__Record *)
			pb_unpack(&etcdwal__record__descriptor, bytes + start, size);
		if (record == NULL || !check_crc(wal, record))
			return last && frame > 0 && is_torn(bytes, start, start + padded) ?
				NULL : damaged(frame, "has a wrong checksum");
		if (!take_record(wal, record))
			return damaged(frame, "is not valid");
		protobuf_c_message_free_unpacked(&record->base, &pb_allocator);
		frame = start + padded;
	}
	return frame == 0 || wal->member_id == 0 ? "It has no ids." : NULL;
}

void
wal_last(const EtcdWal *wal, uint64 *index, uint64 *term)
{
	*index = wal->applied_index;
	if (wal->entries != NIL)
		*index = ((Etcdwal__Entry *) llast(wal->entries))->index;
	*term = term_at(wal, *index);
	/* a follower may apply an entry before it has written it */
	if (*term == 0)
		*term = wal->applied_term;
}

bool
wal_is_complete(const EtcdWal *wal)
{
	return wal->commit_index <= wal->applied_index + list_length(wal->entries) &&
		(wal->entries == NIL || wal->first_index <= wal->applied_index + 1);
}

Etcdwal__RaftSnapshot *
wal_unpack_snapshot(ProtobufCBinaryData bytes)
{
	Etcdwal__SnapFile *file = UNPACK(snap_file, bytes);
	Etcdwal__RaftSnapshot *snapshot = NULL;
	pg_crc32c	crc;

	if (file == NULL || file->data.len == 0)
		return NULL;
	INIT_CRC32C(crc);
	COMP_CRC32C(crc, file->data.data, file->data.len);
	FIN_CRC32C(crc);
	if (crc == file->crc)
		snapshot = UNPACK(raft_snapshot, file->data);
	protobuf_c_message_free_unpacked(&file->base, &pb_allocator);
	return snapshot != NULL && snapshot->metadata != NULL &&
		snapshot->metadata->conf_state != NULL ? snapshot : NULL;
}
