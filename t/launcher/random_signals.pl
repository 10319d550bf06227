# Any signal to any process of "pg_quorum etcd" at any moment, under systemd and beside a client that writes.
#
# The member serves again, unless it was told to stop.  Its launcher ends only by a signal that ends
# etcd.  No process stays behind or stopped, and no acknowledged write is lost.  The cluster has one
# member, so that no other makes up for a loss.
#
# Tier: all
# Needs: hosts, etcd, systemd
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/launcher/random_signals.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use Dice 'pick';
use Digest::SHA 'sha1';
use EtcdUnit;
use FaultSeed 'fault_seed';
use Hosts;
use Launched;
use List::Util qw(all any none);
use Test::More;
use Time::HiRes 'sleep';

my $bed = Hosts->new;
my $host = $bed->add('n1');
my $unit = EtcdUnit->new($host);
$host->must('install -d -o etcd /srv/etcd && mkdir /srv/root');

# What each signal does to etcd
my %EFFECT = (
	(map { ($_ => 'ends') } qw(HUP INT QUIT TERM)),
	(map { ($_ => 'kills') } qw(KILL ILL TRAP ABRT BUS FPE SEGV STKFLT SYS)),
	(map { ($_ => 'pauses') } qw(STOP TSTP TTIN TTOU)),
	(   map { ($_ => 'none') }
		  qw(USR1 USR2 PIPE ALRM CHLD CONT URG XCPU XFSZ VTALRM PROF WINCH IO PWR NUM40 RTMAX)));
my @WORKERS = qw(raft flusher gateway notifier watchdog checkpointer walwriter);

# It prints the keys that are acknowledged.
my $WRITER = <<'PERL';
$| = 1;
my $http = HTTP::Tiny->new;
for (my $i = 0;; $i++)
{
	my $body = '{"key": "' . encode_base64("$ARGV[0]/$i", '') . '"}';
	my $is_done = $http->post('http://127.0.0.1:2379/v3/kv/put', { content => $body })->{success};
	print "$ARGV[0]/$i\n" if $is_done;
	select(undef, undef, undef, $is_done ? 0.02 : 0.1);
}
PERL

sub draw
{
	my ($seed) = @_;
	srand(unpack('N', sha1($seed)));    # neighbouring seeds would draw alike
	return {
		seed => $seed,
		unit => pick(qw(debian debian upstream kubespray)),
		moment => pick('first start', 'takeover', (qw(start service recovery stop)) x 2),
		signal => rand() < 0.7
		? pick(qw(KILL TERM INT QUIT STOP USR2))
		: pick(sort keys %EFFECT),
		target =>
		  pick(qw(launcher all postmaster youngest any), pick('startup', @WORKERS), pick(@WORKERS)),
		delay => rand(),
		pick => rand(),
		client => rand() < 0.2
	};
}

sub await
{
	my ($what, $test) = @_;
	return $bed->wait_until($what, $test) // die "did not happen: $what\n";
}
sub has_ended { return !$unit->processes && $unit->state_and_result =~ /^(?:inactive|failed)/ }

sub is_whole
{
	my ($draw) = @_;
	my @processes = $unit->processes;
	my $titles = join("\n", map { $_->{title} } @processes);
	return (all { $titles =~ $_ } 'launcher', @WORKERS)
	  && (none { $_->{state} eq 'T' || $_->{parent} == $host->{init} && $_->{title} ne 'launcher' }
		@processes)
	  && ($host->read_file("$draw->{data}/pg_quorum/data/postmaster.pid") // '') =~ /^ready/m;
}

# Wait until the member has stayed whole for some writes, or has ended for good.  Returns whether it serves.
sub settles
{
	my ($draw) = @_;
	my $since;
	return 'serves' eq await(
		'service or the end',
		sub {
			my $writes = $draw->{writer}->output =~ tr/\n//;
			$since = is_whole($draw) ? $since // $writes : undef;
			return
			  defined $since
			  ? $writes > $since + 5 && $unit->state_and_result =~ /^active/ && 'serves'
			  : has_ended();
		});
}

# Let the moment begin.  Returns about how many seconds it lasts.
sub begin
{
	my ($draw) = @_;
	my $moment = $draw->{moment};
	if ($moment eq 'takeover')
	{
		my $etcd = Launched->start(
			$host, [ '--data-dir', $draw->{data} ],
			command => ['etcd'],
			user => $draw->{user});
		await('a write to etcd', sub { $draw->{writer}->output });
		$etcd->stop;
	}
	$unit->control(qw(start --no-block));
	$draw->{launcher} = $unit->pid_of('launcher');
	# before its first statement, a program cannot ignore a signal
	await(
		'Perl',
		sub {
			Hosts::System::read_file("/proc/$draw->{launcher}/status") =~
			  /^Sig(?:Blk|Cgt):\s*0*[1-9a-f]/m;
		});
	return $moment eq 'start' ? 0.5 : 2.5 if $moment =~ /start|takeover/;

	settles($draw) or die "it has not started\n";
	if ($draw->{client})
	{
		$draw->{psql} = $host->start([ qw(pg_quorum psql --data), $draw->{data} ], merge => 1);
		$draw->{psql}->query('SELECT 1');
	}
	$unit->control(qw(stop --no-block)) if $moment eq 'stop';
	kill('KILL', $unit->pid_of('raft')) if $moment eq 'recovery';
	return $moment eq 'recovery' ? 0.3 : 0.02;
}

# The processes that get the signal.  One with a name may be yet to come, or be gone.
sub targets
{
	my ($draw) = @_;
	my @all = $unit->processes or return;
	my %group = (all => \@all, youngest => [ $all[-1] ], any => [ $all[ $draw->{pick} * @all ] ]);
	return @{ $group{ $draw->{target} } } if $group{ $draw->{target} };
	my $found;
	await('the process',
		sub { ($found = $unit->find($draw->{target})) || is_whole($draw) || !$unit->processes });
	return $found // $unit->find($draw->{target}) // ();
}

# Dies if the member misbehaves.
sub play
{
	my ($draw) = @_;
	sleep(begin($draw) * $draw->{delay});
	my @targets = targets($draw);
	note("SIG$draw->{signal} to: "
		  . (@targets > 1 ? 'all' : @targets ? substr($targets[0]{title}, 0, 70) : 'nobody'));
	kill($draw->{signal}, map { $_->{pid} } @targets);
	my $effect =
	  (any { $_->{pid} == $draw->{launcher} } @targets) ? $EFFECT{ $draw->{signal} } : 'none';
	kill('CONT', $draw->{launcher}) if $effect eq 'pauses';
	await('the end of the launcher', sub { !-e "/proc/$draw->{launcher}" })
	  if $effect eq 'ends' || $draw->{moment} eq 'stop';

	if (settles($draw))
	{
		die "it has not stopped\n" if $draw->{moment} eq 'stop';
		die "the launcher has ended\n"
		  if $effect !~ /ends|kills/ && $unit->pid_of('launcher') != $draw->{launcher};
	}
	else
	{
		my $end = $unit->state_and_result;
		die "nothing starts it again: $end\n" if $effect ne 'ends' && $draw->{moment} ne 'stop';
		die "it has not stopped well: $end\n"
		  if $end !~ ($effect eq 'kills' ? qr/success|signal|core-dump/ : qr/success/);
		$unit->control('start');
	}
	my @acknowledged = $draw->{writer}->output =~ /(.+)\n/g;
	my %stored = map { ($_ => 1) }
	  split(' ', $unit->etcdctl(qw(get --keys-only --prefix), "$draw->{number}/"));
	$stored{$_} or die "key $_ is lost\n" for @acknowledged;
	$unit->control('stop');
	die "the last stop has failed\n"
	  if $unit->state_and_result ne 'inactive success' || $unit->processes;
	return 1;
}

my $number = 0;

sub check
{
	my ($draw) = @_;
	$draw->{number} = ++$number;
	$draw->{user} = $draw->{unit} eq 'kubespray' ? 'root' : 'etcd';
	$draw->{data} = "/srv/$draw->{user}/data";
	$host->must([ qw(rm -rf), $draw->{data} ]) if $draw->{moment} =~ /first|takeover/;
	$unit->install($draw->{unit}, { ETCD_DATA_DIR => $draw->{data} }, 'LimitCORE=0');
	$draw->{writer} = $host->start([ qw(perl -MHTTP::Tiny -MMIME::Base64 -e), $WRITER, $number ]);
	my $is_good = eval { play($draw) };
	my $problem = $@;

	if (!ok($is_good,
			"$draw->{unit}, $draw->{moment}: SIG$draw->{signal} to $draw->{target}"
			  . ($draw->{seed} ? " (seed $draw->{seed})" : '')))
	{
		diag(
			$problem,
			map({ "$_->{state} $_->{title}\n" } $unit->processes),
			substr($unit->output, -1500));
		$host->run(
			"systemctl stop --no-block etcd; systemctl kill -s KILL etcd; systemctl stop etcd; rm -rf $draw->{data}"
		);
	}
	$_->stop('KILL') for $draw->{writer}, $draw->{psql} // ();
	return;
}

check({ unit => 'debian', moment => 'service', delay => 0, pick => 0, %$_ })
  for (
	{ signal => 'KILL', target => '\A\S*initdb', moment => 'first start' },
	{ signal => 'USR1', target => 'all' },
	{ signal => 'KILL', target => 'postmaster' },
	{ signal => 'TERM', target => 'postmaster', client => 1 },
	{ signal => 'STOP', target => 'postmaster', moment => 'recovery' });

my ($seed, $until) = (fault_seed(), time() + ($ENV{PGQ_FAULT_SECONDS} // 0));
check(draw($seed++)) while $seed < fault_seed() + 3 || time() < $until;

done_testing();
