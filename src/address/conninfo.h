/*-------------------------------------------------------------------------
 *
 * conninfo.h
 *	  Reads, checks and writes conninfos.  All results are palloc'd.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/conninfo.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_ADDRESS_CONNINFO_H
#define PGQ_ADDRESS_CONNINFO_H

#include "lib/stringinfo.h"
#include "libpq-fe.h"
#include "nodes/pg_list.h"

#include "address/url.h"

/* The items of one of libpq's lists, which have no quoting; NIL for NULL */
extern List *conninfo_items(const char *list);

/* The conninfos in a text that has semicolons between them */
extern List *conninfo_list(const char *text);

/*
 * A member can have several URLs, with commas between them.  Returns each of
 * them, or the conninfo if the text is one; palloc'd.
 */
extern List *conninfo_split(const char *text);

/* The options that a conninfo or URLs set; NULL if the text is invalid */
extern PQconninfoOption *conninfo_parse(const char *text);

/* The value of an option, not copied; NULL if it is not set */
extern char *conninfo_value(const PQconninfoOption *options,
							const char *keyword);

/* libpq marks passwords so, for connection dialogs */
#define conninfo_is_secret(option)	((option)->dispchar[0] == '*')

/* Append keyword=value to a conninfo, with quotes and escapes as needed */
extern void conninfo_append(StringInfo buf, const char *keyword,
							const char *value, bool always_quote);

/* A recorded conninfo or URL without passwords; NULL if it is invalid */
extern char *conninfo_public(const char *text);

/* A stricter sslmode has a higher rank.  -1 for NULL and unknown values. */
extern int	conninfo_sslmode_rank(const char *sslmode);

/*
 * What is wrong with a conninfo or URL in a setting, as a sentence that quotes
 * no value; NULL if nothing is.
 */
extern const char *conninfo_problem(const char *text);

#endif							/* PGQ_ADDRESS_CONNINFO_H */
