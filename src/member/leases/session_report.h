/*-------------------------------------------------------------------------
 *
 * session_report.h
 *	  What a member's session and a proxy tell each other about the lease.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/leases/session_report.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SESSION_REPORT_H
#define PGQ_MEMBER_SESSION_REPORT_H

/*
 * A proxy sets this to one of the two words.  With either, it gets reports.
 * With the second, the lease is the proxy's: the member neither renews it, nor
 * revokes it when the session ends.
 *
 * To give a new session its lease, the proxy appends numbers, each after a
 * space, and calls session_lease(): the id, 1 if the lease may have keys in
 * queues that the proxy does not hold or else 0, and the token of each lock.
 */
#define PROXY_LEASE_SETTING		"pg_quorum.proxy_lease"
#define PROXY_LEASE_REPORTED	"reported"
#define PROXY_LEASE_KEPT		"kept"

/* A report is a message with this SQLSTATE: a letter and two numbers */
#define ERRCODE_LEASE_REPORT	MAKE_SQLSTATE('0', '0', 'Q', 'L', 'R')

typedef enum LeaseReport
{
	REPORT_LEASE = 'l',			/* id and TTL; the call has granted or renewed
								 * it */
	REPORT_TAKEN = 't',			/* the token of a lock */
	REPORT_RELEASED = 'r',
	REPORT_ENDED = 'e',			/* the client has given up the lease */
	REPORT_LOST = 'x'			/* it is lost; a LockLoss, or 0 */
} LeaseReport;

/* Called once, when the library is loaded */
extern void session_report_install(void);

/* Does nothing unless the client is a proxy that has asked for reports */
extern void session_report(LeaseReport kind, int64 first, int64 second);

/* Does a proxy renew and revoke the lease of this session? */
extern bool session_lease_is_kept(void);

/* The numbers that the proxy has appended; NULL if there are none */
extern const char *session_lease_to_adopt(void);

#endif							/* PGQ_MEMBER_SESSION_REPORT_H */
