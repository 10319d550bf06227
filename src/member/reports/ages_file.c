/*-------------------------------------------------------------------------
 *
 * ages_file.c
 *	  Keeping the ages of revisions in a file.
 *
 * A file that is old or lost only makes the history longer.  So it needs no WAL
 * and no flush.  It fits in a sector and is overwritten in place, which also
 * works on a full disk.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/reports/ages_file.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "port/pg_crc32c.h"
#include "storage/fd.h"
#include "utils/wait_event.h"

#include "member/reports/ages_file.h"

#define AGES_FILE		"pg_quorum.ages"

typedef struct AgesFile
{
	Ages		ages;
	uint64		checksum;
} AgesFile;

StaticAssertDecl(sizeof(AgesFile) <= 512, "the ages do not fit in a sector");

static pg_crc32c
checksum_of(const Ages *ages)
{
	pg_crc32c	crc;

	INIT_CRC32C(crc);
	COMP_CRC32C(crc, ages, sizeof(Ages));
	FIN_CRC32C(crc);
	return crc;
}

bool
ages_file_read(Ages *ages)
{
	int			fd = BasicOpenFile(AGES_FILE, O_RDONLY | PG_BINARY);
	AgesFile	file;
	ssize_t		len;

	if (fd < 0)
		return false;
	len = read(fd, &file, sizeof(file));
	close(fd);
	if (len != sizeof(file) || file.checksum != checksum_of(&file.ages))
		return false;
	*ages = file.ages;
	return true;
}

void
ages_file_write(const Ages *ages)
{
	static bool has_failed = false;
	AgesFile	file = {*ages, checksum_of(ages)};
	int			fd;
	bool		fails;

	pgstat_report_wait_start(WAIT_EVENT_DATA_FILE_WRITE);
	fd = BasicOpenFile(AGES_FILE, O_WRONLY | O_CREAT | PG_BINARY);
	fails = fd < 0 || write(fd, &file, sizeof(file)) < 0;
	pgstat_report_wait_end();
	if (fails && !has_failed)
		ereport(LOG,
				(errcode_for_file_access(),
				 errmsg("could not write file \"%s\": %m", AGES_FILE),
				 errdetail("A restart may delay the automatic compaction.")));
	has_failed = fails;
	if (fd >= 0)
		close(fd);
}
