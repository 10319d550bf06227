# A container without its volume founds no second cluster.  One volume holds a member, and the copies
# that commands keep.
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
use Containers::Engine qw(docker image try_docker);
use Test::More;
use Timeout qw(eventually wait_until);

Containers::Engine::start('present');
my $project = Containers::Compose->new('volumes')->up_and_wait;
my ($n1, $n2, $n3) = $project->containers;
my $cluster = $n2->cluster;
my $authority = $n2->authority;
wait_until('a write', sub { $n1->put('key', 'value') });

# Returns the path of the copy that "restore --replace" keeps.
sub keep_copy
{
	my ($container) = @_;
	$container->must('pg_quorum backup /dev/shm/backup');
	wait_until('a write', sub { $container->put('discarded', 'yes') });
	my $output = $container->must('pg_quorum restore /dev/shm/backup --replace --yes 2>&1');
	return ($output =~ /kept in "(.*?)"/)[0] // die "no copy is kept: $output\n";
}

my $copy = keep_copy($n1);
$project->compose('down');
is_deeply(
	[ sort(split(' ', docker(qw(volume ls --quiet)))) ],
	[ map { "volumes_$_" } qw(n1-data n2-data n3-data token) ],
	'each member has one volume');
$project->up_and_wait;
is(($n1->run("test -s '$copy'"))[0], 0, 'a copy outlasts its container');

# The container says why it waits.  It would have founded a cluster by then.
sub founds_nothing
{
	my ($case) = @_;
	eventually("$case: the first container refuses",
		sub { $n1->output =~ /founds no cluster|is not complete/ })
	  or diag($n1->output);
	is($n1->must('find /var/lib/postgresql /var/lib/pg_quorum -name PG_VERSION'),
		'', 'it has no instance');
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
founds_nothing('without its volume');

lose('n1-data', 'token');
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

sub try_alone
{
	my ($options, @words) = @_;
	my @line = (qw(--hostname alone), @$options, image('present'), 'create', @words);
	Containers::Container->start('alone', @line);
	eventually("\"@line\" makes a cluster", sub { $alone->put('key', 'first') })
	  or diag($alone->output);
	my $first_cluster = $alone->cluster;
	my $path = keep_copy($alone);
	wait_until('a write', sub { $alone->put('key', 'last') });

	# This also removes the volumes that the image has asked for, which have no names.
	$alone->remove;
	Containers::Container->start('alone', @line);
	eventually('a new container has the data', sub { $alone->get('key') eq 'last' })
	  or diag($alone->output);
	is($alone->cluster, $first_cluster, 'its cluster');
	is(($alone->run("test -s '$path'"))[0], 0, 'and the copy');
	docker(qw(stop alone));
	is($alone->fact('State.ExitCode'), 0, 'stop ends it with 0');
	$alone->remove;
	return;
}

try_alone([qw(--volume usual:/var/lib/pg_quorum)], qw(--standalone --address 127.0.0.1));
try_alone([qw(--volume second:/var/lib/postgresql --read-only)]);
try_alone([qw(--volume own:/data)], qw(--data /data));
try_alone([qw(--volume named:/var/lib/pg_quorum --user postgres)]);
try_alone([qw(--volume numbered:/var/lib/postgresql --user 12345 --read-only)]);

sub ending
{
	my (@options) = @_;
	return join(' ', try_docker(qw(run --rm), @options, image('present'), 'create'));
}

like(
	ending(qw(--volume usual:/var/lib/pg_quorum)),
	qr/^1 .*"--hostname alone"/s,
	'a container with another name founds no cluster beside the member');
like(
	ending(qw(--hostname alone --user 12345 --volume numbered:/var/lib/pg_quorum)),
	qr{^1 .*made at /var/lib/postgresql},
	"nor does one that has another user's volume at another place");

done_testing();
