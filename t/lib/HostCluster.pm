# HostCluster - the load and the checks of QuorumCluster, for members on hosts.
#
#   my $bed = Hosts->new;
#   my $cluster = HostCluster->new($bed, $bed->cluster(3));
#   $cluster->under_load('a link goes down', sub { ... });
#
# Members have numbers here, as in QuorumCluster; host() gives the machine.  The
# load comes from the address of the host "clients", which new() adds, and finds
# the members by name.  Of QuorumCluster, the questions and the load work.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   t/lib/HostCluster.pm

package HostCluster;

use strict;
use warnings;
use parent 'QuorumCluster';
use Hosts;
use PostgreSQL::Test::Utils;
use Test::More;
use Time::HiRes 'sleep';

# Without these, a client waits for hours for a machine that has died.
use constant PATIENCE =>
  'connect_timeout=3 keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=8000';

sub new
{
	my ($class, $bed, @hosts) = @_;
	return bless {
		name => 'hosts',
		bed => $bed,
		hosts => \@hosts,
		count => scalar @hosts,
		size => scalar @hosts,
		client => $bed->add('clients'),
		loads => 0,
		clients => 0
	}, $class;
}

# A cluster whose members know each other by their names in the name server.
sub by_names
{
	my ($class, $bed, $size) = @_;
	my ($first, @others) = map { $bed->add("n$_") } 1 .. $size;
	$first->create('--address', $first->dns_name);
	$_->join_cluster($first, '--address', $_->dns_name) for @others;
	return $class->new($bed, $first, @others);
}

sub host { my ($self, $i) = @_; return $self->{hosts}[ $i - 1 ] }
sub client { my ($self) = @_; return $self->{client} }

sub is_running { my ($self, $i) = @_; return $self->host($i)->is_running }
sub sql { my ($self, $i, $query) = @_; return $self->host($i)->sql($query) }

sub try_sql
{
	my ($self, $i, $query) = @_;
	return $self->host($i)->is_on ? $self->host($i)->try_sql($query) : undef;
}

sub server_logs
{
	my ($self) = @_;
	return map { $_->server_log // '' } grep { $_->is_on } @{ $self->{hosts} };
}

sub conninfo
{
	my ($self, $i) = @_;
	return $self->host($i)->conninfo . ' host=' . $self->host($i)->dns_name . ' ' . PATIENCE;
}

# Add the host "proxy", with a server that is a proxy for all members.  Returns a
# number for it, which host(), conninfo() and the load accept as that of a member.
sub add_proxy
{
	my ($self) = @_;
	my $proxy = $self->{bed}->add('proxy');
	$proxy->make_proxy(map { $self->host($_) } $self->members);
	return push @{ $self->{hosts} }, $proxy;
}

sub start_load
{
	my ($self, @args) = @_;
	return $self->client->from_here(sub { $self->SUPER::start_load(@args) });
}

sub start_counters
{
	my ($self, @args) = @_;
	return $self->client->from_here(sub { $self->SUPER::start_counters(@args) });
}

# The calls of an ended load through these members: how many succeeded, and the others.
sub calls_through
{
	my ($self, $load, @members) = @_;
	my $names = join('|', map { "n$_" } @members);
	my @calls = slurp_file($load->{file}) =~ /^O\t\d+\t(?:$names)\t.*/mg;
	my @failed = grep { (split(/\t/))[7] ne 'ok' } @calls;
	return (@calls - @failed, @failed);
}

# Under load, do something to the leader or to a follower for some seconds, and mend
# it.  Both functions get the host and a list of the other members' hosts.  No call
# through the others may fail, and all must be well afterwards.  With the role
# "minority", they get a list of hosts instead: the leader and as many as may fail.
#
#   seconds   how long the fault lasts after the others have taken a write (default 3)
sub withstands
{
	my ($self, $name, $role, $fault, $mend, %args) = @_;
	my @others = ($self->leader, $self->followers);
	my @victims =
	  splice(@others, $role eq 'follower' ? 1 : 0, $role eq 'minority' ? (@others - 1) / 2 : 1);
	my ($hit, $spared) = map {
		[ map { $self->host($_) } @$_ ]
	} \@victims, \@others;
	$hit = $hit->[0] if $role ne 'minority';
	my $seconds = $args{seconds} // 3;
	$name = "$name ($role)";
	note("$name: members @victims at " . gmtime());
	my $load = $self->under_load(
		$name,
		sub {
			$fault->($hit, $spared);
			is( scalar(
					grep {
						defined $self->try_sql($_, "SELECT quorum.put('large', repeat('x', 20000))")
					} @others),
				scalar @others,
				"$name: the others take writes");
			sleep($seconds);
			$mend->($hit, $spared);
			$self->agreed;
		},
		rate => 10,
		duration => $seconds + 300,
		timeout => 60);
	my ($answered, @failed) = $self->calls_through($load, @others);
	is(join("\n", @failed), '', "$name: none of $answered calls through the others failed");
	return;
}

1;
