# A recovery by mistake, and the commands that make one cluster of the two again.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_split.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Findings 'causes';
use Hosts;
use HostServers 'pg_ctl';
use List::Util 'all';
use Manual 'shows';
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new;
my @hosts = my ($n1, $n2, $n3) = map { $bed->add("n$_") } 1 .. 3;

$bed->cluster(3);

sub command { my ($host, $line) = @_; return join(': ', $host->run("$line --yes")) }

sub result
{
	my ($host, $sql) = @_;
	return $bed->wait_until($sql, sub { $host->try_sql($sql) });
}

sub of
{
	my ($host) = @_;
	return sub { $host->try_sql('SELECT quorum.diagnose()') }
}

$bed->isolate($n3);
result($n1, "SELECT quorum.put('k', 'old')");
result($n3, 'SELECT quorum.new_cluster()');
result($n3, "SELECT quorum.put('k', 'new')");
$bed->heal;
causes('member-left-behind', of($n1));
result($n3, "SELECT 1 FROM quorum.status WHERE role = 'quarantined'");
my $advice = causes('left-behind', of($n3));
like($advice->{text}, qr/has stopped.*restore --replace/, 'the recovered member stops');
like(
	command($n1, $advice->{command}),
	qr/\A0: .*needs no new data/s,
	'on the wrong machine, the advice does no harm');
like(
	command($n3, 'pg_quorum recover'),
	qr/\A1: .*old cluster still works/s,
	'a second recovery is refused');

# The operator prefers the keys of the cluster that has stopped.
like(
	join(': ', $n3->run('pg_quorum rejoin')),
	qr/\A1: .*writes that this cluster lacks.*Add --yes/s,
	'"rejoin" says what goes, and asks');
my $output = command($n3, 'pg_quorum rejoin');
my ($copy) = $output =~ /\A0: .*A copy is kept in "(.*?)".*has joined/s or diag($output);
shows('docs/operate/recovery.md', 'Two clusters', 'pg_quorum rejoin', $output =~ s/\A0: //r);
is(result($n3, "SELECT quorum.get('k')"), 'old', 'it joins the cluster that has gone on');
like(command($n3, "pg_quorum restore --replace $copy"), qr/\A0: /, 'the copy is restored');
is(result($_, "SELECT quorum.get('k')"), 'new', $_->name . ' has its keys') for @hosts;
ok( $bed->wait_until(
		'health',
		sub {
			all { (of($_)->() // '"critical"') !~ /"(?:critical|warning|learner)"/ } @hosts;
		}),
	'the findings end');

# n3 is away, and n2 has the newest log, but a bad page.
my $store = $n2->data_dir . '/' . $n2->sql("SELECT pg_relation_filepath('quorum.mvcc')");
pg_ctl($n1, 'stop');
result($n2, "SELECT quorum.put('large', repeat('x', 20000) || 'VICTIM' || repeat('x', 20000))");
pg_ctl($_, 'stop') for $n2, $n3;
$n2->must(
	[
		'perl',
		'-0777',
		'-e',
		'open(F, "+<", shift) && ($_ = <F>) =~ s/VICTIM/BROKEN/g && seek(F, 0, 0) && print(F) && close(F) or die',
		$store
	]);
$n1->must([ 'rm', $n1->data_dir . '/pg_quorum.identity' ]);
pg_ctl($_, 'start') for $n1, $n2;
causes('damaged',
	sub { $n2->try_sql("SELECT quorum.get('large', serializable => true)"); of($n2)->() });
$output = command($n2, 'pg_quorum recover');
like(
	$output,
	qr/\A0: .*n2 has a newer log, but is damaged.*will be lost.*voters are: n1\./s,
	'a sound member founds the cluster');
like($output, qr/To save that of n1, run/, 'the plan says whose data is not saved');
like(command($_, 'pg_quorum rejoin'), qr/\A0: .*has joined/s, $_->name . ' rejoins') for $n2, $n3;

# n2 never hears of its removal, and n3 is lost.
pg_ctl($n2, 'stop');
result($n1, "SELECT quorum.member_remove('n2')");
pg_ctl($n3, 'stop');
like(
	command($n2, 'pg_quorum recover'),
	qr/\A1: .*was removed/s,
	'a removed member recovers nothing');
like(
	command($n1, 'pg_quorum recover --force'),
	qr/\A0: .*n2 was removed, and stays out.*voters are: n1\./s,
	'and stays out of a recovery');

if ($ENV{PGQ_SOAK})
{
	my $stranger = $bed->add('stranger');
	$stranger->create;
	like(
		command($n1, 'pg_quorum rejoin ' . $stranger->address),
		qr/\A1: .*belongs to another cluster/s,
		'the address of a stranger is no success');
}
like(
	command($n1, 'pg_quorum rejoin ' . $n3->address),
	qr/\A1: .*cannot tell whether/s,
	'an address without an answer is no success');

# n3 returns, and has missed a new authority too.
$n1->must('pg_quorum renew --authority --yes');
pg_ctl($n3, 'start');
causes('other-authority', of($n1));
like(
	join(': ', $n1->run('pg_quorum doctor')),
	qr/\A1: .*warning: A former member runs at/s,
	'the doctor knows it by its certificates');

# n2 leaves, and then has the last copy.
$n2->must('pg_quorum destroy --yes');
$n2->join_cluster($n1);

# No recovery connects the cluster that a removed member founds with its old one, so both go on.
result($n1, "SELECT quorum.member_remove('n2')");
result($n2, "SELECT 1 FROM quorum.status WHERE role = 'removed'");
result($n2, 'SELECT quorum.new_cluster(-2, force => true)');
result($n2, "SELECT quorum.put('k', 'other')");
my $over = 'pg_quorum rejoin ' . $n1->address;
like(
	command($n2, 'PG_QUORUM_TOKEN=' . $n1->token . " $over"),
	qr/\A1: .*no recovery is known.*--force/s,
	'a working cluster stays');
like(
	command($n2, "$over --force"),
	qr/\A0: .*will be given up.*A copy is kept.*has joined/s,
	'unless it is given up by force');
$n2->must('pg_quorum leave');
pg_ctl($n1, 'stop');
like(
	command($n2, 'pg_quorum recover'),
	qr/\A1: .*was removed.*--force/s,
	'a removed member needs force');
like(
	command($n2, 'pg_quorum recover --force'),
	qr/\A0: .*will be lost.*voters are: n2\./s,
	'with which it founds a cluster');
is(result($n2, "SELECT quorum.get('k')"), 'new', 'that has its keys');

done_testing();
