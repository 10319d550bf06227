/*-------------------------------------------------------------------------
 *
 * serve.h
 *	  A backend's side of a connection from another member.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/network/serve.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SERVE_H
#define PGQ_MEMBER_SERVE_H

/*
 * Implements CALL quorum.raft_stream(): receive messages from another member
 * until it disconnects
 */
extern void member_serve_peer(void);

#endif							/* PGQ_MEMBER_SERVE_H */
