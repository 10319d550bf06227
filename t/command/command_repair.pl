# The commands that change the members of a cluster of five: what they refuse, which survivor
# "recover" chooses, and that they can be repeated after a loss of power.
#
# Each is cut at a step that PGQ_FAULT_SEED draws.  PGQ_SOAK cuts at every step.  A pattern such as
# PGQ_CASES="recover on n2" limits that.
#
# Tier: all
# Needs: hosts
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_repair.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use FaultSeed 'fault_seed';
use Hosts;
use HostServers qw(allow_elections be_patient make_leader pg_ctl prevent_elections);
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new(volatile_disks => 1);
my $seed = fault_seed();
my $all = $ENV{PGQ_SOAK} && ($ENV{PGQ_CASES} || '.');
note("PGQ_FAULT_SEED=$seed");
srand($seed);

# Drawn at once, because the names of temporary files use up random numbers
my %dice = map { ($_ => rand()) } qw(rejoin recover replace);
my ($cli, $bin) = Hosts::Member::folders();

# The status and the output of a command
# The input of each command
my $token = '';

sub command
{
	my ($host, @arguments) = @_;
	my ($status, $output, $errors) = $host->run([ 'pg_quorum', @arguments ], stdin => $token);
	return "$status: $output\n$errors";
}

# The result of SQL, once there is a leader to serve it
sub result
{
	my ($host, $sql) = @_;
	return $bed->wait_until($sql, sub { $host->try_sql($sql) });
}

sub await_voters
{
	my (@hosts) = @_;
	my $names = join(' ', sort map { $_->name } @hosts);
	my $query =
	  "SELECT string_agg(name, ' ' ORDER BY name) FROM quorum.revision(), quorum.members WHERE NOT is_learner";
	return $bed->wait_until(
		"the voters $names",
		sub {
			!grep { ($_->try_sql($query) // '') ne $names } @hosts;
		});
}

# Cut the power after a step of a command, and repeat it.  Returns the step, or undef if the
# command has ended before it, and what the two have printed.
sub cut
{
	my ($host, $step, @arguments) = @_;
	my $job = $host->start(
		[
			'perl', "-I$FindBin::RealBin/../lib",
			"-MCommandSteps=$step", "$cli/pg_quorum",
			@arguments, '--yes'
		],
		stdin => $token);
	$bed->wait_until("step $step", sub { !$job->is_running || $job->errors =~ /^halted$/m }, 180);
	my ($what) = $job->errors =~ /^(step .*)\nhalted$/m;
	note("@arguments: cut at " . ($what // 'its end: ' . $job->errors));
	my $before = $job->output;
	$host->power_cut;
	$host->power_on;
	return ($what, command($host, @arguments, '--yes') . "\n$before");
}

# Run a case for one of its first steps, or for all.  It returns the step at which it has cut.
sub for_steps
{
	my ($name, $steps, $case) = @_;
	my $step = 1 + int($steps * $dice{ $name =~ s/ .*//r });
	return $case->($step) if !$all || $name !~ /$all/;
	$step = 1;
	$step++ while defined $case->($step);
	return;
}

my @hosts = my ($n1, $n2, $n3, $n4, $n5) = map { $bed->add("n$_") } 1 .. 5;
$bed->cluster(4);

like(
	$n5->join_cluster($n1, '--learner'),
	qr/has joined the cluster as a learner/,
	'a member joins as a learner');
be_patient(@hosts);
prevent_elections($bed, $n3);
like(command($n1, qw(transfer n5)), qr/^1: .*is a learner.*pg_quorum promote n5/s,
	'it cannot lead');
like(command($n2, qw(promote n5)), qr/^0: .*will get a vote.*has a vote\./s, 'it is promoted');
like(command($n5, qw(promote n5)), qr/^0: .*has a vote already/, 'that can be repeated');
like(command($n2, qw(transfer n5)), qr/^0: .*"n5" leads/s, 'now it gets the leadership');
like(command($n5, 'transfer'), qr/^0: .*"n[1-4]" leads/s, 'and gives it away');

like(
	command($n2, qw(recover --yes)),
	qr/^1: .*the cluster works|^1: .*majority of the voters runs/s,
	'a cluster that works is not recovered');
like(
	command($n2, qw(replace n3 --yes)),
	qr/^1: .*"n3" is alive/s,
	'a member that is alive is not replaced');
like(
	command($n2, qw(replace n7 --yes)),
	qr/^1: .*no member "n7".*n1, n2, n3, n4, n5/s,
	'nor one that does not exist');
like(
	command($n2, qw(remove n2 --yes)),
	qr/^1: .*pg_quorum leave/s,
	'a member does not remove itself');
like(
	command($n2, qw(remove n5)),
	qr/^1: .*will have 4 voters, of which 1 may fail.*Add --yes/s,
	'a removal needs consent');
like(
	command($n2, qw(rejoin --yes)),
	qr/needs no new data/,
	'a member that takes part keeps its data');
like(command($n2, 'move'), qr/^1: .*new address is missing/s, 'a move needs an address');
like(($n2->psql('SELECT quorum.new_cluster(skip_revisions => -1)'))[2],
	qr/22023/, 'revisions are not skipped backwards');
like(($n2->psql('SELECT quorum.new_cluster(skip_revisions => 9223372036854775807)'))[2],
	qr/22003/, 'nor to their end');
ok(await_voters(@hosts), 'nothing has changed');

for_steps(
	rejoin => 5,
	sub {
		my ($step) = @_;
		like(command($n2, qw(remove n5 --yes)), qr/^0: /, 'a member is removed');
		result($n5, "SELECT true FROM quorum.status WHERE role = 'removed'");
		like(
			command($n5, qw(join --name n5), $n2->address),
			qr/^1: .*was removed.*Run "pg_quorum rejoin"/s,
			'"join" refuses its data, and names the way out');
		like(
			command($n5, 'rejoin'),
			qr/^1: .*will be replaced by a copy.*Add --yes/s,
			'a removed member asks before it rejoins');
		$token = $n2->token;
		my ($what, $output) = cut($n5, $step, 'rejoin');
		$token = '';
		like($output, qr/^0: /, '"rejoin" is repeated');
		ok(await_voters(@hosts), 'the member is back');
		return $what;
	});

# n2 stops first and n4 next.  The other three acknowledge a lock that neither has, and are lost.
sub lose_majority
{
	my ($value) = @_;
	make_leader($bed, $n1);
	pg_ctl($n2, 'stop');
	my $revision = result($n4, "SELECT quorum.put('newer', '$value')");
	pg_ctl($n4, 'stop');
	my $token = result($n1, "SELECT quorum.lock('lost $value')");
	pg_ctl($_, 'stop') for $n3, $n5, $n1;
	pg_ctl($_, 'start') for $n2, $n4;
	result($_, "SELECT true FROM quorum.status WHERE role IN ('follower', 'candidate')")
	  for $n2, $n4;
	return ($revision, $token);
}

my $round = 0;
for my $host ($n2, $all ? $n4 : ())
{
	for_steps(
		'recover on ' . $host->name => 7,
		sub {
			my ($step) = @_;
			my ($revision, $token) = lose_majority(++$round);
			$n4->sql('DROP SCHEMA quorum_move CASCADE');
			like(
				command($n2, qw(recover --yes)),
				qr/^1: .*"n4" runs, but does not tell.*lacks the extension/s,
				'a survivor without the functions for peers is not passed over');
			command($n4, 'recover');
			my $answers =
			  qr/n4 has answered.*n2 has answered.*n1 has not answered.*n3 has not.*n5 has not/s;
			like(
				command($n2, 'recover'),
				qr/^1: .*$answers.*"n4" has the newest.*will be lost.*Add --yes/s,
				'"recover" chooses the newest survivor, says what may be lost, and asks');
			my ($what, $output) = cut($host, $step, 'recover');
			like(
				$output,
				qr/^0: |^1: .*the cluster works, and.*works again/s,
				'"recover" is repeated');
			ok(await_voters($n2, $n4), 'the survivors are a cluster');
			is(result($n2, "SELECT value, mod_revision FROM quorum.get_kv('newer')"),
				"$round|$revision", 'with the newest write, at its revision');
			cmp_ok(
				result($n2, "SELECT quorum.lock('lost $round')"),
				'>',
				$token + 1_000_000,
				'no token is given out again');
			like(($n2->psql("SELECT quorum.changes($token, 'newer')"))[2],
				qr/compacted/, 'a watch that has seen the lost write is told');

			pg_ctl($n1, 'start');
			like(
				command($n1, qw(recover --yes)),
				qr/^1: .*recovered already.*pg_quorum rejoin/s,
				'a member that comes back makes no second cluster');
			like(
				command($n1, qw(rejoin --yes)),
				qr/^0: .*writes that this cluster lacks.*has joined/s,
				'it rejoins, with a warning');
			my @back = ($n1, $n2, $n4);
			return if !$all;

			for my $other ($n3, $n5)
			{
				await_voters(@back);
				$other->pg_quorum(qw(rejoin --yes));
				push(@back, $other);
			}
			await_voters(@hosts);
			return $what;
		});
}
$_->pg_quorum('leave') for $all ? ($n3, $n5) : ();
ok(await_voters($n1, $n2, $n4), 'three members are together');
is( $bed->wait_until(
		'equal hashes',
		sub {
			my %hashes = map { (($_->try_sql('SELECT quorum.hash_kv()') // $_->name) => 1) } $n1,
			  $n2, $n4;
			keys %hashes == 1;
		}),
	1,
	'with the same store');

for_steps(
	replace => 7,
	sub {
		my ($step) = @_;
		pg_ctl($n1, 'stop');
		my ($what, $output) = cut($n2, $step, qw(replace n1));
		my ($address, $token) =
		  $output =~ /\A0: .*?pg_quorum join --name n1 --address ADDRESS (\S+)\n.*?token:\s+(\S+)/s;
		ok($token, '"replace" is repeated') or diag($output);
		return if !$all && await_voters($n2, $n4);
		$n1->pg_quorum(qw(destroy --yes));
		$n1->must([ 'pg_quorum', 'join', $n1->own_options, $address ], stdin => $token);
		ok(await_voters($n1, $n2, $n4), 'a new member joins with the name');
		return $what;
	});
$n1->pg_quorum('leave') if $all;

# One of two has all that was acknowledged.
allow_elections($bed, $n2);
my $revision = result($n2, "SELECT quorum.put('last', 'write')");
pg_ctl($n4, 'stop');
like(
	command($n2, qw(recover --yes)),
	qr/^0: .*No acknowledged write will be lost.*works again/s,
	'one of two recovers without loss');

$n2->new_address;
like(
	command($n2, qw(move --address), $n2->address),
	qr/^0: .*will get the address.*has moved/s,
	'a member moves');
like(
	command($n4, qw(rejoin --yes)),
	qr/^1: .*no member with a leader.*rejoin ADDRESS/s,
	'one that knows only its old address finds no cluster');
like(
	command($n4, qw(rejoin --yes), $n2->address),
	qr/^0: .*has joined/s,
	'until it is given the new one');
is(result($n4, "SELECT mod_revision FROM quorum.get_kv('last')"),
	$revision, 'it has the last write');

done_testing();
