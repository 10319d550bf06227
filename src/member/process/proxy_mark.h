/*-------------------------------------------------------------------------
 *
 * proxy_mark.h
 *	  The row by which a database knows that it is a proxy.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/proxy_mark.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_PROXY_MARK_H
#define PGQ_MEMBER_PROXY_MARK_H

#define PROXY_MARK_PROBLEM \
	"This database is a proxy, but the server was started without \"pg_quorum.proxy_for\"."

typedef enum ProxyMark
{
	MARK_IMPOSSIBLE,			/* no extension, or one without the table */
	MARK_ABSENT,
	MARK_PRESENT,
	MARK_LOCKED					/* only without "wait" */
} ProxyMark;

/* These need a transaction */
extern ProxyMark proxy_mark_read(bool wait);
extern void proxy_mark_write(void);

/* On a server that is no proxy: ERROR 55000 if the database is one */
extern void proxy_mark_refuse(void);

#endif							/* PGQ_MEMBER_PROXY_MARK_H */
