/*-------------------------------------------------------------------------
 *
 * require_leader.c
 *	  The login that needs a leader: pg_quorum.require_leader.
 *
 * libpq and asyncpg go on to their next host only after SQLSTATE 57P03, and
 * only if it comes before AuthenticationOk.  PostgreSQL applies the options of
 * a client after that message.  So the hook for authentication, which runs
 * between the check of the password and the message, reads the option from the
 * startup packet itself.  Only a client that has authenticated learns the
 * answer, and no setting of the server can refuse a login.
 *
 * asyncpg before 0.32 goes on only if TCP or TLS fails, and by then no client
 * has said that it needs a leader.  So no refusal can move that driver on.
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/host/require_leader.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "utils/guc.h"

#include "member/member.h"
#include "member/state/timeouts.h"
#include "member/upkeep/lapse_sessions.h"
#include "require_leader.h"
#include "settings/settings.h"
#include "util/reason.h"

static void
note_setting(const char *name, const char *value, RequireLeader *required)
{
	if (value != NULL && pg_strcasecmp(name, REQUIRE_LEADER_SETTING) == 0)
		*required = setting_parse_require_leader(value);
}

/* The spellings are "-c NAME=VALUE", "-cNAME=VALUE" and "--NAME=VALUE" */
static void
note_options(const char *options, RequireLeader *required)
{
	char	  **words = palloc((strlen(options) / 2 + 1) * sizeof(char *));
	int			nwords = 0;

	pg_split_opts(words, &nwords, options);
	for (int i = 0; i < nwords; i++)
	{
		const char *word = words[i];
		char	   *name;
		char	   *value;

		if (strncmp(word, "-c", 2) == 0 || strncmp(word, "--", 2) == 0)
			word += 2;
		ParseLongOption(word, &name, &value);
		note_setting(name, value, required);
	}
}

/* As in process_startup_options(), the last value counts */
static RequireLeader
client_requires_leader(const Port *port)
{
	List	   *parameters = port->guc_options;
	RequireLeader required = REQUIRE_LEADER_OFF;

	if (port->cmdline_options != NULL)
		note_options(port->cmdline_options, &required);
	for (int i = 0; i + 1 < list_length(parameters); i += 2)
		note_setting(list_nth(parameters, i), list_nth(parameters, i + 1),
					 &required);
	return required;
}

/*
 * A member that was cut off a moment ago still names its leader, so a read
 * barrier must prove it.  That also waits for an election, in which all members
 * would refuse.  A member whose service has lapsed holds nobody up.
 *
 * If the barrier fails and the member still serves, the cluster is only
 * slow.  That can be so on all members, and is no reason to refuse.
 */
static bool
has_leader(void)
{
	int			wait_ms = Min(SERVES_FOR_MS, setting_request_timeout);

	if (RecoveryInProgress() || serving_is_lapse(member_serving()))
		return false;
	if (member_try_read_barrier(wait_ms))
		return true;
	return member_serving() == SERVING;
}

void
require_leader_check_login(const Port *port)
{
	RequireLeader required = client_requires_leader(port);

	if (required == REQUIRE_LEADER_OFF)
		return;
	if (required == REQUIRE_LEADER_ALWAYS)
		lapse_sessions_spare_log();

	/* no cause is named, since this role may have no right to the status */
	if (!has_leader())
		ereport(FATAL,
				(errcode(ERRCODE_CANNOT_CONNECT_NOW),
				 errreason("no_leader"),
				 errmsg("this member has no leader"),
				 errhint("Use another member, or connect without \"%s\".",
						 REQUIRE_LEADER_SETTING)));
	if (required == REQUIRE_LEADER_ALWAYS)
		lapse_sessions_enter();
}
