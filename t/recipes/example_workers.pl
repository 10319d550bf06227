# examples/workers on the cluster of scripts/quickstart, while its leader and a member are killed.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/recipes/example_workers.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Hosts;
use Test::More;

use constant LONG => 300;

my $top = "$FindBin::RealBin/../..";
my $run = "$top/examples/workers/run";
my $bed = Hosts->new;
my $host = $bed->add('laptop');

like(
	($host->run([$run]))[2],
	qr/run scripts\/quickstart first/,
	'without a cluster, it says what to do');
$host->must(
	[ "$top/scripts/quickstart", qw(--dir /srv/quickstart) ],
	env => {
		PGQ_INSTALLED => 1,
		PGQ_BUILD_DIR => '/srv/build',
		PG_CONFIG => Hosts::Member::bin() . '/pg_config'
	});

my $n1 =
  'host=127.0.0.1 port=5441 user=postgres password=' . $host->must('cat /srv/quickstart/.password');
my @run = (qw(env PGQ_QUICKSTART_DIR=/srv/quickstart), $run);

sub sql { my ($sql) = @_; return $host->sql($sql, on => $n1) }

my $workers = $host->start(\@run, merge => 1);

ok($workers->hear(qr/a report as text$/m, LONG), 'a worker leads') or die $workers->output;

# The process and the token of the latest report, once there is one in this format
sub report_as
{
	my ($format) = @_;
	$bed->wait_until('the flag', sub { ($host->run([ @run, 'flag', 'format', $format ]))[0] == 0 },
		LONG);
	$workers->hear(qr/a report as $format$/m, LONG);
	my ($process, $token) =
	  $workers->output =~ /.*^process (\d+) leads with token (\d+): a report as $format$/ms;
	ok($token, "the leader follows the flag to $format") or die $workers->output;
	return ($process, $token);
}

my ($leader, $token) = report_as('pdf');
$host->must("kill -KILL $leader");
my ($next, $next_token) = report_as('csv');
isnt($next, $leader, 'another worker leads');
cmp_ok($next_token, '>', $token, 'with a greater token');

# The tables are on n1, so the victim is another member, and it leads the cluster.
ok( $bed->wait_until(
		'n2 leads',
		sub {
			$host->try_sql(q{SELECT quorum.move_leader('n2')}, on => $n1);
			sql(q{SELECT count(*), max(name) FILTER (WHERE is_leader) FROM quorum.members WHERE NOT is_learner}
			) eq '3|n2';
		},
		LONG),
	'n2 leads three voters');
$host->must('kill -KILL $(head -n 1 /srv/quickstart/n2/data/postmaster.pid)');
report_as('html');

is(sql('SELECT count(*) FROM report a JOIN report b ON a.id < b.id AND a.token > b.token'),
	0, 'no former leader has written');
is(sql(q{SELECT string_agg(DISTINCT value, ' ') FROM flag_change}),
	'csv html pdf', 'the table has each change of the flag');
$workers->stop;

done_testing();
