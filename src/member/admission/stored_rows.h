/*-------------------------------------------------------------------------
 *
 * stored_rows.h
 *	  The census of the store as rows for shared memory and for refusals.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/admission/stored_rows.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_MEMBER_STORED_ROWS_H
#define PGQ_MEMBER_STORED_ROWS_H

#include "member/shmem/stored.h"
#include "room/margin.h"
#include "store/upkeep/census.h"

extern StoredRow stored_row_of_role(const Census *census, const CensusRole *role);
extern StoredRow stored_row_of_account(const Account *account);

/* Replace the list in shared memory.  Leaves garbage in the current context. */
extern void stored_rows_publish(const Census *census, Margin margin);

#endif							/* PGQ_MEMBER_STORED_ROWS_H */
