/*-------------------------------------------------------------------------
 *
 * generation.h
 *	  A proxy's write never gets into the log after a later one.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/requests/generation.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_GENERATION_H
#define PGQ_MEMBER_GENERATION_H

#include "member/requests/slots.h"

/* With this setting a proxy names its session and connection: "hex/number" */
#define GENERATION_SETTING		"pg_quorum.proxy_connection"

/* The most that generation_stamp() writes */
#define GENERATION_STAMP_BYTES	48

/* Called once, when the library is loaded */
extern void generation_install(void);

/* Has the proxy of this session gone on with a later connection? */
extern bool generation_is_superseded(void);

/* All others are for the raft worker; the next three for a command it takes */
extern void generation_create(void);

/* Must the request stay in the queue until more has been applied? */
extern bool generation_must_wait(const RequestSlot *slot, uint64 term);

/* Must the request be refused?  If so, the next one of its session need not. */
extern bool generation_refuses(RequestSlot *slot);

/* Write what is to be appended to the packed command; returns its length */
extern size_t generation_stamp(const RequestSlot *slot, char *end);

/* On the leader: may the command be proposed in this term, at this index? */
extern bool generation_admits(const Quorum__Command *command, uint64 term,
							  uint64 index);

/* A command, or NULL, has been applied.  Call before the store is committed. */
extern void generation_applied(const Quorum__Command *command);

/* The store has been replaced by a snapshot */
extern void generation_skipped_log(void);

#endif							/* PGQ_MEMBER_GENERATION_H */
