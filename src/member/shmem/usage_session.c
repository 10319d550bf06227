/*-------------------------------------------------------------------------
 *
 * usage_session.c
 *	  The application of an SQL session.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/shmem/usage_session.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"

#include "member/shmem/usage.h"

Application
usage_of_session(void)
{
	static Oid	role = InvalidOid;
	static Application application = APPLICATION_UNNAMED;

	if (IsTransactionState() && role != GetUserId())
	{
		const char *name = GetUserNameFromId(GetUserId(), true);

		application = usage_find(name != NULL ? name : "");
		role = GetUserId();
	}
	return application;
}
