# PgQuorum::Migration::Steps - what an operator must change on a member for the upgrade from 1.4.0.
#
# These are the steps of the changelog that the member's catalogs and configuration show.  Most are
# found by steps.sql, which is a file of its own so that psql can run it on a proxy.
#
# A step is a hash with a "severity", a "text" and perhaps a "command", as a finding has them.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   cli/PgQuorum/Migration/Steps.pm

package PgQuorum::Migration::Steps;

use strict;
use warnings;
use Cwd 'abs_path';
use File::Basename 'dirname';
use PgQuorum::Base::Common;
use PgQuorum::Base::Quoting;
use PgQuorum::Migration;

use constant SCRIPT => abs_path(dirname(__FILE__)) . '/steps.sql';

use constant HAS_OLD_SQL => 'SELECT true FROM pg_extension '
  . "WHERE extname = 'pg_quorum' AND extversion = '${\ PgQuorum::Migration::OLDEST_SQL}'";

# The columns of steps.sql
use constant COLUMNS => 3;

sub psql_command
{
	my ($database, $statement) = @_;
	my @choice = $database eq 'postgres' ? () : ('-d', $database);
	my @words = map { PgQuorum::Base::Quoting::for_shell($_) } @choice, '-c';

	# In double quotes a literal is easier to read.
	my $is_plain = $statement =~ /'/ && $statement !~ /[^ -~]|["\$`\\!]/;
	return "pg_quorum psql @words "
	  . ($is_plain ? "\"$statement\"" : PgQuorum::Base::Quoting::for_shell($statement));
}

# Returns psql's status, and then the fields of all rows, or its error.
sub ask_database
{
	my ($member, $database, $sql) = @_;
	my $name = $database =~ s/(['\\])/\\$1/gr;
	my $conninfo = "dbname='$name' connect_timeout=30 "
	  . "options='-csearch_path=pg_catalog -cstatement_timeout=30s'";
	my ($status, $output) = $member->execute($sql, qw(-A -t -z -0 -d), $conninfo);
	return ($status, $status == 0 ? $output =~ /([^\0]*)\0/g : $output);
}

sub of_database
{
	my ($member, $database) = @_;
	my $place = 'database ' . PgQuorum::Base::Quoting::for_terminal($database);
	my ($status, @fields) = ask_database($member, $database, HAS_OLD_SQL);
	($status, @fields) = ask_database($member, $database, read_file(SCRIPT))
	  if $status == 0 && @fields;
	if ($status != 0)
	{
		my ($cause) = $fields[0] =~ /(?:ERROR|FATAL): +(.*)/;
		my $text = "The steps for $place are not known: " . ($cause // 'psql has failed') . '.';
		return { severity => 'warning', text => $text };
	}

	my @steps;
	while (my ($severity, $problem, $remedy) = splice(@fields, 0, COLUMNS))
	{
		$problem = "In $place: $problem" if $database ne 'postgres';

		# Any role can choose the name of a view.
		$problem =~ s/[[:cntrl:]]/?/ag;
		my $command = $remedy eq '' ? undef : psql_command($database, $remedy);
		push(@steps, { severity => $severity, text => $problem, command => $command });
	}
	return @steps;
}

sub of_databases
{
	my ($member) = @_;
	my ($status, @databases) = ask_database($member, 'postgres',
		'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY oid');
	return map { of_database($member, $_) } $status == 0 ? @databases : 'postgres';
}

sub of_address
{
	my ($member) = @_;
	return if !PgQuorum::Migration::listens_beyond_loopback($member);
	return if $member->try_sql(<<'SQL');
SELECT true FROM pg_file_settings WHERE name = 'listen_addresses' AND sourcefile LIKE '%/postgresql.auto.conf'
SQL
	return {
		severity => 'advice',
		text => "From its next start on, this member listens only at $member->{address}. "
		  . 'If other machines reach it, keep the other addresses.',
		command => psql_command('postgres', q{ALTER SYSTEM SET listen_addresses = '*'})
	};
}

sub of_others
{
	return {
		severity => 'advice',
		text => 'This check sees neither programs nor proxies. For programs, read the changelog. '
		  . 'On each proxy, run this file with psql in the databases that have the extension: '
		  . SCRIPT
	};
}

# The steps for a member that answers.  There are none once its SQL is updated.
sub of_member
{
	my ($member) = @_;
	return if !$member->try_sql(HAS_OLD_SQL);
	return (of_databases($member), of_address($member), of_others());
}

# The server reports an open cluster only when all members are upgraded.
sub is_open
{
	my ($member) = @_;
	return $member->try_sql('SELECT true FROM quorum.auth_status() WHERE NOT enabled');
}

1;
