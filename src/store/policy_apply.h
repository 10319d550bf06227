/*-------------------------------------------------------------------------
 *
 * policy_apply.h
 *	  Retention and logins in the state machine.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/store/policy_apply.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_STORE_POLICY_APPLY_H
#define PGQ_STORE_POLICY_APPLY_H

#include "store/store_int.h"

/* Apply a command to the batch for which policy_is_valid() */
extern StoreError policy_apply(Store *store, const Quorum__Command *command);

/* The same for a record that comes with a change of the members, if valid */
extern void policy_record_certificate(Store *store,
									  const Quorum__CertificateRecord *record);

/* Add the logins of the batch to its changes */
extern void policy_write(Store *store, ChangeSlice *slice);

#endif							/* PGQ_STORE_POLICY_APPLY_H */
