# Under a limit of processor time, new sessions give way to the workers.  Otherwise nothing changes.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/machines/processor_limit.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib", "$FindBin::RealBin/../../bench/lib";
use Bench::Pressure::Group;
use Bench::Pressure::Side;
use Hosts;
use Test::More;
use Timeout 'eventually';

my $obstacle = Hosts::obstacle() // Bench::Pressure::Group::obstacle('cpu');
plan(skip_all => $obstacle) if $obstacle;

my $side = Bench::Pressure::Side->start(Hosts->new, 'pg_quorum', { controller => 'cpu' });
my ($limited, $free) = $side->cluster->hosts;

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

is(lowered_by($limited), 0, 'without a limit, a session is like a worker');
$limited->group->limit_cores(0.5);
eventually('with one, it gives way', sub { lowered_by($limited) == 10 });
is(lowered_by($free), 0, 'but not on another member');
done_testing();
