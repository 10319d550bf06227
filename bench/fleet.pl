# fleet.pl - the hosts, the faults and the table of bench/fleet.  The clients and
# their measurements are in tools/fleet.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   bench/fleet.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/lib", "$FindBin::RealBin/../t/lib";
use Bench::OnHosts::Etcd;
use Bench::OnHosts::Quorum;
use Bench::Report;
use Bench::Usage;
use Getopt::Long;
use Hosts;
use List::Util qw(pairkeys uniq);

use constant { PASSWORD => 'only-for-this-benchmark', ETCD_TLS_PORT => 2381, LIMIT => 600 };

my @sizes = (
	failover => 1000,
	pooled => 2000,
	change => 500,
	handover => 500,
	waiters => 10_000,
	config => 100_000);
my %size = @sizes;
my %start = (etcd => \&start_etcd, pg_quorum => \&start_quorum);
my %option = (rows => join(',', pairkeys @sizes), sides => 'etcd,pg_quorum', seconds => 8);
GetOptions(\%option, 'rows=s', 'sides=s', 'seconds=i', 'etcd=s', 'clients=s', 'disks=s', 'logs=s')
  or exit 2;
die "--seconds must be positive\n" if $option{seconds} <= 0;
my @sides = map { $start{$_} ? $_ : die "unknown side \"$_\"\n" } split(/,/, $option{sides});
my @rows =
  map { /^(\w+)(?::(\d+))?\z/ && $size{$1} ? [ $1, $2 // $size{$1} ] : die "unknown row \"$_\"\n" }
  split(/,/, $option{rows});
die "the size of a row must be at least 20\n" if grep { $_->[1] < 20 } @rows;

# These two return the cluster and the URLs of its members.
sub start_etcd
{
	my ($bed) = @_;
	my $cluster =
	  Bench::OnHosts::Etcd->start($bed, $option{etcd}, '--auto-tls', '--listen-client-urls',
		'http://' . Bench::OnHosts::ENDPOINT . ',https://0.0.0.0:' . ETCD_TLS_PORT);
	return ($cluster, map { 'https://' . $_->address . ':' . ETCD_TLS_PORT } $cluster->hosts);
}

sub start_quorum
{
	my ($bed) = @_;
	my $cluster = Bench::OnHosts::Quorum->start($bed);
	($cluster->hosts)[0]->must([qw(pg_quorum role app --password)], stdin => PASSWORD . "\n");
	for my $host ($cluster->hosts)
	{
		$bed->wait_until('the role',
			sub { $host->try_sql("SELECT 1 FROM pg_roles WHERE rolname = 'app'") })
		  or die "no role\n";
	}
	return (
		$cluster,
		map {
			sprintf('postgresql://app:%s@%s:%d/postgres?sslmode=require',
				PASSWORD, $_->address, $_->port)
		} $cluster->hosts);
}

# The pool has its default size.  Without the timeouts, PgBouncer would not notice a dead machine.
sub start_pooler
{
	my ($host, $clients, @members) = @_;
	$host->write_file('/srv/pgbouncer.ini', <<"INI");
[databases]
postgres = host=@{[ join(',', map { $_->address } @members) ]} port=@{[ $members[0]->port ]} user=app password=@{[ PASSWORD ]}
[pgbouncer]
listen_addr = 127.0.0.1
unix_socket_dir =
logfile = /var/log/postgresql/pgbouncer.log
auth_type = any
server_tls_sslmode = require
pool_mode = transaction
max_client_conn = @{[ 3 * $clients ]}
tcp_user_timeout = 1000
server_connect_timeout = 1
server_login_retry = 0
INI
	my $job = $host->start(
		'ulimit -n hard && exec pgbouncer /srv/pgbouncer.ini',
		user => 'postgres',
		merge => 1);
	$job->hear(qr/process up/) or die "PgBouncer did not start\n";
	return $job;
}

# Run a row on a new cluster, and print a line for each figure.
sub measure
{
	my ($side, $row, $size) = @_;
	my $bed = Hosts->new(disks => $option{disks}, logs => "$option{logs}/$row-$size-$side");
	my ($cluster, @urls) = $start{$side}->($bed);
	my $host = $bed->add('clients');
	my $pooler =
	  $row eq 'pooled' && $side eq 'pg_quorum' && start_pooler($host, $size, $cluster->hosts);
	$cluster->settle;
	my $usage = Bench::Usage->new(map { ($_ => 'member') } $cluster->servers);
	my $job = $host->start(
		[
			$option{clients},
			"-side=$side",
			"-row=$row",
			"-size=$size",
			"-time=$option{seconds}s",
			$pooler ? '-pooler=postgresql://app@127.0.0.1:6432/postgres?sslmode=disable' : (),
			@urls
		]);
	my $began = $usage->sample_now;
	my %answer = (
		seconds => sub { $job->send_line($usage->between($began, $usage->sample_now)) },
		memory => sub { $job->send_line($usage->memory) },
		cut => sub {
			my (undef, $leader) = $cluster->settle;
			$leader->link_down;
			$job->send_line(0);
			$leader->power_cut;
		});
	for (my $asked = 1; $job->hear(qr/^(?:ask $asked \w+|done)\n/m, LIMIT); $asked++)
	{
		my ($question) = $job->output =~ /^ask $asked (\w+)/m or last;
		$answer{$question}->();
	}
	$host->write_file('/var/log/clients.log', $job->errors);
	print $job->output =~ /^figure (.*\n)/mg;
	die "$row failed with $side: " . ((split(/\n/, $job->errors))[-1] // 'no end') . "\n"
	  if $job->finish(10) != 0;
	$_->power_cut for grep { $_->is_on } $bed->hosts;
	return;
}

STDOUT->autoflush(1);
print '| ', join(' | ', 'row', 'figure', @sides), " |\n", '|---' x (2 + @sides), "|\n";
my $status = 0;
for my $row (@rows)
{
	my (@names, %figures);
	for my $side (@sides)
	{
		# A process can have only one bed of hosts.
		my $pid = open(my $child, '-|') // die "could not fork: $!\n";
		if ($pid == 0) { measure($side, @$row); exit 0 }
		my @pairs = map { /(.*)\t(.*)/ } <$child>;
		close($child) or $status = 1;
		unshift @names, pairkeys @pairs;
		$figures{$side} = {@pairs};
	}
	for my $name (uniq @names)
	{
		my @cells = map { Bench::Report::figure($figures{$_}{$name}) =~ s/\.0+\z//r } @sides;
		print '| ', join(' | ', join(':', @$row), $name, @cells), " |\n";
	}
}
exit $status;
