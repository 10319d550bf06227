# A container without its volumes founds no second cluster.  One volume holds a member that stands alone.
#
# Tier: all
# Needs: image
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/image_volumes.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Containers::Compose;
use Containers::Container;
use Containers::Engine qw(docker image);
use Test::More;
use Timeout qw(eventually wait_until);

Containers::Engine::start('present');
my $project = Containers::Compose->new('volumes')->up_and_wait;
my ($n1, $n2, $n3) = $project->containers;
my $cluster = $n2->cluster;
my $authority = $n2->authority;
wait_until('a write', sub { $n1->put('key', 'value') });

# The container says why it waits.  It would have founded a cluster by then.
sub founds_nothing
{
	my ($case) = @_;
	eventually("$case: the first container refuses",
		sub { $n1->output =~ /founds no cluster|is not complete/ })
	  or diag($n1->output);
	is($n1->must('find /var/lib/postgresql -name PG_VERSION'), '', 'it has no instance');
	is($n1->authority // $authority, $authority, 'and no other authority');
	isnt(($n1->run('pg_quorum status'))[0], 0, 'its health check fails');
	is($n1->fact('RestartCount'), 0, 'it stays up');
	return;
}

sub lose
{
	my (@volumes) = @_;
	$project->compose('down');
	$project->remove_volumes(@volumes);
	return;
}

lose('n1-data');
$project->up;
founds_nothing('without its data');

lose($project->own_volumes('n1'));
$project->up;
founds_nothing('without its volumes');

lose($project->own_volumes('n1'), 'token');
$project->up('n1');
founds_nothing('without the token too, and alone');
$project->up;
eventually('the others take writes', sub { $n2->put('later', 'yes') && $n3->put('later', 'yes') });
$project->compose(qw(restart n1));
founds_nothing('without the token too, beside the others');

# The way back, which the container has printed
like($n1->output, qr/"pg_quorum replace n1".*"pg_quorum join/s, 'it says how to get back');
my $life = $n1->life;
my ($token) = $n2->must('pg_quorum replace n1 --yes') =~ /token:\s+(\S+)/;
$n1->must("PG_QUORUM_TOKEN=$token pg_quorum join --name n1 --address n1 n2");
eventually('that makes the cluster whole', sub { $project->is_whole });
is($n1->life, $life, 'in the same run of the container');
$project->compose('down');
$project->up_and_wait;
is($n1->cluster, $cluster, 'a new container, whose command is "create", starts that member');
is($n1->get('key'), 'value', 'with the data');
$project->remove;

my $alone = Containers::Container->new('alone');

sub run_alone
{
	docker(qw(run --detach --name alone --hostname alone --volume alone:/var/lib/pg_quorum),
		image('present'), qw(create --standalone));
	return;
}

run_alone();
eventually('"create --standalone" makes a cluster', sub { $alone->put('key', 'first') })
  or diag($alone->output);
($cluster, $authority) = ($alone->cluster, $alone->authority);
for my $end (qw(stop kill))
{
	wait_until('a write', sub { $alone->put('key', $end) });
	docker($end, 'alone');
	is($alone->fact('State.ExitCode'), 0, 'stop ends it with 0') if $end eq 'stop';

	# This removes the volumes that the image has asked for, which have no names.
	docker(qw(rm --volumes alone));
	run_alone();
	eventually("after $end, a new container has the data of the one volume",
		sub { $alone->get('key') eq $end })
	  or diag($alone->output);
	is($alone->cluster, $cluster, 'its cluster');
	is($alone->authority, $authority, 'and its authority');
}

done_testing();
