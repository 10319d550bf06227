/*-------------------------------------------------------------------------
 *
 * launcher.c
 *	  What the server and "pg_quorum etcd" tell each other.
 *
 * The launcher sets environment variables.  One has the descriptor of a pipe,
 * from which it reads lines (cli/PgQuorum/Launcher/Process.pm).
 *
 * Copyright (c) 2026, pg_quorum developers
 *
 * IDENTIFICATION
 *	  src/member/process/launcher.c
 *
 *-------------------------------------------------------------------------
 */
#include "postgres.h"

#include <unistd.h>

#include "utils/timestamp.h"

#include "member/process/launcher.h"

/* The number in an environment variable; -1 if it is not set */
static int64
variable(const char *name)
{
	const char *text = getenv(name);

	return text != NULL ? strtoll(text, NULL, 10) : -1;
}

bool
launcher_is_present(void)
{
	return variable("PG_QUORUM_LAUNCHER_FD") >= 0;
}

bool
launcher_may_replace(void)
{
	return variable("PG_QUORUM_LAUNCHER_MAY_REPLACE") > 0;
}

void
launcher_tell(const char *word, const char *cause)
{
	int			fd = (int) variable("PG_QUORUM_LAUNCHER_FD");
	char		line[1024];

	if (fd < 0)
		return;
	snprintf(line, sizeof(line), "%s %.1000s\n", word, cause);
	if (write(fd, line, strlen(line)) < 0)
		ereport(LOG, (errmsg("could not write to the launcher: %m")));
}

TimestampTz
launcher_start_time(void)
{
	int64		usec = variable("PG_QUORUM_LAUNCHER_TIME");

	return usec < 0 ? PgStartTime : time_t_to_timestamptz(0) + usec;
}

pid_t
launcher_supervisor(void)
{
	return (pid_t) variable("PG_QUORUM_LAUNCHER_PARENT");
}
