# Operator::State - all that a command could change, as it is seen without the command.
#
# A state is a hash of texts.  "members", "keys", "access", "token" and "history" are the cluster's.
# Each machine has "NAME files" for its member, "NAME output" for /srv, and "NAME server".
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/Operator/State.pm

package Operator::State;

use strict;
use warnings;
use Digest::SHA 'sha1_hex';
use Hosts::System;
use List::Util 'uniq';

# Leases end by themselves, so their keys are left out.
my %QUERY = (
	members => 'SELECT id, name, conninfo, is_learner FROM quorum.members ORDER BY id',
	keys => <<'SQL',
SELECT key, value, mod_revision FROM quorum.keys WHERE coalesce(lease, 0) = 0 ORDER BY key
SQL
	token => q{SELECT md5(rolpassword) FROM pg_authid WHERE rolname = 'quorum_join'},
	history => 'SELECT quorum.retention()',
	access => <<'SQL');
SELECT 'role ' || l::text FROM quorum.logins() l
UNION ALL SELECT 'revoked ' || r::text FROM quorum.login_revocations() r
UNION ALL SELECT 'user ' || u::text FROM quorum.users u
UNION ALL SELECT 'permission ' || r::text FROM quorum.roles r
UNION ALL SELECT 'authentication ' || enabled FROM quorum.auth_status()
ORDER BY 1
SQL

# A line for each file at or below the path.  Of a server's data, only the settings count.  Empty
# files are locks.
sub files_at
{
	my ($host, $path) = @_;
	return if $path eq '/srv/.system';    # the host's /etc and /var/lib once more
	my $real = $host->path('') . $path;
	return "$path -> " . readlink($real) if -l $real;
	return "$path " . sha1_hex(Hosts::System::read_file($real) // '') if -f $real && -s _;
	opendir(my $folder, $real) or return;
	my @names = sort grep { !/\A\.\.?\z/ } readdir($folder);
	@names = grep { /\.conf\z/ } @names if -e "$real/PG_VERSION";
	return map { files_at($host, "$path/$_") } @names;
}

sub of_machine
{
	my ($machine) = @_;
	my ($host, $name) = ($machine->host, $machine->name);
	my $start = $machine->has_member && $machine->sql('SELECT pg_postmaster_start_time()');
	return (
		"$name files" =>
		  join("\n", map { files_at($host, $_) } qw(/etc/pg_quorum /var/lib/pg_quorum)),
		"$name output" => join("\n", files_at($host, '/srv')),
		"$name server" => $start || 'none');
}

# The state, with the cluster's part as the $witness has it, if there is one
sub take
{
	my ($world, $witness) = @_;
	my %state = map { of_machine($_) } grep { $_->is_on } $world->machines;
	return \%state if !$witness;
	my $patient =
	  q{SET pg_quorum.request_timeout = '30s'; DO $$ BEGIN PERFORM quorum.revision(); END $$};
	for my $part (keys %QUERY)
	{
		$state{$part} = $witness->host->try_sql("$patient; $QUERY{$part}") // 'no answer';
	}
	return \%state;
}

sub changed_parts
{
	my ($before, $after) = @_;
	return grep { ($before->{$_} // '') ne ($after->{$_} // '') } uniq(sort keys %$before);
}

# The lines of a part that are only in the first state
sub lines_only_in
{
	my ($one, $other, $part) = @_;
	my %is_in_other = map { ($_ => 1) } split(/\n/, $other->{$part} // '');
	return grep { !$is_in_other{$_} } split(/\n/, $one->{$part} // '');
}

1;
