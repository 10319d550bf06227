# compose.yaml in Docker: containers are stopped, killed and replaced, and start in any order.
#
# Tier: all
# Needs: image
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/image_days.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Containers::Compose;
use Containers::Engine;
use List::Util 'all';
use Test::More;
use Timeout qw(eventually wait_until);

Containers::Engine::start('present');
my $project = Containers::Compose->new('days');
my @all = $project->containers;
my ($n1, $n2, $n3) = @all;

sub all_have
{
	my ($value) = @_;
	return all { $_->get('key') eq $value } @all;
}

sub write_on
{
	my ($container, $value) = @_;
	return wait_until("the write of \"$value\"", sub { $container->put('key', $value) });
}

sub exit_codes
{
	my (@containers) = @_;
	return join(' ', map { $_->fact('State.ExitCode') } @containers);
}

$project->up('n2');
eventually('a container waits for the token', sub { $n2->output =~ /token/ });
$project->compose('stop');
is(exit_codes($n2), '0', 'and ends with 0 when it is stopped');

$project->up_and_wait;
my $cluster = $n1->cluster;
write_on($n2, 'first');
ok(all_have('first'), 'three containers form a cluster');
is($n1->fact('RestartCount') + $n2->fact('RestartCount') + $n3->fact('RestartCount'),
	0, 'without a restart');
like($n1->output, qr/ready to accept connections/, "a container prints its server's log");

$project->compose('stop');
is(exit_codes(@all), '0 0 0', 'stop ends the members with 0');
like($n1->output, qr/database system is shut down/, 'after an orderly shutdown');

$project->compose('down');
$project->up_and_wait;
ok(all_have('first'), 'new containers have the data of the old ones');

$project->compose(qw(kill n3));
write_on($n1, 'without n3');
$project->up;
eventually('a container that was killed catches up', sub { all_have('without n3') });

write_on($n3, 'before the kill');
$project->compose('kill');
$project->up;
eventually('a kill of all loses no write', sub { all_have('before the kill') });

my $life = $n2->life;
my $started = $n2->sql('SELECT pg_postmaster_start_time()');
$n2->must('kill -KILL $(head -n 1 /var/lib/pg_quorum/n2/data/postmaster.pid)');
eventually('a server that was killed runs again',
	sub { ($n2->sql('SELECT pg_postmaster_start_time()') // $started) ne $started });
is($n2->life, $life, 'in the same run of its container');

# Without a majority
$project->compose(qw(stop n1 n3));
eventually('the health check fails without a majority',
	sub { $n2->fact('State.Health.Status') eq 'unhealthy' }, 300);
ok($n2->answers, 'the server answers meanwhile');
is($n2->life, $life, 'and its container stays up');

# Without a token or a peer
$project->compose('down');
$project->remove_volumes('token');
$project->up('n3');
eventually('a member that has joined starts alone, without a token', sub { $n3->answers });
$life = $n3->life;
$project->up('n2');
eventually('two such members take a write', sub { $n3->put('key', 'without n1') });
is($n3->life, $life, 'and the first has stayed up');
$project->compose('down');
$project->up('n1');
eventually('the first member starts alone too', sub { $n1->answers });
$project->up_and_wait;
ok(all_have('without n1'), 'then all have that write');
is($n1->cluster, $cluster, 'in the cluster of the first day');

$project->remove;
done_testing();
