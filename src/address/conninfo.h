/*-------------------------------------------------------------------------
 *
 * conninfo.h
 *	  Parses and checks conninfos, and etcd's peer URLs.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/address/conninfo.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_SETTINGS_CONNINFO_H
#define PGQ_SETTINGS_CONNINFO_H

#include "libpq-fe.h"
#include "nodes/pg_list.h"

/* Does the text begin with http:// or https://, in upper or lower case? */
extern bool conninfo_is_url(const char *text);

/*
 * A member can have several URLs, with commas between them.  Returns each of
 * them, or the conninfo if the text is one; palloc'd.
 */
extern List *conninfo_split(const char *text);

/*
 * Parse a conninfo or URLs; NULL if it is invalid.  The caller must free the
 * result with PQconninfoFree().
 */
extern PQconninfoOption *conninfo_parse(const char *text);

/* Is this a host name or an IP address, and nothing else? */
extern bool conninfo_host_is_valid(const char *host);
extern bool conninfo_port_is_valid(const char *port);

/* A stricter sslmode has a higher rank.  -1 for NULL and unknown values. */
extern int	conninfo_sslmode_rank(const char *sslmode);

/*
 * What is wrong with a conninfo or URL in a setting, as a sentence that quotes
 * no value; NULL if nothing is.
 */
extern const char *conninfo_problem(const char *text);

#endif							/* PGQ_SETTINGS_CONNINFO_H */
