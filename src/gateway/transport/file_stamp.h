/*-------------------------------------------------------------------------
 *
 * file_stamp.h
 *	  Notices that a file was changed or replaced.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/transport/file_stamp.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_FILE_STAMP_H
#define PGQ_GATEWAY_FILE_STAMP_H

/* All zero for a file that does not exist */
typedef struct FileStamp
{
	uint64		device;
	uint64		inode;
	int64		size;
	int64		changed_s;
	int64		changed_ns;
} FileStamp;

/*
 * Stamp the file anew; true if the stamp differs from the one before.  Call it
 * before reading the file, so that a change in between is noticed next time.
 */
extern bool file_stamp_renew(FileStamp *stamp, const char *path);

#endif							/* PGQ_GATEWAY_FILE_STAMP_H */
