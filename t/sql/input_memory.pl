# Input past a limit is refused before it has cost more than a few times its size in memory.  The
# programs in test/limits generate it from the catalog of functions and from the protobuf descriptors.
#
# Tier: ci
# Needs: protoc
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/sql/input_memory.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use QuorumCluster;
use Test::More;

local $ENV{PGSSLMODE} = 'disable';    # handshakes are costly

# Errors can quote their input, so they are not logged.
local $ENV{PGOPTIONS} = '-c log_min_messages=fatal -c default_toast_compression=lz4 -c jit=off';

my $cluster = QuorumCluster->new(
	'input_memory',
	members => 1,
	gateway => 1,
	conf => "pg_quorum.request_timeout = '60s'")->start;
my $proxy = $cluster->start_proxy;

sub measure
{
	my ($name, $program, @arguments) = @_;
	return run_program($name,
		[ '/usr/bin/python3', "$FindBin::RealBin/../../test/limits/$program.py", @arguments ]);
}

measure('member', 'sql', 'member', $cluster->conninfo(1));
measure('proxy', 'sql', 'proxy', $proxy->connstr('postgres'));
measure('gateway', 'gateway', $cluster->endpoint(1), $cluster->worker_pid(1, 'pg_quorum gateway'));

# The early checks refuse nothing that is within the limits.
my $polled = $cluster->sql(1,
	q{SELECT quorum.poll('{"items": [' || repeat('{"leader": "YQ=="},', 19999) || '{"leader": "YQ=="}]}')}
);
like($polled, qr/"revision"/, 'a poll may have 20,000 items');
$polled = $cluster->sql(1,
	q{SELECT quorum.poll('{"items": [' || repeat('{},', 30000) || '1], "items": []}')});
like($polled, qr/"revision"/, 'only the last value of a name counts');

if ($ENV{PGQ_SOAK})
{
	$cluster->sql(
		1, q{SET pg_quorum.commit_mode = on_commit;
		SELECT quorum.put('same', repeat(repeat('x', 1024), 1024)) FROM generate_series(1, 270)});
	is( $cluster->sql(1, "SELECT length(quorum.get('same'))"),
		1024 * 1024,
		'only the last value of a key counts for a commit');
}

$cluster->node(1)->append_conf('postgresql.conf', 'pg_quorum.max_txn_ops = 10000');
$cluster->node(1)->reload;
$cluster->wait_until('the new limit',
	sub { $cluster->sql(1, 'SHOW pg_quorum.max_txn_ops') == 10_000 });
my $compares =
  "SELECT succeeded FROM quorum.txn(array_fill(quorum.if_absent('none'), ARRAY[%d]), NULL)";
is($proxy->safe_psql('postgres', sprintf($compares, 10_000)), 't',
	"a proxy has its member's limit");
like(
	($proxy->psql('postgres', sprintf($compares, 700_000)))[2],
	qr/The limit is 10000 operations/,
	'and names it');

# This comes last, since it fills the store.
measure('deletion', 'sql', 'deletion', $cluster->conninfo(1));

$proxy->stop;
$cluster->stop;
done_testing();
