# A server is an address.  With one host name for all members, a service, or variables, a holder keeps its lock
# and a new client gets one, while the first address is silent or cut off from the other members.
#
# Tier: all
# Needs: hosts, libraries
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/clients/library_addresses.pl

use strict;
use warnings;
use FindBin;
use lib "$FindBin::RealBin/../lib";
use ClientPrograms;
use Fleet::Forms;
use Fleet::Worker qw(drivers latest order said);
use Hosts;
use List::Util 'all';
use Test::More;

use constant { PASSWORD => 'only-for-this-test', TTL => 15 };

my $obstacle = Hosts::obstacle();
my @drivers = drivers(sub { $obstacle // missing("libraries/$_[0]") });
my $bed = Hosts->new;
my @members = $bed->cluster(3);
$_->sql("CREATE ROLE app LOGIN PASSWORD '${\ PASSWORD}' IN ROLE quorum_writer") for @members;
my $client = $bed->add('client');
$client->write_file('/srv/ca.crt', $members[0]->read_file('/etc/pg_quorum/n1/tls/ca.crt'));

# The members' certificates have their addresses, and not the common name.
sub start_worker
{
	my ($driver, $way, $form, $mode, @servers) = @_;
	my %login = (user => 'app', password => PASSWORD);
	my $tls = "sslmode=$mode&sslrootcert=/srv/ca.crt";
	$tls .= '&uselibpqcompat=true' if $driver eq 'node' && $mode eq 'verify-ca';
	my ($url, %env) = Fleet::Forms::prepare($form, $client, \%login, $tls, @servers);
	my $worker = Fleet::Worker->new(
		host => $client,
		driver => $driver,
		way => $way,
		urls => [$url],
		env => { %env, WORKER_OPTIONS => $way eq 'members' ? 'nolearn' : '' });
	$worker->{name} = "$driver-$way-$form";
	return $worker;
}

sub start_workers
{
	my (@servers) = @_;
	my @workers;
	for my $driver (@drivers)
	{
		for my $way (qw(members pool))
		{
			push @workers, map {
				start_worker($driver, $way, $_, /name/ ? 'verify-ca' : 'verify-full', @servers)
			} Fleet::Forms::of($driver, $way);
		}
	}
	return @workers;
}

sub await
{
	my ($event, @jobs) = @_;
	$bed->wait_until(
		"$event of all jobs",
		sub {
			$_->{worker}->read_on for @jobs;
			all { said($_, $event) || said($_, 'ended') } @jobs;
		},
		120);
	return;
}

sub ends
{
	my ($pattern, $what, @jobs) = @_;
	await('ended', @jobs);
	for my $job (@jobs)
	{
		like(latest($job, 'ended'), $pattern, "$job->{worker}{name}: $what")
		  or diag($job->{worker}{process}->errors);
	}
	return;
}

my %faults = (
	'silent' => [ sub { $_[0]->link_down }, sub { $_[0]->link_up } ],
	'cut off' =>
	  [ sub { my ($host, @others) = @_; $bed->partition([$host], \@others) }, sub { $bed->heal } ]);
for my $fault (sort keys %faults)
{
	my ($begin, $end) = @{ $faults{$fault} };
	my @servers = ($bed->followers, $bed->leader);
	my @holders =
	  map { $_->start('lock', "$fault/$_->{name}" =~ tr/ /-/r, 1, TTL) } start_workers(@servers);
	await('held', @holders);

	$begin->(@servers);
	my $outlasted_at = Fleet::Worker::now() + TTL;
	my @calls = map { $_->start('get', 'key') } start_workers(@servers);
	ends(qr/^ok/, "a new client gets past an address that is $fault", @calls);
	$bed->wait_until('a TTL', sub { Fleet::Worker::now() > $outlasted_at });
	order('end', @holders);
	ends(qr/^ok/, 'and a holder keeps its lock', @holders);

	$_->{worker}{process}->stop('KILL') for @holders, @calls;
	$end->(@servers);
	$bed->wait_until('the return of the member',
		sub { $servers[0]->try_sql('SELECT quorum.read_barrier() >= 0') });
}

my @strangers = map { start_worker($_, 'members', 'name', 'verify-full', @members) } @drivers;
my @calls = map { $_->start('lock', 'verified', 1, TTL, 1) } @strangers;
ends(qr/^failed/, 'TLS verifies the name, and not the address that was dialled', @calls);

done_testing();
