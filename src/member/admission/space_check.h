/*-------------------------------------------------------------------------
 *
 * space_check.h
 *	  Whether there is space for a command of a client.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/space_check.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_SPACE_CHECK_H
#define PGQ_MEMBER_SPACE_CHECK_H

#include "member/requests/slots.h"
#include "room/margin.h"

extern void space_check_create(void);

/*
 * Is there space for the command of a slot that is TAKING?  If not, it has been
 * refused or put back into the queue.
 */
extern bool space_check_passes(RequestSlot *slot);

/* The bytes that count against the quota now, and the margin on the volumes */
extern void space_check_set_size(uint64 size, Margin disks);

/*
 * Raise this member's NOSPACE alarm if the store has reached its quota.  As in
 * etcd, one that was disarmed stays off until the next put.
 */
extern void space_check_watch_quota(void);

/* Puts were applied, which other members may have admitted */
extern void space_check_note_puts(void);

/* A command of this member has granted a lease */
extern void space_check_note_grant(const Quorum__Command *command);

#endif							/* PGQ_MEMBER_SPACE_CHECK_H */
