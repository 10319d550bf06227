# The state machines of the three libraries pass the same traces.  test/libraries/traces/README.md
# explains them.
#
# Tier: ci
# Needs: libraries
# Short tier: default
# Short needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/machine_traces.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use FaultSeed 'fault_seed';
use File::Copy 'copy';
use IPC::Run;
use PostgreSQL::Test::Utils;
use Test::More;

my $root = "$FindBin::RealBin/../..";
my $kept = "$root/test/libraries/traces";
my $cases = $ENV{PGQ_TRACE_CASES} // 40;

sub succeeds
{
	my ($name, @command) = @_;
	my $output = '';
	return ok(IPC::Run::run(\@command, '&>', \$output), $name) || diag($output);
}

local $ENV{PYTHONPATH} = "$root/clients/python/src";
local $ENV{PGQ_TRACES} = PostgreSQL::Test::Utils::tempdir();
my @python = ('/usr/bin/python3', '-B', "$kept/run.py");
succeeds('Python: the named cases', @python, 'check');
succeeds('Python: a crowd', @python, 'crowd');
succeeds('Python: random cases', @python, 'random', fault_seed(), $cases, $ENV{PGQ_TRACES});
copy($_, $ENV{PGQ_TRACES}) or die "$_: $!" for glob("$kept/*.jsonl");

SKIP:
{
	my $reason = missing('libraries/go');
	skip("Go: $reason", 1) if $reason;
	succeeds('Go: all traces', "$program_folder/libraries/go/package/traces");
}

SKIP:
{
	my $reason = missing('libraries/node');
	skip("Node: $reason", 1) if $reason;
	succeeds('Node: all traces', 'node', "$program_folder/libraries/node/package/traces.js");
}

done_testing();
