/*-------------------------------------------------------------------------
 *
 * boot.h
 *	  Creating the consensus core from the stored log and state.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/worker/boot.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_BOOT_H
#define PGQ_MEMBER_BOOT_H

extern void boot_examine(void);
extern bool boot_core(void);
extern void boot_empty_core(void);
extern void boot_change_timeouts(void);

#endif							/* PGQ_MEMBER_BOOT_H */
