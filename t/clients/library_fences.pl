# fence() of the client libraries, with each kind of connection, cursor and option of the drivers:
# a holder whose lock is revoked never commits, and a true holder does.  See test/libraries/README.md.
#
# Tier: ci
# Needs: libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/library_fences.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use IPC::Run;
use JSON::XS;
use QuorumCluster;
use Test::More;

my %reason = map { $_ => scalar missing("libraries/$_") } qw(python node go);
plan(skip_all => $reason{python}) unless grep { !$_ } values %reason;

my $built = "$program_folder/libraries";
my @programs = (
	(   map {
			[
				python => $_,
				"$built/python/package/bin/python", '-Wignore', "$built/python/fences.py", $_
			]
		} qw(threads asyncio)),
	[ node => 'Node', 'node', "$built/node/package/fences.js" ],
	[ go => 'Go', "$built/go/package/fences" ]);

sub flaw_of
{
	my ($case, $has_committed) = @_;
	my ($use, $fate, $error) = @$case{qw(use fate error)};
	return $has_committed && !$error ? () : 'a true holder has failed'
	  if $fate eq 'held' && $use ne 'unfit';
	return 'it has committed' if $has_committed;
	return if $use eq 'careless';
	return 'the reason is missing' if $fate eq 'after' && ($case->{reason} // '') ne 'keys_changed';
	my $cause =
	  $use eq 'unfit'
	  ? qr/fence(?:\(\))? (?:needs|each Connection)|for asyncio|tx is closed|conn busy/
	  : $fate eq 'before' ? qr/no longer held/
	  : qr/could not commit/;
	return $error =~ $cause ? () : 'the cause is not named';
}

my $cluster = QuorumCluster->new(
	'fences',
	members => 1,
	conf => "pg_quorum.request_timeout = '60s'\nmax_connections = 50\nlog_statement = none")->start;
$cluster->sql(1,
	'CREATE ROLE app LOGIN IN ROLE quorum_writer; CREATE TABLE fenced (name text); GRANT INSERT ON fenced TO app'
);

for my $program (@programs)
{
	my ($language, $name, @command) = @$program;
  SKIP:
	{
		skip("$language: $reason{$language}", 2) if $reason{$language};
		my $ended = IPC::Run::run(
			[
				qw(env PGHOST=127.0.0.1 PGUSER=app PGDATABASE=postgres PGSSLMODE=disable PGGSSENCMODE=disable),
				'PGPORT=' . $cluster->port(1),
				@command
			],
			'<',
			\undef,
			'>',
			\my $output,
			'2>',
			\my $errors,
			IPC::Run::timeout(600));
		my @cases = map { decode_json($_) } split(/\n/, $output);
		ok($ended && @cases, "$name: " . @cases . ' transactions') or diag($errors);
		my %has_committed =
		  map { ($_ => 1) } split(/\n/, $cluster->sql(1, 'SELECT name FROM fenced'));
		my @flaws = map {
			my $case = $_;
			map { "$_: $case->{name} ($case->{fate}) " . $case->{error} =~ s/[^ -~]/ /gr . "\n" }
			  flaw_of($case, $has_committed{ $case->{row} })
		} @cases;
		is(scalar @flaws, 0, "$name: each fence has protected its transaction, or raised")
		  or diag(@flaws);
	}
}

$cluster->stop;
done_testing();
