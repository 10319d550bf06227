/*-------------------------------------------------------------------------
 *
 * recode.h
 *	  Conversion between encodings that raises no errors.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/util/recode.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_RECODE_H
#define PGQ_RECODE_H

/*
 * Convert text between two different encodings.  Returns a palloc'd string, or
 * NULL if the text is not valid or cannot be converted.  Outside of a
 * transaction only ASCII can, because the conversions are in the catalog.
 */
extern char *recode(const void *data, size_t len, int from, int to);

/* The number of bytes before the first one that is zero or not ASCII */
extern size_t recode_ascii_length(const void *data, size_t len);

#endif							/* PGQ_RECODE_H */
