# Dumps and backups of members that the command has made.  No restore leaves one without a store.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/member_dumps.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use IPC::Run;
use LocalMembers;
use PostgreSQL::Test::Utils;
use Test::More;

my $folder = PostgreSQL::Test::Utils::tempdir();
my $members = LocalMembers->new;
my $dead_end = qr/\A1: .*would wait for other members.*pg_quorum destroy/s;

# Run a program of PostgreSQL with the permission to drop.  Returns as LocalMembers does.
sub tool
{
	my ($name, @command) = @_;
	local @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE)} =
	  ($members->home($name) . "/$name/data", $members->port($name), 'postgres', 'postgres');
	local $ENV{PGOPTIONS} = '-c pg_quorum.allow_drop=on -c pg_quorum.request_timeout=2min';
	IPC::Run::run(\@command, '>&', \my $output);
	return ($? >> 8) . ": $output";
}

sub dump_to { my ($name, $file) = @_; return tool($name, qw(pg_dump -Fc -f), "$folder/$file") }

sub restore
{
	my ($name, $file, @more) = @_;
	return tool($name, qw(pg_restore -d postgres), @more, "$folder/$file");
}
sub value { my ($name) = @_; return $members->sql($name, "SELECT quorum.get('k')") }

# --- A founder that waits for its second member
like($members->create('n1', '--others', '127.0.0.1:' . $members->port('n2')),
	qr/\A0: /, 'a founder');
append_to_file("$folder/nightly", 'earlier');
like(
	$members->command(n1 => 'backup', "$folder/nightly"),
	qr/\A1: .*until a second member has joined/s,
	'makes no backup while it waits');
is(slurp_file("$folder/nightly"), 'earlier', 'and the earlier file stays');
like($members->command(n1 => qw(backup --stale), "$folder/stale"), qr/\A0: /, 'but with --stale');
like($members->join_to(qw(n2 n1)), qr/\A0: /, 'the second member joins');
like($members->command(n1 => 'backup', "$folder/backup"), qr/\A0: /, 'then the backup works');

# --- The last member, which has joined
$members->sql(n1 => "SELECT quorum.put('k', 'dumped')");
like($members->command(n1 => 'leave'), qr/\A0: /, 'the founder leaves');
is(dump_to(qw(n2 joined)), '0: ', 'the last member is dumped');
$members->sql(n2 => "SELECT quorum.put('k', 'live')");
like(restore(qw(n2 joined --clean)), $dead_end, 'pg_restore --clean is refused there');
like(tool(n2 => qw(psql -X -d template1 -c), 'DROP DATABASE postgres WITH (FORCE)'),
	$dead_end, 'and DROP DATABASE');
is(value('n2'), 'live', 'the store stays');

like($members->command(n2 => qw(destroy --yes)), qr/\A0: /, 'as the hint says, it is destroyed');
like($members->create('n2'), qr/\A0: /, 'and made anew');
is(restore(qw(n2 joined)), '0: ', 'the dump is restored without an error');
is(value('n2'), 'dumped', 'with its keys');

# --- A founder, whose dump has the schema for tokens too
is(dump_to(qw(n2 founded)), '0: ', 'a founder is dumped');
$members->sql(n2 => "SELECT quorum.put('k', 'live')");
is(restore(qw(n2 founded --clean)), '0: ', 'pg_restore --clean works there');
is(value('n2'), 'dumped', 'and replaces the store');

like($members->create('n3'), qr/\A0: /, 'another founder');
is(restore(qw(n3 founded)), '0: ', 'takes that dump without an error');
like($members->join_to(qw(n4 n3)), qr/\A0: /, 'its token is still valid');
is(value('n4'), 'dumped', 'and the new member has the keys');

# --- A question changes nothing
like($members->command(n4 => qw(stop --yes)), qr/\A0: /, 'the majority is lost');
like(
	$members->command(n3 => 'auth'),
	qr/\A1: .*not known whether authentication is on/s,
	'"auth" without an argument speaks of no change');

done_testing();
