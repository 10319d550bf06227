# The commands that stop or restart a member leave its container running, when "docker exec" runs them.
#
# Tier: all
# Needs: image
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/image_commands.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Containers::Compose;
use Containers::Engine;
use Test::More;
use Timeout qw(eventually wait_until);

Containers::Engine::start('present');
my $project = Containers::Compose->new('commands')->up_and_wait;
my ($n1, $n2, $n3) = $project->containers;
wait_until('a write', sub { $n1->put('key', 'value') });

sub start_time
{
	my ($container) = @_;
	return $container->sql('SELECT pg_postmaster_start_time()') // '';
}

sub succeeds
{
	my ($container, $words) = @_;
	my $life = $container->life;
	my ($status, @texts) = $container->run("pg_quorum $words");
	is($status, 0, "\"$words\" succeeds") or diag(@texts);
	is($container->life, $life, 'and the container runs on');
	return;
}

sub restarts
{
	my ($container, $words) = @_;
	my $started = start_time($container);
	succeeds($container, $words);
	isnt(start_time($container) || $started, $started, 'with a new server');
	eventually('the cluster is whole', sub { $project->is_whole });
	return;
}

restarts($n1, 'restart');

restarts($n2, 'serve https://0.0.0.0:2379');
like($n2->must('pg_quorum serve'), qr/:2379/, 'the member has the URL');

my $certificate = $n3->must('cat /etc/pg_quorum/n3/tls/*.crt');
restarts($n3, 'renew --yes');
isnt($n3->must('cat /etc/pg_quorum/n3/tls/*.crt'), $certificate, 'the certificate is new');

# Docker's name server also knows a container by its own name.
my $address = $n3->name;
restarts($n3, "move --yes --address $address");
$project->up(qw(--force-recreate n3));
eventually('a member that has moved starts in a new container', sub { $project->is_whole });
like($n1->must('pg_quorum status'), qr/\Q$address/, 'and keeps its new address');

succeeds($n2, 'stop --yes');
ok(!$n2->answers, 'the server is down');
succeeds($n2, 'start');
eventually('the cluster is whole', sub { $project->is_whole });

succeeds($n1, 'remove n2 --yes');
eventually('the member learns of its removal',
	sub { ($n2->sql('SELECT role FROM quorum.status') // '') eq 'removed' });
my ($token) = $n1->must('pg_quorum token') =~ /(\S+)\s*\z/;
succeeds($n2, "rejoin --yes <<END\n$token\nEND");
eventually('it is a voter again', sub { $project->is_whole });

my $old_cluster = $n1->cluster;
$project->compose(qw(kill n2 n3));
eventually('the survivor has no majority', sub { ($n1->run('pg_quorum status'))[0] == 2 });
succeeds($n1, 'recover --yes');
eventually('it takes writes alone', sub { $n1->put('recovered', 'yes') });
isnt($n1->cluster, $old_cluster, 'in a new cluster');
for my $name (qw(n2 n3))
{
	my $container = $project->container($name);
	$project->up($name);
	wait_until("the server of $name", sub { $container->answers });
	succeeds($container, 'rejoin --yes n1');
}
eventually('the others are back', sub { $project->is_whole });
is($n3->get('key') . ' ' . $n3->get('recovered'), 'value yes', 'with old and new writes');

$project->remove;
done_testing();
