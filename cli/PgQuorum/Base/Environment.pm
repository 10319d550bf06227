# PgQuorum::Base::Environment - keeping the shell's settings for other databases away from the command.
#
# PostgreSQL's programs take variables whose names begin with PG or PSQL: where to connect, how to
# log in, which settings a session has, where the data is.  A shell has them for the operator's own
# databases.  With them, a query of the command would fail or reach another server, and a server that
# it starts would keep them.  Each release of PostgreSQL adds some, so the lists here name those that
# stay.  Remote.pm does without libpq's files in the home folder, and "psql -X" without ~/.psqlrc.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Base/Environment.pm

package PgQuorum::Base::Environment;

use strict;
use warnings;

# Those of this project, the patience of pg_ctl, and the protection from the OOM killer
my $FOR_ALL = qr/PG_QUORUM_\w+|PGQ_\w+|PGCTLTIMEOUT|PG_OOM_ADJUST_(?:FILE|VALUE)/;

# How a person likes psql to look and feel.  None of them chooses a server, a role or a prefix.
my $FOR_PERSON = qr/PSQL\w+|PG_COLORS?|PGAPPNAME|PGCLIENTENCODING|PGDATESTYLE|PGTZ/;

# Remove all others from this process, and so from each program that it starts.
sub clean
{
	my (%how) = @_;
	my $stays = $how{for_person} ? qr/\A(?:$FOR_ALL|$FOR_PERSON)\z/ : qr/\A$FOR_ALL\z/;
	delete @ENV{ grep { /\A(?:PG|PSQL)/ && !/$stays/ } keys %ENV };
	return;
}

1;
