/*-------------------------------------------------------------------------
 *
 * caller.h
 *	  Finds out which user a call acts for.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/caller.h
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGQ_GATEWAY_CALLER_H
#define PGQ_GATEWAY_CALLER_H

#include "gateway/call/call.h"
#include "store/store.h"

/* Zeroed at the beginning of a call */
typedef struct CallerWait
{
	bool		looked;
	struct MemberCall *barrier;
} CallerWait;

/*
 * Must the call wait, because another member has issued its token for a user or
 * a password that this one may not have yet?  It does so for one read index.
 */
extern bool caller_is_awaited(CallerWait *wait, const Call *call);
extern void caller_wait_end(CallerWait *wait);

/* Is authentication on for the clients of this gateway? */
extern bool caller_must_authenticate(uint64 *auth_revision);

/*
 * Find the user of a call: the user of its token, or else the common name of
 * the client's certificate, or else nobody.  For nobody, caller->user is "",
 * which the store refuses while authentication is on.  While authentication is
 * off, neither token nor certificate is looked at.
 *
 * Returns STORE_OK, or STORE_INVALID_AUTH_TOKEN if the token is forged or has
 * expired, or if its user was dropped or has a new password.
 *
 * The strings are in the current memory context.  Call this at the time when
 * the state is read: for a linearizable read that is after the read index has
 * been reached.
 */
extern StoreError caller_of_call(const Call *call, StoreCaller *caller);

/*
 * The application of that user, or APPLICATION_UNNAMED if there is none.  It
 * serves for counting and sharing, and grants nothing.
 */
extern Application caller_application(const Call *call);

/*
 * Find the user, and write it into a command that is about to be proposed.
 *
 * Also returns the store's error for a caller without a user.  The store would
 * refuse the command when it is applied, but before that it would be written to
 * the log of every member.  So anybody could fill the disks.
 */
extern StoreError caller_name_command(const Call *call,
									  Quorum__Command *command);

/* After that, and the check of its size: give a command without a user an author */
extern void caller_sign_command(const Call *call, Quorum__Command *command);

/*
 * Checks for operations that do not depend on permissions on keys.  They
 * return STORE_OK if authentication is off, or if the caller is any user, or
 * for caller_require_admin() a user with the role root.  Otherwise they return
 * the error that etcd would report first.
 */
extern StoreError caller_require_user(const Call *call);
extern StoreError caller_require_admin(const Call *call);

/*
 * May the caller renew this lease?  A user's certificate is enough when the
 * token has ended: Patroni 3.0 would repeat that token until it is restarted.
 */
extern StoreError caller_require_lease(const Call *call, int64 lease);

/* End the call's token, if it has a valid one.  False: that stays valid. */
extern bool caller_end_token(const Call *call);

/* Would the certificate alone pass caller_require_user() in gRPC? */
extern bool caller_has_user_certificate(const Call *call);

#endif							/* PGQ_GATEWAY_CALLER_H */
