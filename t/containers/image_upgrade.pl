# The containers of the last release are upgraded one by one, and its compose.yaml still works.  Its
# three volumes become one, also if that is cut off, and so do those of release 1.3.0.  No mixture of
# an image and a file founds a cluster beside the old one.
#
# Tier: soak
# Needs: image, released-image, image-1.3.0
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/containers/image_upgrade.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Containers::Compose;
use Containers::Container;
use Containers::Engine qw(docker image try_docker);
use PostgreSQL::Test::Utils;
use Test::More;
use Timeout qw(eventually wait_until);

Containers::Engine::start(qw(present release 1.3.0));
my $present = docker(qw(image inspect --format {{.Id}}), image('present'));

# What must outlast an upgrade
sub state_of
{
	my ($container) = @_;
	return {
		cluster => $container->cluster,
		authority => $container->authority,
		members => $container->sql('SELECT id, name FROM quorum.members ORDER BY name'),
		inode => $container->must('find /var/lib/p*/ -name pg_control -printf %i'),
		value => $container->get('key'),
		setting => $container->sql('SHOW work_mem')
	};
}

sub released_cluster
{
	my ($name, $release) = @_;
	my $project = Containers::Compose->new($name, image => $release, file => $release);
	$project->up_and_wait;
	my $n1 = $project->container('n1');
	wait_until('a write', sub { $n1->put('key', 'released') });
	$n1->sql(q{SELECT quorum.acquire('job', 'first', ttl => '1 day')}) or die "no lock\n";
	for my $container ($project->containers)
	{
		$container->sql(q{ALTER SYSTEM SET work_mem = '5MB'});
		$container->sql('SELECT pg_reload_conf()');
	}
	my %before = map { ($_->name => { %{ state_of($_) }, value => 'released', setting => '5MB' }) }
	  $project->containers;
	return ($project, \%before);
}

sub is_upgraded
{
	my ($project, $before) = @_;
	for my $container ($project->containers)
	{
		my $name = $container->name;
		is($container->fact('Image'), $present, "$name has the present image");
		is_deeply(state_of($container), $before->{$name}, 'and all that the member had');
		is($container->sql(q{SELECT quorum.acquire('job', 'second')}), '',
			'the lock is still held');
		is($container->fact('RestartCount'), 0, 'it has started at once');
	}
	return;
}

# "up" with the project's file and image leads to this message, and to no server.
sub refuses
{
	my ($project, $name, $message, $case) = @_;
	my $container = $project->container($name);
	$project->up($name);
	eventually($case, sub { join('', try_docker('logs', $container->name)) =~ $message })
	  or diag($container->output);
	$project->compose(qw(stop), $name);
	my $folder = $project->volume_folder("$name-data");
	ok(!-e "$folder/$name/data/PG_VERSION", 'and it has made no instance');
	return;
}

# Type the first line of the manual, for these members or for all.
sub convert
{
	my ($project, @names) = @_;
	$project->change_to(file => 'present', name => 'compose.convert.yaml');
	my $output = $project->compose('up', @names);
	is($project->container($_)->fact('State.ExitCode'), 0, "the conversion of $_ ends with 0")
	  or diag($output)
	  for @names ? @names : Containers::Compose::names();
	return $project->change_to;
}

# The command ends at the first sync after a change in the upper folders of the three volumes.
my $work = Containers::Engine::work_folder();
append_to_file("$work/Cut.pm", <<'PERL');
package Cut;
use IO::Handle;
my @roots = qw(/etc/pg_quorum /etc/postgresql /var/lib/postgresql);
sub listing { join(' ', grep { !/\.new-/ } map { glob("$_/* $_/*/* $_/*/*/PG_VERSION* $_/.*.converting") } @roots) }
my ($first, $sync) = (listing(), \&IO::Handle::sync);
*IO::Handle::sync = sub { require POSIX; POSIX::_exit(137) if $$ == 1 && listing() ne $first; goto &$sync };
1;
PERL

# Returns whether the conversion was cut off before its end.
sub convert_until_cut
{
	my ($project, $name) = @_;
	$project->change_to(file => 'present', name => 'compose.convert.yaml');
	my @cut = qw(--volume /srv/test/Cut.pm:/etc/perl/Cut.pm --env PERL5OPT=-MCut);
	my ($status, @texts) = try_docker($project->words(qw(run --rm), @cut, $name));
	die "the conversion has ended with $status: @texts\n" if $status != 0 && $status != 137;
	$project->change_to;
	return $status != 0;
}

my $names_build = qr/docker compose up --build/;
my $names_conversion = qr/docker compose -f compose\.convert\.yaml up --build/;

# ---- Release 1.3.0, whose container was run by a shell script: all at once

my ($project, $before) = released_cluster('both', '1.3.0');
$project->compose('down');
$project->change_to(image => '1.3.0');
refuses($project, 'n1', $names_build, 'the present file refuses the image of 1.3.0');
$project->change_to;
refuses($project, 'n1', $names_conversion, 'and its volumes');
convert($project)->up_and_wait;
is_upgraded($project, $before);
my ($status, @texts) = $project->container('n2')->run('pg_quorum restart');
is($status, 0, 'such a member can restart') or diag(@texts);
$project->remove;

# ---- The last release: one after the other

($project, $before) = released_cluster('image', 'release');
my ($n1, $n2, $n3) = $project->containers;
$project->change_to(image => 'release');
refuses($project, 'n3', $names_build, 'the present file refuses the released image');
$project->change_to;
refuses($project, 'n3', $names_conversion, 'and its volumes');

$project->change_to(file => 'release');
for my $name (qw(n3 n1 n2))
{
	$project->compose('kill', $name);
	$project->up($name);
	eventually("the released file starts $name with the present image", sub { $project->is_whole });
}
is_upgraded($project, $before);

my $life = $n3->life;
($status, @texts) = $n3->run('pg_quorum convert');
is($status, 0, 'a member converts in its own container') or diag(@texts);
is($n3->life, $life, 'which runs on');
$project->up(qw(--force-recreate n3));
eventually('the released file starts it afterwards', sub { $project->is_whole });

convert($project, 'n2')->up(qw(--wait n2));
eventually('a member that runs is stopped and converted', sub { $project->is_whole });

$project->compose(qw(kill n1));
my $cuts = 0;
while (convert_until_cut($project, 'n1'))
{
	die "the conversion makes no progress\n" if ++$cuts > 30;
	if (-e $project->volume_folder('n1-data') . '/n1/data/PG_VERSION')
	{
		$project->up('n1');
		eventually("after cut $cuts, the member is whole", sub { $project->is_whole });
		$project->compose(qw(stop n1));
	}
	else
	{
		$project->compose(qw(rm --force n1));
		refuses($project, 'n1', $names_conversion, "after cut $cuts, the container refuses");
	}
}
cmp_ok($cuts, '>=', 5, 'the conversion of a member that was killed goes on after each cut');
ok($n2->put('meanwhile', 'yes'), 'the others have served meanwhile');
$project->up_and_wait;
is_upgraded($project, $before);

convert($project)->compose('down');
$project->remove_volumes(map { ("$_-member", "$_-settings") } Containers::Compose::names());
$project->up_and_wait;
is_upgraded($project, $before);
$project->remove;

# ---- The released file with new volumes

$project = Containers::Compose->new('file', file => 'release')->up_and_wait;
wait_until('a write', sub { $project->container('n2')->put('key', 'new') });
$project->compose('down');
$project->change_to->up_and_wait;
is($project->container('n3')->get('key'),
	'new', 'the released file makes a new cluster, which the present one opens');
$project->remove;

# ---- Members that had one volume in the last release

for my $words (
	[qw(--volume alone:/var/lib/pg_quorum IMAGE create --standalone)],
	[qw(--volume number:/var/lib/postgresql --user 12345 IMAGE create)])
{
	my $start = sub {
		my ($which) = @_;
		my @line = map { $_ eq 'IMAGE' ? image($which) : $_ } @$words;
		return Containers::Container->start('alone', qw(--hostname alone --read-only), @line);
	};
	my $alone = $start->('release');
	wait_until('a write', sub { $alone->put('key', 'released') });
	my $state = state_of($alone);
	$alone->remove;
	$start->('present');
	eventually("\"@$words\" needs no conversion", sub { $alone->get('key') eq 'released' })
	  or diag($alone->output);
	is_deeply(state_of($alone), $state, 'and is the same member');
	is(($alone->run('pg_quorum convert'))[0], 0, 'one does no harm');
	$alone->remove;
}

done_testing();
