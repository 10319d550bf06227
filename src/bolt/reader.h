/*-------------------------------------------------------------------------
 *
 * reader.h
 *	  Reads the buckets of a bbolt database.
 *
 * The database can come from anywhere and contain anything.  Whatever is wrong
 * with it, the functions return an error and do not read for ever, and they
 * need memory for a few pages only.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/bolt/reader.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_BOLT_READER_H
#define PGQ_BOLT_READER_H

/*
 * Reads len bytes of the file from an offset.  Is called only for bytes within
 * the file.  Raises an error if it cannot.
 */
typedef void (*BoltInput) (uint64 offset, void *bytes, size_t len, void *arg);

typedef struct BoltReader BoltReader;

/*
 * Open a database of "size" bytes.  Returns NULL and sets *wrong, a sentence,
 * if it is not one or damaged.
 */
extern BoltReader *bolt_reader_open(uint64 size, BoltInput input, void *arg,
									const char **wrong);

/*
 * From now on, expect that bbolt changes and extends the file.  A scan is then
 * not of one moment, but has each item that exists throughout.
 */
extern void bolt_reader_follow(BoltReader *reader);

/*
 * Go to the first item of a bucket.  A file that lacks it counts as damaged.
 * Ends the scan of the previous bucket.  The name must outlast the scan.
 */
extern void bolt_reader_bucket(BoltReader *reader, const char *name);

typedef struct BoltItem
{
	const uint8 *key;
	uint32		key_len;
	const uint8 *value;
	uint32		value_len;
} BoltItem;

/*
 * The next item of the bucket, in the order of the keys.  It is valid until the
 * next call.  Returns false at the end of the bucket, and also if the database
 * is damaged; bolt_reader_wrong() then returns a sentence instead of NULL.
 */
extern bool bolt_reader_next(BoltReader *reader, BoltItem *item);
extern const char *bolt_reader_wrong(const BoltReader *reader);

/* The last item of a bucket; false if it has none.  Ends the scan. */
extern bool bolt_reader_last(BoltReader *reader, const char *name,
							 BoltItem *item);

extern void bolt_reader_close(BoltReader *reader);

#endif							/* PGQ_BOLT_READER_H */
