/*-------------------------------------------------------------------------
 *
 * detour.h
 *	  Renewing leases through another member.
 *
 * The courier calls PEER_COURIER_CALL, which answers with COPY mode in both
 * directions.  Each of its messages has the id of the receiving member, the
 * uid of the cluster, and ids of leases, all as words of lease_wire.h.  The
 * answer is the byte DETOUR_RENEWED and a TTL for each lease, or the byte
 * DETOUR_NO_LEADER alone.
 *
 * The simulator replaces this interface (test/sim/replaced.mk).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/courier/detour.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_DETOUR_H
#define PGQ_MEMBER_DETOUR_H

#define DETOUR_HEAD_WORDS		2
#define DETOUR_RENEWED			'r'
#define DETOUR_NO_LEADER		'n'

/* The most bytes of ids in a message */
#define DETOUR_MAX_BYTES		(8 * 1024 * 1024)

/* ---------- the courier (detour.c) ---------- */

/* Its connections to the other members */
typedef struct Detour Detour;

extern Detour *detour_create(void);
extern void detour_close(Detour *detour);

/*
 * Ask one of the other members to renew these leases, and wait for a limited
 * time.  Returns their TTLs, palloc'd.  Returns NULL if that has failed; the
 * next call then asks the next member.
 */
extern char *detour_renew(Detour *detour, const char *ids, int len);

/* ---------- the member that is asked (detour_serve.c) ---------- */

/*
 * In a backend: answer the client, which is a courier, until it disconnects.
 * The caller has checked the privileges, and is a procedure that may commit.
 * Does not return.
 */
extern void detour_serve(void);

#endif							/* PGQ_MEMBER_DETOUR_H */
