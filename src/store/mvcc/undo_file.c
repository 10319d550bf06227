/*-------------------------------------------------------------------------
 *
 * undo_file.c
 *	  A temporary file with the versions that changes have replaced.
 *
 * A record consists of the key, the value, and the UndoRecord, so that the file
 * can be read from its end.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/mvcc/undo_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "storage/fd.h"
#include "utils/wait_event.h"

#include "store/mvcc/undo_file.h"

#define FLUSH_BYTES		(64 * 1024)

struct UndoFile
{
	File		file;
	MemoryContextCallback at_end;
	StringInfoData unwritten;
	UndoPosition unwritten_end;
	StringInfoData bytes;		/* of undo_file_read_bytes() */
};

static void
close_file(void *arg)
{
	FileClose(((UndoFile *) arg)->file);
}

UndoFile *
undo_file_create(void)
{
	UndoFile   *file = palloc0(sizeof(UndoFile));

	initStringInfo(&file->unwritten);
	initStringInfo(&file->bytes);
	/* without a resource owner, which would end with its subtransaction */
	file->file = OpenTemporaryFile(true);
	file->at_end.func = close_file;
	file->at_end.arg = file;
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &file->at_end);
	return file;
}

static int
bytes_of_record(const UndoRecord *record)
{
	return record->replaced.key_len + record->replaced.value_len;
}

void
undo_file_flush(UndoFile *file)
{
	int			len = file->unwritten.len;

	if (len > 0 &&
		FileWrite(file->file, file->unwritten.data, len,
				  file->unwritten_end - len, WAIT_EVENT_BUFFILE_WRITE) != len)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not write to file \"%s\": %m",
						FilePathName(file->file))));
	resetStringInfo(&file->unwritten);
}

UndoPosition
undo_file_write(UndoFile *file, UndoPosition after, const UndoRecord *record)
{
	StringInfo	unwritten = &file->unwritten;
	const KeyVersion *replaced = &record->replaced;

	/* an error has interrupted the previous series of records */
	if (after != file->unwritten_end)
		resetStringInfo(unwritten);
	enlargeStringInfo(unwritten, bytes_of_record(record) + sizeof(*record));
	appendBinaryStringInfo(unwritten, replaced->key, replaced->key_len);
	if (replaced->value_len > 0)
		appendBinaryStringInfo(unwritten, replaced->value, replaced->value_len);
	appendBinaryStringInfo(unwritten, (const char *) record, sizeof(*record));
	file->unwritten_end = after + bytes_of_record(record) + sizeof(*record);
	if (unwritten->len >= FLUSH_BYTES)
		undo_file_flush(file);
	return file->unwritten_end;
}

static void
read_before(UndoFile *file, int64 end, char *to, int len)
{
	int			got = FileRead(file->file, to, len, end - len,
							   WAIT_EVENT_BUFFILE_READ);

	if (got < 0)
		ereport(ERROR,
				(errcode_for_file_access(),
				 errmsg("could not read file \"%s\": %m",
						FilePathName(file->file))));
	if (got != len)
		elog(ERROR, "unexpected end of file \"%s\"", FilePathName(file->file));
}

UndoPosition
undo_file_read(UndoFile *file, UndoPosition position, UndoRecord *record)
{
	read_before(file, position, (char *) record, sizeof(*record));
	record->replaced.key = record->replaced.value = NULL;
	return position - sizeof(*record) - bytes_of_record(record);
}

void
undo_file_read_bytes(UndoFile *file, UndoPosition position, UndoRecord *record)
{
	int			len = bytes_of_record(record);

	enlargeStringInfo(&file->bytes, len);
	read_before(file, position - sizeof(*record), file->bytes.data, len);
	record->replaced.key = file->bytes.data;
	record->replaced.value = file->bytes.data + record->replaced.key_len;
}
