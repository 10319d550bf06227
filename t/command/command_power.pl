# The power fails during and after the commands of pg_quorum that write.
#
# After a cut at any step, the command can be repeated.  After a cut at its end, what it has
# done is there.  Each command is cut at its end, and some at a step that PGQ_FAULT_SEED
# draws.  PGQ_SOAK cuts each command at three steps.  With a pattern such as
# PGQ_CASES="join|leave" besides, it cuts those at every step.  For all commands that takes hours,
# so PGQ_POWER_ROUND=N takes one share of these steps.  Successive numbers take the shares in turn.
#
# Tier: all
# Needs: hosts, real-initdb
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/command/command_power.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use FaultSeed 'fault_seed';
use Hosts;
use List::Util qw(head shuffle);
use Psql;
use Test::More;

Psql::keep_all_sessions();

my $bed = Hosts->new(volatile_disks => 1);
my $seed = fault_seed();
my $round = $ENV{PGQ_POWER_ROUND};
my $all = ($ENV{PGQ_SOAK} || defined $round) && ($ENV{PGQ_CASES} || '.');
note("PGQ_FAULT_SEED=$seed");
srand($seed);
my %sample = map { ($_ => rand()) } pick(qw(create join)),
  (shuffle(qw(token backup restore authority move leave destroy)))[0];

my ($first, $host) = map { $bed->add($_) } qw(n1 n2);
my ($cli, $bin) = Hosts::Member::folders();
$first->create;
$first->sql("ALTER SYSTEM SET pg_quorum.request_timeout = '2min'; SELECT pg_reload_conf()");
$first->sql("SELECT quorum.put('kept', 'yes')");

my ($token, $address, $before);

sub new_member
{
	return ('--name', 'n2', '--address', $host->ipv4, '--bin', $bin);
}
sub sql { my ($sql) = @_; return $host->sql("SET pg_quorum.request_timeout = '2min'; $sql") }
sub tls { my ($name) = @_; return $host->read_file("/etc/pg_quorum/n2/tls/$name") }
sub has_member { return -e $host->path('/etc/pg_quorum/n2/member') }

sub members
{
	my ($result) = @_;
	return $first->sql("SELECT FROM quorum.read_barrier(); SELECT $result FROM quorum.members") =~
	  s/\A\n//r;
}
sub is_alone { return members('count(*)') == 1 }

sub has_data
{
	return $bed->wait_until('a read',
		sub { ($host->try_sql("SELECT quorum.get('kept')") // '') eq 'yes' });
}

sub is_whole
{
	return has_data() && ($host->run('pg_quorum doctor'))[1] !~ /certificate|address|interrupted/;
}

sub clear
{
	$host->pg_quorum('leave') unless is_alone();
	$host->pg_quorum(qw(destroy --yes)) if has_member();
	return;
}

sub alone
{
	return if has_member() && is_alone();
	clear();
	$host->pg_quorum(qw(create --force), new_member());
	sql("SELECT quorum.put('kept', 'yes')");
	return;
}

sub joined
{
	return unless is_alone();
	clear();
	$host->must([ 'pg_quorum', 'join', new_member(), $first->ipv4 ], stdin => $first->token);
	return;
}

# For each command: a function that prepares it and returns its arguments, and one that tells
# from its output whether its work is done.
my @cases = (
	[
		create => sub { clear(); (qw(create --force), new_member()) },
		sub {
			$_[0] =~ /asks for this token/ && sql("SELECT quorum.put('kept', 'yes')") && is_whole();
		}
	],
	[
		token => sub { alone(); 'token' },
		sub {
			my ($password) = $_[0] =~ /\.([\w-]{24})$/m;
			$first->try_sql(
				'SELECT 1',
				on => 'host='
				  . $host->ipv4
				  . " port=5440 dbname=postgres user=quorum_join password=$password");
		}
	],
	[
		backup => sub { alone(); $host->must('rm -f /srv/copy'); qw(backup /srv/copy) },
		sub { $host->must([ "$cli/../scripts/restore", '--check', '/srv/copy' ]) =~ /is whole/ }
	],
	[
		restore => sub {
			alone();
			$host->pg_quorum(qw(backup /srv/copy));
			sql("SELECT quorum.put('kept', 'no')");
			qw(restore --replace --yes /srv/copy);
		},
		\&has_data
	],
	[
		authority => sub { alone(); $before = tls('ca.crt'); qw(renew --authority --yes) },
		sub { tls('ca.crt') ne $before && is_whole() }
	],
	[
		destroy => sub { alone(); qw(destroy --yes) },
		sub {
			$host->must(
				'find /etc/pg_quorum /etc/postgresql /var/lib -type f ! -name "*.snapshot*" ! -name ".*.lock"'
			) eq '';
		}
	],
	[
		join => sub { clear(); $token = $first->token; ('join', new_member(), $first->ipv4) },
		sub { is_whole() && members('count(*)') == 2 }
	],
	[
		move => sub {
			joined();
			$address = $host->member_file->{address} eq $host->ipv4 ? $host->ipv6 : $host->ipv4;
			(qw(renew --address), $address);
		},
		sub {
			is_whole()
			  && members("max(conninfo) FILTER (WHERE name = 'n2')") eq "host=$address port=5440";
		}
	],
	[
		leave => sub { joined(); $before = tls('ca.key'); 'leave' },
		sub {
			$host->pg_quorum('start');
			is_alone()
			  && tls('ca.key') ne $before
			  && sql("SELECT quorum.get('kept', serializable => true)") eq 'yes';
		}
	]);

# Cut the power, and start what the machine would start.
sub power_cycle
{
	$host->power_cut;
	$host->power_on;
	$host->run('pg_quorum start');
	return;
}

sub begin
{
	my ($step, @arguments) = @_;
	return $host->start(
		[
			'perl', "-I$FindBin::RealBin/../lib",
			"-MCommandSteps=$step", "$cli/pg_quorum",
			@arguments
		],
		stdin => $token // '');
}

# Returns the steps of the command.
sub cut_at_end
{
	my ($name, $prepare, $is_done) = @_;
	my $job = begin(0, $prepare->());
	is($job->finish, 0, $name) or diag($job->errors);
	power_cycle();
	ok($is_done->($job->output), 'its work is there after a cut');
	return $job->errors =~ /^step \d+: (.*)/mg;
}

sub cut_at_step
{
	my ($step, $name, $prepare, $is_done) = @_;
	my @arguments = $prepare->();
	my $job = begin($step, @arguments);
	$bed->wait_until("step $step", sub { !$job->is_running || $job->errors =~ /^halted$/m }, 180);
	my $what = ($job->errors =~ /^(step .*)/mg)[-1];

	# Any sync commits the journal.  New names then survive, but not the contents of their files.
	$host->must('echo >>/srv/other && sync /srv/other');
	power_cycle();
	my ($status, $output, $errors) = $host->run([ 'pg_quorum', @arguments ], stdin => $token // '');

	# these two refuse when nothing is left to do
	($status, $output) = (0, $job->output)
	  if $errors =~ /exists already|there is no member/ && $name =~ /create|destroy/;
	ok($status == 0 && $is_done->($output), "$name is repeated after a cut at $what")
	  or diag("$output\n$errors");
	return;
}

# The number in the lock file of the last server belongs to another process of its user now.
sub reuse_pid
{
	my $lock = $host->data_dir . '/postmaster.pid';
	$host->power_cut;
	$host->power_on;
	my $other = $host->start('echo $$; exec sleep infinity', user => $host->server_user);
	$other->hear(qr/\n/);
	$host->write_file($lock, $host->read_file($lock) =~ s/.*\n/$other->output/er);
	$host->pg_quorum('start');
	ok(has_data(), 'a member starts although its lock file names a living process');
	$other->stop;
	return;
}

# The steps at which to cut a command that has so many
sub steps_to_cut
{
	my ($share, $count) = @_;
	my $command = $share->{case}[0];
	return grep { $_ % $share->{parts} == $share->{part} } 1 .. $count if defined $round;
	return 1 .. $count if $all && $ENV{PGQ_CASES};
	return head(3, shuffle(1 .. $count)) if $all;
	return defined $sample{$command} ? 1 + int($sample{$command} * $count) : ();
}

# The rounds over which a command is spread, so that each has about ten cuts
my %ROUNDS = (create => 6, join => 6, authority => 4, move => 4, leave => 3);

# A share is a command, or in a round only a part of its steps.
sub shares
{
	my @shares;
	for my $case (grep { !$all || $_->[0] =~ /$all/ } @cases)
	{
		my $parts = defined $round ? $ROUNDS{ $case->[0] } // 1 : 1;
		push @shares, { case => $case, part => $_, parts => $parts } for 0 .. $parts - 1;
	}
	return @shares;
}

my @shares = shares();
BAIL_OUT('PGQ_CASES matches no command') if !@shares;
if (defined $round)
{
	my $index = $round % @shares;
	note('share ', $index + 1, ' of ', scalar(@shares));
	@shares = ($shares[$index]);
}

for my $share (@shares)
{
	my $case = $share->{case};
	my @steps = cut_at_end(@$case);
	reuse_pid() if $case->[0] eq 'create';
	cut_at_step($_, @$case) for steps_to_cut($share, scalar(@steps));
}

done_testing();
