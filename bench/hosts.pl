# hosts.pl - faults on separate hosts, beside etcd; called by bench/hosts.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/hosts.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib", "$FindBin::RealBin/../t/lib";
use Bench::OnHosts::CatchUp;
use Bench::OnHosts::Distance;
use Bench::OnHosts::Etcd;
use Bench::OnHosts::Failures;
use Bench::OnHosts::Links;
use Bench::OnHosts::Quorum;
use Bench::OnHosts::RemoteClients;
use Bench::OnHosts::SlowDisks;
use Getopt::Long;
use Hosts;
use List::Util 'max';

my %option = (
	only => 'follower,leader,crash,far,lossy,leases,flushes,log,snapshot,large,tls,'
	  . 'moved,silence,watcher',
	rounds => 15,
	leases => 10_000,
	delays => '300,1000',
	links => '10,20',
	missing => 48,
	store => 2000);
GetOptions(
	\%option,
	qw(only=s rounds=i seconds=f leases=i delays=s links=s missing=f store=i limit=f alone),
	qw(etcd=s benchmark=s disks=s logs=s)) or exit 2;

my @sizes = qw(rounds seconds leases delays links missing store limit);
for my $name (grep { defined $option{$_} } @sizes)
{
	die "--$name must be positive\n"
	  if $option{$name} eq '' || grep { !/^\d*\.?\d+\z/ || $_ == 0 } split(/,/, $option{$name});
}
my @delays = split(/,/, $option{delays});
my @links = split(/,/, $option{links});

# The measurements of each part: a function, and what it gets besides the options.
my %parts = (
	follower => [ [ \&Bench::OnHosts::Failures::silent_follower ] ],
	leader => [ [ \&Bench::OnHosts::Failures::silent_leader ] ],
	crash => [ [ \&Bench::OnHosts::Failures::crashed_leader ] ],
	far => [ [ \&Bench::OnHosts::Distance::far_members ] ],
	lossy => [ [ \&Bench::OnHosts::Distance::far_members, jitter => 5, loss => 1 ] ],
	leases => [ [ \&Bench::OnHosts::Distance::far_leases ] ],
	flushes => [
		map { [ \&Bench::OnHosts::SlowDisks::slow_flushes, delay => $_, slow_disks => 'flushes' ] }
		  @delays
	],
	log => [ map { [ \&Bench::OnHosts::CatchUp::narrow_link, by => 'log', link => $_ ] } @links ],
	snapshot =>
	  [ map { [ \&Bench::OnHosts::CatchUp::narrow_link, by => 'snapshot', link => $_ ] } @links ],
	moved => [ [ \&Bench::OnHosts::Links::moved_member, sidecars => 1, limit => 30 ] ],
	silence =>
	  [ map { [ \&Bench::OnHosts::Links::silent_connections, sidecars => $_, limit => 30 ] } 0, 1 ],
	watcher => [ [ \&Bench::OnHosts::Links::half_connected_watcher, limit => 30 ] ],
	tls => [ [ \&Bench::OnHosts::RemoteClients::puts ] ],
	large => [ [ \&Bench::OnHosts::CatchUp::large_store, room => max(8192, 4 * $option{store}) ] ]);
my @parts = map { $parts{$_} ? $_ : die "unknown part \"$_\"\n" } split(/,/, $option{only});

# Run a measurement on new clusters.  "slow_disks" is the option of the bed, and "room" is what
# a store may take, in MB, where etcd's default quota is too small.  With "sidecars", members know
# each other by name, and dial through a proxy on their host.
sub measure
{
	my ($name, $function, %args) = @_;
	my $bed = Hosts->new(
		disks => $option{disks},
		logs => "$option{logs}/$name",
		by_name => $args{sidecars},
		slow_disks => $args{slow_disks});
	my $disk = 4096 + 2 * ($args{room} // 0);
	for my $name (qw(n1 n2 n3), $option{alone} ? () : qw(e1 e2 e3))
	{
		my $host = $bed->add($name, disk => "${disk}M", family => $args{sidecars} ? 4 : 0);
		my $side = $name =~ /^n/ ? 'Bench::OnHosts::Quorum' : 'Bench::OnHosts::Etcd';
		$host->start_sidecar($side->PEER_PORT) if $args{sidecars};
	}

	my $quorum = Bench::OnHosts::Quorum->start($bed);
	my @quota = $args{room} ? ('--quota-backend-bytes', $args{room} * 2**20) : ();
	my @sides = (
		$option{alone}
		? ()
		: Bench::OnHosts::Etcd->start($bed, $option{etcd}, $quorum->timeouts, @quota),
		$quorum);
	$_->settle for @sides;
	$function->($bed, \@sides, limit => 180, %args, %option);
	$_->power_cut for grep { $_->is_on } $bed->hosts;
	return;
}

STDOUT->autoflush(1);
my $status = 0;
for my $part (@parts)
{
	my $number = 0;
	for my $measurement (@{ $parts{$part} })
	{
		my $name = "$part-" . ++$number;

		# A process can have only one bed of hosts.
		my $pid = fork() // die "could not fork: $!\n";
		if ($pid == 0) { measure($name, @$measurement); exit 0 }
		waitpid($pid, 0);
		$status = 1 if $? != 0;
	}
}
exit $status;
