/*-------------------------------------------------------------------------
 *
 * caller.c
 *	  Finds out which user a call acts for.
 *
 * A token takes precedence over a certificate.  An invalid token is an error
 * even if there is a valid certificate.
 *
 * etcd's JSON gateway is itself a client of etcd's gRPC server, which never sees
 * the certificate of the JSON client.  So with etcd's authentication, the common
 * name counts only for gRPC and MemberList, as there.  But the certificate of an
 * application is the same caller through each door.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/gateway/call/caller.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "gateway/call/caller.h"
#include "gateway/call/request.h"
#include "gateway/token/token.h"
#include "settings/settings.h"
#include "store/auth/access.h"

/*
 * Many HTTP clients put "Bearer " before the token.  etcd expects the plain
 * token; we accept both.
 */
static const char *
without_scheme(const char *token)
{
	return pg_strncasecmp(token, "Bearer ", 7) == 0 ? token + 7 : token;
}

/* MemberCallDone.  Whatever the outcome, the token is judged now. */
static void
barrier_passed(MemberCallOutcome outcome, Quorum__Result *result,
			   const char *answer, uint32 answer_len, void *arg)
{
	((CallerWait *) arg)->barrier = NULL;
}

/*
 * To wait for the token's revision itself would not do: after a restore it may
 * never come, and the client must be told to log in again.
 */
bool
caller_is_awaited(CallerWait *wait, const Call *call)
{
	if (!wait->looked && call->token != NULL &&
		token_is_ahead(call_store(), without_scheme(call->token)))
		wait->barrier = member_call_read(gateway_requests, -1, barrier_passed,
										 wait);
	wait->looked = true;
	return wait->barrier != NULL;
}

void
caller_wait_end(CallerWait *wait)
{
	if (wait->barrier != NULL)
		member_call_abandon(wait->barrier);
	wait->barrier = NULL;
}

static bool
is_open(StoreAuthState auth)
{
	return !auth.enabled || (setting_anonymous && !auth.is_strict);
}

bool
caller_must_authenticate(uint64 *auth_revision)
{
	StoreAuthState auth = store_auth_state(call_store());

	*auth_revision = auth.revision;
	return !is_open(auth);
}

/* caller_of_call(); also sets *enabled to whether authentication is on */
static StoreError
find_caller(const Call *call, StoreCaller *caller, bool *enabled)
{
	StoreAuthState auth = store_auth_state(call_store());

	memset(caller, 0, sizeof(*caller));
	caller->user = "";
	*enabled = !is_open(auth);
	if (!*enabled)
	{
		if (auth.enabled)
			caller->user = STORE_ANONYMOUS;
	}
	else if (call->token != NULL)
	{
		TokenBearer bearer;

		if (!token_check(call_store(), without_scheme(call->token),
						 auth.revision, &bearer))
			return STORE_INVALID_AUTH_TOKEN;
		caller->user = bearer.user;
		caller->auth_revision = bearer.auth_revision;
	}
	else if (call->peer_user != NULL)
	{
		StoreCaller certified = {.user = call->peer_user};

		if (!call->json || !auth.is_strict ||
			store_is_application(call_store(), &certified))
		{
			caller->user = pstrdup(call->peer_user);
			caller->auth_revision = auth.revision;
		}
	}
	return STORE_OK;
}

StoreError
caller_of_call(const Call *call, StoreCaller *caller)
{
	bool		enabled;

	return find_caller(call, caller, &enabled);
}

Application
caller_application(const Call *call)
{
	StoreCaller caller;
	bool		enabled;

	if (call->token != NULL)
	{
		Application known = token_recent_application(without_scheme(call->token));

		if (known != APPLICATION_UNNAMED)
			return known;
	}
	else if (call->peer_user == NULL)
		return APPLICATION_UNNAMED;
	if (call_store() == NULL ||
		find_caller(call, &caller, &enabled) != STORE_OK || !enabled)
		return APPLICATION_UNNAMED;
	return usage_find(caller.user);
}

StoreError
caller_name_command(const Call *call, Quorum__Command *command)
{
	StoreCaller caller;
	bool		enabled;
	StoreError	error = find_caller(call, &caller, &enabled);

	/* the user of a valid token exists */
	if (error == STORE_OK && enabled && call->token == NULL)
		error = store_check_user(call_store(), &caller);
	if (error == STORE_OK)
	{
		command->user = unconstify(char *, caller.user);
		command->auth_revision = caller.auth_revision;
	}
	return error;
}

void
caller_sign_command(const Call *call, Quorum__Command *command)
{
	if ((command->user[0] == '\0' || strcmp(command->user, STORE_ANONYMOUS) == 0) &&
		call_peer_name(call) != NULL)
		command->author = unconstify(char *, call_peer_name(call));
}

StoreError
caller_require_user(const Call *call)
{
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);

	return error != STORE_OK ? error : store_check_user(call_store(), &caller);
}

bool
caller_end_token(const Call *call)
{
	StoreCaller caller;
	bool		enabled;

	/* a token that was not checked must not take the place of a real one */
	if (call->token == NULL ||
		find_caller(call, &caller, &enabled) != STORE_OK || !enabled)
		return true;
	return token_end(without_scheme(call->token));
}

StoreError
caller_require_lease(const Call *call, int64 lease)
{
	StoreCaller caller;
	StoreCaller certified = {.user = call->peer_user};
	StoreError	error = caller_of_call(call, &caller);

	if (error == STORE_OK)
		return store_check_lease(call_store(), &caller, STORE_WRITE, lease);
	if (call->peer_user != NULL &&
		store_check_lease(call_store(), &certified, STORE_WRITE, lease) == STORE_OK)
		return STORE_OK;
	return error;
}

bool
caller_has_user_certificate(const Call *call)
{
	StoreCaller caller = {.user = call->peer_user};

	return call->peer_user != NULL &&
		store_check_user(call_store(), &caller) == STORE_OK;
}

StoreError
caller_require_admin(const Call *call)
{
	StoreCaller caller;
	StoreError	error = caller_of_call(call, &caller);

	return error != STORE_OK ? error : store_check_admin(call_store(), &caller);
}
