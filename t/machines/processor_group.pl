# In a control group for processor time, new sessions give way to the workers.  Elsewhere they do not,
# since they would give way to other programs too.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/processor_group.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../bench/lib";
use Bench::Pressure::Group;
use Bench::Pressure::Host;
use Hosts;
use Test::More;
use Timeout 'eventually';

my $obstacle = Hosts::obstacle() // Bench::Pressure::Group::obstacle('cpu');
plan(skip_all => $obstacle) if $obstacle;

# How much nicer a new session is than the raft worker.  With options, no session is kept.
sub lowered_by
{
	my ($host) = @_;
	my $nice =
	  q{split_part(split_part(pg_read_file('/proc/' || pid || '/stat'), ') ', 2), ' ', 17)::int};
	return $host->sql(
		"SELECT (SELECT $nice FROM pg_backend_pid() pid) - $nice
		FROM pg_stat_activity WHERE backend_type ~ '^pg_quorum raft'", options => []);
}

my $bed = Hosts->new;
my $grouped = $bed->add('n1', class => 'Bench::Pressure::Host', group => { controller => 'cpu' });
my $plain = $bed->add('n2');
$_->create for $grouped, $plain;

eventually('in a group without a limit, a session gives way', sub { lowered_by($grouped) == 10 });
SKIP:
{
	skip('this test runs in a group itself', 1) if Bench::Pressure::Group::is_in_group();
	is(lowered_by($plain), 0, 'elsewhere it is like a worker');
}
done_testing();
