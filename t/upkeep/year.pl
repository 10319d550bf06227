# A year of a cluster as the command makes it, on an advanced clock: nothing grows.
#
# Clients take locks, services come and go, and one client fills the server's log.
# Each night the members restart: all at once, by a crash, or in turn.  In the second half
# they run on, since a restart hides a leak.  Without PGQ_SOAK it is six days.
#
# Tier: ci
# Needs: nothing
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/upkeep/year.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Carp;
use Dice 'pick';
use FaultSeed 'fault_seed';
use File::Find;
use Grpc 'b64';
use HTTP::Tiny;
use IPC::Run;
use JSON::PP;
use List::Util qw(max sum0);
use PostgreSQL::Test::Cluster;
use PostgreSQL::Test::Utils;
use Psql;
use QuorumCluster;
use Test::More;
use TimeOfDay qw(use_own_time_of_day advance_time_of_day);

plan(skip_all => 'only a build with fault points can advance its clock') if !$ENV{FAULT_POINTS};

use constant { SHIFTS => 3, KB => 1024 };
my $days = $ENV{PGQ_DAYS} // ($ENV{PGQ_SOAK} ? 365 : 6);

# Later days are compared with the greatest value of the first ones.  They may have a fifth
# more, and this much, for what comes in steps.
my $first_days = max(3, int($days / 50));
my %slack = (
	'revisions kept' => 0,
	'buffers of a lock' => 16,
	'buffers of a list' => 4,
	'kB of memory' => 2 * KB,
	'descriptors' => 10,
	'files' => 0,
	'kB of the store' => KB,
	'kB of other files' => 0);

# These fill up to a limit, which takes months at this rate.  The Raft log has up to three segments.
my %limit =
  ('kB of the Raft log' => 7 * KB, 'kB of WAL' => 96 * KB, 'kB of server logs' => 12 * KB);

my @members = 1 .. 3;
my $home = PostgreSQL::Test::Utils::tempdir_short();
my ($bin) = run_command([ 'pg_config', '--bindir' ]);
my %port = map { $_ => PostgreSQL::Test::Cluster::get_free_port() } @members, 'etcd';
local $ENV{PG_QUORUM_HOME} = $home;
Psql::keep_all_sessions();
QuorumCluster::make_clock();
use_own_time_of_day();
note('seed ' . srand(fault_seed()));

# ---------------------------------------------------------------------------
# The members
# ---------------------------------------------------------------------------

sub data { my ($i) = @_; return "$home/n$i/data" }

sub must
{
	my ($input, @command) = @_;
	my $output = '';
	IPC::Run::run(\@command, '<', \$input, '>&', \$output) or croak "@command: $output";
	return $output;
}

sub command
{
	my ($i, $input, @arguments) = @_;
	return must($input, "$FindBin::RealBin/../../cli/pg_quorum", @arguments, '--name', "n$i");
}

# As "pg_quorum start" and "stop" call it, which would take most of the time
sub pg_ctl
{
	my ($i, @arguments) = @_;
	return must('', "$bin/pg_ctl", '-D', data($i), '-l', data($i) . '/server.log', @arguments);
}

END
{
	local $? = $?;
	run_command([ "$bin/pg_ctl", qw(stop -m immediate -D), data($_) ]) for @members;
}

sub psql
{
	my ($i, $sql) = @_;
	return Psql->of('host=' . data($i) . " port=$port{$i} user=postgres dbname=postgres", 'psql')
	  ->run("SET pg_quorum.request_timeout = '2min'; $sql", timeout => 180);
}

sub sql
{
	my ($i, $sql) = @_;
	my ($status, $output, $errors) = psql($i, $sql);
	croak "n$i: $sql: $errors" if $status // 1;
	return $output;
}

sub await
{
	my ($i, $condition) = @_;
	QuorumCluster->wait_until($condition, sub { (psql($i, "SELECT $condition"))[1] eq 't' })
	  or croak "n$i: in vain: $condition";
	return;
}

sub await_turn { my (@these) = @_; await($_, 'quorum.revision() > 0') for @these; return }

sub pass_time
{
	my ($seconds) = @_;
	QuorumCluster::add_to_clock($seconds);
	advance_time_of_day($seconds);
	await_turn(@members);
	return;
}

sub pass_night
{
	my ($day) = @_;
	for my $group ($day % 7 == 3 ? map { [$_] } @members : \@members)
	{
		pg_ctl($_, 'stop', '-m', $day % 7 == 2 ? 'immediate' : 'fast') for @$group;
		pg_ctl($_, 'start') for @$group;
		await_turn(@$group);
	}
	return;
}

# ---------------------------------------------------------------------------
# The clients
# ---------------------------------------------------------------------------

sub post
{
	my ($path, %request) = @_;
	my $response = HTTP::Tiny->new->post("http://127.0.0.1:$port{etcd}/v3/$path",
		{ content => encode_json(\%request) });
	return $response->{success} && decode_json($response->{content});
}

# Of the services, one leaves, and the others are left to their leases.
sub work
{
	my ($shift) = @_;
	sql(pick(@members), <<"SQL");
SELECT FROM quorum.watch('services/', prefix => true);
SELECT FROM generate_series(1, 15) WHERE quorum.release('job', quorum.acquire('job', 'worker', ttl => '1h'));
SELECT quorum.lock('session/$shift'), quorum.unlock('session/$shift');
SET pg_quorum.commit_mode = immediate;
SELECT count(quorum.put('services/$shift/' || i, repeat('x', 2000), quorum.lease_grant(3600))) FROM generate_series(1, 5) i;
SELECT quorum.lease_revoke(lease) FROM quorum.range('services/$shift/1');
SELECT quorum.put('config/@{[ int(rand(5)) ]}', '$shift');
SQL
	QuorumCluster->wait_until(
		'a service of etcd',
		sub {
			my $lease = post('lease/grant', TTL => 3600);
			return $lease
			  && post('kv/put', key => b64("services/$shift/etcd"), lease => $lease->{ID});
		}) or croak 'the gateway does not serve';
	return;
}

# Half as much again as the limit, in the course of the test
sub fill_log
{
	my ($day) = @_;
	my $bytes = int(1.5 * $limit{'kB of server logs'} * KB / $days);
	sql(1, "DO \$\$ BEGIN RAISE LOG 'day $day: %', repeat('x', $bytes); END \$\$");
	await(1, q{(pg_stat_file('server.log')).size < 4 * 1024 * 1024});
	return;
}

# ---------------------------------------------------------------------------
# The measures
# ---------------------------------------------------------------------------

# The second call counts, since the first reads the catalog too.
sub cost
{
	my ($i, $name, $query) = @_;
	my $run =
	  decode_json(sql($i, "$query \\g /dev/null\nEXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) $query"))
	  ->[0];
	return (
		"buffers of $name" => sum0(@{ $run->{Plan} }{ 'Shared Hit Blocks', 'Shared Read Blocks' }),
		"ms of $name" => $run->{'Execution Time'});
}

sub disk
{
	my ($i) = @_;
	my ($store, $log) = split(
		/\|/,
		sql($i,
			"SELECT pg_relation_filepath('quorum.mvcc'), pg_relation_filepath('quorum.raft_log')"));
	my %sum;
	my $add = sub {
		my $kind =
			m{/$store\z} ? 'the store'
		  : m{/$log\z} ? 'the Raft log'
		  : m{/pg_wal/} ? 'WAL'
		  : m{/server\.log} ? 'server logs'
		  : 'other files';
		$sum{"kB of $kind"} += int((-s || 0) / KB);
		$sum{files}++ if !m{/(?:base|global)/[\d/]+(?:_fsm|_vm)?\z};
	};
	find({ wanted => $add, no_chdir => 1 }, "$home/n$i");
	return %sum;
}

# Of the postmaster and its children, except those that come for a moment
sub processes
{
	my ($i) = @_;
	my ($postmaster) = slurp_file(data($i) . '/postmaster.pid') =~ /(\d+)/;
	my %sum;
	for my $process (glob('/proc/[0-9]*'))
	{
		my $status =
		  eval { slurp_file("$process/status") . slurp_file("$process/cmdline") } // next;
		next
		  if $status !~ /^P?Pid:\s+$postmaster$/m
		  || $status =~ /autovacuum worker|scrubber|\[local\]/;
		$sum{'kB of memory'} += $_
		  for (eval { slurp_file("$process/smaps_rollup") } // '') =~ /^Pss_Anon:\s+(\d+)/m;
		$sum{descriptors} += () = glob("$process/fd/*");
	}
	return %sum;
}

# The greatest value of any member
sub measure
{
	my ($day) = @_;
	my %greatest;
	for my $i (@members)
	{
		my %own = (
			disk($i),
			processes($i),
			'revisions kept' => sql($i, 'SELECT quorum.revision() - quorum.compacted_revision()'),
			cost(
				$i, 'a lock',
				"SELECT quorum.release('job', quorum.acquire('job', 'probe', ttl => '1h'))"),
			cost($i, 'a list', "SELECT count(*) FROM quorum.range('services/', prefix => true)"));
		$greatest{$_} = max($own{$_}, $greatest{$_} // 0) for keys %own;
	}
	note("day $day: " . join(', ', map { "$greatest{$_} $_" } sort keys %greatest));
	return \%greatest;
}

# ---------------------------------------------------------------------------
# The year
# ---------------------------------------------------------------------------

my @place = ('--address', '127.0.0.1', '--bin', $bin, '--port');
my ($token) =
  command(1, '', 'create', @place, $port{1}, '--client-url', "http://127.0.0.1:$port{etcd}",
	'--anonymous') =~ /^  ([\w-]+\.[\w-]+)$/m;
command($_, $token, 'join', @place, $port{$_}, "127.0.0.1:$port{1}") for 2, 3;

my (@began_at, @ended_at, @measures, @too_short);
for my $day (1 .. $days)
{
	for (1 .. SHIFTS)
	{
		push @began_at, sql(1, 'SELECT quorum.revision()');
		work(scalar @began_at);
		push @ended_at, sql(1, 'SELECT quorum.revision()');
		await_turn(@members);

		# The members see the work before most of the time passes.
		pass_time($_) for 1, 86_400 / SHIFTS - 1;
		await(1, "quorum.count('services/', prefix => true) = 0");
	}

	# All of yesterday is more than a day old, and all but today's first shift is less.
	await(1, "quorum.compacted_revision() >= $ended_at[ -1 - SHIFTS ]") if $day > 1;
	push @too_short, $day if sql(1, 'SELECT quorum.compacted_revision()') > $began_at[ 1 - SHIFTS ];

	fill_log($day);
	push @measures, measure($day)
	  if $day <= $first_days || $day % 5 == 0 || $day > $days - $first_days;
	pass_night($day) if $day <= $days / 2;
}
is("@too_short", '', "on each of $days days the history had its length");

for my $name (sort { $a cmp $b } (keys %slack, keys %limit, 'ms of a lock', 'ms of a list'))
{
	my @later = map { $_->{$name} || croak "not measured: $name" } @measures;
	my @first = splice(@later, 0, $first_days);
	my @medians = map {
		(sort { $a <=> $b } @$_)[ @$_ / 2 ]
	} \@first, [ @later[ -$first_days .. -1 ] ];
	note("figures: $name: median of the first days $medians[0], of the last $medians[1]; greatest "
		  . max(@first, @later));
	cmp_ok(
		max(@later), '<=',
		$limit{$name} // max(@first) * 1.2 + $slack{$name},
		$limit{$name} ? "$name: bounded" : "$name: flat") if $name !~ /^ms /;
}
my $logs = join('', map { slurp_file(data(1) . "/server.log$_") } '.old', '');
ok(index($logs, "day $_: xxx") >= 0, "the log still has day $_") for $days - 1, $days;
is(sql($_, 'SELECT count(*) FROM quorum.check()'), 0, "the pages of n$_ are sound") for @members;

done_testing();
