# The first machine is installed anew, and repeats its "create".  It grants no lock of the cluster
# that the other one has, whether that member runs or is stopped.
#
# Tier: ci
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/identity/survivors.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use Test::More;

my $bed = Hosts->new;
my ($n1, $n2, $n3) = map { $bed->add("n$_") } 1 .. 3;
my @create =
  ('create', $n1->own_options, qw(--if-needed --client-url http://127.0.0.1:2379 --anonymous));
my $acquire = q{SELECT quorum.acquire('job', 'worker', ttl => '10 min')};

sub outcome { my ($host, @words) = @_; return join(' ', $host->run([ 'pg_quorum', @words ])) }
sub sql { my ($host, $sql) = @_; return outcome($host, qw(psql -XAt -c), $sql) }

sub etcdctl
{
	my (@words) = @_;
	return join(' ', $n1->run([ qw(etcdctl --command-timeout 1s), @words ]));
}

$n1->create;
$n2->join_cluster($n1);
$n2->sql("SELECT quorum.put('k', 'saved')");
$n1->pg_quorum(qw(backup /srv/saved));
$n1->pg_quorum(qw(destroy --yes));

# --- A survivor that runs

for my $more ([], [qw(--restore /srv/saved)])
{
	like(
		outcome($n1, @create, @$more),
		qr/\A1 .*founds no cluster.*\Q${\ $n2->address}\E calls.*replace n1.*--force/s,
		join(' ', 'create', @$more, 'hears it, and names the way in'));
}
like(outcome($n1, 'status'), qr/there is no member/, 'nothing was made');

my $supervisor = $n1->start([ qw(pg_quorum create --foreground), $n1->own_options ], merge => 1);
ok($supervisor->hear(qr/waiting until.*founds no cluster/), 'a supervisor stays, and says why');
$supervisor->stop;

# --- One that is stopped.  Callers that are no members do not count.

$n2->pg_quorum(qw(stop --yes));
my $probe = 'pg_isready -q -t 1 -h ' . $n1->address . ' -p 5440';
my $prober = $n3->start("for i in \$(seq 600); do $probe; sleep 0.2; done");
like(
	outcome($n1, @create, '--others', $n2->address),
	qr/\A0 .*no client until another/s,
	'with --others, "create" returns');
$prober->stop;
$n2->pg_quorum('start');
$n1->pg_quorum($_) for qw(stop start);
like(sql($n1, $acquire), qr/until a second member has joined/, 'but the member grants no lock');
like(
	outcome($n1, qw(backup /srv/empty)),
	qr/\A1 (?!.*no majority).*until a second member has joined/s,
	'and makes no backup');
unlike(etcdctl(qw(put a b)), qr/\A0 /, "nor takes a write of etcd's API");
like(
	causes('founding', ($n1->run('pg_quorum doctor --json'))[1])->{text},
	qr/second member.*have a cluster already/,
	'and the doctor says why');
$n1->pg_quorum(qw(destroy --yes));

# --- A restore in spite of the survivor, which a second member opens

$n1->pg_quorum(@create, qw(--force --restore /srv/saved --others), $n3->address);
$n1->adopt_member;
my @read = ("SELECT quorum.get('k')", on => $n1);
like(join(' ', $n3->psql(@read)), qr/57P03.*second member/s, 'no client reads the restored keys');
unlike(etcdctl(qw(get k)), qr/saved/, 'by either API');
$n1->sql("SELECT quorum.member_add('n9', 'host=${\ $n3->address} port=5999', true)");
like(sql($n1, $acquire), qr/second member/, 'a member that is only awaited changes nothing');
$n1->sql("SELECT quorum.member_remove('n9')");
$n3->join_cluster($n1);
is($n3->sql(@read), 'saved', 'after a "join", clients are served');
like(etcdctl(qw(get k)), qr/saved/, 'by both APIs');
$n3->pg_quorum('leave');
$n1->pg_quorum($_) for qw(stop start);
like($n1->sql($acquire), qr/\A\d+\z/, 'also when the member is alone again');

done_testing();
