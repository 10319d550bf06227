/*-------------------------------------------------------------------------
 *
 * connection.h
 *	  libpq's parameters for a connection to another member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/links/connection.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_CONNECTION_H
#define PGQ_MEMBER_CONNECTION_H

/* All strings are palloc'd or constant. */
typedef struct PeerConnection
{
	const char *keywords[64];	/* terminated by NULL */
	const char *values[64];
	int			n;
	/* is this instance's password not used for this address? */
	bool		withheld;
	/* why there are no parameters */
	const char *problem;
} PeerConnection;

/*
 * This query returns a row only if the functions that members call on each
 * other belong to the extension.  It must be executed before one of them is
 * called.  Otherwise the owner of a database without the extension could create
 * functions with these names, and members would execute them.
 */
#define PEER_FUNCTIONS_QUERY \
	"SELECT 1 FROM pg_catalog.pg_proc p" \
	" JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace" \
	" JOIN pg_catalog.pg_depend d ON d.objid = p.oid" \
	" JOIN pg_catalog.pg_extension e ON e.oid = d.refobjid" \
	" WHERE n.nspname = 'quorum' AND p.proname IN ('raft_stream', 'peer_hash')" \
	" AND d.classid = 'pg_catalog.pg_proc'::pg_catalog.regclass" \
	" AND d.refclassid = 'pg_catalog.pg_extension'::pg_catalog.regclass" \
	" AND d.deptype = 'e' AND e.extname = 'pg_quorum'" \
	" HAVING pg_catalog.count(*) = 2"

extern bool peers_connection(const char *member, const char *conninfo,
							 PeerConnection *params);

#endif							/* PGQ_MEMBER_CONNECTION_H */
