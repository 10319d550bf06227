# What people do with the files of a stopped etcd: copy member/snap/db as a backup, and copy the data
# directories of all members.  A copy goes on as its member only if it has forgotten nothing.
#
# Tier: all
# Needs: etcd, etcd-3.5, etcd-3.6, etcd-3.7
# Short tier: ci
# Short needs: etcd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/stopped_files.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Etcd qw(etcdctl etcd_tool);
use EtcdMembers;
use Findings 'causes';
use PostgreSQL::Test::Utils;
use Test::More;

my $cluster = EtcdMembers->new('etcd', 0);
END { undef $cluster }
$cluster->use_pg_quorum;
my ($one, $two, $three) = my @all =
  map { $cluster->enrol(state => 'new') } 1 .. 3;
my $db = "$one->{dir}/member/snap/db";

sub start
{
	my (@some) = @_;
	$cluster->start($_) for @some;
	$cluster->await_ready($_) for @some;
	return $cluster->settle;
}
sub stop { my (@some) = @_; return $cluster->stop('TERM', @some) }
sub put { return $cluster->must('kv/put', { key => 'a' })->{header}{revision} }
sub revision { return $cluster->must('kv/range', { key => 'a' })->{header}{revision} }

sub copy
{
	my (@some) = @_;
	system_or_bail(qw(cp -a), $_->{dir}, "$_->{dir}.copy") for @some;
	return;
}

sub swap
{
	my (@some) = @_;
	system_or_bail('sh', '-c', 'rm -r "$0" && mv "$0.copy" "$0"', $_->{dir}) for @some;
	return;
}
sub has_said { my ($member, $words) = @_; return index($cluster->log_of($member), $words) >= 0 }

sub hear
{
	my ($member, $words) = @_;
	return $cluster->await($words, sub { has_said($member, $words) });
}
sub is_accepted { my ($member) = @_; return has_said($member, 'this copy is current') }

sub await_voters
{
	my @psql = ($cluster->{command}[0], 'psql', '--data', $one->{dir}, qw(-X -A -t -c));
	$cluster->await(
		'the votes',
		sub {
			(run_command([ @psql, 'SELECT count(*) FROM quorum.members WHERE NOT is_learner' ]))[0]
			  eq @all;
		});
	return $cluster->settle;
}

start(@all);
my $revision = put();
stop(@all);

system_or_bail('cp', $db, "$cluster->{folder}/backup");
my $etcd =
  Etcd->new(snapshot => "$cluster->{folder}/backup", restore => etcd_tool('etcdutl') // 'etcdctl');
$etcd->start;
like(etcdctl($etcd->endpoints, qw(get a -w json))->{out},
	qr/"mod_revision":$revision,/, 'a copy of member/snap/db has the last write');
$etcd->shut_down;
for my $program ('etcd', map { etcd_tool($_) // () } 'etcd',
	$ENV{PGQ_SOAK} ? qw(etcd-3.5 etcd-3.6) : ())
{
	command_fails_like(
		[ qw(timeout 120), $program, $cluster->flags_of($one) ],
		qr/\.touch: is a directory/,
		"$program does not start on it");
}

copy(@all);
swap(@all);
my @settings = map { "$_->{dir}/pg_quorum/data/postgresql.auto.conf" } @all;
append_to_file($_, "pg_quorum.keep_revisions = on\n") for @settings;
start(@all);
is(revision(), $revision,
	'the copies of all stopped members serve, with their revisions if told so');
for my $member (@all)
{
	my $program = $cluster->{command}[0];
	my $diagnose = sub { (run_command([ $program, qw(doctor --json --data), $member->{dir} ]))[0] };
	my $command = causes('keep-revisions', $diagnose)->{command} or next;
	system_or_bail('sh', '-c', $command =~ s/\Apg_quorum/"\$0"/r, $program);
	$cluster->await('the reload', sub { $diagnose->() !~ /keep-revisions/ });
}
stop(@all);

copy(@all);
start(@all);
my $lost = put();
stop(@all);
swap(@all);
start(@all);
is($cluster->must('kv/range', { key => 'a' })->{kvs}[0]{mod_revision},
	$revision, 'old copies serve too');
cmp_ok(put(), '>', $lost, 'but give no revision out again');
ok(-l $db && !-e $db, 'a running member has no database to copy');

# only the first member has the write then, and the other two are a majority
stop($two, $three);
copy($three);
start($three);
$revision = put();
stop($one, $three);
swap($three);
$cluster->start($_) for $two, $three;
hear($three, 'copy of a stopped member');
ok( $cluster->call($two, 'kv/range', { key => 'a' })->{code},
	'an old copy makes no majority with a member that knows no better');
start($one);
ok(has_said($three, 'gives up id') && !is_accepted($three), 'it rejoins');
is(revision(), $revision, 'and nothing is lost');
await_voters();

stop($two);
copy($two);
swap($two);
start($two);
ok(has_said($two, 'gives up id') && !is_accepted($two), 'a copy among originals rejoins');
await_voters();

# a copying that overlaps the stop has one of these files from the running member
for my $file (qw(pg_quorum.identity global/pg_control))
{
	my $content = slurp_file("$two->{dir}/pg_quorum/data/$file");
	stop(@all);
	copy($two);
	truncate($_, 0) and append_to_file($_, $content) for "$two->{dir}.copy/pg_quorum/data/$file";
	swap($two);
	for my $start (1, 2)
	{
		$cluster->start($two);
		hear($two, 'is quarantined');
		stop($two);
		ok(!has_said($two, 'copy of a stopped member'),
			"an early $file shows at start $start that the member was running");
	}
	ok(has_said($two, 'leaving no snapshot') && !-e "$two->{dir}/member/snap/db",
		'a quarantined member leaves no snapshot');
	start(@all);
	ok(has_said($two, 'gives up id'), 'it rejoins');
	await_voters();
}

done_testing();
