# The examples in the READMEs of the client libraries, with each library as scripts/client-programs has
# installed it from a package and from a git URL.
#
# Tier: ci
# Needs: libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/library_examples.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use IPC::Run;
use PostgreSQL::Test::Utils;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

my %reason = map { $_ => scalar missing("libraries/$_") } qw(python node go);
plan(skip_all => $reason{python}) unless grep { !$_ } values %reason;

my $built = "$program_folder/libraries";
my ($threads, $asyncio) =
  slurp_file("$FindBin::RealBin/../../clients/python/README.md") =~ /^```python\n(.*?)^```$/msg;
my @examples = (
	[
		python => 'for threads, from a wheel',
		"$built/python/package/bin/python", '-I', '-Werror', '-c', $threads
	],
	[
		python => 'for asyncio, from a wheel',
		"$built/python/package/bin/python", '-I', '-Werror', '-c', $asyncio
	],
	[
		python => 'for asyncio alone, from git',
		"$built/python/git/bin/python", '-I', '-Werror', '-c', $asyncio
	],
	[ node => 'from an archive', 'node', "$built/node/package/example.mjs" ],
	[ node => 'from git', 'node', "$built/node/git/example.mjs" ],
	[ go => 'from a copy', "$built/go/package/example" ],
	[ go => 'from git', "$built/go/git/example" ]);

my $cluster =
  QuorumCluster->new('examples', members => 1, conf => "pg_quorum.request_timeout = '60s'")->start;
$cluster->sql(1,
	"CREATE ROLE app LOGIN IN ROLE quorum_writer; ALTER ROLE app SET search_path = ''; SELECT quorum.put('flags/new-checkout', 'on')"
);
local @ENV{qw(PGHOST PGPORT PGUSER PGDATABASE)} =
  ('127.0.0.1', $cluster->port(1), 'app', 'postgres');

for my $example (@examples)
{
	my ($language, $name, @command) = @$example;
  SKIP:
	{
		skip("$language: $reason{$language}", 2) if $reason{$language};
		my $ended = IPC::Run::run(\@command, '<', \undef, '>', \my $output, '2>', \my $errors,
			IPC::Run::timeout(300));
		ok($ended, "$language $name: the example ends") or diag($errors);
		like(
			$output,
			qr{\Anew checkout: on\ntoken \d+\nfirst\ninstances: \[?http://10.0.1.20:8000\]?\n\z},
			'with its output');
		IPC::Run::run([ 'psql', '-Xqc', "SELECT quorum.delete('done/welcome')" ], '>', \$output);
	}
}

SKIP:
{
	skip("python: $reason{python}", 2) if $reason{python};
	IPC::Run::run(
		[ "$built/python/package/bin/pg_quorum_run", qw(lock nightly printenv PG_QUORUM_LOCK) ],
		'>', \my $output);
	is($output, "nightly\n", 'the wheel has pg_quorum_run');
	run_program('Python', [ "$built/python/package/bin/python", "$built/python/cases.py" ]);
}

SKIP:
{
	skip("node: $reason{node}", 1) if $reason{node};
	run_program('Node', [ 'node', "$built/node/package/cases.js" ]);
}

local $ENV{PGUSER} = $cluster->superuser;
$cluster->stop;
done_testing();
